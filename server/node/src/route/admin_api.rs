//! Routing between the admin API, the broker, and the admin APIs of the region's other nodes.

use super::balance::parse_load;
use super::{Effect, Node, Output, shards};
use admin::{AdminApi, AdminEffect, Requester};
use api::admin_command::AdminCommand;
use api::io::{AdminId, BrokerInput};
use api::stats::OffloaderStats;
use base::{Effects, NodeId, Now};
use context::BrokerContext;
use wire::cluster::ClusterFrame;

impl Node {
    pub(super) fn with_admin(&mut self, act: impl FnOnce(&mut AdminApi, &BrokerContext, &mut Effects<AdminEffect>)) {
        let mut fx = Effects::new();
        act(&mut self.admin, self.broker.core(), &mut fx);
        self.effects.extend(fx.drain().map(Effect::Admin));
    }

    pub(super) fn route_admin(&mut self, now: Now, effect: AdminEffect, out: &mut Vec<Output>) {
        match effect {
            AdminEffect::Reply { id, response } => out.push(Output::Http { id, response }),
            AdminEffect::Audit(event) => out.push(Output::Audit(event)),
            AdminEffect::Job(job) => out.push(Output::Job(job)),
            AdminEffect::Read(job) => out.push(Output::Read(job)),
            AdminEffect::Warn { text } => out.push(Output::Alarm { text }),
            AdminEffect::Stop => out.push(Output::Stop),
            AdminEffect::Meta { id, request } => out.push(Output::Meta { id, request }),
            AdminEffect::Store { id, request } => out.push(Output::Store { id, request }),
            AdminEffect::Broker { id, command } if self.has_sibling_shards() => {
                for message in self.shards.commands.send(id, command, self.broker.core()) {
                    shards::send_command(self, now, message, out);
                }
            }
            AdminEffect::Broker { id, command } => self.run_command(now, id, command),
            AdminEffect::PeerRequest { to, id, content } => {
                let incarnation = self.broker.core().options.incarnation;
                out.push(Output::ClusterFrame { to, frame: ClusterFrame::AdminRequest { incarnation, id, content } });
            }
            AdminEffect::PeerResponse { to: Requester { node: to, incarnation, id }, content } => {
                out.push(Output::ClusterFrame { to, frame: ClusterFrame::AdminResponse { incarnation, id, content } });
            }
        }
    }

    pub(super) fn run_command(&mut self, now: Now, id: AdminId, command: AdminCommand) {
        // The broker answers requests for stats, but these components are not its own.
        let uploader = self.uploader.stats();
        let collector = self.collector.stats();
        let journal = self.journals.as_ref().map(offloader::Journals::stats).unwrap_or_default();
        self.broker.set_offloader_stats(OffloaderStats { uploader, collector, journal, stalled_topics: 0 });

        self.send_to_broker(now, BrokerInput::Admin { id, command });
    }

    /// Handles a frame from another node: a load or usage report, an admin request or response, or gateway traffic.
    pub(super) fn handle_cluster_frame(&mut self, now: Now, from: NodeId, frame: ClusterFrame) {
        match frame {
            ClusterFrame::Load { units, read_only, is_filling, bundles } => {
                if from == self.id.node() {
                    self.broker.set_log_full(read_only); // Shard 0 has this node's bookie.
                }
                self.broker.set_load(now, from, parse_load(units, read_only, is_filling, bundles));
                self.queue_broker_effects();
                self.with_auditor(|auditor, view, _| auditor.handle_view(now, view));
            }
            ClusterFrame::QuotaUsage { quotas } => self.broker.handle_usage_report(now, from, &quotas),
            ClusterFrame::AdminRequest { incarnation, id, content } => {
                let requester = Requester { node: from, incarnation, id };
                self.with_admin(|admin, core, fx| admin.handle_peer_request(now, requester, &content, core, fx));
            }
            ClusterFrame::AdminResponse { incarnation, id, content } => {
                // Ignore responses to requests of an earlier incarnation.
                if incarnation == self.broker.core().options.incarnation {
                    self.with_admin(|admin, core, fx| admin.handle_peer_response(now, from, id, &content, core, fx));
                }
            }
            ClusterFrame::Repair { content } => {
                self.with_auditor(|auditor, view, fx| auditor.handle_peer(now, &content, view, fx));
            }
            ClusterFrame::BrokerMessage { content } => self.send_to_broker(now, BrokerInput::BrokerMessage(content)),
            frame => self.with_gateway(|gateway, effects| gateway.handle_node_frame(from, frame, effects)),
        }
    }
}
