//! Per-node writer of usage totals: commits the usage of many topics in one transaction.
//!
//! **Invariants**
//! - I1  at most one transaction is in flight. One with an unknown outcome is resent unchanged. Each overwrites the node's own
//!   key,
//!   so finding its token there proves that it committed, and finding anything else proves that it never will.
//! - I2  unless it is urgent, a topic is written [`WRITE_DELAY`] after it changed, with a [`PAUSE`] between transactions.
//!
//! **Out of scope**  Computing a topic's update (`mark`), collecting updates from topics (`flush`).

use super::mark::{LogSummary, MarkUpdate, PendingUsage, UpdateOutcome};
use crate::summary::Summary;
use api::usage::Usage;
use base::{Mono, NamespaceName, Now, OwnerId, TenantName, TopicName};
use bytes::Bytes;
use context::BrokerContext;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::keys;

const WRITE_DELAY: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(100);
/// Maximum topics and namespaces per transaction; each needs up to three conditions.
const TXN_ITEMS_MAX: usize = 256;
/// Retry delay after a transaction was rejected or its outcome is unknown.
pub const RETRY_AFTER: Duration = Duration::from_secs(1);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// A topic or namespace with unwritten usage.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DirtyItem {
    Topic(OwnerId),
    /// Usage that no topic's mark covers.
    Namespace(Box<NamespaceName>),
}

/// The final usage state of a topic that is no longer loaded.
#[derive(Debug)]
pub struct UnloadedTopic {
    pub name: TopicName,
    pub pending: PendingUsage,
    pub log: LogSummary,
    /// Of an evicted topic, until it is stored.
    pub summary: Option<Box<Summary>>,
}

impl UnloadedTopic {
    /// `None` if the mark is up to date.
    pub fn next_update(&self) -> Option<MarkUpdate> {
        match &self.summary {
            Some(summary) => Some(MarkUpdate { summary: Some(summary.clone()), ..self.pending.update(&self.log) }),
            None => self.pending.next_update(&self.log),
        }
    }
}

#[derive(Debug)]
struct UsageTxn {
    request: MetaRequest,
    /// Unique value written to the node's key (I1).
    token: Bytes,
    totals: Vec<(NamespaceName, Usage)>,
    updates: Vec<(OwnerId, MarkUpdate)>,
    unmarked: Vec<(NamespaceName, Usage)>,
    /// Resend deadline.
    due: Mono,
}

/// Writes one node's usage to the metadata store.
#[derive(Debug)]
pub struct Accountant {
    /// Distinguishes this process from earlier ones.
    incarnation: u64,
    /// Sequence number of the last request.
    seq: u64,
    /// Version of the node's key.
    version: Option<u64>,
    /// This node's records, where they are newer than in the `UsageView`.
    own_records: BTreeMap<NamespaceName, Option<(u64, Usage)>>,
    unmarked: BTreeMap<NamespaceName, Usage>,
    pub unloaded: BTreeMap<OwnerId, UnloadedTopic>,
    urgent: VecDeque<DirtyItem>,
    scheduled: VecDeque<(Mono, DirtyItem)>,
    /// Scheduled items are not written before this time.
    paused_until: Mono,
    /// Item limit of the next transaction. Halved after a conflict, so that busy topics cannot keep failing each other.
    items_max: usize,
    in_flight: Option<UsageTxn>,
    is_stopping: bool,
    /// The outcome of a transaction will never be known, so no other may follow (I1).
    has_given_up: bool,
}

impl Accountant {
    pub fn new(incarnation: u64) -> Self {
        Self {
            incarnation,
            seq: 0,
            version: None,
            own_records: BTreeMap::new(),
            unmarked: BTreeMap::new(),
            unloaded: BTreeMap::new(),
            urgent: VecDeque::new(),
            scheduled: VecDeque::new(),
            paused_until: Mono(0),
            items_max: TXN_ITEMS_MAX,
            in_flight: None,
            is_stopping: false,
            has_given_up: false,
        }
    }

    // ---- scheduling ----

    pub(crate) fn schedule(&mut self, now: Mono, slot: OwnerId) {
        self.scheduled.push_back((now + WRITE_DELAY, DirtyItem::Topic(slot))); // I2
    }

    pub(crate) fn schedule_now(&mut self, slot: OwnerId) {
        self.urgent.push_back(DirtyItem::Topic(slot));
    }

    pub fn adopt_unloaded(&mut self, slot: OwnerId, unloaded: UnloadedTopic) {
        self.unloaded.insert(slot, unloaded);
        self.schedule_now(slot);
    }

