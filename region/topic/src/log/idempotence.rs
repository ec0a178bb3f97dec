//! The sequence numbers of Kafka's idempotent producers, by producer id. Independent of the deduplication policy.
//!
//! A producer numbers its records from 0 in each epoch, modulo 2^31. A batch is new if it continues that sequence, and a duplicate
//! if it lies within what was accepted before. Replicated entries count too, so a retry is recognized in another region.
//!
//! **Invariants**
//! - I1  accepted batches have no gaps, so a batch is never stored after an earlier one of a known producer was rejected.
//! - I2  `stored` follows the durable entries only, and a checkpoint has no batch that is in flight.
//! - I3  at most [`PRODUCERS_MAX`] ids are remembered. Those that have been idle for longest are evicted first.
//!
//! **Tests**  Below, and `region/broker/src/topic_tests/kafka_produce.rs`.

use crate::log::dedup::DedupResult;
use api::event::{BrokerError, ErrorCode};
use api::producer_txn::ProducerEpoch;
use entry::kafka::ProducerSequence;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// Producer ids remembered per topic.
const PRODUCERS_MAX: usize = 10_000;
/// Batches whose offsets are remembered per producer: as many as Kafka's clients have in flight.
const RECENT_MAX: usize = 5;
const SEQUENCE_MASK: u32 = i32::MAX.cast_unsigned();
/// How far back a batch counts as a duplicate: half of all sequence numbers. The other half is ahead.
const HISTORY_MAX: u32 = 1 << 30;

/// How far a producer has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Progress {
    epoch: u16,
    next: u32,
    /// How many records directly before `next` were accepted, at most [`HISTORY_MAX`].
    history: u32,
}

impl Progress {
    /// A restored batch is not checked, so it may start anywhere.
    fn after(before: Option<Self>, batch: ProducerSequence) -> Self {
        let before = before.filter(|before| (before.epoch, before.next) == (batch.epoch, batch.first));
        let history = before.map_or(0, |before| before.history).saturating_add(batch.records).min(HISTORY_MAX);
        Self { epoch: batch.epoch, next: batch.first.wrapping_add(batch.records) & SEQUENCE_MASK, history }
    }
}

/// A producer's durable state.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Stored {
    progress: Progress,
    /// The first sequence number and offset of its last batches in this epoch, newest first.
    recent: VecDeque<(u32, u64)>,
    /// Its last batch was published in another region.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_remote: bool,
    /// It has not published here since the last failover, so the lost region may have later batches.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    precedes_failover: bool,
    /// The log has a gap after its last batch, so a power loss in the primary region may have taken later ones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    precedes_gap: bool,
}

impl Stored {
    fn last_offset(&self) -> u64 {
        self.recent.front().map_or(0, |(_, offset)| *offset)
    }
}

/// The idempotent producers of one topic.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Idempotence {
    stored: BTreeMap<u64, Stored>,
    /// The producers that have batches in flight.
    #[serde(skip)] // I2
    pushed: BTreeMap<u64, Progress>,
    /// The term of the last failover that was applied to `stored`.
    #[serde(default = "FailoverTerm::unknown")]
    failover_term: FailoverTerm,
    /// No checkpoint has `failover_term` yet.
    #[serde(skip)]
    is_failover_unsaved: bool,
}

base::untouched!(Idempotence);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "u64", into = "u64")]
enum FailoverTerm {
    /// The state is from a checkpoint of an older version, which has no term.
    Unknown,
    Applied(u64),
}

impl FailoverTerm {
    /// How a checkpoint stores [`Self::Unknown`].
    const STORED_UNKNOWN: u64 = u64::MAX;

    fn unknown() -> Self {
        Self::Unknown
    }
}

impl Default for FailoverTerm {
    fn default() -> Self {
        Self::Applied(0)
    }
}

impl From<u64> for FailoverTerm {
    fn from(stored: u64) -> Self {
        if stored == Self::STORED_UNKNOWN { Self::Unknown } else { Self::Applied(stored) }
    }
}

impl From<FailoverTerm> for u64 {
    fn from(term: FailoverTerm) -> Self {
        match term {
            FailoverTerm::Unknown => FailoverTerm::STORED_UNKNOWN,
            FailoverTerm::Applied(term) => term,
        }
    }
}

