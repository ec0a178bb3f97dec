//! Adds what the topics of one node have counted to the totals, many of them in one transaction.
//!
//! **Invariants**
//! - I1  one transaction is under way at a time. One of unknown outcome is sent again as it was; each replaces the node's own key, so
//!   finding there what it wrote proves that it committed, and finding anything else that it never will.
//! - I2  unless somebody waits, a topic is written [`WRITE_AFTER`] after it changed, and there is a [`PAUSE`] between transactions.
//!
//! **Not here**  What a topic claims (`mark`), asking the topics (`writing`).

use super::Usage;
use super::mark::{Balance, Claim, Standing, Verdict};
use crate::core::Core;
use base::{Mono, NamespaceName, Now, OwnerId, TopicName};
use bytes::Bytes;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::keys;

const WRITE_AFTER: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(100);
/// Topics and namespaces of one transaction: each takes up to three of its conditions.
const TOGETHER_MAX: usize = 256;
/// After a transaction that was refused, or whose outcome is unknown.
const RETRY_AFTER: Duration = Duration::from_secs(1);
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// What has something to add.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Item {
    Topic(OwnerId),
    /// By what no mark keeps.
    Namespace(Box<NamespaceName>),
}

/// A topic that is not loaded, and its last word.
#[derive(Debug)]
pub(crate) struct Ended {
    pub name: TopicName,
    pub balance: Balance,
    pub standing: Standing,
}

#[derive(Debug)]
struct Batch {
    request: MetaRequest,
    /// What it puts under the node's key (I1).
    name: Bytes,
    totals: Vec<(NamespaceName, Usage)>,
    claims: Vec<(OwnerId, Claim)>,
    loose: Vec<(NamespaceName, Usage)>,
    /// When it is sent again.
    due: Mono,
}

/// Of one node.
#[derive(Debug)]
pub(crate) struct Accountant {
    /// Tells this process from former ones.
    life: u64,
    /// Of the last request.
    seq: u64,
    /// Of the node's key.
    version: Option<u64>,
    /// This node's records, where it knows better than the book.
    own: BTreeMap<NamespaceName, Option<(u64, Usage)>>,
    loose: BTreeMap<NamespaceName, Usage>,
    pub(super) ended: BTreeMap<OwnerId, Ended>,
    hurried: VecDeque<Item>,
    listed: VecDeque<(Mono, Item)>,
    /// Nothing that is listed is written before this.
    paused_until: Mono,
    /// Items of the next transaction: fewer after a conflict, so that busy topics do not fail each other for ever.
    room: usize,
    batch: Option<Batch>,
    is_stopping: bool,
    /// The outcome of a transaction will never be known, so no other may follow (I1).
    has_given_up: bool,
}

impl Accountant {
    pub(crate) fn new(life: u64) -> Self {
        Self {
            life,
            seq: 0,
            version: None,
            own: BTreeMap::new(),
            loose: BTreeMap::new(),
            ended: BTreeMap::new(),
            hurried: VecDeque::new(),
            listed: VecDeque::new(),
            paused_until: Mono(0),
            room: TOGETHER_MAX,
            batch: None,
            is_stopping: false,
            has_given_up: false,
        }
    }

    // ---- what is to be written ----

    pub(crate) fn list(&mut self, now: Mono, slot: OwnerId) {
        self.listed.push_back((now + WRITE_AFTER, Item::Topic(slot))); // I2
    }

    pub(crate) fn hurry(&mut self, slot: OwnerId) {
        self.hurried.push_back(Item::Topic(slot));
    }

    pub(crate) fn take_over(&mut self, slot: OwnerId, ended: Ended) {
        self.ended.insert(slot, ended);
        self.hurry(slot);
    }

    /// Takes what a crash would lose.
    pub(crate) fn add(&mut self, now: Mono, namespace: &NamespaceName, usage: Usage) {
        if usage == Usage::default() {
            return;
        }
        match self.loose.get_mut(namespace) {
            Some(sum) => *sum += usage,
            None => {
                self.loose.insert(namespace.clone(), usage);
                self.listed.push_back((now + WRITE_AFTER, Item::Namespace(Box::new(namespace.clone()))));
            }
        }
    }

    /// The node stops: everything is written at once, and given up when the metadata does not take it.
    pub(crate) fn stop(&mut self) {
        self.is_stopping = true;
        if let Some(batch) = &mut self.batch {
            batch.due = batch.due.min(self.paused_until + RETRY_AFTER);
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.has_given_up || (self.batch.is_none() && self.ended.is_empty() && self.loose.is_empty())
    }

    // ---- transactions ----

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        if self.has_given_up {
            return None;
        }
        if let Some(batch) = &self.batch {
            return Some(batch.due);
        }
        let listed =
            self.listed.front().map(|(due, _)| if self.is_stopping { Mono(0) } else { self.paused_until.max(*due) });
        if self.hurried.is_empty() { listed } else { Some(Mono(0)) }
    }

    /// At the deadline: the transaction under way once more (I1), if there is one.
    pub(super) fn resend(&mut self, now: Mono) -> Option<(u64, MetaRequest)> {
        self.batch.as_ref()?;
        // What is left has its mark, from which the next owner counts.
        self.has_given_up = self.is_stopping;
        self.send(now)
    }

    fn send(&mut self, now: Mono) -> Option<(u64, MetaRequest)> {
        let batch = self.batch.as_mut()?;
        batch.due = now + if self.is_stopping { RETRY_AFTER } else { ANSWER_WITHIN };
        self.seq += 1;
        Some((self.seq, batch.request.clone()))
    }

