//! The listeners of the nodes, which start a task for each connection.

use super::{Accepted, environment, http, kafka, service};
use crate::host::ShardRef;
use crate::tcp::{KAFKA_SHARD_PORTS, Protocol, SharedStream};
use crate::world::World;
use ::service::Kind;
use api::client::ConnInfo;
use api::io::ConnId;
use base::NodeId;
use std::rc::Rc;

pub(super) fn accept(world: &mut World, stream: &SharedStream) {
    let is_accepted = !crate::world::eviction::are_clients_cut_off(world) && start_task(world, stream).is_some();
    let mut stream = stream.borrow_mut();
    stream.is_accepted = Some(is_accepted);
    stream.window = 4096 << world.tasks.rng.below(7);
    world.apps.has_input = true;
}

fn start_task(world: &mut World, stream: &SharedStream) -> Option<()> {
    let id = stream.borrow().id;
    let (protocol, shard) = find_listener(world, stream)?;
    let (now, message_bytes_max) = environment(world, shard)?;
    // A server brings its metadata up to date for each new connection, if it can.
    world.on_watch(shard.host, shard.boot, world.regions[world.hosts[shard.host].region].changes());
    world.last_conn += 1;
    let conn = ConnId(world.last_conn);
    world.trace.record(world.now, format_args!("{shard} accepts {protocol:?} socket {id} as {conn:?}"));
    let info = ConnInfo { peer: format!("client:{id}"), tls_common_name: None, tls: false, listener: None };
    let accepted = Accepted { stream: Rc::clone(stream), shard, conn, info, now, message_bytes_max };
    let driver = match protocol {
        Protocol::Kafka => kafka::accept(world, accepted),
        Protocol::Http => http::accept(accepted),
        Protocol::Mqtt => service::accept(world, Kind::Mqtt, accepted),
        Protocol::Amqp => service::accept(world, Kind::Amqp, accepted),
    };
    world.tasks.spawn(id, shard, Some(Rc::clone(stream)), driver);
    Some(())
}

/// A Kafka port belongs to one shard. The others lead to any active one.
fn find_listener(world: &mut World, stream: &SharedStream) -> Option<(Protocol, ShardRef)> {
    let stream = stream.borrow();
    let host = world.hosts.iter().find(|host| (host.region, host.node) == (stream.region, NodeId(stream.node)))?;
    if let Some(shard) = stream.port.checked_sub(KAFKA_SHARD_PORTS) {
        return (host.shard_count > 1).then(|| (Protocol::Kafka, host.shard(shard.into())));
    }
    let protocol = [Protocol::Kafka, Protocol::Mqtt, Protocol::Amqp, Protocol::Http]
        .into_iter()
        .find(|known| *known as u16 == stream.port)?;
    let shards = &host.process.as_ref()?.shards;
    let active: Vec<usize> =
        (0..shards.len()).filter(|shard| protocol != Protocol::Kafka && shards[*shard].node.is_active()).collect();
    Some((protocol, host.shard(world.tasks.rng.pick(&active).copied().unwrap_or(0))))
}
