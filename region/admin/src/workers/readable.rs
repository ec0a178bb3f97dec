//! Tells a worker which topics the caller of a relayed request may consume.
//!
//! **Invariants**
//! - I1  `tenancy::authorize` decides about each topic, with all principals and roles of the original request.
//! - I2  a denial does not depend on whether the topic exists.

use crate::handler::call::{Call, Identity};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{exists, is_partition, not_found, require_persistent, when_visible};
use crate::http::response::{ApiError, json};
use auth::{AuthMethod, InternalIdentity, Principal};
use base::{Domain, NamespaceName, TenantName, TopicName};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeSet;
use tenancy::{Denied, Object, Operation, authorize};

const PAGE_MAX: usize = 10_000;
/// Names read per step, and authorization checks per batch before yielding.
const STEP_NAMES: usize = 100;
const BATCH_CHECKS: usize = 500;

/// The fields of a principal that authorization reads.
type Roles = (String, BTreeSet<String>, Option<Box<InternalIdentity>>);

/// It needs no signature, because a worker is a super user.
pub(super) fn encode_caller(identity: &Identity) -> String {
    let roles = |one: &Principal| json!([one.role, one.other_roles, one.internal]);
    json!([roles(&identity.principal), identity.original.as_ref().map(roles)]).to_string()
}

