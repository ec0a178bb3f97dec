//! The I/O of a Kafka connection.

use super::{Accepted, Driver, Turn};
use crate::host::ShardRef;
use crate::tcp::SharedStream;
use crate::world::World;
use base::Mono;
use node::tasks::kafka::{Connection, KafkaTask, Progress};

struct KafkaDriver {
    task: KafkaTask,
    stream: SharedStream,
}

pub(super) fn accept(world: &mut World, accepted: Accepted) -> Box<dyn Driver> {
    let Accepted { stream, shard, conn, info, now, message_bytes_max } = accepted;
    let host = &world.hosts[shard.host];
    let tasks = &mut world.tasks;
    let connection = Connection {
        local: (format!("{}-{}", world.regions[host.region].name, host.node.0).into(), stream.borrow().port),
        peer_host: "client".into(),
        is_tls: false,
        has_certificate: false,
        message_bytes_max,
        seed: tasks.rng.below(u64::MAX),
        scram_nonce: [0; 24],
    };
    let memory = tasks.shard(ShardRef { shard: 0, ..shard }).request_memory.clone();
    let task = KafkaTask::new(now.mono, conn, info, connection, memory, tasks.shard(shard).share_sessions.clone());
    Box::new(KafkaDriver { task, stream })
}

impl KafkaDriver {
    /// Returns whether the task has had an input.
    fn transfer(&mut self, turn: &Turn<'_>) -> bool {
        let mut stream = self.stream.borrow_mut();
        if let Some(output) = self.task.output() {
            stream.write_now(output);
            if output.is_empty() {
                self.task.handle_written();
                return true;
            }
        }
        let (input, room) = self.task.input();
        if room == 0 || !stream.to_server.is_readable() {
            return false;
        }
        match stream.to_server.read(room) {
            Some(bytes) => input.extend_from_slice(&bytes),
            None => self.task.handle_disconnect(turn.now.mono),
        }
        true
    }
}

impl Driver for KafkaDriver {
    fn run(mut self: Box<Self>, turn: &mut Turn<'_>) -> Option<Box<dyn Driver>> {
        while let Some(item) = turn.next_item(self.task.inbox()) {
            self.task.handle_item(turn.now.mono, item);
        }
        let mut progress = Progress::Runnable;
        while progress == Progress::Runnable || progress == Progress::Waiting && self.transfer(turn) {
            progress = self.task.advance(turn.now.mono);
        }
        turn.call(self.task.take_calls());
        let Progress::Closed(error) = progress else { return Some(self) };
        turn.trace(format_args!("closes: {error:?}"));
        for frame in self.task.output().into_iter().flatten() {
            self.stream.borrow_mut().to_client.write(frame);
        }
        turn.call(self.task.close());
        None
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.task.next_deadline()
    }
}
