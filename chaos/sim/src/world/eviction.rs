//! Cuts all clients off for periods of the faults, so that their topics are idle and the nodes evict them.

use super::tasks::sockets;
use super::{Phase, World};
use crate::history::scale::Path;
use crate::options::Workload;
use crate::queue::{MS, SECOND, Time};

const PERIOD: Time = 3 * SECOND;
/// An outage may end at any step of an eviction, or well after it.
const OUTAGES: [Time; 6] = [0, 200 * MS, 300 * MS, 500 * MS, SECOND, 2 * SECOND];
/// A service is evicted only some seconds after its namespace's last usage was stored.
const SERVICE_OUTAGE: Time = 7 * SECOND;

/// Whether clients cannot connect now.
pub(super) fn are_clients_cut_off(world: &World) -> bool {
    let Phase::Faults { until } = world.phase else { return false };
    if !world.options.evicts {
        return false;
    }
    if is_service_outage(world, until) {
        return true;
    }
    let mut rng = world.seed.fork(&format!("client outage {}", world.now / PERIOD));
    rng.pick(&OUTAGES).is_some_and(|outage| world.now % PERIOD < *outage)
}

/// Every other run with MQTT or AMQP has one long outage, before the planned faults end at `until`.
fn is_service_outage(world: &World, until: Time) -> bool {
    let options = &world.options;
    let has_services = options.runs(Workload::Mqtt) || options.runs(Workload::Amqp);
    if !has_services || options.seed.is_multiple_of(2) {
        return false;
    }
    let slack = options.faults_for.saturating_sub(SERVICE_OUTAGE);
    let end = until - world.seed.fork("service outage").below(slack + 1);
    (end.saturating_sub(SERVICE_OUTAGE)..end).contains(&world.now)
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
