//! The cluster-wide settings: which value is in force as brokers report, join and leave.

use chronik_config::policy::{Logins, Report, Setting, Value};

use super::*;

const WEEK: i64 = 7 * 24 * 3_600_000;
const RETENTION: Setting = Setting::RetentionMs;

/// Three brokers that have not reported yet, in a cluster that was created at this level.
fn created_at(level: Level) -> MetadataImage {
    let mut image = MetadataImage::new();
    image.apply(Command::SetClusterId { cluster_id: "c".into(), level }).unwrap();
    for id in 1..=3 {
        image.apply(register(id)).unwrap();
    }
    image.apply(Command::RaiseLevel { level: SAFEGUARD_LEVEL }).unwrap();
    image
}

fn report(image: &mut MetadataImage, id: BrokerId, report: Report) {
    image.apply(Command::ReportPolicy { id, report, unmet: BTreeSet::new() }).unwrap();
    let reloaded: MetadataImage = serde_json::from_slice(&serde_json::to_vec(image).unwrap()).unwrap();
    assert_eq!(reloaded, *image);
}

fn retains(image: &mut MetadataImage, id: BrokerId, ms: Option<i64>) {
    let values = ms.map(|ms| (RETENTION, Value::Number(ms))).into_iter().collect();
    report(image, id, Report { values, ..Report::default() });
}

fn requires(image: &mut MetadataImage, id: BrokerId, meets: Logins, has_login: bool) {
    let values = [(Setting::RequiredLogins, Value::Logins(meets))].into();
    report(image, id, Report { values, has_login, meets, ..Report::default() });
}

fn retaining(level: Level, own: [Option<i64>; 3]) -> MetadataImage {
    let mut image = created_at(level);
    (1..).zip(own).for_each(|(id, ms)| retains(&mut image, id, ms));
    image
}

fn retention(image: &MetadataImage, broker: BrokerId) -> i64 {
    let Some(Value::Number(ms)) = image.policy_of(Some(broker)).unwrap().value(RETENTION) else { panic!() };
    ms
}

fn differing(image: &MetadataImage) -> Vec<BrokerId> {
    let brokers = |(_, divergence)| match divergence {
        Divergence::Brokers(own) => own.into_keys().collect(),
        Divergence::Removed => Vec::new(),
    };
    image.policy_divergences().into_iter().flat_map(brokers).collect()
}

fn alter(image: &mut MetadataImage, setting: Setting, value: Option<&str>) {
    let changes = [(setting.name().to_owned(), value.map(str::to_owned))].into();
    image.apply(Command::AlterNodeSettings { node: None, changes }).unwrap();
}

#[test]
fn a_value_changes_when_all_brokers_that_set_it_agree() {
    let mut image = retaining(SAFEGUARD_LEVEL, [Some(-1), Some(-1), None]);
    assert_eq!((retention(&image, 3), image.policy_divergences()), (-1, vec![]));
    retains(&mut image, 1, Some(5));
    assert_eq!((retention(&image, 1), differing(&image)), (-1, vec![1]));
    alter(&mut image, RETENTION, None);
    assert_eq!(retention(&image, 1), -1, "a confirmation settles no disagreement");
    retains(&mut image, 2, Some(5));
    assert_eq!((retention(&image, 3), differing(&image)), (-1, vec![1, 2]), "it deletes, so all must set it");
    retains(&mut image, 3, Some(5));
    assert_eq!((retention(&image, 3), image.policy_divergences()), (5, vec![]));
    retains(&mut image, 3, None);
    (1..=2).for_each(|id| retains(&mut image, id, Some(9)));
    assert_eq!((retention(&image, 3), image.policy_divergences()), (9, vec![]));
}

#[test]
fn one_member_cannot_turn_acls_off() {
    let mut image = created_at(SAFEGUARD_LEVEL);
    (1..=3).for_each(|id| requires(&mut image, id, Logins::All, true));
    let secured = image.clone();
    let mut open = image.policy().report(1).unwrap().clone();
    open.values.insert(Setting::AclEnabled, Value::Flag(false));
    report(&mut image, 3, open.clone());
    assert_eq!((image.access_changes_since(&secured), differing(&image)), (vec![], vec![3]));
    (1..=2).for_each(|id| report(&mut image, id, open.clone()));
    assert_eq!(image.access_changes_since(&secured), ["acl.enabled true → false"]);
}

