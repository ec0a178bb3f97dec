//! Tie-break between two connections to the same region.
//!
//! Both regions may dial, so two connections may come up at once. Both sides apply the same rules, so both keep the same one:
//! 1. the peer is a new process: the old connection is dead, keep the new one;
//! 2. both were dialled by the same side: it dials only when it has no connection, so keep the new one;
//! 3. they were dialled by different sides: keep the one that the region with the smaller number dialled.

use base::RegionId;

/// Which side opened a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DialledBy {
    Us,
    Peer,
}

/// The inputs of the tie-break for one connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ConnectionKey {
    pub(crate) dialled_by: DialledBy,
    /// The peer's process instance, from its handshake.
    pub(crate) peer_instance: u64,
}

/// Which connection to keep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Keep {
    Current,
    New,
}

/// Decides between the connection in use and a new one.
pub(crate) fn choose(own: RegionId, peer: RegionId, current: ConnectionKey, new: ConnectionKey) -> Keep {
    if current.peer_instance != new.peer_instance || current.dialled_by == new.dialled_by {
        return Keep::New;
    }
    let preferred = if own < peer { DialledBy::Us } else { DialledBy::Peer };
    if new.dialled_by == preferred { Keep::New } else { Keep::Current }
}

#[cfg(test)]
mod tests {
    use super::*;

    const US: ConnectionKey = ConnectionKey { dialled_by: DialledBy::Us, peer_instance: 1 };
    const PEER: ConnectionKey = ConnectionKey { dialled_by: DialledBy::Peer, peer_instance: 1 };

    #[test]
    fn both_sides_of_two_crossing_connections_keep_the_same_one() {
        let small = RegionId(1);
        let large = RegionId(2);
        // The connection dialled by the small region is `Us` there and `Peer` at the large one.
        assert_eq!(choose(small, large, PEER, US), Keep::New);
        assert_eq!(choose(small, large, US, PEER), Keep::Current);
        assert_eq!(choose(large, small, US, PEER), Keep::New);
        assert_eq!(choose(large, small, PEER, US), Keep::Current);
    }

    #[test]
    fn a_restarted_peer_wins_regardless_of_which_side_dialled() {
        let restarted = ConnectionKey { peer_instance: 2, ..PEER };
        assert_eq!(choose(RegionId(1), RegionId(2), US, restarted), Keep::New);
        assert_eq!(choose(RegionId(2), RegionId(1), US, restarted), Keep::New);
    }

    #[test]
    fn a_redial_by_the_same_side_replaces_the_connection() {
        assert_eq!(choose(RegionId(1), RegionId(2), US, US), Keep::New);
        assert_eq!(choose(RegionId(1), RegionId(2), PEER, PEER), Keep::New);
    }
}
