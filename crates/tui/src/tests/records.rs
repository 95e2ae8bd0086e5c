//! Tests of the records view.

use chronik_admin_types::v1::{RecordHeader, RecordView};

use super::fixture::{NOW, dashboard, types};
use super::screens::screen;
use crate::event::{Event, Key};
use crate::records::content::Content;
use crate::records::{At, PartitionName, Seek, SeekResult};
use crate::state::{Action, State};
use crate::views::View;

fn orders(partition: i32) -> PartitionName {
    PartitionName { topic: "orders".into(), partition }
}

/// The response to a request: the record at this offset of `orders-3`, or none.
pub(super) fn response(request: u64, offset: Option<i64>) -> Event {
    let record = |offset| RecordView {
        partition: 3,
        offset,
        timestamp_ms: NOW - 61_500,
        key: Some("customer-7".into()),
        value: Some(r#"{"id":1041,"items":[{"sku":"A-1","count":2}],"note":"\u001b[2J"}"#.into()),
        headers: vec![
            RecordHeader { key: "trace".into(), value: Some(b"\0\xff"[..].into()) },
            RecordHeader { key: "retry".into(), value: None },
        ],
    };
    let found = SeekResult {
        partition: orders(3),
        offsets: 5..12,
        record: offset.map(|offset| Content::of(&record(offset), None, None)),
        notes: offset.map_or(vec!["There is no later record.".into()], |_| vec![]),
    };
    Event::Record(request, Box::new(Ok(found)))
}

fn opened() -> State {
    let mut state = dashboard(View::Partitions, false);
    assert_eq!(types(&mut state, "r"), [Action::Read(1, Seek::Partition(orders(3), At::Newest))]);
    state.on(response(1, Some(9)));
    state
}

#[test]
fn a_record_is_shown_with_its_key_headers_value_and_time() {
    let mut state = opened();
    insta::assert_snapshot!("record_80x24", screen(&state, 80, 24));
    let command = "chronikctl topic consume orders --partition 3 --offset 9 --limit 1";
    assert_eq!(types(&mut state, "y"), [Action::Copy(command.into())]);
    state.on(Event::Resize(40, 12));
    types(&mut state, "bG");
    insta::assert_snapshot!("record_hex_40x12", screen(&state, 40, 12));
    state.on(Event::Key(Key::Esc));
    assert!(state.record().is_none() && state.view == View::Partitions);
}

#[test]
fn the_selection_determines_the_record() {
    let read = |view, keys| match &types(&mut dashboard(view, false), keys)[..] {
        [Action::Read(_, seek)] => Some(seek.clone()),
        _ => None,
    };
    assert_eq!(read(View::Topics, "r"), Some(Seek::Topic("orders".into())));
    assert_eq!(read(View::Groups, "r"), Some(Seek::Group("billing".into(), None)));
    assert_eq!(read(View::Overview, "wwr"), Some(Seek::Group("billing".into(), None)));
    assert_eq!(read(View::Groups, "lr"), Some(Seek::Group("billing".into(), Some(orders(3)))));
    assert_eq!(read(View::Nodes, "r"), None);
}

#[test]
fn steps_wait_for_each_other_and_end_at_the_last_record() {
    let mut state = opened();
    let after = |request, offset| [Action::Read(request, Seek::Partition(orders(3), At::After(offset)))];
    assert_eq!(types(&mut state, "lll"), after(2, 9));
    assert_eq!(state.on(response(1, Some(5))), [], "the response to an earlier request is ignored");
    assert_eq!(state.on(response(2, Some(11))), after(3, 11));
    assert_eq!(state.on(response(3, None)), []);
    let text = screen(&state, 80, 24).to_string();
    assert!(text.contains("offset 11") && text.contains("There is no later record."), "{text}");
}

#[test]
fn a_record_cannot_be_serialised() {
    assert!(serde_json::to_string(&response(1, Some(9))).is_err());
}

#[test]
fn with_a_condition_the_keys_go_to_matching_records() {
    let mut state = opened();
    types(&mut state, "/id >1000");
    assert_eq!(state.on(Event::Key(Key::Enter)), []);
    insta::assert_snapshot!("record_wrong_condition_80x24", screen(&state, 80, 24));
    state.on(Event::Key(Key::Esc));

    let matching = |request, at| {
        let query =
            chronik_schema::search::Query { fields: vec!["id>1000".parse().unwrap()], undecodable: false };
        [Action::Read(request, Seek::Matching(orders(3), at, query))]
    };
    types(&mut state, "/id>1000");
    assert_eq!(state.on(Event::Key(Key::Enter)), matching(2, At::Before(10)));
    state.on(response(2, Some(7)));
    assert!(screen(&state, 80, 24).to_string().contains("records of orders-3 with id>1000"));
    assert_eq!(types(&mut state, "l"), matching(3, At::After(7)));
    state.on(Event::Key(Key::Esc));
    assert_eq!(types(&mut state, "h"), [Action::Read(4, Seek::Partition(orders(3), At::Before(7)))]);
}
