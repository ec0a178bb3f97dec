//! The I/O of an MQTT or AMQP host.

use super::{Driver, TaskId, Tasks, Turn, environment};
use crate::host::ShardRef;
use crate::tcp::SharedStream;
use crate::world::World;
use api::hosted::HostSpec;
use api::io::ConnId;
use base::Mono;
use bytes::Bytes;
use node::tasks::service::{FromClient, HostOptions, HostReport, HostTask};
use std::collections::VecDeque;
use std::sync::Arc;

/// The messages of local clients for a running host.
pub(super) struct HostChannel {
    task: TaskId,
    messages: Vec<FromClient<SharedStream>>,
}

/// Returns false if the host has stopped.
pub(super) fn send(tasks: &mut Tasks, shard: ShardRef, host: ConnId, message: FromClient<SharedStream>) -> bool {
    let Some(channel) = tasks.shard(shard).hosts.get_mut(&host) else { return false };
    channel.messages.push(message);
    let task = channel.task;
    tasks.wake(task);
    true
}

struct HostDriver {
    conn: ConnId,
    task: HostTask<SharedStream>,
}

pub(in crate::world) fn start(world: &mut World, shard: ShardRef, conn: ConnId, spec: HostSpec) {
    let Some((now, message_bytes_max)) = environment(world, shard) else { return };
    let region = world.regions[world.hosts[shard.host].region].name.to_string();
    let tasks = &mut world.tasks;
    let options = Arc::new(HostOptions { key: None, region, message_bytes_max });
    let task = HostTask::new(now, conn, spec, tasks.inboxes(shard).add_host(conn), options, tasks.rng.below(u64::MAX));
    let id = tasks.next_id();
    tasks.shard(shard).hosts.insert(conn, HostChannel { task: id, messages: Vec::new() });
    tasks.spawn(id, shard, None, Box::new(HostDriver { conn, task }));
}

impl Driver for HostDriver {
    fn run(mut self: Box<Self>, turn: &mut Turn<'_>) -> Option<Box<dyn Driver>> {
        let now = turn.now;
        while let Some(item) = turn.next_item(self.task.inbox()) {
            self.task.handle_item(now, item);
        }
        for message in turn.world.tasks.shard(turn.shard).hosts.get_mut(&self.conn)?.messages.drain(..) {
            self.task.handle_client(now, message);
        }
        let reports = self.task.advance(now);
        reports.iter().for_each(|report| turn.trace(format_args!("{}: {report:?}", self.task.service())));
        turn.call(self.task.take_calls());
        let mut write_now = |stream: &SharedStream, chunks: &mut VecDeque<Bytes>| {
            stream.borrow_mut().write_now(chunks);
            super::sockets::transmit(turn.world, stream);
            chunks.is_empty()
        };
        while self.task.deliver_next(now, &mut write_now) {}
        turn.call(self.task.take_calls());
        if !reports.iter().any(|report| matches!(report, HostReport::Stopped(_))) {
            return Some(self);
        }
        turn.world.tasks.shard(turn.shard).hosts.remove(&self.conn);
        turn.call([self.task.close()]);
        None
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.task.next_deadline()
    }
}
