//! The evicted topics of one shard: their summaries, and when each must be loaded again (ADR 0070).
//!
//! Topics are ordered by namespace and by the hash that selects their bundle, so that a bundle is a range.
//!
//! **Invariants**
//! - I1  a topic is listed only while this shard owns it and has not loaded it, so its summary is valid.
//! - I2  `due` has the time of every listed topic that has one, and no other.
//!
//! **Tests**  `topic_tests/eviction.rs`.

use crate::topics::idle::UnusedSince;
use base::{Domain, NamespaceName, RegionId, TopicName};
use context::BrokerContext;
use membership::BundleId;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;
use tenancy::accounts::{Charge, MemoryKind};
use tenancy::topic_hash;
use topic::summary::Summary;

/// Roughly the memory of a listed topic besides its name and subscriptions. B-tree nodes are about two thirds full.
const ENTRY_BYTES: usize = (size_of::<Key>() + size_of::<EvictedTopic>() + size_of::<(u64, Place)>()) * 3 / 2;
/// A [`Place`] must fit the cursor of a page.
const NAMESPACE_IDS: u32 = 1 << 23;
/// Topics of lost bundles that one step frees.
const FREED_PER_STEP: usize = 2_048;

/// The hash and the local name of a topic.
type Key = (u32, Box<str>);

/// A position in the order of the topics. Topics with the same hash share it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub namespace: u32,
    pub hash: u32,
}

#[derive(Debug)]
pub(crate) struct EvictedTopic {
    /// Its time also covers `unused`, and changes of the policies since it was stored.
    pub summary: Summary,
    /// Only with a policy for inactive topics or subscriptions.
    pub unused: Option<Box<UnusedSince>>,
}

/// The evicted topics of one namespace.
#[derive(Debug)]
pub(crate) struct NamespaceTopics {
    pub name: NamespaceName,
    topics: BTreeMap<Key, EvictedTopic>,
    bytes: usize,
    charge: Charge,
}

#[derive(Debug, Default)]
pub(crate) struct EvictedTopics {
    ids: BTreeMap<NamespaceName, u32>,
    namespaces: BTreeMap<u32, NamespaceTopics>,
    last_id: u32,
    /// Unix milliseconds (I2).
    due: BTreeSet<(u64, Place)>,
    len: usize,
    /// Bundles whose topics count as absent, until they are freed.
    dropped: Vec<BundleId>,
    pub(crate) reloads_total: u64,
}

fn key_of(name: &TopicName) -> Key {
    (topic_hash(name), name.local().into())
}

fn first_key(hash: u32) -> Key {
    (hash, Box::default())
}

fn bytes_of((_, local): &Key, topic: &EvictedTopic) -> usize {
    ENTRY_BYTES + local.len() + topic.summary.heap_bytes() + topic.unused.as_deref().map_or(0, UnusedSince::bytes)
}

impl NamespaceTopics {
    pub(crate) fn len(&self) -> usize {
        self.topics.len()
    }

    /// The topics from a hash on, each with its hash and its local name.
    pub(crate) fn from(&self, hash: u32) -> impl Iterator<Item = (u32, &str, &EvictedTopic)> {
        self.topics.range(first_key(hash)..).map(|((hash, local), topic)| (*hash, &**local, topic))
    }

    pub(crate) fn name_of(&self, local: &str) -> Option<TopicName> {
        TopicName::new(Domain::Persistent, self.name.clone(), local).ok()
    }

    fn due_at(&self, hash: u32, due_ms: u64) -> impl Iterator<Item = &str> {
        let same = self.from(hash).take_while(move |(own, ..)| *own == hash);
        same.filter(move |(.., topic)| topic.summary.due_ms == NonZeroU64::new(due_ms)).map(|(_, local, _)| local)
    }
}

impl EvictedTopics {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn namespace_count(&self) -> usize {
        self.namespaces.len()
    }

    /// The namespaces from an id on, each with its id.
    pub(crate) fn namespaces_from(&self, id: u32) -> impl Iterator<Item = (u32, &NamespaceTopics)> {
        self.namespaces.range(id..).map(|(id, topics)| (*id, topics))
    }

    /// All topics from a place on, each with its place, its namespace and its local name.
    pub(crate) fn topics_from(
        &self,
        from: Place,
    ) -> impl Iterator<Item = (Place, &NamespaceTopics, &str, &EvictedTopic)> {
        self.namespaces_from(from.namespace).flat_map(move |(id, namespace)| {
            let topics = namespace.from(if id == from.namespace { from.hash } else { 0 });
            topics.map(move |(hash, local, topic)| (Place { namespace: id, hash }, namespace, local, topic))
        })
    }

    pub(crate) fn namespace(&self, name: &NamespaceName) -> Option<&NamespaceTopics> {
        self.namespaces.get(self.ids.get(name)?)
    }

    pub(crate) fn get(&self, name: &TopicName) -> Option<&EvictedTopic> {
        let namespace = self.namespace(name.namespace()).filter(|_| name.is_persistent() && !self.is_dropped(name))?;
        namespace.topics.get(&key_of(name))
    }

