//! A Pulsar client connection: handshake, requests and responses, and server-initiated commands.
//!
//! **Invariants**
//! - I1  [`Connection::next`] is cancel-safe: only whole frames leave the buffer.
//! - I2  pings are answered on every read path.

use crate::access::{Caller, Credentials, Security, ServiceUrl};
use crate::error::ClientError;
use crate::stream::Stream;
use bytes::{Buf, Bytes, BytesMut};
use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use wire::commands;
use wire::frame::{FrameError, FrameLimits, FrameSplitter, RawFrame, decode_command, encode_command};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_lookup_topic_response::LookupType;
use wire::pulsar::command_partitioned_topic_metadata_response::LookupType as MetadataOutcome;
use wire::pulsar::{
    AuthData, BaseCommand, CommandAuthResponse, CommandConnect, CommandLookupTopic, CommandLookupTopicResponse,
    CommandProducer, FeatureFlags, MessageIdData, ServerError,
};

/// Default timeout for a response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const PROTOCOL_VERSION: i32 = 20;
/// Most redirects that a lookup follows.
pub(super) const REDIRECTS_MAX: usize = 5;
/// Minimum socket read buffer, in bytes.
const READ_BYTES: usize = 256 * 1024;

/// The start of an HTTP response, read as a frame size.
const HTTP_AS_SIZE: u32 = u32::from_be_bytes(*b"HTTP");

/// With several servers, the connect timeout before the next one is tried.
pub(super) const FAILOVER_TIMEOUT: Duration = Duration::from_secs(3);

/// A command from the server.
#[derive(Debug)]
pub enum Incoming {
    Receipt {
        producer_id: u64,
        sequence_id: u64,
        id: Option<MessageIdData>,
    },
    SendError {
        producer_id: u64,
        sequence_id: u64,
        code: String,
        message: String,
    },
    Message {
        consumer_id: u64,
        id: MessageIdData,
        redeliveries: u32,
        ack_set: Vec<i64>,
        body: Bytes,
    },
    /// The server closed the producer or consumer with this id.
    Closed(u64),
    /// Any other command, including responses.
    Other(Command),
}

/// A connected and authenticated socket.
#[derive(Debug)]
pub struct Connection {
    stream: Stream,
    buffer: BytesMut,
    splitter: FrameSplitter,
    buffered: VecDeque<Incoming>,
    last_request: u64,
    pub(super) url: ServiceUrl,
    auth: Credentials,
    timeout: Option<Duration>,
    /// The largest message that the server accepts.
    pub(super) message_bytes_max: u32,
    /// Whether messages that arrive before a response are dropped instead of buffered.
    pub(super) drops_messages: bool,
    /// The region to which the server has redirected a producer or consumer.
    pub(super) migrated_to: Option<ServiceUrl>,
}

impl Connection {
    /// Connects to the first server that accepts the connection.
    ///
    /// # Errors
    /// The [`ClientError`] of the last server tried.
    pub async fn open(url: &ServiceUrl, caller: &Caller) -> Result<Self, ClientError> {
        let limit = if url.has_several() { FAILOVER_TIMEOUT } else { caller.timeout.unwrap_or(REQUEST_TIMEOUT) };
        let mut last = timed_out(limit);
        for server in url.each() {
            match tokio::time::timeout(limit, Self::open_one(&server, caller)).await {
                Ok(Ok(connection)) => return Ok(connection),
                // The other servers would fail the same way.
                Ok(Err(error @ (ClientError::Refused { .. } | ClientError::Config(_)))) => return Err(error),
                Ok(Err(error)) => last = error,
                Err(_) => last = timed_out(limit),
            }
        }
        Err(last)
    }

