//! Runs the topic's index of delayed messages: feeds it from the log, stores it, and wakes the subscriptions when entries are due.
//!
//! The index comes into being when a delayed message is published, read by a dispatcher or a backlog check, or asked for, or when the
//! log has a stored one. Until then the component costs one branch.
//!
//! **Out of scope**  The index itself (`delay`), dispatch from it (`subscription`).
//!
//! **Tests**  `region/broker/src/topic_tests/dispatch/delayed.rs`.

mod admin;
mod confirmations;
mod regions;
mod scan;

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::delayed::admin::AdminRequests;
use crate::delayed::confirmations::awaited_regions;
use crate::delayed::regions::EditExchange;
use crate::delayed::scan::Scanner;
use crate::log::TopicLog;
use crate::log::requests::{Completion, Requester};
use crate::memory::Meter;
use api::delayed::DelayedOp;
use api::io::AdminId;
use base::{Mono, RegionName};
use context::BrokerContext;
use managed::SetName;
use std::collections::BTreeMap;
use std::time::Duration;
use storage_index::delay::{DelayStore, EditFrame, StoreEvent, Token};
use tenancy::accounts::MemoryKind;

const LOAD_RETRY: Duration = Duration::from_secs(5);
/// A timer that is this late shows that the process was suspended. The topic may have a new owner by now, which may have cancelled
/// messages, so nothing is released for as long again: the time to learn of that.
const SUSPENSION: Duration = Duration::from_millis(250);
/// The shortest time between two warnings of one topic.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The delayed-delivery component of a topic.
#[derive(Debug, Default)]
pub struct Delayed(Option<Box<Active>>);

#[derive(Debug)]
struct Active {
    store: DelayStore,
    memory: Meter,
    scanner: Scanner,
    admin: AdminRequests,
    regions: EditExchange,
    /// The store's requests, by context.
    tokens: BTreeMap<u64, Token>,
    /// The index's count of changes at the last poll; `None` if a poll is needed anyway.
    polled: Option<u64>,
    /// The releases for which the subscriptions were woken.
    releases: u64,
    /// When to try again to load the stored index.
    reload_at: Option<Mono>,
    /// The end of the pause after a [`SUSPENSION`].
    resume_at: Option<Mono>,
    quiet_until: Mono,
}

impl Delayed {
    /// Called once, when the topic has become ready and before any waiting call is handled.
    pub(crate) fn open(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.ledger().store().attached(SetName::Delay).is_some() {
            self.activate(&mut path.log, env);
        }
    }

    fn activate(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) -> &mut Active {
        self.0.get_or_insert_with(|| {
            Box::new(Active {
                store: open_store(log, env),
                memory: Meter::new(MemoryKind::Delays, log.name(), env.core),
                scanner: Scanner::default(),
                admin: AdminRequests::default(),
                regions: EditExchange::default(),
                tokens: BTreeMap::new(),
                polled: None,
                releases: 0,
                reload_at: None,
                resume_at: None,
                quiet_until: env.now.mono,
            })
        })
    }

