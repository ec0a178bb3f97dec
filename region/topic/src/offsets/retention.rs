//! Makes retention by time count from a ledger's largest record timestamp if that is later than its end, as in Kafka.
//!
//! When a ledger's storage time has expired, a search by time looks for a record that has not. The time index spares most reads.
//!
//! **Invariants**
//! - I1  retention by time removes a ledger only after a search under the current rule. Nothing is stored for that, so a crash or an
//!   unreadable ledger delays trimming, and loses nothing.
//!
//! **Tests**  `region/broker/src/topic_tests/kafka_produce/configs.rs`.

use super::record_time::RecordSearch;
use super::{Step, Ticket, continue_time_search, feed_time_search, read_log, step_after};
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::Completion;
use crate::log::time_rule::TimeRule;
use crate::summary::Idle;
use base::{Mono, Position};
use managed::TrimHolder;
use std::time::Duration;

const RETRY: Duration = Duration::from_secs(60);
/// Bounds how late a jump of the wall clock is noticed.
const WAIT_MAX: Duration = Duration::from_secs(3_600);

/// Releases the ledgers of one log to retention, oldest first.
#[derive(Debug)]
pub(super) struct RetentionCheck {
    pub(super) rule: TimeRule,
    /// The records up to here have expired.
    expired: Position,
    /// The oldest closed ledger after those.
    ledger: Option<LedgerCheck>,
}

#[derive(Debug)]
struct LedgerCheck {
    last: Position,
    /// When its age starts, as far as that is known.
    start_ms: u64,
    is_searched: bool,
    /// `None` during the search.
    due: Option<Mono>,
    search: Option<(Ticket, Box<RecordSearch>)>,
}

impl RetentionCheck {
    pub(super) fn new(rule: TimeRule) -> Self {
        Self { rule, expired: Position::EARLIEST, ledger: None }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.ledger.as_ref()?.due
    }

    pub(super) fn idle(&self) -> Idle {
        match &self.ledger {
            None => Idle::Forever,
            Some(ledger) if ledger.search.is_some() => Idle::No,
            Some(ledger) => Idle::Until(ledger.start_ms.saturating_add(self.rule.retention_ms)),
        }
    }

    /// Searches or releases at most one ledger.
    pub(super) fn settle(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let now = env.now;
        if self.ledger.as_ref().is_none_or(|ledger| !log.chain().contains(ledger.last)) {
            self.ledger = LedgerCheck::after(self.expired, now.mono, log);
        }
        let Some(ledger) = &mut self.ledger else { return };
        if ledger.due.take_if(|due| *due <= now.mono).is_none() {
            return;
        }
        let left_ms = ledger.start_ms.saturating_add(self.rule.retention_ms).saturating_sub(now.wall_ms);
        if left_ms > 0 {
            ledger.due = Some(now.mono + Duration::from_millis(left_ms).min(WAIT_MAX));
        } else if ledger.is_searched {
            self.expired = ledger.last;
            log.hold_trim(now, TrimHolder::Timestamps, self.expired); // I1
            self.ledger = LedgerCheck::after(self.expired, now.mono, log);
        } else {
            let mut search = Box::new(RecordSearch::for_retention(ledger.last, self.rule, now, log));
            let step = Step::Time(search.next(log));
            ledger.run(search, step, log, env);
        }
    }

    /// Handles a completion if the search waits for it.
    pub(super) fn complete(&mut self, done: Completion, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(ledger) = &mut self.ledger else { return };
        let Some((_, mut search)) = ledger.search.take_if(|(own, _)| *own == done.ticket()) else { return };
        let step = step_after(done, Some(&mut search), env.now, log);
        ledger.run(search, step, log, env);
    }
}

impl LedgerCheck {
    fn after(expired: Position, now: Mono, log: &TopicLog) -> Option<Self> {
        let chain = log.chain();
        let info = chain.ledgers_from(expired.ledger).find(|info| info.ledger > expired.ledger && info.entries > 0)?;
        let start_ms = info.closed_ms?;
        let last = chain.end_of_closed(info.ledger)?;
        Some(Self { last, start_ms, is_searched: false, due: Some(now), search: None })
    }

    /// Advances the search until it waits or ends.
    fn run(&mut self, mut search: Box<RecordSearch>, mut step: Step, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        loop {
            step = match step {
                Step::Read { from, entries } => read_log(from, entries, env.now, log),
                Step::Time(step) => continue_time_search(step, log, env),
                Step::Entries(entries) => {
                    env.out.work.add(entries.len() as u64);
                    feed_time_search(&mut search, entries, env.now, log)
                }
                Step::Wait(awaited) => return self.search = Some((awaited, search)),
                Step::Located(_) => super::failed("a search by time locates no offset"),
                Step::Done { found, .. } => {
                    self.start_ms = found.map_or(self.start_ms, |found| found.time_ms);
                    self.is_searched = true;
                    self.due = Some(env.now.mono);
                    return;
                }
                Step::Failed(reason) => {
                    self.due = Some(env.now.mono + RETRY);
                    if log.is_ready() && log.chain().contains(self.last) {
                        let text = format!(
                            "retention keeps ledger {} of topic {} until its record timestamps can be read; if it is lost, \
                             remove it with DeleteRecords: {reason}",
                            self.last.ledger,
                            log.name()
                        );
                        env.out.alarm(text);
                    }
                    return;
                }
            };
        }
    }
}
