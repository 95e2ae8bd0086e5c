use chronik_metadata::{Command, Endpoints, LEVELS, Standing};
use chronik_util::HostPort;

use super::*;

/// The report of a node whose metadata ends at `index`, and that has the reports of `peers`.
fn report(id: BrokerId, index: u64, peers: &[BrokerId]) -> Report {
    let [kafka, wal, raft, admin] = [1, 2, 3, 4].map(|port| HostPort::new(format!("host{id}"), port));
    let (endpoints, directory_id) = (Endpoints { kafka, wal, raft, admin }, Uuid::from_u128(id as u128));
    Report {
        broker: RestoredBroker {
            id,
            directory_id,
            mark: directory_id,
            endpoints,
            levels: LEVELS,
            ignores_archive: false,
        },
        purpose: SnapshotUse::Rollback,
        lost: BTreeSet::new(),
        cluster_id: "c".into(),
        founders: Vec::new(),
        metadata: Some((1, index)),
        history: None,
        wait_reason: None,
        peers: peers.iter().map(|peer| (*peer, String::new())).collect(),
    }
}

/// The decision of node 2, whose metadata ends at index 5 and has the members 1 to 3.
fn decision(others: &[Report], unmarked: &[BrokerId]) -> Result<Vec<BrokerId>, String> {
    let mut image = MetadataImage::new();
    for id in 1..=3 {
        let RestoredBroker { directory_id, endpoints, levels, .. } = report(id, 0, &[]).broker;
        let (rack, version, standing) = (None, String::new(), Standing::InitialVoter);
        image
            .apply(Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing })
            .unwrap();
    }
    let inbox = ReportInbox::default();
    inbox.open(report(2, 5, &[]));
    others.iter().try_for_each(|other| inbox.receive(2, other.clone()))?;
    let members = decide(2, Some(&image), &inbox.reports(), &unmarked.iter().copied().collect())?;
    Ok(members.iter().map(|member| member.id).collect())
}

fn assert_waits(others: &[Report], expected: &str) {
    let reason = decision(others, &[]).unwrap_err();
    assert!(reason.contains(expected), "{reason}");
}

#[test]
fn the_lowest_node_with_the_newest_metadata_is_the_source() {
    assert_eq!(decision(&[report(1, 4, &[2]), report(3, 5, &[2])], &[]), Ok(vec![1, 2, 3]));
    assert_waits(&[report(1, 5, &[2]), report(3, 5, &[2])], "node 1 has the newest");
    assert_waits(&[report(1, 4, &[2]), report(3, 6, &[2])], "node 3 has the newest");
}

#[test]
fn the_source_waits_until_every_known_node_has_its_report() {
    assert_waits(&[report(1, 4, &[2])], "nodes 3 are missing");
    assert_waits(&[report(1, 4, &[2]), report(3, 4, &[1])], "nodes 3 are missing");
    assert_waits(&[report(1, 4, &[2]), report(3, 4, &[2, 4])], "nodes 4 are missing");
}

#[test]
fn a_removed_node_and_a_replaced_directory_do_not_continue() {
    let mut others = [report(1, 4, &[2]), report(3, 4, &[2]), report(4, 4, &[2])];
    assert_eq!(decision(&others, &[]), Ok(vec![1, 2, 3]));
    others[1].broker.directory_id = Uuid::max();
    assert_waits(&others, "nodes 3 are missing");
}

#[test]
fn a_node_is_lost_only_if_it_does_not_run() {
    let others = [Report { lost: [3].into(), ..report(1, 4, &[2]) }];
    assert_eq!(decision(&others, &[]), Ok(vec![1, 2]));
    assert!(decision(&others, &[3]).unwrap_err().contains("node 3 is running"));
}

#[test]
fn reports_of_another_cluster_or_purpose_are_rejected() {
    assert_waits(&[Report { cluster_id: "other".into(), ..report(1, 9, &[2]) }], "belongs to cluster c");
    assert_waits(&[Report { purpose: SnapshotUse::Clone, ..report(1, 9, &[2]) }], "mark-cloned");
}

#[test]
fn snapshots_of_different_histories_are_not_merged() {
    let others = [report(1, 4, &[2]), Report { history: Some((1, 7)), ..report(3, 4, &[2]) }];
    assert_waits(&others, "nodes 2 and 3 belong to different histories");
}
