//! The redo records of a transaction log (ADR 0065): the cursor that keeps them, and the passes that topics need after a failover.
//!
//! The records may name topics of other namespaces, which move by themselves. So each namespace has a pass of its own, and a standby
//! runs one too.
//!
//! **Invariants**
//! - I1  the cursor passes a record only when all topics have ended its transaction.
//! - I2  it passes no inherited record before every namespace has had its pass, or is served by a region that is up.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/transactions.rs`.

use super::pass::RunningPass;
use super::recovery::{send, unrecovered_failover};
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::own_cursor::REDO_CURSOR;
use crate::log::requests::{ReadResult, Requester};
use api::txn_log::{LogSignal, Pass};
use base::{Mono, NamespaceName, Position, Tenure, TopicName, TxnId, earliest};
use context::BrokerContext;
use managed::CursorId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use txn::coordinator::Coordinator;

/// Between two moves of the cursor. A failover redoes the records of about twice this time.
const REVIEW_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
struct State {
    complete: BTreeSet<(NamespaceName, Pass)>,
    wanted: BTreeSet<(NamespaceName, Pass)>,
    running: Option<RunningPass>,
    /// In the primary: the failover whose records are inherited, and the namespaces that may need them (I2).
    inherited: Option<(Tenure, BTreeSet<NamespaceName>)>,
    /// In a standby: the last entry that the primary has too, and the namespaces that the later records name.
    late: Option<(Position, BTreeSet<NamespaceName>)>,
    /// In a standby: the primary has all its records.
    is_prefix: bool,
    /// The cursor moves to this position when these transactions have finished (I1).
    next_mark: Option<(Position, Vec<TxnId>)>,
    review_at: Option<Mono>,
}

/// Empty in every topic but a transaction log.
#[derive(Debug, Default)]
pub(crate) struct RedoRecords(Option<Box<State>>);

fn find_cursor(log: &TopicLog) -> Option<(CursorId, Position)> {
    let id = log.ledger().cursors().durable_named(REDO_CURSOR)?;
    Some((id, log.ledger().cursor(id)?.mark_delete()))
}

impl RedoRecords {
    pub(crate) fn open(log: &mut TopicLog, env: &TopicEnv<'_>) -> Self {
        if log.is_copy_primary() && find_cursor(log).is_none() {
            log.create_cursor(Requester::Log, env.now, REDO_CURSOR, Position::EARLIEST, BTreeMap::new());
        }
        let own = BTreeSet::from([log.name().namespace().clone()]);
        let inherited = unrecovered_failover(log, env.core).map(|(failover, _)| (failover, own));
        Self(Some(Box::new(State { inherited, ..State::default() })))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let state = self.0.as_ref()?;
        earliest(state.review_at, state.running.as_ref().and_then(RunningPass::next_deadline))
    }

    /// A topic repeats its request until it gets the reply.
    pub(crate) fn handle_await(&mut self, topic: &TopicName, pass: Pass, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Some(state) = &mut self.0 else { return };
        let is_own = topic.namespace() == log.name().namespace();
        let failover = match pass {
            Pass::Redo(failover) => failover,
            Pass::Late(failover) => {
                let is_current = !is_own || log.copy_role().is_none_or(|role| role.tenure >= failover);
                if is_current && (state.is_prefix || !log.is_copy_standby()) {
                    send(topic, log.name().namespace(), LogSignal::Complete(pass), env);
                }
                return;
            }
        };
        let key = (topic.namespace().clone(), pass);
        let running = state.running.as_ref().filter(|running| (&running.namespace, running.pass) == (&key.0, pass));
        let is_complete = state.complete.contains(&key)
            || running.is_some_and(|running| running.is_complete_for(topic))
            || (is_own && log.is_copy_primary() && log.recovered_failover() >= failover);
        if is_complete {
            send(topic, log.name().namespace(), LogSignal::Complete(pass), env);
        } else if running.is_none() && !is_own {
            state.wanted.insert(key); // The log begins its own pass when it has taken over.
        }
    }

    /// Called when a standby accepts its primary's link.
    pub(crate) fn record_prefix(&mut self) {
        self.0.iter_mut().for_each(|state| state.is_prefix = true);
    }

    /// In a standby: tells the topics of the records after `cut`. True once they have stored that.
    pub(crate) fn list_late(
        &mut self,
        failover: Tenure,
        cut: Position,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(state) = &mut self.0 else { return true };
        loop {
            let (_, namespaces) = state.late.get_or_insert_with(|| (cut, [log.name().namespace().clone()].into()));
            let mut passes = namespaces.iter().map(|namespace| (namespace.clone(), Pass::Late(failover)));
            let Some(next) = passes.find(|key| !state.complete.contains(key)) else { return true };
            state.wanted.insert(next);
            if !state.advance(log, env) {
                return false;
            }
        }
    }

