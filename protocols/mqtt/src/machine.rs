//! The service: passes each event to its procedure, and gives each kind of work one slice per turn.

use crate::failure::Code;
use crate::limits::{Budget, SESSION_STEPS};
use crate::log::Sender;
use crate::losses::LossLog;
use crate::namespace::Namespace;
use crate::recovery::Recovery;
use crate::routing::Router;
use crate::shards::Shards;
use crate::split::{self, Split};
use crate::{admin, connect, delivery, disconnect, input, lag, merge, metrics, paging, publish};
use base::{Mono, Now, earliest};
use service::{AdminRequest, AdminResponse, Env, Event, IdleState, Metric, Service, StopReason, Table};
use std::time::Duration;

/// An expiry can be further away than a deadline can express.
const EXPIRY_WAIT_MAX: Duration = Duration::from_secs(3600);
/// Memory that another namespace frees causes no event, nor does the end of throttling.
const HELD_LOG_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a client waits while the sessions are divided among shards.
const SPLIT_WAIT_MAX: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct Machine {
    ns: Namespace,
    router: Router,
    shards: Shards,
    /// With the time at which the waiting clients are refused.
    split: Option<(Split, Mono)>,
    recovery: Option<Recovery>,
    losses: LossLog,
    deadline: Option<Mono>,
}

impl Machine {
    fn start(&mut self, env: &mut dyn Env) {
        self.ns.start(env);
        self.split = Split::start(env).map(|split| (split, env.now().mono + SPLIT_WAIT_MAX));
        self.recovery = self.split.is_none().then(|| Recovery::start(&mut self.ns, env));
    }

    /// Returns the next deadline, unless the state is divided.
    fn advance_split(&mut self, env: &mut dyn Env) -> Option<Mono> {
        let (split, refuse_at) = self.split.as_mut()?;
        let ns = &mut self.ns;
        let now = env.now().mono;
        let mut budget = Budget::slice();
        ns.peers.notices.clear();
        if split.advance(&mut ns.peers, &mut budget, env) {
            // The split has discarded the other messages of its links.
            ns.peers.rejoin(now);
            self.split = None;
            self.recovery = Some(Recovery::start(ns, env));
            return None;
        }
        ns.peers.advance(&ns.checkpoints, env);
        while *refuse_at <= now && budget.remains() {
            budget.spend(SESSION_STEPS);
            let failure = Code::Unavailable.because(split::obstacle(&ns.peers, env));
            match ns.connections.waiting.pop_first() {
                Some(client) => disconnect::close(ns, client, Some(&failure), env),
                None => *refuse_at = now + SPLIT_WAIT_MAX,
            }
        }
        earliest(
            Some(if budget.remains() { *refuse_at } else { now }),
            earliest(ns.peers.next_deadline(), split.next_deadline()),
        )
    }

    /// Returns whether the state is loaded.
    fn recover(&mut self, env: &mut dyn Env) -> bool {
        self.recovery.take_if(|recovery| recovery.advance(&mut self.ns, &mut Budget::slice(), env));
        self.recovery.is_none()
    }

    fn run_timers(&mut self, env: &mut dyn Env) {
        let ns = &mut self.ns;
        let now = env.now().mono;
        let budget = &mut Budget::slice();
        while let Some(client) = ns.connections.holds.pop_due(now) {
            ns.connections.wake(client);
        }
        if ns.log.is_subscribed {
            ns.wills.retry(&mut ns.log, budget, env);
            disconnect::expire_sessions(ns, budget, env);
        }
        while budget.remains()
            && let Some(client) = ns.connections.keep_alives.pop_due(now)
        {
            budget.spend(SESSION_STEPS);
            disconnect::check_keep_alive(ns, client, env);
        }
        ns.retained.remove_expired(budget, env);
        ns.presences.remove_expired(budget, env);
    }

    /// A search for a bookmark ends when the consumer has read the whole log, or cannot read further.
    fn advance_search(&mut self) {
        let Namespace { log, barrier, .. } = &mut self.ns;
        if !log.is_searching() {
            return;
        }
        if barrier.position().is_some() || log.reader().is_none() {
            log.end_search();
        } else {
            barrier.request();
        }
    }

    fn advance_barrier(&mut self, env: &mut dyn Env) {
        let routed = self.router.routed(&self.ns);
        let ns = &mut self.ns;
        ns.barrier.advance(&ns.log, routed, env);
        ns.barrier.take_waiters().for_each(|client| ns.connections.wake(client));
    }

