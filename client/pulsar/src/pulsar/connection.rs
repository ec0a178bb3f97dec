//! One connection to a node. A task reads and writes the socket, and routes responses, receipts and messages.
//!
//! Sending never waits: callers bound what they have in flight.

use crate::Position;
use crate::error::Error;
use crate::inbox::{Delivery, Inbox};
use crate::task::lock;
use bytes::{Buf, Bytes, BytesMut};
use client::access::{Caller, ServiceUrl};
use client::stream::Stream;
use futures_util::future::BoxFuture;
use std::collections::{BTreeMap, VecDeque};
use std::io::IoSlice;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::{Notify, oneshot};
use tokio::time::timeout;
use wire::frame::{FrameLimits, FrameSplitter, decode_command, encode_command};
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    AuthData, BaseCommand, CommandAuthResponse, CommandCloseConsumer, CommandCloseProducer, CommandConnect,
    CommandPing, FeatureFlags,
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const KEEP_ALIVE: Duration = Duration::from_secs(10);
const PROTOCOL_VERSION: i32 = 21;
/// Above the largest `max_message_size` of a server.
const MESSAGE_BYTES_MAX: u32 = 12 << 20;
/// The request ID under which the response to the handshake is routed.
const HANDSHAKE: u64 = 0;

type Reply<T> = oneshot::Sender<Result<T, Error>>;

/// Opens the socket to a node.
pub type Dialer = Arc<dyn Fn(ServiceUrl) -> BoxFuture<'static, std::io::Result<Stream>> + Send + Sync>;

/// Dropping it closes the socket once the queued frames are written.
pub(crate) struct Connection {
    shared: Arc<Shared>,
    last_id: AtomicU64,
    pub message_bytes_max: usize,
}

struct Shared {
    routes: Mutex<Routes>,
    has_frames: Notify,
    silent_intervals: AtomicU32,
    /// Its credentials may be replaced before they expire.
    caller: Arc<Mutex<Caller>>,
}

#[derive(Default)]
struct Routes {
    frames: VecDeque<Bytes>,
    is_closing: bool,
    error: Option<Error>,
    requests: BTreeMap<u64, Reply<Command>>,
    producers: BTreeMap<u64, Result<BTreeMap<u64, Reply<Position>>, Error>>,
    consumers: BTreeMap<u64, (usize, Arc<Inbox>)>,
}

impl Connection {
    /// With `behind`, `url` is a proxy for that node.
    pub(crate) async fn open(
        url: &ServiceUrl,
        behind: Option<String>,
        shared_caller: &Arc<Mutex<Caller>>,
        dialer: Option<&Dialer>,
    ) -> Result<Self, Error> {
        let (caller, authority) = (lock(shared_caller).clone(), url.authority());
        let stream = match dialer {
            Some(dial) => timeout(CONNECT_TIMEOUT, dial(url.clone())).await,
            None => timeout(CONNECT_TIMEOUT, Box::pin(Stream::connect(&authority, url.security, &caller))).await,
        };
        let stream =
            stream.unwrap_or_else(|late| Err(late.into())).map_err(|error| format!("cannot reach {url}: {error}"))?;
        let shared = Arc::new(Shared {
            routes: Mutex::default(),
            has_frames: Notify::new(),
            silent_intervals: AtomicU32::new(0),
            caller: Arc::clone(shared_caller),
        });
        let mut connection =
            Self { shared: Arc::clone(&shared), last_id: AtomicU64::new(HANDSHAKE), message_bytes_max: 0 };
        // The task outlives the handle for as long as it has frames to write.
        tokio::runtime::Handle::current().spawn(async move { shared.run(stream, &authority).await });
        let AuthData { auth_method_name, auth_data } = credentials(&caller)?;
        let connect = CommandConnect {
            client_version: format!("Meridian-Worker-v{}", env!("CARGO_PKG_VERSION")),
            auth_method_name,
            auth_data,
            proxy_to_broker_url: behind,
            protocol_version: Some(PROTOCOL_VERSION),
            feature_flags: Some(FeatureFlags { supports_auth_refresh: Some(true), ..FeatureFlags::default() }),
            ..CommandConnect::default()
        };
        let response = connection.request(HANDSHAKE, &connect.into(), CONNECT_TIMEOUT).await?;
        let Command::Connected(connected) = response else { return Err(Error::unexpected()) };
        connection.message_bytes_max = connected.max_message_size.map_or(5 << 20, |size| size.unsigned_abs() as usize);
        Ok(connection)
    }

    pub(crate) fn is_closed(&self) -> bool {
        lock(&self.shared.routes).error.is_some()
    }

    /// Requests, producers and consumers share one sequence of IDs.
    pub(crate) fn next_id(&self) -> u64 {
        self.last_id.fetch_add(1, Relaxed) + 1
    }

    pub(crate) fn send(&self, command: impl Into<BaseCommand>) {
        self.shared.send([encode_command(&command.into())]);
    }

