//! The open scalable-topic lookup sessions of a node, and their schedule.
//!
//! A session lives from the lookup until the client closes it or disconnects. It is idle, scheduled for a time, or blocked until
//! its connection is writable. Tenants with scheduled sessions are served round robin.
//!
//! **Invariants**
//! - I1  `by_topic`, `scheduled`, `blocked` and `budget` hold nothing of a closed session, and no map holds an empty collection.
//!
//! **Out of scope**  Authorization and responses (`scalable`).
//!
//! **Tests**  `session/tests/scalable.rs`.

use api::budget::TenantBudget;
use api::client::HANDLES_MAX;
use api::event::{BrokerError, ErrorCode};
use api::io::ConnId;
use base::{Backoff, Mono, TenantName, TopicName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Sessions that one tenant alone may have on a node.
pub(crate) const TENANT_SESSIONS_MAX: u64 = 50_000;
/// The admin API copies subscriptions to added partitions after it has stored their number. A consumer that subscribed before
/// that would start at the latest position, and skip what producers had already sent there.
pub(crate) const UPDATE_DELAY: Duration = Duration::from_secs(5);
/// The wait of a lookup that exceeds its tenant's rate.
const RETRY: Backoff = Backoff::from_millis(100, 5_000);

/// A connection and the session id that the client chose.
pub(crate) type SessionKey = (ConnId, u64);

/// The state of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LayoutStage {
    /// Not yet counted against the lookup rate.
    Requested { create_if_missing: bool },
    /// The partitioned topic is being created.
    Creating,
    /// The topic was created, but this node's directory may not have it yet.
    Created { partitions: u32 },
    /// The client has this layout.
    Sent { partitions: u32 },
}

#[derive(Debug)]
struct LayoutSession {
    topic: TopicName,
    stage: LayoutStage,
    due: Option<Mono>,
    refusals: u32,
    /// The number of partitions at the last change of the topic's record.
    last_partitions: Option<u32>,
}

/// All lookup sessions of a node.
#[derive(Debug)]
pub(crate) struct LayoutSessions {
    by_conn: BTreeMap<ConnId, BTreeMap<u64, LayoutSession>>,
    by_topic: BTreeMap<TopicName, BTreeSet<SessionKey>>,
    scheduled: BTreeMap<TenantName, BTreeSet<(Mono, SessionKey)>>,
    last_served: Option<TenantName>,
    blocked: BTreeSet<SessionKey>,
    budget: TenantBudget<TenantName>,
}

impl Default for LayoutSessions {
    fn default() -> Self {
        Self {
            by_conn: BTreeMap::new(),
            by_topic: BTreeMap::new(),
            scheduled: BTreeMap::new(),
            last_served: None,
            blocked: BTreeSet::new(),
            budget: TenantBudget::new(TENANT_SESSIONS_MAX),
        }
    }
}

impl LayoutSessions {
    /// Opens a session in place of any with the same key.
    ///
    /// # Errors
    /// The connection or the tenant has too many sessions.
    pub(crate) fn open(
        &mut self,
        key: SessionKey,
        topic: TopicName,
        create_if_missing: bool,
    ) -> Result<(), BrokerError> {
        self.close(key);
        let remedy = "close producers and consumers that are no longer used";
        if self.by_conn.get(&key.0).is_some_and(|sessions| sessions.len() >= HANDLES_MAX) {
            let text = format!("this connection has reached its limit of {HANDLES_MAX} lookup sessions; {remedy}");
            return Err((ErrorCode::TooMany, text));
        }
        let tenant = topic.tenant();
        if !self.budget.try_take(tenant, 1) {
            let held = self.budget.held_by(tenant);
            let text = format!("tenant {tenant} has {held} lookup sessions, its whole share of this node; {remedy}");
            return Err((ErrorCode::TooMany, text));
        }
        self.by_topic.entry(topic.clone()).or_default().insert(key);
        let stage = LayoutStage::Requested { create_if_missing };
        let session = LayoutSession { topic, stage, due: None, refusals: 0, last_partitions: None };
        self.by_conn.entry(key.0).or_default().insert(key.1, session);
        Ok(())
    }

