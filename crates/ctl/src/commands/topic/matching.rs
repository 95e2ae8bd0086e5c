//! `topic alter --match` and `topic delete --match`.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{ALTER_TOPIC, AlterTopicRequest, DELETE_TOPIC, DeleteTopicRequest, Effect};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::units::{bytes, count};

use crate::support::bulk::{BulkChange, Objects};
use crate::support::call::Call;
use crate::support::confirm::ChangeArgs;
use crate::support::pattern::MatchArgs;
use crate::support::preview::later_losses;

pub(super) async fn alter(
    call: &Call<'_>,
    change: &ChangeArgs,
    matching: &MatchArgs,
    partitions: Option<i32>,
    config: BTreeMap<String, Option<String>>,
) -> Result<Report, CommandError> {
    let client = call.client()?;
    let send = async |topic: &str, dry_run| {
        let reason = change.reason.clone();
        let request = AlterTopicRequest { partitions, config: config.clone(), dry_run, reason };
        let alter = async |client: &AdminClient| client.send(&ALTER_TOPIC, [topic], &request).await;
        let (plan, hazards) = client.with_hazards(alter).await?;
        let mut parts: Vec<_> = plan.changes.iter().map(ToString::to_string).collect();
        if parts.is_empty() {
            parts.push("no change".into());
        }
        parts.extend(plan.effect.as_ref().map(summary));
        parts.extend(
            later_losses(&hazards)
                .lines()
                .filter(|line| !line.is_empty())
                .map(|line| line.trim_end_matches('.').to_lowercase()),
        );
        Ok(parts.join("; "))
    };
    let bulk = BulkChange { objects: Objects::Topics(matching), verb: "change", is_final: false, change };
    bulk.run(call, &client, send).await
}

pub(super) async fn delete(
    call: &Call<'_>,
    change: &ChangeArgs,
    matching: &MatchArgs,
    permanent: bool,
) -> Result<Report, CommandError> {
    let client = call.client()?;
    let send = async |topic: &str, dry_run| {
        let request = DeleteTopicRequest { dry_run, for_good: permanent, reason: change.reason.clone() };
        let plan = client.send(&DELETE_TOPIC, [topic], &request).await?;
        Ok(plan.effect.as_ref().map_or(plan.message, summary))
    };
    let verb = if permanent { "permanently delete" } else { "delete" };
    let bulk = BulkChange { objects: Objects::Topics(matching), verb, is_final: true, change };
    bulk.run(call, &client, send).await
}

fn summary(effect: &Effect) -> String {
    let records = count(effect.records.unsigned_abs(), "record");
    let mut parts = vec![format!("deletes {records} ({})", bytes(effect.bytes))];
    // Links, dead letters and Streams applications are listed without the time of a request.
    let (dependants, clients): (Vec<_>, Vec<_>) =
        effect.clients.iter().partition(|it| it.write_age_ms.or(it.read_age_ms).is_none());
    parts.extend(dependants.iter().map(|it| format!("needed by {}", it.client_id)));
    for (number, noun, phrase) in [
        (effect.groups.len(), "group", "not fully read by"),
        (clients.len(), "client", "used in the last five minutes by"),
        (effect.unknown_partitions.len(), "partition", "not counting"),
        (effect.missing_nodes.len(), "node", "no response from"),
    ] {
        parts.extend((number > 0).then(|| format!("{phrase} {}", count(number as u64, noun))));
    }
    parts.join("; ")
}
