//! The peer table: the regions to connect to, and the lanes on which this node does.

use crate::Peer;
use base::RegionName;
use std::collections::BTreeMap;
use wire::region::Lane;

/// All peers by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PeerTable {
    peers: BTreeMap<RegionName, Peer>,
    /// The active lanes and their epochs. A lane that is switched off and on again has a new epoch, so it reconnects even if the
    /// supervisor sees only the result.
    lanes: BTreeMap<Lane, u64>,
    epoch: u64,
}

impl PeerTable {
    /// Of two peers of the same name the last one counts.
    pub(crate) fn set_peers(&mut self, peers: Vec<Peer>) {
        self.peers = peers.into_iter().map(|peer| (peer.region.clone(), peer)).collect();
    }

    pub(crate) fn set_lane(&mut self, lane: Lane, active: bool) {
        if active {
            self.lanes.entry(lane).or_insert(self.epoch);
        } else {
            self.lanes.remove(&lane);
            self.epoch += 1;
        }
    }

    pub(crate) fn lanes(&self) -> &BTreeMap<Lane, u64> {
        &self.lanes
    }

    pub(crate) fn get(&self, region: &RegionName) -> Option<&Peer> {
        self.peers.get(region)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Peer> {
        self.peers.values()
    }
}
