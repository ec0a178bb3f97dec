//! Bundle lookups: answered at once, or as soon as the bundle has an owner.
//!
//! The node that receives a lookup for an unowned bundle assigns it. If the owner is disconnected, lookups wait for the takeover:
//! a client sent to a dead node retries with exponential backoff and would find the new owner seconds late.
//!
//! **Invariants**
//! - I2  a bundle has at most one assignment in flight; later lookups wait for it, up to [`WAITING_MAX`].
//! - I5  a lookup waits for a takeover at most [`TAKEOVER_MAX`], and is answered once.
//! - I6  a bundle without an owner record is assigned only if its namespace record is unchanged, so it has not been split.
//!
//! **Out of scope**  Declaring a node dead (`membership::Controller`).

use crate::ownership::{BundleEnv, BundleRequest, Bundles, OwnershipAction};
use api::admin_command::{AdminReply, FailureKind};
use api::client_library::ClientLibrary;
use api::event::{ClientEvent, ErrorCode, LookupResult};
use api::io::{AdminId, ConnId};
use base::{Mono, NamespaceName, NodeId, TopicName, earliest};
use context::BrokerContext;
use membership::{BundleId, Owner};
use meta_api::{Compare, MetaRequest, MetaResponse};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::keys;
use topic::call::reply;

/// Maximum number of waiting lookups.
const WAITING_MAX: usize = 10_000;
/// Maximum number of concurrent assignments that no client waits for.
const BACKGROUND_ASSIGNMENTS_MAX: usize = 4;

/// How long a lookup waits for the takeover of a bundle whose owner is not connected, or for a handover.
pub(crate) const TAKEOVER_MAX: Duration = Duration::from_secs(5);

/// Index of the namespace record's compare in an assignment transaction.
const NAMESPACE_CONDITION: u32 = 2;

const ISOLATED: &str = "this node has lost the majority of its region; try another node, or again";

/// A lookup for the owner of a topic's bundle.
#[derive(Clone, Debug)]
struct PendingLookup {
    reply_to: ReplyTo,
    topic: TopicName,
}

#[derive(Clone, Copy, Debug)]
enum ReplyTo {
    Client { conn: ConnId, request_id: u64 },
    Admin(AdminId),
}

/// Waiting lookups.
#[derive(Debug, Default)]
pub(super) struct Lookups {
    /// Assignments in flight (I2).
    assigning: BTreeMap<BundleId, Vec<PendingLookup>>,
    /// Their target nodes, so that the next assignment prefers another node.
    targets: BTreeMap<BundleId, NodeId>,
    /// Lookups for bundles whose owner is disconnected, with their deadlines (I5).
    awaiting_takeover: BTreeMap<BundleId, Vec<(Mono, PendingLookup)>>,
    /// The earliest of those deadlines.
    due: Option<Mono>,
    /// Total number of waiting lookups.
    waiting: usize,
    /// Nodes whose connection to this node was lost.
    lost: BTreeSet<NodeId>,
    /// While a batch of changes is applied: the bundles whose lookups are retried afterwards.
    batch: Option<BTreeSet<BundleId>>,
}

impl Lookups {
    pub(super) fn is_in_batch(&self) -> bool {
        self.batch.is_some()
    }

    fn wait(&mut self, bundle: BundleId, until: Mono, lookup: PendingLookup) {
        self.waiting += 1;
        self.due = earliest(self.due, Some(until));
        self.awaiting_takeover.entry(bundle).or_default().push((until, lookup)); // I5
    }
}

impl Bundles {
    /// Answers a lookup, at once or after the bundle is assigned.
    pub(crate) fn look_up(&mut self, conn: ConnId, request_id: u64, topic: &TopicName, env: &mut BundleEnv<'_>) {
        let Some(bundle) = env.core.bundle_of(topic).filter(|_| env.core.cluster.view().is_some()) else {
            let owner = LookupResult { keep_address: env.core.keep_client_address, ..env.core.local_lookup_result() };
            return env.out.emit(conn, ClientEvent::Lookup { request_id, outcome: Ok(owner) });
        };
        let lookup = PendingLookup { reply_to: ReplyTo::Client { conn, request_id }, topic: topic.clone() };
        self.find(lookup, bundle, env.now.mono + TAKEOVER_MAX, env);
    }

