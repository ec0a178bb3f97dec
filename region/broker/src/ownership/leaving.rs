//! Giving bundles away: to the node that is to have them, or to whoever is asked next.
//!
//! **What**  The bundle's topics close first. Then its owner record says who has it, or that nobody has.
//!
//! **Invariants**
//! - I3  a bundle is given up only when none of its topics is loaded.
//!
//! **Not here**  Why a bundle leaves (`cluster::Balancer`, operators); a bundle that is divided when its topics are closed
//! (`split`).

use crate::io::BrokerEffect;
use crate::ownership::{Asked, BundleEnv, Bundles, Want, load_replicated};
use cluster::{BundleId, Owner, Ownership};
use meta_api::{MetaRequest, MetaResponse};

impl Bundles {
    /// An operator unloads a bundle. The sole node closes its topics and opens them again on use.
    pub(crate) fn unload(&mut self, bundle: BundleId, env: &mut BundleEnv<'_>) {
        match env.core.cluster {
            Ownership::Sole => env.want(Want::Close(bundle)),
            Ownership::Shared(_) if self.ours.contains_key(&bundle) => self.leave(&bundle, env),
            Ownership::Shared(_) => (),
        }
    }

    /// Closes a bundle's topics, and then gives it up.
    pub(super) fn leave(&mut self, bundle: &BundleId, env: &mut BundleEnv<'_>) {
        env.want(Want::Close(bundle.clone()));
        self.leaving.entry(bundle.clone()).or_insert(false);
    }

    /// Whether a bundle still leaves.
    pub(crate) fn is_leaving(&self) -> bool {
        !self.leaving.is_empty()
    }

    /// Gives up the bundles whose last topic has closed.
    pub(crate) fn release(&mut self, env: &mut BundleEnv<'_>) {
        let unasked = self.leaving.iter().filter(|(_, asked)| !**asked);
        let ready: Vec<BundleId> =
            unasked.filter(|(bundle, _)| !env.is_loaded(bundle)).map(|(bundle, _)| bundle.clone()).collect(); // I3
        for bundle in ready {
            let to = match env.core.cluster.owner(&bundle) {
                Owner::Us { moving_to, .. } => moving_to,
                Owner::By(_) | Owner::Nobody => None,
            };
            if self.splitting.contains_key(&bundle) && to.is_none() && !self.draining {
                let asked = self.read_for_split(&bundle, env);
                self.leaving.insert(bundle, asked);
                continue;
            }
            self.give_up_split(&bundle, env);
            let Ownership::Shared(view) = &env.core.cluster else { return };
            let handed = to.and_then(|to| view.give(&bundle, to)).map(|assignment| assignment.request);
            match handed.or_else(|| view.release(&bundle)) {
                Some(request) => self.ask_release(bundle, request, env),
                None => {
                    self.leaving.remove(&bundle);
                }
            }
        }
    }

    fn ask_release(&mut self, bundle: BundleId, request: MetaRequest, env: &mut BundleEnv<'_>) {
        assert!(!env.is_loaded(&bundle), "Bundles I3: topics of a bundle that is given up are closed");
        let asked = self.ask(request.clone(), Asked::Released { bundle: bundle.clone(), request }, env);
        self.leaving.insert(bundle, asked);
    }

    /// The owner record of a bundle that we give up was answered.
    pub(super) fn handle_released(
        &mut self,
        bundle: BundleId,
        request: &MetaRequest,
        response: MetaResponse,
        env: &mut BundleEnv<'_>,
    ) {
        let trouble = self.take_written(request, response, env);
        if let Some(trouble) = trouble {
            // Still ours; whoever asks for it finds that nothing changed.
            let text = format!("bundle {}/{} could not be given up: {trouble}", bundle.0, bundle.1);
            env.out.effect(BrokerEffect::Alarm { text });
        }
        self.leaving.remove(&bundle);
        match env.core.cluster.owner(&bundle) {
            // Unloaded and kept: no other node takes bundles.
            Owner::Us { moving_to: None, .. } => load_replicated(&bundle, env),
            // The node that was to have it does not count as alive any more: whoever is asked next assigns it.
            Owner::Us { moving_to: Some(_), .. } => {
                let Some(request) = env.core.cluster.view().and_then(|view| view.release(&bundle)) else { return };
                self.ask_release(bundle, request, env);
            }
            Owner::By(_) | Owner::Nobody => (),
        }
    }

    /// The node ends: nobody assigns to it any more, and its bundles leave.
    pub(crate) fn drain(&mut self, env: &mut BundleEnv<'_>) {
        self.draining = true;
        self.say_draining(env);
        for bundle in self.ours.keys().cloned().collect::<Vec<_>>() {
            self.leave(&bundle, env);
        }
    }

    pub(super) fn say_draining(&mut self, env: &mut BundleEnv<'_>) {
        if let Some(request) = env.core.cluster.view().and_then(cluster::View::drain)
            && !self.ask(request.clone(), Asked::Drained { request }, env)
        {
            note_not_drained("too many requests wait", env);
        }
    }

    pub(super) fn handle_drained(&mut self, request: &MetaRequest, response: MetaResponse, env: &mut BundleEnv<'_>) {
        if let Some(trouble) = self.take_written(request, response, env) {
            note_not_drained(&trouble, env);
        }
    }
}

fn note_not_drained(trouble: &str, env: &mut BundleEnv<'_>) {
    let text = format!("other nodes do not know that this one ends: {trouble}");
    env.out.effect(BrokerEffect::Alarm { text });
}