    pub(crate) async fn call<C: Into<BaseCommand>>(&self, build: impl FnOnce(u64) -> C) -> Result<Command, Error> {
        let id = self.next_id();
        let command = build(id).into();
        self.request(id, &command, REQUEST_TIMEOUT).await
    }

    async fn request(&self, id: u64, command: &BaseCommand, limit: Duration) -> Result<Command, Error> {
        let (reply, response) = oneshot::channel();
        self.shared.if_open(|routes| routes.requests.insert(id, reply))?;
        self.shared.send([encode_command(command)]);
        let Ok(Ok(response)) = timeout(limit, response).await else {
            lock(&self.shared.routes).requests.remove(&id);
            return Err(format!("the server did not respond within {} s", limit.as_secs()).into());
        };
        response
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        lock(&self.shared.routes).is_closing = true;
        self.shared.has_frames.notify_one();
    }
}

/// A producer or consumer on a connection. Dropping it closes that.
pub(crate) struct Handle {
    pub connection: Arc<Connection>,
    pub id: u64,
}

impl Handle {
    pub(crate) fn producer(connection: Arc<Connection>) -> Result<Self, Error> {
        let id = connection.next_id();
        connection.shared.if_open(|routes| routes.producers.insert(id, Ok(BTreeMap::new())))?;
        Ok(Self { connection, id })
    }

    pub(crate) fn consumer(connection: Arc<Connection>, partition: usize, inbox: Arc<Inbox>) -> Result<Self, Error> {
        let id = connection.next_id();
        connection.shared.if_open(|routes| routes.consumers.insert(id, (partition, inbox)))?;
        Ok(Self { connection, id })
    }

    pub(crate) fn can_publish(&self) -> bool {
        matches!(lock(&self.connection.shared.routes).producers.get(&self.id), Some(Ok(_)))
    }

    pub(crate) fn publish(&self, sequence_id: u64, frame: [Bytes; 2], reply: Reply<Position>) {
        match lock(&self.connection.shared.routes).producers.get_mut(&self.id) {
            Some(Ok(pending)) => drop(pending.insert(sequence_id, reply)),
            Some(Err(error)) => return drop(reply.send(Err(error.clone()))),
            None => return,
        }
        self.connection.shared.send(frame);
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        let (connection, request_id) = (&self.connection, self.connection.next_id());
        if lock(&connection.shared.routes).producers.remove(&self.id).is_some() {
            connection.send(CommandCloseProducer {
                producer_id: self.id,
                request_id,
                ..CommandCloseProducer::default()
            });
        } else {
            lock(&connection.shared.routes).consumers.remove(&self.id);
            connection.send(CommandCloseConsumer {
                consumer_id: self.id,
                request_id,
                ..CommandCloseConsumer::default()
            });
        }
    }
}

impl Shared {
    fn if_open<T>(&self, change: impl FnOnce(&mut Routes) -> T) -> Result<T, Error> {
        let mut routes = lock(&self.routes);
        routes.error.clone().map_or_else(|| Ok(change(&mut routes)), Err)
    }

    fn send(&self, parts: impl IntoIterator<Item = Bytes>) {
        if self.if_open(|routes| routes.frames.extend(parts.into_iter().filter(|part| !part.is_empty()))).is_ok() {
            self.has_frames.notify_one();
        }
    }

    async fn run(&self, stream: Stream, authority: &str) {
        let (reader, writer) = tokio::io::split(stream);
        let reason = tokio::select! {
            Err(error) = self.read(reader) => error.to_string(),
            Err(error) = self.write(writer) => error.to_string(),
            () = self.keep_alive() => "the server does not respond".to_owned(),
        };
        let error = Error::Failed(format!("the connection to {authority} is lost: {reason}"));
        let mut routes = lock(&self.routes);
        let ids: Vec<_> = routes.producers.keys().chain(routes.consumers.keys()).copied().collect();
        ids.into_iter().for_each(|id| routes.close(id, &error));
        std::mem::take(&mut routes.requests).into_values().for_each(|reply| drop(reply.send(Err(error.clone()))));
        routes.error = Some(error);
    }

    async fn keep_alive(&self) {
        loop {
            tokio::time::sleep(KEEP_ALIVE).await;
            match self.silent_intervals.fetch_add(1, Relaxed) {
                0 => (),
                1 => self.send([encode_command(&CommandPing {}.into())]),
                _ => return,
            }
        }
    }

    async fn write(&self, mut writer: WriteHalf<Stream>) -> std::io::Result<()> {
        loop {
            self.has_frames.notified().await;
            let is_closing = lock(&self.routes).is_closing;
            let mut frames = std::mem::take(&mut lock(&self.routes).frames);
            while !frames.is_empty() {
                let slices: Vec<_> = frames.iter().take(64).map(|frame| IoSlice::new(frame)).collect();
                let mut written = writer.write_vectored(&slices).await?;
                while let Some(done) = frames.pop_front_if(|frame| frame.len() <= written) {
                    written -= done.len();
                }
                if let Some(partial) = frames.front_mut() {
                    partial.advance(written);
                }
            }
            writer.flush().await?;
            if is_closing {
                // Reading goes on until the server closes: unread data would reset the connection, and drop the last frames.
                return writer.shutdown().await;
            }
        }
    }

