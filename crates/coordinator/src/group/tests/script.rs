//! What carries out the transcripts, and writes down what the group does.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write;

use super::*;

pub(super) fn text(s: &str) -> StrBytes {
    StrBytes::from_string(s.to_owned())
}

/// A group under test, and what it wrote to its log.
pub(super) struct Script {
    pub(super) group: Group,
    pub(super) now_ms: u64,
    pub(super) tickets: u64,
    pub(super) appends: VecDeque<Append>,
    pub(super) stored: Option<GroupMetadata>,
    pub(super) transcript: String,
}

impl Script {
    pub(super) fn new(initial_rebalance_delay_ms: u64, max_size: usize) -> Self {
        let limits = GroupLimits {
            initial_rebalance_delay_ms,
            max_size,
            share_max_size: 1,
            consumer_max_size: max_size,
            max_bytes: 1 << 20,
            new_member_join_timeout_ms: 300_000,
        };
        Self {
            group: Group::new(text("g"), limits),
            now_ms: 0,
            tickets: 0,
            appends: VecDeque::new(),
            stored: None,
            transcript: String::new(),
        }
    }

    pub(super) fn now(&self) -> Now {
        Now { monotonic_ms: self.now_ms, unix_ms: 1_000_000 + self.now_ms as i64 }
    }

    pub(super) fn ticket(&mut self) -> Ticket {
        self.tickets += 1;
        Ticket(self.tickets)
    }

    pub(super) fn say(&mut self, line: impl std::fmt::Display) {
        writeln!(self.transcript, "-> {line}").unwrap();
    }

    pub(super) fn show(&mut self, effects: Effects) {
        for (ticket, reply) in effects.joins {
            match reply {
                Ok(j) => {
                    let protocol = j.protocol_name.unwrap_or_default();
                    let mut line = format!(
                        "#{} joined as {}, generation {}, {protocol}, leader {}",
                        ticket.0, j.member_id, j.generation, j.leader
                    );
                    if !j.members.is_empty() {
                        let seen = |m: &JoinedMember| format!("{}={:?}", m.member_id, m.metadata);
                        let seen: Vec<_> = j.members.iter().map(seen).collect();
                        write!(line, ", sees {}", seen.join(" ").replace("b\"", "").replace('"', ""))
                            .unwrap();
                    }
                    if j.skip_assignment {
                        line.push_str(", skips assignment");
                    }
                    self.say(line);
                }
                Err(r) => {
                    self.say(format!("#{} rejected: {:?} {}", ticket.0, r.error, r.member_id).trim_end());
                }
            }
        }
        for (ticket, reply) in effects.syncs {
            match reply {
                Ok(s) => {
                    self.say(format!("#{} assigned {}", ticket.0, String::from_utf8_lossy(&s.assignment)));
                }
                Err(error) => self.say(format!("#{} rejected: {error:?}", ticket.0)),
            }
        }
        for append in effects.appends {
            let member =
                |m: &MemberMetadata| format!(" {}={}", m.member_id, String::from_utf8_lossy(&m.assignment));
            let members: String = append.metadata.members.iter().map(member).collect();
            self.say(format!("stores generation {}:{members}", append.metadata.generation));
            self.appends.push_back(append);
        }
    }

    pub(super) fn outcome(&mut self, result: Result<(), ResponseError>) {
        match result {
            Ok(()) => self.say("ok"),
            Err(error) => self.say(format!("{error:?}")),
        }
    }

    /// `join new ID|ID [static=I] [offers=p:meta,q] [session=MS] [rebalance=MS] [version=N]`
    pub(super) fn join_of(&mut self, words: &[&str]) -> Join {
        let (member_id, new_member_id, options) = match words {
            ["new", id, options @ ..] => ("", *id, options),
            [id, options @ ..] => (*id, "unused", options),
            [] => panic!("who joins?"),
        };
        let mut join = Join {
            ticket: self.ticket(),
            member_id: text(member_id),
            new_member_id: text(new_member_id),
            instance_id: None,
            client_id: text("client"),
            client_host: text("/127.0.0.1"),
            rebalance_timeout_ms: 60_000,
            session_timeout_ms: 10_000,
            protocol_type: text("consumer"),
            protocols: vec![Protocol { name: text("range"), metadata: Bytes::new() }],
            requires_known_id: false,
            can_skip_assignment: false,
        };
        for option in options {
            let (name, value) = option.split_once('=').unwrap();
            match name {
                "static" => join.instance_id = Some(text(value)),
                "type" => join.protocol_type = text(value),
                "session" => join.session_timeout_ms = value.parse().unwrap(),
                "rebalance" => join.rebalance_timeout_ms = value.parse().unwrap(),
                "version" => {
                    let version: i16 = value.parse().unwrap();
                    join.requires_known_id = version >= 4;
                    join.can_skip_assignment = version >= 9;
                }
                "offers" => {
                    let protocol = |p: &str| {
                        let (name, metadata) = p.split_once(':').unwrap_or((p, ""));
                        Protocol { name: text(name), metadata: Bytes::copy_from_slice(metadata.as_bytes()) }
                    };
                    join.protocols = value.split(',').filter(|p| !p.is_empty()).map(protocol).collect();
                }
                other => panic!("unknown option {other}"),
            }
        }
        join
    }