#[test]
fn one_member_adds_a_super_user_only_while_it_turns_acls_on() {
    let with = |name: &str| {
        let names = Value::Principals([name.to_owned()].into());
        let values = [(Setting::AclEnabled, Value::Flag(true)), (Setting::SuperUsers, names)].into();
        Report { values, ..Report::default() }
    };
    let mut image = retaining(SAFEGUARD_LEVEL, [None; 3]);
    let open = image.clone();
    report(&mut image, 1, with("User:a"));
    report(&mut image, 1, with("User:b"));
    assert_eq!(
        image.access_changes_since(&open),
        ["acl.enabled false → true", "acl.super_users [] → [User:a]"]
    );
}

#[test]
fn a_removal_restores_the_default_but_needs_a_confirmation_to_delete_more() {
    let mut image = retaining(SAFEGUARD_LEVEL, [Some(5), None, None]);
    retains(&mut image, 1, None);
    assert_eq!(retention(&image, 1), WEEK);

    retains(&mut image, 1, Some(-1));
    retains(&mut image, 1, None);
    assert_eq!(
        (retention(&image, 1), image.policy_divergences()),
        (-1, vec![(RETENTION, Divergence::Removed)])
    );
    alter(&mut image, RETENTION, None);
    assert_eq!((retention(&image, 1), image.policy_divergences()), (WEEK, vec![]));
}

#[test]
fn neither_a_new_broker_nor_a_removed_one_shortens_the_retention() {
    let mut image = retaining(SAFEGUARD_LEVEL, [None; 3]);
    image.apply(register_as(4, 1, Standing::SelfInvited)).unwrap();
    retains(&mut image, 4, Some(5));
    requires(&mut image, 1, Logins::None, false);
    assert_eq!((retention(&image, 4), differing(&image)), (WEEK, vec![4]));

    retains(&mut image, 4, Some(-1));
    image.apply(start(removal(4, true))).unwrap();
    image.apply(Command::RemoveBroker { id: 4 }).unwrap();
    assert_eq!((retention(&image, 1), image.policy().report(4)), (-1, None));
}

#[test]
fn a_disputed_retention_does_not_win_when_its_opponent_gives_up() {
    let mut image = retaining(SAFEGUARD_LEVEL, [None; 3]);
    image.apply(register_as(4, 1, Standing::SelfInvited)).unwrap();
    retains(&mut image, 4, Some(-1));
    retains(&mut image, 2, Some(5));
    let mut reverted = image.clone();
    retains(&mut reverted, 4, None);
    image.apply(start(removal(4, true))).unwrap();
    image.apply(Command::RemoveBroker { id: 4 }).unwrap();
    for image in [reverted, image] {
        assert_eq!((retention(&image, 1), differing(&image)), (-1, vec![2]));
    }
}

#[test]
fn one_broker_does_not_lower_the_redundancy() {
    let mut image = retaining(SAFEGUARD_LEVEL, [None; 3]);
    let settings = [Setting::ReplicationFactor, Setting::MinInsyncReplicas];
    let single = Report { values: settings.map(|it| (it, Value::Number(1))).into(), ..Report::default() };
    let values =
        |image: &MetadataImage| settings.map(|it| image.policy_of(Some(3)).unwrap().value(it).unwrap());
    report(&mut image, 3, single.clone());
    assert_eq!(values(&image), [3, 2].map(Value::Number));
    (1..=2).for_each(|id| report(&mut image, id, single.clone()));
    assert_eq!(values(&image), [1, 1].map(Value::Number));
}