    pub(crate) fn close(&mut self, key: SessionKey) {
        self.set_due(key, None);
        let Some(sessions) = self.by_conn.get_mut(&key.0) else { return };
        let Some(session) = sessions.remove(&key.1) else { return };
        if sessions.is_empty() {
            self.by_conn.remove(&key.0);
        }
        remove_from(&mut self.by_topic, &session.topic, &key);
        self.blocked.remove(&key);
        self.budget.release(session.topic.tenant(), 1);
    }

    pub(crate) fn close_all_of(&mut self, conn: ConnId) {
        while let Some(id) = self.by_conn.get(&conn).and_then(|sessions| sessions.keys().next()) {
            self.close((conn, *id));
        }
    }

    pub(super) fn get(&self, key: SessionKey) -> Option<(TopicName, LayoutStage)> {
        let session = self.by_conn.get(&key.0)?.get(&key.1)?;
        Some((session.topic.clone(), session.stage))
    }

    fn get_mut(&mut self, key: SessionKey) -> Option<&mut LayoutSession> {
        self.by_conn.get_mut(&key.0)?.get_mut(&key.1)
    }

    pub(super) fn set_stage(&mut self, key: SessionKey, stage: LayoutStage) {
        if let Some(session) = self.get_mut(key) {
            session.stage = stage;
        }
    }

    /// Replaces the time at which [`Self::pop_due`] returns the session.
    pub(super) fn set_due(&mut self, key: SessionKey, due: Option<Mono>) {
        let Some(session) = self.get_mut(key) else { return };
        let tenant = session.topic.tenant().clone();
        let before = std::mem::replace(&mut session.due, due);
        if let Some(before) = before {
            remove_from(&mut self.scheduled, &tenant, &(before, key));
        }
        if let Some(due) = due {
            self.scheduled.entry(tenant).or_default().insert((due, key));
        }
    }

    /// Schedules another attempt, with exponential backoff.
    pub(super) fn retry_later(&mut self, now: Mono, key: SessionKey) {
        let Some(session) = self.get_mut(key) else { return };
        let wait = RETRY.record_failure(&mut session.refusals);
        self.set_due(key, Some(now + wait));
    }

    /// The record of a partitioned topic was written or deleted. Only a new number of partitions restarts the delay.
    pub(crate) fn record_partitioned(&mut self, now: Mono, topic: &TopicName, partitions: Option<u32>) {
        for key in self.by_topic.get(topic).cloned().unwrap_or_default() {
            let Some(session) = self.get_mut(key) else { continue };
            let has_changed = session.last_partitions != partitions;
            session.last_partitions = partitions;
            if has_changed && matches!(session.stage, LayoutStage::Sent { .. }) {
                self.set_due(key, Some(now + UPDATE_DELAY));
            }
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.scheduled.values().filter_map(BTreeSet::first).map(|(due, _)| *due).min()
    }

    /// A due session of the next tenant in round-robin order.
    pub(super) fn pop_due(&mut self, now: Mono) -> Option<SessionKey> {
        let later = self.scheduled.iter().filter(|(tenant, _)| Some(*tenant) > self.last_served.as_ref());
        let (tenant, key) = later.chain(&self.scheduled).find_map(|(tenant, sessions)| {
            sessions.first().filter(|(due, _)| *due <= now).map(|(_, key)| (tenant.clone(), *key))
        })?;
        self.last_served = Some(tenant);
        self.set_due(key, None);
        Some(key)
    }

    /// The session waits for [`Self::pop_blocked`].
    pub(super) fn block(&mut self, key: SessionKey) {
        self.blocked.insert(key);
    }

    pub(super) fn pop_blocked(&mut self, conn: ConnId) -> Option<SessionKey> {
        let key = *self.blocked.range((conn, 0)..=(conn, u64::MAX)).next()?;
        self.blocked.take(&key)
    }

    /// I1, for tests that have closed every session.
    #[cfg(test)]
    pub(crate) fn is_empty(&self) -> bool {
        self.by_conn.is_empty() && self.by_topic.is_empty() && self.scheduled.is_empty() && self.blocked.is_empty()
    }
}

/// Removes a value from a multimap, and its key with the last value.
fn remove_from<K: Ord, V: Ord>(map: &mut BTreeMap<K, BTreeSet<V>>, key: &K, value: &V) {
    let Some(values) = map.get_mut(key) else { return };
    let was_present = values.remove(value);
    if was_present && values.is_empty() {
        map.remove(key);
    }
}
