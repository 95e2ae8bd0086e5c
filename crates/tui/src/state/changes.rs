//! Turns the keys for groups, topics and quotas into commands of `chronikctl`. The commands check the values.

use std::collections::HashSet;

use chronik_admin_types::v1::GroupSummary;
use chronik_util::{CommandLine, input};

use super::State;
use super::dialog::Wished;
use super::users::EVERY_USER;
use crate::act::Act;
use crate::cmd::Wish;
use crate::views::{Panel, View};

/// The line in which a person types the value of a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Input {
    wish: Wish,
    /// The title of the change.
    pub title: String,
    /// The values that can be typed.
    pub hint: String,
    /// The command without the value.
    line: CommandLine,
    /// What was typed.
    pub text: String,
}

/// The output of a command, until the next key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Output {
    /// The title of the change.
    pub title: String,
    /// Its lines.
    pub lines: Vec<String>,
    /// By how many lines it is scrolled.
    pub scrolled: usize,
}

impl Input {
    /// Returns the change; `None` while nothing has been typed, or a retention lacks its unit.
    pub(super) fn act(&self) -> Option<Act> {
        let (text, line) = (Some(self.text.trim()).filter(|text| !text.is_empty())?, self.line.clone());
        let line = match self.wish {
            Wish::ResetOffsets => match text.to_lowercase().as_str() {
                "earliest" => line.words("--to-earliest"),
                "latest" => line.words("--to-latest"),
                shift if shift.starts_with(['+', '-']) => {
                    line.option("--shift-by", shift.trim_start_matches('+'))
                }
                _ => line.option("--to-time", text),
            },
            Wish::Retention if text.split_whitespace().any(|value| value.parse::<u64>().is_ok()) => {
                return None;
            }
            Wish::Retention => text.split_whitespace().fold(line, |line, value| match value {
                _ if value.contains('=') => line.option("--set", value),
                _ if value.ends_with(['B', 'b']) && input::bytes(value).is_ok() => {
                    line.option("--set", format!("retention.bytes={value}"))
                }
                _ => line.option("--set", format!("retention.ms={value}")),
            }),
            Wish::Partitions => line.option("--partitions", text),
            _ => text.split_whitespace().fold(line, |line, limit| match limit.split_once('=') {
                Some(("in", rate)) => line.operand(format!("producer_byte_rate={rate}")),
                Some(("out", rate)) => line.operand(format!("consumer_byte_rate={rate}")),
                _ => line.operand(limit),
            }),
        };
        Some(Act::of_command(self.title.clone(), line))
    }
}

