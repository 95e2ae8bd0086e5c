//! `demo`: three local nodes, a load whose records are checked, and node kills.
//!
//! [`cluster`] runs the processes; [`load`] writes records and reads them back over [`kafka`]; [`ledger`]
//! counts acknowledged records and measures write outages; [`scenario`] combines them and kills nodes.
//!
//! Must never: leave a process or a file behind, or count a record that no node has acknowledged.

mod cluster;
mod kafka;
mod ledger;
mod load;
mod scenario;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use chronik_common::admin::command::{CommandError, INTERRUPTED, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_common::process::signals;
use chronik_tui::{Context, TopError, TopOptions, View, is_watched};
use clap::Args;

use self::cluster::Cluster;
use self::load::Load;
use self::scenario::{Pace, Scenario};
use crate::support::call::Call;

/// How long the demonstration runs without a dashboard, unless `--for` says otherwise.
const UNWATCHED: Duration = Duration::from_secs(30);
/// The largest recording, in bytes.
const LARGEST_RECORDING: u64 = 64 << 20;

const HELP: &str = "\
Keys, besides those of chronikctl top --rw:
  K           kill a node as kill -9 does, or restart it (in the nodes view, the selected node)

Examples:
  chronikctl demo
  chronikctl demo --for 30s --kill

Exit codes:
    0  every acknowledged record was read back exactly once and in order
    1  that check failed, or the nodes could not be started
    2  invalid usage
  130  interrupted before the check finished (143: SIGTERM, 129: SIGHUP)";

/// The arguments of `demo`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP)]
pub struct DemoArgs {
    /// Run for this long, such as 30s, and print progress as text instead of showing the dashboard
    #[arg(long = "for", value_name = "TIME", value_parser = chronik_util::input::duration)]
    pub duration: Option<Duration>,

    /// Kill a node every few seconds, and start it again
    #[arg(long)]
    pub kill: bool,

    /// The chronik-server to start, instead of the one next to this program or on the PATH
    #[arg(long, value_name = "FILE")]
    pub server: Option<PathBuf>,

    /// Record the dashboard to this file, for chronikctl top --replay
    #[arg(long, value_name = "FILE")]
    pub record: Option<PathBuf>,
}

impl DemoArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let console = call.session.console;
        let server = cluster::find_server(self.server.as_deref()).map_err(CommandError::usage)?;
        console.note(&format!("Starting three nodes of {} …", server.display()));
        let mut interrupted = console.interrupted();
        let begin = async {
            let cluster = Cluster::start(&server).await?;
            let load = Load::start(cluster.addresses()).await.map_err(anyhow::Error::msg)?;
            anyhow::Ok((cluster.client()?, cluster, load))
        };
        let (client, cluster, load) = tokio::select! {
            begun = begin => begun.map_err(|error| CommandError::Internal(error.to_string()))?,
            () = &mut interrupted => return Ok(Report::empty(INTERRUPTED)),
        };
        console.note(&format!("Their data is in {} until the demo ends.", cluster.folder().display()));
        let scenario = Arc::new(Scenario::new(cluster, client.clone(), load.ledger()));

        let watched = self.duration.is_none() && is_watched();
        let report = |line: &str| {
            if !watched {
                console.note(line);
            }
        };
        let killing = async {
            if self.kill {
                scenario.keep_killing(Pace::default(), report).await;
            }
            std::future::pending::<()>().await;
        };
        let time = async {
            if watched {
                self.show(call, client.clone(), scenario.clone()).await
            } else {
                self.wait(client.clone(), scenario.clone()).await
            }
        };
        let ended = tokio::select! {
            ended = time => match ended {
                Err(TopError::Admin(AdminError::Interrupted)) => Ok(()),
                ended => ended,
            },
            () = killing => Ok(()),
            () = interrupted => Ok(()),
        };
        // The signal that has ended the demonstration does not end the check. After a second one, the shells clean up.
        signals::accept();
        console.note("Reading everything back …");
        let check = async {
            scenario.restart_all().await.map_err(|error| error.to_string())?;
            load.check().await
        };
        let checked = tokio::select! { checked = check => Some(checked), () = console.interrupted() => None };
        let summary = scenario.summary();
        scenario.close().await;
        ended.map_err(|error| CommandError::Internal(error.to_string()))?;
        let Some(checked) = checked else { return Ok(Report::empty(INTERRUPTED)) };
        let checked = checked.map_err(CommandError::Internal)?;
        Ok(Report { text: format!("{checked}\n{summary}"), exit_code: u8::from(!checked.is_intact()) })
    }

    /// Shows the dashboard until the user leaves.
    async fn show(
        &self,
        call: &Call<'_>,
        client: AdminClient,
        scenario: Arc<Scenario>,
    ) -> Result<(), TopError> {
        let options = TopOptions {
            view: View::Nodes,
            armed: true,
            once: false,
            record: self.record.clone(),
            record_limit: LARGEST_RECORDING,
            replay: None,
            mouse: false,
            theme: crate::commands::top::theme(call.session.environment, false),
            context: Some(Context { name: "demo".into(), colour: None }),
            suggestions: call.target.suggestions.clone(),
            decoder: None,
            commands: Arc::new(crate::commands::top::changes::DashboardCommands::new(call)),
        };
        chronik_tui::run_demo(&options, client, scenario).await
    }

    /// Waits without a dashboard. If a recording was asked for, it contains what a dashboard would have shown.
    async fn wait(&self, client: AdminClient, scenario: Arc<Scenario>) -> Result<(), TopError> {
        let time = tokio::time::sleep(self.duration.unwrap_or(UNWATCHED));
        let Some(file) = &self.record else {
            time.await;
            return Ok(());
        };
        let scenario: Arc<dyn chronik_tui::Stage> = scenario;
        chronik_tui::record(&client, &scenario, file, LARGEST_RECORDING, time).await
    }
}