fn is_after(known: Progress, batch: ProducerSequence) -> bool {
    let is_ahead = batch.first.wrapping_sub(known.next) & SEQUENCE_MASK < HISTORY_MAX;
    batch.epoch > known.epoch || (batch.epoch == known.epoch && is_ahead)
}

impl Idempotence {
    pub(crate) fn producer_count(&self) -> usize {
        self.stored.len()
    }

    /// Takes the producers of which `other` has stored later batches, up to the limit. True if there are any.
    pub(crate) fn adopt(&mut self, other: &Self) -> bool {
        let mut has_changed = false;
        for (id, stored) in &other.stored {
            let has_room = self.stored.len() < PRODUCERS_MAX;
            if self.stored.get(id).map_or(has_room, |own| own.last_offset() < stored.last_offset()) {
                self.stored.insert(*id, stored.clone());
                has_changed = true;
            }
        }
        has_changed
    }

    pub(crate) fn knows(&self, producer_id: u64) -> bool {
        self.latest(producer_id).is_some()
    }

    /// Whether a batch is new.
    ///
    /// # Errors
    /// It leaves a gap, or has an old epoch.
    pub(crate) fn check(&self, batch: ProducerSequence) -> Result<DedupResult, BrokerError> {
        let ProducerSequence { producer_id, epoch, first, records } = batch;
        let expected = match self.latest(producer_id) {
            _ if base::seeded::is_active("KafkaSequenceNotChecked") => first,
            Some(known) if epoch < known.epoch => {
                let text =
                    format!("producer {producer_id} has epoch {epoch}, and was replaced by epoch {}", known.epoch);
                return Err((ErrorCode::ProducerFenced, text));
            }
            Some(known) if epoch == known.epoch => {
                if (records..=known.history).contains(&(known.next.wrapping_sub(first) & SEQUENCE_MASK)) {
                    return Ok(DedupResult::Duplicate);
                }
                known.next
            }
            // As in Kafka. The topic may have been deleted and created again under a running producer.
            None => first,
            Some(_) => 0,
        };
        if first == expected {
            return Ok(DedupResult::New);
        }
        let text = format!("producer {producer_id} sent sequence {first} in epoch {epoch}; send {expected} first");
        Err((ErrorCode::OutOfOrderSequence, text)) // I1
    }

    /// Records a new batch as in flight.
    pub(crate) fn push(&mut self, batch: ProducerSequence) {
        self.pushed.insert(batch.producer_id, Progress::after(self.latest(batch.producer_id), batch));
    }

    /// Records a durable batch, whose last message has this index.
    pub(crate) fn observe(&mut self, batch: ProducerSequence, index: u64) {
        let id = batch.producer_id;
        let progress = Progress::after(self.stored.get(&id).map(|stored| stored.progress), batch);
        let stored = self.stored.entry(id).or_insert_with(|| Stored {
            progress,
            recent: VecDeque::new(),
            is_remote: false,
            precedes_failover: false,
            precedes_gap: false,
        });
        stored.recent.truncate(if stored.progress.epoch == batch.epoch { RECENT_MAX - 1 } else { 0 });
        stored.recent.push_front((batch.first, (index + 1).saturating_sub(batch.records.into())));
        stored.progress = progress;
        stored.is_remote = false;
        stored.precedes_failover = false;
        stored.precedes_gap = false;
        if self.pushed.get(&id).is_some_and(|pushed| (pushed.epoch, pushed.next) == (progress.epoch, progress.next)) {
            self.pushed.remove(&id);
        }
        if self.stored.len() > PRODUCERS_MAX {
            // I3. A tenth at once, so that a stream of new ids does not scan the map for each batch.
            let mut indexes: Vec<u64> = self.stored.values().map(Stored::last_offset).collect();
            let oldest_kept = *indexes.select_nth_unstable(PRODUCERS_MAX / 10).1;
            self.stored.retain(|_, stored| stored.last_offset() >= oldest_kept);
        }
    }

    /// Like [`Self::push`], unless the producer of this late batch has continued.
    pub(crate) fn push_late(&mut self, batch: ProducerSequence) {
        let follows_pushed = self.pushed.get(&batch.producer_id).is_none_or(|pushed| is_after(*pushed, batch));
        if follows_pushed && self.is_advanced_by(batch) {
            self.push(batch);
        }
    }

