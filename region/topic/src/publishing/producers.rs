//! The producers of a topic: names, access modes and epochs.
//!
//! **Invariants**
//! - I1  a name belongs to one producer at a time.
//! - I2  while a producer is exclusive it is the only one; waiters are served in order.
//! - I3  the topic epoch only grows; it is durable before its producer learns it (the caller stores it).

use crate::call::spec::ProducerSpec;
use crate::call::takeover::{Conflict, ConnSet};
use api::client::ProducerKey;
use api::event::ErrorCode;
use api::io::ConnId;
use api::request::AccessMode;
use api::stats::RateMeter;
use base::SmallMap;
use std::collections::VecDeque;

/// Producers ahead of a queued one whose connections are checked for it.
const PINGED_MAX: usize = 64;

/// A producer that may send.
#[derive(Debug)]
pub struct Producer {
    pub spec: ProducerSpec,
    pub messages: RateMeter,
    pub bytes: RateMeter,
    /// Rate of chunked messages; allocated at the first one.
    pub chunked: Option<Box<RateMeter>>,
    /// Per-producer rate limiter, if the tenant sets such a limit.
    pub limiter: Option<Box<tenancy::RateLimiter>>,
    /// Whether its last message had the storage class `object`.
    pub is_object: bool,
}

/// How a new producer that passed all checks is admitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Admission {
    /// It may send at once, after the `fenced` producers are closed. `epoch` is the topic's new epoch.
    Now { epoch: Option<u64>, fenced: Vec<ProducerKey> },
    /// It waits to become exclusive.
    Queued,
}

/// All producers of a topic.
#[derive(Debug, Default)]
pub struct Producers {
    by_key: SmallMap<ProducerKey, Box<Producer>>,
    by_name: SmallMap<String, ProducerKey>,
    exclusive: Option<ProducerKey>,
    waiting: VecDeque<ProducerSpec>,
    epoch: Option<u64>,
    /// A new epoch is no lower than this.
    floor: u64,
}

impl Producers {
    pub(crate) fn with_epoch(epoch: Option<u64>) -> Self {
        Self { epoch, ..Self::default() }
    }

    pub(crate) fn get(&mut self, key: ProducerKey) -> Option<&mut Producer> {
        self.by_key.get_mut(&key).map(Box::as_mut)
    }

    pub(crate) fn contains(&self, key: ProducerKey) -> bool {
        self.by_key.contains_key(&key)
    }

    pub fn len(&self) -> usize {
        self.by_key.len()
    }

    pub fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    pub(crate) fn epoch(&self) -> Option<u64> {
        self.epoch
    }

