//! Combines the nodes and the load, and kills nodes on a keystroke or a timer.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use chronik_admin_types::Status;
use chronik_admin_types::v1::STATUS;
use chronik_common::admin::AdminClient;
use chronik_util::units::grouped;
use futures::future::{BoxFuture, FutureExt};
use tokio::time::{sleep, timeout};

use super::cluster::Cluster;
use super::ledger::Ledger;
use super::load::open;

/// How long the nodes may take to recover.
const TIMEOUT: Duration = Duration::from_mins(1);
const POLL: Duration = Duration::from_millis(20);

/// When nodes are killed, and started again.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    /// How long all nodes are alive.
    whole: Duration,
    /// How long one of them is dead.
    dead: Duration,
}

impl Default for Pace {
    fn default() -> Self {
        Self { whole: Duration::from_secs(3), dead: Duration::from_secs(2) }
    }
}

/// The nodes of a demonstration, and what their load has recorded.
pub struct Scenario {
    cluster: tokio::sync::Mutex<Cluster>,
    client: AdminClient,
    ledger: Arc<Mutex<Ledger>>,
}

impl Scenario {
    pub fn new(cluster: Cluster, client: AdminClient, ledger: Arc<Mutex<Ledger>>) -> Self {
        Self { cluster: cluster.into(), client, ledger }
    }

    /// Kills the node that leads the metadata, again and again, after all nodes have recovered from the kill
    /// before. `report` receives progress messages.
    pub async fn keep_killing(&self, pace: Pace, report: impl Fn(&str)) {
        let begun = Instant::now();
        let report = |what: &str| report(&format!("{:5.1} s  {what}", begun.elapsed().as_secs_f64()));
        loop {
            sleep(pace.whole).await;
            let Some(victim) = self.leader().await else { continue };
            let before = open(&self.ledger).outages().len();
            report(&self.kill(victim).await);
            if let Some(outage) = self.outage(before).await {
                let total = grouped(open(&self.ledger).total());
                report(&format!(
                    "writes are back after {} ms, {total} records acknowledged so far",
                    outage.as_millis()
                ));
            }
            sleep(pace.dead).await;
            match self.restart(victim).await {
                Ok(done) => report(&done),
                Err(why) => return report(&why.to_string()),
            }
            if let Err(why) = self.restart_all().await {
                return report(&why.to_string());
            }
        }
    }

    /// Returns how long writes were interrupted by the last kill, once they are back. `before` is the number of
    /// interruptions before it.
    async fn outage(&self, before: usize) -> Option<Duration> {
        let back = async {
            loop {
                if let Some(outage) = open(&self.ledger).outages().get(before) {
                    return *outage;
                }
                sleep(POLL).await;
            }
        };
        timeout(TIMEOUT, back).await.ok()
    }

    async fn leader(&self) -> Option<i32> {
        self.client.fetch_current(&STATUS, [], &[]).await.ok()?.leader_id
    }

    async fn kill(&self, node: i32) -> String {
        let mut cluster = self.cluster.lock().await;
        let (alive, dead) = (cluster.nodes(true), cluster.nodes(false));
        let left = alive.iter().filter(|id| **id != node).count();
        let is_majority = 2 * left > alive.len() + dead.len();
        if is_majority {
            open(&self.ledger).kill(Instant::now());
        } else {
            open(&self.ledger).lose_majority();
        }
        cluster.kill(node);
        if is_majority {
            format!("node {node} is killed")
        } else {
            format!("node {node} is killed too: without a majority nothing is acknowledged until one is back")
        }
    }

    async fn restart(&self, node: i32) -> Result<String> {
        self.cluster.lock().await.restart(node)?;
        Ok(format!("node {node} starts again"))
    }

    /// Starts all dead nodes again, and waits until every replica is in sync.
    pub async fn restart_all(&self) -> Result<()> {
        let whole = async {
            loop {
                let dead = self.cluster.lock().await.nodes(false);
                if dead.is_empty()
                    && self
                        .client
                        .fetch_current(&STATUS, [], &[])
                        .await
                        .is_ok_and(|status| is_fully_replicated(&status))
                {
                    return Ok(());
                }
                for node in dead {
                    self.restart(node).await?;
                }
                sleep(POLL).await;
            }
        };
        let late = || anyhow!("timed out waiting for all replicas to be in sync again");
        timeout(TIMEOUT, whole).await.unwrap_or_else(|_| Err(late()))
    }

    /// Returns a sentence about the kills.
    pub fn summary(&self) -> String {
        open(&self.ledger).summary()
    }

    /// Stops the nodes, and removes what they have written.
    pub async fn close(&self) {
        self.cluster.lock().await.close();
    }
}

fn is_fully_replicated(status: &Status) -> bool {
    status.partitions.iter().all(|p| p.leader.is_some() && p.isr.len() == p.replicas.len())
}

impl chronik_tui::Stage for Scenario {
    fn caption(&self) -> String {
        let ledger = open(&self.ledger);
        let outage = ledger.outages().last();
        let back = outage
            .map_or_else(String::new, |outage| format!("; writes back after {} ms", outage.as_millis()));
        format!(" {} records acknowledged{back} ", grouped(ledger.total()))
    }

    fn strike(&self, node: Option<i32>) -> BoxFuture<'_, Result<String, String>> {
        async move {
            let dead = self.cluster.lock().await.nodes(false);
            let node = match node.or(dead.first().copied()) {
                Some(node) => node,
                None => self.leader().await.ok_or("the metadata has no leader now")?,
            };
            if dead.contains(&node) {
                self.restart(node).await.map_err(|error| error.to_string())
            } else {
                Ok(self.kill(node).await)
            }
        }
        .boxed()
    }
}
