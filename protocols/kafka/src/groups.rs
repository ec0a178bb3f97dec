//! The membership and administration of consumer groups, translated for the namespace's coordinator.

use crate::acls::with_group_operations;
use crate::errors::group_code;
use crate::scope::Scope;
use crate::task::Task;
use api::group::{GroupDescription, GroupError, GroupOp, GroupReply, GroupState, Join, Member};
use bytes::Bytes;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::delete_groups_response::DeletableGroupResult;
use kafka_protocol::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use kafka_protocol::messages::join_group_response::JoinGroupResponseMember;
use kafka_protocol::messages::leave_group_response::MemberResponse;
use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::{
    DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest, DescribeGroupsResponse, GroupId,
    HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse,
    ListGroupsRequest, ListGroupsResponse, SyncGroupRequest, SyncGroupResponse,
};
use kafka_protocol::protocol::StrBytes;
use std::collections::BTreeSet;

pub(crate) fn member(id: &str, instance_id: Option<&StrBytes>) -> Member {
    Member { id: id.to_owned(), instance_id: instance_id.map(ToString::to_string) }
}

/// The error code of each of `count` items. An error of the whole request applies to all of them.
pub(crate) fn item_codes(outcome: &Result<GroupReply, GroupError>, count: usize) -> Vec<i16> {
    match outcome {
        Ok(GroupReply::Each(items)) => items.iter().map(group_code).collect(),
        other => vec![group_code(other); count],
    }
}

/// Copies the data, because the coordinator keeps it and must not keep the connection's buffer.
fn named(name: &str, data: &[u8]) -> (String, Bytes) {
    (name.to_owned(), Bytes::copy_from_slice(data))
}

pub(crate) fn join(
    scope: &Scope,
    request: JoinGroupRequest,
    client_id: &[u8],
    version: i16,
) -> Task<JoinGroupResponse> {
    let join = Join {
        member: member(&request.member_id, request.group_instance_id.as_ref()),
        can_rejoin_with_id: version >= 4,
        can_skip_assignment: version >= 9,
        client_id: String::from_utf8_lossy(client_id).into_owned(),
        client_host: format!("/{}", scope.peer_host),
        session_timeout_ms: request.session_timeout_ms,
        rebalance_timeout_ms: if version == 0 { request.session_timeout_ms } else { request.rebalance_timeout_ms },
        protocol_type: request.protocol_type.to_string(),
        protocols: request.protocols.iter().map(|protocol| named(&protocol.name, &protocol.metadata)).collect(),
    };
    scope.group(&request.group_id, GroupOp::Join(join)).map(|outcome| {
        let response = JoinGroupResponse::default().with_error_code(group_code(&outcome));
        let joined = match outcome {
            Ok(GroupReply::Joined(joined)) => joined,
            Err(GroupError::MemberIdRequired(id)) => return response.with_member_id(id.into()),
            _ => return response.with_member_id(request.member_id),
        };
        let members = joined.members.into_iter().map(|(member, metadata)| {
            JoinGroupResponseMember::default()
                .with_member_id(member.id.into())
                .with_group_instance_id(member.instance_id.map(Into::into))
                .with_metadata(metadata)
        });
        response
            .with_generation_id(joined.generation)
            .with_protocol_type(Some(joined.protocol_type.into()))
            .with_protocol_name(Some(joined.protocol.into()))
            .with_leader(joined.leader_id.into())
            .with_skip_assignment(joined.skips_assignment)
            .with_member_id(joined.member_id.into())
            .with_members(members.collect())
    })
}

pub(crate) fn sync(scope: &Scope, request: &SyncGroupRequest) -> Task<SyncGroupResponse> {
    let op = GroupOp::Sync {
        member: member(&request.member_id, request.group_instance_id.as_ref()),
        generation: request.generation_id,
        assignments: request.assignments.iter().map(|one| named(&one.member_id, &one.assignment)).collect(),
        protocol: [&request.protocol_type, &request.protocol_name].map(|name| name.as_ref().map(ToString::to_string)),
    };
    scope.group(&request.group_id, op).map(|outcome| match outcome {
        Ok(GroupReply::Synced { protocol_type, protocol, assignment }) => SyncGroupResponse::default()
            .with_protocol_type(Some(protocol_type.into()))
            .with_protocol_name(Some(protocol.into()))
            .with_assignment(assignment),
        other => SyncGroupResponse::default().with_error_code(group_code(&other)),
    })
}

pub(crate) fn heartbeat(scope: &Scope, request: &HeartbeatRequest) -> Task<HeartbeatResponse> {
    let member = member(&request.member_id, request.group_instance_id.as_ref());
    let outcome = scope.group(&request.group_id, GroupOp::Heartbeat { member, generation: request.generation_id });
    outcome.map(|outcome| HeartbeatResponse::default().with_error_code(group_code(&outcome)))
}