    pub(crate) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Whether a producer of this name is connected.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.by_name.contains_key(name)
    }

    /// Producers in name order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Producer> + '_ {
        self.by_name.values().filter_map(|key| self.by_key.get(key).map(Box::as_ref))
    }

    pub(crate) fn has_exclusive(&self) -> bool {
        self.exclusive.is_some()
    }

    /// The producers that wait for exclusive access.
    pub(crate) fn queued(&self) -> impl Iterator<Item = &ProducerSpec> + '_ {
        self.waiting.iter()
    }

    /// The producers of a connection, including waiting ones.
    pub fn keys_of(&self, conn: ConnId) -> Vec<ProducerKey> {
        let all = self.by_name.values().copied().chain(self.waiting.iter().map(|spec| spec.key));
        all.filter(|key| key.conn == conn).collect()
    }

    /// The connections of all active and waiting producers.
    fn holders(&self) -> impl Iterator<Item = ConnId> + '_ {
        self.by_name.values().map(|key| key.conn).chain(self.waiting.iter().map(|spec| spec.key.conn))
    }

    /// The connections to ping when a producer is queued. Keep-alive detects dead ones further back.
    pub(crate) fn holders_to_probe(&self) -> ConnSet {
        self.holders().take(PINGED_MAX).collect()
    }

    /// The connection of a different producer that holds the name of `spec`.
    fn name_holder(&self, spec: &ProducerSpec) -> Option<ConnId> {
        self.by_name.get(&spec.name).filter(|key| !self.replaces(spec, **key)).map(|key| key.conn)
    }

    /// Whether `spec` silently replaces `holder`: the same producer id and connection with a higher epoch means that the client
    /// recreated its producer.
    fn replaces(&self, spec: &ProducerSpec, holder: ProducerKey) -> bool {
        holder == spec.key && self.by_key.get(&holder).is_some_and(|old| spec.epoch > old.spec.epoch)
    }

    /// Checks a new producer without changing anything. Names must be unique only in Shared mode, since an exclusive producer is
    /// alone anyway.
    ///
    /// # Errors
    /// [`Conflict`] with the reason and the conflicting connections.
    pub(crate) fn check(&self, spec: &ProducerSpec) -> Result<Admission, Conflict> {
        let taken = |code, text: String| Err(Conflict { code, text, holders: self.holders().collect() });
        match spec.access {
            AccessMode::Shared => {
                if self.exclusive.is_some() || !self.waiting.is_empty() {
                    let text = "topic has an exclusive producer connected or waiting; wait until it is closed";
                    return taken(ErrorCode::ProducerBusy, text.to_owned());
                }
                if let Some(holder) = self.name_holder(spec) {
                    // I1
                    let text = format!("Producer with name '{}' is already connected to the topic", spec.name);
                    return Err(Conflict { code: ErrorCode::ProducerBusy, text, holders: ConnSet::from([holder]) });
                }
                Ok(Admission::Now { epoch: None, fenced: Vec::new() })
            }
            // I2
            AccessMode::Exclusive => {
                if !self.by_key.is_empty() || !self.waiting.is_empty() {
                    let text = "topic already has a producer; an exclusive one must be alone".to_owned();
                    return taken(ErrorCode::ProducerFenced, text);
                }
                Ok(Admission::Now { epoch: Some(self.exclusive_epoch(spec)?), fenced: Vec::new() })
            }
            AccessMode::ExclusiveWithFencing => {
                let epoch = self.exclusive_epoch(spec)?;
                Ok(Admission::Now { epoch: Some(epoch), fenced: self.by_name.values().copied().collect() })
            }
            AccessMode::WaitForExclusive => {
                if self.by_key.is_empty() && self.waiting.is_empty() {
                    return Ok(Admission::Now { epoch: Some(self.exclusive_epoch(spec)?), fenced: Vec::new() });
                }
                Ok(Admission::Queued)
            }
        }
    }

    /// The epoch of the next exclusive producer.
    pub(crate) fn next_epoch(&self) -> u64 {
        self.epoch.map_or(0, |epoch| epoch + 1).max(self.floor)
    }

    /// Keeps new epochs above all those issued by the previous primary region, because producers bring their epoch with them.
    pub(crate) fn raise_epoch_floor(&mut self, floor: u64) {
        self.floor = self.floor.max(floor);
    }

    fn exclusive_epoch(&self, spec: &ProducerSpec) -> Result<u64, Conflict> {
        match (spec.topic_epoch, self.epoch) {
            (Some(given), Some(current)) if given < current => {
                let text = format!("producer epoch {given} is older than the topic's epoch {current}");
                Err(Conflict { code: ErrorCode::ProducerFenced, text, holders: ConnSet::new() })
            }
            (Some(given), _) => Ok(given),
            (None, _) => Ok(self.next_epoch()),
        }
    }

    /// Adds a producer that passed `check`.
    pub(crate) fn add(&mut self, spec: ProducerSpec, epoch: Option<u64>) {
        assert!(epoch.is_none_or(|new| self.epoch.is_none_or(|old| new >= old)), "Producers I3: epoch only grows");
        if let Some(epoch) = epoch {
            self.epoch = Some(epoch);
            self.exclusive = Some(spec.key);
        }
        self.by_name.insert(spec.name.clone(), spec.key);
        let messages = RateMeter::new();
        let bytes = RateMeter::new();
        self.by_key.insert(
            spec.key,
            Box::new(Producer { spec, messages, bytes, chunked: None, limiter: None, is_object: false }),
        );
    }

    /// Queues a producer for exclusive access.
    pub(crate) fn enqueue(&mut self, spec: ProducerSpec) {
        self.waiting.push_back(spec);
    }

    /// Removes and returns all waiting producers.
    pub(crate) fn take_waiting(&mut self) -> Vec<ProducerSpec> {
        self.waiting.drain(..).collect()
    }

    /// Removes an active or waiting producer; returns whether it was active.
    pub(crate) fn remove(&mut self, key: ProducerKey) -> bool {
        self.waiting.retain(|spec| spec.key != key);
        let Some(old) = self.by_key.remove(&key) else { return false };
        if self.by_name.get(&old.spec.name) == Some(&key) {
            self.by_name.remove(&old.spec.name);
        }
        if self.exclusive == Some(key) {
            self.exclusive = None;
        }
        true
    }

    /// The next waiter that may become exclusive now.
    pub(crate) fn next_waiting(&mut self) -> Option<ProducerSpec> {
        if self.by_key.is_empty() { self.waiting.pop_front() } else { None }
    }

    /// Removes and returns all active producers.
    pub(crate) fn take_all(&mut self) -> Vec<ProducerKey> {
        let keys = self.by_name.values().copied().collect();
        self.by_key.clear();
        self.by_name.clear();
        self.exclusive = None;
        keys
    }
}
