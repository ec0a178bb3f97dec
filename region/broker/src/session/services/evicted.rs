//! The services that have stopped because they were idle: what their surveys show, and when each must run again (ADR 0075).
//!
//! **Invariants**
//! - I1  an entry counts only while this shard has owned the state topic, and this region has been the primary, since the eviction.
//! - I2  a service that is loaded again soon after its eviction stays twice as long the next time, so none is loaded in a loop.
//!
//! **Tests**  `tests/services/eviction.rs`.

use super::placement::check_namespace;
use crate::session::env::SessionEnv;
use api::hosted::{NamespaceRegions, ServiceId};
use api::io::{BrokerEffect, ClientEffect, ConnId};
use base::{Domain, Mono, NamespaceName, TopicName};
use context::BrokerContext;
use membership::Owner;
use serde_json::{Value, json};
use service::{AdminRequest, IdleState, Kind};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;
use tenancy::accounts::{Charge, MemoryKind};
use tenancy::{BacklogPolicy, BacklogQuota};

/// How long a service has no client before it may be evicted: at first, and at most (I2).
pub(super) const IDLE_TIME_MIN: Duration = Duration::from_secs(1);
const IDLE_TIME_MAX: Duration = Duration::from_secs(600);
/// A service runs at least this often, because it does not learn of every change to the subscriptions of its queues.
const EVICTED_TIME_MAX: Duration = Duration::from_secs(24 * 3600);
/// Entries whose owner one check verifies (I1).
const VERIFIED_PER_CHECK: usize = 128;
/// Roughly the memory of an entry, with its gauges.
const ENTRY_BYTES: usize = 2 << 10;
const GROUP_BYTES: usize = 48;

/// What must stay the same for I1.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Placement {
    epoch: u64,
    regions: NamespaceRegions,
}

impl Placement {
    /// `None` unless this shard owns the state topic.
    pub(super) fn of(topic: &TopicName, core: &BrokerContext) -> Option<Self> {
        let Owner::Local { epoch, .. } = core.owner_of(topic) else { return None };
        Some(Self { epoch, regions: super::hosts::regions_of(topic.namespace(), core) })
    }
}

struct EvictedService {
    /// The session of its last host.
    conn: ConnId,
    topic: TopicName,
    placement: Placement,
    state: IdleState,
    since: Mono,
    /// `None` once it is to be loaded.
    load_at: Option<Mono>,
    idle_time: Duration,
    _charge: Charge,
}

/// What the next host of an evicted service starts with.
pub(super) struct Resumption {
    pub memo: Arc<[u8]>,
    pub idle_time: Duration,
}

#[derive(Default)]
pub(super) struct EvictedServices {
    by_service: BTreeMap<ServiceId, EvictedService>,
    timers: BTreeSet<(Mono, ServiceId)>,
    /// The last entry that was verified.
    verified: Option<ServiceId>,
}

impl EvictedService {
    /// I1
    fn is_valid(&self, env: &SessionEnv<'_>) -> bool {
        let core = &*env.router.core;
        Placement::of(&self.topic, core).as_ref() == Some(&self.placement)
            && core.directory.has_topic(&self.topic)
            && check_namespace(self.topic.namespace(), env).is_ok()
            && policies_allow_eviction(self.topic.namespace(), &self.state, core)
    }
}

/// False if the service's consumers must stay connected, or a policy would change its backlogs.
pub(super) fn policies_allow_eviction(namespace: &NamespaceName, state: &IdleState, core: &BrokerContext) -> bool {
    let directory = &core.directory;
    let any_topic = TopicName::new(Domain::Persistent, namespace.clone(), "queue").ok();
    let Some(policies) = any_topic.and_then(|topic| directory.effective(&topic)) else { return false };
    let deletes_unused =
        policies.storage.subscription_expiration_minutes.is_some() || policies.inactive_topics.delete_while_inactive;
    let evicts =
        |quota: BacklogQuota| quota.policy == BacklogPolicy::ConsumerBacklogEviction && quota.limit_s.is_some();
    let expires = policies.storage.message_ttl_s.is_some() || evicts(policies.backlog_by_age);
    let has_backlog = state.groups.iter().any(|(lag, _)| *lag > 0);
    !(deletes_unused || directory.has_topic_policies(namespace) || (expires && has_backlog))
}

impl EvictedServices {
    pub(super) fn len(&self) -> usize {
        self.by_service.len()
    }