    fn serve_connections(&mut self, env: &mut dyn Env) {
        let ns = &mut self.ns;
        let reading = &mut Budget::slice();
        let sending = &mut Budget::slice();
        while reading.remains()
            && sending.remains()
            && let Some(client) = ns.connections.pop_ready()
        {
            sending.spend(1);
            input::process(ns, client, reading, env);
            let Some(connection) = ns.connections.get_mut(client) else { continue };
            let was_full = connection.responses.is_full();
            connection.responses.flush(client, &ns.log, &mut ns.checkpoints, env);
            if was_full && !connection.responses.is_full() {
                ns.connections.wake(client);
            }
            ns.connections.measure(client);
            delivery::deliver(ns, client, sending, env);
        }
    }

    fn advance_checkpoint(&mut self, env: &mut dyn Env) {
        let ns = &mut self.ns;
        if self.split.is_some() || self.recovery.is_some() || !self.router.is_between_messages() {
            return;
        }
        let pages_out = paging::is_due(ns);
        if pages_out {
            ns.checkpoints.request();
        }
        let is_written = ns.checkpoints.advance(&mut ns.queues, &mut ns.receipts, &mut ns.sessions, &mut ns.log, env);
        if is_written && pages_out {
            paging::page_out(ns, &mut Budget::slice(), env);
        }
    }