    pub(crate) fn handle_stored(&mut self, topic: &TopicName, pass: Pass, last: Position) {
        if let Some(running) = self.0.as_mut().and_then(|state| state.running.as_mut()) {
            running.handle_stored(topic, pass, last);
        }
    }

    pub(crate) fn handle_read(&mut self, result: ReadResult, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if let Some(running) = self.0.as_mut().and_then(|state| state.running.as_mut()) {
            running.handle_read(result, log, env);
        }
    }

    /// Called whenever the log has no effects left. `coordinator` is `None` until that has loaded, and in a standby.
    pub(crate) fn settle(&mut self, coordinator: Option<&Coordinator>, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(state) = &mut self.0 else { return };
        let is_due = state.review_at.take_if(|at| *at <= env.now.mono).is_some();
        state.review_inherited(log, env);
        while state.advance(log, env) {
            state.review_inherited(log, env);
        }

        let Some((coordinator, (cursor, mark))) = coordinator.zip(find_cursor(log)) else { return };
        if is_due && state.inherited.is_none() && state.running.is_none() && log.may_change(env.core) {
            state.move_cursor(coordinator, cursor, log, env);
        }
        if state.inherited.is_some() || log.chain().entries_after(mark) > 0 {
            state.review_at.get_or_insert(env.now.mono + REVIEW_INTERVAL);
        }
    }
}

impl State {
    /// True if a pass has ended.
    fn advance(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> bool {
        // The topics of a namespace that has moved on would never respond.
        let has_moved = |running: &RunningPass| {
            matches!(running.pass, Pass::Redo(_)) && !env.core.is_primary_of(&running.namespace)
        };
        self.running.take_if(|running| !running.is_reading() && has_moved(running));
        if self.running.is_none()
            && let Some((namespace, pass)) = self.wanted.pop_first()
        {
            let after = match (pass, &self.late) {
                (Pass::Late(_), Some((cut, _))) => *cut,
                _ => find_cursor(log).map_or(Position::EARLIEST, |(_, mark)| mark),
            };
            self.running = Some(RunningPass::new(namespace, pass, after, log));
        }
        let Some(ended) = self.running.take_if(|running| running.advance(log, env)) else { return false };
        match (ended.pass, &mut self.inherited, &mut self.late) {
            (Pass::Redo(_), Some((_, namespaces)), _) | (Pass::Late(_), _, Some((_, namespaces))) => {
                namespaces.extend(ended.others);
            }
            _ => (),
        }
        let key = (ended.namespace, ended.pass);
        self.wanted.remove(&key);
        self.complete.insert(key);
        true
    }

    /// I2
    fn review_inherited(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let Some((failover, namespaces)) = &self.inherited else { return };
        let mut is_needed = false;
        for namespace in namespaces {
            match need_of(namespace, env.core) {
                Need::Nothing => (),
                Need::Pass(pass) if self.complete.contains(&(namespace.clone(), pass)) => (),
                Need::Pass(pass) => {
                    self.wanted.insert((namespace.clone(), pass));
                    is_needed = true;
                }
                Need::Unknown => is_needed = true,
            }
        }
        if !is_needed && log.may_change(env.core) && log.mark_recovered(*failover, env.now) {
            self.inherited = None;
        }
    }

    /// I1
    fn move_cursor(&mut self, coordinator: &Coordinator, cursor: CursorId, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let has_finished =
            |(_, txns): &mut (Position, Vec<TxnId>)| !txns.iter().any(|txn| coordinator.is_unfinished(*txn));
        if let Some((position, _)) = self.next_mark.take_if(has_finished)
            && log.chain().contains(position)
        {
            log.ack_up_to(env.now, cursor, position);
        }
        self.next_mark.get_or_insert_with(|| (log.chain().last_confirmed(), coordinator.committing().collect()));
    }
}

/// What a namespace needs of inherited records.
enum Need {
    Nothing,
    Pass(Pass),
    /// Its primary is down, and this region may yet take over.
    Unknown,
}

fn need_of(namespace: &NamespaceName, core: &BrokerContext) -> Need {
    match core.log_copies(namespace).zip(core.directory.protected_primary(namespace)) {
        Some((copies, primary)) if *primary == core.options.region_name => Need::Pass(Pass::Redo(copies.failover)),
        Some((_, primary)) if !core.is_region_up(primary) => Need::Unknown,
        _ => Need::Nothing,
    }
}
