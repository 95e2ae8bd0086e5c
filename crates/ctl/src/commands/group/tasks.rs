//! The subtopologies and tasks of a Streams group, in `group describe`.

use std::collections::HashMap;

use chronik_admin_types::v1::{GroupInfo, MemberTasks, StreamsDetail, Subtopology};

use crate::support::table::{Column, number, prose, render, text};

const SUBTOPOLOGIES: [Column; 5] = [
    text("SUBTOPOLOGY", 0),
    number("TASKS", 0),
    number("ACTIVE", 0),
    number("STANDBY", 0),
    prose("READS", 1),
];
const MEMBERS: [Column; 6] = [
    text("CLIENT", 0),
    text("HOST", 1),
    text("MEMBER", 3),
    text("PROCESS", 2),
    prose("ACTIVE TASKS", 0),
    prose("STANDBY TASKS", 0),
];

fn joined(tasks: &[String]) -> String {
    if tasks.is_empty() { "-".to_owned() } else { tasks.join(", ") }
}

pub(super) fn tables(group: &GroupInfo, streams: &StreamsDetail, width: Option<u16>) -> String {
    let mut assigned: HashMap<(&str, bool), usize> = HashMap::new();
    for member in &streams.members {
        for (tasks, is_active) in [(&member.active, true), (&member.standby, false)] {
            for (subtopology, _) in tasks.iter().filter_map(|task| task.rsplit_once('_')) {
                *assigned.entry((subtopology, is_active)).or_default() += 1;
            }
        }
    }
    let subtopology = |it: &Subtopology| {
        let count = |is_active| assigned.get(&(it.id.as_str(), is_active)).unwrap_or(&0).to_string();
        let standby = if it.changelogs.is_empty() { "-".to_owned() } else { count(false) };
        vec![it.id.clone(), it.tasks.to_string(), count(true), standby, it.inputs.join(", ")]
    };
    let subtopologies = streams.subtopologies.iter().map(subtopology);
    let clients: HashMap<_, _> =
        group.members_detail.iter().map(|member| (&member.member_id, member)).collect();
    let member = |it: &MemberTasks| {
        let (client, host) =
            clients.get(&it.member_id).map_or_default(|it| (it.client_id.clone(), it.host.clone()));
        vec![
            client,
            host,
            it.member_id.clone(),
            it.process_id.clone(),
            joined(&it.active),
            joined(&it.standby),
        ]
    };
    let mut members: Vec<_> = streams.members.iter().map(member).collect();
    members.sort();
    let members = match &*members {
        [] => "The group has no active members.\n".to_owned(),
        _ => render(&MEMBERS, members, width),
    };
    format!("{}\n{members}", render(&SUBTOPOLOGIES, subtopologies, width))
}
