//! Whether this cluster runs where the one ran that has written the archive.
//!
//! A copy of all disks whose original has not run since has every claim, so only its location shows that it may be a
//! clone. A node's location is *confirmed* by any of these:
//!
//! - it is that of the node's last claim, or the timeline has no claims;
//! - another node's is confirmed, so hosts may be replaced one at a time;
//! - the operator has said that the cluster has moved.
//!
//! Must never: let a node make a claim, or begin a timeline unasked, before its location is confirmed.

use std::net::IpAddr;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::time::timeout;
use twox_hash::XxHash3_64;

use crate::Archive;
use chronik_archive::{StoreError, timelines};
use chronik_node::base::context::Context;
use chronik_node::base::host_name::HostName;
use chronik_node::base::report_call::brief_report;
use chronik_util::HostPort;

/// How long another node may take for its report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3);
/// Stands in a recorded location for the hash that only a container has.
const NO_VOLUME: &str = "-";
/// The cause and the remedy of a pause.
const RELOCATED: &str = "this cluster runs on other hosts or directories than the one that has written the \
    archive; if it has replaced that one, run chronikctl backup resume --moved; if it is a copy, run chronikctl backup \
    resume --clone";
/// The same for a node that has made no claim.
const UNKNOWN: &str = "this node has not archived yet, and reaches no node that runs where it has archived; start such \
    a node; if the cluster has moved, run chronikctl backup resume --moved; if it is a copy, run chronikctl backup \
    resume --clone";

/// Where this process runs.
pub(super) struct Location {
    /// A hash of the host name, the address and the data directory.
    host: String,
    /// In a container: a hash of what the next container on the same volume shares with this one.
    volume: Option<String>,
    /// In a container that is not a pod: when its data directory was created.
    container_volume_ms: Option<i64>,
    /// `None` until it was checked.
    is_confirmed: Mutex<Option<bool>>,
}

impl Location {
    pub(super) fn of(Context { host_name, config, .. }: &Context) -> Self {
        // Not every file system records it.
        let created = std::fs::metadata(&config.data_dir).and_then(|directory| directory.created()).ok();
        let created_ms =
            created.and_then(|at| at.duration_since(UNIX_EPOCH).ok()).map(|at| at.as_millis() as i64);
        Self::new(host_name, &config.advertise.raft, &config.data_dir, created_ms)
    }

    fn new(host_name: &HostName, address: &HostPort, directory: &Path, created_ms: Option<i64>) -> Self {
        let (HostName::Machine(name) | HostName::Container(name) | HostName::Pod(name)) = host_name;
        let hash = |text: String| format!("{:016x}", XxHash3_64::oneshot(text.as_bytes()));
        let directory = directory.display();
        // The rest of the address stays. In Kubernetes it has the namespace.
        let domain = match host_name {
            HostName::Machine(_) => None,
            HostName::Pod(_) if address.host.parse::<IpAddr>().is_ok() => Some(""),
            _ => Some(address.host.strip_prefix(name.as_str()).unwrap_or(&address.host)),
        };
        Self {
            host: hash(format!("{name} {address} {directory}")),
            volume: domain
                .map(|domain| hash(format!("{domain}:{} {directory} {created_ms:?}", address.port))),
            container_volume_ms: created_ms.filter(|_| matches!(host_name, HostName::Container(_))),
            is_confirmed: Mutex::default(),
        }
    }

    /// The form that a claim records.
    pub(super) fn encode(&self) -> String {
        format!("{} {}", self.host, self.volume.as_deref().unwrap_or(NO_VOLUME))
    }

    /// Whether a recorded location is this one. Version 2.6 has recorded only the host.
    pub(super) fn matches(&self, recorded: &str) -> bool {
        let (host, volume) = recorded.split_once(' ').unwrap_or((recorded, NO_VOLUME));
        host == self.host || Some(volume) == self.volume.as_deref()
    }

    pub(super) fn confirm(&self) {
        *self.is_confirmed.lock() = Some(true);
    }
}

impl Archive {
    /// Whether this node's location is confirmed; `None` if it has not been checked yet.
    pub(crate) fn is_location_confirmed(&self) -> Option<bool> {
        *self.writer.location.is_confirmed.lock()
    }

