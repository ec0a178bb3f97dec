//! I/O for one Kafka client connection: runs its session, and connects it to the socket and the node.

mod request_memory;
mod share_sessions;

use crate::acceptor::{AcceptedConn, Acceptor};
use crate::clock::Clock;
use crate::conn::ConnContext;
use crate::handshake_limiter::UnauthenticatedConn;
use crate::inbox::{Inbox, InboxItem};
use crate::listener::{ConnectionFuture, ConnectionHandler, Incoming};
use crate::node_handle::{NodeGone, NodeHandle, ShardInput};
use admin::{HttpRequest, Method, Scheme};
use api::client::ConnInfo;
use api::io::{ClientInput, ConnId};
use api::request::ClientRequest;
use auth::ScramUsers;
use bytes::{BufMut, Bytes};
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::{FuturesUnordered, StreamExt};
use kafka::{AdminMethod, AdminReply, AdminRequest, Connection, Effect, Session};
use net::transport::SocketReader;
use node::Input;
use request_memory::RequestMemory;
use share_sessions::{ShareEndpoint, ShareSessions};
use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{sleep, timeout};

/// How long a client may take to read the last responses of a closing connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the batches of a disconnected client are still processed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a share session with locked records outlives its connection. franz-go disconnects before its last acknowledgement.
const SHARE_LINGER: Duration = Duration::from_secs(1);
const READ_BYTES_MAX: usize = 1 << 20;
/// How long a connection works on its pipelined requests before other tasks get the thread.
const TURN: Duration = Duration::from_micros(500);

/// Serves the connections of Kafka clients.
#[derive(Clone, Debug)]
pub(crate) struct KafkaHandler {
    /// Each shard is a Kafka broker, with share sessions of its own.
    shards: Arc<[(ConnContext, ShareSessions)]>,
    last_conn_id: Arc<AtomicU64>,
    scram_users: Arc<ScramUsers>,
    request_memory: Arc<Semaphore>,
}

impl KafkaHandler {
    pub(crate) fn new(shards: &[ConnContext], last_conn_id: Arc<AtomicU64>, scram_users: Arc<ScramUsers>) -> Self {
        Self {
            shards: shards.iter().map(|context| (context.clone(), ShareSessions::default())).collect(),
            last_conn_id,
            scram_users,
            request_memory: RequestMemory::node_limit(),
        }
    }
}

impl ConnectionHandler for KafkaHandler {
    fn serve(&self, incoming: Incoming) -> ConnectionFuture {
        Box::pin(serve(ConnId(self.last_conn_id.fetch_add(1, Ordering::Relaxed) + 1), incoming, self.clone()))
    }
}

async fn serve(conn: ConnId, Incoming { stream, from, shard, acceptor, pending }: Incoming, handler: KafkaHandler) {
    let KafkaHandler { shards, scram_users, request_memory, .. } = handler;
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
        scram_users,
        scram_nonce: scram_nonce.expose(),
    };
    let mut client = Client {
        conn,
        info: ConnInfo { peer: from.to_string(), tls_common_name, tls },
        node: context.node,
        clock: acceptor.clock,
        session: Session::new(acceptor.clock.now().mono, connection),
        reader,
        memory: RequestMemory::new(request_memory),
        inbox: Inbox::new(),
        pending: Some(pending),
        calls: FuturesUnordered::new(),
        share: ShareEndpoint::new(share_sessions),
        unwritten: VecDeque::new(),
        is_writing: false,
        is_paused: false,
        is_open: false,
    };
    tokio::select! {
        // The node is gone only when the process exits.
        _ = client.run(&acceptor, from) => (),
        () = evicted.notified() => (),
    }
    if client.is_open {
        let _ = client.node.send(ShardInput::ConnClosed { conn }).await;
    }
}

enum Completion {
    Admin(AdminReply),
    Forwarded(Option<Bytes>),
    Timer,
}

