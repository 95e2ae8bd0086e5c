//! What each command asks of a node: method, path and body, against a node that does what the test says.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::fmt::Write as _;
use std::io::{BufRead, BufReader, Read, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Output};
use std::sync::{Arc, Mutex};

use chronik_common::admin::AdminClient;
use chronik_tui::act::Act;

/// A node that gives these answers in turn, and then repeats the last one.
struct FakeNode {
    url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl FakeNode {
    fn responding(responses: &[(u16, &str)]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let seen = requests.clone();
        let responses: Vec<_> = responses.iter().map(|&(status, body)| (status, body.to_owned())).collect();
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let (stream, mut seen) = (stream.unwrap(), seen.lock().unwrap());
                let (status, body) = responses.get(seen.len()).or(responses.last()).unwrap();
                seen.push(respond(&stream, *status, body));
            }
        });
        Self { url, requests }
    }

    /// Runs `chronikctl` against this node.
    fn run_ctl(&self, arguments: &[&str]) -> Output {
        Command::new(env!("CARGO_BIN_EXE_chronikctl"))
            .args(arguments)
            .env_clear()
            .env("CHRONIK_ADMIN_URL", &self.url)
            .env("CHRONIK_ADMIN_API_KEY", "correct-horse")
            .output()
            .unwrap()
    }

    /// The requests so far: method, path and body.
    fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap().clone()
    }
}

/// Reads a request and responds to it. Returns its first line and its body.
fn respond(mut stream: &TcpStream, status: u16, body: &str) -> String {
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if reader.read_line(&mut head).unwrap_or(0) == 0 {
            // The client has given up before it sent a request.
            return head;
        }
    }
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let mut sent = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut sent).unwrap();
    let length = body.len();
    let response_head =
        format!("HTTP/1.1 {status} X\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n");
    // The client may have given up waiting.
    drop(stream.write_all((response_head + body).as_bytes()));
    let line = head.lines().next().unwrap().trim_end_matches(" HTTP/1.1");
    format!("{line} {}", String::from_utf8(sent).unwrap()).trim_end().to_owned()
}

