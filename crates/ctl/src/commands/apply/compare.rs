//! Makes a plan: reads the cluster, and adds the nodes' verdicts to the pure comparison.
//!
//! Must never: change anything.

use chronik_admin_types::v1::MEMBERS;
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::CommandError;
use chronik_metadata::SCHEMAS;
use chronik_util::screen::visible;

use super::change::Phase;
use super::desired::Desired;
use super::plan::{self, Plan};
use super::{cluster, deleted_users, schemas};
use crate::support::{acl_effects, dependants};

/// `named_id` is the value of `--cluster-id`. If the plan `is_applied`, the nodes also check the rights to its schemas.
pub(super) async fn plan(
    client: &AdminClient,
    desired: &Desired,
    named_id: Option<&str>,
    is_applied: bool,
) -> Result<Plan, CommandError> {
    let cluster_id = client.fetch_current(&MEMBERS, [], &[]).await?.cluster_id;
    plan::check_cluster(desired, named_id, cluster_id.as_deref())
        .map_err(|why| CommandError::Usage(visible(&why).into_owned()))?;
    let mut state = cluster::read(client, &desired.state.sections()).await?;
    state.cluster_id = cluster_id;
    let mut plan = Plan::new(desired, &state);
    if let (Some(wanted), Some(found)) = (&desired.state.schemas, &state.schemas) {
        let proposals = schemas::with_levels(wanted, found, desired.prunes());
        let verdicts = cluster::check_schemas(client, &proposals, is_applied).await?;
        plan.schemas(desired, &proposals, &verdicts, found);
    }
    if plan.created(Phase::CreateTopics).iter().any(|name| name == SCHEMAS) && client.has_registry().await? {
        plan.skip_registry_topic(desired);
    }
    if let (Some(wanted), Some(found)) = (&desired.state.acls, &state.acls) {
        let changes = plan.acl_changes();
        plan.warnings.extend(changes.overridden(found, wanted));
        if !changes.deleted.is_empty() && acl_effects::allows_everyone(client).await? {
            let remedy = "list an entry for that resource, or open it with chronikctl acl delete";
            plan.blockers
                .extend(changes.opened(found).into_iter().map(|effect| format!("{effect}; {remedy}")));
        }
    }
    let users = deleted_users::names(&plan);
    if !users.is_empty() {
        deleted_users::add_effects(&mut plan, desired, cluster::user_deletions(client, users).await);
    }
    if client.is_bound() {
        block_hidden(client, desired, &mut plan).await?;
    }
    let candidates = plan.streams_candidates();
    if !candidates.is_empty() {
        plan.keep_streams_topics(cluster::streams_applications(client, candidates).await.as_ref());
    }
    if let Some(request) = plan.dependants_request() {
        plan.dependants = dependants::find(client, &request).await;
    }
    Ok(plan)
}

/// The lists of a bound caller omit the settings that it may not see, so an object that looks new may exist.
async fn block_hidden(client: &AdminClient, desired: &Desired, plan: &mut Plan) -> Result<(), CommandError> {
    let mut hidden = cluster::hidden_topics(client, plan.created(Phase::CreateTopics)).await?;
    match cluster::hidden_groups(client, plan.created(Phase::SetGroups)).await? {
        Some(groups) => hidden.extend(groups),
        None => plan
            .warnings
            .push("it is unknown whether the new groups have settings that this key may not see".to_owned()),
    }
    plan.block_creations(desired, &hidden);
    Ok(())
}
