//! Routing for the leader's controller and balancer, and the load and usage reports that nodes exchange.

use super::{Effect, Node, Output};
use base::{Effects, Now};
use membership::{BalanceEffect, BalanceOptions, Controller, ControllerEffect, ControllerInput, NodeLoad, View};
use tenancy::BundleRange;
use wire::cluster::{BundleUnits, ClusterFrame, QUOTAS_MAX};

impl Node {
    /// Configures whether and how fast bundles move; call before the first input.
    pub fn set_balance_options(&mut self, options: BalanceOptions) {
        self.balancer.set_options(options);
    }

    /// Reports this node's usage of shared quotas to the other nodes and regions.
    pub(super) fn report_usage(&mut self, now: Now) {
        let report = self.broker.take_usage_report(now);
        for quotas in report.chunks(QUOTAS_MAX) {
            let frame = ClusterFrame::QuotaUsage { quotas: quotas.to_vec() };
            self.with_gateway(|gateway, effects| gateway.broadcast(&frame, effects));
        }
        // The reports for other regions are effects of the broker.
        self.queue_broker_effects();
    }

    /// Handles a metadata response for the balancer.
    pub(super) fn handle_balancer_meta(&mut self, id: base::RequestId, response: &meta_api::MetaResponse) {
        self.balancer.handle_meta(id, response);
        self.broker.count_move(response);
    }

    pub(super) fn send_to_controller(&mut self, now: Now, input: ControllerInput) {
        self.with_controller(|controller, view, fx| controller.handle(now, input, view, fx));
    }

    /// Does nothing on a standalone node with one shard, which has no view.
    pub(super) fn with_controller(&mut self, act: impl FnOnce(&mut Controller, &View, &mut Effects<ControllerEffect>)) {
        let Some(view) = self.broker.core().cluster.view() else { return };
        let mut fx = Effects::new();
        act(&mut self.controller, view, &mut fx);
        self.effects.extend(fx.drain().map(Effect::Controller));
    }

    /// Reports this node's load, and runs the balancer.
    pub(super) fn report_load_and_balance(&mut self, now: Now, out: &mut Vec<Output>) {
        if self.view().is_none() {
            return;
        }
        let read_only = self.bookie.is_read_only();
        let own = NodeLoad { read_only, ..self.broker.sample_load(now) };
        self.queue_broker_effects();

        // The balancer and the auditor read the loads of all nodes from the view, including this one's.
        self.broker.set_load(now, self.id, own.clone());
        self.with_auditor(|auditor, view, _| auditor.handle_view(now, view));

        // These settings can change while the node runs.
        let directory = &self.broker.core().directory;
        let balancing = &directory.defaults().balancing;
        self.balancer.set_enabled(balancing.enabled && balancing.shedding);
        self.balancer.set_pinned(self.broker.bundles_with_services());
        self.balancer.set_excluded(directory.dynamic_config(membership::SHEDDING_EXCLUDED));

        let Some(view) = self.broker.core().cluster.view() else { return };
        let mut fx = Effects::new();
        self.balancer.on_tick(now, own, view, &mut fx);
        for effect in fx.take() {
            match effect {
                BalanceEffect::Report(load) => {
                    let frame = load_frame(load);
                    self.with_gateway(|gateway, effects| gateway.broadcast(&frame, effects));
                }
                BalanceEffect::Meta { id, request } => out.push(Output::LeaderWrite { id, request }),
            }
        }
    }
}

fn load_frame(load: NodeLoad) -> ClusterFrame {
    let bundle = |((namespace, range), units): (membership::BundleId, u64)| BundleUnits {
        namespace,
        lower: range.lower,
        upper: range.upper,
        units,
    };
    let bundles = load.bundles.into_iter().map(bundle).collect();
    ClusterFrame::Load { units: load.units, read_only: load.read_only, is_filling: load.is_filling, bundles }
}

/// The load in another node's report.
pub(super) fn parse_load(units: u64, read_only: bool, is_filling: bool, bundles: Vec<BundleUnits>) -> NodeLoad {
    let range = |bundle: &BundleUnits| BundleRange { lower: bundle.lower, upper: bundle.upper };
    let bundles =
        bundles.into_iter().map(|bundle| ((bundle.namespace.clone(), range(&bundle)), bundle.units)).collect();
    NodeLoad { units, read_only, is_filling, bundles }
}
