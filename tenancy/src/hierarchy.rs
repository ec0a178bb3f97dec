//! Hierarchical rate limits: a topic's traffic counts against the topic, its namespace and its tenant.
//!
//! One tree per kind of traffic (publish, dispatch or geo-replication). Topics share their namespace's limiter, and namespaces
//! their tenant's. A charge applies at all three levels; the wait is the longest of them.
//!
//! **Invariants**
//! - I1  a shared limiter lives exactly as long as a topic below it is open.
//! - I2  an id of a closed topic is never mistaken for that of a later one.
//!
//! **Out of scope**  Sharing between trees: if several shards each hold a tree, their creator divides the rates.

use crate::effective::EffectiveRates;
use crate::limiter::{Burst, RateLimiter};
use crate::rates::Rate;
use base::{Mono, NamespaceName, TenantName, TopicName};
use std::collections::BTreeMap;

/// The rates along a topic's path.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PathRates {
    pub tenant: Rate,
    pub namespace: Rate,
    pub topic: Rate,
}

impl PathRates {
    /// Whether nothing is limited.
    pub fn is_unlimited(&self) -> bool {
        [self.tenant, self.namespace, self.topic].into_iter().all(|rate| rate.is_none())
    }
}

impl EffectiveRates {
    /// The limits on publishing to the topic.
    pub fn publish_path(&self) -> PathRates {
        PathRates { tenant: self.tenant_publish, namespace: self.namespace_publish, topic: self.topic_publish }
    }

    /// The limits on dispatching from the topic.
    pub fn dispatch_path(&self) -> PathRates {
        let topic = self.topic_dispatch.rate();
        PathRates { tenant: self.tenant_dispatch, namespace: self.namespace_dispatch, topic }
    }

    /// The limits on replicating the topic to one other region.
    pub fn replication_path(&self) -> PathRates {
        let topic = self.replicator_dispatch.rate();
        PathRates { tenant: self.tenant_replication, namespace: self.namespace_replication, topic }
    }
}

/// A level of the tree, for reporting which limit is throttling.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LimitLevel {
    Tenant,
    Namespace,
    Topic,
}

/// Handle of an open topic in the tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitId {
    slot: u32,
    /// Distinguishes successive users of the slot (I2).
    generation: u64,
    /// Its path omits the namespace and the tenant.
    is_topic_only: bool,
}

impl LimitId {
    /// A handle that charges and waits for only the topic's own rate.
    #[must_use]
    pub fn topic_only(self) -> Self {
        Self { is_topic_only: true, ..self }
    }
}

/// A node that several topics share.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SharedKey {
    Tenant(TenantName),
    Namespace(NamespaceName),
}

#[derive(Debug)]
struct Node {
    limiter: RateLimiter,
    level: LimitLevel,
    parent: Option<u32>,
    /// Number of children; for a topic, 1 while it is open.
    ref_count: u32,
    generation: u64,
    key: Option<SharedKey>,
}

/// The tree of limits for one kind of traffic.
#[derive(Debug, Default)]
pub struct HierarchicalLimit {
    nodes: Vec<Option<Node>>,
    free: Vec<u32>,
    shared: BTreeMap<SharedKey, u32>,
    generations: u64,
}

impl HierarchicalLimit {
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds `topic` below its namespace and tenant, and sets all three rates to `rates`.
    pub fn open(&mut self, now: Mono, topic: &TopicName, rates: PathRates) -> LimitId {
        let tenant = self.share(now, SharedKey::Tenant(topic.tenant().clone()), LimitLevel::Tenant, None);
        let namespace = SharedKey::Namespace(topic.namespace().clone());
        let namespace = self.share(now, namespace, LimitLevel::Namespace, Some(tenant));
        self.node_mut(namespace).ref_count += 1;
        let slot = self.insert(now, LimitLevel::Topic, Some(namespace), None);
        let node = self.node_mut(slot);
        node.ref_count = 1;
        let id = LimitId { slot, generation: node.generation, is_topic_only: false };
        self.reconfigure(now, id, rates);
        id
    }

    /// Removes the topic, and any shared node left without children (I1). A closed id is ignored.
    pub fn close(&mut self, id: LimitId) {
        if !self.is_open(id) {
            return;
        }
        let mut next = Some(id.slot);
        while let Some(slot) = next {
            let node = self.node_mut(slot);
            assert!(node.ref_count > 0, "HierarchicalLimit I1: a node in the tree has users");
            node.ref_count -= 1;
            if node.ref_count > 0 {
                return;
            }
            next = node.parent;
            self.remove(slot);
        }
    }