struct Client {
    conn: ConnId,
    info: ConnInfo,
    node: NodeHandle,
    clock: Clock,
    session: Session,
    reader: SocketReader,
    memory: RequestMemory,
    inbox: Arc<Inbox>,
    /// Held until the client has authenticated.
    pending: Option<UnauthenticatedConn>,
    calls: FuturesUnordered<BoxFuture<'static, (u64, Completion)>>,
    share: ShareEndpoint,
    unwritten: VecDeque<Bytes>,
    /// The socket has not taken all responses yet.
    is_writing: bool,
    is_paused: bool,
    /// The node knows the connection.
    is_open: bool,
}

impl Client {
    async fn run(&mut self, acceptor: &Acceptor, from: SocketAddr) -> Result<(), NodeGone> {
        loop {
            if let Some(reason) = self.advance().await? {
                if reason != kafka::IDLE {
                    acceptor.log_rejection(from, &reason);
                }
                let _ = timeout(CLOSE_TIMEOUT, self.reader.socket().write(&mut self.unwritten)).await;
                self.reader.socket().send_close_notify();
                return Ok(());
            }
            if self.transfer().await.is_err() {
                timeout(DRAIN_TIMEOUT, self.drain()).await.unwrap_or(Ok(()))?;
                self.session.close("the client has disconnected".to_owned());
                return self.advance().await.map(drop);
            }
        }
    }

    /// Writes responses and waits for any input. An error means that the client has disconnected.
    async fn transfer(&mut self) -> io::Result<()> {
        if let Err(reason) = self.memory.resize(self.clock.now().mono, self.session.input().0.len()) {
            self.session.close(reason.to_owned());
            return Ok(());
        }
        let socket = Arc::clone(self.reader.socket());
        if self.is_writing {
            self.is_writing = !socket.write_now(&mut self.unwritten)?;
            if !self.is_writing {
                return Ok(());
            }
        }
        // `readable` may be ready without a yield, and a fast client must not starve other tasks.
        tokio::task::consume_budget().await;
        let deadline = base::earliest(self.session.next_deadline(), self.memory.deadline);
        let can_read = self.session.input().1 > 0;
        tokio::select! {
            readable = self.reader.readable(), if can_read => readable.and_then(|()| self.read())?,
            writable = socket.writable(), if self.is_writing => writable?,
            item = self.inbox.next() => self.handle_inbox(item),
            Some((id, reply)) = self.calls.next() => self.handle_reply(id, reply),
            Some(request) = self.share.next() => self.session.handle_forwarded(request),
            () = self.clock.sleep_until(deadline) => (),
        }
        Ok(())
    }

