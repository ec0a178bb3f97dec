//! Changes of the primary region: waiting for confirmation after a start, and rolling back an unfinished switchover.
//!
//! **Invariants**
//! - I4  a switchover that is not completed in time is rolled back by the old primary's gateway, with a compare-and-swap on the
//!   record. Each node measures that time on its monotonic clock, because its wall clock may differ from the writer's.

use crate::router::TopicRouter;
use crate::topics::Topics;
use api::admin_command::{ActiveTopics, ActiveTopicsRequest, PrimaryStats};
use base::{Mono, NamespaceName, Now};
use context::BrokerContext;
use context::outbox::Outbox;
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
    /// Switchovers away from this region, with the time of the next attempt to roll them back.
    switchovers: BTreeMap<NamespaceName, Mono>,
}

impl PrimaryState {
    /// When to call [`Self::take_timed_out`].
    pub(crate) fn confirmation_deadline(&self) -> Option<Mono> {
        self.confirm_by
    }

    /// When to call [`Self::roll_back_overdue`].
    pub(crate) fn rollback_deadline(&self) -> Option<Mono> {
        self.switchovers.values().min().copied()
    }

    /// Begins tracking on the first call, after the initial metadata is loaded; later calls do nothing.
    pub(crate) fn start(&mut self, router: &mut TopicRouter<'_>) {
        if std::mem::replace(&mut self.has_started, true) {
            return;
        }
        router.load_non_persistent();
        let now = router.now;
        let core = &mut *router.core;
        let all: Vec<NamespaceName> = core.directory.primaries(None).map(|(namespace, _)| namespace.clone()).collect();
        for namespace in all {
            if core.is_primary_of(&namespace) && has_remote_regions(&namespace, core) {
                core.unconfirmed_primaries.add(namespace.clone());
                self.confirm_by = Some(now.mono + CONFIRM_TIMEOUT);
            }
            if core.log_copies(&namespace).is_some() {
                core.restarted_copies.add(namespace.clone(), now.mono);
            }
            core.record_listed_region(&namespace, now.mono);
            // Only the wall clock tells how long a switchover has run before this start.
            let begun_ms = core.directory.primary(&namespace).and_then(|record| record.changed_ms);
            let elapsed_ms = begun_ms.map_or(0, |begun_ms| now.wall_ms.saturating_sub(begun_ms));
            self.track_switchover(now, elapsed_ms, &namespace, core);
        }
    }

    /// Called when a namespace's primary record changed; returns true if it must be applied to topics and lookups.
    pub(crate) fn handle_change(&mut self, now: Now, namespace: &NamespaceName, core: &mut BrokerContext) -> bool {
        if !self.has_started {
            return false; // Its namespace may not be known yet.
        }
        core.unconfirmed_primaries.confirm(namespace);
        self.track_switchover(now, 0, namespace, core);
        true
    }

    /// Records the deadline of a switchover away from this region.
    fn track_switchover(&mut self, now: Now, elapsed_ms: u64, namespace: &NamespaceName, core: &mut BrokerContext) {
        self.switchovers.remove(namespace);
        core.switchover_deadlines.remove(namespace);
        let record = core.primary_record(namespace).filter(|record| record.phase == PrimaryPhase::Leaving);
        if let Some(record) = record.filter(|_| core.is_primary_of(namespace)) {
            let timeout_ms = record.until_ms.unwrap_or(0).saturating_sub(record.changed_ms.unwrap_or(now.wall_ms));
            let deadline = now.mono + Duration::from_millis(timeout_ms.saturating_sub(elapsed_ms));
            self.switchovers.insert(namespace.clone(), deadline);
            core.switchover_deadlines.insert(namespace.clone(), deadline);
        }
    }