pub(crate) fn leave(scope: &Scope, request: LeaveGroupRequest, version: i16) -> Task<LeaveGroupResponse> {
    let members = match version {
        ..3 => vec![member(&request.member_id, None)],
        _ => request.members.iter().map(|one| member(&one.member_id, one.group_instance_id.as_ref())).collect(),
    };
    let count = members.len();
    scope.group(&request.group_id, GroupOp::Leave(members)).map(move |outcome| {
        let response = LeaveGroupResponse::default();
        let codes = item_codes(&outcome, count);
        if version < 3 {
            return response.with_error_code(codes.first().copied().unwrap_or(0));
        }
        let members = request.members.into_iter().zip(codes).map(|(one, code)| {
            let member = MemberResponse::default().with_member_id(one.member_id);
            member.with_group_instance_id(one.group_instance_id).with_error_code(code)
        });
        response.with_error_code(group_code(&outcome)).with_members(members.collect())
    })
}

pub(crate) fn describe(scope: &Scope, request: DescribeGroupsRequest, version: i16) -> Task<DescribeGroupsResponse> {
    // Without duplicates, the response is no larger than the namespace's groups.
    let groups = BTreeSet::from_iter(request.groups).into_iter().map(|id| {
        let wanted_for = request.include_authorized_operations.then(|| id.clone());
        let group = scope.group(&id, GroupOp::Describe).map(move |outcome| match outcome {
            Ok(GroupReply::Described(group)) if version >= 6 && group.state == GroupState::Dead => {
                let message = Some(format!("group '{}' does not exist", group.name).into());
                described(group)
                    .with_group_id(id)
                    .with_error_code(Code::GroupIdNotFound.code())
                    .with_error_message(message)
            }
            Ok(GroupReply::Described(group)) => described(group).with_group_id(id),
            other => DescribedGroup::default().with_group_id(id).with_error_code(group_code(&other)),
        });
        with_group_operations(scope, wanted_for, group, DescribedGroup::with_authorized_operations)
    });
    Task::all(groups).map(|groups| DescribeGroupsResponse::default().with_groups(groups))
}

fn described(group: GroupDescription) -> DescribedGroup {
    let members = group.members.into_iter().map(|one| {
        DescribedGroupMember::default()
            .with_member_id(one.member.id.into())
            .with_group_instance_id(one.member.instance_id.map(Into::into))
            .with_client_id(one.client_id.into())
            .with_client_host(one.client_host.into())
            .with_member_metadata(one.metadata)
            .with_member_assignment(one.assignment)
    });
    DescribedGroup::default()
        .with_group_state(group.state.name().into())
        .with_protocol_type(group.protocol_type.into())
        .with_protocol_data(group.protocol.into())
        .with_members(members.collect())
}

/// Appends the groups after this name, a page at a time.
fn list_after(scope: Scope, after: &str, mut found: Vec<GroupDescription>) -> Task<Result<GroupReply, GroupError>> {
    let is_first_page = after.is_empty();
    scope.group(after, GroupOp::List).then(move |outcome| {
        let (groups, next) = match outcome {
            Ok(GroupReply::Listed { groups, next }) => (groups, next),
            other if is_first_page => return Task::Done(other),
            // The coordinator has moved meanwhile, and a part of the groups must not pass for all.
            _ => return Task::Done(Err(GroupError::Unavailable)),
        };
        found.extend(groups);
        match next {
            Some(next) => list_after(scope, &next, found),
            None => Task::Done(Ok(GroupReply::Listed { groups: found, next })),
        }
    })
}

/// Clients ask every node and join the lists, so a node that is not the coordinator has an empty one.
pub(crate) fn list(scope: &Scope, request: ListGroupsRequest) -> Task<ListGroupsResponse> {
    let passes =
        |filter: &[StrBytes], value| filter.is_empty() || filter.iter().any(|one| one.eq_ignore_ascii_case(value));
    list_after(scope.clone(), "", Vec::new()).map(move |outcome| {
        let mut groups = match outcome {
            Ok(GroupReply::Listed { groups, .. }) => groups,
            Err(GroupError::Unavailable) => return ListGroupsResponse::default().with_error_code(group_code(&outcome)),
            _ => Vec::new(),
        };
        let states = BTreeSet::from_iter(groups.iter().map(|group| group.state.name()));
        let states: Vec<_> = states.into_iter().filter(|state| passes(&request.states_filter, state)).collect();
        let mut kinds = BTreeSet::from_iter(groups.iter().map(|group| group.kind.name()));
        kinds.retain(|kind| passes(&request.types_filter, kind));
        groups.retain(|group| states.contains(&group.state.name()) && kinds.contains(group.kind.name()));
        let listed = groups.into_iter().map(|group| {
            ListedGroup::default()
                .with_group_id(GroupId(group.name.into()))
                .with_protocol_type(group.protocol_type.into())
                .with_group_state(group.state.name().into())
                .with_group_type(group.kind.name().into())
        });
        ListGroupsResponse::default().with_groups(listed.collect())
    })
}

pub(crate) fn delete(scope: &Scope, request: DeleteGroupsRequest) -> Task<DeleteGroupsResponse> {
    // Without duplicates, the work is bounded by the namespace's groups and their topics.
    let results = BTreeSet::from_iter(request.groups_names).into_iter().map(|id| {
        let code = crate::share::offsets::delete_group(scope, &id);
        code.map(|code| DeletableGroupResult::default().with_group_id(id).with_error_code(code))
    });
    Task::all(results).map(|results| DeleteGroupsResponse::default().with_results(results))
}