    /// Looks up a topic's owner for an admin command.
    pub(crate) fn find_owner(&mut self, id: AdminId, topic: &TopicName, env: &mut BundleEnv<'_>) {
        match env.core.bundle_of(topic).filter(|_| env.core.cluster.view().is_some()) {
            Some(bundle) => {
                let lookup = PendingLookup { reply_to: ReplyTo::Admin(id), topic: topic.clone() };
                self.find(lookup, bundle, env.now.mono + TAKEOVER_MAX, env);
            }
            None => reply::reply(env.out, id, AdminReply::Done),
        }
    }

    fn find(&mut self, lookup: PendingLookup, bundle: BundleId, until: Mono, env: &mut BundleEnv<'_>) {
        let isolated = env.core.cluster.view().is_some_and(|view| view.is_isolated());
        let lookups = &mut self.lookups;
        let owner = env.core.cluster.owner(&bundle);
        let changes = match owner {
            Owner::Remote(node) => lookups.lost.contains(&node.node()) || is_handed_over(&bundle, env.core),
            Owner::Local { moving_to, .. } => moving_to.is_some() || self.releasing.contains_key(&bundle),
            Owner::Unowned => false,
        };
        if changes && !isolated && env.now.mono < until && lookups.waiting < WAITING_MAX {
            lookups.wait(bundle, until, lookup);
        } else if owner != Owner::Unowned {
            self.respond_lookup(lookup.reply_to, &bundle, "", env);
        } else if lookups.waiting >= WAITING_MAX {
            let text = format!("{WAITING_MAX} lookups already wait for owners of bundles; try again");
            self.respond_lookup(lookup.reply_to, &bundle, &text, env);
        } else if self.assign(&bundle, env) {
            self.lookups.waiting += 1;
            self.lookups.assigning.entry(bundle).or_default().push(lookup);
        } else {
            self.respond_lookup(lookup.reply_to, &bundle, no_owner_reason(&bundle, env.core), env);
        }
    }

    /// Records that a connection to another node was established or lost.
    pub(crate) fn set_peer(&mut self, node: NodeId, connected: bool, env: &mut BundleEnv<'_>) {
        if connected {
            self.lookups.lost.remove(&node);
            self.retry_all_lookups(env);
        } else {
            self.lookups.lost.insert(node);
        }
    }

    /// Retries a bundle's waiting lookups after a change.
    pub(super) fn retry_lookups(&mut self, bundle: &BundleId, env: &mut BundleEnv<'_>) {
        if let Some(batch) = &mut self.lookups.batch {
            batch.insert(bundle.clone());
            return;
        }
        let waiters = self.lookups.awaiting_takeover.remove(bundle).unwrap_or_default();
        self.lookups.waiting -= waiters.len();
        for (until, lookup) in waiters {
            let bundle = current_bundle(&lookup, bundle, env.core);
            self.find(lookup, bundle, until, env);
        }
    }

    /// Starts a batch of related changes; no lookup is answered from a partly applied batch.
    pub(crate) fn begin_batch(&mut self) {
        self.lookups.batch = Some(BTreeSet::new());
    }

    /// Ends the batch and retries the affected lookups, including all those of the changed namespaces.
    pub(crate) fn end_batch(&mut self, namespaces: &BTreeSet<NamespaceName>, env: &mut BundleEnv<'_>) {
        self.divided.drain(..).for_each(|(bundle, epoch)| env.push(OwnershipAction::Inherit(bundle, epoch))); // `split` I9
        let mut bundles = self.lookups.batch.take().unwrap_or_default();
        let waiters = self.lookups.awaiting_takeover.keys();
        bundles.extend(waiters.filter(|bundle| namespaces.contains(&bundle.0)).cloned());
        for bundle in bundles {
            self.retry_lookups(&bundle, env);
        }
    }

    pub(super) fn retry_all_lookups(&mut self, env: &mut BundleEnv<'_>) {
        for bundle in self.lookups.awaiting_takeover.keys().cloned().collect::<Vec<_>>() {
            self.retry_lookups(&bundle, env);
        }
    }

