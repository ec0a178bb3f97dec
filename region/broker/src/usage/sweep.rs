//! Runs the sweep that reads the summaries of evicted topics, and finds those that a crash left uncounted
//! (`topic::accounting::sweep`).
//!
//! **Invariants**
//! - I1  at most [`COUNTING_MAX`] topics are counted at a time, to leave storage capacity for topics with clients.
//! - I2  reading does not wait for counting, so that the backlogs of evicted topics show soon after a start.

use crate::maintenance::loader::has_work;
use crate::router::TopicRouter;
use crate::topics::Topics;
use api::event::ErrorCode;
use base::{Mono, OwnerId, Position, TopicName, earliest};
use context::owners::SWEEP_REQUEST;
use context::{BrokerContext, offload_rules};
use managed::ManagedRecord;
use membership::{BundleId, Owner};
use meta_api::{MetaRequest, MetaResponse, Versioned};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::keys;
use tenancy::keys::Key;
use topic::TopicEnv;
use topic::accounting::accountant::UnloadedTopic;
use topic::accounting::mark::{LogSummary, PendingUsage, UsageMark, valid_summary};
use topic::accounting::sweep::{START_DELAY, Sweep};

/// The pauses between two steps that load topics, and between two pages.
const STEP_INTERVAL: Duration = Duration::from_millis(20);
const PAGE_INTERVAL: Duration = Duration::from_millis(1);

/// Timeout for a metadata response, and for counting one topic.
const TIMEOUT: Duration = Duration::from_secs(10);

const PAGE_RECORDS: u32 = 1_024;

const COUNTING_MAX: usize = 64;
/// Reading pauses while this many topics wait to be loaded.
const WAITING_MAX: usize = 100_000;

/// The running sweep. Its schedule is in [`Topics`], because a topic that closes uncounted asks for a sweep.
#[derive(Debug, Default)]
pub(crate) struct Sweeper {
    /// Sequence number of the last request.
    seq: u64,
    pass: Option<SweepPass>,
}

#[derive(Debug, Default)]
struct SweepPass {
    /// When to request the next page, or the last one again; `None` once all are read.
    read_at: Option<Mono>,
    load_at: Mono,
    /// The last key that was read.
    after: Option<String>,
    has_found: bool,
    /// Bundles without an owner whose evicted topics need one.
    to_assign: BTreeSet<BundleId>,
    to_load: Vec<TopicName>,
    /// Topics that are being counted, each with its timeout.
    counting: Vec<(OwnerId, Mono)>,
}

impl SweepPass {
    fn next_read(&self) -> Option<Mono> {
        self.read_at.filter(|_| self.to_load.len() < WAITING_MAX)
    }

    fn has_waiting(&self) -> bool {
        !self.to_load.is_empty() || !self.to_assign.is_empty()
    }

    fn load_next(&mut self, router: &mut TopicRouter<'_>) {
        let now = router.now.mono;
        self.load_at = now + STEP_INTERVAL;
        while !router.bundles.is_assigning_many()
            && let Some(bundle) = self.to_assign.pop_first()
        {
            router.assign_if_unowned(&bundle);
        }
        let is_busy = |slot: &OwnerId| router.topics.by_slot.get(slot).is_some_and(|topic| !topic.account.is_current());
        self.counting.retain(|(slot, until)| now < *until && is_busy(slot));
        let mut budget = PAGE_RECORDS;
        while self.counting.len() < COUNTING_MAX
            && budget > 0
            && !router.bundles.is_assigning_many()
            && let Some(name) = self.to_load.pop()
        {
            budget -= 1;
            self.counting.extend(load_to_count(&name, router).map(|slot| (slot, now + TIMEOUT))); // I1
        }
    }
}

impl Sweeper {
    pub(crate) fn next_deadline(&self, schedule: &Sweep) -> Option<Mono> {
        let Some(pass) = &self.pass else { return schedule.next_start() };
        let load_at = (pass.has_waiting() || pass.read_at.is_none()).then_some(pass.load_at);
        earliest(pass.next_read(), load_at)
    }

    /// Loads the next topics to count, and requests the next page of records. Starts a sweep if none is running.
    pub(crate) fn step(&mut self, router: &mut TopicRouter<'_>) {
        let now = router.now.mono;
        let mut pass = self.pass.take().unwrap_or_else(|| {
            router.topics.sweep.begin();
            SweepPass { read_at: Some(now), ..SweepPass::default() }
        });
        if pass.load_at <= now {
            pass.load_next(router);
        }
        if pass.read_at.is_none() && !pass.has_waiting() {
            return router.topics.sweep.finish(now, pass.has_found);
        }
        // I2
        if pass.next_read().is_some_and(|at| at <= now) {
            self.seq += 1;
            pass.read_at = Some(now + TIMEOUT);
            router.topics.closed_during_read = Some(BTreeSet::new());
            let prefix = keys::MANAGED_LEDGERS.to_owned();
            let after = pass.after.clone();
            let request = MetaRequest::Range { prefix, after, limit: PAGE_RECORDS };
            router.out.send_usage_request(SWEEP_REQUEST | self.seq, request);
        }
        self.pass = Some(pass);
    }

