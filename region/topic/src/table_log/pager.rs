//! Reads the pages that a table requests from its log, and keeps the table within its budget.

use super::table_entry;
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use base::{Mono, Rng};
use managed::{Read, ReadId};
use std::collections::BTreeMap;
use std::time::Duration;
use table::{PageRead, Table};
use tenancy::accounts::{Account, Growth};

/// The budget of a table whose tenant is short of memory.
const BUDGET_BYTES_MIN: usize = 256 << 10;
/// Pending reads, and reads that one step starts.
const READS_MAX: usize = 32;
const READ_BYTES: u64 = 1 << 20;
const BUSY_PAUSE: Duration = Duration::from_millis(10);
const FAILURE_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Pager {
    requester: Requester,
    budget_bytes: usize,
    /// The account that pays for the table's memory.
    account: Account,
    /// Draws the budget in simulations.
    rng: Rng,
    pending: BTreeMap<ReadId, PageRead>,
    paused_until: Option<Mono>,
    due: Option<Mono>,
    /// The reason for the last failed read, until the host has taken it.
    failure: Option<String>,
    has_raised_alarm: bool,
}

impl Pager {
    /// Requests that may wait for pages. Each round handles all of them in one step.
    pub(crate) const WAITERS_MAX: usize = 2_000;

    pub(crate) fn new(requester: Requester, budget_bytes: usize, account: Account, log: &TopicLog) -> Self {
        Self {
            requester,
            budget_bytes,
            account,
            rng: log.fork_rng("table budget"),
            pending: BTreeMap::new(),
            paused_until: None,
            due: None,
            failure: None,
            has_raised_alarm: false,
        }
    }

    /// When the host must settle again.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Why a page could not be read. The read is repeated, but the requests that wait should fail now.
    pub(crate) fn take_failure(&mut self) -> Option<String> {
        self.failure.take()
    }

    /// Call it before the table's entries are appended.
    pub(crate) fn apply_budget(&mut self, table: &mut Table, env: &TopicEnv<'_>) {
        let simulated = env.core.options.sim_overrides.and_then(|overrides| overrides.table_bytes_max);
        table.set_budget(match simulated {
            Some(bytes_max) => usize::try_from(self.rng.below(bytes_max)).unwrap_or(0),
            None if table.memory_bytes() <= BUDGET_BYTES_MIN || self.account.allows(Growth::Cache) => self.budget_bytes,
            None => BUDGET_BYTES_MIN,
        });
    }

    /// Evicts pages and starts reads. Call it after every caller of the table has had its turn.
    pub(crate) fn settle(&mut self, table: &mut Table, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        table.evict();
        self.paused_until.take_if(|until| *until <= now);
        for _ in self.pending.len()..READS_MAX {
            let Some(page) = self.paused_until.is_none().then(|| table.take_read()).flatten() else { break };
            match log.read_sparse(self.requester, env.now, page.position, 1, READ_BYTES) {
                Read::Pending(read) => _ = self.pending.insert(read, page),
                Read::Ready(entries) => self.load(page, Ok(entries), table, log, env),
                Read::AtTail => self.load(page, Ok(Vec::new()), table, log, env),
                Read::Busy => {
                    table.repeat_read(page);
                    self.paused_until = Some(now + BUSY_PAUSE);
                }
            }
        }
        self.due = if table.is_round_due() || self.failure.is_some() { Some(now) } else { self.paused_until };
    }

    pub(crate) fn handle_read(
        &mut self,
        (read, result): (ReadId, ReadResult),
        table: &mut Table,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if let Some(page) = self.pending.remove(&read) {
            self.load(page, result, table, log, env);
        }
    }

    fn load(&mut self, page: PageRead, result: ReadResult, table: &mut Table, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let position = page.position;
        let reason = match result {
            Ok(entries) => {
                let entry = entries.first().filter(|entry| entry.position == position).and_then(table_entry);
                let loaded = entry.map(|entry| table.load_page(&page, &entry));
                if loaded == Some(Ok(())) {
                    return;
                }
                let text = format!(
                    "entry {position} of {} has stored state, and is missing or damaged: restore the topic from a backup",
                    log.name()
                );
                // A standby trims what its primary has trimmed, and then loads its table again.
                if !log.is_copy_standby() && !std::mem::replace(&mut self.has_raised_alarm, true) {
                    env.out.alarm(text.clone());
                }
                text
            }
            Err(error) => format!("the state in {} cannot be read now: {error}; try again", log.name()),
        };
        table.repeat_read(page);
        self.paused_until = Some(env.now.mono + FAILURE_PAUSE);
        self.failure = Some(reason);
    }
}
