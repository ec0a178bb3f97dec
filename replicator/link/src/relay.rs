//! Relay routing: delivers frames to regions without a direct connection, via connected ones.
//!
//! The router sits between a region's connections and their users. For those a region is up when there is a route to it;
//! intermediate regions are invisible, so links, acks and policies work the same with or without a direct connection. Relayed
//! frames are not stored: exactly-once delivery depends only on the two ends of a link. An entry's bytes cross a connection once,
//! even if they are for several regions (`relay_cache`).
//!
//! **Invariants**
//! - I1  a region is reported up, then its frames, then down; on a route change, down and up: frames may have been lost.
//! - I2  a frame is forwarded at most [`HOPS_MAX`] times, and never back to where it came from.
//! - I3  only a frame's source uses a return hop. Relays follow their routes, because two return hops can point at each other.
//! - I4  a frame that is sent via a return hop creates none at its destination, so a detour ends with its cause.
//! - I5  a region's addresses and certificate authorities are never relayed, because a relay could forge them.
//!
//! **Out of scope**  Route selection (`routes`).
//!
//! **Tests**  `tests/relay.rs` (several regions, random routes, cuts, losses); `tests/return_hops.rs`.

use crate::relay_cache::{ReceivedCache, SentCache};
use crate::routes::{ROUTE_LEN_MAX, Route, RouteTable};
use base::RegionName;
use std::collections::BTreeMap;
use wire::region::{RegionFrame, RegionMessage};

/// Hop limit of a frame. Routes may change while it travels, so this exceeds the longest route.
#[expect(clippy::cast_possible_truncation, reason = "a small constant")]
pub const HOPS_MAX: u8 = 2 * ROUTE_LEN_MAX as u8;
/// Hop limit of a frame that does not follow its source's route. One that does arrives with more hops left than this (I4).
const RETURN_FRAME_HOPS: u8 = HOPS_MAX / 2;
/// Bound on `return_hops`: one per possible region number.
const RETURN_HOPS_MAX: usize = 255;

/// An effect of the router.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RelayEffect {
    /// A region is reachable over this route.
    Up {
        region: RegionName,
        route: Route,
    },
    Down {
        region: RegionName,
        reason: String,
    },
    /// A frame for this region.
    Frame {
        from: RegionName,
        frame: RegionFrame,
    },
    /// A frame for a neighbour; those of one group keep their order.
    Send {
        to: RegionName,
        group: u64,
        frame: RegionFrame,
    },
}

/// The routing state machine of one region.
#[derive(Clone, Debug)]
pub struct RelayRouter {
    routes: RouteTable,
    /// The regions reported as up, with their routes.
    up: BTreeMap<RegionName, Route>,
    /// The routes last advertised to each neighbour.
    advertised: BTreeMap<RegionName, Vec<Route>>,
    /// The neighbour that last relayed a region's frames. That region may have noticed a cut before this one, so responses return
    /// via that neighbour.
    return_hops: BTreeMap<RegionName, RegionName>,
    /// Entries sent to neighbours that relay for this region.
    sent: BTreeMap<RegionName, SentCache>,
    /// Entries received from neighbours that this region relays for.
    received: BTreeMap<RegionName, ReceivedCache>,
}

/// The addressing fields of a `Relay` frame.
struct RelayHeader {
    source: RegionName,
    to: RegionName,
    hops: u8,
    group: u64,
}

impl RelayRouter {
    pub fn new(own: RegionName) -> Self {
        Self {
            routes: RouteTable::new(own),
            up: BTreeMap::new(),
            advertised: BTreeMap::new(),
            return_hops: BTreeMap::new(),
            sent: BTreeMap::new(),
            received: BTreeMap::new(),
        }
    }

    /// A region is connected (again).
    pub fn handle_up(&mut self, region: RegionName, out: &mut Vec<RelayEffect>) {
        self.reset_neighbour(&region);
        self.routes.connect(region);
        self.apply_route_changes("a shorter route was found", out);
    }

    pub fn handle_down(&mut self, region: &RegionName, reason: &str, out: &mut Vec<RelayEffect>) {
        self.reset_neighbour(region);
        self.routes.disconnect(region);
        self.apply_route_changes(reason, out);
    }

    /// Drops the per-connection state of a neighbour that connected or disconnected.
    fn reset_neighbour(&mut self, region: &RegionName) {
        self.advertised.remove(region);
        self.sent.remove(region);
        self.received.remove(region);
        self.return_hops.retain(|_, by| by != region);
    }

    /// A frame came from a neighbour.
    pub fn handle_frame(&mut self, from: RegionName, frame: RegionFrame, out: &mut Vec<RelayEffect>) {
        match frame {
            RegionFrame::Routes { routes } => {
                self.received.remove(&from); // The neighbour may no longer relay through this region.
                self.routes.handle_advertisement(&from, routes);
                self.apply_route_changes("its route changed", out);
            }
            // I5
            RegionFrame::Relay { frame, .. }
                if matches!(*frame, RegionFrame::Message { message: RegionMessage::Cluster { .. }, .. }) => {}
            RegionFrame::Relay { from: source, to, hops, group, frame } => {
                self.handle_relayed(&from, RelayHeader { source, to, hops, group }, *frame, out);
            }
            frame => {
                self.record_return_hop(&from, None);
                if let (RegionFrame::Entry { position, data, .. }, Some(received)) =
                    (&frame, self.received.get_mut(&from))
                {
                    received.insert(*position, data);
                }
                out.push(RelayEffect::Frame { from, frame });
            }
        }
    }

