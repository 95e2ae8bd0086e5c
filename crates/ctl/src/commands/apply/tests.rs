mod directories;
mod teams;
mod users;

use std::cell::RefCell;
use std::fmt::Write;
use std::path::Path;
use std::pin::Pin;

use chronik_admin_types::v1::{AclEntry, Acls, Effect, GroupLoss, TopicAnswer};
use chronik_common::admin::command::Console;
use chronik_common::admin::{AdminError, Attempt};

use super::change::{Status, Step};
use super::desired::{Desired, Options};
use super::document::Document;
use super::plan::{Plan, check_cluster};
use super::scope::Scope;
use super::state::{Section, State, Topic};
use super::syntax::Format::{self, Toml, Yaml};
use super::{cluster, execute, export, render};
use crate::support::confirm::tests::Person;

const SHOP: &str = r#"cluster_id: shop
topics:
  - name: orders
    partitions: 3
    replication_factor: 3
    config:
      cleanup.policy: "compact,delete"
      retention.ms: -1
  - name: payments.v1
    partitions: 1
    replication_factor: 3
users:
  - alice
acls:
  - principal: User:alice
    operations: [read, write]
    resource_type: topic
    name: orders
  - principal: User:intern
    host: "10.0.0.1"
    permission: deny
    operations: [all]
    resource_type: group
    name: billing-
    pattern_type: prefixed
quotas:
  - user: alice
    client_defaults: true
    producer_byte_rate: 1048576
    request_percentage: 12.5
"#;

const EMPTY: &str = "{topics: [], users: [], acls: [], quotas: []}";

fn parse(bytes: &[u8], format: Format, options: &Options) -> Result<Desired, String> {
    Desired::merge(Document::parse_all("f", Path::new("."), bytes, format)?, options)
}

fn state(text: &str, format: Format) -> State {
    parse(text.as_bytes(), format, &Options::default()).unwrap().state
}

fn file(text: &str) -> Desired {
    parse(text.as_bytes(), Yaml, &Options::default()).unwrap()
}

fn error(text: impl AsRef<[u8]>, format: Format) -> String {
    parse(text.as_ref(), format, &Options::default()).unwrap_err()
}

/// Returns a file whose scope is the whole cluster.
fn whole(text: &str, prune: bool, only: &[Section]) -> Desired {
    parse(text.as_bytes(), Yaml, &Options { scope: Some(Scope::Cluster), only: only.to_vec(), prune })
        .unwrap()
}

fn plan(wanted: &str, found: &str, prune: bool) -> Plan {
    Plan::new(&whole(wanted, prune, &[]), &file(found).state)
}

fn written(state: &State, format: Format) -> String {
    export::render(&export::document(state, None), format)
}

fn assert_round_trips(state: &State) {
    let json = serde_json::to_string(&export::document(state, None)).unwrap();
    for (text, format) in [(written(state, Yaml), Yaml), (written(state, Toml), Toml), (json, Yaml)] {
        assert_eq!(&self::state(&text, format), state, "{text}");
    }
}

#[test]
fn an_export_reads_back_in_every_format() {
    assert_eq!(written(&file(SHOP).state, Yaml), SHOP);
    for text in [SHOP, EMPTY, "users: []", "quotas: [{ip_defaults: true, connection_creation_rate: 1e30}]"] {
        assert_round_trips(&file(text).state);
    }
}

