//! ConsumerGroupHeartbeat and ConsumerGroupDescribe (KIP-848), translated for the namespace's coordinator.

use crate::acls::with_group_operations;
use crate::errors::{self, Error, group_code};
use crate::groups::member;
use crate::scope::{self, Fallible, Scope};
use crate::task::Task;
use api::event::{ClientEvent, ErrorCode};
use api::group::consumer::{
    Assignment, Assignor, ConsumerGroupDescription, ConsumerHeartbeat, ConsumerOp, HeartbeatReply, JOIN_EPOCH,
    RegexMatch, STATIC_LEAVE_EPOCH, by_topic,
};
use api::group::{GroupError, GroupOp, GroupReply};
use api::topic_id::TopicId;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse, consumer_group_describe_response as described,
    consumer_group_heartbeat_response as assigned,
};
use kafka_protocol::protocol::StrBytes;
use std::collections::BTreeSet;
use uuid::Uuid;

/// The types of members.
const CLASSIC_MEMBER: i8 = 0;
const CONSUMER_MEMBER: i8 = 1;
/// The longest expression that a listing evaluates.
const REGEX_BYTES_MAX: usize = 1_000;

pub(crate) fn heartbeat(
    scope: &Scope,
    request: ConsumerGroupHeartbeatRequest,
    client_id: &[u8],
) -> Task<ConsumerGroupHeartbeatResponse> {
    let parsed = parse(scope, &request, client_id);
    let scope = scope.clone();
    let reply = Task::Done(parsed).and_then(move |heartbeat| {
        let regex = match request.subscribed_topic_regex.filter(|_| heartbeat.epoch >= JOIN_EPOCH) {
            Some(regex) => match_topics(&scope, regex.to_string()).map(|found| found.map(Some)),
            None => Task::Done(Ok(None)),
        };
        regex.and_then(move |regex| send(scope, request.group_id.0, ConsumerHeartbeat { regex, ..heartbeat }))
    });
    reply.map(|reply| {
        let (code, message) = errors::fields(&reply);
        let response = ConsumerGroupHeartbeatResponse::default().with_error_code(code).with_error_message(message);
        let Ok(reply) = reply else { return response };
        let assignment = reply.assignment.map(|assignment| {
            let topics = by_topic(&assignment).into_iter().map(|(id, indexes)| {
                assigned::TopicPartitions::default().with_topic_id(Uuid::from_u128(id.0)).with_partitions(indexes)
            });
            assigned::Assignment::default().with_topic_partitions(topics.collect())
        });
        response
            .with_member_id(Some(reply.member_id.into()))
            .with_member_epoch(reply.epoch)
            .with_heartbeat_interval_ms(i32::try_from(reply.interval.as_millis()).unwrap_or(i32::MAX))
            .with_assignment(assignment)
    })
}

/// Without the regular expression.
fn parse(scope: &Scope, request: &ConsumerGroupHeartbeatRequest, client_id: &[u8]) -> Result<ConsumerHeartbeat, Error> {
    let epoch = request.member_epoch;
    let names = request.subscribed_topic_names.as_ref();
    let is_complete =
        request.rebalance_timeout_ms >= 0 && (names.is_some() || request.subscribed_topic_regex.is_some());
    let rules = [
        (epoch >= STATIC_LEAVE_EPOCH, "the member epoch must be at least -2"),
        (epoch == JOIN_EPOCH || !request.member_id.is_empty(), "the member id is empty; join with epoch 0"),
        (epoch != JOIN_EPOCH || is_complete, "a member must join with a subscription and a rebalance time-out"),
        (request.instance_id.as_deref() != Some(""), "group.instance.id must not be empty"),
    ];
    if let Some((_, rule)) = rules.into_iter().find(|(holds, _)| !holds) {
        return Err(Error::new(Code::InvalidRequest, rule));
    }
    let assignor = request.server_assignor.as_deref().map(|name| {
        let text = || format!("assignor '{name:.100}' is not supported; set group.remote.assignor to uniform or range");
        Assignor::parse(name).ok_or_else(|| Error::new(Code::UnsupportedAssignor, text()))
    });
    let owned = request.topic_partitions.as_ref().map(|topics| {
        topics
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(|index| (TopicId(topic.topic_id.as_u128()), *index)))
            .collect()
    });
    Ok(ConsumerHeartbeat {
        member: member(&request.member_id, request.instance_id.as_ref()),
        epoch,
        client_id: String::from_utf8_lossy(client_id).into_owned(),
        client_host: format!("/{}", scope.peer_host),
        rack: request.rack_id.as_deref().map(str::to_owned),
        rebalance_timeout_ms: request.rebalance_timeout_ms.try_into().ok(),
        // The client learns of an invalid name from Metadata.
        topics: names
            .map(|names| names.iter().filter(|name| scope.topic(name).is_ok()).map(|name| name.to_string()).collect()),
        regex: None,
        assignor: assignor.transpose()?,
        owned,
    })
}

fn send(scope: Scope, group: StrBytes, heartbeat: ConsumerHeartbeat) -> Fallible<HeartbeatReply> {
    scope.group(&group, GroupOp::Consumer(ConsumerOp::Heartbeat(Box::new(heartbeat)))).then(move |outcome| {
        let Ok(GroupReply::ConsumerHeartbeat(mut reply)) = outcome else {
            return Task::Done(Err(failure(&group, &outcome)));
        };
        let Some(regex) = reply.regex_to_refresh.take() else { return Task::Done(Ok(reply)) };
        // A refresh that fails is repeated later. Only a limit is reported, because the new topics would never be read.
        match_topics(&scope, regex).then(move |found| {
            let Ok(found) = found else { return Task::Done(Ok(reply)) };
            scope.group(&group, GroupOp::Consumer(ConsumerOp::Refresh(found))).map(move |outcome| match outcome {
                Err(GroupError::Full) => Err(failure(&group, &outcome)),
                _ => Ok(reply),
            })
        })
    })
}

