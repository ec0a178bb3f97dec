//! Runs the sweep for topics that a crash left uncounted (`topic::accounting::sweep`).
//!
//! **Invariants**
//! - I1  at most [`COUNTING_MAX`] topics are counted at a time, to leave storage capacity for topics with clients.

use crate::maintenance::loader::has_work;
use crate::router::TopicRouter;
use crate::topics::Topics;
use api::event::ErrorCode;
use base::{Mono, OwnerId, Position, TopicName};
use context::owners::SWEEP_REQUEST;
use context::{BrokerContext, offload_rules};
use managed::ManagedRecord;
use membership::Owner;
use meta_api::{MetaRequest, MetaResponse, Versioned};
use std::time::Duration;
use tenancy::keys;
use tenancy::keys::Key;
use topic::accounting::accountant::UnloadedTopic;
use topic::accounting::mark::{LogSummary, PendingUsage, UsageMark};
use topic::accounting::sweep::{START_DELAY, Sweep};

/// Pause between two steps of a sweep.
const STEP_INTERVAL: Duration = Duration::from_millis(20);

/// Timeout for a metadata response, and for counting one topic.
const TIMEOUT: Duration = Duration::from_secs(10);

const PAGE_RECORDS: u32 = 512;

const COUNTING_MAX: usize = 16;

/// The running sweep. Its schedule is in [`Topics`], because a topic that closes uncounted asks for a sweep.
#[derive(Debug, Default)]
pub(crate) struct Sweeper {
    /// Sequence number of the last request.
    seq: u64,
    pass: Option<SweepPass>,
}

#[derive(Debug, Default)]
struct SweepPass {
    due: Mono,
    /// The last key that was read.
    after: Option<String>,
    is_scanned: bool,
    has_found: bool,
    to_load: Vec<TopicName>,
    /// Topics that are being counted, each with its timeout.
    counting: Vec<(OwnerId, Mono)>,
}

impl Sweeper {
    pub(crate) fn next_deadline(&self, schedule: &Sweep) -> Option<Mono> {
        self.pass.as_ref().map(|pass| pass.due).or_else(|| schedule.next_start())
    }

    /// Loads the next topics to count, or requests the next page of records. Starts a sweep if none is running.
    pub(crate) fn step(&mut self, router: &mut TopicRouter<'_>) {
        let now = router.now.mono;
        let mut pass = self.pass.take().unwrap_or_else(|| {
            router.topics.sweep.begin();
            SweepPass::default()
        });
        let is_busy = |slot: &OwnerId| router.topics.by_slot.get(slot).is_some_and(|topic| !topic.account.is_current());
        pass.counting.retain(|(slot, until)| now < *until && is_busy(slot));
        while pass.counting.len() < COUNTING_MAX
            && !router.bundles.is_assigning_many()
            && let Some(name) = pass.to_load.pop()
        {
            pass.counting.extend(load_to_count(&name, router).map(|slot| (slot, now + TIMEOUT))); // I1
        }
        pass.due = now + STEP_INTERVAL;
        if pass.to_load.is_empty() {
            if pass.is_scanned {
                return router.topics.sweep.finish(now, pass.has_found);
            }
            self.seq += 1;
            pass.due = now + TIMEOUT;
            let prefix = keys::MANAGED_LEDGERS.to_owned();
            let after = pass.after.clone();
            let request = MetaRequest::Range { prefix, after, limit: PAGE_RECORDS };
            router.out.send_usage_request(SWEEP_REQUEST | self.seq, request);
        }
        self.pass = Some(pass);
    }

    /// Handles a page of log records and usage marks.
    pub(crate) fn handle_page(
        &mut self,
        now: Mono,
        seq: u64,
        response: MetaResponse,
        topics: &mut Topics,
        core: &BrokerContext,
    ) {
        let Some(pass) = self.pass.as_mut().filter(|_| seq & !SWEEP_REQUEST == self.seq) else { return };
        pass.due = now + START_DELAY;
        if let MetaResponse::Range { mut items, more } = response {
            if more && items.len() > 1 {
                items.pop_if(|(key, _)| !key.ends_with(keys::USAGE_MARK)); // The next page returns it together with its mark.
            }
            pass.after = items.last().map(|(key, _)| key.clone());
            pass.is_scanned = !more;
            pass.due = now + STEP_INTERVAL;
            scan_page(items, pass, topics, core);
        }
    }
}

fn scan_page(items: Vec<(String, Versioned)>, pass: &mut SweepPass, topics: &mut Topics, core: &BrokerContext) {
    let mut items = items.into_iter().peekable();
    while let Some((key, record)) = items.next() {
        let of_mark = key.strip_suffix(keys::USAGE_MARK);
        let mark = items.next_if(|(next, _)| next.strip_suffix(keys::USAGE_MARK) == Some(&key));
        let Some(Key::ManagedLedger(name)) = Key::parse(of_mark.unwrap_or(&key)) else { continue };
        if topics.has(&name) || matches!(core.owner_of(&name), Owner::Remote(_)) {
            continue;
        }
        if of_mark.is_some() {
            remove_mark(name, &record, topics);
            continue;
        }
        let mark = mark.map(|(_, mark)| UsageMark::decode(&mark.value, Position::EARLIEST)).unwrap_or_default();
        let is_wanted = ManagedRecord::read(&record.value).is_some_and(|log| {
            let shows_backlog =
                core.keeps_loaded(mark.stored.0, log.cursor_ledger) && !core.is_suspended(name.tenant());
            let stays = shows_backlog || offload_rules::has_work(core, &log);
            (stays || !mark.covers(&log)) && !is_locked(&name, &log, core)
        });
        if is_wanted && core.directory.has_topic(&name) {
            pass.has_found = true;
            pass.to_load.push(name);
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
    topics.accountant.adopt_unloaded(slot, UnloadedTopic { name, pending, summary: LogSummary::default() });
}

/// Returns the topic's slot if this call loads it.
fn load_to_count(name: &TopicName, router: &mut TopicRouter<'_>) -> Option<OwnerId> {
    let policies = router.core.directory.effective(name).filter(|_| !router.topics.has(name))?;
    let slot = router.load_or_assign(name)?;
    router.topics.by_slot.get_mut(&slot)?.account.is_sweep_load = !has_work(&policies, router.core);
    Some(slot)
}
