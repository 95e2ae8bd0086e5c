//! Names for shell completion.
//!
//! Must never: wait for another node.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{LIST_NAMES, NameKind, NameList};
use serde::Deserialize;

use crate::call::Call;
use crate::filter;
use crate::route::Route;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct NameFilter {
    kind: NameKind,
    prefix: String,
}

pub(super) fn routes() -> Vec<Route> {
    vec![Route::read(&LIST_NAMES, async |call, ()| Ok(list(&call, &filter::read(&call)?)))]
}

fn list(call: &Call, NameFilter { kind, prefix }: &NameFilter) -> NameList {
    let image = call.context.metadata.image();
    let topics = image.topics_from(prefix).take_while(|topic| topic.name.starts_with(prefix));
    let mut names: Vec<String> = match kind {
        NameKind::Topic => topics
            .filter(|topic| call.caller.sees_topic(&topic.name))
            .map(|topic| topic.name.clone())
            .collect(),
        NameKind::Partition => {
            // The prefix may extend beyond the name of the topic, into the number.
            let named = prefix.rsplit_once('-').and_then(|(topic, _)| image.topic(topic));
            let visible = named.into_iter().chain(topics).filter(|topic| call.caller.sees_topic(&topic.name));
            visible
                .flat_map(|topic| {
                    (0..topic.partitions.len()).map(move |index| format!("{}-{index}", topic.name))
                })
                .collect()
        }
        NameKind::Node => {
            let ids: BTreeSet<_> = image.brokers().keys().chain(image.invited().keys()).collect();
            ids.into_iter().map(ToString::to_string).collect()
        }
    };
    names.retain(|name| name.starts_with(prefix));
    NameList { names }
}
