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
use api::event::{ClientEvent, ErrorCode};
use base::Mono;
use std::time::Duration;

/// How long an accepted message waits while the disk is full. Clients time out after 30 s without learning the cause.
const FULL_TIMEOUT: Duration = Duration::from_secs(5);

/// A timed-out publish that needs an error response.
#[derive(Debug)]
struct Overdue {
    source: Source,
    bytes: u64,
    /// The producer's close event, sent after this response.
    on_close: Option<Box<ClientEvent>>,
}

impl PublishQueue {
    /// Whether a client has waited longer than [`FULL_TIMEOUT`].
    pub fn has_overdue(&self, now: Mono) -> bool {
        let oldest = self.pending.iter().find(|pending| pending.source.producer().is_some());
        oldest.is_some_and(|pending| pending.since + FULL_TIMEOUT <= now)
    }

    /// Takes all waiting client publishes if one is overdue (I2); they get no second response (I1).
    fn take_overdue(&mut self, now: Mono) -> Vec<Overdue> {
        if !self.has_overdue(now) {
            return Vec::new();
        }
        let clients = self.pending.iter_mut().filter(|pending| pending.source.producer().is_some());
        let overdue = clients.map(|pending| Overdue {
            source: std::mem::replace(&mut pending.source, Source::TimedOut),
            bytes: pending.bytes,
            on_close: pending.on_close.take(),
        });
        let overdue = overdue.collect();
        assert!(!self.has_overdue(now), "overdue I1: a publish gets one response");
        overdue
    }

    pub(crate) fn reject_overdue(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for Overdue { source, bytes, on_close } in self.take_overdue(env.now.mono) {
            release(&source, bytes, env);
            let (key, error) = match source {
                Source::Client { key, sequence_id, highest_sequence_id, .. } => {
                    let sequence_id = sequence_id.max(highest_sequence_id.unwrap_or(0));
                    let (producer_id, code, text) = (key.producer_id, ErrorCode::Storage, reason.to_owned());
                    (key, ClientEvent::SendError { producer_id, sequence_id, code, text })
                }
                Source::Kafka { key, .. } => {
                    let (producer_id, code, text) = (key.producer_id, ErrorCode::Storage, reason.to_owned());
                    (key, ClientEvent::SendError { producer_id, sequence_id: 0, code, text })
                }
                Source::Rejected { key, error } => (key, *error),
                Source::Link | Source::Internal | Source::TimedOut => continue,
            };
            env.out.emit(key.conn, error);
            if let Some(on_close) = on_close {
                env.out.emit(key.conn, *on_close);
            }
        }
    }
}
