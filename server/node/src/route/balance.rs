//! Routing for the leader's controller and balancer, and the load and usage reports that nodes exchange.

use super::{Node, Output, Step};
use base::{Effects, Now};
use membership::{BalanceEffect, BalanceOptions, ControllerInput, NodeLoad};
use tenancy::BundleRange;
use wire::cluster::{BundleUnits, ClusterFrame, QUOTAS_MAX};

impl Node {
    /// Configures whether and how fast bundles move; call before the first input.
    pub fn set_balance_options(&mut self, options: BalanceOptions) {
        self.balancer.set_options(options);
    }

    /// Reports this node's usage of shared quotas when due.
    pub(super) fn report_usage(&mut self, now: Now) {
        if self.broker.usage_report_due().is_some_and(|at| at <= now.mono) {
            for quotas in self.broker.take_usage_report(now).chunks(QUOTAS_MAX) {
                let frame = ClusterFrame::QuotaUsage { quotas: quotas.to_vec() };
                self.with_gateway(|gateway, effects| gateway.broadcast(&frame, effects));
            }
            self.collect();
        }
    }

    /// Handles a metadata response for the balancer.
    pub(super) fn handle_balancer_meta(&mut self, id: base::RequestId, response: &meta_api::MetaResponse) {
        self.balancer.handle_meta(id, response);
        self.broker.count_move(response);
    }

    pub(super) fn handle_view_change(&mut self, now: Now) {
        self.control(now, ControllerInput::ViewChanged);
        if let Some(view) = self.broker.core().cluster.view() {
            self.balancer.handle_view(now, view);
        }
    }

    pub(super) fn control(&mut self, now: Now, input: ControllerInput) {
        let Some(view) = self.broker.core().cluster.view() else { return };
        let mut fx = Effects::new();
        self.controller.handle(now, input, view, &mut fx);
        self.steps.extend(fx.take().into_iter().map(Step::Controller));
    }

    pub(super) fn control_deadline(&mut self, now: Now) {
        if self.controller.next_deadline().is_some_and(|at| at <= now.mono)
            && let Some(view) = self.broker.core().cluster.view()
        {
            let mut fx = Effects::new();
            self.controller.on_deadline(now, view, &mut fx);
            self.steps.extend(fx.take().into_iter().map(Step::Controller));
        }
    }

    /// Reports this node's load and runs the balancer when due.
    pub(super) fn report_load(&mut self, now: Now, out: &mut Vec<Output>) {
        if self.view().is_none() || self.balancer.next_deadline().is_none_or(|at| at > now.mono) {
            return;
        }
        let own = NodeLoad { read_only: self.bookie.is_read_only(), ..self.broker.sample_load(now) };
        self.collect();
        self.broker.set_load(now, self.id, own.clone());
        self.audit(|auditor, view, _| auditor.handle_view(now, view));
        let balancing = &self.broker.core().directory.defaults().balancing;
        self.balancer.set_enabled(balancing.enabled && balancing.shedding);
        self.balancer.set_pinned(self.broker.bundles_with_services());
        self.balancer.set_excluded(self.broker.core().directory.dynamic_config(membership::SHEDDING_EXCLUDED));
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
