//! Routing between the broker, its clients, and the relay that carries remote sessions.

use super::{Effect, Node, Output, tunnels};
use crate::client_zones::ZoneTraffic;
use crate::relay::{Relay, RelayEffect, RelayInput, RelayOutput, is_relayed, is_tunnel};
use api::client::CLIENT_ZONE;
use api::event::ClientEvent;
use api::io::{BrokerInput, ClientEffect, ClientInput};
use api::remote::RemoteInput;
use api::request::ClientRequest;
use base::{Effects, Now};
use broker::Broker;

impl Node {
    /// The traffic of the clients that have named a zone, by that zone.
    pub fn client_traffic(&self) -> &[(String, ZoneTraffic)] {
        self.client_zones.traffic()
    }

    pub(super) fn with_relay(&mut self, act: impl FnOnce(&mut Relay, &Broker, &mut Effects<RelayEffect>)) {
        let mut fx = Effects::new();
        act(&mut self.relay, &self.broker, &mut fx);
        self.effects.extend(fx.drain().map(Effect::Relay));
    }

    pub(super) fn handle_client(&mut self, now: Now, input: ClientInput) {
        if let ClientInput::Closed { conn } = input {
            self.with_relay(|relay, _, fx| relay.handle_closed(conn, fx));
        }
        self.send_to_broker(now, BrokerInput::Client(input));
    }

    pub(super) fn handle_relay(&mut self, now: Now, mut input: RelayInput) {
        // The owner does not know the client's listener.
        if let RelayInput::Client { id, input: RemoteInput::Request(ClientRequest::Subscribe(request)) } = &mut input
            && self.broker.core().options.zone_reads
            && let Some(zone) = self.client_zones.zone_of(id.conn)
        {
            request.metadata.insert(CLIENT_ZONE.to_owned(), zone.to_owned());
        }
        let is_peer_up = matches!(input, RelayInput::PeerUp { .. });
        self.with_relay(|relay, broker, fx| {
            relay.handle(now.mono, input, |conn| broker.authenticated_client(conn), fx)
        });
        if is_peer_up {
            tunnels::refresh_peers(self);
        }
    }

    pub(super) fn route_client(&mut self, now: Now, mut effect: ClientEffect, out: &mut Vec<Output>) {
        if is_relayed(effect.conn()) {
            self.relay_to_client(now, effect);
            return;
        }
        if let ClientEffect::Emit { event, .. } = &mut effect {
            self.add_peer_capabilities(event);
        }
        self.client_zones.record_effect(&effect);
        out.push(Output::Client(effect));
    }

    /// Passes an effect to the relay, for a client that is connected to another node.
    fn relay_to_client(&mut self, now: Now, effect: ClientEffect) {
        self.with_relay(|relay, broker, fx| {
            let core = broker.core();
            // A node in another zone gets a reference, and reads the entry in its own zone (ADR 0057).
            let locate = |origin, consumer, position| {
                let crosses_zones = core.zone_of(origin)? != core.zone_of(core.options.node)?;
                if crosses_zones && core.options.zone_reads { broker.entry_source(consumer, position) } else { None }
            };
            relay.handle_broker(now.mono, effect, locate, fx);
        });
    }

    /// Completes an event that names other nodes: the broker knows the nodes, but only the relay knows their versions.
    fn add_peer_capabilities(&self, event: &mut ClientEvent) {
        match event {
            ClientEvent::Lookup { outcome: Ok(owner), .. } => {
                let Some(target) = owner.relay_to else { return };
                if self.relay.is_unsupported_by(target.node()) {
                    owner.relay_to = None;
                } else if target.node().node() == self.id.node() {
                    // Shards share their node's HTTP ports, so a redirect would lead back here.
                    owner.http_url = None;
                    owner.https_url = None;
                }
            }
            ClientEvent::Nodes(list) => {
                for node in list.nodes.iter_mut().filter(|node| node.zone.is_some()) {
                    node.has_zone_reads = self.relay.has_zone_reads(node.id);
                }
            }
            _ => (),
        }
    }

    pub(super) fn route_relay(&mut self, now: Now, effect: RelayEffect, out: &mut Vec<Output>) {
        match effect {
            RelayEffect::Broker(input) => self.send_to_broker(now, BrokerInput::Client(input)),
            RelayEffect::Read(session, reference) => self.zone_reader.read(now.mono, session, reference),
            RelayEffect::Socket(effect) => self.route_client(now, effect, out),
            RelayEffect::Output(RelayOutput::Client { id, event }) if is_tunnel(id) => {
                if let Some(effect) = tunnels::socket_effect(id.conn, event) {
                    out.push(Output::Client(effect));
                }
            }
            RelayEffect::Output(output) => out.push(Output::Relay(output)),
        }
    }
}
