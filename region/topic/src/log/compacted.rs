//! Access to the topic's compacted log, and start positions in it.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::{Completion, Requester, Ticket};
use api::admin_command::StartAt;
use api::event::{BrokerError, ErrorCode};
use base::{Now, Position};
use managed::{AttachmentError, AttachmentResponse, SetName};
use storage_index::compacted::{CompactedLog, CompactedRead, KafkaState, Submit};
use subscription::MoveReply;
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
    fn with_compacted<R>(&mut self, now: Now, act: impl FnOnce(&mut CompactedLog, Submit<'_>) -> R) -> R {
        act(self.compacted.or_default(), &mut |request| {
            let ctx = self.requests.context(SubId::TOPIC);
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
            self.needs_wake |= self.compacted.summary().copied() != before; // Wakes the consumers.
            self.mark_skipped();
        }
    }

    /// Handles the response to a request of the compacted log.
    pub(crate) fn handle_attachment(
        &mut self,
        now: Now,
        ctx: u64,
        result: Result<AttachmentResponse, AttachmentError>,
    ) {
        if self.compacted.owns(ctx) {
            self.with_compacted(now, |log, submit| log.handle(ctx, result, submit));
        }
    }

    pub(crate) fn take_compacted_read(&mut self) -> Option<Completion> {
        let (ticket, result) = self.compacted.if_used()?.take_completed()?;
        Some(Completion::Compacted { ticket, result })
    }

    /// Starts a read with a fresh ticket, and returns both. A pending read ends as [`Completion::Compacted`].
    pub(crate) fn start_compacted_read(
        &mut self,
        by: Requester,
        now: Now,
        start: impl FnOnce(&mut CompactedLog, u64, Submit<'_>) -> CompactedRead,
    ) -> (u64, CompactedRead) {
        let ticket = self.requests.context(SubId::TOPIC);
        let read = self.with_compacted(now, |log, submit| start(log, ticket, submit));
        if matches!(read, CompactedRead::Pending) {
            self.expect(Ticket::Context(ticket), by);
        }
        (ticket, read)
    }

    pub(crate) fn scan_compacted(&mut self, by: Requester, now: Now, from: Position) -> (u64, CompactedRead) {
        self.start_compacted_read(by, now, |log, ticket, submit| log.scan(from, ticket, submit))
    }

    pub(crate) fn get_compacted(&mut self, by: Requester, now: Now, position: Position) -> (u64, CompactedRead) {
        self.start_compacted_read(by, now, |log, ticket, submit| log.get(position, ticket, submit))
    }

    pub(crate) fn read_compacted(&mut self, by: Requester, now: Now, from: Position) -> (u64, CompactedRead) {
        self.start_compacted_read(by, now, |log, ticket, submit| log.read(from, ticket, submit))
    }

    /// Creates the compaction cursor before the first entry, with one flag as its property.
    pub(crate) fn create_compaction_cursor(&mut self, reply: MoveReply, now: Now, flag: &str) {
        let by = Requester::Reply(reply);
        let properties = [(flag.to_owned(), "1".to_owned())].into();
        let (cursor, _) = self.create_cursor(by, now, super::COMPACTION_CURSOR, Position::EARLIEST, properties);
        self.compaction_cursor = Some(cursor);
    }

    /// Deletes the compaction cursor, if there is one.
    pub(crate) fn delete_compaction_cursor(&mut self, reply: MoveReply, env: &TopicEnv<'_>) {
        let Some(cursor) = self.compaction_cursor.take() else { return };
        self.apply_retention(env); // `compaction` I3
        self.delete_cursor(Requester::Reply(reply), env.now, cursor);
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