    pub(crate) fn insert(&mut self, name: &TopicName, topic: EvictedTopic, core: &BrokerContext) {
        while self.is_dropped(name) {
            self.free_step();
        }
        self.remove(name);
        let id = self.id_for(name.namespace());
        let namespace = self.namespaces.entry(id).or_insert_with(|| NamespaceTopics {
            name: name.namespace().clone(),
            topics: BTreeMap::new(),
            bytes: 0,
            charge: core.accounts.of(name.tenant()).charge(MemoryKind::Topics, 0),
        });
        let key = key_of(name);
        if let Some(due_ms) = topic.summary.due_ms {
            self.due.insert((due_ms.get(), Place { namespace: id, hash: key.0 }));
        }
        namespace.bytes += bytes_of(&key, &topic);
        namespace.charge.set(namespace.bytes);
        namespace.topics.insert(key, topic);
        self.len += 1;
    }

    pub(crate) fn remove(&mut self, name: &TopicName) -> Option<EvictedTopic> {
        let id = *self.ids.get(name.namespace()).filter(|_| name.is_persistent())?;
        self.remove_key(id, &key_of(name)).filter(|_| !self.is_dropped(name))
    }

    /// Replaces the time at which a topic is loaded.
    pub(crate) fn set_due(&mut self, name: &TopicName, due_ms: u64, core: &BrokerContext) {
        if let Some(mut topic) = self.remove(name) {
            topic.summary.due_ms = NonZeroU64::new(due_ms.max(1));
            self.insert(name, topic, core);
        }
    }

    /// Called when a region has another replica of the topic than its summary says.
    pub(crate) fn remove_seal(&mut self, name: &TopicName, region: RegionId) {
        let namespace = self.ids.get(name.namespace()).and_then(|id| self.namespaces.get_mut(id));
        if let Some(topic) = namespace.and_then(|namespace| namespace.topics.get_mut(&key_of(name))) {
            topic.summary.remove_seal(region);
        }
    }

    /// Unix milliseconds.
    pub(crate) fn next_due_ms(&self) -> Option<u64> {
        self.due.first().map(|(due_ms, _)| *due_ms)
    }

    /// A topic whose time has come. The caller loads it, or sets another time.
    pub(crate) fn first_due(&self, now_ms: u64) -> Option<TopicName> {
        let (due_ms, place) = self.due.first().filter(|(due_ms, _)| *due_ms <= now_ms)?;
        let namespace = self.namespaces.get(&place.namespace)?;
        namespace.name_of(namespace.due_at(place.hash, *due_ms).next()?)
    }

    /// Takes the topics of a bundle off the list (I1). [`Self::free_step`] frees their memory.
    pub(crate) fn drop_bundle(&mut self, bundle: &BundleId) {
        if self.ids.contains_key(&bundle.0) {
            self.dropped.push(bundle.clone());
        }
    }

    pub(crate) fn has_dropped(&self) -> bool {
        !self.dropped.is_empty()
    }

    fn is_dropped(&self, name: &TopicName) -> bool {
        let contains =
            |(namespace, range): &BundleId| namespace == name.namespace() && range.contains(topic_hash(name));
        self.dropped.iter().any(contains)
    }

    pub(crate) fn free_step(&mut self) {
        for _ in 0..FREED_PER_STEP {
            let Some((name, range)) = self.dropped.last() else { return };
            let first = self.ids.get(name).and_then(|id| {
                let (key, _) = self.namespaces.get(id)?.topics.range(first_key(range.lower)..).next()?;
                range.contains(key.0).then(|| (*id, key.clone()))
            });
            match first {
                Some((id, key)) => drop(self.remove_key(id, &key)),
                None => drop(self.dropped.pop()),
            }
        }
    }

    fn remove_key(&mut self, id: u32, key: &Key) -> Option<EvictedTopic> {
        let namespace = self.namespaces.get_mut(&id)?;
        let topic = namespace.topics.remove(key)?;
        self.len -= 1;
        let hash = key.0;
        if let Some(due_ms) = topic.summary.due_ms.map(NonZeroU64::get)
            && namespace.due_at(hash, due_ms).next().is_none()
        {
            self.due.remove(&(due_ms, Place { namespace: id, hash })); // I2
        }
        namespace.bytes -= bytes_of(key, &topic);
        namespace.charge.set(namespace.bytes);
        if namespace.topics.is_empty() {
            self.ids.remove(&namespace.name);
            self.namespaces.remove(&id);
        }
        Some(topic)
    }

    fn id_for(&mut self, name: &NamespaceName) -> u32 {
        if let Some(id) = self.ids.get(name) {
            return *id;
        }
        loop {
            self.last_id = (self.last_id + 1) % NAMESPACE_IDS;
            if !self.namespaces.contains_key(&self.last_id) {
                self.ids.insert(name.clone(), self.last_id);
                return self.last_id;
            }
        }
    }
}