    /// The next lookup timeout, step of a stop or repeated confirmation.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let stop = self.stopping.as_ref().and_then(|stopping| stopping.due);
        earliest(earliest(self.lookups.due, stop), self.confirmations.next_deadline())
    }

    /// Answers timed-out lookups from the current view.
    pub(crate) fn on_deadline(&mut self, env: &mut BundleEnv<'_>) {
        self.continue_stop(env);
        self.confirmations.on_deadline(env.now.mono, env.core, env.out);
        if self.lookups.due.is_some_and(|due| due <= env.now.mono) {
            self.retry_all_lookups(env);
            let waiting = self.lookups.awaiting_takeover.values().flatten().map(|(until, _)| *until);
            let due = waiting.min();
            assert!(due.is_none_or(|due| due > env.now.mono), "Lookups I5: timed-out lookups are answered");
            self.lookups.due = due;
        }
    }

    /// Whether background work should delay further assignments; each one scans all bundles of the region.
    pub(crate) fn is_assigning_many(&self) -> bool {
        self.lookups.assigning.len() >= BACKGROUND_ASSIGNMENTS_MAX
    }

    /// Assigns an unowned bundle unless that is in flight; returns false if no node can take it.
    pub(crate) fn assign(&mut self, bundle: &BundleId, env: &mut BundleEnv<'_>) -> bool {
        if self.lookups.assigning.contains_key(bundle) {
            return true;
        }
        let Some(view) = env.core.cluster.view() else { return false };
        let shards = env.core.bundles_of_mqtt_shards(&bundle.0);
        let Some(assignment) = view.assign_apart(bundle, &shards, &self.lookups.targets) else { return false };
        let node = assignment.record.node;
        let mut request = assignment.request;
        let namespace = env.core.version_of(&keys::namespace_key(&bundle.0));
        if let (MetaRequest::Txn { compare, .. }, Some(version)) = (&mut request, namespace)
            && matches!(compare.first(), Some(Compare::Absent { .. }))
        {
            // I6: the owner record may be absent because the bundle was split.
            compare.push(Compare::Version { key: keys::namespace_key(&bundle.0), version });
        }
        let pending = BundleRequest::Assign { bundle: bundle.clone(), namespace, request: request.clone() };
        if !self.request_meta(request, pending, env) {
            return false;
        }
        self.lookups.assigning.insert(bundle.clone(), Vec::new()); // I2
        self.lookups.targets.insert(bundle.clone(), node);
        true
    }

    /// Handles an assignment's response. `namespace`: the version of the namespace record at request time.
    pub(super) fn handle_assigned(
        &mut self,
        bundle: &BundleId,
        namespace: Option<u64>,
        request: &MetaRequest,
        response: MetaResponse,
        env: &mut BundleEnv<'_>,
    ) {
        let changed = matches!(response, MetaResponse::Conflict { index: NAMESPACE_CONDITION, .. });
        self.lookups.targets.remove(bundle);
        let error = self.apply_written(request, response, env);
        let waiters = self.lookups.assigning.remove(bundle).unwrap_or_default();
        self.lookups.waiting -= waiters.len();
        let until = env.now.mono + TAKEOVER_MAX;
        let shown = env.core.version_of(&keys::namespace_key(&bundle.0)) != namespace;
        for lookup in waiters {
            let bundle = current_bundle(&lookup, bundle, env.core);
            match &error {
                Some(error) => self.respond_lookup(lookup.reply_to, &bundle, error, env),
                // The namespace change has not reached this node yet.
                None if changed && !shown => self.lookups.wait(bundle, until, lookup),
                None if !changed && env.core.cluster.owner(&bundle) == Owner::Unowned => {
                    self.respond_lookup(lookup.reply_to, &bundle, "its owner is changing; try again", env);
                }
                None => self.find(lookup, bundle, until, env),
            }
        }
    }

    fn respond_lookup(&self, reply_to: ReplyTo, bundle: &BundleId, error: &str, env: &mut BundleEnv<'_>) {
        let (conn, request_id) = match reply_to {
            ReplyTo::Client { conn, request_id } => (conn, request_id),
            ReplyTo::Admin(id) if env.core.cluster.owner(bundle) == Owner::Unowned => {
                let text = format!("no node serves bundle {}/{} now: {error}", bundle.0, bundle.1);
                return reply::fail(env.out, id, FailureKind::Unavailable, text);
            }
            ReplyTo::Admin(id) => return reply::reply(env.out, id, AdminReply::Done),
        };
        let outcome = match env.core.cluster.owner(bundle) {
            Owner::Local { moving_to: None, .. } if !self.releasing.contains_key(bundle) => {
                Ok(env.core.local_lookup_result())
            }
            Owner::Remote(node) => Ok(env.core.lookup_result_for(node)),
            Owner::Local { .. } => {
                let text = "the topic's bundle is moving to another node; try again";
                Err((ErrorCode::NotReady, text.to_owned()))
            }
            Owner::Unowned => {
                let text = format!("no node serves bundle {}/{} now: {error}", bundle.0, bundle.1);
                let isolated = env.core.cluster.view().is_some_and(|view| view.is_isolated());
                Err((if isolated { ErrorCode::NodeUnavailable } else { ErrorCode::NotReady }, text))
            }
        };
        let outcome = outcome.map(|owner| reachable_by(conn, owner, &bundle.0, env));
        let core = &*env.core;
        let library = env.out.library(conn);
        let listener =
            outcome.as_ref().ok().and_then(|owner| core.proxied_listener(owner.relay_to?.node(), &bundle.0, library));
        env.out.emit_proxied(conn, ClientEvent::Lookup { request_id, outcome }, listener);
    }
}

