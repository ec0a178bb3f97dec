//! Write caching (ADR 0053): which entries may get a receipt before their fsync, and how a log continues after a power loss.
//!
//! **Invariants**
//! - I1  a cached entry is in the same block of [`OFFSET_BLOCK`] offsets as the message before it. So a log that continues with the
//!   next block reuses no offset, and no consumer's position skips a new message.
//!
//! **Tests**  below; `sim power-loss`; `chaos/live/python/storage/write_caching.py`.

use super::TopicLog;
use super::state::OFFSET_BLOCK;
use crate::TopicEnv;
use base::{NodeId, Position};
use wire::bookie::BookieResponse;
use wire::payload::Labels;
use wire::stored::{EntryFormat, StoredHead};

impl TopicLog {
    /// Whether a client's entry may be cached. `end` is the offset after the previous entry.
    pub(crate) fn may_cache(&self, head: &StoredHead, body: &[u8], end: u64, env: &TopicEnv<'_>) -> bool {
        let Some(caching) = self.settings.caching else { return false };
        // I1. Likewise, the entry that completes Kafka's `flush.messages` is fsynced.
        if !stays_in_block(end, head.index, OFFSET_BLOCK) || !stays_in_block(end, head.index, caching.flush_messages) {
            return false;
        }
        if !env.core.is_format_17_enabled() {
            return false;
        }
        // A cached entry holds the tenant's share until its fsync, and a delayed fsync would then throttle the tenant.
        if env.limits.shares.is_half_used(env.now.mono, self.name.tenant()) {
            return false;
        }
        !(head.format == EntryFormat::Pulsar && is_dead_letter(body))
    }

    /// The first entry that is readable and not durable. It may not leave the region yet.
    pub(crate) fn first_unsynced(&self) -> Position {
        self.ledger.appender().first_unsynced().unwrap_or(Position::LATEST)
    }

    pub(crate) fn request_sync(&mut self) {
        self.ledger.request_sync(&mut self.ledger_fx);
    }

    pub fn handle_bookie(&mut self, from: NodeId, response: BookieResponse, env: &mut TopicEnv<'_>) {
        if !self.is_gone() {
            self.ledger.handle_bookie(env.now, from, response, &mut self.ledger_fx);
            if self.settings.caching.is_some_and(|caching| caching.is_eager) {
                self.request_sync();
            }
        }
    }

    /// Called when the log is loaded. Skips the offsets and sequence numbers that lost messages may have had.
    pub(crate) fn resume_after_power_loss(&mut self, env: &mut TopicEnv<'_>) {
        if !self.ledger.store().record().truncated {
            return;
        }
        self.state.next_index = self.ledger.resume_index(self.state.next_index.next_multiple_of(OFFSET_BLOCK));
        if let Some(map) = &mut self.state.offsets {
            map.skip_to(self.state.next_index);
        }
        if let Some(idempotence) = self.state.idempotence.if_used() {
            idempotence.allow_gaps();
        }
        let last = self.chain().last_confirmed();
        self.terminated.iter_mut().for_each(|end| **end = last.min(**end));
        self.was_truncated = true;
        env.out.alarm(format!(
            "topic {} uses write caching, and a power loss may have taken acknowledged messages after {last}; it continues at offset {}",
            self.name, self.state.next_index
        ));
    }

    pub fn was_truncated(&self) -> bool {
        self.was_truncated
    }
}

/// The original of a dead letter or a retry is acknowledged after the receipt. The properties are AMQP's and Pulsar's.
fn is_dead_letter(body: &[u8]) -> bool {
    Labels::of_entry(body)
        .is_ok_and(|labels| labels.properties.iter().any(|(name, _)| matches!(*name, "x-death" | "REAL_TOPIC")))
}

/// Whether the offset `last` is in the block of the offset before `end`.
fn stays_in_block(end: u64, last: u64, block: u64) -> bool {
    last < end.next_multiple_of(block)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_an_entry_that_reaches_another_block_is_not_cached() {
        let cases = [(0, 0), (1, 9), (1, 10), (9, 9), (10, 10), (11, 11), (11, 500)];
        assert_eq!(
            cases.map(|(end, last)| stays_in_block(end, last, 10)),
            [false, true, false, true, false, true, false]
        );
        assert!(!stays_in_block(7, 7, 1), "flush.messages=1");
    }
}