    /// Sets the rates along the topic's path from this instant on; those of namespace and tenant for all their topics.
    pub fn reconfigure(&mut self, now: Mono, id: LimitId, rates: PathRates) {
        for slot in self.path(id) {
            let node = self.node_mut(slot);
            let rate = match node.level {
                LimitLevel::Tenant => rates.tenant,
                LimitLevel::Namespace => rates.namespace,
                LimitLevel::Topic => rates.topic,
            };
            node.limiter.reconfigure(now, rate);
        }
    }

    /// Charges all three levels; returns the instant until which the caller must wait, or `now`.
    pub fn charge(&mut self, now: Mono, id: LimitId, messages: u32, bytes: u64) -> Mono {
        let mut until = now;
        for slot in self.path(id) {
            until = until.max(self.node_mut(slot).limiter.charge(now, messages, bytes));
        }
        until
    }

    /// Charges all three levels, and returns the instant from which the charged traffic may pass. Topics that share a level are
    /// served in call order, and the shared rate is exact from the first message on.
    pub fn reserve(&mut self, now: Mono, id: LimitId, messages: u32, bytes: u64) -> Mono {
        let mut pass_at = now;
        for slot in self.path(id) {
            pass_at = pass_at.max(self.node_mut(slot).limiter.reserve(now, messages, bytes));
        }
        pass_at
    }

    /// The instant until which the caller must wait, and the level with the longest wait; `None` if not throttled.
    pub fn waits_for(&self, now: Mono, id: LimitId) -> Option<(Mono, LimitLevel)> {
        let waits = self.path(id).map(|slot| {
            let node = self.node(slot);
            (node.limiter.wait_until(now), node.level)
        });
        waits.filter(|(until, _)| *until > now).max_by_key(|(until, _)| *until)
    }

    /// How much to take at once so that no level is overrun (see [`RateLimiter::burst`]).
    pub fn burst(&self, id: LimitId) -> Burst {
        let least = |a: Option<u64>, b: Option<u64>| a.into_iter().chain(b).min();
        self.path(id).fold(Burst::default(), |burst, slot| {
            let own = self.node(slot).limiter.burst();
            Burst { messages: least(burst.messages, own.messages), bytes: least(burst.bytes, own.bytes) }
        })
    }

    /// Nodes in the tree, of all levels.
    pub fn node_count(&self) -> usize {
        self.nodes.len() - self.free.len()
    }

    fn is_open(&self, id: LimitId) -> bool {
        let node = self.nodes.get(id.slot as usize).and_then(Option::as_ref);
        node.is_some_and(|node| node.generation == id.generation)
    }

    /// Topic, namespace, tenant; nothing for a closed id.
    fn path(&self, id: LimitId) -> impl Iterator<Item = u32> + use<> {
        let first = self.is_open(id).then_some(id.slot);
        let second = first.filter(|_| !id.is_topic_only).and_then(|slot| self.node(slot).parent);
        let third = second.and_then(|slot| self.node(slot).parent);
        [first, second, third].into_iter().flatten()
    }

    /// The shared node of `key`, made when it is missing. A new one counts as a user of its parent.
    fn share(&mut self, now: Mono, key: SharedKey, level: LimitLevel, parent: Option<u32>) -> u32 {
        if let Some(slot) = self.shared.get(&key) {
            return *slot;
        }
        if let Some(parent) = parent {
            self.node_mut(parent).ref_count += 1;
        }
        let slot = self.insert(now, level, parent, Some(key.clone()));
        self.shared.insert(key, slot);
        slot
    }

    fn insert(&mut self, now: Mono, level: LimitLevel, parent: Option<u32>, key: Option<SharedKey>) -> u32 {
        self.generations += 1;
        let limiter = RateLimiter::new(now, Rate::NONE);
        let node = Some(Node { limiter, level, parent, ref_count: 0, generation: self.generations, key });
        if let Some(slot) = self.free.pop() {
            self.nodes[slot as usize] = node;
            return slot;
        }
        self.nodes.push(node);
        u32::try_from(self.nodes.len() - 1).expect("HierarchicalLimit: fewer than 2^32 open topics")
    }

    fn remove(&mut self, slot: u32) {
        let node = self.nodes[slot as usize].take();
        if let Some(key) = node.and_then(|node| node.key) {
            self.shared.remove(&key);
        }
        self.free.push(slot);
    }

    fn node(&self, slot: u32) -> &Node {
        self.nodes[slot as usize].as_ref().expect("HierarchicalLimit I1: a parent lives as long as its children")
    }

    fn node_mut(&mut self, slot: u32) -> &mut Node {
        self.nodes[slot as usize].as_mut().expect("HierarchicalLimit I1: a parent lives as long as its children")
    }
}