    /// Adds usage that no mark covers, which a crash would lose.
    pub fn add(&mut self, now: Mono, namespace: &NamespaceName, usage: Usage) {
        if usage == Usage::default() {
            return;
        }
        match self.unmarked.get_mut(namespace) {
            Some(sum) => *sum += usage,
            None => {
                self.unmarked.insert(namespace.clone(), usage);
                self.scheduled.push_back((now + WRITE_DELAY, DirtyItem::Namespace(Box::new(namespace.clone()))));
            }
        }
    }

    /// Writes the last usage of a deleted namespace now, before its tenant can be deleted and created again.
    pub fn flush_namespace(&mut self, namespace: &NamespaceName) {
        if self.unmarked.contains_key(namespace) {
            self.urgent.push_back(DirtyItem::Namespace(Box::new(namespace.clone())));
        }
    }

    /// Drops what [`Self::add`] has got for an earlier tenant of this name.
    pub fn forget_tenant(&mut self, tenant: &TenantName) {
        self.unmarked.retain(|namespace, _| namespace.tenant() != tenant);
        if let Some(txn) = &mut self.in_flight {
            txn.unmarked.retain(|(namespace, _)| namespace.tenant() != tenant);
        }
    }

    /// Shutdown: writes everything immediately, and gives up if the metadata store does not accept it.
    pub fn stop(&mut self) {
        self.is_stopping = true;
        if let Some(txn) = &mut self.in_flight {
            txn.due = txn.due.min(self.paused_until + RETRY_AFTER);
        }
    }

    pub fn is_idle(&self) -> bool {
        self.has_given_up || (self.in_flight.is_none() && self.unloaded.is_empty() && self.unmarked.is_empty())
    }

    // ---- transactions ----

    pub fn next_deadline(&self) -> Option<Mono> {
        if self.has_given_up {
            return None;
        }
        if let Some(txn) = &self.in_flight {
            return Some(txn.due);
        }
        let scheduled =
            self.scheduled.front().map(|(due, _)| if self.is_stopping { Mono(0) } else { self.paused_until.max(*due) });
        if self.urgent.is_empty() { scheduled } else { Some(Mono(0)) }
    }

    /// Resends the in-flight transaction, if any, at its deadline (I1).
    pub fn resend(&mut self, now: Mono) -> Option<(u64, MetaRequest)> {
        self.in_flight.as_ref()?;
        // The next owner counts the remaining usage from the marks.
        self.has_given_up = self.is_stopping;
        self.send(now)
    }

    fn send(&mut self, now: Mono) -> Option<(u64, MetaRequest)> {
        let txn = self.in_flight.as_mut()?;
        txn.due = now + if self.is_stopping { RETRY_AFTER } else { RESPONSE_TIMEOUT };
        self.seq += 1;
        Some((self.seq, txn.request.clone()))
    }

    /// Takes the items of the next transaction. Called at the deadline, with no transaction in flight.
    pub fn take_items(&mut self) -> BTreeSet<DirtyItem> {
        let items = match self.urgent.is_empty() {
            true => self.scheduled.drain(..self.items_max.min(self.scheduled.len())).map(|(_, item)| item).collect(),
            false => self.urgent.drain(..self.items_max.min(self.urgent.len())).collect(),
        };
        base::release_if_empty(&mut self.scheduled);
        base::release_if_empty(&mut self.urgent);
        items
    }

