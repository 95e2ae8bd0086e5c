use super::*;

const TOPIC: Uuid = Uuid::from_u128(77);

fn inventory(nodes: &[u128]) -> Inventory {
    Inventory {
        objects: [(UsageKind::Topic, [TOPIC.to_string()].into())].into(),
        directories: nodes.iter().copied().map(Uuid::from_u128).collect(),
        is_current: true,
    }
}

fn ledger(node: u128, now_ms: i64) -> UsageLedger {
    let mut ledger = UsageLedger::new(Uuid::from_u128(node), now_ms);
    ledger.reconcile(inventory(&[1, 2]), now_ms);
    ledger
}

fn topic(ledger: &UsageLedger) -> ObjectUsage {
    ledger.usage(UsageKind::Topic, &TOPIC.to_string(), |_| false).unwrap()
}

#[test]
fn a_new_node_keeps_the_records_complete_and_a_lost_ledger_or_node_does_not() {
    let (mut first, mut second) = (ledger(1, 10), ledger(2, 20));
    second.note_write(TOPIC, 25);
    first.merge(second.excerpt(UsageKind::Topic, None));
    assert_eq!(topic(&first).recorded_since_ms, Some(10));
    first.merge(ledger(2, 30));
    assert_eq!(topic(&first).recorded_since_ms, Some(30));
    first.reconcile(inventory(&[1]), 40);
    first.merge(second);
    first.reconcile(inventory(&[1]), 50);
    assert_eq!((topic(&first).recorded_since_ms, topic(&first).last_write_ms), (Some(40), Some(25)));
}

#[test]
fn the_records_are_complete_only_from_the_end_of_an_upgrade() {
    let mut ledger = ledger(1, 10);
    ledger.is_in_gap = true;
    ledger = serde_json::from_slice(&serde_json::to_vec(&ledger).unwrap()).unwrap();
    ledger.reconcile(inventory(&[1, 2]), 20);
    assert_eq!(topic(&ledger).recorded_since_ms, Some(20));
}

#[test]
fn only_current_metadata_removes_an_object() {
    let mut ledger = ledger(1, 10);
    ledger.note_read(TOPIC, 15);
    let empty = Inventory { objects: [(UsageKind::Topic, [].into())].into(), ..inventory(&[1]) };
    ledger.reconcile(Inventory { is_current: false, ..empty.clone() }, 20);
    assert_eq!((topic(&ledger).recorded_since_ms, topic(&ledger).last_read_ms), (None, Some(15)));
    ledger.reconcile(empty, 30);
    assert!(ledger.objects[&UsageKind::Topic].is_empty());
}

#[test]
fn a_busy_topic_is_saved_once_in_a_period() {
    let mut ledger = ledger(1, 0);
    let before = ledger.revision();
    for at_ms in (0..3 * SAVE_PERIOD_MS).step_by(10_000) {
        ledger.note_write(TOPIC, at_ms);
        ledger.reconcile(inventory(&[1, 2]), at_ms);
    }
    assert_eq!(ledger.revision() - before, 3);
}

#[test]
fn clients_of_the_new_password_do_not_displace_one_of_the_old() {
    let mut ledger = ledger(1, 0);
    for at_ms in 0..1_000 {
        let client = ClientUse { client_id: at_ms.to_string(), host: "h".into(), at_ms };
        ledger.note_login(UsageKind::User, "shop".into(), u32::from(at_ms > 0), client);
    }
    let usage = ledger.usage(UsageKind::User, "shop", |secret| secret == 0).unwrap();
    assert_eq!((usage.last_old_password_use_ms, usage.last_use_ms), (Some(0), Some(999)));
    assert_eq!((usage.clients.len(), usage.has_more_clients), (MAX_CLIENTS + 1, true));
}
