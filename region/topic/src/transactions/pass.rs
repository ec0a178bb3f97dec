//! One pass of a transaction log over its redo records: it gives the topics of one namespace their parts (ADR 0065).
//!
//! **States**  Idle → Reading → Sending → Idle, for each batch of entries.
//!
//! **Invariants**
//! - I1  a topic gets its parts in the order of the log, and the next batch only when it has stored the previous one.

use super::recovery::send;
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use crate::table_log::table_entry;
use api::txn_log::{Committed, LogSignal, Pass};
use base::{Mono, NamespaceName, Position, TopicName};
use managed::{Entry, Read};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use txn::redo::RedoReader;

const BATCH_ENTRIES: u32 = 1_000;
const BATCH_BYTES: u64 = 256 << 10;
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// After a step whose budget is spent.
const YIELD_INTERVAL: Duration = Duration::from_millis(1);
/// After a record that cannot be decoded.
const DAMAGED_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Debug)]
enum Stage {
    Idle,
    Reading,
    Pausing(Mono),
    /// With the parts of the topics that have not stored them.
    Sending {
        parts: BTreeMap<TopicName, Vec<Committed>>,
        send_at: Mono,
    },
}

#[derive(Debug)]
pub(super) struct RunningPass {
    pub(super) namespace: NamespaceName,
    pub(super) pass: Pass,
    /// The other namespaces that the records have named.
    pub(super) others: BTreeSet<NamespaceName>,
    reader: RedoReader,
    /// Only the records count that end after this entry.
    after: Position,
    /// The last entry that is read, and the last one to read.
    read: Position,
    until: Position,
    stage: Stage,
}

impl RunningPass {
    /// Over the records after `after` that the log has now.
    pub(super) fn new(namespace: NamespaceName, pass: Pass, after: Position, log: &TopicLog) -> Self {
        let until = log.chain().last_confirmed();
        let reader = RedoReader::default();
        // The cursor is never within a record that is needed, but a cut may be.
        let read = if matches!(pass, Pass::Late(_)) { Position::EARLIEST } else { after };
        Self { namespace, pass, others: BTreeSet::new(), reader, after, read, until, stage: Stage::Idle }
    }

    /// Whether the topic has all its parts. It need not wait for a topic that is unavailable.
    pub(super) fn is_complete_for(&self, topic: &TopicName) -> bool {
        self.read >= self.until && matches!(&self.stage, Stage::Sending { parts, .. } if !parts.contains_key(topic))
    }

    pub(super) fn is_reading(&self) -> bool {
        matches!(self.stage, Stage::Reading)
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        match self.stage {
            Stage::Idle | Stage::Reading => None,
            Stage::Pausing(at) | Stage::Sending { send_at: at, .. } => Some(at),
        }
    }

    pub(super) fn handle_stored(&mut self, topic: &TopicName, pass: Pass, last: Position) {
        if let Stage::Sending { parts, .. } = &mut self.stage
            && (pass, last) == (self.pass, self.read)
        {
            parts.remove(topic);
        }
    }

    pub(super) fn handle_read(&mut self, result: ReadResult, log: &TopicLog, env: &mut TopicEnv<'_>) {
        self.stage = match result {
            Ok(entries) => self.take_batch(&entries, log, env),
            Err(_) => Stage::Pausing(env.now.mono + RETRY_INTERVAL),
        };
    }

    /// Takes the steps that are possible now. True once every topic has stored its parts.
    pub(super) fn advance(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> bool {
        let now = env.now.mono;
        loop {
            match &mut self.stage {
                Stage::Idle if self.read >= self.until => return true,
                Stage::Idle if env.out.work.is_spent() => self.stage = Stage::Pausing(now + YIELD_INTERVAL),
                Stage::Idle => self.stage = self.read_batch(log, env),
                Stage::Pausing(until) if *until <= now => self.stage = Stage::Idle,
                Stage::Sending { parts, .. } if parts.is_empty() => self.stage = Stage::Idle, // I1
                Stage::Sending { parts, send_at } if *send_at <= now => {
                    *send_at = now + RETRY_INTERVAL;
                    for (topic, parts) in parts {
                        send(topic, log.name().namespace(), LogSignal::Parts(self.pass, self.read, parts.clone()), env);
                    }
                }
                Stage::Reading | Stage::Pausing(_) | Stage::Sending { .. } => return false,
            }
        }
    }

    fn read_batch(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> Stage {
        match log.read(Requester::Redo, env.now, log.chain().next(self.read), BATCH_ENTRIES, BATCH_BYTES) {
            Read::Ready(entries) => self.take_batch(&entries, log, env),
            Read::Pending(_) => Stage::Reading,
            Read::Busy => Stage::Pausing(env.now.mono + RETRY_INTERVAL),
            Read::AtTail => {
                self.read = self.until;
                Stage::Idle
            }
        }
    }

    fn take_batch(&mut self, entries: &[Entry], log: &TopicLog, env: &mut TopicEnv<'_>) -> Stage {
        let Some(last) = entries.last() else { return Stage::Pausing(env.now.mono + RETRY_INTERVAL) };
        env.out.work.add(entries.len() as u64);
        let mut parts = BTreeMap::<_, Vec<_>>::new();
        for entry in entries {
            let Some(payload) = table_entry(entry) else { continue };
            let found = match self.reader.read(&payload) {
                Ok(found) => found,
                Err(error) => {
                    env.out.alarm(format!("the records of {} cannot be read: {error}", log.name()));
                    return Stage::Pausing(env.now.mono + DAMAGED_INTERVAL);
                }
            };
            for (topic, committed) in found.into_iter().filter(|_| entry.position > self.after) {
                if *topic.namespace() == self.namespace {
                    parts.entry(topic).or_default().push(committed);
                } else {
                    self.others.insert(topic.namespace().clone());
                }
            }
        }
        self.read = last.position;
        Stage::Sending { parts, send_at: env.now.mono }
    }
}
