//! Checks of key lookups and compacted reads against a model of each key's latest value.
//!
//! Within a region the later write of a key wins. Between regions the later publish time wins, where a write's time is the
//! maximum over that key's writes in its region so far; the higher region number breaks a tie. Each region has one writer.
//!
//! **Invariants** checked
//! - K1  a lookup returns the latest value that its region had acknowledged before the request, or a later one. Once replication
//!   has caught up, that is the latest of all regions.
//! - K2  a compacted reader gets the latest acknowledged value of each key, unless a later write or a tombstone replaces it.
//! - K3  after the last compaction, a reader in any region gets exactly the latest values, and no tombstone.
//! - K4  a compacted subscription gets the latest value of each key.

use super::deliveries::first_deliveries;
use super::transactions::why_hidden;
use crate::history::apps::{AppHistory, KeyRead, MessageNumber, Outcome, Published, TableRead};
use std::collections::{BTreeMap, BTreeSet};

/// The writes of each topic and key that are not aborted, with the latest value last.
struct Model<'a> {
    history: &'a AppHistory,
    writes: BTreeMap<(&'a str, &'a str), Vec<MessageNumber>>,
}

impl<'a> Model<'a> {
    fn of(history: &'a AppHistory) -> Self {
        let mut times = BTreeMap::new();
        let mut ranked = BTreeSet::new();
        for (number, message) in history.messages.iter().enumerate() {
            let is_aborted = message.txn.is_some_and(|txn| history.txns[txn].outcome() == Some(Outcome::Aborted));
            let Some(key) = message.key.as_deref().filter(|_| !is_aborted) else { continue };
            let time = times.entry((&message.topic, key, message.region)).or_insert(0);
            *time = message.publish_time_ms.max(*time);
            ranked.insert((*time, message.region, number, (message.topic.as_str(), key)));
        }
        let mut writes: BTreeMap<_, Vec<_>> = BTreeMap::new();
        ranked.into_iter().for_each(|(_, _, number, key)| writes.entry(key).or_default().push(number));
        Self { history, writes }
    }

    /// The latest value of each key of a topic that is not deleted.
    fn table(&self, topic: &str) -> BTreeSet<MessageNumber> {
        let latest = self.writes.iter().filter(|((own, _), _)| *own == topic).filter_map(|(_, writes)| writes.last());
        latest.copied().filter(|number| !self.history.messages[*number].is_tombstone).collect()
    }

    /// Whether a region must know a write in this step.
    fn is_acknowledged(&self, message: &Published, region: usize, step: u64) -> bool {
        let committed = |txn: usize| self.history.txns[txn].reports.first().map(|report| report.step);
        let confirmed = message.txn.map_or_else(|| message.receipt.map(|receipt| receipt.step), committed);
        // A new primary may lack a write until the former one has rejoined.
        let known =
            if message.region == region && !message.may_repeat { confirmed } else { self.history.converged_step };
        known.is_some_and(|known| known < step)
    }

    /// The latest write that was acknowledged before a read, and the later ones that were sent before its end.
    fn candidates(&self, read: &KeyRead) -> (Option<MessageNumber>, Vec<MessageNumber>) {
        let writes = self.writes.get(&(read.topic.as_str(), read.key.as_str())).map_or(&[][..], Vec::as_slice);
        let message = |number: &MessageNumber| &self.history.messages[*number];
        let floor =
            writes.iter().rposition(|write| self.is_acknowledged(message(write), read.region, read.request_step));
        let later = writes[floor.map_or(0, |floor| floor + 1)..].iter().copied();
        let is_possible = |write: &MessageNumber| {
            message(write).step <= read.step && why_hidden(self.history, *write, read.step).is_none()
        };
        (floor.map(|floor| writes[floor]), later.filter(is_possible).collect())
    }

    /// The value that a lookup gives for a write.
    fn value(&self, write: Option<MessageNumber>) -> Option<MessageNumber> {
        write.filter(|number| !self.history.messages[*number].is_tombstone)
    }

    fn check_table(&self, read: &TableRead) -> Option<String> {
        let sub = &read.sub;
        let request_step = read.request_step;
        let step = read.step;
        if read.is_final {
            let table = self.table(&sub.topic);
            let mut got = read.messages.clone();
            got.sort_unstable();
            return (!got.iter().eq(&table)).then(|| format!("K3: {sub:?} got {got:?} instead of {table:?}"));
        }
        self.writes.keys().filter(|(topic, _)| *topic == sub.topic).find_map(|(_, key)| {
            let region = sub.region;
            let topic = sub.topic.clone();
            let key = (*key).to_owned();
            let lookup = KeyRead { region, topic, key, found: None, request_step, step };
            let (floor, later) = self.candidates(&lookup);
            let value = self.value(floor).filter(|value| later.is_empty() && !read.messages.contains(value))?;
            Some(format!("K2: {sub:?} lacks message {value}, the latest of {}", lookup.key))
        })
    }
}

pub(super) fn check_lookups(history: &AppHistory) -> Vec<String> {
    let model = Model::of(history);
    let stale = history.lookups.iter().filter_map(|read| {
        let (floor, later) = model.candidates(read);
        let is_right =
            model.value(floor) == read.found || later.iter().any(|write| model.value(Some(*write)) == read.found);
        (!is_right).then(|| format!("K1: {read:?}, but the latest acknowledged write is {floor:?}, then {later:?}"))
    });
    stale.collect()
}

pub(super) fn check_tables(history: &AppHistory) -> Vec<String> {
    let model = Model::of(history);
    let wrong = history.tables.iter().filter_map(|read| model.check_table(read));
    wrong.chain(missing_latest_value(history).filter(|_| history.is_finished)).collect()
}

pub(crate) fn missing_latest_value(history: &AppHistory) -> Option<String> {
    let model = Model::of(history);
    let first = first_deliveries(history);
    history.following.iter().find_map(|sub| {
        let number = model.table(&sub.topic).into_iter().find(|number| !first.contains_key(&(*number, sub)))?;
        Some(format!("K4: {sub:?} lacks message {number}: {:?}", history.messages[number]))
    })
}