#[test]
fn an_upgrade_changes_no_brokers_value_until_they_agree() {
    let mut image = created_at(SAFEGUARD_LEVEL - 1);
    retains(&mut image, 1, Some(5));
    retains(&mut image, 2, None);
    assert_eq!(image.policy_of(Some(2)), None);
    retains(&mut image, 3, Some(-1));
    assert_eq!([1, 2, 3, 4].map(|id| retention(&image, id)), [5, WEEK, -1, -1]);
    assert_eq!(differing(&image), [1, 2]);

    retains(&mut image, 3, Some(5));
    assert_eq!([1, 2, 3].map(|id| retention(&image, id)), [5, WEEK, -1]);
    retains(&mut image, 2, Some(5));
    assert_eq!(([1, 2, 3, 4].map(|id| retention(&image, id)), differing(&image)), ([5; 4], vec![]));

    let image = retaining(SAFEGUARD_LEVEL - 1, [Some(5), None, None]);
    assert_eq!(([1, 2, 4].map(|id| retention(&image, id)), differing(&image)), ([5, WEEK, WEEK], vec![1]));
}

#[test]
fn logins_are_required_once_all_brokers_have_them_and_until_an_operator_confirms() {
    let mut image = created_at(SAFEGUARD_LEVEL);
    let logins = |image: &MetadataImage| image.policy_of(None).unwrap().logins();
    (1..=3).for_each(|id| requires(&mut image, id, Logins::None, false));
    (1..=2).for_each(|id| requires(&mut image, id, Logins::All, true));
    assert_eq!(logins(&image), Logins::None);
    requires(&mut image, 3, Logins::All, true);
    assert_eq!(logins(&image), Logins::All);

    let mut first = image.clone();
    requires(&mut first, 1, Logins::Remote, true);
    alter(&mut first, Setting::RequiredLogins, None);
    assert_eq!((logins(&first), differing(&first)), (Logins::Remote, vec![1]));
    (1..=3).for_each(|id| requires(&mut image, id, Logins::None, false));
    assert_eq!(logins(&image), Logins::All);
}

#[test]
fn a_login_turns_on_acls_only_in_a_new_cluster() {
    let enforces = |level, steps: &[(Logins, bool)]| {
        let mut image = created_at(level);
        for (meets, has_login) in steps {
            (1..=3).for_each(|id| requires(&mut image, id, *meets, *has_login));
        }
        image.policy_of(Some(1)).unwrap().value(Setting::AclEnabled) == Some(Value::Flag(true))
    };
    let (anonymous, mixed, closed) = ((Logins::None, false), (Logins::None, true), (Logins::All, true));
    assert!(enforces(SAFEGUARD_LEVEL, &[mixed]) && enforces(SAFEGUARD_LEVEL, &[anonymous, closed]));
    assert!(!enforces(SAFEGUARD_LEVEL, &[anonymous, mixed]), "clients are still moving to the new listener");
    assert!(!enforces(SAFEGUARD_LEVEL - 1, &[closed]));
    assert_ne!(created_at(SAFEGUARD_LEVEL), created_at(SAFEGUARD_LEVEL - 1));
}

#[test]
fn a_value_that_is_set_at_run_time_precedes_the_reports() {
    let mut image = retaining(SAFEGUARD_LEVEL, [None; 3]);
    let factor = |image: &MetadataImage| image.policy_of(Some(1)).unwrap().value(Setting::ReplicationFactor);
    alter(&mut image, Setting::ReplicationFactor, Some("2"));
    assert_eq!(factor(&image), Some(Value::Number(2)));
    alter(&mut image, Setting::ReplicationFactor, None);
    assert_eq!(factor(&image), Some(Value::Number(3)));
}

#[test]
fn a_broker_that_cannot_follow_the_policy_avoids_leadership_across_its_restart() {
    let mut image = created_at(SAFEGUARD_LEVEL);
    let unmet = [Setting::ObjectStore].into();
    let command = Command::ReportPolicy { id: 1, report: Report::default(), unmet };
    image.apply(serde_json::from_slice(&serde_json::to_vec(&command).unwrap()).unwrap()).unwrap();
    image.apply(register(1)).unwrap();
    assert!(image.broker(1).unwrap().avoids_leadership());
    retains(&mut image, 1, None);
    assert!(!image.broker(1).unwrap().avoids_leadership());
}
