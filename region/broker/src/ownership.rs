//! Which topics this node serves, when its region has several nodes (ADR 0009).
//!
//! **What**  The topics of a bundle that is lost end at once; a bundle that is given away is closed first
//! and then handed over or left to whoever is asked next. [`Bundles`] decides from the shared picture of nodes and owners, and says as
//! [`OwnershipAction`]s what topics and sessions are to do about it.
//!
//! **States**  A bundle: not ours → ours → leaving (its topics close) → not ours, or divided (`split`).
//!
//! **Invariants**
//! - I1  a topic is loaded only while its bundle is ours and not leaving, under the owner record's present version.
//!
//! **Not here**  Lookups and assignments (`lookups`); giving bundles away (`leaving`) and dividing them (`split`). The picture of nodes and owners, and what a
//! compare-and-put holds (`cluster`); who is alive (`node`).

use crate::broker::BUNDLES;
use crate::context::BrokerContext;
use crate::event::{BrokerError, ErrorCode, LookupResult};
use crate::io::BrokerEffect;
use crate::pending_meta::PendingMeta;
pub(crate) use actions::{BundleEnv, OwnershipAction};
use base::{Domain, NamespaceName, NodeId, RequestId, TopicName};
use cluster::{BundleId, Owner, Ownership, ViewChange};
use meta_api::{Compare, MetaRequest, MetaResponse};
use std::collections::{BTreeMap, BTreeSet};
use wire::commands::BrokerUrls;

mod actions;
pub(crate) mod check;
pub(crate) mod load;
mod lookups;
mod placement;
mod release;
mod split;
mod stopping;

/// Requests of bundles to the metadata that may wait: a bundle has one at a time, and a node that ends gives up all it has.
const REQUESTS_MAX: usize = 1_000_000;

/// What goes on when the metadata has answered.
#[derive(Debug)]
enum BundleRequest {
    /// A bundle's new owner; `namespace`: the version of its namespace's record when it was asked for.
    Assign { bundle: BundleId, namespace: Option<u64>, request: MetaRequest },
    /// A bundle that this node gives up.
    Release { bundle: BundleId, request: MetaRequest },
    /// The record of a namespace whose bundle is divided.
    SplitRead { bundle: BundleId },
    /// A bundle that is divided.
    Split { bundle: BundleId },
    /// This node's record says that it ends.
    Drain { request: MetaRequest },
}

/// What a broker keeps of bundles beside the view.
#[derive(Debug)]
pub(crate) struct Bundles {
    /// Bundles that were ours after the last change, with the versions of their records.
    owned: BTreeMap<BundleId, u64>,
    /// Bundles that we give away; true once the record's change is under way.
    releasing: BTreeMap<BundleId, bool>,
    /// Bundles that are divided.
    splitting: BTreeMap<BundleId, split::Split>,
    /// Lookups that wait for somebody to serve their bundle.
    lookups: lookups::Lookups,
    /// The node ends: everything leaves.
    draining: bool,
    /// An operator has asked for its end.
    stopping: Option<stopping::Stopping>,
    pending: PendingMeta<BundleRequest>,
    /// Commands of clients that were perhaps sent here wrongly.
    checks: PendingMeta<check::PendingCheck>,
    /// Bundles that become too large.
    watch: load::OverloadTracker,
    pub(crate) counts: crate::stats::BalanceCounts,
}

impl Default for Bundles {
    fn default() -> Self {
        Self {
            owned: BTreeMap::new(),
            releasing: BTreeMap::new(),
            counts: crate::stats::BalanceCounts::default(),
            splitting: BTreeMap::new(),
            lookups: lookups::Lookups::default(),
            draining: false,
            stopping: None,
            pending: PendingMeta::new(BUNDLES, REQUESTS_MAX),
            checks: check::pending_checks(),
            watch: load::OverloadTracker::default(),
        }
    }
}

impl BrokerContext {
    /// The bundle that holds a topic; `None` when its namespace does not exist.
    pub(crate) fn bundle_of(&self, topic: &TopicName) -> Option<BundleId> {
        let policies = self.directory.namespace(topic.namespace())?;
        Some((topic.namespace().clone(), policies.bundles.range_of(topic)))
    }

    /// Which node serves a topic; topics of no namespace are nobody's, and the sole node's.
    pub fn owner_of(&self, topic: &TopicName) -> Owner {
        match (&self.cluster, self.bundle_of(topic)) {
            (Ownership::Sole, _) => Owner::Local { version: 0, epoch: 0, moving_to: None },
            (Ownership::Shared(view), Some(bundle)) => view.owner(&bundle),
            (Ownership::Shared(_), None) => Owner::Unowned,
        }
    }