    /// Handles a page of log records and usage marks.
    pub(crate) fn handle_page(&mut self, seq: u64, response: MetaResponse, router: &mut TopicRouter<'_>) {
        let Some(pass) = self.pass.as_mut().filter(|_| seq & !SWEEP_REQUEST == self.seq) else { return };
        let now = router.now.mono;
        let closed = router.topics.closed_during_read.take();
        let MetaResponse::Range { mut items, more } = response else {
            pass.read_at = Some(now + START_DELAY);
            return;
        };
        if more && items.len() > 1 {
            items.pop_if(|(key, _)| !key.ends_with(keys::USAGE_MARK)); // The next page returns it together with its mark.
        }
        pass.after = items.last().map(|(key, _)| key.clone());
        pass.read_at = more.then_some(now + PAGE_INTERVAL);
        router.with_table(|topics, env| scan_page(items, closed.as_ref(), pass, topics, env));
        if !more {
            router.topics.sweep.record_scanned();
        }
    }
}

/// `closed` is [`Topics::closed_during_read`].
fn scan_page(
    items: Vec<(String, Versioned)>,
    closed: Option<&BTreeSet<TopicName>>,
    pass: &mut SweepPass,
    topics: &mut Topics,
    env: &mut TopicEnv<'_>,
) {
    let core = env.core;
    let mut items = items.into_iter().peekable();
    while let Some((key, record)) = items.next() {
        let of_mark = key.strip_suffix(keys::USAGE_MARK);
        let mark = items.next_if(|(next, _)| next.strip_suffix(keys::USAGE_MARK) == Some(&key));
        let Some(Key::ManagedLedger(name)) = Key::parse(of_mark.unwrap_or(&key)) else { continue };
        let owner = core.owner_of(&name);
        if topics.has(&name) || matches!(owner, Owner::Remote(_)) {
            continue;
        }
        if of_mark.is_some() {
            remove_mark(name, &record, topics);
            continue;
        }
        let is_evicted = topics.evicted.get(&name).is_some();
        if (is_evicted && !core.offloads_early) || !core.directory.has_topic(&name) {
            continue;
        }
        let mut summary = mark.as_ref().and_then(|(_, mark)| valid_summary(mark, record.version));
        // A topic is evicted only once it is counted, and a change of its rules for offloading shows in the summary's digest.
        let is_current = closed.is_some_and(|closed| !closed.contains(&name)) && owner != Owner::Unowned;
        if let Some(summary) = summary.take_if(|_| is_current && !core.offloads_early) {
            topics.adopt_summary(&name, summary, env);
            continue;
        }
        let Some(log) = ManagedRecord::read(&record.value) else { continue };
        let mark = mark.map(|(_, mark)| UsageMark::decode(&mark.value, Position::EARLIEST)).unwrap_or_default();
        let shows_backlog = core.keeps_loaded(mark.stored.0, log.cursor_ledger) && !core.is_suspended(name.tenant());
        let has_work = offload_rules::has_work(core, &log) || !mark.covers(&log);
        match summary.filter(|_| !has_work) {
            Some(_) if is_evicted => (),
            Some(summary) if owner == Owner::Unowned => {
                let needs_owner = shows_backlog || summary.due_ms.is_some();
                pass.to_assign.extend(core.bundle_of(&name).filter(|_| needs_owner));
                pass.has_found |= needs_owner;
            }
            Some(summary) if is_current => {
                topics.adopt_summary(&name, summary, env);
            }
            // The next sweep reads it again.
            Some(_) => pass.has_found = true,
            None if (shows_backlog || has_work) && !is_locked(&name, &log, core) => {
                pass.has_found = true;
                pass.to_load.push(name);
            }
            None => (),
        }
    }
}

/// A topic whose encryption key is missing would be loaded by every sweep and never counted.
fn is_locked(name: &TopicName, log: &ManagedRecord, core: &BrokerContext) -> bool {
    let keyring = &core.keyring;
    let tenant = name.tenant();
    let oldest = log.ledgers.iter().find_map(|ledger| Some(ledger.key?.version));
    let missing = oldest.filter(|version| !keyring.log_keys(tenant).is_some_and(|keys| keys.has(*version)));
    matches!(keyring.key_error(tenant, missing), Some((ErrorCode::NotAllowed, _)))
}

fn remove_mark(name: TopicName, found: &Versioned, topics: &mut Topics) {
    let mark = UsageMark::decode(&found.value, Position::EARLIEST);
    let pending = PendingUsage { mark, version: Some(found.version), ..PendingUsage::default() };
    let slot = topics.new_slot();
    topics.accountant.adopt_unloaded(slot, UnloadedTopic { name, pending, log: LogSummary::default(), summary: None });
}

/// Returns the topic's slot if this call loads it.
fn load_to_count(name: &TopicName, router: &mut TopicRouter<'_>) -> Option<OwnerId> {
    // It may have been loaded and evicted since its record was read.
    let is_evicted = router.topics.evicted.get(name).is_some() && !router.core.offloads_early;
    let policies = router.core.directory.effective(name).filter(|_| !router.topics.has(name) && !is_evicted)?;
    let slot = router.load_or_assign(name)?;
    router.topics.by_slot.get_mut(&slot)?.account.is_sweep_load = !has_work(&policies, router.core);
    Some(slot)
}
