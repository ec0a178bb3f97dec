//! The health check: publishes an entry to a node-private log, makes it durable like a topic's, and reads it back from a bookie.
//!
//! The log belongs to no tenant, so no policy applies to it and no listing shows it. The first check creates it. It is never
//! recovered: after any failure or change of the bookie set it is deleted, together with the logs of nodes that are down.
//!
//! **States**  no log → listing → clearing → opening → open (adding → reading); any → no log.
//!
//! **Invariants**
//! - I1  one probe runs at a time and its result is cached for [`RESULT_TTL`], so callers need no rate limit.
//! - I2  at most [`WAITERS_MAX`] callers wait, and none for longer than [`PROBE_TIME_MAX`].
//! - I3  the log retains only a few minutes of entries.
//!
//! **Out of scope**  Connections, permissions and subscriptions, which a probe does not exercise.
//!
//! **Tests**  `health/tests.rs`.

use crate::pending_meta::PendingMeta;
use crate::topics::Topics;
use api::admin_command::{AdminReply, FailureKind};
use api::io::{AdminId, BrokerEffect};
use base::{Effects, EntryData, LedgerId, Mono, NodeId, Now, OwnerId, RequestId, earliest};
use bytes::Bytes;
use context::BrokerContext;
use context::broker_context::LOG_FULL;
use context::outbox::Outbox;
use context::owners::{Component, NO_REPLY};
use managed::{
    Entry, ManagedEffect, ManagedEvent, ManagedLedger, ManagedOptions, ManagedRecord, OpenMode, Read, Retention,
};
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use std::time::Duration;
use tenancy::keys;
use topic::call::reply;
use topic::settings::replication_of;
use wire::bookie::{BookieRequest, BookieResponse};

const RESULT_TTL: Duration = Duration::from_secs(1);
const PROBE_TIME_MAX: Duration = Duration::from_secs(10);
/// A quarter of the admin API's request capacity.
const WAITERS_MAX: usize = 256;
/// Log failures after which a probe fails.
const FAILURES_MAX: u32 = 3;
/// Limits on listed health logs and on pending metadata requests.
const LISTED_MAX: u32 = 1_000;
const REQUESTS_MAX: usize = 8;
const LEDGER_AGE_MAX: Duration = Duration::from_secs(600);
/// Longer than a probe takes.
const RETENTION: Retention = Retention { bytes: None, time: Some(Duration::from_secs(60)) };

const ISOLATED: &str = "this node has lost the majority of its region: start the other nodes, or repair the network";

type ProbeResult = Result<(), String>;

pub(crate) struct Health {
    log: Option<(OwnerId, Box<ManagedLedger>)>,
    fx: Effects<ManagedEffect>,
    pending: PendingMeta<HealthRequest>,
    probe: Option<Probe>,
    /// The last result and its time.
    last: Option<(Mono, ProbeResult)>,
}

struct Probe {
    waiters: Vec<AdminId>,
    until: Mono,
    entry: EntryData,
    failures: u32,
}

#[derive(Debug)]
enum HealthRequest {
    List,
    Clear(Vec<LedgerId>),
    LedgerId(RequestId),
}

pub(crate) struct HealthEnv<'a> {
    pub now: Now,
    pub core: &'a BrokerContext,
    pub out: &'a mut Outbox,
    /// Allocates the owner id for the log's requests.
    pub topics: &'a mut Topics,
}

impl Health {
    pub(crate) fn new() -> Self {
        Self {
            log: None,
            fx: Effects::new(),
            pending: PendingMeta::new(Component::Health.id(), REQUESTS_MAX),
            probe: None,
            last: None,
        }
    }

    /// Whether responses for this owner id belong to the health check.
    pub(crate) fn owns(&self, owner: OwnerId) -> bool {
        owner == Component::Health.id() || self.log.as_ref().is_some_and(|(slot, _)| *slot == owner)
    }

