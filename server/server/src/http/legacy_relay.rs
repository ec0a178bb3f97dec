//! Pulsar connections on behalf of one client, to owners of an older version that have no remote sessions.
//!
//! **Invariants**
//! - I1  data received from a node but not consumed by the client is limited to [`WINDOW_BYTES`] plus one frame; then
//!   reading pauses.
//! - I2  a relay closes only after the other node has read all of the client's requests. Until then it is neither aborted
//!   nor closed with unread data, which would make the kernel discard data in flight.
//!
//! **Out of scope**  Protocol translation (`http_protocol::Relay`).

use super::sessions::enable_keepalive;
use crate::task;
use api::remote::SessionEnd;
use bytes::{Bytes, BytesMut};
use http_protocol::Relay;
use node::tasks::http::RelayCommand;
use node::tasks::{Inbox, InboxItem};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;
use wire::frame::{FrameLimits, FrameSplitter, RawFrame, decode_command};

/// Requests that may be queued for another node.
const QUEUED_REQUESTS_MAX: usize = 64;
const WINDOW_BYTES: u64 = 1 << 20;
/// Socket read size.
const READ_BYTES: usize = 64 * 1024;
const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);
/// Pings check the other node and prove this one alive: while a slow client blocks reading, the other node's own pings would go
/// unanswered for too long.
const PING_INTERVAL: Duration = Duration::from_secs(15);
/// The node is lost after this many ping intervals without data while reading was enabled.
const MISSED_PINGS_MAX: u32 = 4;

/// One client's connections to older nodes; dropping it aborts them.
#[derive(Debug)]
pub(super) struct LegacyRelays {
    inbox: Arc<Inbox>,
    /// Nodes of one region have the same settings.
    limits: FrameLimits,
    senders: BTreeMap<usize, mpsc::Sender<RelayCommand>>,
    tasks: JoinSet<()>,
}

impl LegacyRelays {
    pub(super) fn new(inbox: Arc<Inbox>, limits: FrameLimits) -> Self {
        Self { inbox, limits, senders: BTreeMap::new(), tasks: JoinSet::new() }
    }

    pub(super) fn connect(&mut self, node: usize, url: String) {
        let (conn, commands) = mpsc::channel(QUEUED_REQUESTS_MAX);
        self.senders.insert(node, conn);
        let inbox = Arc::clone(&self.inbox);
        let splitter = FrameSplitter::new(self.limits);
        task::spawn_in_set(&mut self.tasks, &Handle::current(), "http-relay", async move {
            if let Err(error) = run_relay((node, &url), splitter, &inbox, commands).await {
                let reason = format!("the node at {url}, which serves a part of the topic, is lost: {error}");
                inbox.push(InboxItem::SessionEnded(node, SessionEnd::Other(reason)));
            }
        });
    }

    /// Waits for room for a command. `None` if the relay has ended, in which case it has already reported why.
    pub(super) async fn reserve(&self, node: usize) -> Option<mpsc::Permit<'_, RelayCommand>> {
        self.senders.get(&node)?.reserve().await.ok()
    }

    /// Stops sending and waits until the other nodes have read all requests (I2). Cancel-safe.
    pub(super) async fn finish(&mut self) {
        self.senders.clear();
        while self.tasks.join_next().await.is_some() {}
    }
}

/// One connection to another node.
struct RelayConn<'a> {
    node: usize,
    inbox: &'a Inbox,
    relay: Relay,
    /// Frames to write to the other node.
    out: Vec<Bytes>,
    /// Bytes delivered to the inbox that the client has not consumed.
    unconsumed_bytes: u64,
    /// The client has disconnected: its requests are still sent, and events are discarded.
    is_draining: bool,
}

impl RelayConn<'_> {
    fn handle_frame(&mut self, frame: RawFrame) -> io::Result<()> {
        let Some(command) = decode_command(&frame.command).map_err(io::Error::other)?.command else { return Ok(()) };
        let event = self.relay.handle_command(command, frame.payload, &mut self.out);
        if let Some(event) = event.filter(|_| !self.is_draining) {
            self.unconsumed_bytes += event.bytes();
            self.inbox.push(InboxItem::Event(self.node, event));
        }
        Ok(())
    }

    fn handle_command(&mut self, commands: Option<RelayCommand>) {
        match commands {
            Some(RelayCommand::Request(request)) => self.relay.encode_request(request, &mut self.out),
            Some(RelayCommand::Consumed(bytes)) => self.unconsumed_bytes = self.unconsumed_bytes.saturating_sub(bytes),
            None => self.is_draining = true,
        }
    }

    fn may_read(&self) -> bool {
        self.is_draining || self.unconsumed_bytes < WINDOW_BYTES // I1
    }
}

async fn run_relay(
    (node, url): (usize, &str),
    mut splitter: FrameSplitter,
    inbox: &Inbox,
    mut commands: mpsc::Receiver<RelayCommand>,
) -> io::Result<()> {
    let address = url.strip_prefix("pulsar://").unwrap_or(url).trim_end_matches('/');
    let mut stream = timeout(CONNECT_TIME_MAX, TcpStream::connect(address)).await??;
    stream.set_nodelay(true)?;
    enable_keepalive(&stream)?;
    let (mut reader, mut writer) = stream.split();
    let mut conn =
        RelayConn { node, inbox, relay: Relay::default(), out: Vec::new(), unconsumed_bytes: 0, is_draining: false };
    let mut buffer = BytesMut::new();
    let mut has_ended = false;
    let mut ticks = tokio::time::interval(PING_INTERVAL);
    let mut missed_pings = 0;
    loop {
        while let Some(frame) = splitter.next(&mut buffer).map_err(io::Error::other)? {
            conn.handle_frame(frame)?;
        }
        for piece in conn.out.drain(..).filter(|_| !has_ended) {
            writer.write_all(&piece).await?;
        }
        if conn.is_draining && conn.relay.is_done() && !has_ended {
            writer.shutdown().await?; // I2
            has_ended = true;
        }
        buffer.reserve(READ_BYTES);
        tokio::select! {
            commands = commands.recv(), if !conn.is_draining => conn.handle_command(commands),
            read = reader.read_buf(&mut buffer), if conn.may_read() => match read? {
                0 if has_ended => return Ok(()),
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                _ => missed_pings = 0,
            },
            _ = ticks.tick() => {
                missed_pings = if conn.may_read() { missed_pings + 1 } else { 0 };
                if missed_pings > MISSED_PINGS_MAX {
                    return Err(io::Error::new(io::ErrorKind::TimedOut, "no data received for a minute"));
                }
                conn.relay.ping(&mut conn.out);
            }
        }
    }
}
