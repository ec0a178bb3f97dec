//! Bundle ownership in a region of several nodes or shards (ADR 0009, ADR 0035).
//!
//! The topics of a lost bundle are dropped at once. A released bundle's topics are closed first; then it is handed over or left
//! for the next lookup to assign. [`Bundles`] decides from the shared view of nodes and owners, and emits [`OwnershipAction`]s
//! for topics.
//!
//! **States**  A bundle: not owned → owned → releasing (its topics close) → not owned, or split (`split`).
//!
//! **Invariants**
//! - I1  a topic is loaded only while its bundle is owned and not being released, under the owner record's current version.
//!   The state topics of services stay loaded during a split.
//!
//! **Out of scope**  Lookups and assignment (`lookups`), releasing (`release`) and splitting (`split`) bundles; the view of nodes
//! and owners and the contents of transactions (`cluster`); node liveness (`node`).

use crate::pending_meta::PendingMeta;
pub(crate) use actions::{BundleEnv, OwnershipAction, topics_in};
use api::event::{BrokerError, ErrorCode};
use base::{Domain, Mono, NamespaceName, NodeId, RequestId, TopicName};
use context::BrokerContext;
use context::owners::Component;
use membership::{AliveRecord, BundleId, Owner, Ownership, UNSTORED, ViewChange};
use meta_api::{MetaRequest, MetaResponse};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::ServiceTopic;

mod actions;
pub(crate) mod check;
pub(crate) mod confirm;
pub(crate) mod load;
mod lookups;
pub(crate) mod placement;
mod release;
mod split;
mod stopping;

/// Limit on pending metadata requests: one per bundle at a time, and a stopping node releases all its bundles.
const REQUESTS_MAX: usize = 1_000_000;

/// The purpose of a pending metadata request.
#[derive(Debug)]
enum BundleRequest {
    /// Assigns a bundle's owner. `namespace`: the version of the namespace record at request time.
    Assign { bundle: BundleId, namespace: Option<u64>, request: MetaRequest },
    /// Releases a bundle.
    Release { bundle: BundleId, request: MetaRequest },
    /// Reads the namespace record for a split.
    SplitRead { bundle: BundleId },
    /// Commits a split.
    Split { bundle: BundleId },
    /// Marks this node's record as draining.
    Drain { request: MetaRequest },
}

/// A broker's bundle state, in addition to the view.
#[derive(Debug)]
pub(crate) struct Bundles {
    /// Bundles owned after the last change, with the versions of their records.
    owned: BTreeMap<BundleId, u64>,
    /// Bundles being released; true once the record update is in flight.
    releasing: BTreeMap<BundleId, bool>,
    /// Bundles being split.
    splitting: BTreeMap<BundleId, split::Split>,
    /// The epochs of owned bundles that are being split, until the view shows their parts.
    split_epochs: BTreeMap<BundleId, u64>,
    /// Bundles whose split is in the current batch of changes, with the epoch of their parts.
    divided: Vec<(BundleId, u64)>,
    /// Lookups waiting for their bundle to get an owner.
    lookups: lookups::Lookups,
    /// The node is shutting down and releases all bundles.
    draining: bool,
    /// Set once an operator has requested a stop.
    stopping: Option<stopping::Stopping>,
    pending: PendingMeta<BundleRequest>,
    /// Ownership checks for client commands that may have reached the wrong node.
    checks: PendingMeta<check::PendingCheck>,
    pub(crate) confirmations: confirm::Confirmations,
    /// Detects bundles that grow too large.
    watch: load::OverloadTracker,
    pub(crate) counts: api::stats::BalanceCounts,
    /// When this node first read the record of each node, or last saw it start or stop.
    pub(crate) liveness_changed_at: BTreeMap<NodeId, Mono>,
}

impl Default for Bundles {
    fn default() -> Self {
        Self {
            owned: BTreeMap::new(),
            releasing: BTreeMap::new(),
            counts: api::stats::BalanceCounts::default(),
            splitting: BTreeMap::new(),
            split_epochs: BTreeMap::new(),
            divided: Vec::new(),
            lookups: lookups::Lookups::default(),
            draining: false,
            stopping: None,
            pending: PendingMeta::new(Component::Bundles.id(), REQUESTS_MAX),
            checks: check::pending_checks(),
            confirmations: confirm::Confirmations::default(),
            watch: load::OverloadTracker::default(),
            liveness_changed_at: BTreeMap::new(),
        }
    }
}

/// Pulsar's error for a topic that another broker owns.
fn not_owned(topic: &TopicName) -> BrokerError {
    let text = format!(
        "Namespace bundle for topic ({topic}) not served by this instance. Please redo the lookup. Request is denied: \
         namespace={}",
        topic.namespace()
    );
    (ErrorCode::NotOwned, text)
}