    pub(super) fn execute(&mut self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            ["join", ref rest @ ..] => {
                let join = self.join_of(rest);
                let effects = self.group.join(join, self.now());
                self.show(effects);
            }
            ["sync", id, generation, ref assignments @ ..] => {
                let pair = |a: &&str| {
                    let (member, part) = a.split_once('=').unwrap();
                    (text(member), Bytes::copy_from_slice(part.as_bytes()))
                };
                let sync = Sync {
                    ticket: self.ticket(),
                    generation: generation.parse().unwrap(),
                    member_id: text(id),
                    instance_id: None,
                    protocol_type: None,
                    protocol_name: None,
                    assignments: assignments.iter().map(pair).collect::<BTreeMap<_, _>>(),
                };
                let effects = self.group.sync(sync, self.now());
                self.show(effects);
            }
            ["heartbeat", id, generation] => {
                let result = self.group.heartbeat(&text(id), None, generation.parse().unwrap(), self.now());
                self.outcome(result);
            }
            ["heartbeat", id, generation, instance] => {
                let instance = text(instance.strip_prefix("static=").unwrap());
                let result =
                    self.group.heartbeat(&text(id), Some(&instance), generation.parse().unwrap(), self.now());
                self.outcome(result);
            }
            ["leave", id] => {
                let leaving = match id.strip_prefix("static=") {
                    Some(i) => Leave { member_id: StrBytes::new(), instance_id: Some(text(i)) },
                    None => Leave { member_id: text(id), instance_id: None },
                };
                let (results, effects) = self.group.leave(&[leaving], self.now()).unwrap();
                self.outcome(results[0]);
                self.show(effects);
            }
            ["commit", id, generation] => {
                let id = if id == "nobody" { StrBytes::new() } else { text(id) };
                let result = self.group.validate_commit(&id, None, generation.parse().unwrap());
                self.outcome(result);
            }
            ["stored" | "failed"] => {
                let append = self.appends.pop_front().unwrap();
                let ok = words[0] == "stored";
                if ok {
                    self.stored = Some(append.metadata);
                }
                let result = if ok { Ok(()) } else { Err(ResponseError::CoordinatorNotAvailable) };
                let effects = self.group.appended(append.then, result, self.now());
                self.show(effects);
            }
            ["wait", ms] => self.wait(ms.parse().unwrap()),
            // Another node takes over from what is in the log.
            ["failover"] => {
                let metadata =
                    GroupMetadata::decode(self.stored.as_ref().unwrap().encode().unwrap()).unwrap();
                self.appends.clear();
                let (group, effects) = Group::restore(text("g"), self.group.limits, metadata, self.now());
                self.group = group;
                self.show(effects);
            }
            ["state"] => {
                let members: Vec<_> = self.group.members().ids().iter().map(ToString::to_string).collect();
                let line = format!("{} {}", self.group.state().name(), members.join(" "));
                self.say(line.trim_end());
            }
            _ => panic!("not a step: {line}"),
        }
    }

    /// Time passes; the group is woken exactly when it asked to be.
    pub(super) fn wait(&mut self, ms: u64) {
        let end = self.now_ms + ms;
        while let Some(at) = self.group.wake_at().filter(|at| *at <= end) {
            self.now_ms = self.now_ms.max(at);
            let effects = self.group.tick(self.now());
            self.show(effects);
        }
        self.now_ms = end;
    }

    pub(super) fn run(mut self, expected: &str) {
        let lines: Vec<&str> = expected.lines().map(str::trim).filter(|l| !l.is_empty()).collect();
        for line in lines.iter().filter(|l| !l.starts_with("->")) {
            writeln!(self.transcript, "{line}").unwrap();
            self.execute(line);
        }
        let actual: Vec<&str> = self.transcript.lines().collect();
        assert_eq!(actual, lines, "what happened:\n{}", self.transcript);
    }
}