    /// Why the location is not confirmed, with the remedy.
    pub(super) fn unconfirmed_cause(&self) -> &'static str {
        let image = self.context.metadata.image();
        if image.timelines().location(self.context.id()).is_some() { RELOCATED } else { UNKNOWN }
    }

    /// Confirms the location at the node's start, if there is evidence. This needs no store, and the only node that has
    /// made a claim may have failed by the time that this one makes its first.
    pub(super) async fn confirm_location_early(&self) {
        if self.is_at_last_location().await.unwrap_or(false) || self.has_confirmed_peer().await {
            self.writer.location.confirm();
        }
    }

    /// Looks for evidence that this cluster is the one that has written the archive, and returns whether there is any.
    pub(crate) async fn check_location(&self) -> Result<bool, StoreError> {
        let is_confirmed = self.is_location_confirmed() == Some(true)
            || self.is_at_last_location().await?
            || self.has_confirmed_peer().await;
        let mut state = self.writer.location.is_confirmed.lock();
        // The operator may have confirmed it meanwhile.
        let is_confirmed = is_confirmed || *state == Some(true);
        *state = Some(is_confirmed);
        Ok(is_confirmed)
    }

    async fn is_at_last_location(&self) -> Result<bool, StoreError> {
        let image = self.context.current_image().await.map_err(|error| StoreError::Paused(error.message))?;
        let (timelines, location) = (image.timelines(), &self.writer.location);
        let Some((timeline, recorded)) = image.timeline().zip(timelines.location(self.context.id())) else {
            return Ok(timelines.last_claim() == 0);
        };
        match location.container_volume_ms {
            _ if location.matches(recorded) => Ok(true),
            // Version 2.6 has recorded no volume. One that is older than the last upload is no copy of a stopped node.
            Some(created_ms) if !recorded.contains(' ') => {
                Ok(created_ms < timelines::last_write_ms(&self.store().await?, timeline).await?)
            }
            _ => Ok(false),
        }
    }

    async fn has_confirmed_peer(&self) -> bool {
        let (context, image) = (&self.context, self.context.metadata.image());
        let mut reports: FuturesUnordered<_> = (image.brokers().keys().copied())
            .filter(|id| *id != context.id())
            .map(|id| timeout(REPORT_TIMEOUT, brief_report(&context.caller, id)))
            .collect();
        while let Some(report) = reports.next().await {
            if let Ok(Some(report)) = report
                && report.archive.is_some_and(|it| !it.is_location_unconfirmed)
            {
                return true;
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use HostName::{Container, Machine, Pod};

    fn at(
        kind: fn(String) -> HostName,
        name: &str,
        host: &str,
        directory: &str,
        created_ms: i64,
    ) -> Location {
        Location::new(&kind(name.into()), &HostPort::new(host, 5001), Path::new(directory), Some(created_ms))
    }

    #[test]
    fn another_host_address_or_directory_is_a_move_but_a_restored_directory_is_not() {
        let recorded = at(Machine, "a", "localhost", "/data", 1).encode();
        assert!(at(Machine, "a", "localhost", "/data", 2).matches(&recorded));
        for (name, host, directory) in
            [("b", "localhost", "/data"), ("a", "a", "/data"), ("a", "localhost", "/copy")]
        {
            assert!(!at(Machine, name, host, directory, 1).matches(&recorded));
        }
    }

    #[test]
    fn a_new_container_or_pod_on_the_same_volume_is_no_move() {
        let is_same = |before: Location, now: Location| now.matches(&before.encode());
        assert!(is_same(at(Container, "a", "localhost", "/d", 1), at(Container, "b", "localhost", "/d", 1)));
        assert!(is_same(at(Container, "a", "a", "/d", 1), at(Container, "b", "b", "/d", 1)));
        assert!(is_same(at(Pod, "a", "10.0.0.1", "/d", 1), at(Pod, "b", "10.0.0.2", "/d", 1)));
        assert!(!is_same(at(Container, "a", "localhost", "/d", 1), at(Container, "b", "localhost", "/d", 2)));
        assert!(!is_same(at(Container, "a", "10.0.0.1", "/d", 1), at(Container, "b", "10.0.0.2", "/d", 1)));
        assert!(!is_same(at(Pod, "a", "a.live.svc", "/d", 1), at(Pod, "a", "a.staging.svc", "/d", 1)));
    }

    #[test]
    fn a_location_that_version_2_6_has_recorded_is_recognised() {
        let recorded = format!("{:016x}", XxHash3_64::oneshot(b"a a.live.svc:5001 /d"));
        assert!(at(Pod, "a", "a.live.svc", "/d", 1).matches(&recorded));
        assert!(!at(Pod, "a", "a.staging.svc", "/d", 1).matches(&recorded));
    }
}
