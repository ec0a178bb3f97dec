//! Homes that change: who is told, and what happens when nobody ends a move.
//!
//! **Invariants**
//! - I4  a move that nobody has settled in time ends at the old home: its gateway writes that, over exactly the record that it saw.

use crate::admin_command::PrimaryStats;
use crate::broker::{Broker, NO_REPLY};
use crate::io::BrokerEffect;
use crate::primary::lookups::ParkedLookups;
use crate::primary::{CONFIRM_TIMEOUT, Routing};
use base::{Mono, NamespaceName, Now, RequestId, earliest};
use meta_api::{Compare, MetaRequest, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::PrimaryPhase;
use tenancy::keys::{self, Key};

/// How long the write of a home that takes its namespace back is waited for.
const ROLLBACK_RETRY: Duration = Duration::from_secs(1);

/// What a broker keeps of homes beside the records.
#[derive(Debug, Default)]
pub(crate) struct PrimaryState {
    pub(crate) parked: ParkedLookups,
    /// Lookups that were answered with another region.
    pub(crate) redirected: u64,
    /// Consumers that were sent to another region.
    pub(crate) redirected_consumers: u64,
    /// Whether the broker does anything yet: before, it is shown what the metadata holds.
    has_started: bool,
    /// Until when doubts last.
    confirm_by: Option<Mono>,
    /// Moves that begin here, and when they are over.
    switchovers: BTreeMap<NamespaceName, Mono>,
}

impl PrimaryState {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(earliest(self.parked.next_deadline(), self.confirm_by), self.switchovers.values().min().copied())
    }
}

impl Broker {
    /// The first thing happens that is not a part of the metadata as it stands at the start.
    pub(crate) fn start_primary_tracking(&mut self, now: Now) {
        if std::mem::replace(&mut self.primaries.has_started, true) {
            return;
        }
        self.load_non_persistent(now);
        let all: Vec<NamespaceName> =
            self.core.directory.primaries(None).map(|(namespace, _)| namespace.clone()).collect();
        for namespace in all {
            if self.is_primary_of(&namespace) && self.has_remote_regions(&namespace) {
                self.core.unconfirmed_primaries.add(namespace.clone());
                self.primaries.confirm_by = Some(now.mono + CONFIRM_TIMEOUT);
            }
            self.track_switchover(now, &namespace);
        }
    }

    /// The record of a namespace's home changed.
    pub(crate) fn handle_primary_changed(&mut self, now: Now, namespace: &NamespaceName) {
        if !self.primaries.has_started {
            return; // Its namespace may not be known yet.
        }
        self.core.unconfirmed_primaries.confirm(namespace);
        self.track_switchover(now, namespace);
        self.apply_primary(now, namespace);
    }

    fn is_primary_of(&self, namespace: &NamespaceName) -> bool {
        let record = self.core.primary_record(namespace);
        record.is_some_and(|record| record.home.as_ref() == Some(&self.core.options.region_name))
    }

    /// Notes when a move that begins here is over.
    fn track_switchover(&mut self, now: Now, namespace: &NamespaceName) {
        self.primaries.switchovers.remove(namespace);
        let record = self.core.primary_record(namespace).filter(|record| record.phase == PrimaryPhase::Leaving);
        if let Some(record) = record.filter(|_| self.is_primary_of(namespace)) {
            let left = record.until_ms.unwrap_or(0).saturating_sub(now.wall_ms);
            self.primaries.switchovers.insert(namespace.clone(), now.mono + Duration::from_millis(left + 1));
        }
    }

    fn has_remote_regions(&self, namespace: &NamespaceName) -> bool {
        let regions = self.core.directory.namespace(namespace).map(|policies| &policies.replication_clusters);
        regions.into_iter().flatten().any(|region| *region != self.core.options.region_name)
    }

    pub(crate) fn primary_stats(&self) -> PrimaryStats {
        let mut stats = PrimaryStats {
            waiting_lookups: self.primaries.parked.len() as u64,
            redirected_total: self.primaries.redirected,
            redirected_consumers_total: self.primaries.redirected_consumers,
            ..PrimaryStats::default()
        };
        for (namespace, _) in
            self.core.directory.primaries(None).filter(|(name, _)| self.core.primary_record(name).is_some())
        {
            match self.core.consumer_routing(namespace) {
                Routing::Local | Routing::Unconfirmed => stats.here += 1,
                Routing::Remote(_) => stats.elsewhere += 1,
                Routing::Switchover(..) => stats.switching += 1,
            }
        }
        stats
    }

    /// Another region shows the record that it has of a home. One that is newer than ours ends the doubt when it is stored.
    pub(crate) fn handle_remote_primary(&mut self, now: Now, key: &str, value: Option<&[u8]>) {
        let Some(Key::Primary(namespace)) = Key::parse(key) else { return };
        let ours = self.core.directory.primary(&namespace);
        let is_newer = value.is_some_and(|value| !matches!(crate::primary::merge(ours, value, &self.core), Ok(None)));
        if !is_newer && self.core.unconfirmed_primaries.confirm(&namespace) {
            self.apply_primary(now, &namespace);
        }
    }

    /// Topics, and clients that wait, do what the record says now.
    fn apply_primary(&mut self, now: Now, namespace: &NamespaceName) {
        self.with_topics(now, |name| name.namespace() == namespace, |topic, env| topic.apply_primary(env));
        self.with_non_persistent_topics(
            now,
            |name| name.namespace() == namespace,
            |topic, env| topic.apply_primary(env),
        );
        if matches!(self.core.consumer_routing(namespace), Routing::Local | Routing::Remote(_)) {
            self.release_lookups(now, namespace);
        }
    }

    pub(crate) fn on_primary_deadline(&mut self, now: Now) {
        if self.primaries.confirm_by.is_some_and(|until| until <= now.mono) {
            self.primaries.confirm_by = None;
            for namespace in self.core.unconfirmed_primaries.take() {
                self.apply_primary(now, &namespace);
            }
        }
        let over = |due: &Mono| *due <= now.mono;
        let due: Vec<NamespaceName> =
            self.primaries.switchovers.iter().filter(|(_, due)| over(due)).map(|(name, _)| name.clone()).collect();
        for namespace in due {
            self.primaries.switchovers.insert(namespace.clone(), now.mono + ROLLBACK_RETRY);
            if !self.core.unconfirmed_primaries.contains(&namespace) {
                self.roll_back_switchover(now, &namespace);
            }
        }
        self.expire_parked(now);
    }

    /// I4.
    fn roll_back_switchover(&mut self, now: Now, namespace: &NamespaceName) {
        let key = keys::primary_key(namespace);
        let (Some(version), true) = (self.core.version_of(&key), self.core.is_gateway) else { return };
        let own = &self.core.options.region_name;
        let returned =
            self.core.directory.primary(namespace).and_then(|record| record.abort_if_overdue(own, now.wall_ms));
        let Some(Ok(value)) = returned.map(|record| serde_json::to_vec(&record)) else { return };
        let text = format!("nobody has settled the move of namespace {namespace} in time: its home is {own} again");
        self.out.effect(BrokerEffect::Alarm { text });
        let compare = vec![Compare::Version { key: key.clone(), version }];
        let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key, value: value.into() }] };
        self.out.effect(BrokerEffect::Meta { id: RequestId::new(NO_REPLY, 0), request });
    }
}
