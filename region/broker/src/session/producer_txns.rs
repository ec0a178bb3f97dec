//! Requests of transactional producers: checks their permissions and topics, and passes them to the id's coordinator.

use crate::session::env::SessionEnv;
use crate::session::table::Session;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::producer_txn::{
    Addition, ProducerCall, ProducerOp, ProducerOutcome, ProducerReply, ProducerTxnRequest, ProducerTxnResponse,
    ReplyTo, TRANSACTIONAL_ID_BYTES_MAX,
};
use api::txn::{TxnMessage, coordinator_for};
use api::txn_log;
use auth::Action;
use base::{SubscriptionName, TopicName};
use context::outbox::TopicEvent;
use context::primary::Routing;
use std::collections::BTreeMap;
use tenancy::acl::{AclOperation, Resource};
use tenancy::{Object, Operation};
use topic::call::TopicCall;
use topic::group_host::log_of;
use topic::log::replay::CreateTopic;

/// Partitions in one request.
const MEMBERS_MAX: usize = 10_000;

pub(crate) fn handle(conn: ConnId, request: ProducerTxnRequest, env: &mut SessionEnv<'_>) {
    let request_id = request.request_id;
    let outcome: Option<ProducerOutcome> = pass_on(conn, request, env).transpose();
    if let Some(outcome) = outcome {
        env.router.out.emit(conn, ClientEvent::ProducerTxn(Box::new(ProducerTxnResponse { request_id, outcome })));
    }
}

/// `Ok(None)`: the coordinator responds.
fn pass_on(
    conn: ConnId,
    request: ProducerTxnRequest,
    env: &mut SessionEnv<'_>,
) -> Result<Option<ProducerReply>, BrokerError> {
    let ProducerTxnRequest { request_id, namespace, transactional_id, op } = request;
    let invalid = || (ErrorCode::Invalid, format!("a transactional id has 1 to {TRANSACTIONAL_ID_BYTES_MAX} bytes"));
    let has_log = env.router.core.txn_log_of(&namespace).is_some();
    let coordinator = match op {
        ProducerOp::List { coordinator } if !has_ids(coordinator, &namespace, env.router.core) => {
            return Ok(Some(ProducerReply::Listed { ids: Vec::new(), next: None }));
        }
        ProducerOp::List { coordinator } => coordinator,
        _ if !(1..=TRANSACTIONAL_ID_BYTES_MAX).contains(&transactional_id.len()) => return Err(invalid()),
        _ if has_log => txn_log::COORDINATOR,
        _ => coordinator_for(&namespace, &transactional_id),
    };
    let groups = api::group::coordinator_topic(&namespace).ok_or_else(invalid)?;
    let is_privileged = authorize(conn, &groups, &transactional_id, &op, env)?;
    check_available(&groups, &op, env)?;
    let is_forwarded = matches!(op, ProducerOp::Add { is_implicit: true, .. });
    let op = match op {
        ProducerOp::Add { members, .. } if members.len() > MEMBERS_MAX => {
            return Err((ErrorCode::NotAllowed, format!("one request adds at most {MEMBERS_MAX} partitions")));
        }
        ProducerOp::Add { producer, members, is_implicit } => {
            env.router.out.work.add(members.len() as u64);
            let checked: Vec<_> = members.iter().map(|member| check_member(conn, member, &groups, env)).collect();
            if checked.iter().any(Result::is_err) {
                return Ok(Some(ProducerReply::NotAdded(checked.into_iter().map(Result::err).collect())));
            }
            ProducerOp::Add { producer, members: checked.into_iter().flatten().collect(), is_implicit }
        }
        ProducerOp::Init { timeout_ms, current } => ProducerOp::Init { timeout_ms, current },
        ProducerOp::End { producer, commits, bumps_epoch } => ProducerOp::End { producer, commits, bumps_epoch },
        ProducerOp::Describe => ProducerOp::Describe,
        ProducerOp::List { coordinator } => ProducerOp::List { coordinator },
    };
    let reply_to = ReplyTo { node: env.router.core.options.node, conn: conn.0, request_id };
    // Revisions differ between regions, and a transaction log needs none.
    let revision = (!has_log).then(|| env.router.core.revision());
    let role = env.txn_role(conn);
    let call =
        ProducerCall { reply_to, namespace, revision, transactional_id, role, is_privileged, op, handover: None };
    let message = Box::new(TxnMessage::request(coordinator, groups.namespace(), call).ok_or_else(invalid)?);
    let topic = message.topic.clone();
    if is_forwarded {
        env.router.out.notify(TopicEvent::Txn(message));
    } else {
        env.router.call(&topic, CreateTopic::IfAbsent { properties: BTreeMap::new() }, TopicCall::Txn(message));
    }
    Ok(None)
}

