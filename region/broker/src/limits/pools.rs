//! Rates that topics of any tenant have together: those of this node, and those of resource groups.
//!
//! **What**  A group is kept while one of its topics is loaded here, with this node's share of its rates.
//!
//! **Invariants**
//! - I1  of the topics that wait for a group's or the node's dispatch rate, the one that was served the longest ago wakes first.
//!
//! **Not here**  How shares are found (`tenancy::SharedRate`), sending to other nodes (`node`).

use crate::broker::Broker;
use base::{FixedMap, Mono, NodeId, Now, OwnerId};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{Directory, RateLimiter, SharedRate};
use wire::cluster::QuotaUse;

/// What stands before a group's name when nodes speak of its rates.
const PUBLISH: &str = "group/publish/";
const DISPATCH: &str = "group/dispatch/";
/// So many turns back topics are told apart, each by a nanosecond (I1).
const TURNS: u64 = 100_000;

#[derive(Debug)]
struct Group {
    publish: SharedRate,
    dispatch: SharedRate,
    topics: usize,
}

/// All such rates.
#[derive(Debug, Default)]
pub(crate) struct Pools {
    node_publish: Option<RateLimiter>,
    node_dispatch: Option<RateLimiter>,
    groups: BTreeMap<String, Group>,
    group_of: FixedMap<OwnerId, String>,
    /// Counts how often another topic than the one before was served.
    turn: u64,
    last_turns: FixedMap<OwnerId, u64>,
    beat_due: Mono,
}

impl Pools {
    /// A topic is attached to this group from now on, if the region has it; rates are those of the directory.
    pub(super) fn join(&mut self, now: Mono, slot: OwnerId, name: Option<&str>, directory: &Directory) {
        let defaults = directory.defaults();
        let rates = [defaults.node_publish_rate.rate(), defaults.node_dispatch_rate.rate()];
        for (limiter, rate) in [&mut self.node_publish, &mut self.node_dispatch].into_iter().zip(rates) {
            if rate.is_none() {
                *limiter = None;
            } else {
                limiter.get_or_insert_with(|| RateLimiter::new(now, rate)).reconfigure(now, rate);
            }
        }
        let Some((name, rates)) = name.and_then(|name| Some((name, directory.resource_group(name)?))) else {
            return self.leave(slot);
        };
        let fresh = || Group { publish: SharedRate::new(now), dispatch: SharedRate::new(now), topics: 0 };
        let group = self.groups.entry(name.to_owned()).or_insert_with(fresh);
        group.publish.reconfigure(now, rates.publish());
        group.dispatch.reconfigure(now, rates.dispatch());
        group.topics += 1;
        self.leave(slot); // Afterwards: a group keeps its debt when its only topic stays.
        self.group_of.insert(slot, name.to_owned());
    }

    pub(super) fn leave(&mut self, slot: OwnerId) {
        self.last_turns.remove(&slot);
        let Some(name) = self.group_of.remove(&slot) else { return };
        let Some(group) = self.groups.get_mut(&name) else { return };
        group.topics -= 1;
        if group.topics == 0 {
            self.groups.remove(&name);
        }
    }

    fn group(&mut self, slot: OwnerId) -> Option<&mut Group> {
        self.groups.get_mut(self.group_of.get(&slot)?)
    }

    /// Charges a publish; answers from when it may pass.
    pub(super) fn reserve_publish(&mut self, now: Mono, slot: OwnerId, messages: u32, bytes: u64) -> Mono {
        let node = self.node_publish.as_mut().map_or(now, |limiter| limiter.reserve(now, messages, bytes));
        self.group(slot).map_or(node, |group| node.max(group.publish.reserve(now, messages, bytes)))
    }

    pub(super) fn limits_dispatch(&self, slot: OwnerId) -> bool {
        self.node_dispatch.is_some() || self.group_of.contains_key(&slot)
    }

    pub(super) fn dispatch_blocked_until(&self, now: Mono, slot: OwnerId) -> Option<Mono> {
        let group = self.group_of.get(&slot).and_then(|name| self.groups.get(name));
        let node = self.node_dispatch.as_ref().map(|limiter| limiter.wait_until(now));
        let until = group.map(|group| group.dispatch.wait_until(now)).max(node).filter(|until| *until > now)?;
        let waited = self.last_turns.get(&slot).map_or(TURNS, |last| self.turn - last);
        Some(until + Duration::from_nanos(TURNS.saturating_sub(waited))) // I1
    }

    pub(super) fn charge_dispatch(&mut self, now: Mono, slot: OwnerId, messages: u32, bytes: u64) {
        if let Some(limiter) = &mut self.node_dispatch {
            limiter.charge(now, messages, bytes);
        }
        if let Some(group) = self.group(slot) {
            group.dispatch.reserve(now, messages, bytes);
        }
        if self.last_turns.get(&slot) != Some(&self.turn) {
            self.turn += 1;
            self.last_turns.insert(slot, self.turn);
        }
    }
}

impl Broker {
    /// When other nodes are to hear what this one uses of rates that they share.
    pub fn use_due(&self) -> Option<Mono> {
        let pools = &self.limits.pools;
        (!pools.groups.is_empty() && self.core.options.shared).then_some(pools.beat_due)
    }

    /// What to tell them.
    pub fn take_use(&mut self, now: Now) -> Vec<QuotaUse> {
        let pools = &mut self.limits.pools;
        pools.beat_due = now.mono + SharedRate::BEAT;
        let mut quotas = Vec::new();
        for (name, group) in &mut pools.groups {
            for (kind, rate) in [(PUBLISH, &mut group.publish), (DISPATCH, &mut group.dispatch)] {
                quotas.push(QuotaUse { name: format!("{kind}{name}"), used: rate.on_beat(now.mono) });
            }
        }
        quotas
    }

    /// Another node told.
    pub fn handle_use(&mut self, now: Now, from: NodeId, quotas: &[QuotaUse]) {
        let groups = &mut self.limits.pools.groups;
        for QuotaUse { name, used } in quotas {
            if let Some(group) = name.strip_prefix(PUBLISH).and_then(|name| groups.get_mut(name)) {
                group.publish.handle_use(now.mono, from, *used);
            } else if let Some(group) = name.strip_prefix(DISPATCH).and_then(|name| groups.get_mut(name)) {
                group.dispatch.handle_use(now.mono, from, *used);
            }
        }
    }
}
