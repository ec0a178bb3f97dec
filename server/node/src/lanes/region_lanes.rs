//! The connected lanes to one region, and the lane of each of this node's links.
//!
//! The sender picks a lane by rendezvous hashing of the topic, and the receiver responds on that lane.
//!
//! **Invariants**
//! - I1  all frames of a link attempt use one lane, so they keep their order.
//! - I2  a lane that connects or disconnects affects only the links that hash to it.

use base::Rng;
use link::link_number;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::topic_hash;
use wire::region::{Lane, RegionFrame};

/// The current attempt of a link on which this node sends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outgoing {
    pub(super) lane: Lane,
    pub(super) link: u64,
    pub(super) group: u64,
    hash: u32,
}

/// The current attempt of a link on which this node receives.
#[derive(Clone, Copy, Debug)]
struct Incoming {
    lane: Lane,
    link: u64,
}

#[derive(Debug, Default)]
pub(super) struct RegionLanes {
    up: BTreeSet<Lane>,
    /// By link number.
    outgoing: BTreeMap<u64, Outgoing>,
    incoming: BTreeMap<u64, Incoming>,
}

impl RegionLanes {
    pub(super) fn up(&self) -> Vec<Lane> {
        self.up.iter().copied().collect()
    }

    pub(super) fn forget_links(&mut self) {
        self.outgoing.clear();
        self.incoming.clear();
    }

    /// Returns the links that must reopen to use the new lane (I2).
    pub(super) fn add_lane(&mut self, lane: Lane) -> Vec<Outgoing> {
        self.up.insert(lane);
        let moving = self.outgoing.extract_if(.., |_, link| best_lane(&self.up, link.hash) == Some(lane));
        moving.map(|(_, link)| link).collect()
    }

    /// Returns the frames that end the lane's links in this node's broker (I2).
    pub(super) fn remove_lane(&mut self, lane: Lane, reason: &str) -> Vec<RegionFrame> {
        self.up.remove(&lane);
        let refuse = |link| RegionFrame::Refused { link, retry: true, reason: reason.to_owned() };
        let close = |link| RegionFrame::Close { link, reason: reason.to_owned() };
        let outgoing = self.outgoing.extract_if(.., |_, link| link.lane == lane).map(|(_, old)| refuse(old.link));
        let incoming = self.incoming.extract_if(.., |_, link| link.lane == lane).map(|(_, old)| close(old.link));
        outgoing.chain(incoming).collect()
    }

    /// The lane for an outbound frame (I1); `None` if its link has ended.
    pub(super) fn choose(&mut self, group: u64, frame: &RegionFrame) -> Option<Lane> {
        match frame {
            RegionFrame::Open { link, topic, .. } | RegionFrame::OpenBackfill { link, topic, .. } => {
                let hash = topic_hash(topic);
                let lane = best_lane(&self.up, hash)?;
                self.outgoing.insert(link_number(*link), Outgoing { lane, link: *link, group, hash });
                Some(lane)
            }
            RegionFrame::Entry { link, .. } | RegionFrame::AckSync { link, .. } => {
                Some(self.outgoing.get(&link_number(*link))?.lane)
            }
            RegionFrame::Close { link, .. } => Some(self.outgoing.remove(&link_number(*link))?.lane),
            RegionFrame::Refused { link, .. } => {
                let current = *self.incoming.get(&link_number(*link))?;
                if current.link == *link {
                    self.incoming.remove(&link_number(*link));
                }
                Some(current.lane)
            }
            RegionFrame::NonPersistent { topic, .. } => best_lane(&self.up, topic_hash(topic)),
            frame => match frame.link() {
                Some(link) => Some(self.incoming.get(&link_number(link))?.lane),
                None => self.up.first().copied(),
            },
        }
    }

    /// Records an inbound frame. Returns false if a later attempt on another lane has overtaken it.
    pub(super) fn accept(&mut self, lane: Lane, frame: &RegionFrame) -> bool {
        match *frame {
            RegionFrame::Open { link, .. }
            | RegionFrame::OpenBackfill { link, .. }
            | RegionFrame::Entry { link, .. }
            | RegionFrame::AckSync { link, .. }
            | RegionFrame::Close { link, .. } => {
                let current = self.incoming.entry(link_number(link)).or_insert(Incoming { lane, link });
                if link < current.link {
                    return lane == current.lane;
                }
                *current = Incoming { lane, link };
                if matches!(frame, RegionFrame::Close { .. }) {
                    self.incoming.remove(&link_number(link));
                }
            }
            RegionFrame::Refused { link, .. }
                if self.outgoing.get(&link_number(link)).is_some_and(|current| current.link == link) =>
            {
                self.outgoing.remove(&link_number(link));
            }
            _ => (),
        }
        true
    }
}

fn best_lane(up: &BTreeSet<Lane>, hash: u32) -> Option<Lane> {
    up.iter().copied().max_by_key(|lane| Rng::new(u64::from(hash) << Lane::BITS | u64::from(*lane)).next_u64())
}
