//! Routing between the relay, the zone reader and storage.

use super::{Effect, Node, Output};
use crate::zone_reader::{ZoneReadEffect, ZoneReadResponse, ZoneReadStats, ZoneReader};
use base::{Effects, Now, RequestId};
use context::BrokerContext;

impl Node {
    pub fn zone_read_stats(&self) -> ZoneReadStats {
        self.zone_reader.stats
    }

    pub(super) fn with_zone_reader(
        &mut self,
        act: impl FnOnce(&mut ZoneReader, &BrokerContext, &mut Effects<ZoneReadEffect>),
    ) {
        let mut fx = Effects::new();
        act(&mut self.zone_reader, self.broker.core(), &mut fx);
        self.effects.extend(fx.drain().map(Effect::ZoneRead));
    }

    pub(super) fn handle_zone_read(&mut self, now: Now, id: RequestId, response: ZoneReadResponse) {
        self.limiters.reads.complete(id);
        self.with_zone_reader(|reader, core, fx| reader.handle_response(now.mono, id, response, core, fx));
    }

    pub(super) fn route_zone_read(&mut self, now: Now, effect: ZoneReadEffect, out: &mut Vec<Output>) {
        match effect {
            ZoneReadEffect::Meta { id, request } => out.push(Output::Meta { id, request }),
            ZoneReadEffect::Store { id, request } => out.push(Output::Store { id, request }),
            ZoneReadEffect::Bookie { session, to, request } => {
                self.schedule_client_read(now, session.conn, to, request, out)
            }
            ZoneReadEffect::Done { session, reference, body } => {
                self.with_relay(|relay, _, fx| relay.handle_body(session, reference, body, fx));
            }
        }
    }
}
