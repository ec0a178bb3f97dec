//! A process in the sandbox, and the channel to it.
//!
//! The channel is a socket on its standard input, so that nothing that it prints can corrupt a frame.

use crate::process::frame::{self, Frame};
use crate::process::launch::SCRATCH;
use crate::process::monitor::{Exit, Monitor, memory_error};
use crate::process::sandbox::Policy;
use bytes::{Buf, BytesMut};
use functions::guest::{Limits, Usage};
use functions::host::Level;
use std::ffi::OsString;
use std::io;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::net::unix::pipe;

const READ_BYTES: usize = 8192;

pub(crate) struct Program {
    pub command_line: Vec<OsString>,
    pub readable: Vec<PathBuf>,
    /// `None` allows all outgoing TCP and UDP.
    pub tcp_ports: Option<Vec<u16>>,
    pub startup_cpu: Duration,
    pub frame_bytes_max: usize,
}

/// Dropping it kills the process and removes its directory.
pub(crate) struct Child {
    monitor: Monitor,
    memory_limit: u64,
    frame_bytes_max: usize,
    channel: UnixStream,
    channel_is_closed: bool,
    read_buffer: BytesMut,
    write_buffer: BytesMut,
    /// Its standard output and standard error.
    output: pipe::Receiver,
    output_is_closed: bool,
    output_buffer: BytesMut,
    /// An interpreter prints the reason before it exits.
    last_line: String,
}

impl Child {
    pub(crate) fn spawn(program: Program, directory: TempDir, limits: &Limits) -> io::Result<Self> {
        let scratch = directory.path().join(SCRATCH);
        let policy = Policy {
            worker_pid: std::process::id(),
            readable: program.readable.into_iter().chain([directory.path().to_owned()]).collect(),
            writable: limits.directories.iter().chain([&scratch]).cloned().collect(),
            tcp_ports: program.tcp_ports,
            memory_bytes: limits.memory_bytes,
            file_bytes: limits.disk_bytes,
        };
        let (channel, child_channel) = std::os::unix::net::UnixStream::pair()?;
        let (output, child_output) = io::pipe()?;
        channel.set_nonblocking(true)?;
        // This path stays valid when an upgrade replaces the binary.
        let mut command = Command::new("/proc/self/exe");
        command.arg("sandbox").arg(serde_json::to_string(&policy)?).args(program.command_line).current_dir(&scratch);
        command.env_clear().env("HOME", &scratch).env("TMPDIR", &scratch).env("LANG", "C.UTF-8");
        // Without these, memory and threads grow with the machine's number of cores.
        command.env("MALLOC_ARENA_MAX", "2").env("OMP_NUM_THREADS", limits.cpu_millis.div_ceil(1000).to_string());
        command.stdin(OwnedFd::from(child_channel)).stdout(child_output.try_clone()?).stderr(child_output);
        Ok(Self {
            monitor: Monitor::spawn(command, directory, limits.clone(), program.startup_cpu)?,
            memory_limit: limits.memory_bytes,
            frame_bytes_max: program.frame_bytes_max,
            channel: UnixStream::from_std(channel)?,
            channel_is_closed: false,
            read_buffer: BytesMut::new(),
            write_buffer: BytesMut::new(),
            output: pipe::Receiver::from_owned_fd(output.into())?,
            output_is_closed: false,
            output_buffer: BytesMut::new(),
            last_line: String::new(),
        })
    }

    pub(crate) fn send(&mut self, body: &[u8]) {
        frame::encode(Ok(Some(body)), &mut self.write_buffer);
        self.try_flush();
    }

    pub(crate) fn respond(&mut self, response: &Result<Option<Vec<u8>>, String>) {
        frame::encode(response.as_ref().map(Option::as_deref).map_err(String::as_str), &mut self.write_buffer);
        self.try_flush();
    }

    /// [`Self::receive`] writes the rest.
    fn try_flush(&mut self) {
        let written = self.channel.try_write(&self.write_buffer).unwrap_or(0);
        self.write_buffer.advance(written);
    }

    /// The next frame. A printed line is a [`Frame::Log`], and the exit a [`Frame::Fatal`]. Cancel-safe.
    pub(crate) async fn receive(&mut self) -> Frame {
        loop {
            tokio::task::coop::consume_budget().await;
            if let Some(line) = frame::decode_line(&mut self.output_buffer, self.output_is_closed) {
                self.last_line.clone_from(&line);
                return Frame::Log(Level::Info, line);
            }
            // A child that does not read its responses gets no further ones.
            let is_flushed = self.write_buffer.is_empty();
            if is_flushed && let Some(frame) = frame::decode(&mut self.read_buffer, self.frame_bytes_max) {
                return frame;
            }
            self.read_buffer.reserve(READ_BYTES);
            self.output_buffer.reserve(READ_BYTES);
            let (mut reader, mut writer) = self.channel.split();
            tokio::select! {
                read = self.output.read_buf(&mut self.output_buffer), if !self.output_is_closed => {
                    self.output_is_closed = read.unwrap_or(0) == 0;
                }
                read = reader.read_buf(&mut self.read_buffer), if is_flushed && !self.channel_is_closed => {
                    self.channel_is_closed = read.unwrap_or(0) == 0;
                }
                written = writer.write_buf(&mut self.write_buffer), if !is_flushed => {
                    if written.is_err() {
                        self.write_buffer.clear();
                    }
                }
                else => return self.exit().await,
            }
        }
    }

    async fn exit(&mut self) -> Frame {
        Frame::Fatal(match (self.monitor.exit().await, self.last_line.as_str()) {
            (Exit::Killed(reason), _) => reason,
            (_, line) if line.contains("OutOfMemoryError") => self.memory_error(),
            (Exit::Exited(status), "") => format!("the function's process exited ({status}); see its log"),
            (Exit::Exited(status), line) => {
                format!("the function's process exited ({status}); see its log, which has: {line}")
            }
        })
    }

    /// Asks the process to exit, and waits until it has.
    pub(crate) async fn close(&mut self) {
        let _ = self.channel.shutdown().await;
        while !matches!(self.receive().await, Frame::Fatal(_)) {}
    }

    pub(crate) fn memory_error(&self) -> String {
        memory_error(self.memory_limit)
    }

    pub(crate) fn usage(&self) -> Usage {
        self.monitor.usage()
    }
}
