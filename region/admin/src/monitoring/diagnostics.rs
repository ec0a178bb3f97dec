//! Diagnostic endpoints for `meridian explain subscription`, `meridian trace` and `meridian doctor`. A Meridian extension.
//!
//! **Out of scope**  Topic state (`api::insight`), interpreting the results (the CLI).

use crate::handler::call::Call;
use crate::handler::commands;
use crate::handler::commands::{command, unexpected};
use crate::handler::record::{meta_error, policies, require_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{require_persistent, single};
use crate::http::HttpBody;
use crate::http::response::{ApiError, json, ok};
use api::admin_command::{AdminReply, TopicOp};
use api::log_command::LogOp;
use api::throttling::ThrottleInfo;
use auth::{AuthMethod, Principal};
use base::{LedgerId, Position, TopicName};
use ledger::{LedgerMetadata, VACANT};
use managed::{ManagedRecord, PAGES_PREFIX, log_of_page};
use meta_api::{MetaRequest, MetaResponse};
use serde_json::{Value, json as object};
use std::collections::BTreeSet;
use tenancy::keys::Key;
use tenancy::{Authorization, Caller, Object, Operation, authorize, keys};

/// Managed ledger records scanned per page.
const PAGE: u32 = 256;

/// Has the I/O layer write, read, list and delete an object in this node's bucket.
pub(crate) fn offload_store(_context: &Context<'_>, _call: Call) -> Next {
    let body = HttpBody::StoreCheck;
    Ok(Step::Reply(ok("application/json", body)))
}

fn persistent_topic(context: &Context<'_>, call: &Call) -> Result<TopicName, ApiError> {
    let topic = single(context, call)?;
    require_persistent(&topic)?;
    require_namespace(context, topic.namespace())?;
    Ok(topic)
}

/// What a subscription's dispatcher is waiting for, and the rate limits that recently throttled its topic.
pub(crate) fn dispatch(context: &Context<'_>, call: Call) -> Next {
    let topic = persistent_topic(context, &call)?;
    let op = TopicOp::Log(LogOp::Dispatching(call.subscription()?));
    Step::command(command(topic.clone(), op), move |_, reply| {
        let AdminReply::Dispatching(found) = reply else { return Err(unexpected()) };
        commands::throttling(topic.tenant().clone(), move |context, throttling| {
            let throttles = throttling.iter().flat_map(|throttling| &throttling.throttles);
            let mut response = object!(found);
            response["rates"] =
                throttles.filter(|one| throttles_dispatch(one, &topic)).map(|one| object!(one)).collect();
            response["suspended"] = throttling.is_some_and(|throttling| throttling.suspended).into();
            response["region"] = context.directory().cluster_name().as_str().into();
            response["now"] = context.now.wall_ms.into();
            Ok(Step::Reply(json(&response)))
        })
    })
}

/// A caller who may read one topic must not learn the names of others.
fn throttles_dispatch(throttle: &ThrottleInfo, topic: &TopicName) -> bool {
    let is_own = match throttle.owner.split_once(' ') {
        Some(("topic", name)) => name == topic.to_string(),
        Some(("role", _)) => false,
        Some(("namespace", name)) => name == topic.namespace().to_string(),
        _ => true,
    };
    throttle.active && is_own && throttle.limit.to_ascii_lowercase().contains("dispatch")
}

/// The roles whose grants let them consume a subscription, and why `role` is denied, if it is.
pub(crate) fn consumers(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    let subscription = call.subscription()?;
    let core = context.core;
    let grants = &policies(context, topic.namespace())?.grants;
    let requester = call.identity.as_ref().map(|identity| identity.caller());
    // Only super users may learn which other roles are super users.
    let without = Authorization::Enforced { super_users: BTreeSet::new() };
    let is_enforced = core.authorization != Authorization::Off;
    let rules =
        if is_enforced && !core.authorization.is_super_user(requester) { &without } else { &core.authorization };
    let denial = |role: &str| {
        let principal = Principal::new(role, AuthMethod::Anonymous);
        let caller = Caller { principal: &principal, original: None };
        let on = Object::Subscription(&topic, &subscription);
        authorize(&core.directory, Some(caller), rules, Operation::Consume, on).err().map(|denied| denied.to_string())
    };
    let of_topic = grants.topic_grants(&topic);
    let granted = grants.namespace_grants().keys().chain(of_topic.keys());
    let roles: BTreeSet<_> = granted.filter(|role| denial(role).is_none()).collect();
    let denial = call.query_param("role").and_then(denial);
    Ok(Step::Reply(json(&object!({ "enforced": is_enforced, "roles": roles, "refusal": denial }))))
}

/// This region's state of one message.
pub(crate) fn message(context: &Context<'_>, call: Call) -> Next {
    let topic = persistent_topic(context, &call)?;
    let entry = i64::from(call.number::<u32>("entry")?);
    let id = Position::new(LedgerId(call.number("ledger")?), entry);
    let index = call.query_param("index").map(str::parse).transpose();
    let index = index.map_err(|_| ApiError::bad_value("index is the number of a message in its batch, from 0"))?;
    Step::command(command(topic.clone(), TopicOp::Log(LogOp::Follow { id, index })), move |context, reply| {
        let AdminReply::Journey(journey) = reply else { return Err(unexpected()) };
        let mut answer = object!(journey);
        answer["topic"] = topic.to_string().into();
        answer["region"] = context.directory().cluster_name().as_str().into();
        Step::meta(MetaRequest::Get { key: journey.position.ledger.key() }, move |context, response| {
            // The rest of the response is useful even without the ledger metadata.
            if let MetaResponse::Value(Some(found)) = response
                && let Ok(record) = serde_json::from_slice::<LedgerMetadata>(&found.value)
                && record.check().is_ok()
            {
                answer["copies"] = replicas(context, &record, journey.position);
            }
            Ok(Step::Reply(json(&answer)))
        })
    })
}

fn replicas(context: &Context<'_>, record: &LedgerMetadata, position: Position) -> Value {
    let replication = record.replication;
    let view = context.core.cluster.view();
    let ensemble = &record.fragment_of(position.entry).bookies;
    let nodes = (0..replication.write_quorum())
        .filter_map(|replica| ensemble.get(replication.slot(position.entry, replica) as usize));
    let nodes: BTreeSet<_> = nodes.filter(|node| **node != VACANT).collect();
    let nodes =
        nodes.iter().map(|node| object!({ "id": node.0, "up": view.is_none_or(|view| view.alive(**node).is_some()) }));
    object!({ "wanted": replication.write_quorum(), "ackQuorum": replication.ack_quorum(), "nodes": nodes.collect::<Value>() })
}

/// The topic that a ledger belongs to. There is no index, so this scans all managed ledger records.
pub(crate) fn ledger(_context: &Context<'_>, call: Call) -> Next {
    search(LedgerId(call.number("ledger")?), keys::MANAGED_LEDGERS, None)
}

fn search(ledger: LedgerId, prefix: &'static str, after: Option<String>) -> Next {
    let request = MetaRequest::Range { prefix: prefix.to_owned(), after, limit: PAGE };
    Step::meta(request, move |_, response| {
        let MetaResponse::Range { items, more } = response else {
            return Err(meta_error(prefix, response));
        };
        let found = items.iter().find_map(|(key, item)| match prefix {
            PAGES_PREFIX => log_of_page(key, &item.value, ledger),
            _ => ManagedRecord::lists(&item.value, ledger).then_some(key.as_str()),
        });
        if let Some(Key::ManagedLedger(topic)) = found.and_then(Key::parse) {
            return Ok(Step::Reply(json(&object!({ "topic": topic }))));
        }
        match items.into_iter().next_back().filter(|_| more) {
            Some((last, _)) => search(ledger, prefix, Some(last)),
            None if prefix != PAGES_PREFIX => search(ledger, PAGES_PREFIX, None),
            None => Err(ApiError::new(
                404,
                format!("no topic of this region has ledger {ledger}: it is deleted, or another region's"),
            )),
        }
    })
}