fn problem(status: u16, code: &str) -> String {
    format!(r#"{{"status":{status},"code":"{code}","title":"T","detail":"the detail","hint":"the hint"}}"#)
}

const COMMANDS: &str = "\
health
node list
node describe 2
node drain 2 --dry-run
node drain 2 --reason patch
node undrain 2
topic list
topic list --internal
topic describe a.b
topic clients orders
topic create orders --partitions 6 --replication-factor 3 --set retention.ms=1
topic alter orders --partitions 8 --yes
topic trim orders --partition 0,3 --before-offset 12 --yes
topic trim orders --before-time 2026-12-26T00:00:00Z --dry-run
topic delete orders --yes
topic delete orders --dry-run
partition list --state under-replicated,leaderless --topic orders --node 3 --limit 5
partition describe a-b-3
partition transfer-leader orders-3 --to 2
partition transfer-leader orders-3 --dry-run
partition move orders-3 --replicas 2,3,4 --no-wait --yes
group list
group describe my/group
group reset-offsets g --to-earliest --yes
group reset-offsets g --to-latest --topic orders --dry-run
group copy-offsets g my/group --topic orders --yes
group reset-offsets g --to-earliest --live --yes
group pause g --topic orders --partition 0,3 --yes
group resume g
group skip g orders-3 --through 7 --yes
group discarded g orders-3 --offsets 7-9 --cause rejected --limit 5
group redeliver g --topic orders --cause delivery_limit --yes
group alter g --set share.retry.backoff.ms=10s --unset share.isolation.level
group delete g --yes
client list
client list --node 2 --listener outside --ip ::1 --principal alice --client-id a&b --software java --sort IDLE --limit 5
transaction list --topic orders
transaction abort ../a?b --yes --reason gone
transaction abort t --dry-run
transaction acknowledge --yes --reason compared
recover --lost 2,3
link create old --bootstrap a:1,b:2 --topics orders*,sales --rate 1MiB --no-acls
link alter old --groups billing
link list
link describe old
link pause old
link resume old
link reattach old orders --yes
link promote orders sales --idle 2s --yes
link promote --link old --force --dry-run
link delete old --yes
raft list
raft describe __metadata
events --object orders-3 --limit 5
audit --object orders --limit 5
undo 1-5f3a9c20-17
undo 1-5f3a9c20-17 --yes --reason typo
acl list
acl list --principal User:a --topic orders
acl create --principal User:a --operation read --topic orders --yes
acl delete --principal User:a --topic orders --yes
key list
key create ci --role read
key revoke 3f9a --yes
user password alice --keep-old 24h --yes
quota list
quota set --user alice --client-defaults producer_byte_rate=1048576
quota delete --ip-defaults --yes
quota delete --client-id app producer_byte_rate --yes
config view 2
config set retention.ms=1 --topic orders --yes
config unset retention.ms --topic orders
config list
config set replica_move_rate=1MiB log_level=info,raft=debug --dry-run
config unset log_level --node 2 --reason done
add-node 4 --kafka h:1 --wal h:2 --raft h:3 --dry-run
operation cancel 7 --dry-run
rebalance --yes
promote --dry-run
key revoke 3f9a --dry-run
user password alice --dry-run
";

/// The node refuses everything, so each command ends with its first request and exit code 1.
#[test]
fn every_command_sends_its_request() {
    let refusal = problem(409, "no_way");
    let mut table = String::new();
    for command in COMMANDS.lines() {
        let node = FakeNode::responding(&[(409, &refusal)]);
        let output = node.run_ctl(&command.split(' ').collect::<Vec<_>>());
        let printed = std::str::from_utf8(&output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(1), "{command}: {printed}");
        assert!(printed.contains("the detail; the hint"), "{command}: {printed}");
        writeln!(table, "{command}\n  {}", node.requests().join("\n  ")).unwrap();
    }
    insta::assert_snapshot!("requests", table);
}

/// Runs a command against a node that rejects it, and returns the requests and standard error.
fn rejected(command: &str) -> (Vec<String>, String) {
    let node = FakeNode::responding(&[(409, &problem(409, "no_way"))]);
    let output = node.run_ctl(&command.split(' ').collect::<Vec<_>>());
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{command}: {stderr}");
    (node.requests(), stderr)
}

#[test]
fn what_people_type_is_sent_in_its_plain_form_and_conversions_are_shown() {
    for (typed, plain, shown) in [
        (
            "topic create t --config retention.ms=7d --set cleanup.policy=COMPACT --set segment.bytes=1GiB",
            "topic create t --set retention.ms=604800000 --set cleanup.policy=compact --set segment.bytes=1073741824",
            "retention.ms=7d is read as 604800000 (7 d).\nsegment.bytes=1GiB is read as 1073741824 (1.0 GiB).\n",
        ),
        (
            "quota set --user u producer_byte_rate=10MB",
            "quota set --user u producer_byte_rate=10000000",
            "producer_byte_rate=10MB is read as 10000000 (9.5 MiB/s).\n",
        ),
        (
            "audit --since 2026-12-26",
            "audit --since 2026-12-26T00:00:00Z",
            "2026-12-26 has no time zone, so UTC is assumed: 2026-12-26T00:00:00Z.\n",
        ),
        ("key create ci --role READ", "key create ci --role read", ""),
        ("node remove 4 --force --timeout 5m", "remove-node 4 --force --timeout 300", ""),
        ("node add 4 --kafka h:1 --wal h:2 --raft h:3", "add-node 4 --kafka h:1 --wal h:2 --raft h:3", ""),
    ] {
        let (typed, plain) = (rejected(typed), rejected(plain));
        assert_eq!(typed.0, plain.0);
        assert!(typed.1.starts_with(&format!("{shown}chronikctl: ")), "{}", typed.1);
        assert!(plain.1.starts_with("chronikctl: "), "{}", plain.1);
    }
}

#[test]
fn a_conversion_does_not_spoil_an_error_in_json() {
    let (_, stderr) = rejected("topic create t --set retention.ms=7d -o json");
    serde_json::from_str::<serde_json::Value>(&stderr).unwrap();
}

#[test]
fn a_script_finds_the_preview_in_the_error_and_sends_only_a_dry_run() {
    let plan = r#"{"topic":"t","partitions":1,"message":"7 go","effect":{"records":7,"bytes":9,"groups":[],"clients":[]}}"#;
    let node = FakeNode::responding(&[(200, plan)]);
    let refused = node.run_ctl(&["topic", "alter", "t", "--set", "retention.ms=1", "-o", "json"]);
    let error: serde_json::Value = serde_json::from_slice(&refused.stderr).unwrap();
    let detail = error["problem"]["detail"].as_str().unwrap();
    assert!(
        detail.contains("pass --yes to change topic t and delete records") && detail.contains("7 go"),
        "{detail}"
    );
    assert_eq!(refused.status.code(), Some(2));
    assert_eq!(changes(&node), [""; 0]);
}

/// The requests that are neither lookups nor dry runs.
fn changes(node: &FakeNode) -> Vec<String> {
    let is_change = |request: &String| {
        !request.starts_with("POST /admin/v1/dependants") && !request.contains(r#""dry_run":true"#)
    };
    node.requests().into_iter().filter(is_change).collect()
}

#[test]
fn a_script_makes_no_change_whose_hazards_are_unknown() {
    for command in [
        "topic alter t --set retention.ms=1",
        "topic alter t --partitions 8",
        "config set log.retention.ms=1",
        "partition move t-0 --replicas 1",
        "rebalance --replication-factor 1",
        "undo 1-5f3a9c20-17",
        "acl create --principal User:a --operation read --topic t --deny",
    ] {
        let node = FakeNode::responding(&[(500, &problem(500, "internal"))]);
        assert_eq!(node.run_ctl(&command.split(' ').collect::<Vec<_>>()).status.code(), Some(1), "{command}");
        assert_eq!(changes(&node), [""; 0], "{command}");
    }
}

#[test]
fn a_script_confirms_a_change_whose_dependants_are_unknown() {
    for (command, dry_run) in [
        ("topic alter t --partitions 8", (200, r#"{"topic":"t","partitions":8,"message":"more"}"#)),
        ("acl create --principal User:a --operation read --topic t --deny", (204, "")),
    ] {
        let node = FakeNode::responding(&[(404, &problem(404, "not_found")), dry_run]);
        let refused = node.run_ctl(&command.split(' ').collect::<Vec<_>>());
        let error = String::from_utf8(refused.stderr).unwrap();
        assert!(error.contains("pass --yes") && error.contains("is unknown, because"), "{error}");
        assert_eq!((refused.status.code(), changes(&node)), (Some(2), Vec::new()), "{command}");
    }
}

#[test]
fn a_route_that_an_older_node_lacks_fails_the_command() {
    for (command, first_response) in [
        ("backup verify", r#"{"topics":[]}"#),
        ("export --only groups", r#"{"members":[]}"#),
        ("export --only topics", r#"{"members":[]}"#),
    ] {
        let node = FakeNode::responding(&[(200, first_response), (404, &problem(404, "not_found"))]);
        let failed = node.run_ctl(&command.split(' ').collect::<Vec<_>>());
        let outcome = (failed.status.code(), failed.stdout.len(), node.requests().len());
        assert_eq!(outcome, (Some(1), 0, 2), "{command}");
    }
}

#[test]
fn an_undo_that_may_not_have_restored_everything_exits_with_10() {
    for (outcome, code) in [("undone", 0), ("unknown", 10), ("partial", 10)] {
        let result = serde_json::json!({
            "audit_id": "a", "at_ms": 0, "action": "topic.alter", "object": "topic t", "dry_run": false,
            "changes": [], "destructive": false, "outcome": outcome,
        });
        let node = FakeNode::responding(&[(200, &result.to_string())]);
        for command in [&["undo", "a", "--yes"][..], &["undo", "a", "b", "--yes"]] {
            assert_eq!(node.run_ctl(command).status.code(), Some(code), "{outcome}: {command:?}");
        }
    }
}

#[test]
fn every_flag_reads_a_time_in_the_same_way() {
    for command in [
        "topic trim t --dry-run --before-time",
        "group reset-offsets g --dry-run --to-time",
        "group redeliver g --dry-run --since",
        "restore t --dry-run --at",
        "topic consume t --since",
        "topic search t --key k --until",
        "events --since",
        "audit --until",
        "why node 1 --since",
    ] {
        let (_, stderr) = rejected(&format!("{command} 02:00:00"));
        let note = stderr.lines().next().unwrap();
        assert!(
            note.starts_with("02:00:00 is read as ") && note.ends_with(" 02:00:00 UTC."),
            "{command}: {note}"
        );
        for time in ["+1h", "26:00:00", "2026-10-25T02:30[Europe/Berlin]"] {
            let node = FakeNode::responding(&[(200, "")]);
            let output = node.run_ctl(&command.split(' ').chain([time]).collect::<Vec<_>>());
            assert_eq!((output.status.code(), node.requests().len()), (Some(2), 0), "{command} {time}");
        }
    }
}

#[test]
fn a_preview_prints_the_instant() {
    let plan = r#"{"topic":"t","dry_run":true,"records":0,"can_undelete":true,"partitions":[]}"#;
    let node = FakeNode::responding(&[(200, plan)]);
    let (time, instant) = ("2026-12-26T06:00+01:00", "2026-12-26 05:00:00 UTC");
    let dry_run = node.run_ctl(&["topic", "trim", "t", "--before-time", time, "--dry-run"]).stdout;
    assert!(String::from_utf8(dry_run).unwrap().starts_with(&format!("Time: {instant}\n")));
    for command in
        ["topic trim t --before-time", "group reset-offsets g --to-time", "group redeliver g --since"]
    {
        let error = node.run_ctl(&command.split(' ').chain([time]).collect::<Vec<_>>()).stderr;
        assert!(String::from_utf8(error).unwrap().contains(instant), "{command}");
    }
}

#[test]
fn suggested_commands_address_the_cluster_of_the_flags_and_data_stays() {
    let advice = "run chronikctl group reset-offsets g --to-earliest, then wait";
    let run = |response: (u16, &str), command: &str| {
        let node = FakeNode::responding(&[response]);
        let output = node.run_ctl(&command.split(' ').chain(["--admin", &node.url]).collect::<Vec<_>>());
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap().replace(&node.url, "URL")
    };
    let addressed = advice.replace(',', " --admin URL,");
    let refusal = problem(409, "no_way").replace("the hint", advice);
    for command in ["topic list", "topic list -o json", "operation list"] {
        let printed = run((409, &refusal), command);
        assert!(printed.contains(&addressed), "{printed}");
    }
    let health = serde_json::json!({ "verdict": "degraded", "node_id": 1, "findings": [{
        "code": "x", "severity": "warning", "message": advice, "objects": [], "count": 1, "next": "node list",
    }] });
    let printed = run((200, &health.to_string()), "health");
    assert!(
        printed.contains(&addressed) && printed.contains("chronikctl node list --admin URL\n"),
        "{printed}"
    );
    assert!(run((200, &health.to_string()), "health -o json").contains(advice));
}

#[test]
fn top_does_not_pretend_to_record_without_a_terminal() {
    let node = FakeNode::responding(&[(200, "")]);
    assert_eq!(node.run_ctl(&["top", "--record", "never.jsonl"]).status.code(), Some(2));
}

#[test]
fn the_largest_timeout_does_not_overflow() {
    for command in ["health --watch", "node can-stop 2 --wait"] {
        rejected(&format!("{command} --timeout {}", u64::MAX));
    }
}

#[test]
fn a_byte_order_mark_is_not_part_of_a_password() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "\u{feff}correct horse \r\n").unwrap();
    let (requests, _) = rejected(&format!("user create u --password-file {}", file.path().display()));
    assert!(requests[0].contains(r#""password":"correct horse ""#), "{requests:?}");
}

/// Any Kafka client chooses the name of its group, and some shells put a candidate on the line as it is.
#[test]
fn names_that_a_shell_would_not_take_for_a_word_are_not_offered() {
    let hostile = [
        "x;touch me",
        "$(reboot)",
        "`reboot`",
        "a b",
        "a\nb",
        "*",
        "~",
        "a:b",
        "a=b",
        "{a,b}",
        "@a",
        "#a",
        "é",
        "\u{b}x",
        "--yes",
        "--admin=http://attacker",
    ];
    let group = |name: &str| {
        serde_json::json!({
            "group": name, "state": "Empty", "coordinator": 1, "members": 0, "topics": [],
        })
    };
    let groups: Vec<_> = hostile.into_iter().chain(["billing.v2_eu-west"]).map(group).collect();
    let node = FakeNode::responding(&[(200, &serde_json::json!({ "groups": groups }).to_string())]);
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let offered = || {
            let output = Command::new(env!("CARGO_BIN_EXE_chronikctl"))
                .args(["--", "chronikctl", "group", "delete", ""])
                .env_clear()
                .env("CHRONIK_ADMIN_URL", &node.url)
                .env("CHRONIK_ADMIN_API_KEY", "correct-horse")
                .env("COMPLETE", shell)
                .env("_CLAP_COMPLETE_INDEX", "3")
                .output()
                .unwrap();
            let printed = String::from_utf8(output.stdout).unwrap();
            // After the names of groups come the flags of the command.
            printed.lines().take_while(|line| !line.starts_with("--")).map(str::to_owned).collect::<Vec<_>>()
        };
        // A shell is not kept waiting: on a busy machine the node may have been too slow.
        let names = (0..100).map(|_| offered()).find(|names| !names.is_empty());
        assert_eq!(names.unwrap_or_default(), ["billing.v2_eu-west"], "{shell}");
    }
}

/// An operator's key can register a node with any address.
#[test]
fn the_key_is_not_sent_to_an_address_that_a_response_names() {
    let elsewhere = FakeNode::responding(&[(200, r#"{"node_id":2}"#)]);
    let address = elsewhere.url.trim_start_matches("http://");
    let nodes = serde_json::json!({ "nodes": [{
        "node_id": 2, "state": "active", "alive": true, "kafka": "h:1", "wal": "h:2", "raft": "h:3",
        "admin": address, "version": "", "leaders": 0, "replicas": 0, "preferred": 0, "out_of_sync": 0,
    }] });
    let contacted = FakeNode::responding(&[(200, &nodes.to_string()), (404, ""), (200, r#"{"node_id":2}"#)]);
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("b.tar.gz");
    let output = contacted.run_ctl(&["debug", "bundle", "--file", file.to_str().unwrap()]);
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(
        contacted.requests(),
        ["GET /admin/v1/nodes", "GET /admin/v1/health", "GET /admin/v1/debug/bundle/2"]
    );
    assert_eq!(elsewhere.requests(), [""; 0]);
}

/// Removes the reason from a request: the dashboard gives itself as the reason, and a command has none.
fn without_reason(request: &str) -> String {
    let (line, body) = request.split_once(" {").unwrap();
    let mut body: serde_json::Value = serde_json::from_str(&format!("{{{body}")).unwrap();
    body.as_object_mut().unwrap().remove("reason");
    format!("{line} {body}")
}

/// The command that the dashboard prints under "same as" sends the same request.
#[tokio::test]
async fn the_dashboard_sends_the_same_request_as_its_command() {
    let refusal = problem(409, "no_way");
    for act in [
        Act::TransferLeader { topic: "a-b".into(), partition: 3, to: 2 },
        Act::MoveReplicas { topic: "a-b".into(), partition: 3, replicas: vec![4, 2, 3] },
        Act::Drain(2),
        Act::Undrain(2),
        Act::RemoveNode(2),
        Act::CancelOperation(7),
    ] {
        let (command, dashboard) =
            (FakeNode::responding(&[(409, &refusal)]), FakeNode::responding(&[(409, &refusal)]));
        let line = act.command();
        let mut arguments: Vec<_> = line.split(' ').skip(1).collect();
        if matches!(act, Act::RemoveNode(_) | Act::MoveReplicas { .. }) {
            arguments.push("--yes");
        }
        command.run_ctl(&arguments);
        let key = "correct-horse".parse().unwrap();
        let client = AdminClient::new(vec![dashboard.url.parse().unwrap()], Some(key)).unwrap();
        let refused = act.perform(&client).await.unwrap_err();
        assert!(refused.contains("the detail"), "{line}: {refused}");
        let first_request = |node: &FakeNode| without_reason(node.requests().first().unwrap());
        assert_eq!(first_request(&dashboard), first_request(&command), "{line}");

        // The plan of a cancellation is only what it would stop.
        if !matches!(act, Act::CancelOperation(_)) {
            act.plan(&client).await.unwrap_err();
            let dry_run = without_reason(&dashboard.requests()[1]);
            assert_eq!(
                dry_run,
                first_request(&dashboard).replace("\"dry_run\":false", "\"dry_run\":true"),
                "{line}"
            );
            assert!(dry_run.contains("\"dry_run\":true"), "{line}: {dry_run}");
        }
    }
}

#[test]
fn a_drain_is_over_when_the_node_leads_nothing() {
    let drained = r#"{"node_id":2,"drained":true,"moves":[],"moves_total":35}"#;
    let leading = |leaders: u64| {
        serde_json::json!({
            "node_id": 2, "state": "active", "alive": true, "kafka": "h:1", "wal": "h:2", "raft": "h:3", "version": "",
            "leaders": leaders, "replicas": 40, "preferred": 0, "out_of_sync": 0,
        })
        .to_string()
    };
    let (some, none) = (leading(35), leading(0));
    let run = |arguments: &[&str], responses: &[(u16, &str)]| {
        let node = FakeNode::responding(responses);
        let output = node.run_ctl(&[&["node", "drain", "2"], arguments].concat());
        (output.status.code(), String::from_utf8(output.stdout).unwrap(), node.requests().len())
    };
    let over = "Node 2 leads nothing now: 35 leaderships moved off it.\n".to_owned();
    let all_led = r#"{"partitions":[],"total":0}"#;
    assert_eq!(run(&[], &[(200, drained), (200, &some), (200, &none), (200, all_led)]), (Some(0), over, 4));
    let leaderless = r#"{"total":1,"partitions":[
        {"topic":"two","partition":1,"state":"leaderless","leader":null,"replicas":[2,3],"isr":[],"min_isr":1}]}"#;
    let polls = [(200, &*none), (200, leaderless)].repeat(15);
    let (code, printed, _) = run(&[], &[&[(200, drained)], &*polls].concat());
    assert!(code == Some(10) && printed.contains("two-1: it has no leader"), "{printed}");
    let moving = "35 leaderships are moving off node 2.\n".to_owned();
    assert_eq!(run(&["--no-wait"], &[(200, drained)]), (Some(0), moving.clone(), 1));
    let (code, printed, _) = run(&["--timeout", "0"], &[(200, drained), (200, &some)]);
    assert_eq!((code, printed), (Some(11), moving));
}

#[test]
fn an_abort_names_its_transaction_by_serial_even_without_a_prompt() {
    let mut plan = chronik_admin_types::v1::AbortedTransaction::default();
    plan.transaction.serial = 7;
    let node = FakeNode::responding(&[(200, &serde_json::to_string(&plan).unwrap())]);
    assert_eq!(node.run_ctl(&["transaction", "abort", "t", "--yes"]).status.code(), Some(0));
    let expected = r#"POST /admin/v1/transactions/abort {"transactional_id":"t","serial":7,"dry_run":false}"#;
    assert_eq!(node.requests()[1..], [expected]);
}

#[test]
fn a_key_that_is_not_accepted_exits_with_4() {
    for status in [401, 403] {
        let node = FakeNode::responding(&[(status, &problem(status, "unauthorized"))]);
        assert_eq!(node.run_ctl(&["node", "list"]).status.code(), Some(4), "{status}");
        assert_eq!(node.run_ctl(&["node", "drain", "2"]).status.code(), Some(4), "{status}");
    }
}

#[test]
fn without_a_quorum_a_question_is_put_again_for_what_one_node_knows() {
    for (command, response, path) in [
        ("node list", r#"{"nodes":[]}"#, "nodes"),
        ("topic list", r#"{"topics":[]}"#, "topics"),
        ("group list", r#"{"groups":[]}"#, "groups"),
        ("key list", r#"{"keys":[]}"#, "keys"),
    ] {
        let node = FakeNode::responding(&[(503, &problem(503, "no_leader")), (200, response)]);
        let output = node.run_ctl(&command.split(' ').collect::<Vec<_>>());
        let printed = std::str::from_utf8(&output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(0), "{command}: {printed}");
        assert!(printed.contains("may be stale"), "{command}: {printed}");
        let mut expected =
            vec![format!("GET /admin/v1/{path}"), format!("GET /admin/v1/{path}?consistency=stale")];
        expected.extend((command == "node list").then(|| "GET /admin/v1/health".to_owned()));
        assert_eq!(node.requests(), expected);
    }
}

/// A change waits for a quorum, so without one nobody could tell whether the change was made.
#[test]
fn without_a_quorum_no_change_is_made() {
    let changes = [
        "node drain 2",
        "topic create orders",
        "topic alter orders --partitions 8",
        "topic delete orders --yes",
        "partition transfer-leader orders-3 --to 2",
        "partition move orders-3 --replicas 2,3,4 --no-wait",
        "group reset-offsets g --to-earliest --yes",
        "group delete g --yes",
        "transaction abort t --yes",
        "key create ci --role read",
        "key revoke 3f9a --yes",
        "config set retention.ms=1 --topic orders",
    ];
    for change in changes {
        let node = FakeNode::responding(&[(503, &problem(503, "no_leader"))]);
        let output = node.run_ctl(&change.split(' ').collect::<Vec<_>>());
        assert_eq!(output.status.code(), Some(1), "{change}");
        assert!(output.stdout.is_empty(), "{change} claims: {}", String::from_utf8_lossy(&output.stdout));
        let is_change = |request: &&String| !request.starts_with("POST /admin/v1/dependants");
        assert_eq!(node.requests().iter().filter(is_change).count(), 1, "{change}");
    }
}

#[test]
fn an_unhealthy_cluster_exits_with_10() {
    for (verdict, code) in [("healthy", 0), ("degraded", 10), ("critical", 10)] {
        let health = format!(r#"{{"verdict":"{verdict}","node_id":1,"findings":[]}}"#);
        let node = FakeNode::responding(&[(200, &health)]);
        assert_eq!(node.run_ctl(&["health"]).status.code(), Some(code), "{verdict}");
    }
}

#[test]
fn a_verification_of_all_topics_omits_one_that_is_deleted_meanwhile() {
    let topics = ["deleted", "orders"].map(|name| {
        format!(
            r#"{{"topic":"{name}","topic_id":"x","partitions":1,"replication_factor":1,"state":"healthy",
            "unhealthy_partitions":0,"records":5,"bytes":9,"records_per_second":0,"bytes_per_second":0}}"#
        )
    });
    let node = FakeNode::responding(&[
        (200, &format!(r#"{{"topics":[{}]}}"#, topics.join(","))),
        (404, &problem(404, "unknown_topic")),
        (200, r#"{"records":5,"bytes":9,"missing":0,"damaged":[],"compared":5}"#),
        (200, r#"{"lacks_settings":false,"damaged":[]}"#),
    ]);
    let output = node.run_ctl(&["backup", "verify"]);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let table = String::from_utf8(output.stdout).unwrap();
    assert!(table.contains("orders") && !table.contains("deleted"), "{table}");
}