impl State {
    /// Returns the command that a key stands for, or the line in which its value is typed.
    pub(super) fn command_for(&self, wish: Wish) -> Result<Wished, String> {
        let act = |title, line| Wished::Act(Act::of_command(title, line));
        let input = |title, hint: &str, line| {
            Wished::Value(Input { wish, title, hint: hint.to_owned(), line, text: String::new() })
        };
        Ok(match wish {
            Wish::ResetOffsets => {
                let GroupSummary { group, members, .. } = self.selected_group()?;
                let line = CommandLine::new("group reset-offsets").operand(group).words(if *members > 0 {
                    "--live"
                } else {
                    ""
                });
                let hint = "earliest, latest, a time such as 2h or 03:00, or +N or -N records";
                input(format!("Reset the offsets of {group}"), hint, line)
            }
            Wish::Skip => {
                let GroupSummary { group, stuck_on, topics, .. } = self.selected_group()?;
                // A consumer that keeps retrying a record does not count as stuck, so its partition has to be named.
                let detail = self.queries.group(group).filter(|detail| detail.hidden_partitions == 0);
                let partitions = detail.into_iter().flat_map(|detail| &detail.partitions);
                let committed: HashSet<_> = partitions.clone().map(|it| (&it.topic, it.partition)).collect();
                let model = self.data().model;
                let mut all = topics.iter().flat_map(|topic| &model.partitions()[model.partitions_of(topic)]);
                let is_known = all.all(|it| {
                    committed.contains(&(&it.topic, it.partition))
                        || it.high_watermark.is_some_and(|end| Some(end) == it.log_start_offset)
                });
                let behind: Vec<_> = partitions.filter(|it| it.lag != Some(0)).collect();
                // Among several, the node finds the stuck partition, and rejects the skip if that is ambiguous.
                let only = behind.first().filter(|_| is_known && behind.len() == 1 && stuck_on.is_none());
                let partition = only.map(|it| format!("{}-{}", it.topic, it.partition));
                let line = partition
                    .iter()
                    .fold(CommandLine::new("group skip").operand(group), CommandLine::operand);
                act(format!("Skip a record of {group}"), line)
            }
            Wish::Pause => match self.selected_group()? {
                GroupSummary { group, state, .. } if state.ends_with("Paused") => {
                    act(format!("Resume {group}"), CommandLine::new("group resume").operand(group))
                }
                GroupSummary { group, .. } => {
                    act(format!("Pause {group}"), CommandLine::new("group pause").operand(group))
                }
            },
            Wish::Retention => {
                let topic = self.selected_topic()?;
                let hint = "with a unit: a time such as 3d, or a partition's size such as 10GB";
                input(
                    format!("Set the retention of {topic}"),
                    hint,
                    CommandLine::new("topic alter").operand(topic),
                )
            }
            Wish::Partitions => {
                let topic = self.selected_topic()?;
                let hint = format!("the new number; it has {}", self.data().model.partitions_of(topic).len());
                input(
                    format!("Add partitions to {topic}"),
                    &hint,
                    CommandLine::new("topic alter").operand(topic),
                )
            }
            Wish::Quota => {
                let (flag, name) = self.selected_quota_entity()?;
                let hint = "bytes per second on each node, such as in=10MB out=20MB";
                input(
                    format!("Set the quota of {name}"),
                    hint,
                    CommandLine::new("quota set").option(flag, name),
                )
            }
            _ if self.undo_ids.is_empty() => {
                return Err("there is no last change, or it cannot be undone; see chronikctl audit".into());
            }
            _ => act(
                "Undo the last change".into(),
                self.undo_ids.iter().fold(CommandLine::new("undo"), CommandLine::operand),
            ),
        })
    }

    fn selected_group(&self) -> Result<&GroupSummary, &'static str> {
        let (data, index) = (self.data(), self.selected_index());
        let index = match (self.view, self.panel) {
            (View::Groups, _) => index,
            (View::Overview, Panel::Behind) => index.and_then(|index| index.checked_sub(data.nodes().len())),
            _ => None,
        };
        index.and_then(|index| data.groups().get(index)).ok_or("select a group in view 5")
    }

    fn selected_topic(&self) -> Result<&str, &'static str> {
        let model = self.data().model;
        let name = self.selected_index().and_then(|index| match self.view {
            View::Topics => Some(&model.topics.get(index)?.name),
            View::Partitions => Some(&model.partitions().get(index)?.topic),
            _ => None,
        });
        name.map(String::as_str).ok_or("select a topic in view 4")
    }

    fn selected_quota_entity(&self) -> Result<(&'static str, &str), &'static str> {
        const SELECT: &str = "select a user or client in view T, u or 9";
        let (data, index) = (self.data(), self.selected_index().ok_or(SELECT)?);
        let principal = match self.view {
            View::Traffic => data.usage.and_then(|usage| usage.rows.get(index)).map(|row| &row.name),
            View::Users => data.users.users.get(index).map(|user| &user.principal),
            View::Clients => {
                let client = data.clients.get(index).ok_or(SELECT)?;
                let principal = client.principal.as_ref().filter(|principal| *principal != "User:ANONYMOUS");
                if principal.is_none() {
                    // A quota needs a whole client id, and the row may be named after a part of several.
                    return match self
                        .client_list()
                        .and_then(|list| list.applications.get(index))
                        .map(|it| &it.client_ids[..])
                    {
                        None => Ok(("--client-id", &client.client_id)),
                        Some([id]) => Ok(("--client-id", id)),
                        Some(_) => Err(
                            "it has several client ids; run quota set --client-id for each, or give it a user",
                        ),
                    };
                }
                principal
            }
            _ => None,
        };
        let user =
            principal.filter(|principal| *principal != EVERY_USER).and_then(|it| it.strip_prefix("User:"));
        Ok(("--user", user.ok_or(SELECT)?))
    }
}