    fn find_deadline(&self, Now { mono: now, wall_ms }: Now) -> Option<Mono> {
        let ns = &self.ns;
        let expiries_ms = [
            ns.queues.next_trim_ms(),
            paging::next_repack_ms(ns),
            ns.retained.next_expiry_ms(),
            ns.presences.next_expiry_ms(),
        ];
        let expiry_ms = expiries_ms.into_iter().flatten().min();
        let has_work = self.router.has_work(ns, now)
            || ns.connections.has_ready()
            || ns.groups.has_ready()
            || (!ns.sessions.ended.is_empty() && !ns.receipts.needs_checkpoint())
            || connect::can_admit(ns)
            || publish::can_complete(ns);
        let deadlines = [
            has_work.then_some(now),
            ns.log.is_held_back().then(|| now + HELD_LOG_POLL_INTERVAL),
            ns.connections.holds.next(),
            ns.connections.keep_alives.next(),
            ns.sessions.timers.next().filter(|_| ns.log.is_subscribed),
            ns.wills.next_deadline().filter(|_| ns.log.is_subscribed),
            expiry_ms.map(|at| now + Duration::from_millis(at.saturating_sub(wall_ms)).min(EXPIRY_WAIT_MAX)),
            paging::next_deadline(ns, now),
            self.losses.next_deadline(ns),
            self.shards.next_deadline(ns),
            ns.system.due_at,
            ns.log.next_deadline(),
            ns.checkpoints.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Leaves the sessions and wills as a crash would, since the clients reconnect to the next run.
    fn stop(&mut self, reason: &StopReason, env: &mut dyn Env) {
        let shutdown = Code::ShuttingDown.because(&reason.text);
        let unavailable = Code::Unavailable.because(&reason.text);
        for (client, connection) in self.ns.connections.iter_mut() {
            connection.responses.flush(client, &self.ns.log, &mut self.ns.checkpoints, env);
            let encoder = connection.encoder;
            let is_open = connection.responses.has_sent_connack;
            env.write(client, &if is_open { encoder.disconnect(&shutdown) } else { encoder.refusal(&unavailable) });
        }
        self.losses.flush(&self.ns, env);
        if reason.is_switchover && !base::seeded::is_active("MqttSwitchoverKeepsBacklog") {
            // The positions of a checkpoint mean nothing there, so a further one would only duplicate its messages.
            self.ns.log.ack_finished(&self.ns.queues, self.router.is_between_messages(), env);
        } else if self.ns.checkpoints.next_deadline().is_some() {
            self.ns.checkpoints.request();
            self.advance_checkpoint(env);
        }
    }
}

impl Service for Machine {
    fn handle(&mut self, event: Event, env: &mut dyn Env) {
        let Some(event) = self.ns.peers.filter(event, env) else { return };
        if let Some((split, _)) = &mut self.split {
            split.observe(&event, env.now().mono);
        }
        let ns = &mut self.ns;
        match event {
            Event::Started => self.start(env),
            Event::Attached(client, info) => connect::on_attached(ns, client, info, env),
            Event::Data(client, data) => input::on_data(ns, client, &data, env),
            Event::Writable(client) => ns.connections.wake(client),
            Event::PermissionsChanged(client, permissions) => {
                let Some(connection) = ns.connections.get_mut(client) else { return };
                connection.identity.permissions = permissions;
                if let Some((id, session)) = connection.session.and_then(|id| Some((id, ns.sessions.get(id)?))) {
                    session.shared.keys().for_each(|group| ns.groups.mark_changed(*group, id));
                }
                disconnect::reauthorize_will(ns, client, env);
                ns.connections.wake(client);
            }
            Event::CredentialsExpired(client, text) => {
                disconnect::close(ns, client, Some(&Code::NotAuthorized.because(text)), env)
            }
            Event::Interrupted(client, text) => input::interrupt(ns, client, text, env),
            Event::Detached(client) => input::on_detached(ns, client, env),
            Event::Durable(version) => {
                let waiters = ns.checkpoints.on_durable(version, &mut ns.log, env.now().mono);
                waiters.into_iter().for_each(|client| ns.connections.wake(client));
            }
            Event::Page(..) if self.split.is_some() => {}
            Event::Page(page, bytes) => ns.page_reads.on_page(page, bytes),
            Event::Done(ticket, result) => match ns.log.on_done(ticket) {
                Some(Sender::Client(client)) => publish::on_done(ns, client, ticket, result, env),
                Some(Sender::Will(will)) => ns.wills.on_done(will, result, env),
                None => {}
            },
            Event::Subscribed(consumer) => ns.log.on_subscribed(env.topic_id(consumer)),
            Event::Message(_, received) => ns.log.on_message(received),
            Event::Synced { ticket, unread } => ns.barrier.on_synced(ticket, unread, &ns.log),
            Event::ConsumerFailed(_, error) => ns.log.on_failed(error, env.now().mono),
            Event::Stopping(reason) => self.stop(&reason, env),
            Event::Reloaded(..) | Event::CredentialsRenewed(_) => {}
        }
    }

    fn advance(&mut self, env: &mut dyn Env) {
        self.deadline = self.advance_split(env);
        if self.split.is_some() {
            return;
        }
        if !self.recover(env) {
            self.deadline = Some(env.now().mono);
            return;
        }
        paging::review(&mut self.ns, env);
        // A checkpoint of several slices runs alone, so that it ends.
        let was_writing = self.ns.checkpoints.is_writing;
        if !was_writing {
            self.run_timers(env);
            connect::admit_waiting(&mut self.ns, &mut Budget::slice(), env);
            self.router.advance(&mut self.ns, &mut Budget::slice(), env);
            self.advance_barrier(env);
            self.shards.receive(&mut self.ns, env);
            publish::complete(&mut self.ns, &mut Budget::slice());
            paging::page_in(&mut self.ns, &mut Budget::slice(), env);
            delivery::distribute(&mut self.ns, &mut Budget::slice(), env);
            self.serve_connections(env);
            self.ns.queues.trim(env.now().wall_ms, &mut Budget::slice());
            paging::start_reads(&mut self.ns, env);
            if !self.ns.receipts.needs_checkpoint() {
                disconnect::purge_sessions(&mut self.ns, &mut Budget::slice(), env);
            }
        }
        self.ns.system.advance(self.ns.has_system_subscriber().then(|| self.ns.figures()), env.now().mono);
        self.shards.report(&mut self.ns, env);
        self.ns.peers.advance(&self.ns.checkpoints, env);
        self.advance_checkpoint(env);
        self.ns.log.advance(env);
        self.advance_search();
        // Neither an admin request nor an unused service creates the topic. A shard reads it for the retained messages.
        if self.ns.connections.len() > 0 || self.ns.session_bytes() > 0 || !self.ns.peers.shard.is_alone() {
            self.ns.log.open(env);
        }
        self.advance_barrier(env);
        self.losses.advance(&self.ns, env);
        self.deadline = if was_writing { Some(env.now().mono) } else { self.find_deadline(env.now()) };
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.deadline
    }

    fn handle_admin(&mut self, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse {
        self.deadline = Some(env.now().mono);
        if self.split.is_some() {
            return Err((503, split::obstacle(&self.ns.peers, env)));
        }
        if !self.recover(env) {
            return Err((503, "the MQTT service of the namespace is loading its sessions: try again".to_owned()));
        }
        let response = admin::handle(&mut self.ns, request, env);
        self.advance_checkpoint(env);
        response
    }

    fn idle_state(&self, _: &dyn Env) -> Option<IdleState> {
        let ns = &self.ns;
        let is_loaded = self.split.is_none() && self.recovery.is_none() && ns.peers.shard.is_alone();
        let has_work = ns.connections.len() > 0 || ns.wills.bytes > 0 || !ns.log.is_idle();
        if !is_loaded || has_work || ns.sessions.len() + ns.groups.len() > IdleState::GROUPS_MAX {
            return None;
        }
        // A session that was connected at a crash gets its time to return again in each run.
        if ns.sessions.after("").any(|(_, session)| session.record.disconnected_at_ms.is_none()) {
            return None;
        }
        let groups = lag::all(ns)?;
        Some(IdleState { until: self.deadline, groups, hides_idle_groups: true, memo: None })
    }

    fn merge_state(&self, lost: &Table, current: &mut Table) {
        merge::merge(lost, current);
    }

    fn memory_bytes(&self) -> usize {
        self.ns.memory_bytes()
    }

    fn metrics(&self) -> Vec<Metric> {
        metrics::all(&self.ns).map(|(_, metric)| metric).collect()
    }
}
