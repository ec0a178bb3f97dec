//! Rate pools shared across namespaces: the rates of this node, of resource groups and of tenants.
//!
//! A group's or tenant's rates apply to all nodes together. Its pool holds this node's share, and exists while one of its topics
//! is loaded here.
//!
//! **Invariants**
//! - I1  of the topics waiting for a pool's or the node's dispatch rate, the least recently served wakes first.
//!
//! **Out of scope**  Computing shares (`tenancy::SharedRate`), reporting usage to other nodes (`reporting`).

use super::throttle_history::LimitScope;
use base::{FixedMap, Mono, NamespaceName, OwnerId, TenantName};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tenancy::{Directory, EffectiveRates, Rate, RateLimiter, SharedRate, Thousandths};

/// Topics served within this many turns are ordered by one nanosecond of delay per turn (I1).
const TURNS: u64 = 100_000;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PoolName {
    Group(String),
    Tenant(TenantName),
    /// Kept in `roles`.
    Role(TenantName, Arc<str>),
    /// The node's own rates, if it has several shards.
    Node,
    /// A namespace's rates on this node, if it has several shards.
    Namespace(NamespaceName),
}

impl PoolName {
    fn scope(&self) -> LimitScope {
        match self {
            Self::Node => LimitScope::Node,
            Self::Namespace(_) => LimitScope::Namespace,
            Self::Group(_) => LimitScope::Group,
            Self::Tenant(_) => LimitScope::Tenant,
            Self::Role(..) => LimitScope::Role,
        }
    }
}

#[derive(Debug)]
struct Pool {
    publish: SharedRate,
    dispatch: SharedRate,
    topics: usize,
    /// The last report was zero usage, so another zero need not be sent.
    is_idle: bool,
}

/// All rate pools of a node.
#[derive(Debug, Default)]
pub struct Pools {
    /// Whether the rates that apply per node are divided among its shards.
    pub is_sharded: bool,
    node_publish: Option<RateLimiter>,
    node_dispatch: Option<RateLimiter>,
    pools: BTreeMap<PoolName, Pool>,
    /// The pools of each topic that has any.
    pools_of: FixedMap<OwnerId, Box<[PoolName]>>,
    /// Incremented whenever a different topic is served.
    turn: u64,
    last_turns: FixedMap<OwnerId, u64>,
    heartbeat_due: Mono,
}

impl Pools {
    /// Sets a topic's rates. The rates of its group and of the node come from the directory.
    pub(super) fn join(
        &mut self,
        now: Mono,
        slot: OwnerId,
        namespace: &NamespaceName,
        rates: &EffectiveRates,
        directory: &Directory,
    ) {
        let defaults = directory.defaults();
        let of_node = [defaults.node_publish_rate.rate(), defaults.node_dispatch_rate.rate()];
        for (limiter, rate) in [&mut self.node_publish, &mut self.node_dispatch].into_iter().zip(of_node) {
            if rate.is_none() {
                *limiter = None;
            } else {
                limiter.get_or_insert_with(|| RateLimiter::new(now, rate)).reconfigure(now, rate);
            }
        }
        let mut names = Vec::new();
        if let Some((name, group)) =
            rates.resource_group.as_ref().and_then(|name| Some((name, directory.resource_group(name)?)))
        {
            names.push(self.enter(now, PoolName::Group(name.clone()), [group.publish(), group.dispatch()], 0));
        }
        if !rates.tenant_publish.is_none() || !rates.tenant_dispatch.is_none() {
            let both = [rates.tenant_publish, rates.tenant_dispatch];
            names.push(self.enter(now, PoolName::Tenant(namespace.tenant().clone()), both, rates.tenant_burst_s));
        }
        if self.is_sharded {
            let of_namespace = [rates.namespace_publish, rates.namespace_dispatch];
            for (name, both) in [(PoolName::Node, of_node), (PoolName::Namespace(namespace.clone()), of_namespace)] {
                if !both.iter().all(|rate| rate.is_none()) {
                    names.push(self.enter(now, name, both, 0));
                }
            }
        }
        self.leave(slot); // Leave last, so that a pool keeps its debt when its only topic stays.
        if !names.is_empty() {
            self.pools_of.insert(slot, names.into());
        }
    }

    fn enter(&mut self, now: Mono, name: PoolName, [publish, dispatch]: [Rate; 2], burst_s: u32) -> PoolName {
        let fresh =
            || Pool { publish: SharedRate::new(now), dispatch: SharedRate::new(now), topics: 0, is_idle: false };
        let pool = self.pools.entry(name.clone()).or_insert_with(fresh);
        pool.publish.set_burst(now, burst_s);
        pool.publish.reconfigure(now, publish);
        pool.dispatch.reconfigure(now, dispatch);
        pool.topics += 1;
        name
    }