    /// What every change of the topic's log must find unchanged (ADR 0009 §6).
    pub(crate) fn guard_of(&self, topic: &TopicName) -> Option<Compare> {
        self.cluster.view()?.guard(&self.bundle_of(topic)?)
    }

    /// This node serves a topic.
    pub(crate) fn local_lookup_result(&self) -> LookupResult {
        let options = &self.options;
        let http_url = Some(options.http_url.clone()).filter(|url| url.starts_with("http://"));
        let (urls, https_url) = (options.urls.clone(), options.https_url.clone());
        LookupResult { is_local: true, keep_address: false, region: None, urls, http_url, https_url }
    }

    /// Another node does.
    pub(crate) fn lookup_result_for(&self, node: NodeId) -> LookupResult {
        let record = self.cluster.view().and_then(|view| view.node(node));
        let http_url = record.and_then(|record| record.plain_http_url().map(str::to_owned));
        let https_url = record.and_then(|record| record.https_url.clone());
        LookupResult {
            is_local: false,
            keep_address: false,
            region: None,
            urls: self.urls_of(node),
            http_url,
            https_url,
        }
    }

    /// Whether the region has as many nodes as the namespace's policy wants copies on. Nodes that are down for now count.
    ///
    /// # Errors
    /// `Storage`, which names the policy.
    pub(crate) fn require_bookies(&self, topic: &TopicName) -> Result<(), BrokerError> {
        let Ownership::Shared(view) = &self.cluster else { return Ok(()) };
        if !topic.is_persistent() {
            return Ok(());
        }
        let policies = self.directory.namespace(topic.namespace());
        let wanted = policies
            .and_then(|policies| policies.persistence.as_ref())
            .map_or(0, |persistence| persistence.bookkeeper_ensemble);
        let nodes = view.nodes().count();
        if usize::try_from(wanted).is_ok_and(|wanted| wanted <= nodes) {
            return Ok(());
        }
        let text = format!(
            "the persistence policy of namespace {} wants {wanted} bookies and the region has {nodes} nodes: lower \
             bookkeeperEnsemble or add nodes",
            topic.namespace()
        );
        Err((ErrorCode::Storage, text))
    }

    /// Where clients reach another node.
    pub fn urls_of(&self, node: NodeId) -> BrokerUrls {
        let record = self.cluster.view().and_then(|view| view.node(node));
        record.map(cluster::NodeRecord::broker_urls).unwrap_or_default()
    }
}

/// Pulsar's words for a topic that another broker serves.
fn not_owned(topic: &TopicName) -> BrokerError {
    let text = format!(
        "Namespace bundle for topic ({topic}) not served by this instance. Please redo the lookup. Request is denied: \
         namespace={}",
        topic.namespace()
    );
    (ErrorCode::NotReady, text)
}

impl Bundles {
    /// Whether a topic may be loaded here (I1).
    ///
    /// # Errors
    /// `NotReady`: the client looks the topic up again.
    pub(crate) fn require_owned(&self, core: &BrokerContext, topic: &TopicName) -> Result<(), BrokerError> {
        let view = match &core.cluster {
            Ownership::Shared(view) => view,
            Ownership::Sole if self.draining => {
                return Err((ErrorCode::NotReady, format!("the server is stopping; look topic {topic} up again")));
            }
            Ownership::Sole => return Ok(()),
        };
        let Some(bundle) = core.bundle_of(topic) else { return Err(not_owned(topic)) };
        match view.owner(&bundle) {
            Owner::Local { moving_to: None, .. } if !self.releasing.contains_key(&bundle) => Ok(()),
            Owner::Local { .. } | Owner::Remote(_) | Owner::Unowned => Err(not_owned(topic)),
        }
    }

    // ---- the metadata ----

    /// Asks the metadata; false when too many requests wait, and it is not asked.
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

    /// Takes what a compare-and-put wrote, or what stood in its way, into the view; `Some`: what was wrong.
    fn apply_written(
        &mut self,
        request: &MetaRequest,
        response: MetaResponse,
        env: &mut BundleEnv<'_>,
    ) -> Option<String> {
        let (changes, version) = match response {
            MetaResponse::Committed { revision } => (cluster::written_values(request), revision),
            MetaResponse::Conflict { index: 0, actual: Some(actual) } => {
                let key = cluster::written_values(request).into_iter().map(|(key, _)| key);
                (key.map(|key| (key, Some(actual.value.clone()))).collect(), actual.version)
            }
            // The view is behind; the change that it lacks is on its way.
            MetaResponse::Conflict { .. } => return None,
            MetaResponse::Unavailable { reason } => return Some(format!("the metadata is unavailable: {reason}")),
            other => return Some(format!("the metadata answered {other:?}")),
        };
        for (key, value) in changes {
            self.handle_record(&key, version, value.as_deref(), env);
        }
        None
    }

    // ---- changes of the view ----

