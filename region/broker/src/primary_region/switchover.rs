//! Changes of the primary region: notifying topics and clients, and rolling back an unfinished switchover.
//!
//! **Invariants**
//! - I4  a switchover that is not completed in time is rolled back by the old primary's gateway, with a compare-and-swap on the
//!   record.

use crate::broker::Broker;
use api::admin_command::PrimaryStats;
use api::io::BrokerEffect;
use base::{Mono, NamespaceName, Now, RequestId, earliest};
use context::owners::NO_REPLY;
use context::primary::{CONFIRM_TIMEOUT, Routing};
use meta_api::{Compare, MetaRequest, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::keys::Key;
use tenancy::{PrimaryPhase, keys};

/// Retry interval of the write that rolls a switchover back.
const ROLLBACK_RETRY: Duration = Duration::from_secs(1);

/// A broker's in-memory state about primary regions.
#[derive(Debug, Default)]
pub(crate) struct PrimaryState {
    /// Consumers redirected to another region.
    pub(crate) redirected_consumers: u64,
    /// False while the broker is still loading the initial metadata.
    has_started: bool,
    /// When unconfirmed namespaces are served without confirmation.
    confirm_by: Option<Mono>,
    /// Switchovers away from this region, with their deadlines.
    switchovers: BTreeMap<NamespaceName, Mono>,
}

impl PrimaryState {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.confirm_by, self.switchovers.values().min().copied())
    }
}

impl Broker {
    /// Runs once, on the first input after the initial metadata is loaded.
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

    /// Called when a namespace's primary record changed.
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

    /// Records the deadline of a switchover away from this region.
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
            waiting_lookups: self.clients.lookups.parked.len() as u64,
            redirected_total: self.clients.lookups.redirected,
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

    /// Handles another region's primary record. One that is newer than ours confirms the namespace only once it is stored.
    pub(crate) fn handle_remote_primary(&mut self, now: Now, key: &str, value: Option<&[u8]>) {
        let Some(Key::Primary(namespace)) = Key::parse(key) else { return };
        let ours = self.core.directory.primary(&namespace);
        let is_newer = value.is_some_and(|value| !matches!(context::primary::merge(ours, value, &self.core), Ok(None)));
        if !is_newer && self.core.unconfirmed_primaries.confirm(&namespace) {
            self.apply_primary(now, &namespace);
        }
    }

    /// Applies the current record to topics and parked lookups.
    fn apply_primary(&mut self, now: Now, namespace: &NamespaceName) {
        self.with_topics(now, |name| name.namespace() == namespace, |topic, env| topic.apply_primary(env));
        self.with_non_persistent_topics(
            now,
            |name| name.namespace() == namespace,
            |topic, env| topic.apply_primary(env),
        );
        if matches!(self.core.consumer_routing(namespace), Routing::Local | Routing::Remote(_)) {
            self.with_clients(now, |clients, env| clients.lookups.release_lookups(namespace, env));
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
        self.with_clients(now, |clients, env| clients.lookups.expire_parked(env));
    }

    /// Makes this region the primary again (I4).
    fn roll_back_switchover(&mut self, now: Now, namespace: &NamespaceName) {
        let key = keys::primary_key(namespace);
        let (Some(version), true) = (self.core.version_of(&key), self.core.is_gateway) else { return };
        let own = &self.core.options.region_name;
        let returned =
            self.core.directory.primary(namespace).and_then(|record| record.abort_if_overdue(own, now.wall_ms));
        let Some(Ok(value)) = returned.map(|record| serde_json::to_vec(&record)) else { return };
        let text = format!(
            "the switchover of namespace {namespace} was not completed in time: {own} is its primary region again"
        );
        self.out.effect(BrokerEffect::Alarm { text });
        let compare = vec![Compare::Version { key: key.clone(), version }];
        let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key, value: value.into() }] };
        self.out.effect(BrokerEffect::Meta { id: RequestId::new(NO_REPLY, 0), request });
    }
}