    pub(super) fn leave(&mut self, slot: OwnerId) {
        self.last_turns.remove(&slot);
        for name in self.pools_of.remove(&slot).unwrap_or_default() {
            let Some(pool) = self.pools.get_mut(&name) else { continue };
            pool.topics -= 1;
            if pool.topics == 0 {
                self.pools.remove(&name);
            }
        }
    }

    /// Charges a publish; returns when it may proceed.
    pub(super) fn reserve_publish(&mut self, now: Mono, slot: OwnerId, messages: u32, bytes: u64) -> Mono {
        let mut pass_at = self.node_publish.as_mut().map_or(now, |limiter| limiter.reserve(now, messages, bytes));
        for name in self.pools_of.get(&slot).into_iter().flatten() {
            if let Some(pool) = self.pools.get_mut(name) {
                pass_at = pass_at.max(pool.publish.reserve(now, messages, bytes));
            }
        }
        pass_at
    }

    /// The end and scope of the longest wait among the topic's publish rates.
    pub(super) fn publish_wait(&self, now: Mono, slot: OwnerId) -> Option<(Mono, LimitScope)> {
        self.longest_wait(now, slot, self.node_publish.as_ref(), |pool| &pool.publish)
    }

    /// Like `publish_wait`, for dispatch rates.
    pub(super) fn dispatch_wait(&self, now: Mono, slot: OwnerId) -> Option<(Mono, LimitScope)> {
        self.longest_wait(now, slot, self.node_dispatch.as_ref(), |pool| &pool.dispatch)
    }

    fn longest_wait(
        &self,
        now: Mono,
        slot: OwnerId,
        of_node: Option<&RateLimiter>,
        rate: fn(&Pool) -> &SharedRate,
    ) -> Option<(Mono, LimitScope)> {
        let names = self.pools_of.get(&slot).into_iter().flatten();
        let pooled = names.filter_map(|name| Some((rate(self.pools.get(name)?).wait_until(now), name.scope())));
        let of_node = of_node.map(|limiter| (limiter.wait_until(now), LimitScope::Node));
        pooled.chain(of_node).max().filter(|(until, _)| *until > now)
    }

    /// The dispatch rate of the topic's resource group.
    pub(super) fn group_dispatch(&mut self, slot: OwnerId) -> Option<&mut SharedRate> {
        let name = self.pools_of.get(&slot)?.iter().find(|name| matches!(name, PoolName::Group(_)))?;
        Some(&mut self.pools.get_mut(name)?.dispatch)
    }

    pub(super) fn limits_dispatch(&self, slot: OwnerId) -> bool {
        self.node_dispatch.is_some() || self.pools_of.contains_key(&slot)
    }

    pub(super) fn dispatch_blocked_until(&self, now: Mono, slot: OwnerId) -> Option<Mono> {
        let (until, _) = self.dispatch_wait(now, slot)?;
        let waited = self.last_turns.get(&slot).map_or(TURNS, |last| self.turn - last);
        Some(until + Duration::from_nanos(TURNS.saturating_sub(waited))) // I1
    }

    pub(super) fn charge_dispatch(&mut self, now: Mono, slot: OwnerId, messages: u32, bytes: u64) {
        if let Some(limiter) = &mut self.node_dispatch {
            limiter.charge(now, messages, bytes);
        }
        for name in self.pools_of.get(&slot).into_iter().flatten() {
            if let Some(pool) = self.pools.get_mut(name) {
                pool.dispatch.reserve(now, messages, bytes);
            }
        }
        if self.last_turns.get(&slot) != Some(&self.turn) {
            self.turn += 1;
            self.last_turns.insert(slot, self.turn);
        }
    }

    pub(super) fn used_by(&self, tenant: &TenantName) -> [[u64; 2]; 2] {
        let pool = self.pools.get(&PoolName::Tenant(tenant.clone()));
        pool.map(|pool| [pool.publish.used(), pool.dispatch.used()]).unwrap_or_default()
    }

    pub fn next_heartbeat(&self) -> Option<Mono> {
        (!self.pools.is_empty()).then_some(self.heartbeat_due)
    }

    /// Each pool's publish and dispatch usage, if a heartbeat is due.
    pub fn take_usage(&mut self, now: Mono) -> Vec<(PoolName, [Thousandths; 2])> {
        if now < self.heartbeat_due {
            return Vec::new();
        }
        self.heartbeat_due = now + SharedRate::REPORT_INTERVAL;
        let mut used = Vec::new();
        for (name, pool) in &mut self.pools {
            let both = [pool.publish.take_report(now), pool.dispatch.take_report(now)];
            let is_quiet = both == [[0; 2]; 2];
            if !(std::mem::replace(&mut pool.is_idle, is_quiet) && is_quiet) {
                used.push((name.clone(), both));
            }
        }
        used
    }

    /// The publish and dispatch rates of a pool that exists on this node.
    pub fn rates(&mut self, name: &PoolName) -> Option<[&mut SharedRate; 2]> {
        self.pools.get_mut(name).map(|pool| [&mut pool.publish, &mut pool.dispatch])
    }
}