    /// Starts a transaction, unless there is nothing to write.
    pub fn begin(
        &mut self,
        now: Now,
        updates: Vec<(OwnerId, TopicName, MarkUpdate)>,
        namespaces: Vec<NamespaceName>,
        core: &BrokerContext,
    ) -> Option<(u64, MetaRequest)> {
        let unmarked: Vec<_> =
            namespaces.iter().filter_map(|namespace| self.unmarked.remove_entry(namespace)).collect();
        if updates.is_empty() && unmarked.is_empty() {
            return None;
        }
        let mut sums: BTreeMap<NamespaceName, Usage> = unmarked.iter().cloned().collect();
        for (_, topic, update) in updates.iter().filter(|(_, _, update)| update.usage != Usage::default()) {
            *sums.entry(topic.namespace().clone()).or_default() += update.usage;
        }
        let node = core.usage_id();
        let token = Bytes::from(format!("\"{:x}-{}-{}\"", self.incarnation, now.wall_ms, self.seq));
        let mut compare = vec![Compare::unchanged(keys::accountant_key(node), self.version)];
        let mut writes = vec![Write::Put { key: keys::accountant_key(node), value: token.clone() }];
        for (namespace, sum) in &mut sums {
            let known = self.own_records.get(namespace).copied().unwrap_or_else(|| core.usage.record(namespace, node));
            *sum += known.map(|(_, usage)| usage).unwrap_or_default();
            compare.push(Compare::unchanged(keys::usage_key(namespace, node), known.map(|(version, _)| version)));
            writes.push(Write::Put { key: keys::usage_key(namespace, node), value: sum.encode() });
        }
        for (_, topic, update) in &updates {
            let key = keys::usage_mark_key(topic);
            compare.push(Compare::unchanged(keys::managed_ledger_key(topic), update.log_version));
            compare.push(Compare::unchanged(key.clone(), update.mark_version));
            writes.push(match update.log_version {
                Some(_) => Write::Put { key, value: update.encode().into() },
                None => Write::Delete { key },
            });
        }
        let request = MetaRequest::Txn { compare, writes };
        let totals = sums.into_iter().collect();
        let updates = updates.into_iter().map(|(slot, _, update)| (slot, update)).collect();
        let before = self.in_flight.replace(UsageTxn { request, token, totals, updates, unmarked, due: now.mono });
        assert!(before.is_none(), "Accountant I1: one transaction at a time");
        self.paused_until = now.mono + PAUSE;
        self.send(now.mono)
    }

    /// Returns the outcome of each mark update; empty while the outcome is unknown.
    pub fn handle_meta(
        &mut self,
        now: Mono,
        seq: u64,
        response: MetaResponse,
    ) -> Vec<(OwnerId, MarkUpdate, UpdateOutcome)> {
        let Some(mut txn) = self.in_flight.take_if(|_| seq == self.seq) else { return Vec::new() };
        let mut conflicting = match response {
            MetaResponse::Committed { revision } => return self.finish(txn, revision),
            MetaResponse::Conflict { index: 0, actual: Some(found) } if found.value == txn.token => {
                return self.finish(txn, found.version); // I1
            }
            MetaResponse::Conflict { index, actual } => self.handle_conflict(&txn, index as usize, actual),
            // A full store also rejects a resend whose first attempt may have committed.
            MetaResponse::Refused { .. }
            | MetaResponse::Unavailable { .. }
            | MetaResponse::Value(_)
            | MetaResponse::Range { .. }
            | MetaResponse::Reserved { .. } => {
                txn.due = now + RETRY_AFTER;
                self.in_flight = Some(txn);
                return Vec::new();
            }
        };
        for (namespace, usage) in txn.unmarked {
            *self.unmarked.entry(namespace.clone()).or_default() += usage;
            self.urgent.push_back(DirtyItem::Namespace(Box::new(namespace)));
        }
        let mut outcome =
            |nth| conflicting.take_if(|(own, _)| *own == nth).map_or(UpdateOutcome::Retry, |(_, own)| own);
        txn.updates.into_iter().enumerate().map(|(nth, (slot, update))| (slot, update, outcome(nth))).collect()
    }

    fn finish(&mut self, txn: UsageTxn, version: u64) -> Vec<(OwnerId, MarkUpdate, UpdateOutcome)> {
        self.version = Some(version);
        self.items_max = (self.items_max * 2).min(TXN_ITEMS_MAX);
        self.own_records.extend(txn.totals.into_iter().map(|(namespace, usage)| (namespace, Some((version, usage)))));
        txn.updates.into_iter().map(|(slot, update)| (slot, update, UpdateOutcome::Written { version })).collect()
    }

    /// Condition `index` failed. If it belongs to a mark update, returns that update's index and outcome.
    fn handle_conflict(
        &mut self,
        txn: &UsageTxn,
        index: usize,
        actual: Option<Versioned>,
    ) -> Option<(usize, UpdateOutcome)> {
        let Some(index) = index.checked_sub(1) else {
            self.version = actual.map(|found| found.version);
            return None;
        };
        if let Some((namespace, _)) = txn.totals.get(index) {
            let found = actual.map(|found| (found.version, Usage::decode(&found.value).unwrap_or_default()));
            self.own_records.insert(namespace.clone(), found);
            return None;
        }
        self.items_max = (self.items_max / 2).max(1);
        let index = index - txn.totals.len();
        Some((
            index / 2,
            if index.is_multiple_of(2) { UpdateOutcome::Outdated } else { UpdateOutcome::MarkConflict(actual) },
        ))
    }
}