    fn handle_relayed(
        &mut self,
        from: &RegionName,
        header: RelayHeader,
        frame: RegionFrame,
        out: &mut Vec<RelayEffect>,
    ) {
        let frame = match self.resolve_reference(from, frame) {
            Ok(frame) => frame,
            // Request a rewind on behalf of the destination: the entry is resent in full.
            Err(again) => {
                let RelayHeader { source, to, group, .. } = header;
                let relay =
                    RegionFrame::Relay { from: to, to: source, hops: RETURN_FRAME_HOPS, group, frame: Box::new(again) };
                return out.push(RelayEffect::Send { to: from.clone(), group, frame: relay });
            }
        };
        if header.to != *self.routes.own() {
            let next = self.next_hop(&header.to).filter(|next| *next != from).cloned(); // I3
            if let (Some(next), Some(hops)) = (next, header.hops.checked_sub(1)) {
                let group = header.group;
                let frame = self.wrap_relay(&next, RelayHeader { hops, ..header }, frame);
                out.push(RelayEffect::Send { to: next, group, frame }); // I2
            }
        } else if header.source != header.to {
            let is_on_route = header.hops > RETURN_FRAME_HOPS; // I4
            self.record_return_hop(&header.source, Some(from).filter(|from| is_on_route && **from != header.source));
            out.push(RelayEffect::Frame { from: header.source, frame });
        }
    }

    /// Replaces an entry reference with the cached entry.
    ///
    /// # Errors
    /// On a cache miss, the `Rewind` frame that requests the entry again.
    fn resolve_reference(&mut self, from: &RegionName, frame: RegionFrame) -> Result<RegionFrame, RegionFrame> {
        let received = self.received.entry(from.clone()).or_default();
        match frame {
            RegionFrame::EntryRef { link, previous, position } => match received.get(position) {
                Some(data) => Ok(RegionFrame::Entry { link, previous, position, data }),
                None => Err(RegionFrame::Rewind { link, watermark: Some(previous) }),
            },
            RegionFrame::Entry { link, previous, position, data } => {
                received.insert(position, &data);
                Ok(RegionFrame::Entry { link, previous, position, data })
            }
            frame => Ok(frame),
        }
    }

    /// The next hop, group and frame to send for a region; `None` without a route.
    pub fn send(&mut self, to: RegionName, group: u64, frame: RegionFrame) -> Option<(RegionName, u64, RegionFrame)> {
        let on_route = self.next_hop(&to)?;
        let (next, hops) = match self.return_hops.get(&to) {
            Some(back) if back != on_route && self.routes.reaches(back, &to) => (back.clone(), RETURN_FRAME_HOPS),
            _ => (on_route.clone(), HOPS_MAX),
        };
        if next != to || self.was_relayed_via(&to, &frame) {
            let source = self.routes.own().clone();
            let frame = self.wrap_relay(&next, RelayHeader { source, to, hops, group }, frame);
            return Some((next, group, frame));
        }
        if let (RegionFrame::Entry { position, data, .. }, Some(sent)) = (&frame, self.sent.get_mut(&next)) {
            sent.record(*position, data);
        }
        Some((next, group, frame))
    }

    /// Whether a neighbour has already received this entry as a relay for another region.
    fn was_relayed_via(&self, neighbour: &RegionName, frame: &RegionFrame) -> bool {
        let RegionFrame::Entry { position, .. } = frame else { return false };
        self.sent.get(neighbour).is_some_and(|sent| sent.contains(*position))
    }

    /// Wraps a frame in `Relay`; an entry that the next hop received recently becomes a reference.
    fn wrap_relay(&mut self, next: &RegionName, header: RelayHeader, frame: RegionFrame) -> RegionFrame {
        let RelayHeader { source, to, hops, group } = header;
        let sent = self.sent.entry(next.clone()).or_default();
        let frame = match frame {
            RegionFrame::Entry { link, previous, position, .. } if sent.may_reference(position, &to) => {
                RegionFrame::EntryRef { link, previous, position }
            }
            RegionFrame::Entry { position, ref data, .. } => {
                sent.record(position, data);
                frame
            }
            frame => frame,
        };
        RegionFrame::Relay { from: source, to, hops, group, frame: Box::new(frame) }
    }

    fn next_hop(&self, to: &RegionName) -> Option<&RegionName> {
        self.routes.best().get(to)?.first()
    }

    fn record_return_hop(&mut self, from: &RegionName, by: Option<&RegionName>) {
        if self.return_hops.get(from) == by {
            return;
        }
        match by {
            Some(by) if self.return_hops.len() < RETURN_HOPS_MAX => {
                self.return_hops.insert(from.clone(), by.clone());
            }
            _ => {
                self.return_hops.remove(from);
            }
        }
    }

    /// Reports route changes (I1) and advertises routes to neighbours.
    fn apply_route_changes(&mut self, reason: &str, out: &mut Vec<RelayEffect>) {
        let best = self.routes.best().clone();
        for (region, route) in &self.up {
            if best.get(region) != Some(route) {
                self.return_hops.remove(region);
                out.push(RelayEffect::Down { region: region.clone(), reason: reason.to_owned() });
            }
        }
        for (region, route) in &best {
            if self.up.get(region) != Some(route) {
                out.push(RelayEffect::Up { region: region.clone(), route: route.clone() });
            }
        }
        let is_relay =
            |region: &RegionName| best.values().any(|route| route.len() > 1 && route.first() == Some(region));
        self.sent.retain(|region, _| is_relay(region));
        self.up = best;
        for neighbour in self.routes.neighbours() {
            let routes = self.routes.routes_for(neighbour);
            if self.advertised.get(neighbour).map(Vec::as_slice).unwrap_or_default() != routes {
                self.advertised.insert(neighbour.clone(), routes.clone());
                let frame = RegionFrame::Routes { routes };
                out.push(RelayEffect::Send { to: neighbour.clone(), group: 0, frame });
            }
        }
    }
}