    /// Records a replicated batch, unless it is a late one of a producer that has continued elsewhere.
    pub(crate) fn observe_replicated(&mut self, batch: ProducerSequence, index: u64) {
        if self.is_advanced_by(batch) {
            let precedes_failover = self.stored.get(&batch.producer_id).is_some_and(|stored| stored.precedes_failover);
            self.observe(batch, index);
            if let Some(stored) = self.stored.get_mut(&batch.producer_id) {
                stored.is_remote = true;
                stored.precedes_failover = precedes_failover;
            }
        }
    }

    /// Assumes that the producers of an older version's checkpoint follow the failover with this term (I1).
    pub(crate) fn replace_unknown_term(&mut self, term: u64) {
        if self.failover_term == FailoverTerm::Unknown {
            self.failover_term = FailoverTerm::Applied(term);
        }
    }

    /// Lets each known producer continue once after a gap. Does nothing for a term that was applied before.
    pub(crate) fn observe_failover(&mut self, term: u64) {
        if self.failover_term != FailoverTerm::Applied(term) {
            self.failover_term = FailoverTerm::Applied(term);
            self.allow_gaps();
        }
    }

    /// Lets each known producer continue once after batches that a failover or a power loss has taken.
    pub(crate) fn allow_gaps(&mut self) {
        self.is_failover_unsaved = true;
        self.stored.values_mut().for_each(|stored| stored.precedes_failover = true);
    }

    /// Like [`Self::allow_gaps`], but a producer's next replicated batch also ends its exception.
    pub(crate) fn observe_gap(&mut self) {
        self.is_failover_unsaved = true;
        self.stored.values_mut().for_each(|stored| stored.precedes_gap = true);
    }

    /// Whether a checkpoint is needed now, so that the next owner does not apply the same failover again.
    pub(crate) fn take_unsaved_failover(&mut self) -> bool {
        if self.is_empty() {
            return false;
        }
        std::mem::take(&mut self.is_failover_unsaved)
    }

    /// Whether the batches that are missing before this one may be in another region.
    ///
    /// `is_switchover`: this region became the primary in a switchover, and so has all batches of the previous one.
    pub(crate) fn continues_remote(&self, batch: ProducerSequence, is_switchover: bool) -> bool {
        let Some(stored) = self.stored.get(&batch.producer_id) else { return false };
        let may_have_moved = stored.precedes_failover || stored.precedes_gap || (stored.is_remote && !is_switchover);
        may_have_moved && !self.pushed.contains_key(&batch.producer_id) && self.is_advanced_by(batch)
    }

    fn is_advanced_by(&self, batch: ProducerSequence) -> bool {
        self.stored.get(&batch.producer_id).is_none_or(|stored| is_after(stored.progress, batch))
    }

    /// The first offset of a durable batch, if it is one of its producer's last ones.
    pub(crate) fn offset_of(&self, batch: ProducerSequence) -> Option<u64> {
        let stored = self.stored.get(&batch.producer_id).filter(|stored| stored.progress.epoch == batch.epoch)?;
        stored.recent.iter().find(|(first, _)| *first == batch.first).map(|(_, offset)| *offset)
    }