/// The broker's listing bounds the cost of an expression, and spreads the work over steps.
fn match_topics(scope: &Scope, regex: String) -> Fallible<RegexMatch> {
    let too_complex = || {
        let text = format!(
            "the topic pattern is not RE2, is too complex, or has more than {REGEX_BYTES_MAX} bytes; simplify it"
        );
        Error::new(Code::InvalidRegularExpression, text)
    };
    match regex.len() {
        0 => return Task::Done(Ok(RegexMatch::default())),
        1..=REGEX_BYTES_MAX => (),
        _ => return Task::Done(Err(too_complex())),
    }
    let scope = scope.clone();
    scope.list(Some(regex.clone())).map(move |event| match event {
        Some(ClientEvent::LocalTopics { is_filtered: false, .. }) => Err(too_complex()),
        Some(ClientEvent::LocalTopics { names, .. }) => {
            let topics = names.iter().filter(|name| scope.topic(name).is_ok()).map(ToString::to_string).collect();
            Ok(RegexMatch { regex, topics })
        }
        Some(ClientEvent::Rejected { code: ErrorCode::InvalidName, text, .. }) => {
            Err(Error::new(Code::InvalidRegularExpression, text))
        }
        other => Err(match scope::rejection(other) {
            denied if denied.kind == Code::TopicAuthorizationFailed => denied,
            busy => Error { kind: Code::CoordinatorLoadInProgress, ..busy },
        }),
    })
}

fn failure(group: &str, outcome: &Result<GroupReply, GroupError>) -> Error {
    let kind = Code::try_from_code(group_code(outcome)).unwrap_or(Code::UnknownServerError);
    let (kind, rule) = match outcome {
        Err(GroupError::InconsistentProtocol) => (
            Code::GroupIdNotFound,
            "has classic members that are not consumers, have a custom assignor or too many partitions; stop them, or use another group.id",
        ),
        Err(GroupError::MetadataTooLarge) => {
            (Code::InvalidRequest, "accepts member and instance ids of up to 256 bytes")
        }
        Err(GroupError::NotFound) => (kind, "does not exist, or does not use the consumer protocol"),
        Err(GroupError::UnreleasedInstance) => {
            (kind, "has a member with this group.instance.id; close it, or wait until its session ends")
        }
        Err(GroupError::Full) => {
            (kind, "or its namespace is full, or its tenant at a quota; use fewer members, topics or partitions")
        }
        Err(GroupError::TopicUnauthorized) => (kind, "subscribes to a topic that the role may not consume"),
        Err(GroupError::GroupUnauthorized) => (kind, "needs the permission to consume"),
        Err(GroupError::UnknownMember | GroupError::FencedEpoch) => {
            (kind, "has no member with this id and epoch; join again")
        }
        _ => return Error::new(kind, format!("group '{group:.256}': {kind}")),
    };
    Error::new(kind, format!("group '{group:.256}' {rule}"))
}

pub(crate) fn describe(scope: &Scope, request: ConsumerGroupDescribeRequest) -> Task<ConsumerGroupDescribeResponse> {
    // Without duplicates, the response is no larger than the namespace's groups.
    let groups = BTreeSet::from_iter(request.group_ids).into_iter().map(|id| {
        let wanted_for = request.include_authorized_operations.then(|| id.clone());
        let group = scope.group(&id, GroupOp::Consumer(ConsumerOp::Describe)).map(|outcome| match outcome {
            Ok(GroupReply::ConsumerGroup(group)) => description(group).with_group_id(id),
            other => {
                let (code, message) = errors::fields::<()>(&Err(failure(&id, &other)));
                described::DescribedGroup::default().with_group_id(id).with_error_code(code).with_error_message(message)
            }
        });
        with_group_operations(scope, wanted_for, group, described::DescribedGroup::with_authorized_operations)
    });
    Task::all(groups).map(|groups| ConsumerGroupDescribeResponse::default().with_groups(groups))
}

fn description(group: ConsumerGroupDescription) -> described::DescribedGroup {
    let if_set = |text: String| (!text.is_empty()).then(|| text.into());
    let named = |assignment: &Assignment| {
        let topics = by_topic(assignment).into_iter().filter_map(|(id, indexes)| {
            let topic =
                described::TopicPartitions::default().with_topic_id(Uuid::from_u128(id.0)).with_partitions(indexes);
            Some(topic.with_topic_name(StrBytes::from(group.topic_names.get(&id)?.clone()).into()))
        });
        described::Assignment::default().with_topic_partitions(topics.collect())
    };
    let members = group.members.into_iter().map(|one| {
        described::Member::default()
            .with_member_id(one.id.into())
            .with_member_epoch(one.epoch)
            .with_member_type(if one.is_classic { CLASSIC_MEMBER } else { CONSUMER_MEMBER })
            .with_instance_id(one.settings.instance_id.map(Into::into))
            .with_rack_id(if_set(one.settings.rack))
            .with_client_id(one.settings.client_id.into())
            .with_client_host(one.settings.client_host.into())
            .with_subscribed_topic_names(
                one.settings.topics.into_iter().map(|name| StrBytes::from(name).into()).collect(),
            )
            .with_subscribed_topic_regex(if_set(one.settings.regex))
            .with_assignment(named(&one.assigned))
            .with_target_assignment(named(&one.target))
    });
    described::DescribedGroup::default()
        .with_group_state(group.state.name().into())
        .with_group_epoch(group.epoch)
        .with_assignment_epoch(group.epoch)
        .with_assignor_name(group.assignor.name().into())
        .with_members(members.collect())
}