fn decode_caller(text: &str) -> Result<Identity, ApiError> {
    let (own, original): (Roles, Option<Roles>) = serde_json::from_str(text)
        .map_err(|_| ApiError::new(400, "caller is invalid: pass that of the relayed request unchanged"))?;
    let principal = |(role, other_roles, internal): Roles| Principal {
        other_roles,
        internal,
        ..Principal::new(&role, AuthMethod::Token)
    };
    Ok(Identity { principal: principal(own), original: original.map(principal) })
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Query {
    /// `None`: the worker itself.
    caller: Option<String>,
    topic: Option<TopicName>,
    tenant: Option<TenantName>,
    namespace: Option<NamespaceName>,
    after: Option<TopicName>,
    limit: Option<usize>,
    /// List namespaces instead of topics.
    namespaces: bool,
}

pub(crate) fn check(context: &Context<'_>, call: Call) -> Next {
    let query: Query = crate::handler::call::read(call.json()?, "query")?;
    let caller = query.caller.as_deref().map(decode_caller).transpose()?.or(call.identity);
    let caller = caller.ok_or_else(|| ApiError::new(401, "the request has no caller: authenticate first"))?;
    if let Some(topic) = query.topic {
        may_read(context, &caller, &topic).map_err(|denied| ApiError::new(403, denied.to_string()))?; // I2
        require_persistent(&topic)?;
        return when_visible(context, topic.clone(), move |context| describe(context, &topic));
    }
    let first = query.after.as_ref().map(TopicName::namespace).or(query.namespace.as_ref());
    let namespace = first.or_else(|| context.directory().namespace_after(None)).cloned();
    Listing { caller, query, namespace, topics: Vec::new(), namespaces: Vec::new() }.advance(context)
}

/// The caller and the denial, if this is a request that [`check`] would deny.
pub(crate) fn denial(context: &Context<'_>, call: &Call) -> Option<(Identity, Denied)> {
    let body = call.pattern.ends_with("worker/readable").then_some(&call.body)?;
    let query: Query = serde_json::from_slice(body).ok()?;
    let caller = decode_caller(&query.caller?).ok()?;
    let denied = may_read(context, &caller, &query.topic?).err()?;
    Some((caller, denied))
}

fn decide(context: &Context<'_>, caller: &Identity, operation: Operation, on: Object<'_>) -> Result<(), Denied> {
    authorize(context.directory(), Some(caller.caller()), &context.core.authorization, operation, on) // I1
}

fn may_read(context: &Context<'_>, caller: &Identity, topic: &TopicName) -> Result<(), Denied> {
    decide(context, caller, Operation::ReadMessages, Object::Topic(topic))
}

fn describe(context: &Context<'_>, topic: &TopicName) -> Next {
    let tenant = context.directory().tenant(topic.tenant()).filter(|_| exists(context, topic) && !topic.is_system());
    let tenant = tenant.ok_or_else(|| not_found(topic))?;
    if tenant.is_suspended() {
        let name = topic.tenant();
        return Err(ApiError::new(
            403,
            format!("tenant {name} is suspended: run `meridian admin tenants resume {name}`"),
        ));
    }
    let partitioned = context.directory().partitioned(topic);
    let incarnation = partitioned.map_or_else(|| context.directory().incarnation(topic), |record| record.created_ms);
    Ok(Step::Reply(json(&json!({
        "incarnation": incarnation.unwrap_or(0).to_string(),
        "name": topic,
        "partitions": partitioned.map_or(0, |record| record.partitions),
        "limits": {
            "memoryBytes": tenant.max_sql_memory_bytes,
            "seconds": tenant.max_sql_seconds,
            "queries": tenant.max_sql_queries,
        },
        "tenantCreatedMs": tenant.created_ms.unwrap_or(0),
    }))))
}

struct Listing {
    caller: Identity,
    query: Query,
    /// The listing continues here, after `query.after`; `None` at the end.
    namespace: Option<NamespaceName>,
    /// With their numbers of partitions.
    topics: Vec<(TopicName, u32)>,
    namespaces: Vec<NamespaceName>,
}

impl Listing {
    fn advance(mut self, context: &Context<'_>) -> Next {
        let limit = self.query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
        let mut checks = 0;
        while checks < BATCH_CHECKS {
            let Some(namespace) = self.namespace.take().filter(|_| self.topics.len() <= limit) else {
                return self.respond(limit);
            };
            checks += (1 + self.step(context, &namespace)) * self.caller.caller().roles().count();
            self.namespace = match (&self.query.after, &self.query.namespace) {
                (Some(_), _) => Some(namespace),
                (None, Some(_)) => None,
                (None, None) => context.directory().namespace_after(Some(&namespace)).cloned(),
            };
        }
        Step::queue(move |context| self.advance(context))
    }

    /// Returns the number of names read. `query.after` stays set if the namespace has more.
    fn step(&mut self, context: &Context<'_>, namespace: &NamespaceName) -> usize {
        let directory = context.directory();
        let after = self.query.after.take();
        // Any grant on any topic allows reading the registry, so the topics of other teams are not scanned.
        let has_grant = || decide(context, &self.caller, Operation::ReadRegistry, Object::Namespace(namespace)).is_ok();
        if self.query.tenant.as_ref().is_some_and(|tenant| tenant != namespace.tenant()) || !has_grant() {
            return 0;
        }
        let after = after.as_ref().map(TopicName::local);
        let mut names = directory.partitioned_of(namespace, Domain::Persistent, after, STEP_NAMES);
        let single = directory.topics_of(namespace, Domain::Persistent, after, STEP_NAMES);
        names.extend(single.into_iter().map(|name| (name, 0)));
        names.sort_by(|a, b| a.0.local().cmp(b.0.local()));
        names.truncate(STEP_NAMES);
        let count = names.len();
        let last = names.get(STEP_NAMES - 1).map(|(name, _)| name.clone());
        names.retain(|(name, _)| {
            !name.is_system() && !is_partition(context, name) && may_read(context, &self.caller, name).is_ok()
        });
        if self.query.namespaces && !names.is_empty() {
            self.namespaces.push(namespace.clone());
        } else {
            self.topics.extend(names);
            self.query.after = last;
        }
        count
    }

    fn respond(self, limit: usize) -> Next {
        Step::report(move |_| {
            if self.query.namespaces {
                return serde_json::to_vec(&json!({ "namespaces": self.namespaces }));
            }
            let page = self.topics.iter().take(limit);
            let topics: Vec<_> =
                page.map(|(name, partitions)| json!({ "name": name, "partitions": partitions })).collect();
            serde_json::to_vec(&json!({ "topics": topics, "hasMore": self.topics.len() > limit }))
        })
    }
}
