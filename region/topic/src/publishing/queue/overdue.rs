//! Timeout of publishes that were accepted just before the disk or the metadata store became full.
//!
//! The bookie rejects such an entry, and the log retries until there is space. That can take arbitrarily long, so after
//! [`FULL_TIMEOUT`] the producer gets the error that a new message would get. The entry stays in the log's queue: it may be
//! stored later, as after any error or lost connection, and deduplication then tracks it.
//!
//! **Invariants**
//! - I1  a publish gets exactly one response: a receipt or an error.
//! - I2  a producer that gets this error for one message never gets a receipt for another one that was pending at that time.
//!
//! **Tests**  `region/broker/src/topic_tests/full_disk.rs`.

use crate::TopicEnv;
use crate::publishing::queue::{PublishQueue, Source, release};
use api::client::ProducerKey;
use api::event::{ClientEvent, ErrorCode};
use base::Mono;
use std::time::Duration;

/// How long an accepted message waits while the disk is full. Clients time out after 30 s without learning the cause.
const FULL_TIMEOUT: Duration = Duration::from_secs(5);

impl PublishQueue {
    /// Whether a client has waited longer than [`FULL_TIMEOUT`].
    pub fn has_overdue(&self, now: Mono) -> bool {
        let oldest = self.pending.iter().find(|pending| pending.source.producer().is_some());
        oldest.is_some_and(|pending| pending.since + FULL_TIMEOUT <= now)
    }

    /// Fails all waiting client publishes if one is overdue (I2). They get no second response (I1).
    pub(crate) fn reject_overdue(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        if !self.has_overdue(env.now.mono) {
            return;
        }
        self.reject_pending(reason, |_, _| true, env);
        assert!(!self.has_overdue(env.now.mono), "overdue I1: a publish gets one response");
    }

    /// Fails all waiting publishes of the producers that match.
    pub(crate) fn reject_pending(
        &mut self,
        reason: &str,
        matches: impl Fn(ProducerKey, &TopicEnv<'_>) -> bool,
        env: &mut TopicEnv<'_>,
    ) {
        for pending in &mut self.pending {
            if !pending.source.producer().is_some_and(|key| matches(key, env)) {
                continue;
            }
            let source = std::mem::replace(&mut pending.source, Source::Abandoned);
            release(&source, pending.charged, env);
            let send_error = |ProducerKey { producer_id, .. }, sequence_id| ClientEvent::SendError {
                producer_id,
                sequence_id,
                code: ErrorCode::Storage,
                text: reason.to_owned(),
            };
            let (key, error) = match source {
                Source::Client { key, ids, .. } => (key, send_error(key, ids.last())),
                Source::Kafka { key, .. } => (key, send_error(key, 0)),
                Source::Rejected { key, error } => (key, *error),
                Source::Link | Source::Internal | Source::Abandoned => continue,
            };
            env.out.emit(key.conn, error);
            if let Some(on_close) = pending.on_close.take() {
                env.out.emit(key.conn, *on_close);
            }
        }
    }
}