/// Whether a coordinator of this region has the transactional ids of a namespace.
fn has_ids(coordinator: u64, namespace: &base::NamespaceName, core: &context::BrokerContext) -> bool {
    match core.log_copies(namespace) {
        Some(_) => coordinator == txn_log::COORDINATOR && core.is_primary_of(namespace),
        None => (coordinator == txn_log::COORDINATOR) == core.txn_log_of(namespace).is_some(),
    }
}

/// Returns whether the caller may use ids that other roles have used first. For a listing, that must hold for all ids.
fn authorize(
    conn: ConnId,
    groups: &TopicName,
    id: &str,
    op: &ProducerOp<Addition>,
    env: &mut SessionEnv<'_>,
) -> Result<bool, BrokerError> {
    let namespace = groups.namespace();
    let object = Object::TransactionalId(namespace, id);
    match op {
        ProducerOp::List { .. } => env.authorize(conn, Operation::Lookup, Object::Topic(groups)),
        ProducerOp::Describe => env.authorize(conn, Operation::DescribeTransactionalId, object),
        _ => env.authorize(conn, Operation::UseTransactionalId, object),
    }?;
    env.set_class(conn, groups);
    let caller = env.sessions.get(&conn).and_then(Session::caller);
    let Some(caller) = caller.filter(|_| env.txn_role(conn).is_some() && !env.is_super_user(conn)) else {
        return Ok(true);
    };
    let directory = &env.router.core.directory;
    let acls = directory.acls_of(namespace, caller.original.unwrap_or(caller.principal));
    let verdict = match op {
        ProducerOp::List { .. } => acls.on_all(Resource::TransactionalId, AclOperation::Describe),
        ProducerOp::Describe => acls.on(Resource::TransactionalId, id, AclOperation::Describe),
        _ => acls.on(Resource::TransactionalId, id, AclOperation::Write),
    };
    let is_admin = |role| directory.tenant(namespace.tenant()).is_some_and(|tenant| tenant.admin_roles.contains(role));
    let has_all =
        |role| directory.namespace(namespace).is_some_and(|own| own.grants.allows_namespace(role, Action::Produce));
    Ok(caller.roles().any(is_admin) || verdict.or_granted(caller.roles().any(has_all)))
}

fn check_available(groups: &TopicName, op: &ProducerOp<Addition>, env: &SessionEnv<'_>) -> Result<(), BrokerError> {
    let core = &env.router.core;
    let namespace = groups.namespace();
    if !core.directory.defaults().transactions {
        return Err((ErrorCode::Unauthorized, "transactions are off: set transactionCoordinatorEnabled".to_owned()));
    }
    env.require_namespace(groups).map_err(|(_, text)| (ErrorCode::CoordinatorNotFound, text))?;
    if !core.is_format_9_enabled() {
        return Err((ErrorCode::CoordinatorNotFound, api::txn::NEEDS_UPGRADE.to_owned()));
    }
    // Without a transaction log, a transaction can always end in the region in which it began.
    match (op, core.producer_routing(namespace)) {
        (ProducerOp::List { .. }, _) if core.log_copies(namespace).is_some() => Ok(()),
        (_, routing) if routing != Routing::Local && core.log_copies(namespace).is_some() => {
            Err((ErrorCode::CoordinatorNotFound, routing.reason(namespace, true)))
        }
        (
            ProducerOp::Init { .. } | ProducerOp::Add { .. },
            routing @ (Routing::Remote(_) | Routing::Switchover(..) | Routing::Emptied),
        ) => Err((ErrorCode::CoordinatorNotFound, routing.reason(namespace, true))),
        (_, routing) if core.is_fenced(namespace) => {
            Err((ErrorCode::CoordinatorNotFound, routing.reason(namespace, true)))
        }
        _ => Ok(()),
    }
}

/// A group's offsets take part as a subscription of the topic that stores them.
fn check_member(
    conn: ConnId,
    member: &Addition,
    groups: &TopicName,
    env: &mut SessionEnv<'_>,
) -> Result<(TopicName, Option<SubscriptionName>), BrokerError> {
    match member {
        Addition::Group(group) => {
            let group = SubscriptionName::parse(group).map_err(|error| (ErrorCode::InvalidName, error.to_string()))?;
            env.authorize(conn, Operation::Consume, Object::Subscription(groups, &group))?;
            Ok((groups.clone(), Some(group)))
        }
        Addition::Partition(partition) => {
            let unknown = || {
                (ErrorCode::TopicNotFound, format!("topic '{}' has no partition {}", partition.topic, partition.index))
            };
            let log = log_of(groups.namespace(), partition, env.router.core);
            let log = log.filter(|log| !log.is_system() && !log.is_coordinator()).ok_or_else(unknown)?;
            env.authorize(conn, Operation::Produce, Object::Topic(&log))?;
            let core = &env.router.core;
            let exists = core.is_existing_partition(&log) || (partition.index == 0 && core.directory.has_topic(&log));
            if exists { Ok((log, None)) } else { Err(unknown()) }
        }
    }
}
