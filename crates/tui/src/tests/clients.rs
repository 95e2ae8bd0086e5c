//! Tests of the clients view.

use chronik_admin_types::v1::ClientActivity;

use super::fixture::{NOW, dashboard, types};
use super::screens::screen;
use super::story;
use super::streams::clients;
use crate::event::{Event, QueryResult, Question};
use crate::plain;
use crate::state::Action;
use crate::views::View;

pub(super) fn response(list: ClientActivity) -> Event {
    Event::QueryFinished(QueryResult::Clients(Ok(list)))
}

#[test]
fn clients_are_polled_only_while_they_are_shown() {
    let mut state = dashboard(View::Overview, false);
    let mut now = NOW;
    let topic = Question::Topic("orders".into());
    for (key, question) in [("1", None), ("9", Some(Question::Clients)), ("4", Some(topic)), ("9 ", None)] {
        types(&mut state, key);
        let mut sent: Vec<_> =
            (1..=10).flat_map(|second| state.on(Event::Tick(now + second * 1000))).collect();
        sent.retain(|action| !matches!(action, Action::Query(Question::Series(..))));
        assert_eq!(sent, question.map_or_default(|it| vec![Action::Query(it); 2]), "{key}");
        now += 10_000;
    }
}

#[test]
fn a_list_that_is_incomplete_old_or_missing_is_marked() {
    let mut state = dashboard(View::Clients, false);
    state.on(response(ClientActivity { total: 5_000, ..clients(4) }));
    state.on(Event::Tick(NOW + 20_000));
    for text in [screen(&state, 80, 24).to_string(), plain::render(&state)] {
        assert!(
            ["measure clients: 3", "4 of 5,000", "20 s old"].iter().all(|gap| text.contains(gap)),
            "{text}"
        );
    }
    types(&mut state, "G");
    state.on(Event::QueryFinished(QueryResult::Clients(Err("No node responds".into()))));
    let text = screen(&state, 80, 24).to_string();
    assert!(text.contains("No node responds") && !text.contains("no recent client"), "{text}");
}

#[test]
fn the_past_does_not_show_the_present_clients() {
    let mut state = story::at(View::Clients, story::HEALTHY);
    state.on(response(clients(4)));
    types(&mut state, "G[");
    assert!(screen(&state, 80, 24).to_string().contains("not available for past times"));
    types(&mut state, "$");
    assert_eq!(state.listed, [2, 1, 0, 3]);
}

#[test]
fn the_text_of_a_client_stays_text() {
    let (mut state, mut list) = (dashboard(View::Clients, false), clients(3));
    let client = &mut list.clients[2];
    for text in [&mut client.client_id, &mut client.errors[0].message, &mut client.diagnoses[0].cause] {
        *text = "a\x1b[2J\rb".into();
    }
    state.on(response(list.clone()));
    let text = screen(&state, 160, 48).to_string();
    assert_eq!(text.matches(r"a\u001b[2J\rb").count(), 4, "{text}");
    assert!(!plain::render(&state).contains(['\x1b', '\r']));
    list.clients[2].client_id = "a; b".into();
    state.on(response(list));
    assert_eq!(types(&mut state, "y"), [Action::Copy("chronikctl why client 'a; b'".into())]);
}
