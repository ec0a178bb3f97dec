//! Sessions, by client id and by a random number that is new after each clean start.

use crate::limits::Budget;
use crate::rows::{self, Table};
use crate::scans::{self, Scans};
use crate::subscriptions::Subscription;
use crate::window::Window;
use base::timers::Timers;
use base::{FixedMap, Mono, earliest};
use serde::{Deserialize, Serialize};
use service::{ClientId, Env};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

/// The expiry interval of a session that never expires.
pub(crate) const NEVER: u32 = u32::MAX;

/// A stored row.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) client_id: Arc<str>,
    pub(crate) role: Arc<str>,
    pub(crate) expiry_s: u32,
    pub(crate) keep_alive_s: u16,
    pub(crate) will: Option<u64>,
    pub(crate) will_delay_s: u32,
    /// Unix milliseconds.
    pub(crate) disconnected_at_ms: Option<u64>,
}

impl Record {
    /// The time that its client has to reconnect after an interruption.
    fn grace_ms(&self) -> u64 {
        if self.keep_alive_s == 0 { 30_000 } else { (u64::from(self.keep_alive_s) * 1500).clamp(5000, 30_000) }
    }
}

/// Messages that were not sent to a session, by cause.
#[derive(Default)]
pub(crate) struct Discards {
    pub(crate) expired: u64,
    pub(crate) too_large: u64,
    pub(crate) unauthorized: u64,
}

#[derive(Default)]
pub(crate) struct Session {
    pub(crate) record: Record,
    pub(crate) client: Option<ClientId>,
    pub(crate) window: Window,
    pub(crate) scans: Scans,
    /// Its shared subscriptions, by group.
    pub(crate) shared: BTreeMap<u64, Arc<Subscription>>,
    /// Groups that skip it until it has room again.
    pub(crate) skipped_by: BTreeSet<u64>,
    pub(crate) subscriptions: usize,
    pub(crate) subscription_bytes: usize,
    pub(crate) uses_no_local: bool,
    /// The Maximum Packet Size of its latest connection.
    pub(crate) packet_bytes_max: usize,
    pub(crate) ends_at: Option<Mono>,
    pub(crate) discards: Discards,
    /// Why it was last disconnected, or a subscription refused.
    pub(crate) last_error: Option<Box<str>>,
}

impl Session {
    pub(crate) fn is_persistent(&self) -> bool {
        self.record.expiry_s > 0
    }

    /// Its client is connected, or the session is interrupted.
    pub(crate) fn counts_as_connected(&self) -> bool {
        self.record.disconnected_at_ms.is_none()
    }

    /// Its client was connected when the service or the forwarding node stopped, and still has time to return.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.client.is_none() && self.counts_as_connected()
    }

    /// The client of an interrupted session has not returned in time, so it counts as disconnected since the interruption.
    pub(crate) fn end_interruption(&mut self, now_ms: u64) {
        self.record.disconnected_at_ms = Some(now_ms.saturating_sub(self.record.grace_ms()));
    }

    /// Updates its row, and returns whether that took a write.
    pub(crate) fn save(&self, id: u64, env: &mut dyn Env) -> bool {
        let key = Table::Sessions.key(id);
        if !self.is_persistent() && self.record.will.is_none() {
            return rows::remove(&key, env).is_some();
        }
        rows::put(&key, &self.record, env);
        true
    }

    fn bytes(&self) -> usize {
        384 + 2 * (self.record.client_id.len() + self.record.role.len())
    }
}

#[derive(Default)]
pub(crate) struct Sessions {
    sessions: FixedMap<u64, Box<Session>>,
    by_client_id: BTreeMap<Arc<str>, u64>,
    /// For delayed wills and expiry.
    pub(crate) timers: Timers<u64>,
    /// Sessions whose subscriptions and receipts have yet to be removed.
    pub(crate) ended: Vec<u64>,
    /// Sessions and filters whose scans have changed since the last checkpoint.
    pub(crate) unsaved_scans: BTreeSet<(u64, Arc<str>)>,
    bytes: usize,
}

impl Sessions {
    pub(crate) fn len(&self) -> usize {
        self.sessions.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn get(&self, id: u64) -> Option<&Session> {
        self.sessions.get(&id).map(|session| &**session)
    }

    pub(crate) fn get_mut(&mut self, id: u64) -> Option<&mut Session> {
        self.sessions.get_mut(&id).map(|session| &mut **session)
    }

    pub(crate) fn find(&self, client_id: &str) -> Option<(u64, &Session)> {
        let id = *self.by_client_id.get(client_id)?;
        Some((id, self.get(id)?))
    }

    /// In the order of their client ids.
    pub(crate) fn after(&self, client_id: &str) -> impl Iterator<Item = (u64, &Session)> {
        let ids = self.by_client_id.range::<str, _>((Bound::Excluded(client_id), Bound::Unbounded));
        ids.filter_map(|(_, id)| Some((*id, self.get(*id)?)))
    }

    pub(crate) fn insert(&mut self, id: u64, record: Record) {
        self.by_client_id.insert(record.client_id.clone(), id);
        let session = Box::new(Session { record, ..Session::default() });
        self.bytes += session.bytes();
        self.sessions.insert(id, session);
    }

    pub(crate) fn remove(&mut self, id: u64, env: &mut dyn Env) -> Option<Box<Session>> {
        let session = self.sessions.remove(&id)?;
        self.by_client_id.remove(&session.record.client_id);
        self.timers.set(id, None);
        self.bytes -= session.bytes();
        self.ended.push(id);
        rows::remove(&Table::Sessions.key(id), env);
        Some(session)
    }

    /// Starts the will delay and the expiry interval of a disconnected session. An interrupted one gets time to reconnect.
    pub(crate) fn start_timers(&mut self, id: u64, env: &dyn Env) {
        let Some(session) = self.sessions.get_mut(&id) else { return };
        let record = &session.record;
        let now = env.now();
        let Some(disconnected_at_ms) = record.disconnected_at_ms else {
            return self.timers.set(id, Some(now.mono + Duration::from_millis(record.grace_ms())));
        };
        let elapsed = Duration::from_millis(now.wall_ms.saturating_sub(disconnected_at_ms));
        let after = |seconds: u32| now.mono + Duration::from_secs(seconds.into()).saturating_sub(elapsed);
        let will_at = record.will.map(|_| after(record.will_delay_s));
        session.ends_at = (record.expiry_s != NEVER).then(|| after(record.expiry_s));
        self.timers.set(id, earliest(will_at, session.ends_at));
    }

    /// The rows of as many changed scans as fit in a checkpoint. A finished scan has no value.
    pub(crate) fn take_unsaved_scans(&mut self) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
        let mut changes = Vec::new();
        let mut budget = Budget::slice();
        while budget.remains()
            && let Some((id, name)) = self.unsaved_scans.pop_first()
        {
            let value = self.get(id).and_then(|session| session.scans.cursor(&name)).map(rows::encode);
            budget.spend_on_bytes(name.len() + value.as_ref().map_or(0, Vec::len));
            changes.push((scans::key(id, &name), value));
        }
        changes
    }
}
