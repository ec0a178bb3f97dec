//! One connection to a node, which any number of requests, producers and consumers share.
//!
//! Sending never waits: callers bound what they have in flight.

use super::Position;
use super::routes::{HANDSHAKE, Reply, Routes};
use super::settings::{Mode, Settings, choose_url};
use super::socket::Socket;
use super::upgrade;
use crate::access::{Caller, ServiceUrl};
use crate::error::ClientError;
use crate::stream::{self, Stream};
use crate::task::lock;
use bytes::Bytes;
use futures_util::FutureExt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, MutexGuard};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::AbortHandle;
use tokio::time::timeout;
use wire::pulsar::base_command::Command;
use wire::pulsar::{AuthData, BaseCommand, CommandCloseConsumer, CommandCloseProducer, CommandConnect, FeatureFlags};

/// Unless the caller sets another timeout.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const PROTOCOL_VERSION: i32 = 21;

/// A connected and authenticated socket. Dropping it closes the socket.
pub struct Connection {
    socket: Arc<Socket>,
    task: AbortHandle,
    last_id: AtomicU64,
    timeout: Option<Duration>,
    /// The node behind the address, if that is a proxy.
    pub(super) behind: Option<String>,
    /// The server is a Meridian node, and not a broker or proxy of Apache Pulsar.
    pub(super) is_meridian: bool,
    /// The largest message that the server accepts.
    pub(super) message_bytes_max: usize,
}

impl Connection {
    /// `limit` covers connecting and the handshake together; in a worker, it applies to each. A server that accepts no
    /// connection within a shorter `connect_limit` counts as unreachable.
    pub(super) async fn open(
        url: &ServiceUrl,
        behind: Option<String>,
        settings: &Arc<Settings>,
        limit: Duration,
        connect_limit: Duration,
    ) -> Result<Self, ClientError> {
        let caller = lock(&settings.caller).clone();
        let is_worker = settings.mode == Mode::Worker;
        let started = tokio::time::Instant::now();
        let stream = match &settings.dialer {
            Some(dial) => timeout(connect_limit, dial(url.clone())).await,
            None => timeout(connect_limit, Box::pin(connect(url, &caller))).await,
        };
        let stream = match stream {
            Ok(stream) => stream,
            Err(elapsed) if is_worker || connect_limit < limit => Err(elapsed.into()),
            Err(_) => return Err(ClientError::Timeout(limit.as_secs())),
        };
        let stream = stream.map_err(|error| match error.kind() {
            std::io::ErrorKind::InvalidInput => ClientError::Config(error.to_string()),
            _ => ClientError::Unreachable { url: url.to_string(), reason: error.to_string() },
        })?;
        let AuthData { auth_method_name, auth_data } = settings.credentials()?;
        let connect = CommandConnect {
            client_version: settings.client_version(),
            auth_method_name,
            auth_data,
            proxy_to_broker_url: behind.clone(),
            protocol_version: Some(PROTOCOL_VERSION),
            feature_flags: Some(FeatureFlags { supports_auth_refresh: Some(is_worker), ..FeatureFlags::default() }),
            ..CommandConnect::default()
        };
        let (socket, task) = Socket::spawn(stream, url.clone(), Arc::clone(settings));
        let last_id = AtomicU64::new(HANDSHAKE);
        let mut connection =
            Self { socket, task, last_id, timeout: caller.timeout, behind, is_meridian: false, message_bytes_max: 0 };
        let left = if is_worker { limit } else { limit.saturating_sub(started.elapsed()) };
        let response = match connection.request(HANDSHAKE, connect, left).await {
            Err(ClientError::Timeout(_)) => return Err(ClientError::Timeout(limit.as_secs())),
            response => response?,
        };
        let Command::Connected(connected) = response else { return Err(ClientError::unexpected()) };
        connection.is_meridian = connected.server_version.contains("Meridian");
        connection.message_bytes_max =
            connected.max_message_size.and_then(|size| size.try_into().ok()).unwrap_or(5 << 20);
        Ok(connection)
    }

    pub fn url(&self) -> &ServiceUrl {
        &self.socket.url
    }

