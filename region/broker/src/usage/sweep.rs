//! Runs the sweep for topics that a crash left uncounted (`topic::accounting::sweep`).

use crate::broker::Broker;
use crate::maintenance::loader::has_work;
use api::event::ErrorCode;
use base::{Now, OwnerId, Position, TopicName};
use context::owners::SWEEP_REQUEST;
use managed::ManagedRecord;
use membership::Owner;
use meta_api::{MetaRequest, MetaResponse, Versioned};
use std::time::Duration;
use tenancy::keys;
use tenancy::keys::Key;
use topic::accounting::accountant::UnloadedTopic;
use topic::accounting::mark::{LogSummary, PendingUsage, UsageMark};
use topic::accounting::sweep::{START_DELAY, SweepPass};
use topic::log::replay::CreateTopic;

/// Pause between two steps of a sweep.
const STEP_INTERVAL: Duration = Duration::from_millis(20);

/// Timeout for a metadata response, and for counting one topic.
const TIMEOUT: Duration = Duration::from_secs(10);

const PAGE_RECORDS: u32 = 512;

const COUNTING_MAX: usize = 16;

impl Broker {
    pub(crate) fn on_sweep_deadline(&mut self, now: Now) {
        let sweep = &mut self.topics.sweep;
        if sweep.next_deadline().is_none_or(|due| due > now.mono) {
            return;
        }
        let mut pass = sweep.pass.take().unwrap_or_else(|| {
            sweep.next = None;
            SweepPass::default()
        });
        self.start_primary_tracking(now);
        let is_busy = |slot: &OwnerId| self.topics.by_slot.get(slot).is_some_and(|topic| !topic.account.is_current());
        pass.counting.retain(|(slot, until)| now.mono < *until && is_busy(slot));
        while pass.counting.len() < COUNTING_MAX
            && !self.bundles.is_assigning_many()
            && let Some(name) = pass.to_load.pop()
        {
            pass.counting.extend(self.load_to_count(now, &name).map(|slot| (slot, now.mono + TIMEOUT))); // I1
        }
        let sweep = &mut self.topics.sweep;
        pass.due = now.mono + STEP_INTERVAL;
        if pass.to_load.is_empty() {
            if pass.is_scanned {
                return sweep.finish(now.mono, &pass);
            }
            (sweep.seq, pass.due) = (sweep.seq + 1, now.mono + TIMEOUT);
            let (prefix, after) = (keys::MANAGED_LEDGERS.to_owned(), pass.after.clone());
            let request = MetaRequest::Range { prefix, after, limit: PAGE_RECORDS };
            self.out.send_usage_request(SWEEP_REQUEST | sweep.seq, request);
        }
        sweep.pass = Some(pass);
    }

    pub(super) fn handle_sweep_page(&mut self, now: Now, seq: u64, response: MetaResponse) {
        let sweep = &mut self.topics.sweep;
        let Some(mut pass) = sweep.pass.take_if(|_| seq == sweep.seq) else { return };
        pass.due = now.mono + START_DELAY;
        if let MetaResponse::Range { mut items, more } = response {
            if more && items.len() > 1 {
                items.pop_if(|(key, _)| !key.ends_with(keys::USAGE_MARK)); // The next page returns it together with its mark.
            }
            (pass.after, pass.is_scanned) = (items.last().map(|(key, _)| key.clone()), !more);
            pass.due = now.mono + STEP_INTERVAL;
            self.scan_page(items, &mut pass);
        }
        self.topics.sweep.pass = Some(pass);
    }

    fn scan_page(&mut self, items: Vec<(String, Versioned)>, pass: &mut SweepPass) {
        let mut items = items.into_iter().peekable();
        while let Some((key, record)) = items.next() {
            let of_mark = key.strip_suffix(keys::USAGE_MARK);
            let mark = items.next_if(|(next, _)| next.strip_suffix(keys::USAGE_MARK) == Some(&key));
            let Some(Key::ManagedLedger(name)) = Key::parse(of_mark.unwrap_or(&key)) else { continue };
            if self.topics.has(&name) || matches!(self.core.owner_of(&name), Owner::Remote(_)) {
                continue;
            }
            if of_mark.is_some() {
                self.remove_mark(name, &record);
                continue;
            }
            let mark = mark.map(|(_, mark)| UsageMark::decode(&mark.value, Position::EARLIEST)).unwrap_or_default();
            let is_wanted = ManagedRecord::read(&record.value).is_some_and(|log| {
                let stays = self.core.keeps_loaded(mark.stored.0, log.cursor_ledger);
                (stays || !mark.covers(&log)) && !self.is_locked(&name, &log)
            });
            if is_wanted && self.core.directory.has_topic(&name) {
                pass.has_found = true;
                pass.to_load.push(name);
            }
        }
    }

    /// A topic whose encryption key is missing would be loaded by every sweep and never counted.
    fn is_locked(&self, name: &TopicName, log: &ManagedRecord) -> bool {
        let (keyring, tenant) = (&self.core.keyring, name.tenant());
        let oldest = log.ledgers.iter().find_map(|ledger| Some(ledger.key?.version));
        let missing = oldest.filter(|version| !keyring.log_keys(tenant).is_some_and(|keys| keys.has(*version)));
        matches!(keyring.key_error(tenant, missing), Some((ErrorCode::NotAllowed, _)))
    }

    fn remove_mark(&mut self, name: TopicName, found: &Versioned) {
        let mark = UsageMark::decode(&found.value, Position::EARLIEST);
        let pending = PendingUsage { mark, version: Some(found.version), ..PendingUsage::default() };
        let slot = self.topics.new_slot();
        self.topics.accountant.adopt_unloaded(slot, UnloadedTopic { name, pending, summary: LogSummary::default() });
    }

    /// Returns the topic's slot if this call loads it. On the leader, assigns an owner to a topic that has none.
    fn load_to_count(&mut self, now: Now, name: &TopicName) -> Option<OwnerId> {
        let policies = self.core.directory.effective(name).filter(|_| !self.topics.has(name))?;
        if self.core.owner_of(name) == Owner::Unowned {
            let bundle = self.core.bundle_of(name).filter(|_| self.core.leader == Some(self.core.options.node))?;
            self.with_bundles(now, |bundles, env| bundles.assign(&bundle, env));
            return None;
        }
        self.bundles.require_owned(&self.core, name).and_then(|()| self.core.require_bookies(name)).ok()?;
        let is_visit = !has_work(&policies, &self.core);
        let (topics, mut env) = self.topics_at(now);
        let slot = topics.open(name, CreateTopic::Never, &mut env);
        topics.by_slot.get_mut(&slot)?.account.is_sweep_load = is_visit;
        Some(slot)
    }
}