    async fn open_one(url: &ServiceUrl, caller: &Caller) -> Result<Self, ClientError> {
        let connect_error = |source: io::Error| match source.kind() {
            io::ErrorKind::InvalidInput => ClientError::Config(source.to_string()),
            _ => ClientError::Unreachable { url: url.to_string(), source },
        };
        let stream = Stream::connect(&url.authority(), url.security, caller).await.map_err(connect_error)?;
        let auth = caller.auth.clone();
        let auth_data = auth.data().map_err(ClientError::Config)?;
        let mut connection = Self {
            stream,
            buffer: BytesMut::with_capacity(READ_BYTES),
            splitter: FrameSplitter::new(FrameLimits::HANDSHAKE),
            buffered: VecDeque::new(),
            last_request: 0,
            url: url.clone(),
            auth,
            timeout: caller.timeout,
            message_bytes_max: 5 << 20,
            drops_messages: false,
            migrated_to: None,
        };
        let connect = CommandConnect {
            client_version: client_version(),
            auth_method_name: caller.auth.method().map(str::to_owned),
            auth_data: caller.auth.method().map(|_| Bytes::from(auth_data)),
            protocol_version: Some(PROTOCOL_VERSION),
            feature_flags: Some(FeatureFlags::default()),
            ..CommandConnect::default()
        };
        connection.send(&connect.into()).await?;
        let wait = async {
            loop {
                match connection.read_one().await? {
                    Incoming::Other(Command::Connected(connected)) => {
                        return Ok::<_, ClientError>(connected.max_message_size);
                    }
                    Incoming::Other(Command::Error(error)) => return Err(server_error(error.error, error.message)),
                    _ => (),
                }
            }
        };
        let size = wait.await.map_err(|error| match error {
            ClientError::Frame(FrameError::FrameTooLarge { size: HTTP_AS_SIZE, .. }) => {
                ClientError::Misbehaved(format!("{url} is an HTTP port: use the server's Pulsar port, by default 6650"))
            }
            other => other,
        })?;
        if let Some(size) = size.and_then(|size| u32::try_from(size).ok()) {
            connection.message_bytes_max = size;
        }
        connection.splitter.set_limits(FrameLimits::connected(connection.message_bytes_max));
        Ok(connection)
    }

    /// Connects to the server that owns `topic`, asking `url` first.
    ///
    /// # Errors
    /// [`ClientError`] of any kind.
    pub async fn open_for_topic(url: &ServiceUrl, caller: &Caller, topic: &str) -> Result<Self, ClientError> {
        let mut connection = Self::open(url, caller).await?;
        let mut authoritative = false;
        for _ in 0..REDIRECTS_MAX {
            let response = connection.look_up(topic, authoritative).await?;
            let owner = connection.owner(&response)?;
            if owner != connection.url {
                connection = Self::open(&owner, caller).await?;
            }
            if response.response == Some(LookupType::Connect as i32) {
                return Ok(connection);
            }
            authoritative = response.authoritative.unwrap_or(true);
        }
        Err(too_many_redirects(topic))
    }

    /// Looks up `topic` on this server, without following redirects.
    ///
    /// # Errors
    /// [`ClientError::Refused`] if the lookup fails.
    pub async fn server_of(&mut self, topic: &str) -> Result<ServiceUrl, ClientError> {
        let response = self.look_up(topic, false).await?;
        self.owner(&response)
    }

    /// The server in a lookup response.
    pub(super) fn owner(&self, response: &CommandLookupTopicResponse) -> Result<ServiceUrl, ClientError> {
        if response.proxy_through_service_url == Some(true) {
            return Ok(self.url.clone());
        }
        self.choose_url(response.broker_service_url_tls.as_deref(), response.broker_service_url.as_deref())
    }

    /// Never downgrades from TLS to plaintext, which would expose the token.
    fn choose_url(&self, with_tls: Option<&str>, plaintext: Option<&str>) -> Result<ServiceUrl, ClientError> {
        match (self.url.security, with_tls.filter(|url| !url.is_empty()), plaintext.filter(|url| !url.is_empty())) {
            (Security::Tls, Some(url), _)
            | (Security::Plaintext, _, Some(url))
            | (Security::Plaintext, Some(url), None) => ServiceUrl::parse(url),
            (Security::Tls, None, Some(url)) if url.starts_with("pulsar+ssl://") => ServiceUrl::parse(url),
            (Security::Tls, None, Some(url)) => {
                let reason = format!(
                    "the topic's server has no TLS port, only {url}: connect to that if plaintext is acceptable"
                );
                Err(ClientError::Config(reason))
            }
            (_, None, None) => Ok(self.url.clone()),
        }
    }

    async fn look_up(&mut self, topic: &str, authoritative: bool) -> Result<CommandLookupTopicResponse, ClientError> {
        let request_id = self.next_request();
        match self.call(&lookup_command(topic, authoritative, request_id), request_id).await? {
            Command::LookupTopicResponse(response) => Ok(response),
            _ => Err(unexpected("a lookup")),
        }
    }

    /// Allocates a request id.
    pub fn next_request(&mut self) -> u64 {
        self.last_request += 1;
        self.last_request
    }

    /// Sends a command and waits for its response; other commands are buffered for [`Self::next`].
    ///
    /// # Errors
    /// [`ClientError::Refused`] if the response is an error.
    pub async fn call(&mut self, request: &BaseCommand, request_id: u64) -> Result<Command, ClientError> {
        self.send(request).await?;
        self.response(request_id).await
    }

