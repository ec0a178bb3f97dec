//! The replicas that a partition shows.

use kafka_protocol::messages::BrokerId;
use std::collections::BTreeSet;

/// A broker and its zone.
pub(crate) type Broker<'a> = (BrokerId, Option<&'a str>);

/// The broker that serves a partition to the clients of a zone, unless the leader is in that zone.
pub(crate) fn follower(leader: BrokerId, index: i32, brokers: &[Broker<'_>], zone: &str) -> Option<BrokerId> {
    let members = brokers.iter().filter(|(_, own)| *own == Some(zone)).map(|(id, _)| *id);
    if members.clone().any(|id| id == leader) {
        return None;
    }
    let turn = leader.0.wrapping_add(index).unsigned_abs() as usize;
    members.clone().nth(turn.checked_rem(members.count())?)
}

/// The leader, the [`follower`] of each other zone, and the remaining brokers. If there are too few they repeat, because clients
/// expect to know every id.
pub(crate) fn nodes(leader: BrokerId, index: i32, brokers: &[Broker<'_>], count: usize) -> Vec<BrokerId> {
    let others = brokers.iter().filter(|(id, _)| *id > leader).chain(brokers.iter().filter(|(id, _)| *id < leader));
    let mut seen = BTreeSet::new();
    let zones = others.clone().filter_map(|(_, zone)| *zone).filter(|zone| seen.insert(*zone));
    let followers: Vec<_> = zones.filter_map(|zone| follower(leader, index, brokers, zone)).collect();
    let rest = others.map(|(id, _)| *id).filter(|id| !followers.contains(id));
    std::iter::once(leader).chain(followers.iter().copied()).chain(rest).cycle().take(count).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::topic_id::Replicas;

    #[test]
    fn replicas_cover_the_zones_first_and_partitions_share_the_brokers_of_a_zone() {
        let brokers = Vec::from_iter((1..).map(BrokerId).zip(["a", "a", "b", "b", "c"].map(Some)));
        assert_eq!(nodes(BrokerId(1), 0, &brokers, 3), [1, 4, 5].map(BrokerId));
        assert_eq!(nodes(BrokerId(1), 1, &brokers, 5), [1, 3, 5, 2, 4].map(BrokerId));
        let found = ["a", "b", "x"].map(|zone| follower(BrokerId(1), 0, &brokers, zone));
        assert_eq!(found, [None, Some(BrokerId(4)), None]);
    }

    #[test]
    fn replicas_start_with_the_leader_and_are_in_sync_while_their_nodes_are_up() {
        type Brokers = &'static [i32];
        let cases: [(usize, usize, Brokers, Brokers, usize); 5] = [
            (3, 1, &[2], &[2, 2, 2], 3),
            (1, 3, &[1, 2, 3], &[2], 1),
            (3, 3, &[1, 2, 3], &[2, 3, 1], 3),
            (3, 3, &[1, 2], &[2, 1, 2], 2),
            (2, 3, &[1, 2], &[2, 1], 2),
        ];
        for (factor, region, up, listed, in_sync) in cases {
            let found = nodes(BrokerId(2), 0, &Vec::from_iter(up.iter().map(|id| (BrokerId(*id), None))), factor);
            assert_eq!(Vec::from_iter(found.iter().map(|id| id.0)), listed);
            assert_eq!(Replicas::new(factor, region, up.len()).in_sync, in_sync);
        }
    }
}
