//! The task that reads and writes the socket of a connection, and responds to pings and authentication challenges.

use super::routes::Routes;
use super::settings::{Mode, Settings};
use crate::access::ServiceUrl;
use crate::error::ClientError;
use crate::stream::{Stream, explain};
use crate::task::lock;
use bytes::{Buf, Bytes, BytesMut};
use std::collections::VecDeque;
use std::future::poll_fn;
use std::io::IoSlice;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::Notify;
use tokio::task::AbortHandle;
use wire::frame::{FrameError, FrameLimits, FrameSplitter, decode_command, encode_command};
use wire::pulsar::base_command::Command;
use wire::pulsar::{BaseCommand, CommandAuthResponse, CommandPing};

const KEEP_ALIVE: Duration = Duration::from_secs(10);
/// Above the largest `max_message_size` of Meridian. A tool also accepts what its server announces.
const MESSAGE_BYTES_MAX: u32 = 12 << 20;
/// The start of an HTTP response, read as a frame size.
const HTTP_AS_SIZE: u32 = u32::from_be_bytes(*b"HTTP");
const SLICES_PER_WRITE: usize = 1024;

pub(super) struct Socket {
    pub url: ServiceUrl,
    pub settings: Arc<Settings>,
    pub routes: Mutex<Routes>,
    queued: Mutex<VecDeque<Bytes>>,
    has_queued: Notify,
    /// The task owns it, so that the socket closes when the task ends.
    writer: Weak<tokio::sync::Mutex<Writer>>,
    is_closing: AtomicBool,
    silent_intervals: AtomicU32,
}

struct Writer {
    stream: WriteHalf<Stream>,
    unwritten: VecDeque<Bytes>,
}

impl Socket {
    pub(super) fn spawn(stream: Stream, url: ServiceUrl, settings: Arc<Settings>) -> (Arc<Self>, AbortHandle) {
        let (reader, stream) = tokio::io::split(stream);
        let writer = Arc::new(tokio::sync::Mutex::new(Writer { stream, unwritten: VecDeque::new() }));
        let socket = Arc::new(Self {
            url,
            routes: Mutex::new(Routes::new(settings.mode)),
            settings,
            queued: Mutex::default(),
            has_queued: Notify::new(),
            writer: Arc::downgrade(&writer),
            is_closing: AtomicBool::new(false),
            silent_intervals: AtomicU32::new(0),
        });
        let task = tokio::runtime::Handle::current().spawn(Arc::clone(&socket).run(reader, writer));
        (socket, task.abort_handle())
    }

    pub(super) fn send(&self, command: impl Into<BaseCommand>) {
        self.queue_frame([encode_command(&command.into())]);
        self.wake_writer();
    }

    /// The caller must call [`Self::wake_writer`] or [`Self::flush`] next.
    pub(super) fn queue_frame(&self, parts: impl IntoIterator<Item = Bytes>) {
        if self.writer.strong_count() > 0 {
            lock(&self.queued).extend(parts.into_iter().filter(|part| !part.is_empty()));
        }
    }

    pub(super) fn wake_writer(&self) {
        self.has_queued.notify_one();
    }

    /// Writes the queued frames on the calling task. Cancel-safe: the next call writes the rest.
    pub(super) async fn flush(&self) -> Result<(), ClientError> {
        let Some(writer) = self.writer.upgrade() else { return lock(&self.routes).check_open() };
        let Writer { stream, unwritten } = &mut *writer.lock().await;
        unwritten.append(&mut lock(&self.queued));
        while !unwritten.is_empty() {
            let slices: Vec<_> = unwritten.iter().take(SLICES_PER_WRITE).map(|part| IoSlice::new(part)).collect();
            let mut written = stream.write_vectored(&slices).await?;
            while let Some(done) = unwritten.pop_front_if(|part| part.len() <= written) {
                written -= done.len();
            }
            if let Some(partial) = unwritten.front_mut() {
                partial.advance(written);
            }
        }
        Ok(stream.flush().await?)
    }

    /// Closes the socket once the queued frames are written.
    pub(super) fn shut_down(&self) {
        self.is_closing.store(true, Ordering::Release);
        self.has_queued.notify_one();
    }

    async fn run(self: Arc<Self>, reader: ReadHalf<Stream>, writer: Arc<tokio::sync::Mutex<Writer>>) {
        let is_worker = self.settings.mode == Mode::Worker;
        let mut error = tokio::select! {
            Err(error) = self.read(reader) => error,
            Err(error) = self.write(&writer) => error,
            () = self.keep_alive(), if is_worker => ClientError::failed("the server does not respond"),
        };
        if is_worker {
            error = format!("the connection to {} is lost: {error}", self.url.authority()).into();
        }
        lock(&self.routes).fail(error);
    }

    async fn keep_alive(&self) {
        loop {
            tokio::time::sleep(KEEP_ALIVE).await;
            match self.silent_intervals.fetch_add(1, Ordering::Relaxed) {
                0 => (),
                1 => self.send(CommandPing {}),
                _ => return,
            }
        }
    }

    async fn write(&self, writer: &tokio::sync::Mutex<Writer>) -> Result<(), ClientError> {
        loop {
            self.has_queued.notified().await;
            let is_closing = self.is_closing.load(Ordering::Acquire);
            self.flush().await?;
            if is_closing {
                // Reading goes on until the server closes: unread data would reset the connection, and drop the last frames.
                return Ok(writer.lock().await.stream.shutdown().await?);
            }
        }
    }

    async fn read(&self, mut reader: ReadHalf<Stream>) -> Result<(), ClientError> {
        let mut buffer = BytesMut::new();
        let mut last_read = 0;
        let mut splitter = FrameSplitter::new(FrameLimits::connected(MESSAGE_BYTES_MAX));
        let invalid = |error| match error {
            FrameError::FrameTooLarge { size: HTTP_AS_SIZE, .. } => {
                format!("{} is an HTTP port: use the server's Pulsar port, by default 6650", self.url)
            }
            error => format!("the server sent an invalid Pulsar frame: {error}"),
        };
        loop {
            poll_fn(|cx| lock(&self.routes).poll_may_read(cx)).await;
            // The buffer follows the traffic, so that an idle connection takes little memory.
            if buffer.capacity() - buffer.len() < 1024 {
                buffer.reserve((4 * last_read).clamp(2048, 1 << 20));
            }
            last_read = reader.read_buf(&mut buffer).await.map_err(explain)?;
            if last_read == 0 {
                return Err(ClientError::Closed);
            }
            self.silent_intervals.store(0, Ordering::Relaxed);
            while let Some(frame) = splitter.next(&mut buffer).map_err(invalid)? {
                let Some(command) = decode_command(&frame.command).map_err(invalid)?.command else { continue };
                if let Command::Connected(connected) = &command
                    && self.settings.mode == Mode::Tool
                {
                    let announced = u32::try_from(connected.max_message_size()).unwrap_or(0);
                    splitter.set_limits(FrameLimits::connected(announced.max(MESSAGE_BYTES_MAX)));
                }
                match command {
                    Command::Ping(_) => self.send(wire::commands::pong()),
                    Command::AuthChallenge(_) => self.send(CommandAuthResponse {
                        client_version: Some(self.settings.client_version()),
                        response: Some(self.settings.credentials()?),
                        protocol_version: None,
                    }),
                    command => lock(&self.routes).route(command, frame.payload.unwrap_or_default()),
                }
            }
        }
    }
}
