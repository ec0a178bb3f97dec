//! Cuts all clients off for periods of the faults, so that their topics are idle and the nodes evict them.

use super::tasks::sockets;
use super::{Phase, World};
use crate::history::scale::Path;
use crate::queue::{MS, SECOND, Time};

const PERIOD: Time = 3 * SECOND;
/// An outage may end at any step of an eviction, or well after it.
const OUTAGES: [Time; 6] = [0, 200 * MS, 300 * MS, 500 * MS, SECOND, 2 * SECOND];

/// Whether clients cannot connect now.
pub(super) fn are_clients_cut_off(world: &World) -> bool {
    if !world.options.evicts || !matches!(world.phase, Phase::Faults { .. }) {
        return false;
    }
    let mut rng = world.seed.fork(&format!("client outage {}", world.now / PERIOD));
    rng.pick(&OUTAGES).is_some_and(|outage| world.now % PERIOD < *outage)
}

/// Called periodically.
pub(super) fn update(world: &mut World) {
    if !world.options.evicts {
        return;
    }
    if are_clients_cut_off(world) {
        for stream in sockets::open_streams(world) {
            sockets::reset(world, &stream);
        }
        for conn in Vec::from_iter(world.conn_of.values().copied()) {
            world.kill_conn(conn);
        }
    }
    let shards = world.hosts.iter().filter_map(|host| host.process.as_ref()).flat_map(|process| &process.shards);
    let stats = shards.map(|shard| shard.node.broker().stats(base::Now::default()));
    for stats in Vec::from_iter(stats) {
        world.history.scale.reached.extend((stats.evictions_total > 0).then_some(Path::TopicEvicted));
        world.history.scale.reached.extend((stats.reloads_total > 0).then_some(Path::TopicReloaded));
        world.history.scale.reached.extend((stats.evicted_services > 0).then_some(Path::ServiceEvicted));
    }
}