    pub(super) fn insert(
        &mut self,
        service: ServiceId,
        (conn, topic): (ConnId, TopicName),
        (placement, state): (Placement, IdleState),
        idle_time: Duration,
        env: &SessionEnv<'_>,
    ) {
        let since = env.now.mono;
        let load_at = state.until.unwrap_or(Mono(u64::MAX)).min(since + EVICTED_TIME_MAX);
        let groups: usize = state.groups.iter().map(|(_, item)| GROUP_BYTES + item.len()).sum();
        let bytes = ENTRY_BYTES + groups + state.memo.as_ref().map_or(0, |memo| memo.len());
        let kind = match service.kind {
            Kind::Mqtt => MemoryKind::Mqtt,
            Kind::Amqp => MemoryKind::Amqp,
        };
        let _charge = env.router.core.accounts.of(topic.tenant()).charge(kind, bytes);
        self.timers.insert((load_at, service.clone()));
        let entry = EvictedService { conn, topic, placement, state, since, load_at: Some(load_at), idle_time, _charge };
        self.by_service.insert(service, entry);
    }

    /// Called when a host of the service starts.
    pub(super) fn take(&mut self, service: &ServiceId, env: &SessionEnv<'_>) -> Option<Resumption> {
        self.wake(service);
        let entry = self.by_service.remove(service).filter(|entry| entry.is_valid(env))?;
        let is_soon = env.now.mono.since(entry.since) < IDLE_TIME_MAX;
        let idle_time = if is_soon { (2 * entry.idle_time).min(IDLE_TIME_MAX) } else { IDLE_TIME_MIN }; // I2
        Some(Resumption { memo: entry.state.memo.unwrap_or_default(), idle_time })
    }

    /// Marks a service as one to be loaded. False unless it was evicted, and was not marked before.
    pub(super) fn wake(&mut self, service: &ServiceId) -> bool {
        let load_at = self.by_service.get_mut(service).and_then(|entry| entry.load_at.take());
        load_at.is_some_and(|at| self.timers.remove(&(at, service.clone())))
    }

    /// The same for all services of a namespace. Returns those that it has marked.
    pub(super) fn wake_namespace(&mut self, namespace: &NamespaceName) -> Vec<ServiceId> {
        let all = Kind::ALL.into_iter().map(|kind| ServiceId { namespace: namespace.clone(), kind });
        all.filter(|service| self.wake(service)).collect()
    }

    /// Returns the services that are no longer left alone: their time has come, or their entries are dropped (I1).
    pub(super) fn check(&mut self, env: &mut SessionEnv<'_>) -> Vec<ServiceId> {
        let due = self.timers.iter().take_while(|(at, _)| *at <= env.now.mono).take(VERIFIED_PER_CHECK);
        let mut woken: Vec<ServiceId> = due.map(|(_, service)| service.clone()).collect();

        let from = self.verified.take().map_or(Bound::Unbounded, Bound::Excluded);
        let next: Vec<_> = self.by_service.range((from, Bound::Unbounded)).take(VERIFIED_PER_CHECK).collect();
        self.verified = next.get(VERIFIED_PER_CHECK - 1).map(|(service, _)| (*service).clone());
        let invalid = next.into_iter().filter(|(_, entry)| !entry.is_valid(env));
        let invalid: Vec<ServiceId> = invalid.map(|(service, _)| service.clone()).collect();

        woken.extend(invalid.iter().cloned());
        woken.iter().for_each(|service| _ = self.wake(service));
        for service in invalid {
            let Some(entry) = self.by_service.remove(&service) else { continue };
            let forget = ClientEffect::ForgetHost { conn: entry.conn, service: Box::new(service) };
            env.router.out.effect(BrokerEffect::Client(forget));
        }
        woken
    }

    /// The response to a survey of all groups, unless it needs the service itself.
    pub(super) fn respond(&self, service: &ServiceId, request: &AdminRequest, env: &SessionEnv<'_>) -> Option<Value> {
        let entry = self.by_service.get(service).filter(|entry| entry.load_at.is_some() && entry.is_valid(env))?;
        let limit: usize = request.query.get("limit").filter(|_| is_survey(request))?.parse().ok()?;
        let shows_idle = !entry.state.hides_idle_groups || request.query.contains_key("idle");
        let groups = entry.state.groups.iter().filter(|(lag, _)| shows_idle || *lag > 0);
        let mut items: Vec<Value> = groups.filter_map(|(_, item)| serde_json::from_str(item).ok()).collect();
        if let Some(after) = request.query.get("after").filter(|_| service.kind == Kind::Amqp) {
            items.retain(|item| item["name"].as_str() > Some(after.as_str()));
            items.sort_by(|one, other| one["name"].as_str().cmp(&other["name"].as_str()));
        }
        let has_more = items.len() > limit;
        items.truncate(limit);
        Some(json!({ "items": items, "hasMore": has_more }))
    }
}

/// Whether a request is that of a scrape, or of a list of all groups. It does not count as use.
pub(super) fn is_survey(request: &AdminRequest) -> bool {
    let is_unfiltered = request.query.keys().all(|name| ["limit", "idle", "after"].contains(&name.as_str()));
    request.path == ["lag"] && !request.is_delete && is_unfiltered
}