    /// Called whenever the log has no effects left.
    pub(crate) fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.delays().as_used().is_some() && path.log.is_ready() {
            self.activate(&mut path.log, env).settle(path, env);
            if !path.log.ledger().options().has_dense_holes && env.core.is_format_6_enabled() {
                path.log.allow_dense_holes();
            }
        }
    }

    pub(crate) fn complete(&mut self, done: Completion, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let (Some(active), log) = (&mut self.0, &mut path.log) else { return };
        match done {
            Completion::Read { read, result } if active.scanner.awaits(read) => {
                active.scanner.handle_read(result, &mut active.store, log, env);
            }
            Completion::Read { read, result } if active.admin.awaits(read) => {
                active.admin.handle_read(read, result, &mut active.store, log, env);
            }
            Completion::Attachment { ctx, result } if let Some(token) = active.tokens.remove(&ctx) => {
                let was_loading = log.delays().is_loading();
                log.with_delays(|index, ledger| active.store.handle(token, result, index, ledger, env.now.mono));
                if was_loading && !log.delays().is_loading() {
                    log.request_wake();
                }
            }
            _ => return, // The scan or the request was abandoned.
        }
        active.polled = None;
    }

    /// The topic is gone: fails the requests that wait.
    pub(crate) fn end(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        if let Some(mut active) = self.0.take() {
            active.admin.fail_all(reason, env);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let active = self.0.as_ref()?;
        if active.resume_at.is_some() {
            return active.resume_at;
        }
        let deadlines = [
            active.store.next_deadline(),
            active.scanner.next_deadline(),
            active.regions.next_deadline(),
            active.admin.saved.next_deadline(),
            active.reload_at,
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Whether a region lacks a cancellation or reschedule that was made here until this time.
    pub(crate) fn lacks_edits(&self, region: &RegionName, until: Mono) -> bool {
        self.0.as_ref().is_some_and(|active| !active.regions.has_confirmed(region, until))
    }

    /// The same for a standby that must have all confirmed changes. It may have missed some while it was barred.
    pub(crate) fn awaits_standby(
        &self,
        region: &RegionName,
        until: Mono,
        path: &DataPath,
        core: &BrokerContext,
    ) -> bool {
        path.log.is_copy_primary() && self.lacks_edits(region, until) && awaited_regions(path, core).contains(&region)
    }

    pub(crate) fn on_deadline(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let is_due = self.next_deadline().is_some_and(|at| at <= env.now.mono);
        let Some(active) = self.0.as_mut().filter(|_| is_due) else { return };
        if active.reload_at.take_if(|at| *at <= env.now.mono).is_some() {
            active.store = open_store(&mut path.log, env);
        }
        active.scanner.on_deadline(env.now.mono);
        active.polled = None;
    }

    pub(crate) fn handle_admin(&mut self, id: AdminId, op: DelayedOp, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let active = self.activate(&mut path.log, env);
        active.admin.accept(id, op, &path.log, env);
        active.polled = None;
    }

    /// Whether a frame of another region belongs to a link that is open.
    pub(crate) fn accepts(from: &RegionName, link: u64, frame: &EditFrame, path: &DataPath) -> bool {
        let links = &path.replication.links;
        let is_open = match frame {
            EditFrame::Edits { .. } => links.incoming_key(from, link).is_some(),
            EditFrame::Confirmed { .. } => {
                links.out.get(from).and_then(|out| out.sender.as_ref()?.streaming_link()) == Some(link)
            }
        };
        is_open && path.log.is_ready()
    }

    /// Handles a frame that [`Self::accepts`].
    pub(crate) fn handle_edits(
        &mut self,
        from: &RegionName,
        link: u64,
        frame: EditFrame,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let active = self.activate(&mut path.log, env);
        active.regions.handle_frame(from, link, frame, &mut active.store, path, env);
        active.polled = None;
    }
}

fn open_store(log: &mut TopicLog, env: &TopicEnv<'_>) -> DelayStore {
    log.set_indexing_delays(true);
    let simulated = env.core.options.sim_overrides.and_then(|overrides| overrides.index_records);
    let small = simulated.map(|records| env.settings.delay_budget.with_target(16 * records));
    let budget = small.as_ref().unwrap_or(&env.settings.delay_budget);
    log.with_delays(|index, ledger| DelayStore::open(index, ledger, budget, env.now.mono))
}

impl Active {
    fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        if self.resume_at.is_none() && self.store.next_deadline().is_some_and(|due| due + SUSPENSION < now) {
            self.resume_at = Some(now + SUSPENSION);
        }
        if self.resume_at.take_if(|at| *at <= now).is_some() {
            self.polled = None;
        } else if self.resume_at.is_some() {
            return;
        }
        if self.scanner.advance(&mut self.store, path, env) || self.polled != Some(path.log.delays().changes()) {
            self.poll(path, env);
        }
        if self.store.scanned >= scan::scan_end(&path.log) || path.log.delays().is_full() {
            path.log.set_indexing_delays(false);
        }
        self.regions.settle(path, env);
        self.admin.saved.settle(&self.regions, path, env);
        self.memory.set(path.log.delays().bytes() as usize);
        if std::mem::take(&mut self.regions.unmapped) > 0 {
            let problem =
                "has a cancellation or reschedule that cannot be matched between regions; repeat it in each region";
            self.warn(problem, &path.log, env);
        }
    }

    fn poll(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let log = &mut path.log;
        self.store.set_short_of_memory(self.memory.is_short(env.now.mono));
        self.admin.start(&mut self.store, log, env);
        let records =
            log.with_delays(|index, ledger| self.store.poll(index, ledger, env.now, || env.core.is_format_6_enabled()));
        env.out.work.add(records / 4);
        self.polled = Some(log.delays().changes());
        if self.releases != log.delays().releases() {
            self.releases = log.delays().releases();
            log.request_wake();
        }
        for (token, request) in self.store.take_requests() {
            self.tokens.insert(log.request_attachment(Requester::Delayed, env.now, request), token);
        }
        for event in self.store.take_events() {
            self.handle_event(event, path, env);
        }
    }

    fn handle_event(&mut self, event: StoreEvent, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let problem = match event {
            StoreEvent::Listed { id, result } => {
                self.admin.handle_listed(id, result, &path.log, env);
                return self.store.poll_at(env.now.mono); // Other listings may wait for this one.
            }
            StoreEvent::Saved { changes, result } => {
                self.admin.handle_saved(changes, &result, path, env);
                let Err(reason) = result else { return self.regions.handle_saved(changes, env) };
                format!("cannot be saved, so a restart would read more of the log: {reason}")
            }
            StoreEvent::WriteFailed { reason } => format!("cannot be written, and stays in memory meanwhile: {reason}"),
            StoreEvent::Lost { reason } => {
                self.scanner = Scanner::default();
                path.log.set_indexing_delays(true);
                path.log.request_wake();
                format!("cannot be read, and is rebuilt from the log: {reason}")
            }
            StoreEvent::Unavailable { reason } => {
                self.reload_at = Some(env.now.mono + LOAD_RETRY);
                self.admin.fail_all(&format!("its index of delayed messages cannot be read: {reason}"), env);
                format!("cannot be read, and Shared and Key_Shared subscriptions wait until it can: {reason}")
            }
        };
        self.warn(&problem, &path.log, env);
    }

    fn warn(&mut self, problem: &str, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if env.now.mono >= self.quiet_until {
            self.quiet_until = env.now.mono + WARN_EVERY;
            let text = format!("the index of delayed messages of topic {} {problem}", log.name());
            env.out.alarm(text);
        }
    }
}
