//! I/O for one Kafka client connection: runs its task, and connects it to the socket and the shard.

use crate::acceptor::{AcceptedConn, Acceptor};
use crate::clock::Clock;
use crate::conn::ConnContext;
use crate::cpu::Pool;
use crate::handshake_limiter::UnauthenticatedConn;
use crate::listener::{ConnectionFuture, ConnectionHandler, Incoming};
use crate::node_handle::{NodeGone, NodeHandle};
use api::client::ConnInfo;
use api::io::ConnId;
use bytes::BufMut;
use net::transport::SocketReader;
use node::tasks::InboxItem;
use node::tasks::kafka::{Connection, KafkaTask, Progress, RequestMemoryPool, ShareSessions};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::timeout;

/// How long a client may take to read the last responses of a closing connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
const READ_BYTES_MAX: usize = 1 << 20;
/// 128 receipts, and an eighth of the smallest window of a connection.
const DEFERRED_CREDIT_BYTES: u64 = 8 << 10;
/// How long a connection works on its pipelined requests before other tasks get the thread.
const TURN: Duration = Duration::from_micros(500);

/// Serves the connections of Kafka clients.
#[derive(Clone, Debug)]
pub(crate) struct KafkaHandler {
    shards: Arc<[(ConnContext, ShareSessions)]>,
    last_conn_id: Arc<AtomicU64>,
    request_memory: RequestMemoryPool,
}

impl KafkaHandler {
    pub(crate) fn new(shards: &[ConnContext], last_conn_id: Arc<AtomicU64>) -> Self {
        Self {
            shards: shards.iter().map(|context| (context.clone(), ShareSessions::default())).collect(),
            last_conn_id,
            request_memory: RequestMemoryPool::default(),
        }
    }
}

impl ConnectionHandler for KafkaHandler {
    fn serve(&self, incoming: Incoming) -> ConnectionFuture {
        Box::pin(serve(ConnId(self.last_conn_id.fetch_add(1, Ordering::Relaxed) + 1), incoming, self.clone()))
    }
}

async fn serve(conn: ConnId, Incoming { stream, from, shard, acceptor, pending }: Incoming, handler: KafkaHandler) {
    let KafkaHandler { shards, request_memory, .. } = handler;
    let (context, share_sessions) = shards[shard].clone();
    let Ok(scram_nonce) = ring::rand::generate(&ring::rand::SystemRandom::new()) else { return };
    let (evicted, Ok(local)) = (pending.evicted(), stream.local_addr()) else { return };
    let accepted = tokio::select! {
        accepted = acceptor.accept(stream, from) => accepted,
        () = evicted.notified() => return,
    };
    let Some(AcceptedConn { reader, tls, tls_common_name }) = accepted else { return };
    let connection = Connection {
        local: (local.ip().to_canonical().to_string().into(), local.port()),
        peer_host: from.ip().to_canonical().to_string().into(),
        is_tls: tls,
        has_certificate: tls_common_name.is_some(),
        message_bytes_max: context.message_bytes_max,
        // The standard library seeds its hashers with system entropy.
        seed: RandomState::new().hash_one(conn),
        scram_nonce: scram_nonce.expose(),
    };
    let clock = acceptor.clock;
    let info = ConnInfo { peer: from.to_string(), tls_common_name, tls, listener: acceptor.listener.clone() };
    let task = KafkaTask::new(clock.mono(), conn, info, connection, request_memory, share_sessions)
        .with_deferred_credit(DEFERRED_CREDIT_BYTES);
    let cpu = Arc::clone(&context.node.cpu);
    let inbox = Arc::clone(task.inbox());
    let mut client = Client { task, node: context.node, clock, reader, pending: Some(pending) };
    tokio::select! {
        // The node is gone only when the process exits.
        _ = cpu.run_task(Pool::Io, clock, &inbox, Box::pin(client.run(&acceptor, from))) => (),
        () = evicted.notified() => (),
    }
    if let Some(call) = client.task.close() {
        let _ = client.node.call(call).await;
    }
}

struct Client {
    task: KafkaTask,
    node: NodeHandle,
    clock: Clock,
    reader: SocketReader,
    /// Held until the client has authenticated.
    pending: Option<UnauthenticatedConn>,
}

impl Client {
    async fn run(&mut self, acceptor: &Acceptor, from: SocketAddr) -> Result<(), NodeGone> {
        let error = loop {
            let progress = self.advance();
            for call in self.task.take_calls() {
                self.node.call(call).await?;
            }
            match progress {
                Progress::Runnable => tokio::task::yield_now().await,
                Progress::Waiting => {
                    if self.transfer().await.is_err() {
                        self.task.handle_disconnect(self.clock.mono());
                    }
                }
                Progress::Closed(error) => break error,
            }
        };
        if let Some(reason) = error {
            acceptor.log_rejection(from, &reason);
        }
        if let Some(output) = self.task.output() {
            let _ = timeout(CLOSE_TIMEOUT, self.reader.socket().write(output)).await;
        }
        self.reader.socket().send_close_notify();
        Ok(())
    }

    /// Runs the task for at most one [`TURN`].
    fn advance(&mut self) -> Progress {
        let start = self.clock.mono();
        let mut progress = self.task.advance(start);
        while progress == Progress::Runnable {
            let now = self.clock.mono();
            if now.since(start) >= TURN {
                break;
            }
            progress = self.task.advance(now);
        }
        progress
    }

    /// Writes responses and waits for any input. An error means that the client has disconnected.
    async fn transfer(&mut self) -> io::Result<()> {
        let socket = Arc::clone(self.reader.socket());
        if let Some(output) = self.task.output()
            && socket.write_now(output)?
        {
            self.task.handle_written();
            return Ok(());
        }
        // `readable` may be ready without a yield, and a fast client must not starve other tasks.
        tokio::task::consume_budget().await;
        let can_read = self.task.input().1 > 0;
        let is_writing = self.task.output().is_some();
        let deadline = self.task.next_deadline();
        let item = self.task.inbox().next();
        tokio::select! {
            readable = self.reader.readable(), if can_read => readable.and_then(|()| self.read())?,
            writable = socket.writable(), if is_writing => writable?,
            item = item => self.handle_inbox(item),
            () = self.clock.sleep_until(deadline) => (),
        }
        Ok(())
    }

    /// The buffer grows with the bytes that arrive, not with the length that a request declares.
    fn read(&mut self) -> io::Result<()> {
        let (input, room) = self.task.input();
        let room = room.min(READ_BYTES_MAX);
        input.reserve(room);
        match self.reader.try_read_burst(&mut input.limit(room)) {
            Ok(0) => Err(io::ErrorKind::UnexpectedEof.into()),
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Handles this item and all that follow it, so that one response covers them.
    fn handle_inbox(&mut self, first: InboxItem) {
        let now = self.clock.mono();
        self.task.handle_item(now, first);
        while let Some(item) = self.task.inbox().take() {
            self.task.handle_item(now, item);
        }
        self.pending.take_if(|_| self.task.is_authenticated());
    }
}
