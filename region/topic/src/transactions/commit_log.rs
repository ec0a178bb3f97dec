//! A protected namespace's commit log: a replicated system topic with a record of each committed transaction (ADR 0043).
//!
//! The primary region appends the records, and its links send each after the messages that were stored before it. So a record in
//! another region means that the whole transaction is there. That region passes each topic its part, and then moves the cursor.
//!
//! **States**  Idle → Waiting (for the cursor's creation, or a read) → Applying (one batch of records) → Idle.
//!
//! **Invariants**
//! - I1  records are applied in order, and the cursor passes one only when all of its topics have stored their parts.
//!
//! **Tests**  `region/broker/src/topic_tests/whole_transactions.rs`.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::own_cursor::{CURSOR, find_cursor};
use crate::log::requests::{Completion, Requester};
use api::commit_log::{CommitSignal, Part, Parts};
use api::txn::TxnMessage;
use base::{Domain, Mono, Position, TopicName, TxnId};
use context::outbox::TopicEvent;
use managed::{Entry, Read};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use wire::stored::StoredHead;

const PRODUCER: &str = "meridian.commits";
const BATCH_RECORDS: u32 = 256;
const BATCH_BYTES: u64 = 256 << 10;
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Idle,
    Waiting,
    /// After a failed request.
    Pausing(Mono),
    Applying {
        last: Position,
        /// The parts of the topics that have not confirmed them.
        parts: BTreeMap<TopicName, Vec<(TxnId, Part)>>,
        send_at: Mono,
    },
}

#[derive(Debug)]
struct State {
    /// The records that are not durable yet, each with the message index after it.
    appending: VecDeque<(u64, TxnId)>,
    applied: Position,
    stage: Stage,
}

/// Empty in every other topic.
#[derive(Debug, Default)]
pub(crate) struct CommitLog(Option<Box<State>>);

impl CommitLog {
    pub(crate) fn open(&mut self, log: &TopicLog) {
        let applied = find_cursor(log).map_or(Position::EARLIEST, |(_, mark)| mark);
        self.0 = Some(Box::new(State { appending: VecDeque::new(), applied, stage: Stage::Idle }));
    }

    /// A request that gets no reply is repeated.
    pub(crate) fn handle(
        &mut self,
        from: (TxnId, TopicName),
        signal: CommitSignal,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let (Some(state), (txn, topic)) = (&mut self.0, from) else { return };
        match (signal, &mut state.stage) {
            (CommitSignal::Record(parts), _) if state.appending.iter().all(|(_, other)| *other != txn) => {
                // Names and numbers always serialise.
                let payload = serde_json::to_vec(&(txn, parts)).unwrap_or_default();
                let body = entry::internal::encode_replicated(PRODUCER, env.now.wall_ms, &payload);
                // An error means that the log has stopped, which ends the topic.
                let end = path.publishing.append_internal(body, &mut path.log, env);
                state.appending.extend(end.map(|end| (end, txn)));
            }
            (CommitSignal::Applied(up_to), Stage::Applying { last, parts, .. }) if up_to == *last => {
                parts.remove(&topic);
            }
            (CommitSignal::AwaitApplied(term), _) if !has_foreign_records_after(state.applied, &path.log) => {
                send(topic, CommitSignal::AllApplied(term), env);
            }
            _ => (),
        }
    }

    pub(crate) fn settle(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(state) = self.0.as_mut().filter(|_| log.is_ready()) else { return };
        while let Some((_, txn)) = state.appending.pop_front_if(|(end, _)| *end <= log.state().next_index) {
            super::send(txn, CommitSignal::Recorded.into(), log, env);
        }
        while state.advance(log, env) {}
    }

    pub(crate) fn complete(&mut self, done: Completion, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Some(state) = &mut self.0 else { return };
        state.stage = match done {
            Completion::Read { result: Ok(entries), .. } => applying(&entries, log, env),
            Completion::Cursor { result: Ok(()), .. } => Stage::Idle,
            _ => Stage::Pausing(env.now.mono + RETRY_INTERVAL),
        };
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        match self.0.as_ref()?.stage {
            Stage::Idle | Stage::Waiting => None,
            Stage::Pausing(at) | Stage::Applying { send_at: at, .. } => Some(at),
        }
    }
}