    /// At the deadline, with no transaction under way: what the next is made of.
    pub(super) fn take_items(&mut self) -> BTreeSet<Item> {
        let items = match self.hurried.is_empty() {
            true => self.listed.drain(..self.room.min(self.listed.len())).map(|(_, item)| item).collect(),
            false => self.hurried.drain(..self.room.min(self.hurried.len())).collect(),
        };
        base::release_if_empty(&mut self.listed);
        base::release_if_empty(&mut self.hurried);
        items
    }

    /// Makes a transaction, unless there is nothing to write.
    pub(super) fn begin(
        &mut self,
        now: Now,
        claims: Vec<(OwnerId, TopicName, Claim)>,
        namespaces: Vec<NamespaceName>,
        core: &Core,
    ) -> Option<(u64, MetaRequest)> {
        let loose: Vec<_> = namespaces.iter().filter_map(|namespace| self.loose.remove_entry(namespace)).collect();
        if claims.is_empty() && loose.is_empty() {
            return None;
        }
        let mut sums: BTreeMap<NamespaceName, Usage> = loose.iter().cloned().collect();
        for (_, topic, claim) in claims.iter().filter(|(_, _, claim)| claim.usage != Usage::default()) {
            *sums.entry(topic.namespace().clone()).or_default() += claim.usage;
        }
        let node = core.options.node;
        let name = Bytes::from(format!("\"{:x}-{}-{}\"", self.life, now.wall_ms, self.seq));
        let mut compare = vec![unchanged(keys::accountant_key(node), self.version)];
        let mut writes = vec![Write::Put { key: keys::accountant_key(node), value: name.clone() }];
        for (namespace, sum) in &mut sums {
            let known = self.own.get(namespace).copied().unwrap_or_else(|| core.usage.record(namespace, node));
            *sum += known.map(|(_, usage)| usage).unwrap_or_default();
            compare.push(unchanged(keys::usage_key(namespace, node), known.map(|(version, _)| version)));
            writes.push(Write::Put { key: keys::usage_key(namespace, node), value: sum.encode() });
        }
        for (_, topic, claim) in &claims {
            let key = keys::usage_mark_key(topic);
            compare.push(unchanged(keys::managed_ledger_key(topic), claim.log_version));
            compare.push(unchanged(key.clone(), claim.mark_version));
            writes.push(match claim.log_version {
                // Numbers always serialise.
                Some(_) => Write::Put { key, value: serde_json::to_vec(&claim.mark).unwrap_or_default().into() },
                None => Write::Delete { key },
            });
        }
        let (request, totals) = (MetaRequest::Txn { compare, writes }, sums.into_iter().collect());
        let claims = claims.into_iter().map(|(slot, _, claim)| (slot, claim)).collect();
        let before = self.batch.replace(Batch { request, name, totals, claims, loose, due: now.mono });
        assert!(before.is_none(), "Accountant I1: one transaction at a time");
        self.paused_until = now.mono + PAUSE;
        self.send(now.mono)
    }

    /// What became of the claims; nothing while that is unknown.
    pub(super) fn handle_meta(
        &mut self,
        now: Mono,
        seq: u64,
        response: MetaResponse,
    ) -> Vec<(OwnerId, Claim, Verdict)> {
        let Some(mut batch) = self.batch.take_if(|_| seq == self.seq) else { return Vec::new() };
        let mut blamed = match response {
            MetaResponse::Committed { revision } => return self.finish(batch, revision),
            MetaResponse::Conflict { index: 0, actual: Some(found) } if found.value == batch.name => {
                return self.finish(batch, found.version); // I1
            }
            MetaResponse::Conflict { index, actual } => self.learn(&batch, index as usize, actual),
            // A full store refuses what it may have taken when it was first sent.
            MetaResponse::Refused { .. }
            | MetaResponse::Unavailable { .. }
            | MetaResponse::Value(_)
            | MetaResponse::Range { .. }
            | MetaResponse::Reserved { .. } => {
                batch.due = now + RETRY_AFTER;
                self.batch = Some(batch);
                return Vec::new();
            }
        };
        for (namespace, usage) in batch.loose {
            *self.loose.entry(namespace.clone()).or_default() += usage;
            self.hurried.push_back(Item::Namespace(Box::new(namespace)));
        }
        let mut verdict = |place| blamed.take_if(|(own, _)| *own == place).map_or(Verdict::Again, |(_, own)| own);
        batch.claims.into_iter().enumerate().map(|(place, (slot, claim))| (slot, claim, verdict(place))).collect()
    }

    fn finish(&mut self, batch: Batch, version: u64) -> Vec<(OwnerId, Claim, Verdict)> {
        (self.version, self.room) = (Some(version), (self.room * 2).min(TOGETHER_MAX));
        self.own.extend(batch.totals.into_iter().map(|(namespace, usage)| (namespace, Some((version, usage)))));
        batch.claims.into_iter().map(|(slot, claim)| (slot, claim, Verdict::Written { version })).collect()
    }

    /// Condition `index` did not hold. When it is a claim's: its place, and what it is told.
    fn learn(&mut self, batch: &Batch, index: usize, actual: Option<Versioned>) -> Option<(usize, Verdict)> {
        let Some(index) = index.checked_sub(1) else {
            self.version = actual.map(|found| found.version);
            return None;
        };
        if let Some((namespace, _)) = batch.totals.get(index) {
            let found = actual.map(|found| (found.version, Usage::decode(&found.value).unwrap_or_default()));
            self.own.insert(namespace.clone(), found);
            return None;
        }
        self.room = (self.room / 2).max(1);
        let index = index - batch.totals.len();
        Some((index / 2, if index.is_multiple_of(2) { Verdict::Outdated } else { Verdict::OtherMark(actual) }))
    }
}

fn unchanged(key: String, version: Option<u64>) -> Compare {
    match version {
        Some(version) => Compare::Version { key, version },
        None => Compare::Absent { key },
    }
}