    /// The buffer grows with the bytes that arrive, not with the length that a request declares.
    fn read(&mut self) -> io::Result<()> {
        let (input, room) = self.session.input();
        let room = room.min(READ_BYTES_MAX);
        input.reserve(room);
        match self.reader.try_read(&mut input.limit(room)) {
            Ok(0) => Err(io::ErrorKind::UnexpectedEof.into()),
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Stores the batches that a client sent before it disconnected, and waits for its last acknowledgements.
    async fn drain(&mut self) -> Result<(), NodeGone> {
        self.session.handle_disconnect();
        let mut linger = Some(self.clock.now().mono + SHARE_LINGER);
        loop {
            self.unwritten.clear();
            self.is_writing = false;
            let is_closed = self.advance().await?.is_some();
            let awaits_acks = self.share.owes_response() || (linger.is_some() && self.session.has_locked_records());
            if is_closed || !(self.session.is_producing() || awaits_acks) {
                return Ok(());
            }
            if !self.is_writing {
                tokio::select! {
                    item = self.inbox.next() => self.handle_inbox(item),
                    Some((id, reply)) = self.calls.next() => self.handle_reply(id, reply),
                    Some(request) = self.share.next() => self.session.handle_forwarded(request),
                    () = self.clock.sleep_until(linger) => linger = None,
                }
            }
        }
    }

    fn handle_reply(&mut self, id: u64, reply: Completion) {
        let now = self.clock.now().mono;
        match reply {
            Completion::Admin(reply) => self.session.handle_admin_reply(now, id, reply),
            Completion::Forwarded(response) => self.session.handle_forwarded_response(now, id, response),
            Completion::Timer => self.session.handle_timer(now, id),
        }
    }

    /// Handles this item and all that follow it, so that one response covers them.
    fn handle_inbox(&mut self, first: InboxItem) {
        let (now, inbox) = (self.clock.now().mono, &self.inbox);
        for item in std::iter::successors(Some(first), |_| inbox.take()) {
            match item {
                InboxItem::Event(_, event) => self.session.handle_event(now, event),
                InboxItem::Paused(_) => self.is_paused = true,
                InboxItem::Resumed(_) => self.is_paused = false,
                InboxItem::NodeLost(_, reason) | InboxItem::Closed(reason) => self.session.close(reason),
            }
        }
        self.pending.take_if(|_| self.session.is_authenticated());
    }

    /// Runs the session as far as it can go, and executes its effects. Returns the reason if it has closed.
    async fn advance(&mut self) -> Result<Option<String>, NodeGone> {
        let (mut requests, mut consumed) = (Vec::new(), 0);
        let mut turn_start = self.clock.now().mono;
        loop {
            let (effects, has_more) = self.session.advance(self.clock.now().mono, !self.is_writing && !self.is_paused);
            for effect in effects {
                match effect {
                    Effect::Open => {
                        let (conn, info, inbox) = (self.conn, self.info.clone(), Arc::clone(&self.inbox));
                        self.node.send(ShardInput::ApiClientOpened { conn, info, inbox }).await?;
                        self.is_open = true;
                    }
                    Effect::Request(request) => requests.push(request),
                    Effect::Admin(id, request) => self.call_admin(id, request),
                    Effect::Timer(id, time) => {
                        self.calls.push(Box::pin(sleep(time).map(move |()| (id, Completion::Timer))))
                    }
                    Effect::RegisterShareSession(key) => self.share.register(key),
                    Effect::Forward(id, request) => {
                        let response = self.share.forward(request);
                        self.calls.push(Box::pin(response.map(move |sent| (id, Completion::Forwarded(sent.ok())))));
                    }
                    Effect::ForwardedResponse(response) => self.share.respond(response),
                    Effect::Consumed(bytes) => consumed += bytes,
                    Effect::Write(frame) => {
                        self.unwritten.push_back(frame);
                        self.is_writing = true;
                    }
                    Effect::Close(reason) => return self.flush(requests, consumed).await.map(|()| Some(reason)),
                }
            }
            if !has_more {
                break;
            }
            if self.clock.now().mono.since(turn_start) >= TURN {
                self.flush(std::mem::take(&mut requests), std::mem::take(&mut consumed)).await?;
                tokio::task::yield_now().await;
                turn_start = self.clock.now().mono;
            }
        }
        self.flush(requests, consumed).await.map(|()| None)
    }

    async fn flush(&mut self, requests: Vec<ClientRequest>, bytes: u64) -> Result<(), NodeGone> {
        let conn = self.conn;
        if bytes > 0 {
            self.node.send(ShardInput::Node(Input::Client(ClientInput::Written { conn, bytes }))).await?;
        }
        if requests.is_empty() { Ok(()) } else { self.node.send(ShardInput::Requests { conn, requests }).await }
    }

    fn call_admin(&mut self, id: u64, AdminRequest { method, path, query, body, authorization }: AdminRequest) {
        let request = HttpRequest {
            scheme: if self.info.tls { Scheme::Https } else { Scheme::Http },
            method: match method {
                AdminMethod::Get => Method::Get,
                AdminMethod::Put => Method::Put,
                AdminMethod::Post => Method::Post,
                AdminMethod::Delete => Method::Delete,
            },
            path,
            query,
            peer: self.info.peer.clone(),
            host: None,
            authorization,
            original_principal: None,
            tls_common_name: self.info.tls_common_name.clone(),
            body,
        };
        let node = self.node.clone();
        self.calls.push(Box::pin(async move {
            let (reply, response) = oneshot::channel();
            // If the node is gone, so is `reply`.
            let _ = node.send(ShardInput::Http { request, reply }).await;
            let reply = match response.await {
                Ok(response) => AdminReply { status: response.status, body: response.body.whole().to_vec().into() },
                Err(_) => AdminReply { status: 503, body: Bytes::new() },
            };
            (id, Completion::Admin(reply))
        }));
    }
}