    /// The stats, without those of lookups.
    pub(crate) fn stats(&self, core: &BrokerContext) -> PrimaryStats {
        let mut stats =
            PrimaryStats { redirected_consumers_total: self.redirected_consumers, ..PrimaryStats::default() };
        for (namespace, _) in core.directory.primaries(None).filter(|(name, _)| core.primary_record(name).is_some()) {
            match core.consumer_routing(namespace) {
                Routing::Local | Routing::Unconfirmed | Routing::Emptied => stats.here += 1,
                Routing::Remote(_) => stats.elsewhere += 1,
                Routing::Switchover(..) => stats.switching += 1,
            }
        }
        stats
    }

    /// The namespaces whose wait for confirmation has timed out; their records must be applied to topics and lookups.
    pub(crate) fn take_timed_out(&mut self, now: Mono, core: &mut BrokerContext) -> Vec<NamespaceName> {
        match self.confirm_by.take_if(|until| *until <= now) {
            Some(_) => core.unconfirmed_primaries.take().into_iter().collect(),
            None => Vec::new(),
        }
    }

    /// Rolls back the switchovers that have passed their deadlines (I4).
    pub(crate) fn roll_back_overdue(&mut self, now: Now, core: &BrokerContext, out: &mut Outbox) {
        for (namespace, due) in self.switchovers.iter_mut().filter(|(_, due)| **due <= now.mono) {
            *due = now.mono + ROLLBACK_RETRY;
            if !core.unconfirmed_primaries.contains(namespace) {
                roll_back(now, namespace, core, out);
            }
        }
    }
}

/// Handles another region's primary record; returns the namespace if this confirms it. A record that is newer than ours confirms
/// it only once it is stored.
pub(crate) fn confirm_by_record(key: &str, value: Option<&[u8]>, core: &mut BrokerContext) -> Option<NamespaceName> {
    let Some(Key::Primary(namespace)) = Key::parse(key) else { return None };
    let ours = core.directory.primary(&namespace);
    let is_newer = value.is_some_and(|value| !matches!(context::primary::merge(ours, value, core), Ok(None)));
    (!is_newer && core.unconfirmed_primaries.confirm(&namespace)).then_some(namespace)
}

pub(crate) fn active_topics(request: &ActiveTopicsRequest, topics: &mut Topics, core: &BrokerContext) -> ActiveTopics {
    let ActiveTopicsRequest { namespace, target, digest, .. } = request;
    let evicted = topics.evicted.namespace(namespace).map_or(0, |evicted| evicted.len() as u64);
    // Until this shard has seen the switchover begin, a client can still load an evicted topic and publish.
    let has_begun = core.directory.primary(namespace).is_some_and(|record| record.to.as_ref() == Some(target));
    if !has_begun || core.listing_digest(namespace) != *digest {
        return ActiveTopics { names: None, evicted };
    }
    let active = topics.active_topics(namespace, target, core);
    ActiveTopics { names: active.map(|names| names.map(|name| name.local().to_owned()).collect()), evicted }
}

fn has_remote_regions(namespace: &NamespaceName, core: &BrokerContext) -> bool {
    let regions = core.directory.namespace(namespace).map(|policies| &policies.replication_clusters);
    regions.into_iter().flatten().any(|region| *region != core.options.region_name)
}

/// Makes this region the primary again (I4).
fn roll_back(now: Now, namespace: &NamespaceName, core: &BrokerContext, out: &mut Outbox) {
    let key = keys::primary_key(namespace);
    let (Some(version), true) = (core.version_of(&key), core.is_gateway) else { return };
    let own = &core.options.region_name;
    let Some(record) = core.directory.primary(namespace) else { return };
    // The deadline has passed, even if this node's wall clock is behind.
    let returned = record.abort_if_overdue(own, core.options.region, now.wall_ms.max(record.until_ms.unwrap_or(0)));
    let Some(Ok(value)) = returned.map(|record| serde_json::to_vec(&record)) else { return };
    let text =
        format!("the switchover of namespace {namespace} was not completed in time: {own} is its primary region again");
    out.alarm(text);
    let compare = vec![Compare::Version { key: key.clone(), version }];
    let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key, value: value.into() }] };
    out.send_unawaited(request);
}
