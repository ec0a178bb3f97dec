//! Releasing bundles: to a designated node, or for the next lookup to assign.
//!
//! The bundle's topics close first. Then its owner record is transferred or cleared.
//!
//! **Invariants**
//! - I3  a bundle is released only when none of its topics is loaded.
//!
//! **Out of scope**  Deciding to release a bundle (`membership::Balancer`, operators); splitting a bundle once its topics are closed
//! (`split`).

use crate::ownership::{BundleEnv, BundleRequest, Bundles, OwnershipAction, load_replicated};
use membership::{BundleId, Owner, Ownership};
use meta_api::{MetaRequest, MetaResponse};
use std::time::Duration;

/// How long a broker holds errors for Kafka clients while it releases bundles.
pub(super) const HANDOVER_MAX: Duration = Duration::from_secs(1);

impl Bundles {
    /// Unloads a bundle on an operator's request. A sole node closes its topics and reopens them on use.
    pub(crate) fn unload(&mut self, bundle: BundleId, env: &mut BundleEnv<'_>) {
        match env.core.cluster {
            Ownership::Sole => env.push(OwnershipAction::Close(bundle)),
            Ownership::Shared(_) if self.owned.contains_key(&bundle) => self.begin_release(&bundle, env),
            Ownership::Shared(_) => (),
        }
    }

    /// Closes a bundle's topics; it is released once they are closed.
    pub(super) fn begin_release(&mut self, bundle: &BundleId, env: &mut BundleEnv<'_>) {
        if !env.core.node_role().stores() {
            env.out.begin_handover(env.now.mono + HANDOVER_MAX);
        }
        env.push(OwnershipAction::Close(bundle.clone()));
        self.releasing.entry(bundle.clone()).or_insert(false);
    }

    /// Whether any bundle is still being released.
    pub(crate) fn is_releasing(&self) -> bool {
        !self.releasing.is_empty()
    }

    /// Releases the bundles whose last topic has closed.
    pub(crate) fn release(&mut self, env: &mut BundleEnv<'_>) {
        let unrequested = self.releasing.iter().filter(|(_, requested)| !**requested);
        let ready: Vec<BundleId> =
            unrequested.filter(|(bundle, _)| !env.blocks_split(bundle)).map(|(bundle, _)| bundle.clone()).collect();
        for bundle in ready {
            let to = match env.core.cluster.owner(&bundle) {
                Owner::Local { moving_to, .. } => moving_to,
                Owner::Remote(_) | Owner::Unowned => None,
            };
            if self.splitting.contains_key(&bundle) && to.is_none() && !self.draining {
                let requested = self.read_for_split(&bundle, env);
                self.releasing.insert(bundle, requested);
                continue;
            }
            if env.is_loaded(&bundle) {
                continue; // I3
            }
            self.abort_split(&bundle, env);
            let Ownership::Shared(view) = &env.core.cluster else { return };
            let handed = to.and_then(|to| view.assign_to(&bundle, to)).map(|assignment| assignment.request);
            match handed.or_else(|| view.release(&bundle)) {
                Some(request) => self.request_release(bundle, request, env),
                None => {
                    self.releasing.remove(&bundle);
                }
            }
        }
    }

    fn request_release(&mut self, bundle: BundleId, request: MetaRequest, env: &mut BundleEnv<'_>) {
        assert!(!env.is_loaded(&bundle), "Bundles I3: a released bundle has no open topics");
        let requested =
            self.request_meta(request.clone(), BundleRequest::Release { bundle: bundle.clone(), request }, env);
        self.releasing.insert(bundle, requested);
    }

    /// Handles the response to the release of an owner record.
    pub(super) fn handle_released(
        &mut self,
        bundle: BundleId,
        request: &MetaRequest,
        response: MetaResponse,
        env: &mut BundleEnv<'_>,
    ) {
        let error = self.apply_written(request, response, env);
        if let Some(error) = error {
            // Still owned by this node; lookups see no change.
            let text = format!("bundle {}/{} could not be released: {error}", bundle.0, bundle.1);
            env.out.alarm(text);
        }
        self.releasing.remove(&bundle);
        match env.core.cluster.owner(&bundle) {
            // Unloaded and kept: no other node takes bundles.
            Owner::Local { moving_to: None, .. } => {
                load_replicated(&bundle, env);
                self.retry_lookups(&bundle, env);
            }
            // The target node is no longer alive: release the bundle for the next lookup to assign.
            Owner::Local { moving_to: Some(_), .. } => {
                let Some(request) = env.core.cluster.view().and_then(|view| view.release(&bundle)) else { return };
                self.request_release(bundle, request, env);
            }
            Owner::Remote(_) | Owner::Unowned => (),
        }
    }

    /// Drains the node for shutdown: it gets no new bundles and releases those it has.
    pub(crate) fn drain(&mut self, env: &mut BundleEnv<'_>) {
        self.draining = true;
        if !env.core.options.shared {
            return; // No other node can take them.
        }
        self.announce_draining(false, env);
        for bundle in self.owned.keys().cloned().collect::<Vec<_>>() {
            self.begin_release(&bundle, env);
        }
    }

    pub(super) fn announce_draining(&mut self, is_gradual: bool, env: &mut BundleEnv<'_>) {
        if let Some(request) = env.core.cluster.view().and_then(|view| view.drain(is_gradual))
            && !self.request_meta(request.clone(), BundleRequest::Drain { request }, env)
        {
            alarm_not_drained("too many pending requests", env);
        }
    }

    pub(super) fn handle_drained(&mut self, request: &MetaRequest, response: MetaResponse, env: &mut BundleEnv<'_>) {
        if let Some(error) = self.apply_written(request, response, env) {
            alarm_not_drained(&error, env);
        }
    }
}

fn alarm_not_drained(error: &str, env: &mut BundleEnv<'_>) {
    let text = format!("could not announce to other nodes that this node is shutting down: {error}");
    env.out.alarm(text);
}