    /// Waits for the response to a request that was sent earlier.
    pub(super) async fn response(&mut self, request_id: u64) -> Result<Command, ClientError> {
        let is_response = |command: &Command| request_id_of(command) == Some(request_id);
        let index = self.buffered.iter().position(|kept| matches!(kept, Incoming::Other(kept) if is_response(kept)));
        if let Some(Incoming::Other(response)) = index.and_then(|index| self.buffered.remove(index)) {
            return outcome(response);
        }
        let limit = self.timeout();
        let wait = async {
            loop {
                match self.read_one().await? {
                    Incoming::Other(response) if is_response(&response) => return outcome(response),
                    Incoming::Message { .. } if self.drops_messages => (),
                    other => self.buffered.push_back(other),
                }
            }
        };
        tokio::time::timeout(limit, wait).await.map_err(|_| timed_out(limit))?
    }

    pub async fn send(&mut self, command: &BaseCommand) -> Result<(), ClientError> {
        self.send_bytes(&encode_command(command)).await
    }

    /// Writes encoded frames.
    pub async fn send_bytes(&mut self, bytes: &[u8]) -> Result<(), ClientError> {
        self.write(bytes).await
    }

    /// Writes the two parts of a frame without copying them together.
    pub async fn send_parts(&mut self, head: &[u8], body: &Bytes) -> Result<(), ClientError> {
        self.write(Buf::chain(head, body.clone())).await
    }

    async fn write(&mut self, mut frames: impl Buf) -> Result<(), ClientError> {
        let write = async {
            self.stream.write_all_buf(&mut frames).await?;
            Ok(self.stream.flush().await?)
        };
        let Some(limit) = self.timeout else { return write.await };
        tokio::time::timeout(limit, write).await.map_err(|_| ClientError::WriteTimeout(limit.as_secs()))?
    }

    /// The response timeout.
    pub fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(REQUEST_TIMEOUT)
    }

    /// Creates a producer and returns its name and the server's last sequence id for it, or −1.
    ///
    /// # Errors
    /// [`ClientError::Refused`] if the server rejects it.
    pub async fn create_producer(
        &mut self,
        producer_id: u64,
        topic: &str,
        name: Option<&str>,
    ) -> Result<(String, i64), ClientError> {
        let request_id = self.next_request();
        let command = producer_command(producer_id, request_id, topic, name);
        match self.call(&command, request_id).await? {
            Command::ProducerSuccess(created) => Ok((created.producer_name, created.last_sequence_id.unwrap_or(-1))),
            _ => Err(unexpected("a producer")),
        }
    }

    /// The next command from the server. Cancel-safe (I1).
    ///
    /// # Errors
    /// [`ClientError::Closed`] or an I/O error if the connection is closed.
    pub async fn next(&mut self) -> Result<Incoming, ClientError> {
        match self.buffered.pop_front() {
            Some(kept) => Ok(kept),
            None => self.read_one().await,
        }
    }

    /// Like [`Self::next`], with the response timeout counted from `since`.
    ///
    /// # Errors
    /// Also [`ClientError::Timeout`].
    pub async fn next_with_timeout(&mut self, since: Instant) -> Result<Incoming, ClientError> {
        let limit = self.timeout();
        tokio::time::timeout_at((since + limit).into(), self.next()).await.map_err(|_| timed_out(limit))?
    }

    async fn read_one(&mut self) -> Result<Incoming, ClientError> {
        loop {
            match self.splitter.next(&mut self.buffer)? {
                Some(frame) => {
                    if let Some(incoming) = self.handle_frame(frame).await? {
                        return Ok(incoming);
                    }
                }
                None => {
                    self.buffer.reserve(READ_BYTES);
                    if self.stream.read_buf(&mut self.buffer).await? == 0 {
                        return Err(ClientError::Closed);
                    }
                }
            }
        }
    }

    /// Responds to an auth challenge. The credentials may have expired, so the token file is reread.
    async fn reauthenticate(&mut self) -> Result<(), ClientError> {
        let auth_data = self.auth.data().map_err(ClientError::Config)?;
        let method = self.auth.method().map(str::to_owned);
        let response = CommandAuthResponse {
            client_version: Some(client_version()),
            response: Some(AuthData { auth_method_name: method, auth_data: Some(Bytes::from(auth_data)) }),
            protocol_version: Some(PROTOCOL_VERSION),
        };
        self.send(&response.into()).await
    }

    async fn handle_frame(&mut self, frame: RawFrame) -> Result<Option<Incoming>, ClientError> {
        let Some(command) = decode_command(&frame.command)?.command else { return Ok(None) };
        let incoming = match command {
            Command::Ping(_) => {
                // I2. A pong is smaller than any socket buffer, so it is not cut by a dropped future in practice.
                self.send(&commands::pong()).await?;
                return Ok(None);
            }
            Command::Pong(_) => return Ok(None),
            Command::AuthChallenge(_) => {
                self.reauthenticate().await?;
                return Ok(None);
            }
            Command::SendReceipt(receipt) => Incoming::Receipt {
                producer_id: receipt.producer_id,
                sequence_id: receipt.sequence_id,
                id: receipt.message_id,
            },
            Command::SendError(error) => {
                let code = code_name(error.error);
                Incoming::SendError {
                    producer_id: error.producer_id,
                    sequence_id: error.sequence_id,
                    code,
                    message: error.message,
                }
            }
            Command::Message(message) => Incoming::Message {
                consumer_id: message.consumer_id,
                id: message.message_id,
                redeliveries: message.redelivery_count.unwrap_or(0),
                ack_set: message.ack_set,
                body: frame.payload.unwrap_or_default(),
            },
            Command::CloseProducer(close) => Incoming::Closed(close.producer_id),
            Command::CloseConsumer(close) => Incoming::Closed(close.consumer_id),
            Command::TopicMigrated(to) => {
                self.migrated_to =
                    self.choose_url(to.broker_service_url_tls.as_deref(), to.broker_service_url.as_deref()).ok();
                return Ok(None);
            }
            other => Incoming::Other(other),
        };
        Ok(Some(incoming))
    }
}