impl Bundles {
    /// Whether a topic may be loaded here (I1).
    ///
    /// # Errors
    /// `NotOwned` or `NotReady`: the client looks the topic up again.
    pub(crate) fn require_owned(&self, core: &BrokerContext, topic: &TopicName) -> Result<(), BrokerError> {
        let view = match &core.cluster {
            _ if self.draining && !core.options.shared => {
                return Err((ErrorCode::NotReady, format!("the server is stopping; look topic {topic} up again")));
            }
            Ownership::Shared(view) => view,
            Ownership::Sole => return Ok(()),
        };
        let Some(bundle) = core.bundle_of(topic) else { return Err(not_owned(topic)) };
        let stays_open = || !self.draining && self.split_epochs.contains_key(&bundle) && ServiceTopic::is_state(topic);
        match view.owner(&bundle) {
            Owner::Local { moving_to: None, .. } if !self.releasing.contains_key(&bundle) || stays_open() => Ok(()),
            Owner::Local { .. } | Owner::Remote(_) | Owner::Unowned => Err(not_owned(topic)),
        }
    }

    // ---- the metadata ----

    /// Sends a metadata request; returns false without sending if too many are pending.
    fn request_meta(&mut self, request: MetaRequest, pending: BundleRequest, env: &mut BundleEnv<'_>) -> bool {
        self.pending.send(request, pending, env.out).is_ok()
    }

    pub(crate) fn handle_meta(&mut self, id: RequestId, response: MetaResponse, env: &mut BundleEnv<'_>) {
        match self.pending.take(id) {
            Some(BundleRequest::Assign { bundle, namespace, request }) => {
                self.counts.assigned.count(&response);
                self.handle_assigned(&bundle, namespace, &request, response, env);
            }
            Some(BundleRequest::Release { bundle, request }) => self.handle_released(bundle, &request, response, env),
            Some(BundleRequest::SplitRead { bundle }) => self.handle_split_read(&bundle, response, env),
            Some(BundleRequest::Split { bundle }) => self.handle_split(&bundle, response, env),
            Some(BundleRequest::Drain { request }) => self.handle_drained(&request, response, env),
            None => (),
        }
    }

    /// Applies the written or conflicting record of a compare-and-put to the view; returns an error message on failure.
    fn apply_written(
        &mut self,
        request: &MetaRequest,
        response: MetaResponse,
        env: &mut BundleEnv<'_>,
    ) -> Option<String> {
        let (changes, version) = match response {
            MetaResponse::Committed { revision } => (membership::written_values(request), revision),
            MetaResponse::Conflict { index: 0, actual: Some(actual) } => {
                let key = membership::written_values(request).into_iter().map(|(key, _)| key);
                (key.map(|key| (key, Some(actual.value.clone()))).collect(), actual.version)
            }
            // The view is stale; the missing change will arrive through the watch.
            MetaResponse::Conflict { .. } => return None,
            MetaResponse::Unavailable { reason } => return Some(format!("the metadata is unavailable: {reason}")),
            other => return Some(format!("unexpected metadata response {other:?}")),
        };
        for (key, value) in changes {
            self.handle_record(&key, version, value.as_deref(), env);
        }
        None
    }

    // ---- changes of the view ----

    /// Handles a changed record; returns true if it was a node, owner or placement record.
    pub(crate) fn handle_record(
        &mut self,
        key: &str,
        version: u64,
        value: Option<&[u8]>,
        env: &mut BundleEnv<'_>,
    ) -> bool {
        if key.starts_with(tenancy::keys::PLACEMENT) {
            if let Err(error) = placement::apply(key, value, env) {
                let text = format!("metadata record {key} cannot be read and is ignored: {error}");
                env.out.alarm(text);
            }
            return true;
        }
        if !membership::VIEW_PREFIXES.iter().any(|prefix| key.starts_with(prefix)) {
            return false;
        }
        let Ownership::Shared(view) = &mut env.core.cluster else { return true };
        let me = view.me();
        match view.apply(key, version, value) {
            ViewChange::Owner(bundle) => {
                self.refresh(&bundle, env);
                self.retry_lookups(&bundle, env);
            }
            ViewChange::Node(node) => {
                self.liveness_changed_at.entry(node).or_insert(env.now.mono);
                env.out.listeners = env.core.refresh_listeners();
                refresh_bookies(env);
                if me.shard_index() > 0 {
                    self.refresh_all(env); // That node's version may activate or deactivate this shard.
                }
            }
            ViewChange::Alive(node) => {
                self.liveness_changed_at.insert(node, env.now.mono);
                refresh_bookies(env);
                if node == me.node() {
                    self.refresh_all(env);
                }
                self.retry_all_lookups(env);
            }
            ViewChange::Corrupt => {
                let text = format!("metadata record {key} cannot be read and counts as absent");
                env.out.alarm(text);
                self.refresh_all(env);
            }
            ViewChange::Unchanged => (),
        }
        true
    }

    /// Enters a standalone node with several shards into its own view.
    pub(crate) fn register_standalone(&mut self, env: &mut BundleEnv<'_>) {
        let Some(record) = env.core.options.standalone_record() else { return };
        let node = env.core.options.node.node();
        let alive = AliveRecord { incarnation: record.incarnation };
        self.handle_record(&tenancy::keys::node_key(node), UNSTORED, Some(&record.encode()), env);
        self.handle_record(&tenancy::keys::alive_key(node), UNSTORED, Some(&alive.encode()), env);
    }

