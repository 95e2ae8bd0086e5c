//! `ConsumerGroupHeartbeat` and `ConsumerGroupDescribe` (KIP-848). Both also need the right to describe the topics that
//! they name.

use chronik_acl::{Operation, ResourceType};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
        consumer_group_describe_response::DescribedGroup,
    },
};

use super::{
    super::{backend::Backend, rights::Rights, vitals::membership::MemberRequest},
    Call, Pending,
    budgeted::before_encoding,
    each_once,
    operations::on_group,
    text,
};

pub(super) fn heartbeat<B: Backend>(call: &Call<B>, request: ConsumerGroupHeartbeatRequest) -> Pending {
    let mut topics = request.subscribed_topic_names.iter().flatten();
    let denial = if !call.rights.may_group(Operation::Read, &request.group_id) {
        ResponseError::GroupAuthorizationFailed
    } else if topics.any(|topic| !call.rights.may_topic(Operation::Describe, topic)) {
        ResponseError::TopicAuthorizationFailed
    } else {
        let count = MemberRequest::of_epoch(
            request.member_epoch,
            request.instance_id.is_some(),
            request.rebalance_timeout_ms,
        )
        .counter(&call.session.stats, &request.group_id);
        let response = call.forward(request);
        return before_encoding(call, response.inspect(|it| count(it.error_code)));
    };
    call.respond(&ConsumerGroupHeartbeatResponse::default().with_error_code(denial.code()))
}

/// Groups that the client may not see come first in the response, with an error.
pub(super) fn describe<B: Backend>(call: &Call<B>, mut request: ConsumerGroupDescribeRequest) -> Pending {
    let rights = call.rights.clone();
    let wants_operations = request.include_authorized_operations;
    let groups = each_once(request.group_ids, Clone::clone);
    let (groups, rejected) =
        rights.divide(Operation::Describe, ResourceType::Group, groups, |group| group.as_str());
    request.group_ids = groups;
    let described = call.forward(request);
    let failed = |group, error: ResponseError| {
        DescribedGroup::default().with_group_id(group).with_error_code(error.code())
    };
    call.respond_later(described.map(move |mut response| {
        for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
            if has_hidden_topic(&rights, group) {
                *group = failed(group.group_id.clone(), ResponseError::TopicAuthorizationFailed)
                    .with_error_message(Some(text(
                        "The group reads topics that the client may not describe.",
                    )));
            } else {
                group.authorized_operations = on_group(&rights, wants_operations, &group.group_id);
            }
        }
        let denied = rejected.into_iter().map(|group| failed(group, ResponseError::GroupAuthorizationFailed));
        response.groups.splice(..0, denied);
        response
    }))
}

fn has_hidden_topic(rights: &Rights, group: &DescribedGroup) -> bool {
    let assignments = group.members.iter().flat_map(|member| [&member.assignment, &member.target_assignment]);
    let mut topics = assignments.flat_map(|assignment| &assignment.topic_partitions);
    rights.are_limited() && topics.any(|topic| !rights.may_topic(Operation::Describe, &topic.topic_name))
}
