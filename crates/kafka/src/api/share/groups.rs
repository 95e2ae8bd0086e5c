//! `ShareGroupHeartbeat` and `ShareGroupDescribe`. Both also need the right to describe the topics that they name.

use chronik_acl::{Operation, ResourceType};
use futures::FutureExt;
use kafka_protocol::messages::{
    GroupId, ShareGroupDescribeRequest, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
    share_group_describe_response::DescribedGroup,
};

use super::access::{check_group, check_member};
use crate::{
    api::{Call, Pending, budgeted::before_encoding, each_once, failed, operations::on_group},
    backend::{Backend, Failure},
    rights::rejection,
    vitals::membership::MemberRequest,
};

pub(in crate::api) fn heartbeat<B: Backend>(call: &Call<B>, request: ShareGroupHeartbeatRequest) -> Pending {
    let mut topics = request.subscribed_topic_names.iter().flatten();
    let (code, message) = failed(match check_member(&call.rights, &request.group_id, &request.member_id) {
        Err(failure) => failure,
        Ok(()) if topics.any(|topic| !call.rights.may_topic(Operation::Describe, topic)) => {
            rejection(ResourceType::Topic)
        }
        Ok(()) => {
            let count = MemberRequest::of_epoch(request.member_epoch, false, -1)
                .counter(&call.session.stats, &request.group_id);
            let response = call.forward(request);
            return before_encoding(call, response.inspect(|it| count(it.error_code)));
        }
    });
    call.respond(&ShareGroupHeartbeatResponse::default().with_error_code(code).with_error_message(message))
}

/// Groups that the client may not see come first in the response, with an error.
pub(in crate::api) fn describe<B: Backend>(
    call: &Call<B>,
    mut request: ShareGroupDescribeRequest,
) -> Pending {
    let rights = call.rights.clone();
    let (wants_operations, mut rejected) = (request.include_authorized_operations, Vec::new());
    for group in each_once(std::mem::take(&mut request.group_ids), Clone::clone) {
        match check_group(&rights, Operation::Describe, &group) {
            Ok(()) => request.group_ids.push(group),
            Err(failure) => rejected.push(undescribed(group, failure)),
        }
    }
    let described = call.forward(request).map(move |mut response| {
        for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
            let mut topics = group.members.iter().flat_map(|member| &member.assignment.topic_partitions);
            if topics.any(|topic| !rights.may_topic(Operation::Describe, &topic.topic_name)) {
                *group = undescribed(group.group_id.clone(), rejection(ResourceType::Topic));
            } else {
                group.authorized_operations = on_group(&rights, wants_operations, &group.group_id);
            }
        }
        response.groups.splice(..0, rejected);
        response
    });
    call.respond_later(described)
}

fn undescribed(group: GroupId, failure: Failure) -> DescribedGroup {
    let (code, message) = failed(failure);
    DescribedGroup::default().with_group_id(group).with_error_code(code).with_error_message(message)
}