/// The detected host of a standalone node may be unreachable, so clients reach its shards through the address that they know.
/// The Go client would then also dial other regions of its service URL, and gets the registered host instead.
fn reachable_by(conn: ConnId, owner: LookupResult, namespace: &NamespaceName, env: &BundleEnv<'_>) -> LookupResult {
    let core = &*env.core;
    let mut owner = LookupResult { keep_address: core.keep_client_address, ..owner };
    if owner.keep_address && env.out.library(conn) == ClientLibrary::Go && core.primary_record(namespace).is_some() {
        let registered = core.broker_urls(&core.options.region_name, conn);
        for (own, registered) in [(&mut owner.urls.plain, registered.plain), (&mut owner.urls.tls, registered.tls)] {
            if let (Some(own), Some((host, _))) = (own, registered.as_deref().and_then(|url| url.rsplit_once(':'))) {
                own.replace_range(..own.rfind(':').unwrap_or(0), host);
                owner.keep_address = false;
            }
        }
    }
    owner
}

/// Whether another node with the role `broker` is closing the bundle's topics. A client that is sent there would back off.
fn is_handed_over(bundle: &BundleId, core: &BrokerContext) -> bool {
    let (Some(view), Owner::Remote(owner)) = (core.cluster.view(), core.cluster.owner(bundle)) else { return false };
    let broker = view.node(owner).filter(|record| !record.role.stores());
    broker.is_some_and(|record| (record.draining && !record.drains_gradually) || view.is_moving(bundle))
}

/// Why a bundle cannot be assigned to any node.
fn no_owner_reason(bundle: &BundleId, core: &BrokerContext) -> &'static str {
    match core.cluster.view() {
        Some(view) if view.is_isolated() => ISOLATED,
        Some(view) if view.expected_nodes().all(|(_, record, _)| !record.role.serves()) => {
            "the region has only storage nodes; start a node with --node-role broker"
        }
        Some(view) if view.open_brokers().next().is_some() && view.allowed(&bundle.0).is_empty() => {
            "isolation policies keep its namespace off every node that is up; start one of its nodes, or change the policies"
        }
        Some(_) | None => "no live node of this region takes topics; try again",
    }
}

/// The topic's current bundle; the original one may have been split since the lookup.
fn current_bundle(lookup: &PendingLookup, then: &BundleId, core: &BrokerContext) -> BundleId {
    core.bundle_of(&lookup.topic).unwrap_or_else(|| then.clone())
}
