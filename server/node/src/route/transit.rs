//! Routing on this node's own inter-region connections: regions without a direct connection are reached through relays
//! on the base lane (`link::RelayRouter`).

use super::gateways::handle_region;
use super::{Node, Output};
use api::io::RegionEvent;
use base::{Now, RegionName};
use link::{RelayEffect, entry_cost};
use wire::region::{BASE_LANE, Lane, RegionFrame};

impl Node {
    /// Handles an event on an inter-region connection.
    pub(super) fn handle_connection(&mut self, now: Now, lane: Lane, event: RegionEvent, out: &mut Vec<Output>) {
        if lane != BASE_LANE {
            return handle_region(self, now, lane, event);
        }
        let mut fx = Vec::new();
        match event {
            RegionEvent::Up { region } => self.transit.handle_up(region, &mut fx),
            RegionEvent::Down { region, reason } => self.transit.handle_down(&region, &reason, &mut fx),
            RegionEvent::Frame { from, frame } => self.transit.handle_frame(from, frame, &mut fx),
            event @ (RegionEvent::Unreachable { .. } | RegionEvent::Routed { .. } | RegionEvent::Lanes { .. }) => {
                handle_region(self, now, BASE_LANE, event)
            }
        }
        for effect in fx {
            match effect {
                RelayEffect::Up { region, route } => {
                    let via = route.into_iter().filter(|via| *via != region).collect();
                    handle_region(self, now, BASE_LANE, RegionEvent::Up { region: region.clone() });
                    handle_region(self, now, BASE_LANE, RegionEvent::Routed { region, via });
                }
                RelayEffect::Down { region, reason } => {
                    handle_region(self, now, BASE_LANE, RegionEvent::Down { region, reason });
                }
                RelayEffect::Frame { from, frame } => {
                    handle_region(self, now, BASE_LANE, RegionEvent::Frame { from, frame })
                }
                // A witness advertises no routes, so that no messages pass through it.
                RelayEffect::Send { frame: RegionFrame::Routes { .. }, .. }
                    if self.broker.core().options.is_witness => {}
                RelayEffect::Send { to, group, frame } => out.push(Output::Region { to, lane, group, frame }),
            }
        }
    }

    /// Handles a frame that the transport could not accept. Non-persistent messages are not resent, so their topic is notified.
    pub(super) fn handle_unsent(&mut self, now: Now, to: RegionName, frame: RegionFrame) {
        let own = &self.broker.core().options.region_name;
        let (to, frame) = match frame {
            RegionFrame::Relay { from, to, frame, .. } if from == *own => (to, *frame),
            // Relayed messages of other regions are counted there.
            RegionFrame::Relay { .. } => return,
            frame => (to, frame),
        };
        if let Some(frame) = missed(&frame) {
            let lane = self.gateway.own_lane().unwrap_or(BASE_LANE);
            handle_region(self, now, lane, RegionEvent::Frame { from: to, frame });
        }
    }

    /// Sends a frame to a region, or to the next hop on its route.
    pub(super) fn send_region(
        &mut self,
        now: Now,
        (to, group): (RegionName, u64),
        frame: RegionFrame,
        out: &mut Vec<Output>,
    ) {
        let entry = match &frame {
            RegionFrame::Entry { link, data, .. } => Some((*link, entry_cost(data))),
            _ => None,
        };
        let missed = missed(&frame);
        let Some((next, group, frame)) = self.transit.send(to.clone(), group, frame) else {
            if let Some(frame) = missed {
                handle_region(self, now, BASE_LANE, RegionEvent::Frame { from: to, frame });
            }
            return;
        };
        if let (RegionFrame::Relay { .. }, Some((link, bytes))) = (&frame, entry) {
            // Tell the sender at once that the entry has left; the connection reports that only for its own links.
            handle_region(
                self,
                now,
                BASE_LANE,
                RegionEvent::Frame { from: to, frame: RegionFrame::Dequeued { link, bytes } },
            );
        }
        out.push(Output::Region { to: next, lane: BASE_LANE, group, frame });
    }
}

/// The `Dropped` frame that reports an unsent non-persistent message.
fn missed(frame: &RegionFrame) -> Option<RegionFrame> {
    match frame {
        RegionFrame::NonPersistent { topic, messages, .. } => {
            Some(RegionFrame::Dropped { topic: topic.clone(), messages: *messages })
        }
        _ => None,
    }
}