    async fn read(&self, mut reader: ReadHalf<Stream>) -> Result<(), Error> {
        let (mut buffer, mut last_read) = (BytesMut::new(), 0);
        let mut splitter = FrameSplitter::new(FrameLimits::connected(MESSAGE_BYTES_MAX));
        loop {
            if buffer.capacity() - buffer.len() < 1024 {
                buffer.reserve((4 * last_read).clamp(2048, 1 << 20));
            }
            last_read = reader.read_buf(&mut buffer).await.map_err(Error::failed)?;
            if last_read == 0 {
                return Err(Error::failed("the server closed it"));
            }
            self.silent_intervals.store(0, Relaxed);
            while let Some(frame) = splitter.next(&mut buffer).map_err(Error::failed)? {
                match decode_command(&frame.command).map_err(Error::failed)?.command {
                    Some(Command::Ping(_)) => self.send([encode_command(&wire::commands::pong())]),
                    Some(Command::AuthChallenge(_)) => {
                        let response = Some(credentials(&lock(&self.caller))?);
                        self.send([encode_command(&CommandAuthResponse { response, ..Default::default() }.into())]);
                    }
                    Some(command) => lock(&self.routes).route(command, frame.payload.unwrap_or_default()),
                    None => (),
                }
            }
        }
    }
}

impl Routes {
    fn route(&mut self, command: Command, body: Bytes) {
        let closed = || Error::failed("a topic was moved, unloaded, reset or deleted");
        match command {
            Command::Message(command) => {
                if let Some((partition, inbox)) = self.consumers.get(&command.consumer_id) {
                    inbox.push(Delivery { partition: *partition, command, body });
                }
            }
            Command::SendReceipt(receipt) => {
                if let Some(Ok(pending)) = self.producers.get_mut(&receipt.producer_id)
                    && let Some(reply) = pending.remove(&receipt.sequence_id)
                {
                    let id = receipt.message_id.unwrap_or_default();
                    drop(reply.send(Ok((id.ledger_id, id.entry_id))));
                }
            }
            Command::SendError(error) => self.close(error.producer_id, &Error::refused(error.error, error.message)),
            Command::CloseProducer(close) => self.close(close.producer_id, &closed()),
            Command::CloseConsumer(close) => self.close(close.consumer_id, &closed()),
            Command::TopicMigrated(to) => {
                self.close(to.resource_id, &Error::failed("the namespace of a topic has another primary region"));
            }
            response => {
                let Some((id, code, message)) = outcome(&response) else { return };
                if let Some(reply) = self.requests.remove(&id).or_else(|| self.requests.remove(&HANDSHAKE)) {
                    let error = code.map(|code| Error::refused(code, message.to_owned()));
                    drop(reply.send(error.map_or(Ok(response), Err)));
                }
            }
        }
    }

    fn close(&mut self, id: u64, error: &Error) {
        if let Some(producer @ Ok(_)) = self.producers.get_mut(&id) {
            let pending = std::mem::replace(producer, Err(error.clone())).unwrap_or_default();
            pending.into_values().for_each(|reply| drop(reply.send(Err(error.clone()))));
        }
        if let Some((_, inbox)) = self.consumers.get(&id) {
            inbox.fail(error.clone());
        }
    }
}

/// The request ID of a response, with its error code and message.
fn outcome(response: &Command) -> Option<(u64, Option<i32>, &str)> {
    Some(match response {
        Command::Connected(_) => (HANDSHAKE, None, ""),
        Command::Success(r) => (r.request_id, None, ""),
        Command::ProducerSuccess(r) => (r.request_id, None, ""),
        Command::GetTopicsOfNamespaceResponse(r) => (r.request_id, None, ""),
        Command::GetLastMessageIdResponse(r) => (r.request_id, None, ""),
        Command::ConsumerStatsResponse(r) => (r.request_id, r.error_code, r.error_message()),
        Command::Error(r) => (r.request_id, Some(r.error), &r.message),
        Command::GetSchemaResponse(r) => (r.request_id, r.error_code, r.error_message()),
        Command::LookupTopicResponse(r) => (r.request_id, r.error, r.message()),
        Command::PartitionMetadataResponse(r) => (r.request_id, r.error, r.message()),
        Command::AckResponse(r) => (r.request_id?, r.error, r.message()),
        Command::NewTxnResponse(r) => (r.request_id, r.error, r.message()),
        Command::AddPartitionToTxnResponse(r) => (r.request_id, r.error, r.message()),
        Command::AddSubscriptionToTxnResponse(r) => (r.request_id, r.error, r.message()),
        Command::EndTxnResponse(r) => (r.request_id, r.error, r.message()),
        _ => return None,
    })
}

fn credentials(caller: &Caller) -> Result<AuthData, Error> {
    let (method, data) = (caller.auth.method(), caller.auth.data()?);
    Ok(AuthData { auth_method_name: method.map(str::to_owned), auth_data: method.map(|_| data.into()) })
}
