//! Access to the topic's compacted log, and start positions in it.

use crate::log::TopicLog;
use api::admin_command::StartAt;
use api::event::{BrokerError, ErrorCode};
use base::{Now, Position};
use managed::SetName;
use storage_index::compacted::{CompactedLog, CompactedRead, KafkaState, Submit};
use subscription::env::SubId;
use tenancy::{CleanupPolicy, KafkaCleanup};

impl TopicLog {
    /// Kafka's `cleanup.policy`, if it decides what the compacted log keeps. That is `Delete` only while a compacted log remains
    /// from an earlier policy or an admin's request. As a mere default, it does not apply to what an admin has compacted.
    pub(crate) fn cleanup_policy(&self) -> Option<CleanupPolicy> {
        let KafkaCleanup { policy, is_policy_set, .. } = self.settings.kafka_cleanup()?;
        let has_threshold = self.settings.policies.storage.compaction_threshold_bytes.is_some();
        let applies = match policy {
            CleanupPolicy::Delete => {
                !has_threshold && self.compacted.summary().is_some_and(|log| is_policy_set || log.kafka.is_some())
            }
            CleanupPolicy::Compact | CleanupPolicy::CompactAndDelete => has_threshold,
        };
        applies.then_some(policy)
    }

    /// Whether retention applies to the compacted log.
    pub(crate) fn expires_latest_values(&self) -> bool {
        self.cleanup_policy().is_some_and(|policy| policy != CleanupPolicy::Compact)
    }

    /// The position up to which Kafka's consumers read the compacted log (`subscription::compacted_reads`).
    pub(crate) fn kafka_horizon(&self) -> Option<Position> {
        let horizon = self.compacted.horizon()?;
        Some(if self.settings.is_kafka_compacted() {
            horizon
        } else {
            horizon.min(self.ledger.chain().dropped_up_to())
        })
    }

    /// A share group does not read the compacted log, so it cannot start with values that only that log has.
    pub(crate) fn check_share_start(&self, start: StartAt) -> Result<(), BrokerError> {
        let dropped = self.ledger.chain().dropped_up_to();
        let after = self.compacted_mark_for(start, false).filter(|after| *after < dropped);
        if after.is_none_or(|after| self.compacted.entries_between(after, dropped) == 0) {
            return Ok(());
        }
        let text = format!(
            "a share group cannot read the compacted records of topic {}; use a consumer group, or set \
             share.auto.offset.reset=latest",
            self.name
        );
        Err((ErrorCode::NotAllowed, text))
    }

    /// The same for a reset to an offset.
    pub(crate) fn check_share_offset(&self, offset: u64) -> Result<(), String> {
        let chain = self.ledger.chain();
        let first = match chain.entries_after(chain.dropped_up_to()) {
            0 => self.state.next_index,
            _ => managed::first_index(chain, self.ledger.store().record()).unwrap_or(0),
        };
        if offset >= first || self.check_share_start(StartAt::Earliest).is_ok() {
            return Ok(());
        }
        Err(format!(
            "a share group cannot read the compacted records of topic {} before offset {first}; use a consumer group, or reset it \
             to that offset or a later one",
            self.name
        ))
    }

    pub(crate) fn compacted_kafka_state(&self) -> Option<KafkaState> {
        self.compacted.summary()?.kafka
    }

    /// Runs `act` on the compacted log, with a function that sends its requests.
    pub(crate) fn with_compacted<R>(&mut self, now: Now, act: impl FnOnce(&mut CompactedLog, Submit<'_>) -> R) -> R {
        act(&mut self.compacted, &mut |request| {
            let ctx = self.requests.context(SubId(0));
            self.ledger.attachment(now, ctx, request, &mut self.ledger_fx);
            ctx
        })
    }

    /// Switches to the compacted log that is committed, if it has changed.
    pub(crate) fn adopt_compacted(&mut self, now: Now) {
        let set = self.ledger.store().attached(SetName::Compacted).cloned();
        if set.is_some() || self.compacted.as_used().is_some() {
            let before = self.compacted.summary().copied();
            self.with_compacted(now, |log, submit| log.adopt(set.as_ref(), submit));
            self.has_grown |= self.compacted.summary().copied() != before; // Wakes the consumers.
        }
    }

    /// Starts a read with a fresh ticket, and returns both. A pending read ends as `Completion::Compacted`.
    pub(crate) fn start_compacted_read(
        &mut self,
        now: Now,
        read: impl FnOnce(&mut CompactedLog, u64, Submit<'_>) -> CompactedRead,
    ) -> (u64, CompactedRead) {
        let ticket = self.requests.context(SubId(0));
        (ticket, self.with_compacted(now, |log, submit| read(log, ticket, submit)))
    }

    pub fn scan_compacted(&mut self, now: Now, from: Position) -> (u64, CompactedRead) {
        self.start_compacted_read(now, |log, ticket, submit| log.scan(from, ticket, submit))
    }

    pub fn get_compacted(&mut self, now: Now, position: Position) -> (u64, CompactedRead) {
        self.start_compacted_read(now, |log, ticket, submit| log.get(position, ticket, submit))
    }

    pub fn read_compacted(&mut self, now: Now, from: Position) -> (u64, CompactedRead) {
        self.start_compacted_read(now, |log, ticket, submit| log.read(from, ticket, submit))
    }

    /// The mark-delete that makes a local `start` the next entry read, if that lies in the compacted log.
    ///
    /// The position that an id of another region has among freed entries is unknown, so such a start repeats all of them.
    pub(super) fn compacted_mark_for(&self, start: StartAt, was_foreign: bool) -> Option<Position> {
        let horizon = self.compacted.horizon()?;
        let mark = match start {
            StartAt::Earliest => Position::EARLIEST,
            StartAt::Position(first) if was_foreign && first <= self.ledger.chain().first() => Position::EARLIEST,
            StartAt::Position(first) => first.previous(),
            StartAt::After(last) => last,
            StartAt::Latest | StartAt::Time(_) => return None,
        };
        (mark < horizon).then_some(mark)
    }
}