    /// The response timeout.
    pub fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(REQUEST_TIMEOUT)
    }

    /// Waits for `work` until the response timeout has passed `since` that time.
    pub async fn with_timeout<T>(
        &self,
        since: std::time::Instant,
        work: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let limit = self.timeout();
        tokio::time::timeout_at((since + limit).into(), work)
            .await
            .map_err(|_| ClientError::Timeout(limit.as_secs()))?
    }

    /// Writes what is queued now, instead of leaving it to the socket's task. Cancel-safe.
    pub async fn flush(&self) -> Result<(), ClientError> {
        if let Some(done) = self.socket.flush().now_or_never() {
            return done;
        }
        // The socket's task writes the rest if this call is cancelled.
        self.wake_writer();
        let Some(limit) = self.timeout else { return self.socket.flush().await };
        timeout(limit, self.socket.flush()).await.map_err(|_| ClientError::WriteTimeout(limit.as_secs()))?
    }

    pub(super) fn wake_writer(&self) {
        self.socket.wake_writer();
    }

    pub(super) fn routes(&self) -> MutexGuard<'_, Routes> {
        lock(&self.socket.routes)
    }

    pub(super) fn is_open(&self) -> bool {
        self.routes().check_open().is_ok()
    }

    /// The region to which the server has sent a producer or consumer.
    pub(super) fn redirect(&self) -> Option<ServiceUrl> {
        let to = self.routes().redirect()?;
        choose_url(self.url(), to.broker_service_url_tls.as_deref(), to.broker_service_url.as_deref()).ok()
    }

    /// Closes the socket without writing what is queued.
    pub(super) fn abort(&self) {
        self.routes().fail(ClientError::Closed);
        self.task.abort();
    }

    /// Requests, producers and consumers share one sequence of IDs.
    pub(super) fn next_id(&self) -> u64 {
        self.last_id.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub(super) fn send(&self, command: impl Into<BaseCommand>) {
        self.socket.send(command);
    }

    /// Sends the command that `build` makes of a request ID, and waits for the response.
    pub(super) async fn call<C: Into<BaseCommand>>(
        &self,
        build: impl FnOnce(u64) -> C,
    ) -> Result<Command, ClientError> {
        let id = self.next_id();
        self.request(id, build(id), self.timeout()).await
    }

    async fn request(&self, id: u64, command: impl Into<BaseCommand>, limit: Duration) -> Result<Command, ClientError> {
        let (reply, response) = oneshot::channel();
        self.routes().add_request(id, reply)?;
        self.send(command);
        let Ok(Ok(response)) = timeout(limit, response).await else {
            self.routes().remove(id);
            return Err(ClientError::Timeout(limit.as_secs()));
        };
        response
    }
}

async fn connect(url: &ServiceUrl, caller: &Caller) -> std::io::Result<Stream> {
    let authority = url.authority();
    let mut stream = stream::connect(&authority, url.security, caller).await?;
    if url.is_admin_port {
        upgrade::request(&mut stream, &authority).await?;
    }
    Ok(stream)
}

impl std::fmt::Debug for Connection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Connection({})", self.url())
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        match self.socket.settings.mode {
            Mode::Tool => self.abort(),
            Mode::Worker => self.socket.shut_down(),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum HandleKind {
    Producer,
    Consumer,
}

/// A producer or consumer on a connection. Dropping it closes that.
#[derive(Debug)]
pub(super) struct Handle {
    pub connection: Arc<Connection>,
    pub id: u64,
    kind: HandleKind,
}

impl Handle {
    /// Creates it with the command that `build` makes of its ID and a request ID. Also returns the response.
    pub(super) async fn open<C: Into<BaseCommand>>(
        connection: &Arc<Connection>,
        kind: HandleKind,
        build: impl FnOnce(u64, u64) -> C,
    ) -> Result<(Self, Command), ClientError> {
        let handle = Self { connection: Arc::clone(connection), id: connection.next_id(), kind };
        connection.routes().add_handle(handle.id);
        let response = Box::pin(connection.call(|request_id| build(handle.id, request_id))).await;
        if matches!(response, Err(ClientError::Refused(..))) {
            // There is nothing to close.
            connection.routes().remove(handle.id);
        }
        Ok((handle, response?))
    }

    pub(super) fn is_open(&self) -> bool {
        self.connection.routes().is_open(self.id)
    }

    pub(super) fn queue_entry(&self, sequence_id: u64, frame: [Bytes; 2], reply: Reply<Position>) {
        if self.connection.routes().add_pending(self.id, sequence_id, reply) {
            self.connection.socket.queue_frame(frame);
        }
    }

    /// Waits until the server has closed it.
    pub(super) async fn close(&self) -> Result<(), ClientError> {
        self.connection.routes().remove(self.id);
        self.connection.call(|request_id| self.close_command(request_id)).await.map(drop)
    }

    fn close_command(&self, request_id: u64) -> BaseCommand {
        match self.kind {
            HandleKind::Producer => {
                CommandCloseProducer { producer_id: self.id, request_id, ..Default::default() }.into()
            }
            HandleKind::Consumer => {
                CommandCloseConsumer { consumer_id: self.id, request_id, ..Default::default() }.into()
            }
        }
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if self.connection.routes().remove(self.id) {
            self.connection.send(self.close_command(self.connection.next_id()));
        }
    }
}
