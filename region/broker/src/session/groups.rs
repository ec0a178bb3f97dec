//! Requests of consumer groups: checks the permission to use the group, and passes them to the namespace's coordinator.
//!
//! A group is authorized as a subscription of the coordinator's topic, and each of its offsets as a subscription of that offset's
//! topic. The coordinator enforces the latter, because only it knows all of a group's topics.

#[cfg(test)]
mod tests;

use crate::session::env::SessionEnv;
use crate::session::table::Session;
use api::group::consumer::ConsumerOp;
use api::group::{GroupError, GroupOp, GroupReply, GroupRequest, Partition, coordinator_topic};
use api::io::ConnId;
use api::requester::Requester;
use api::share_group::{ShareOp, ShareReply};
use base::{SubscriptionName, TopicName};
use groups::limits::ITEMS_MAX;
use membership::Owner;
use std::collections::BTreeMap;
use tenancy::{Object, Operation, OwnedCaller};
use topic::call::TopicCall;
use topic::call::group::{GroupCall, respond};
use topic::group_host::{log_of, permission, share_configs};
use topic::log::replay::CreateTopic;
use wire::stored::EntryFormat;

pub(crate) fn handle(conn: ConnId, request: GroupRequest, env: &mut SessionEnv<'_>) {
    let caller = env.sessions.get(&conn).and_then(Session::caller).map(OwnedCaller::from);
    let requester = Requester::Client { conn, request_id: request.request_id };
    let call = GroupCall { requester, request, caller };
    match admit(conn, &call.request, env) {
        Ok(_) if call.request.op == GroupOp::Share(ShareOp::Configs) => {
            let configs = share_configs(&call.request.namespace, &call.request.group, env.router.core);
            let start = configs.start(env.now.wall_ms);
            respond(requester, Ok(GroupReply::Share(ShareReply::Configs(configs, start))), env.router.out);
        }
        Ok(topic) if call.request.op == GroupOp::List && is_listed_elsewhere(&topic, env) => {
            call.fail(GroupError::NotCoordinator, env.router.out);
        }
        Ok(topic) => {
            let create = CreateTopic::IfAbsent { properties: BTreeMap::new() };
            env.router.call(&topic, create, TopicCall::Group(Box::new(call)));
        }
        Err(error) => call.fail(error, env.router.out),
    }
}

/// Whether this shard's part of a listing is empty. If the groups exist and have no owner, it assigns one, and the listing fails.
fn is_listed_elsewhere(coordinator: &TopicName, env: &mut SessionEnv<'_>) -> bool {
    match env.router.core.owner_of(coordinator) {
        Owner::Local { .. } => false,
        Owner::Remote(_) => true,
        Owner::Unowned if !env.router.core.directory.has_topic(coordinator) => true,
        Owner::Unowned => {
            env.router.load_or_assign(coordinator);
            false
        }
    }
}

/// Returns the coordinator's topic.
fn admit(conn: ConnId, request: &GroupRequest, env: &mut SessionEnv<'_>) -> Result<TopicName, GroupError> {
    let topic = coordinator_topic(&request.namespace).ok_or(GroupError::NotCoordinator)?;
    let authorized = if matches!(request.op, GroupOp::List) {
        env.authorize(conn, Operation::Lookup, Object::Topic(&topic))
    } else {
        let group = SubscriptionName::parse(&request.group).map_err(|_| GroupError::InvalidGroupId)?;
        env.authorize(conn, permission(&request.op), Object::Subscription(&topic, &group))
            .map(|()| audit_topics(conn, request, &group, env))
    };
    authorized.map_err(|_| GroupError::GroupUnauthorized)?;
    env.set_class(conn, &topic);
    env.require_namespace(&topic).map_err(|_| GroupError::NotCoordinator)?;
    // An older node would treat the topic as an ordinary one, and expire the table.
    env.router.core.check_format(EntryFormat::Kafka).map_err(|_| GroupError::Unavailable)?;
    Ok(topic)
}

/// Writes the first topic that the coordinator will deny to the audit log.
fn audit_topics(conn: ConnId, request: &GroupRequest, group: &SubscriptionName, env: &mut SessionEnv<'_>) {
    let subscribed: Vec<_>;
    let mut named: Vec<&Partition> = match &request.op {
        GroupOp::Commit { offsets, .. } => offsets.iter().map(|(partition, _)| partition).collect(),
        GroupOp::FetchOffsets { partitions: Some(partitions), .. } | GroupOp::DeleteOffsets(partitions) => {
            partitions.iter().collect()
        }
        GroupOp::Consumer(ConsumerOp::Heartbeat(heartbeat)) => {
            subscribed =
                heartbeat.topics.iter().flatten().map(|topic| Partition { topic: topic.clone(), index: 0 }).collect();
            subscribed.iter().collect()
        }
        _ => return,
    };
    named.dedup_by_key(|partition| &partition.topic);
    let logs = named.into_iter().take(ITEMS_MAX).filter_map(|one| log_of(&request.namespace, one, env.router.core));
    let operation = permission(&request.op);
    let mut checks = logs.map(|log| env.check_permission(conn, operation, Object::Subscription(&log, group)));
    if let Some(denied) = checks.find_map(Result::err) {
        env.audit_denied(conn, operation, &denied);
    }
}
