//! Chooses the hosts to evict: those without clients beyond a budget, the least recently used first (ADR 0075).
//!
//! **States**  A host: in use → asked (whether it is idle) → leaving (it stops) → evicted (`services::evicted`).
//!
//! **Invariants**
//! - I1  a host is evicted only if it has had no client and no request since it was asked.
//! - I2  no admin request fails because of an eviction. One that comes while the host stops goes to the next host.

use super::{Host, Hosts, emit};
use crate::session::env::SessionEnv;
use crate::session::services::evicted::{Placement, policies_allow_eviction};
use api::hosted::{HostEvent, ServiceId};
use api::io::{AdminId, ConnId};
use base::{Mono, NamespaceName};
use service::{AdminRequest, IdleState, Kind};
use std::time::Duration;

/// The part of the budget for idle topics that allows one idle host to keep running. Each also takes some CPU time.
const BUDGET_PER_HOST: u64 = 4 << 20;
/// An operator may poll for the outcome of a request, which only this run knows.
const ADMIN_HOLD: Duration = Duration::from_secs(60);
/// A service with work within this time keeps running for it.
const WORK_WAIT: Duration = Duration::from_secs(15);
const ASK_PAUSE_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) enum Stage {
    #[default]
    Running,
    Asked,
    /// It was used after it was asked, so its response does not count (I1).
    Overtaken,
    Leaving {
        placement: Placement,
        state: IdleState,
        /// I2
        waiting: Vec<(AdminId, AdminRequest)>,
        /// Its namespace has changed since it has responded.
        is_outdated: bool,
    },
}

pub(super) struct Usage {
    pub stage: Stage,
    used_at: Mono,
    /// It is not asked before this time.
    kept_until: Mono,
    pub idle_time: Duration,
}

impl Usage {
    pub(super) fn new(now: Mono, idle_time: Duration) -> Self {
        Self { stage: Stage::Running, used_at: now, kept_until: now + idle_time, idle_time }
    }

    pub(super) fn record_use(&mut self, now: Mono) {
        self.used_at = now;
        self.kept_until = self.kept_until.max(now + self.idle_time);
        match &mut self.stage {
            Stage::Running | Stage::Overtaken => (),
            Stage::Asked => self.stage = Stage::Overtaken,
            Stage::Leaving { is_outdated, .. } => *is_outdated = true,
        }
    }

    pub(super) fn record_admin_request(&mut self, now: Mono) {
        self.record_use(now);
        self.kept_until = self.kept_until.max(now + ADMIN_HOLD);
    }
}

impl Host {
    fn is_unused(&self) -> bool {
        self.clients.is_empty() && !self.is_stopping && self.metadata.shard.is_alone() && self.slot.is_some()
    }

    pub(super) fn handle_idle(&mut self, conn: ConnId, idle: Option<Box<IdleState>>, env: &mut SessionEnv<'_>) {
        let now = env.now.mono;
        match self.usage.stage {
            Stage::Asked => self.usage.stage = Stage::Running,
            Stage::Overtaken => return self.usage.stage = Stage::Running,
            Stage::Running | Stage::Leaving { .. } => return,
        }
        let idle = idle.filter(|idle| idle.until.is_none_or(|until| until >= now + WORK_WAIT));
        let idle = idle.filter(|idle| policies_allow_eviction(&self.service.namespace, idle, env.router.core));
        let is_unused = self.is_unused() && self.admin_requests.is_empty();
        match idle.filter(|_| is_unused).zip(Placement::of(&self.topic, env.router.core)) {
            Some((state, placement)) => {
                self.is_stopping = true;
                self.usage.stage = Stage::Leaving { placement, state: *state, waiting: Vec::new(), is_outdated: false };
                emit(conn, HostEvent::Evict, env);
            }
            // The longer a service has been unable to stop, the less often it is asked.
            None => self.usage.kept_until = now + (now.since(self.usage.used_at) / 4).min(ASK_PAUSE_MAX),
        }
    }
}

impl Hosts {
    /// Called at each check.
    pub(super) fn ask_unused(&mut self, env: &mut SessionEnv<'_>) {
        let now = env.now.mono;
        let allowed =
            usize::try_from(env.router.core.options.idle_topic_bytes_max / BUDGET_PER_HOST).unwrap_or(usize::MAX);
        if self.by_conn.len() <= allowed {
            return;
        }
        let mut unused: Vec<_> = self.by_conn.iter_mut().filter(|(_, host)| host.is_unused()).collect();
        let excess = unused.len().saturating_sub(allowed);
        unused.sort_by_key(|(_, host)| host.usage.used_at);
        for (conn, host) in unused.into_iter().take(excess) {
            if matches!(host.usage.stage, Stage::Running) && host.usage.kept_until <= now {
                host.usage.stage = Stage::Asked;
                emit(*conn, HostEvent::CheckIdle, env);
            }
        }
    }

    /// Called when the session of a host has closed. False unless it was leaving.
    pub(super) fn finish_eviction(&mut self, conn: ConnId, host: &mut Host, env: &mut SessionEnv<'_>) -> bool {
        let Stage::Leaving { placement, state, waiting, is_outdated } = std::mem::take(&mut host.usage.stage) else {
            return false;
        };
        let service = host.service.clone();
        self.evicted.insert(service.clone(), (conn, host.topic.clone()), (placement, state), host.usage.idle_time, env);
        if is_outdated {
            self.evicted.wake(&service);
        } else {
            self.wanted.remove(&service);
        }
        for (id, request) in waiting {
            self.handle_admin(id, &host.topic, request, env); // I2
        }
        true
    }

    /// Called when a namespace has had traffic, or has changed. Its services may have work, or another lag.
    pub(crate) fn record_activity(&mut self, now: Mono, namespace: &NamespaceName) {
        for kind in Kind::ALL {
            let id = (ServiceId { namespace: namespace.clone(), kind }, 0);
            if let Some(host) = self.by_service.get(&id).and_then(|conn| self.by_conn.get_mut(conn)) {
                host.usage.record_use(now);
            }
        }
        let woken = self.evicted.wake_namespace(namespace);
        if !woken.is_empty() {
            self.wanted.extend(woken);
            self.check_soon(now);
        }
    }

    pub(crate) fn evicted_count(&self) -> usize {
        self.evicted.len()
    }
}
