//! Computes a group's target assignment. Both assignors leave a partition with its member unless balance requires a move.
//!
//! Members are identified by their index. Topics with the same subscribers are balanced together, as a [`Pool`].

use api::group::consumer::{Assignment, Assignor};
use api::topic_id::{TopicId, TopicInfo};
use std::collections::{BTreeMap, BTreeSet};

/// Balancing one pool can unbalance another that shares members with it.
const PASSES_MAX: usize = 8;

type Owners = BTreeMap<(TopicId, i32), usize>;
/// A topic and its subscribers, in ascending order.
pub(super) type Demand = (TopicInfo, Vec<usize>);

/// Units of work, each of which any of some members can take.
struct Pool<T> {
    shares: BTreeMap<usize, Vec<T>>,
    free: Vec<T>,
}

impl<T> Pool<T> {
    /// Each unit comes with its previous owner. `loads` counts the units of each member.
    fn new(members: &[usize], units: impl Iterator<Item = (T, Option<usize>)>, loads: &mut [usize]) -> Self {
        let mut pool = Self { shares: members.iter().map(|member| (*member, Vec::new())).collect(), free: Vec::new() };
        for (unit, owner) in units {
            owner.and_then(|owner| pool.shares.get_mut(&owner)).unwrap_or(&mut pool.free).push(unit);
        }
        pool.shares.iter().for_each(|(member, share)| loads[*member] += share.len());
        pool
    }

    /// Gives the free units, and then those of the busiest members, to the least busy ones. Returns whether any unit moved.
    fn balance(&mut self, loads: &mut [usize]) -> bool {
        let mut takers: BTreeSet<_> = self.shares.keys().map(|member| (loads[*member], *member)).collect();
        let mut givers = takers.clone();
        let mut has_moved = false;
        while let Some(&(least, taker)) = takers.first() {
            let unit = if let Some(unit) = self.free.pop() {
                unit
            } else {
                let Some((most, giver)) = givers.pop_last().filter(|(most, _)| *most > least + 1) else { break };
                let Some(unit) = self.shares.get_mut(&giver).and_then(Vec::pop) else { continue };
                loads[giver] -= 1;
                takers.remove(&(most, giver));
                takers.insert((most - 1, giver));
                givers.insert((most - 1, giver));
                unit
            };
            self.shares.entry(taker).or_default().push(unit);
            loads[taker] += 1;
            takers.remove(&(least, taker));
            takers.insert((least + 1, taker));
            has_moved = true;
        }
        has_moved
    }
}

/// Returns the new assignment of each member of `previous`.
pub(super) fn assign(assignor: Assignor, demands: Vec<Demand>, previous: &[&Assignment]) -> Vec<Assignment> {
    let owners = previous.iter().enumerate().flat_map(|(member, own)| own.iter().map(move |one| (*one, member)));
    let mut targets = vec![Assignment::new(); previous.len()];
    match assignor {
        Assignor::Uniform => uniform(demands, &owners.collect(), &mut targets),
        Assignor::Range => range(demands, &owners.collect(), &mut targets),
    }
    targets
}

fn indexes(count: u32) -> std::ops::Range<i32> {
    0..i32::try_from(count).unwrap_or(0)
}

/// Balances the total number of partitions.
fn uniform(demands: Vec<Demand>, owners: &Owners, targets: &mut [Assignment]) {
    let mut by_members: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (topic, members) in demands {
        // Topics with few subscribers leave the least choice, so they are first.
        by_members
            .entry((members.len(), members))
            .or_default()
            .extend(indexes(topic.count()).map(|index| (topic.id, index)));
    }
    let mut loads = vec![0; targets.len()];
    let mut pools = Vec::new();
    for ((_, members), partitions) in by_members {
        let mut pool =
            Pool::new(&members, partitions.into_iter().map(|one| (one, owners.get(&one).copied())), &mut loads);
        // A member gives up some partitions of each topic, rather than whole topics.
        pool.shares.values_mut().for_each(|share| share.sort_by_key(|(_, index)| *index));
        pools.push(pool);
    }
    for _ in 0..PASSES_MAX {
        let mut has_moved = false;
        pools.iter_mut().for_each(|pool| has_moved |= pool.balance(&mut loads));
        if !has_moved {
            break;
        }
    }
    pools.into_iter().flat_map(|pool| pool.shares).for_each(|(member, share)| targets[member].extend(share));
}

/// Balances each topic. A member gets the same indexes in all topics with the same subscribers and number of partitions.
fn range(demands: Vec<Demand>, owners: &Owners, targets: &mut [Assignment]) {
    let mut alike: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (topic, members) in demands {
        alike.entry((topic.count(), members)).or_default().push(topic.id);
    }
    let mut loads = vec![0; targets.len()];
    for ((count, members), topics) in alike {
        let owner = |index| topics.iter().find_map(|topic| owners.get(&(*topic, index))).copied();
        let mut pool = Pool::new(&members, indexes(count).map(|index| (index, owner(index))), &mut loads);
        pool.balance(&mut loads);
        for (member, share) in pool.shares {
            loads[member] = 0;
            targets[member].extend(share.into_iter().flat_map(|index| topics.iter().map(move |topic| (*topic, index))));
        }
    }
}