#[test]
fn awkward_names_read_back_and_stay_text() {
    let names =
        "null|~|no|007|1.10|-1|a: b|a:|#|*|<<|- x| x |\"'\\|Zürich|a\nb|\x1b[2J|\u{202e}|\u{85}|\u{feff}|[a]";
    let state = State { users: Some(names.split('|').map(str::to_owned).collect()), ..State::default() };
    for format in [Yaml, Toml] {
        let text = written(&state, format);
        assert_eq!(chronik_util::screen::visible_lines(&text), text);
        assert_eq!(self::state(&text, format), state);
    }
    let shown = render::plan(&plan(r#"users: ["a\n- topic b\e[2J"]"#, EMPTY, false), None);
    assert!(shown.starts_with("+ user a\\n- topic b\\u001b[2J\n"), "{shown}");
}

#[test]
fn a_byte_order_mark_and_crlf_change_nothing() {
    let state = file(SHOP).state;
    for format in [Yaml, Toml] {
        let text = format!("\u{feff}{}", written(&state, format).replace('\n', "\r\n"));
        assert_eq!(self::state(&text, format), state);
    }
    assert!(error("\u{feff}users: []\r\n\r\nuser: []\r\n", Yaml).starts_with("f:3: user: "));
}

#[test]
fn settings_may_be_numbers_booleans_lists_and_dotted_keys() {
    let expected = file(
        "topics: [{name: a, config: {retention.ms: '1000', preallocate: 'true', segment.bytes: '16777216', \
         min.cleanable.dirty.ratio: '0.5', cleanup.policy: 'compact,delete'}}]",
    );
    let yaml = "topics: [{name: a, config: {retention.ms: 1000, preallocate: True, segment.bytes: 16777216, \
                min.cleanable.dirty.ratio: 0.5, cleanup.policy: [compact, delete]}}]";
    assert_eq!(file(yaml).state, expected.state);
    let toml = "[[topics]]\nname = 'a'\n[topics.config]\nretention.ms = 1_000\npreallocate = true\n\
                segment.bytes = 0x100_0000\n'min.cleanable.dirty.ratio' = 0.5\ncleanup.policy = ['compact', 'delete']";
    assert_eq!(state(toml, Toml), expected.state);
}

#[test]
fn anchors_share_settings() {
    let shared = "topics:\n- &a {name: a, partitions: 2, config: &c {retention.ms: 5}}\n- {name: b, <<: *a}\n\
                  - {name: c, config: *c}";
    let whole = "topics:\n- {name: a, partitions: 2, config: {retention.ms: 5}}\n\
                 - {name: b, partitions: 2, config: {retention.ms: 5}}\n- {name: c, config: {retention.ms: 5}}";
    assert_eq!(file(shared).state, file(whole).state);
}

#[test]
fn errors_name_file_line_and_key() {
    let yaml = [
        "",
        "- a",
        "users: []\ntopics:\n",
        "users: []\nusers: []",
        "users: [a]\n---\nusers: [a]",
        "cluster_id: a\n---\ncluster_id: b",
        "scope: cluster",
        "scope: payments.*",
        "scope: {resources: []}",
        "scope: {resources: '*'}",
        "scope: {resources: [a*b]}",
        "scope: {users: ['User:']}",
        "scope: {topics: [a]}",
        "users: [a\ntopics: []",
        "users: [a]\n\0topics: []",
        "users:\n- !secret a",
        "users: &a [*a]",
        "users:\n- a\n- a",
        "users:\n- {name: a, password: b}",
        "users:\n- {name: a, password_env: $B}",
        "users:\n- {name: a, password_env: B, password_file: b}",
        "kind: Topics\ntopics: []",
        "topics:\n- name: a\n  partitons: 3",
        "topics:\n- partitions: 3",
        "topics:\n- name: a\n- name: a",
        "topics:\n- name: a b",
        "topics:\n- name: __consumer_offsets",
        "topics:\n- name: a\n  partitions: 0",
        "topics:\n- name: a\n  config:\n    retension.ms: 1",
        "topics:\n- name: a\n  config:\n    retention.ms:",
        "topics:\n- name: a\n  config:\n    cleanup.policy: compact\n    remote.storage.enable: true",
        "acls:\n- {principal: a, resource_type: table, name: b, operations: read}",
        "acls:\n- {principal: a, resource_type: topic, name: b, operations: []}",
        "acls:\n- {principal: a, resource_type: cluster, name: b, operations: alter}",
        "quotas:\n- producer_byte_rate: 1",
        "quotas:\n- user: a",
        "quotas:\n- user: a\n  connection_creation_rate: 1",
        "quotas:\n- {ip: '::1', connection_creation_rate: 1}\n- {ip: '0::1', connection_creation_rate: 2}",
    ];
    let toml = [
        "users = []\nusers = []",
        "users = []\ntopics = [",
        "[[topics]]\nname = 'a'\n\n[[topics]]\nname = 'b'\npartitions = 1.5",
        "[[topics]]\nname = 'a'\n[topics.config]\nretention.ms = 1\n'retention.ms' = 2",
    ];
    let mut errors: Vec<_> = yaml.iter().map(|text| error(text, Yaml)).collect();
    errors.extend(toml.iter().map(|text| error(text, Toml)));
    errors.extend([error(b"\xff\xfeu", Yaml), error(b"users:\n- \xfc", Yaml)]);
    insta::assert_snapshot!("errors", errors.join("\n"));
    let value = error("topics:\n- name: a\n  config:\n    retention.ms: soon", Yaml);
    assert!(value.starts_with("f:4: topics[0].config.retention.ms: "), "{value}");
    let rate = error("quotas:\n- user: a\n  producer_byte_rate: fast", Yaml);
    assert!(rate.starts_with("f:3: quotas[0].producer_byte_rate: "), "{rate}");
}

#[test]
fn expansion_and_depth_are_bounded() {
    let chain = |links: usize, width: usize| {
        (1..links).fold("a0: &a0 x\n".to_owned(), |mut text, link| {
            writeln!(text, "a{link}: &a{link} [{}]", format!("*a{},", link - 1).repeat(width)).unwrap();
            text
        })
    };
    assert!(error(chain(20, 10), Yaml).contains("aliases expand to more than"));
    assert!(error(chain(1000, 1), Yaml).contains("levels deep"));
    assert!(error("- ".repeat(10_000), Yaml).starts_with("f:1: "));
    assert!(error("[".repeat(10_000), Yaml).starts_with("f:1: "));
    assert!(error(format!("a = {}", "[".repeat(10_000)), Toml).starts_with("f:1: "));
    assert!(error(format!("{}a = 1", "a.".repeat(10_000)), Toml).starts_with("f:1: "));
}

#[test]
fn no_truncated_file_panics() {
    for format in [Yaml, Toml] {
        let text = written(&file(SHOP).state, format);
        for end in 0..text.len() {
            let _ = parse(&text.as_bytes()[..end], format, &Options::default());
        }
    }
}

#[test]
fn the_cluster_id_must_match_unless_another_is_named() {
    let (shop, any) = (file(SHOP), file(EMPTY));
    assert_eq!(check_cluster(&shop, None, Some("shop")), Ok(()));
    assert_eq!(check_cluster(&shop, Some("test"), Some("test")), Ok(()));
    assert_eq!(check_cluster(&any, None, Some("test")), Ok(()));
    assert!(check_cluster(&shop, None, Some("test")).unwrap_err().starts_with("f:1: cluster_id: "));
    assert!(check_cluster(&shop, Some("test"), Some("shop")).is_err());
    assert!(check_cluster(&any, Some("test"), Some("shop")).is_err());
    assert!(check_cluster(&shop, None, None).is_err());
}

const NEXT: &str = "
topics: [{name: orders, partitions: 6, config: {retention.ms: 1000}}, {name: returns, partitions: 2}]
users: [bob]
acls:
- {principal: bob, resource_type: topic, name: '*', operations: read}
- {principal: bob, resource_type: topic, name: orders, operations: read, permission: deny}
quotas: [{user: bob, producer_byte_rate: 5}]
";

#[test]
fn grants_precede_revocations_and_effects_are_shown() {
    let mut plan = plan(NEXT, SHOP, true);
    let altered = plan.changes.iter_mut().find(|change| change.name == "orders").unwrap();
    let groups = vec![GroupLoss { group: "billing".into(), records: 4, is_upper_bound: false }];
    altered.dry_run = Some(TopicAnswer {
        topic: "orders".into(),
        partitions: 6,
        message: "topic orders would lose 9 records".into(),
        changes: Vec::new(),
        effect: Some(Effect { records: 9, groups, ..Effect::default() }),
    });
    insta::assert_snapshot!("pruned", render::plan(&plan, Some(80)));
    assert_eq!(
        plan.confirmation().effect,
        "apply 12 changes and delete topic payments.v1 and all its records, and records of 1 topic"
    );
}

#[test]
fn nothing_is_removed_without_prune() {
    let plan = plan(NEXT, SHOP, false);
    insta::assert_snapshot!("kept", render::plan(&plan, Some(80)));
    assert!(!plan.confirmation().is_destructive);
    assert!(self::plan(EMPTY, SHOP, false).is_empty());
}

#[test]
fn equal_states_have_no_plan() {
    let plan = plan(SHOP, SHOP, true);
    assert!(plan.is_empty() && plan.unlisted.is_empty());
}

#[test]
fn prune_spares_omitted_sections_and_internal_topics() {
    let mut found = file(SHOP).state;
    found.topics.as_mut().unwrap().insert("__consumer_offsets".into(), Topic::default());
    let titles = |it: Desired| Plan::new(&it, &found).changes.iter().map(render::title).collect::<Vec<_>>();
    assert_eq!(titles(whole("users: []", true, &[])), ["user alice"]);
    assert_eq!(titles(whole(EMPTY, true, &[Section::Topics])), ["topic orders", "topic payments.v1"]);
}

#[test]
fn removals_are_confirmed_like_their_single_commands() {
    let confirmation_of = |wanted| {
        let confirmation = plan(wanted, SHOP, true).confirmation();
        (confirmation.is_destructive, confirmation.phrase)
    };
    assert_eq!(confirmation_of("users: [alice, bob]"), (false, None));
    assert_eq!(confirmation_of("users: []"), (true, None));
    assert_eq!(confirmation_of("acls: []"), (true, None));
    assert_eq!(
        confirmation_of("quotas: [{user: alice, client_defaults: true, request_percentage: 12.5}]"),
        (true, None)
    );
    assert_eq!(confirmation_of("topics: [{name: orders}]"), (true, Some("payments.v1".into())));
    assert_eq!(confirmation_of("topics: []"), (true, Some("delete 2 topics".into())));
}

#[test]
fn impossible_changes_are_blockers() {
    let wanted = "topics:\n- name: orders\n  partitions: 2\n  replication_factor: 1\n- name: payments_v1";
    insta::assert_snapshot!("blockers", plan(wanted, SHOP, false).blockers.join("\n"));
}

#[test]
fn acls_are_compared_as_the_nodes_store_them() {
    let acl = |principal, host| {
        format!(
            "acls: [{{principal: '{principal}', host: '{host}', resource_type: cluster, operations: Alter}}]"
        )
    };
    let (typed, stored) = (acl("user:a", "[::1]"), acl("User:a", "0:0:0:0:0:0:0:1"));
    assert!(plan(&typed, &stored, true).is_empty());
    assert!(plan(&typed, &typed, true).is_empty());
}

fn many_acls(count: usize, operations: &str) -> String {
    (0..count).fold("acls:\n".to_owned(), |mut text, n| {
        writeln!(text, "- {{principal: u{n}, resource_type: topic, name: t, operations: [{operations}]}}")
            .unwrap();
        text
    })
}

#[test]
fn acls_are_batched_within_the_body_limit() {
    let steps = |text: &str| plan(text, EMPTY, false).changes.into_iter().map(|c| c.step).collect::<Vec<_>>();
    let batches = execute::batches(&steps(&many_acls(600, "read")));
    assert_eq!(batches.len(), 3);
    assert!(batches.into_iter().flatten().eq(0..600));
    assert_eq!(execute::batches(&steps("users: [a, b]")), [0..1, 1..2]);
}

#[tokio::test]
async fn a_truncated_acl_list_is_read_in_parts() {
    let stored = file(&many_acls(3, "read, write")).state.acls.unwrap();
    let read = async |limit: usize| {
        cluster::all_acls(async |query| {
            let matches = |entry: &AclEntry| {
                let fields = serde_json::to_value(entry).unwrap();
                query.iter().all(|(name, value)| fields[name] == **value)
            };
            let mut acls: Vec<_> = stored.iter().cloned().map(AclEntry::from).filter(matches).collect();
            let count = acls.len() as u64;
            acls.truncate(limit);
            Ok(Acls {
                applied: true,
                allow_everyone_if_no_acl_found: false,
                super_users: Vec::new(),
                acls,
                count,
                next_cursor: None,
            })
        })
        .await
    };
    assert_eq!(read(3).await.unwrap(), stored);
    assert!(read(2).await.unwrap_err().to_string().starts_with("3 ACL entries have the same"));
}

#[tokio::test]
async fn a_failure_stops_the_plan_and_keeps_the_passwords() {
    let mut plan = plan(NEXT, SHOP, true);
    let sent = RefCell::new(Vec::new());
    let exit_code = execute::apply(&mut plan.changes, &Person(None), async |steps| {
        sent.borrow_mut().extend(steps.clone());
        match steps[0] {
            Step::CreateUser(..) => Ok(Some("generated".into())),
            Step::AlterTopic { .. } => {
                Err(AdminError::Unreachable(vec![Attempt { url: "URL".into(), cause: "refused".into() }]))
            }
            _ => Ok(None),
        }
    })
    .await;
    assert_eq!((exit_code, sent.borrow().len()), (3, 6));
    assert_eq!(plan.changes.iter().filter(|change| change.password.is_some()).count(), 1);
    insta::assert_snapshot!("stopped", render::result(&plan, Some(80)));
}

/// A console on which Ctrl-C is pressed once it is notified.
struct Interrupting(tokio::sync::Notify);

impl Console for Interrupting {
    fn is_attended(&self) -> bool {
        false
    }
    fn rewrites(&self) -> bool {
        false
    }
    fn progress(&self, _: &str) {}
    fn note(&self, _: &str) {}
    fn prompt(&self, _: &str) -> std::io::Result<String> {
        Ok(String::new())
    }
    fn interrupted(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(self.0.notified())
    }
}

#[tokio::test]
async fn an_interruption_waits_for_the_password_in_flight() {
    let mut plan = plan("users: [bob]", SHOP, true);
    let console = Interrupting(tokio::sync::Notify::new());
    let exit_code = execute::apply(&mut plan.changes, &console, async |_| {
        console.0.notify_one();
        tokio::task::yield_now().await;
        Ok(Some("generated".into()))
    })
    .await;
    let outcomes: Vec<_> =
        plan.changes.iter().map(|change| (change.status, change.password.as_deref())).collect();
    assert_eq!(
        (exit_code, outcomes),
        (130, vec![(Status::Done, Some("generated")), (Status::Planned, None)])
    );
}

#[test]
fn pruning_keeps_the_internal_topics_of_streams_applications() {
    let names =
        ["my-app-counts-changelog", "my-app-by-key-repartition", "gone-counts-changelog", "my-app-changelog"];
    let found = format!("topics: [{}]", names.map(|name| format!("{{name: {name}}}")).join(", "));
    let deleted = |groups: Option<&[&str]>| {
        let mut plan = plan("topics: []", &found, true);
        assert!(!plan.streams_candidates().is_empty());
        plan.keep_streams_topics(
            groups.map(|all| all.iter().map(|name| (*name).to_owned()).collect()).as_ref(),
        );
        assert!(render::plan(&plan, None).contains("kept even with --prune:\n  topic "));
        plan.changes.into_iter().map(|change| change.name).collect::<Vec<_>>()
    };
    assert_eq!(deleted(Some(&["my-app"])), ["gone-counts-changelog", "my-app-changelog"]);
    assert!(deleted(None).is_empty(), "a silent coordinator may have the group");
}