    /// Each producer with the sequence number of its last durable record.
    pub(crate) fn last_sequences(&self) -> impl Iterator<Item = (ProducerEpoch, u32)> + '_ {
        self.stored.iter().map(|(&id, Stored { progress, .. })| {
            (ProducerEpoch { id, epoch: progress.epoch }, progress.next.wrapping_sub(1) & SEQUENCE_MASK)
        })
    }

    /// Keeps only the durable state, after adds with an unknown outcome.
    pub(crate) fn forget_unpersisted(&mut self) {
        self.pushed.clear();
    }

    /// Whether no batch is durable.
    pub(crate) fn is_empty(&self) -> bool {
        self.stored.is_empty()
    }

    /// Whether any batch is durable or in flight.
    pub(crate) fn is_used(&self) -> bool {
        !self.stored.is_empty() || !self.pushed.is_empty()
    }

    fn latest(&self, producer_id: u64) -> Option<Progress> {
        self.pushed.get(&producer_id).or_else(|| Some(&self.stored.get(&producer_id)?.progress)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(producer_id: u64, first: u32, records: u32) -> ProducerSequence {
        ProducerSequence { producer_id, epoch: 0, first, records }
    }

    #[test]
    fn sequences_wrap_and_only_accepted_records_are_duplicates() {
        let mut state = Idempotence::default();
        state.observe(batch(1, SEQUENCE_MASK - 1, 5), 4);
        let check = |first, records| state.check(batch(1, first, records)).ok();
        assert_eq!([check(3, 1), check(SEQUENCE_MASK - 1, 5)], [Some(DedupResult::New), Some(DedupResult::Duplicate)]);
        assert_eq!([check(4, 1), check(2, 2), check(SEQUENCE_MASK - 2, 1)], [None; 3]);
    }

    #[test]
    fn a_producer_continues_once_after_unreplicated_batches_and_those_change_nothing_later() {
        let mut state = Idempotence::default();
        state.observe_replicated(batch(1, 0, 2), 1);
        assert_eq!(state.check(batch(1, 0, 2)), Ok(DedupResult::Duplicate));
        assert!(state.continues_remote(batch(1, 5, 1), false));
        state.observe(batch(1, 5, 1), 2);
        state.observe_replicated(batch(1, 2, 3), 5);
        assert_eq!(state.check(batch(1, 6, 1)), Ok(DedupResult::New));
        assert!(!state.continues_remote(batch(1, 7, 1), false));
    }

    #[test]
    fn an_upgrade_does_not_apply_an_earlier_failover_again() {
        let mut state: Idempotence = serde_json::from_str(r#"{"stored":{}}"#).unwrap();
        state.observe(batch(1, 0, 2), 1);
        for (term, excuses_gap) in [(3, false), (4, true)] {
            state.replace_unknown_term(term);
            state.observe_failover(term);
            assert_eq!(state.continues_remote(batch(1, 5, 1), false), excuses_gap);
        }
    }

    #[test]
    fn a_producer_that_returns_in_a_failover_continues_once_after_a_gap() {
        let mut state = Idempotence::default();
        state.observe(batch(1, 0, 2), 1);
        assert!(!state.continues_remote(batch(1, 5, 1), false));
        state.observe_failover(1);
        state.observe_replicated(batch(1, 2, 1), 2);
        assert!(state.continues_remote(batch(1, 5, 1), true), "also after a late batch and a switchover");
        state.observe(batch(1, 5, 1), 3);
        state.observe_failover(1);
        assert!(!state.continues_remote(batch(1, 7, 1), false));
    }

    #[test]
    fn a_gap_in_the_log_excuses_a_producer_only_until_its_next_batch() {
        let mut state = Idempotence::default();
        state.observe_replicated(batch(1, 0, 2), 1);
        state.observe_gap();
        assert!(state.continues_remote(batch(1, 5, 1), true));
        state.observe_replicated(batch(1, 5, 1), 1 << 20);
        assert!(!state.continues_remote(batch(1, 7, 1), true));
    }

    #[test]
    fn i3_a_new_id_per_batch_evicts_idle_producers_only() {
        let mut state = Idempotence::default();
        for round in 0..3 * PRODUCERS_MAX as u32 {
            for (batch, index) in [(batch(0, round, 1), 2 * round), (batch(u64::from(round) + 1, 0, 1), 2 * round + 1)]
            {
                assert_eq!(state.check(batch), Ok(DedupResult::New));
                state.push(batch);
                state.observe(batch, index.into());
            }
            assert!(state.stored.len() <= PRODUCERS_MAX && state.pushed.is_empty());
        }
        assert!(state.latest(0).is_some() && state.latest(1).is_none());
    }

    #[test]
    fn a_checkpoint_stores_the_failover_term_as_a_number() {
        for (term, stored) in [(FailoverTerm::default(), "0"), (FailoverTerm::Unknown, "18446744073709551615")] {
            assert_eq!(serde_json::to_string(&term).unwrap(), stored);
            assert_eq!(serde_json::from_str::<FailoverTerm>(stored).unwrap(), term);
        }
    }
}