    /// Handles a health check request; a node that cannot serve fails it without a probe.
    pub(crate) fn check(&mut self, id: AdminId, is_stopping: bool, env: &mut HealthEnv<'_>) {
        let reason = if is_stopping {
            "the server is stopping"
        } else if env.core.cluster.view().is_some_and(membership::View::is_isolated) {
            ISOLATED
        } else if env.core.is_log_full() {
            LOG_FULL
        } else {
            return self.join_probe(id, env);
        };
        respond(id, &Err(reason.to_owned()), env.out);
    }

    fn join_probe(&mut self, id: AdminId, env: &mut HealthEnv<'_>) {
        let now = env.now.mono;
        match (&mut self.probe, &self.last) {
            (Some(probe), _) if probe.waiters.len() < WAITERS_MAX => probe.waiters.push(id), // I1, I2
            // A burst of callers must not make the node look unhealthy.
            (Some(_), Some((at, result))) if now < *at + PROBE_TIME_MAX => respond(id, result, env.out),
            (Some(_), _) => {
                respond(id, &Err(format!("{WAITERS_MAX} health checks are already waiting: try again")), env.out)
            }
            (None, Some((at, result))) if now < *at + RESULT_TTL => respond(id, result, env.out),
            (None, _) => {
                let entry = EntryData::new(Bytes::new(), format!("health {}", now.0).into());
                self.probe = Some(Probe { waiters: vec![id], until: now + PROBE_TIME_MAX, entry, failures: 0 });
                if self.log.is_none() || self.publish(env).is_err() {
                    self.restart(env);
                }
            }
        }
    }

    /// Fails the running probe: a node partitioned from the majority cannot store anything.
    pub(crate) fn handle_isolated(&mut self, env: &mut HealthEnv<'_>) {
        if self.probe.is_some() {
            self.drop_log();
            self.finish(Err(ISOLATED.to_owned()), env);
        }
    }

    pub(crate) fn handle_bookies_changed(&mut self, env: &mut HealthEnv<'_>) {
        if self.log.is_some() || self.probe.is_some() {
            self.restart(env);
        }
    }

    pub(crate) fn handle_bookie(&mut self, from: NodeId, response: BookieResponse, env: &mut HealthEnv<'_>) {
        if let Some((_, log)) = &mut self.log {
            log.handle_bookie(env.now, from, response, &mut self.fx);
        }
    }