/// Builds a `CommandProducer`.
pub fn producer_command(producer_id: u64, request_id: u64, topic: &str, name: Option<&str>) -> BaseCommand {
    let producer = CommandProducer {
        topic: topic.to_owned(),
        producer_id,
        request_id,
        producer_name: name.map(str::to_owned),
        user_provided_producer_name: Some(name.is_some()),
        ..CommandProducer::default()
    };
    producer.into()
}

pub(super) fn lookup_command(topic: &str, authoritative: bool, request_id: u64) -> BaseCommand {
    let (topic, authoritative) = (topic.to_owned(), Some(authoritative));
    CommandLookupTopic { topic, request_id, authoritative, ..CommandLookupTopic::default() }.into()
}

fn client_version() -> String {
    format!("Meridian-CLI-v{}", env!("CARGO_PKG_VERSION"))
}

/// The request id of a response.
fn request_id_of(command: &Command) -> Option<u64> {
    match command {
        Command::Success(response) => Some(response.request_id),
        Command::ProducerSuccess(response) => Some(response.request_id),
        Command::LookupTopicResponse(response) => Some(response.request_id),
        Command::PartitionMetadataResponse(response) => Some(response.request_id),
        Command::GetTopicsOfNamespaceResponse(response) => Some(response.request_id),
        Command::GetLastMessageIdResponse(response) => Some(response.request_id),
        Command::Error(response) => Some(response.request_id),
        Command::AckResponse(response) => response.request_id,
        _ => None,
    }
}

/// Turns a response that reports a failure into an error.
fn outcome(response: Command) -> Result<Command, ClientError> {
    let (code, message) = match response {
        Command::Error(error) => (Some(error.error), Some(error.message)),
        Command::LookupTopicResponse(lookup) if lookup.response() == LookupType::Failed => {
            (lookup.error, lookup.message)
        }
        Command::PartitionMetadataResponse(metadata) if metadata.response() == MetadataOutcome::Failed => {
            (metadata.error, metadata.message)
        }
        success => return Ok(success),
    };
    Err(server_error(code.unwrap_or_default(), message.unwrap_or_default()))
}

pub(super) fn too_many_redirects(topic: &str) -> ClientError {
    ClientError::Unsupported(format!("a lookup of {topic} with more than {REDIRECTS_MAX} redirects"))
}

pub fn server_error(code: i32, message: String) -> ClientError {
    ClientError::Refused { code: code_name(code), message }
}

fn code_name(code: i32) -> String {
    ServerError::try_from(code).map_or_else(|_| code.to_string(), |code| format!("{code:?}"))
}

pub(super) fn unexpected(what: &str) -> ClientError {
    ClientError::Refused { code: "UnknownError".to_owned(), message: format!("unexpected response to {what}") }
}

fn timed_out(waited: Duration) -> ClientError {
    ClientError::Timeout(waited.as_secs())
}