impl State {
    /// Takes the next step. True if another one may be possible.
    fn advance(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> bool {
        let now = env.now.mono;
        match &mut self.stage {
            Stage::Idle => return self.start_batch(log, env),
            Stage::Pausing(until) if *until <= now => self.stage = Stage::Idle,
            Stage::Applying { last, parts, .. } if parts.is_empty() => {
                let last = *last;
                self.pass(last, log, env); // I1
                self.stage =
                    if env.out.work.is_spent() { Stage::Pausing(now + Duration::from_millis(1)) } else { Stage::Idle };
            }
            Stage::Applying { last, parts, send_at } if *send_at <= now => {
                *send_at = now + RETRY_INTERVAL;
                for (topic, parts) in parts {
                    send(topic.clone(), CommitSignal::Apply(*last, parts.clone()), env);
                }
            }
            Stage::Waiting | Stage::Pausing(_) | Stage::Applying { .. } => return false,
        }
        true
    }

    fn start_batch(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> bool {
        if find_cursor(log).is_none() {
            log.create_cursor(Requester::CommitLog, env.now, CURSOR, Position::EARLIEST, BTreeMap::new());
            self.stage = Stage::Waiting;
            return false;
        }
        let from = log.chain().next(self.applied);
        let last = log.chain().last_confirmed();
        if !has_foreign_records_after(self.applied, log) {
            // This region's own records are passed once for each ledger, which can then be trimmed.
            if log.chain().contains(last) && self.applied.ledger < last.ledger {
                self.pass(last, log, env);
            }
            return false;
        }
        self.stage = match log.read(Requester::CommitLog, env.now, from, BATCH_RECORDS, BATCH_BYTES) {
            Read::Ready(entries) => applying(&entries, log, env),
            Read::Pending(_) => Stage::Waiting,
            Read::Busy | Read::AtTail => Stage::Pausing(env.now.mono + RETRY_INTERVAL),
        };
        true
    }

    fn pass(&mut self, last: Position, log: &mut TopicLog, env: &TopicEnv<'_>) {
        self.applied = last;
        if let Some((cursor, _)) = find_cursor(log) {
            log.ack_up_to(env.now, cursor, last);
        }
    }
}

fn has_foreign_records_after(position: Position, log: &TopicLog) -> bool {
    log.chain().entries_after(position) > log.chain().entries_after(log.state().origin_index.last_local())
}

/// The stage that applies the other regions' records among these entries.
fn applying(entries: &[Entry], log: &TopicLog, env: &mut TopicEnv<'_>) -> Stage {
    let Some(last) = entries.last() else { return Stage::Pausing(env.now.mono + RETRY_INTERVAL) };
    let foreign =
        entries.iter().filter(|entry| StoredHead::decode(&entry.data.head).is_ok_and(|head| head.origin.is_some()));
    let payloads = foreign.filter_map(|entry| entry::internal::decode(PRODUCER, &entry.data.body));
    let mut parts = BTreeMap::<_, Vec<_>>::new();
    for (txn, all) in payloads.filter_map(|payload| serde_json::from_slice::<(TxnId, Parts)>(&payload).ok()) {
        for (local, part) in all {
            if let Ok(topic) = TopicName::new(Domain::Persistent, log.name().namespace().clone(), &local) {
                parts.entry(topic).or_default().push((txn, part));
            }
        }
    }
    env.out.work.add(entries.len() as u64);
    Stage::Applying { last: last.position, parts, send_at: env.now.mono }
}

/// Sends a message of a standby, which is about no single transaction.
pub(crate) fn send(topic: TopicName, signal: CommitSignal, env: &mut TopicEnv<'_>) {
    env.out.notify(TopicEvent::Txn(Box::new(TxnMessage {
        txn: TxnId::default(),
        topic,
        log: None,
        signal: signal.into(),
    })));
}
