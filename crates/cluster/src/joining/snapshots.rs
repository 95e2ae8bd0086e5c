//! A node with a [mark](crate::snapshots) sends its report to the other nodes until the metadata can be, or has been,
//! recovered.
//!
//! Must never: contact an address in the metadata of a clone, which is the original's.

use std::collections::{BTreeMap, BTreeSet};

use chronik_metadata::RestoredBroker;
use chronik_raft::transport::hello::{self, Joined, Verdict};
use chronik_util::retry::Backoff;
use futures::future::join_all;

use super::{JOIN_PAUSE, JoiningNode};
use crate::identity::Identity;
use crate::join_secret::Request;
use crate::metadata_log::encode;
use crate::snapshots::{MetadataCopy, Report, ReportInbox, SnapshotMark, SnapshotUse, decide};

/// The part of a marked node in the recovery of the metadata.
#[derive(Debug)]
pub enum RecoveryRole {
    /// It has the newest copy, and recovers it for these members.
    Source(Vec<RestoredBroker>),
    /// The source has renewed it.
    Follower(Joined),
}

impl JoiningNode {
    /// Describes this node to the recovered metadata.
    pub fn as_restored(&self, mark: &SnapshotMark) -> RestoredBroker {
        let Self { id, directory_id, levels, .. } = *self;
        let SnapshotMark { id: mark, ignores_archive, .. } = *mark;
        RestoredBroker { id, directory_id, mark, endpoints: self.endpoints.clone(), levels, ignores_archive }
    }

    /// Waits for the other nodes as long as it takes. `configured` are the Raft addresses in the configuration.
    pub async fn exchange_reports(
        &self,
        (identity, mark): (&Identity, &SnapshotMark),
        copy: Option<&MetadataCopy>,
        configured: &BTreeSet<String>,
        inbox: &ReportInbox,
    ) -> RecoveryRole {
        let image = copy.map(|copy| &*copy.image);
        let members = image.filter(|_| mark.purpose == SnapshotUse::Rollback).into_iter();
        let registered: BTreeMap<_, _> = members
            .flat_map(|image| image.brokers().values())
            .map(|it| (it.endpoints.raft.to_string(), it.id))
            .collect();
        let mut own = Report {
            broker: self.as_restored(mark),
            purpose: mark.purpose,
            lost: mark.lost.clone(),
            cluster_id: identity.cluster_id.clone(),
            founders: identity.founders.clone(),
            metadata: copy.map(|copy| copy.last),
            history: image.and_then(crate::snapshots::history),
            peers: BTreeMap::new(),
            wait_reason: None,
        };
        inbox.open(own.clone());
        let mut backoff = Backoff::fixed(JOIN_PAUSE);
        loop {
            let reports = inbox.reports();
            own.peers = reports.iter().map(|(id, it)| (*id, it.broker.endpoints.raft.to_string())).collect();
            let reported = reports.values().chain([&own]).flat_map(|report| report.peers.values());
            let addresses = reported.chain(configured).chain(registered.keys()).cloned().collect();
            let mut unmarked = BTreeSet::new();
            for (number, (address, verdict)) in (1..).zip(self.send_report(&own, addresses).await) {
                match verdict {
                    Verdict::Joined(joined) => return RecoveryRole::Follower(joined),
                    Verdict::Refused(reason) => {
                        unmarked.extend(registered.get(&address).copied());
                        self.wait_reasons.log_once(number, &format!("{address}: {reason}"));
                    }
                    Verdict::Later(_) | Verdict::OtherIncarnation(_) => self.wait_reasons.remove(number),
                }
            }
            match decide(self.id, image, &inbox.reports(), &unmarked) {
                Ok(members) => return RecoveryRole::Source(members),
                Err(reason) => {
                    self.wait_reasons.log_once(0, &reason);
                    own.wait_reason = Some(reason);
                }
            }
            backoff.pause().await;
        }
    }

    /// Returns the responses from these addresses, and from those in DNS.
    async fn send_report(&self, report: &Report, mut addresses: BTreeSet<String>) -> Vec<(String, Verdict)> {
        addresses.remove(&self.endpoints.raft.to_string());
        let request = &encode(report);
        let proof = &self.secret.prove(Request::Join { registration: request });
        let send = |(dialer, address): (_, String)| async move {
            let verdict =
                hello::join(&dialer, &address, request.clone(), &report.cluster_id, proof.clone()).await;
            Some((address, verdict.ok()?))
        };
        join_all(self.targets(&addresses).await.into_iter().map(send)).await.into_iter().flatten().collect()
    }
}