    /// Sets whether this node is partitioned from the majority. An isolated node serves nothing; others take over its bundles.
    pub(crate) fn set_isolated(&mut self, isolated: bool, env: &mut BundleEnv<'_>) {
        if let Ownership::Shared(view) = &mut env.core.cluster
            && view.set_isolated(isolated)
        {
            self.confirmations.record_loss();
            self.refresh_all(env);
            self.retry_all_lookups(env);
        }
    }

    /// Loads replicated topics after a split; the new owner records may have arrived before the namespace's.
    pub(crate) fn load_after_split(&mut self, namespace: &NamespaceName, env: &mut BundleEnv<'_>) {
        let stays = |bundle: &&BundleId| bundle.0 == *namespace && !self.releasing.contains_key(*bundle);
        for bundle in self.owned.keys().filter(stays) {
            load_replicated(bundle, env);
        }
    }

    fn refresh_all(&mut self, env: &mut BundleEnv<'_>) {
        let Ownership::Shared(view) = &env.core.cluster else { return };
        let all: BTreeSet<BundleId> =
            view.owned_bundles().map(|(bundle, _)| bundle).chain(self.owned.keys()).cloned().collect();
        for bundle in &all {
            self.refresh(bundle, env);
        }
    }

    fn refresh(&mut self, bundle: &BundleId, env: &mut BundleEnv<'_>) {
        let before = self.owned.get(bundle).copied();
        match env.core.cluster.owner(bundle) {
            Owner::Local { version, moving_to, .. } => {
                self.owned.insert(bundle.clone(), version);
                if before.is_some_and(|before| before != version) {
                    // The topics' guards carry the old version (I1).
                    env.push(OwnershipAction::Close(bundle.clone()));
                }
                if before.is_none() && self.splitting.contains_key(bundle) {
                    // Acquired while its split is pending: the split's response decides (`split` I7).
                    self.releasing.insert(bundle.clone(), true);
                } else if moving_to.is_some() || self.draining {
                    self.begin_release(bundle, env);
                } else if before.is_none() {
                    load_replicated(bundle, env);
                }
            }
            Owner::Remote(_) | Owner::Unowned => {
                let split_epoch = self.split_epochs.remove(bundle);
                let is_released = self.releasing.remove(bundle) == Some(true);
                if is_released {
                    // Ignore the response: the bundle may be acquired and released again before it arrives (`release` I3).
                    self.pending.retain(
                        |pending| !matches!(pending, BundleRequest::Release { bundle: gone, .. } if gone == bundle),
                    );
                } else {
                    self.abort_split(bundle, env);
                }
                if self.owned.remove(bundle).is_some() {
                    if !is_released {
                        self.confirmations.record_loss();
                    }
                    match split_epoch.filter(|_| is_released && self.lookups.is_in_batch()) {
                        Some(epoch) => self.divided.push((bundle.clone(), epoch + 1)),
                        None => env.push(OwnershipAction::Abort(bundle.clone())), // I1
                    }
                }
            }
        }
    }
}

/// Loads the topics that must run without clients: replicated ones to forward entries, non-persistent ones to expire.
fn load_replicated(bundle: &BundleId, env: &mut BundleEnv<'_>) {
    let core = &*env.core;
    let own = core.directory.cluster_name();
    let forwards = |name: &TopicName| {
        let policies = core.directory.effective(name);
        policies.is_some_and(|policies| policies.replication_clusters.iter().any(|region| region != own))
    };
    // The owner record of a new part may arrive before the directory shows the split.
    let here = |name: &TopicName| core.bundle_of(name).as_ref() == Some(bundle);
    let topics = core.directory.iter_topics(&bundle.0, Domain::Persistent, None);
    // Most namespaces are not replicated, and each of their bundles would visit all their topics.
    let topics = core.directory.may_replicate(&bundle.0).then_some(topics);
    let wanted: Vec<TopicName> = topics.into_iter().flatten().filter(|name| here(name) && forwards(name)).collect();
    let non_persistent = core.directory.topics_of(&bundle.0, Domain::NonPersistent, None, usize::MAX);
    let wanted = wanted.into_iter().chain(non_persistent.into_iter().filter(here)).collect::<Vec<_>>();
    wanted.into_iter().for_each(|name| env.push(OwnershipAction::Load(name)));
}

/// Updates the bookies available for new ledgers, and their zones.
fn refresh_bookies(env: &mut BundleEnv<'_>) {
    let core = &mut *env.core;
    let Ownership::Shared(view) = &core.cluster else { return };
    let bookies: Vec<NodeId> = view.open_bookies().collect();
    let zones = view.zones().collect();
    let nodes = view.region_size();
    if bookies == core.bookies && zones == core.zones && nodes == core.nodes {
        return;
    }
    core.bookies = bookies;
    core.zones = zones;
    core.nodes = nodes;
    env.push(OwnershipAction::RefreshBookies);
}

#[cfg(test)]
mod tests;