    /// A record changed; true when it was one of nodes, owners or placement.
    pub(crate) fn handle_record(
        &mut self,
        key: &str,
        version: u64,
        value: Option<&[u8]>,
        env: &mut BundleEnv<'_>,
    ) -> bool {
        if key.starts_with(tenancy::keys::PLACEMENT) {
            if let Err(error) = placement::apply(key, value, env) {
                let text = format!("metadata record {key} cannot be read and is not heeded: {error}");
                env.out.effect(BrokerEffect::Alarm { text });
            }
            return true;
        }
        if !cluster::VIEW_PREFIXES.iter().any(|prefix| key.starts_with(prefix)) {
            return false;
        }
        let Ownership::Shared(view) = &mut env.core.cluster else { return true };
        let me = view.me();
        match view.apply(key, version, value) {
            ViewChange::Owner(bundle) => {
                self.refresh(&bundle, env);
                self.retry_lookups(&bundle, env);
            }
            ViewChange::Node(_) => refresh_bookies(env),
            ViewChange::Alive(node) => {
                refresh_bookies(env);
                if node == me {
                    self.refresh_all(env);
                }
                self.retry_all_lookups(env);
            }
            ViewChange::Corrupt => {
                let text = format!("metadata record {key} cannot be read and counts as absent");
                env.out.effect(BrokerEffect::Alarm { text });
                self.refresh_all(env);
            }
            ViewChange::Unchanged => (),
        }
        true
    }

    /// This node lost the majority of its region, or has it again. Alone it serves nothing: others take its bundles over.
    pub(crate) fn set_isolated(&mut self, isolated: bool, env: &mut BundleEnv<'_>) {
        if let Ownership::Shared(view) = &mut env.core.cluster
            && view.set_isolated(isolated)
        {
            self.refresh_all(env);
            self.retry_all_lookups(env);
        }
    }

    /// The bundles of a namespace are others now; some of ours may have been known before it was.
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
                    // Their guards carry the version of before (I1).
                    env.push(OwnershipAction::Close(bundle.clone()));
                }
                if before.is_none() && self.splitting.contains_key(bundle) {
                    // It became ours while the metadata is asked to divide it: that answer decides (`split` I7).
                    self.releasing.insert(bundle.clone(), true);
                } else if moving_to.is_some() || self.draining {
                    self.begin_release(bundle, env);
                } else if before.is_none() {
                    load_replicated(bundle, env);
                }
            }
            Owner::Remote(_) | Owner::Unowned => {
                if self.releasing.remove(bundle) == Some(true) {
                    // It may be ours again, and leave again, before the answer comes: that says nothing any more (`leaving` I3).
                    self.pending.retain(
                        |pending| !matches!(pending, BundleRequest::Release { bundle: gone, .. } if gone == bundle),
                    );
                } else {
                    self.abort_split(bundle, env);
                }
                if self.owned.remove(bundle).is_some() {
                    env.push(OwnershipAction::Abort(bundle.clone())); // I1
                }
            }
        }
    }
}

/// Topics that forward to other regions go on without a client that asks for them, and those without a log end when nobody does.
fn load_replicated(bundle: &BundleId, env: &mut BundleEnv<'_>) {
    let core = &*env.core;
    let own = core.directory.cluster_name();
    let forwards = |name: &TopicName| {
        let policies = core.directory.effective(name);
        policies.is_some_and(|policies| policies.replication_clusters.iter().any(|region| region != own))
    };
    // A part of a bundle may be known as ours before the directory shows that the bundle was divided.
    let here = |name: &TopicName| core.bundle_of(name).as_ref() == Some(bundle);
    let topics = core.directory.topics_of(&bundle.0, Domain::Persistent, None, usize::MAX);
    let wanted: Vec<TopicName> = topics.into_iter().filter(|name| here(name) && forwards(name)).collect();
    let non_persistent = core.directory.topics_of(&bundle.0, Domain::NonPersistent, None, usize::MAX);
    let wanted = wanted.into_iter().chain(non_persistent.into_iter().filter(here)).collect::<Vec<_>>();
    wanted.into_iter().for_each(|name| env.push(OwnershipAction::Load(name)));
}

/// Takes over which nodes may have new ledgers, and where they stand.
fn refresh_bookies(env: &mut BundleEnv<'_>) {
    let core = &mut *env.core;
    let Ownership::Shared(view) = &core.cluster else { return };
    let bookies: Vec<NodeId> = view.open_nodes().collect();
    let (zones, nodes) = (view.zones().collect(), view.nodes().count());
    if bookies == core.bookies && zones == core.zones && nodes == core.nodes {
        return;
    }
    (core.bookies, core.zones, core.nodes) = (bookies, zones, nodes);
    env.push(OwnershipAction::RefreshBookies);
}

#[cfg(test)]
mod tests;