    pub(crate) fn handle_meta(&mut self, id: RequestId, response: MetaResponse, env: &mut HealthEnv<'_>) {
        if let Some((_, log)) = self.log.as_mut().filter(|(slot, _)| *slot == id.owner) {
            return log.handle_meta(env.now, id, response, &mut self.fx);
        }
        match (self.pending.take(id), response, &mut self.log) {
            (None, ..) => (),
            (Some(HealthRequest::List), MetaResponse::Range { items, .. }, _) => self.clear(items, env),
            (Some(HealthRequest::Clear(ledgers)), MetaResponse::Committed { .. }, _) => {
                ledgers.into_iter().for_each(|ledger| delete_replicas(ledger, env));
                self.open(env);
            }
            (Some(HealthRequest::LedgerId(id)), MetaResponse::Reserved { first }, Some((_, log))) => {
                log.handle_ledger_id(env.now, id, LedgerId::compose(env.core.options.region, first + 1), &mut self.fx);
            }
            // Another node has cleared some of them.
            (Some(HealthRequest::Clear(_)), MetaResponse::Conflict { .. }, _) => self.restart(env),
            (Some(_), ..) => self.fail("the metadata store accepts no writes: check the nodes and their disks", env),
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let log = self.log.as_ref().and_then(|(_, log)| log.next_deadline());
        earliest(log, self.probe.as_ref().map(|probe| probe.until))
    }

    pub(crate) fn on_deadline(&mut self, env: &mut HealthEnv<'_>) {
        let now = env.now.mono;
        if self.probe.as_ref().is_some_and(|probe| probe.until <= now) {
            self.drop_log();
            let seconds = PROBE_TIME_MAX.as_secs();
            let text = format!("a message was not stored and read within {seconds} s: check the nodes and their disks");
            self.finish(Err(text), env); // I2
        }
        if let Some((_, log)) = self.log.as_mut().filter(|(_, log)| log.next_deadline().is_some_and(|at| at <= now)) {
            log.on_deadline(env.now, &mut self.fx);
        }
    }

    // ---- the log ----

    fn drop_log(&mut self) {
        self.log = None;
        self.fx = Effects::new();
        self.pending.retain(|_| false);
    }

    fn restart(&mut self, env: &mut HealthEnv<'_>) {
        self.drop_log();
        let request = MetaRequest::Range { prefix: keys::HEALTH_LOGS.to_owned(), after: None, limit: LISTED_MAX };
        self.request_meta(request, HealthRequest::List, env);
    }

    fn request_meta(&mut self, request: MetaRequest, then: HealthRequest, env: &mut HealthEnv<'_>) {
        // If too many requests are pending, this one is dropped and the probe times out.
        let _ = self.pending.send(request, then, env.out);
    }

    /// Deletes all health logs except those of other active nodes.
    fn clear(&mut self, logs: Vec<(String, Versioned)>, env: &mut HealthEnv<'_>) {
        let others = env.core.cluster.view().into_iter().flat_map(membership::View::open_nodes);
        let kept: Vec<String> =
            others.filter(|node| *node != env.core.options.node).map(keys::health_log_key).collect();
        let mut compare = Vec::new();
        let mut writes = Vec::new();
        let mut ledgers = Vec::new();
        for (key, found) in logs.into_iter().filter(|(key, _)| !kept.contains(key)) {
            let record = serde_json::from_slice::<ManagedRecord>(&found.value);
            ledgers.extend(record.iter().flat_map(|record| &record.ledgers).map(|ledger| ledger.id));
            compare.push(Compare::Version { key: key.clone(), version: found.version });
            writes.push(Write::Delete { key });
        }
        if writes.is_empty() {
            return self.open(env);
        }
        writes.extend(ledgers.iter().map(|ledger| Write::Delete { key: ledger.key() }));
        self.request_meta(MetaRequest::Txn { compare, writes }, HealthRequest::Clear(ledgers), env);
    }

    /// Opens the log. A node that has just started waits until it is registered as alive.
    fn open(&mut self, env: &mut HealthEnv<'_>) {
        let core = env.core;
        let node = env.core.options.node;
        let is_bookie = core.cluster.view().is_none_or(|view| view.keeps_replicas(node));
        let is_ready = if is_bookie { core.bookies.contains(&node) } else { !core.bookies.is_empty() };
        if self.probe.is_none() || !is_ready {
            return;
        }
        let options = ManagedOptions {
            ledger_age_max: LEDGER_AGE_MAX, // I3
            scales_ledger_age: false,
            is_tenant_data: false,
            retention: RETENTION,
            unsubscribed: RETENTION,
            cache_bytes_max: 0,
            local_bookie: Some(node),
            ..ManagedOptions::new(core.options.region, replication_of(&core.directory.defaults().persistence, core))
        };
        let slot = env.topics.new_slot();
        let key = keys::health_log_key(node);
        let mode = OpenMode::CreateIfAbsent;
        let mut log = ManagedLedger::open(slot, key, mode, options, core.bookies.clone(), env.now, &mut self.fx);
        log.context_mut().set_zones(core.zones.clone());
        self.log = Some((slot, Box::new(log)));
    }

    pub(crate) fn settle(&mut self, env: &mut HealthEnv<'_>) {
        while !self.fx.is_empty() {
            for effect in self.fx.take() {
                match effect {
                    ManagedEffect::Bookie { to, request } => env.out.effect(BrokerEffect::Bookie { to, request }),
                    ManagedEffect::Meta { id, request } => env.out.effect(BrokerEffect::Meta { id, request }),
                    // This log has no offload rule.
                    ManagedEffect::Log(_) | ManagedEffect::Offload { .. } => (),
                    ManagedEffect::NeedLedgerId { id } => {
                        // Reserve two and use the second, because 0 is not a valid ledger id.
                        let request = MetaRequest::Reserve { key: keys::LEDGER_COUNTER.to_owned(), by: 2 };
                        self.request_meta(request, HealthRequest::LedgerId(id), env);
                    }
                    ManagedEffect::Event(event) => {
                        if let Err(reason) = self.handle_event(event, env) {
                            return self.fail(&reason, env);
                        }
                    }
                }
            }
        }
    }

    // ---- the probe ----

    fn handle_event(&mut self, event: ManagedEvent, env: &mut HealthEnv<'_>) -> ProbeResult {
        let Some((_, log)) = &mut self.log else { return Ok(()) };
        match event {
            ManagedEvent::Opened { .. } => self.publish(env),
            ManagedEvent::Persisted { position, .. } => match log.read(env.now, position, 1, 1, &mut self.fx) {
                Read::Pending(_) => Ok(()),
                Read::Ready(entries) => self.compare(&entries, env),
                Read::AtTail | Read::Busy => Err("a message that was stored cannot be read".to_owned()),
            },
            ManagedEvent::ReadDone { result, .. } => self.compare(&result.map_err(|error| error.to_string())?, env),
            ManagedEvent::OpenFailed { error } => Err(error.to_string()),
            ManagedEvent::Fenced { reason } => Err(reason),
            ManagedEvent::AddsUnknown { .. }
            | ManagedEvent::CursorDone { .. }
            | ManagedEvent::Attachment { .. }
            | ManagedEvent::Checkpointed { .. }
            | ManagedEvent::Trimmed { .. }
            | ManagedEvent::Deleted { .. }
            | ManagedEvent::Closed => Ok(()),
        }
    }

    fn publish(&mut self, env: &HealthEnv<'_>) -> ProbeResult {
        let (Some(probe), Some((_, log))) = (&self.probe, &mut self.log) else { return Ok(()) };
        log.add(env.now, probe.until.0, probe.entry.clone(), &mut self.fx).map_err(|error| error.to_string())
    }

    fn compare(&mut self, read: &[Entry], env: &mut HealthEnv<'_>) -> ProbeResult {
        if read.first().map(|entry| &entry.data) != self.probe.as_ref().map(|probe| &probe.entry) {
            return Err("the message read back differs from the one stored: check the disks".to_owned());
        }
        self.finish(Ok(()), env);
        Ok(())
    }

    fn fail(&mut self, reason: &str, env: &mut HealthEnv<'_>) {
        self.drop_log();
        let Some(probe) = &mut self.probe else { return };
        probe.failures += 1;
        if probe.failures < FAILURES_MAX { self.restart(env) } else { self.finish(Err(reason.to_owned()), env) }
    }

    fn finish(&mut self, result: ProbeResult, env: &mut HealthEnv<'_>) {
        self.probe.take().into_iter().flat_map(|probe| probe.waiters).for_each(|id| respond(id, &result, env.out));
        self.last = Some((env.now.mono, result));
    }
}

/// A bookie that misses the request finds the orphan later.
fn delete_replicas(ledger: LedgerId, env: &mut HealthEnv<'_>) {
    for to in env.core.bookies.iter().copied() {
        let request = BookieRequest::Delete { id: RequestId::new(NO_REPLY, ledger.0), ledger };
        env.out.effect(BrokerEffect::Bookie { to, request });
    }
}

fn respond(id: AdminId, result: &ProbeResult, out: &mut Outbox) {
    match result {
        Ok(()) => reply::reply(out, id, AdminReply::Done),
        Err(reason) => reply::fail(out, id, FailureKind::Unavailable, reason.clone()),
    }
}

#[cfg(test)]
mod tests;
