//! The channels between the shards of a process, and stalls of one shard's thread.
//!
//! **Invariants**
//! - I1  the messages from one shard to another arrive once and in order, but may be overtaken by any other input.

use super::nemesis::one_of;
use super::{Event, Fault, World};
use crate::history::scale::Path;
use crate::host::ShardRef;
use crate::queue::{MS, SECOND, Time};
use base::NodeId;
use node::{Input, ShardMessage};
use std::cmp::Ordering;

const CHANNEL_DELAY: Time = 2 * MS;

pub(super) fn send(world: &mut World, by: ShardRef, to: NodeId, message: ShardMessage) {
    let host = &mut world.hosts[by.host];
    let shard = to.shard_index();
    let from = host.node.shard(by.shard);
    let at = world.now + world.rng.peers.below(CHANNEL_DELAY);
    let Some(process) = host.process_of(by) else { return };
    let last = process.channels.entry((by.shard, shard)).or_default();
    *last = at.max(*last); // I1
    let at = *last;
    world.feed_at(at, ShardRef { shard, ..by }, Input::Shard { from, message });
}

/// Records a start; the previous process had `before` shards.
pub(super) fn record_start(world: &mut World, host: usize, before: usize) {
    let change = match world.hosts[host].shard_count.cmp(&before) {
        Ordering::Greater if before > 0 => Path::ShardsAdded,
        Ordering::Less => Path::ShardsRemoved,
        _ => return,
    };
    world.history.scale.reached.insert(change);
}

pub(super) fn plan_stalls(world: &mut World, until: Time) {
    let mut rng = world.seed.fork("shard stalls");
    for _ in 0..world.options.scale.map_or(0, |scale| scale.shard_stalls) {
        let host = one_of(world.hosts.len(), &mut rng);
        let for_time = rng.range(10 * MS, 3 * SECOND);
        world.queue.schedule(rng.range(world.now, until), Event::Fault(Fault::StallShard { host, for_time }));
    }
}

pub(super) fn stall(world: &mut World, host: usize, for_time: Time) {
    let host = &mut world.hosts[host];
    let shard = host.shard(one_of(host.shard_count, &mut world.rng.nemesis));
    if let Some(process) = host.process_of(shard) {
        process.shards[shard.shard].is_stalled = true;
        world.queue.schedule(world.now + for_time, Event::EndStall(shard));
    }
}

pub(super) fn end_stall(world: &mut World, shard: ShardRef) {
    if let Some(process) = world.hosts[shard.host].process_of(shard) {
        process.shards[shard.shard].is_stalled = false;
        world.resume(shard);
    }
}
