//! Whatever happens in whatever order, a group stays sound.

use proptest::prelude::*;

use super::*;

/// Anything that clients, time and the log can do, in any order.
fn step() -> impl Strategy<Value = String> {
    let id = || prop_oneof![Just("a"), Just("b"), Just("c"), Just("d")];
    let generation = || -1i32..6;
    prop_oneof![
        (id(), any::<bool>(), 0i16..10, 0u32..3).prop_map(|(id, fixed, version, offers)| {
            let offers = ["range:1", "range:2,sticky", "sticky,range:3"][offers as usize];
            let fixed = if fixed { format!("static={id}") } else { String::new() };
            format!("join new {id}{version} {fixed} offers={offers} version={version} rebalance=20000")
        }),
        (id(), 0i16..10, 0u32..3).prop_map(|(id, version, offers)| {
            let offers = ["range:1", "range:2,sticky", "other"][offers as usize];
            format!("join {id}{version} offers={offers} version={version} rebalance=20000")
        }),
        (id(), 0i16..10, generation()).prop_map(|(id, v, g)| format!("sync {id}{v} {g} {id}{v}=p")),
        (id(), 0i16..10, generation()).prop_map(|(id, v, g)| format!("heartbeat {id}{v} {g}")),
        (id(), 0i16..10, generation()).prop_map(|(id, v, g)| format!("commit {id}{v} {g}")),
        (id(), 0i16..10).prop_map(|(id, v)| format!("leave {id}{v}")),
        id().prop_map(|id| format!("leave static={id}")),
        prop_oneof![Just(0u64), Just(1), Just(3_000), Just(9_999), Just(25_000)]
            .prop_map(|ms| format!("wait {ms}")),
        Just("stored".to_owned()),
        Just("failed".to_owned()),
        Just("failover".to_owned()),
    ]
}

proptest! {
    #[test]
    fn whatever_happens_the_group_stays_sound(steps in proptest::collection::vec(step(), 1..80)) {
        let mut script = Script::new(3_000, 5);
        let mut known_ids = std::collections::BTreeSet::new();
        let mut completed = std::collections::BTreeSet::new();
        for step in steps {
            let impossible = match step.as_str() {
                "stored" | "failed" => script.appends.is_empty(),
                "failover" => script.stored.is_none(),
                // A member id is drawn once: the service makes all ids unique.
                s if s.starts_with("join new") => !known_ids.insert(s.split(' ').nth(2).unwrap().to_owned()),
                _ => false,
            };
            if impossible {
                continue;
            }
            let before = script.group.generation();
            script.transcript.clear();
            script.execute(&step);
            if step == "failover" {
                // Clients that waited at the old node get their responses from its shard.
                completed.extend(1..=script.tickets);
            } else {
                prop_assert!(script.group.generation() >= before, "generations only grow: {step}");
            }
            for line in script.transcript.lines().filter_map(|l| l.strip_prefix("-> #")) {
                let ticket: u64 = line.split(' ').next().unwrap().parse().unwrap();
                prop_assert!(completed.insert(ticket), "#{ticket} is answered twice");
            }
            let members = script.group.members();
            let parked = members.iter().flat_map(|m| [m.awaiting_join, m.awaiting_sync]).flatten();
            let parked: std::collections::BTreeSet<u64> = parked.map(|t| t.0).collect();
            let open: std::collections::BTreeSet<u64> =
                (1..=script.tickets).filter(|t| !completed.contains(t)).collect();
            prop_assert_eq!(parked, open, "every request waits or is answered, after {}", step);
            prop_assert_eq!(members.is_empty(), members.leader().is_none());
            prop_assert_eq!(members.bytes(), members.iter().map(Member::bytes).sum::<usize>());
            match script.group.state() {
                State::Empty | State::Dead => prop_assert!(members.is_empty()),
                State::CompletingRebalance | State::Stable => prop_assert!(!members.is_empty()),
                State::PreparingRebalance => prop_assert!(script.group.wake_at().is_some(), "it will end"),
            }
        }
    }
}
