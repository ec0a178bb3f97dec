//! Non-blocking log writer.
//!
//! Lines are buffered, and one thread writes them. If the pipe is closed or read too slowly, or the disk is full, lines are
//! dropped and counted, and the process continues. Once writing works again, the log reports how many were lost.
//!
//! **Invariants**
//! - I1  the lock is never held during a write, so [`LogWriter::push`] only takes as long as copying the line.
//! - I2  at most [`BUFFER_BYTES_MAX`] are buffered, and at most as many are being written.
//! - I3  each write is whole lines up to the pipe's atomic write size, so that they do not interleave with the lines of
//!   another process; a longer line is written alone.
//!
//! **Out of scope**  Line formatting (`tracing-subscriber`).

use rustix::event::{PollFd, PollFlags, poll};
use std::fs::File;
use std::io::{self, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// A few thousand lines, to ride out a briefly stalled reader.
const BUFFER_BYTES_MAX: usize = 1 << 20;
/// The atomic write size of a pipe (`PIPE_BUF`).
const CHUNK_BYTES: usize = 4096;

/// The buffer shared by the logging threads and the writer thread.
#[derive(Clone, Debug, Default)]
pub(super) struct LogWriter {
    shared: Arc<(Mutex<Buffer>, Condvar)>,
}

#[derive(Debug, Default)]
struct Buffer {
    bytes: Vec<u8>,
    /// The thread is writing what it has taken.
    writing: bool,
    /// Since the start.
    lost: u64,
}

impl LogWriter {
    /// Starts the thread. When writing works again, it calls `on_lost` with the total number of lost lines.
    ///
    /// # Errors
    /// If the thread cannot be started.
    pub(super) fn start(out: File, on_lost: impl Fn(u64) + Send + 'static) -> io::Result<Self> {
        let lines = Self::default();
        let writer = Writer { lines: lines.clone(), out, torn: false };
        std::thread::Builder::new().name("log".to_owned()).spawn(move || writer.run(&on_lost))?;
        Ok(lines)
    }

    /// Queues a whole line, including its newline.
    pub(super) fn push(&self, line: &[u8]) {
        let mut buffer = self.lock();
        if buffer.bytes.len() + line.len() > BUFFER_BYTES_MAX {
            buffer.lost += 1; // I2
            return;
        }
        buffer.bytes.extend_from_slice(line);
        drop(buffer);
        self.shared.1.notify_all();
    }

    /// Waits until everything is written or lost, or until the timeout.
    pub(super) fn flush(&self, timeout: Duration) {
        let busy = |buffer: &mut Buffer| buffer.writing || !buffer.bytes.is_empty();
        // After the timeout, the thread keeps writing the rest.
        drop(self.shared.1.wait_timeout_while(self.lock(), timeout, busy));
    }

    fn lock(&self) -> MutexGuard<'_, Buffer> {
        self.shared.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Swaps the written buffer for the pending one, waiting until there are lines.
    fn take(&self, written: &mut Vec<u8>, lost: u64) -> u64 {
        written.clear();
        let mut buffer = self.lock();
        buffer.writing = false;
        buffer.lost += lost;
        self.shared.1.notify_all();
        let woken = self.shared.1.wait_while(buffer, |buffer| buffer.bytes.is_empty());
        let mut buffer = woken.unwrap_or_else(PoisonError::into_inner);
        std::mem::swap(&mut buffer.bytes, written);
        buffer.writing = true;
        buffer.lost
    }
}

struct Writer {
    lines: LogWriter,
    out: File,
    /// The last line was cut short.
    torn: bool,
}

impl Writer {
    fn run(mut self, on_lost: &impl Fn(u64)) {
        let mut taken = Vec::new();
        let mut lost = 0;
        let mut reported = 0;
        loop {
            let all = self.lines.take(&mut taken, lost);
            if lost == 0 && all > reported {
                // Report now: there is room again, and the report appears where the lines are missing.
                on_lost(all);
                reported = all;
            }
            lost = self.write(&taken); // I1: `take` has released the lock.
        }
    }

    /// Writes whole lines; returns how many could not be written.
    fn write(&mut self, mut lines: &[u8]) -> u64 {
        let mut lost = 0;
        while !lines.is_empty() {
            let (chunk, rest) = lines.split_at(chunk_len(lines));
            if self.write_chunk(chunk).is_err() {
                lost += chunk.iter().filter(|byte| **byte == b'\n').count() as u64;
            }
            lines = rest;
        }
        lost
    }

    fn write_chunk(&mut self, mut chunk: &[u8]) -> io::Result<()> {
        if self.torn {
            self.write_some(b"\n")?;
            self.torn = false;
        }
        while !chunk.is_empty() {
            let written = self.write_some(chunk)?;
            chunk = &chunk[written..];
            self.torn = !chunk.is_empty();
        }
        Ok(())
    }

    fn write_some(&mut self, bytes: &[u8]) -> io::Result<usize> {
        loop {
            match self.out.write(bytes) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => (),
                // Another process sharing the descriptor has made it non-blocking.
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    // If the poll fails, the next write reports the error.
                    let _ = poll(&mut [PollFd::new(&self.out, PollFlags::OUT)], None);
                }
                done => return done,
            }
        }
    }
}

/// Length of the leading lines to write in one call (I3).
fn chunk_len(lines: &[u8]) -> usize {
    let end_of_line = |bytes: &[u8]| bytes.iter().position(|byte| *byte == b'\n').map(|at| at + 1);
    let short = &lines[..lines.len().min(CHUNK_BYTES)];
    let last = short.iter().rposition(|byte| *byte == b'\n').map(|at| at + 1);
    last.or_else(|| end_of_line(lines)).unwrap_or(lines.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{PipeReader, Read, pipe};
    use std::os::fd::OwnedFd;
    use std::sync::mpsc::{Receiver, sync_channel};

    const TIMEOUT: Duration = Duration::from_secs(30);

    /// A writer into a pipe, with its reports of lost lines.
    fn into_pipe() -> (LogWriter, PipeReader, Receiver<u64>) {
        let (reader, writer) = pipe().unwrap();
        let (reported, reports) = sync_channel(64);
        let lines = LogWriter::start(OwnedFd::from(writer).into(), move |lost| reported.send(lost).unwrap()).unwrap();
        (lines, reader, reports)
    }

    fn line(number: usize) -> Vec<u8> {
        format!("{number:0>99}\n").into_bytes()
    }

    #[test]
    fn lines_come_whole_and_in_order() {
        let (lines, mut reader, _reports) = into_pipe();
        let expected: Vec<u8> = (0..100).flat_map(line).collect();
        (0..100).for_each(|number| lines.push(&line(number)));
        let mut read = vec![0; expected.len()];
        reader.read_exact(&mut read).unwrap();
        assert_eq!(read, expected);
    }

    #[test]
    fn a_stalled_reader_blocks_no_writer_and_lost_lines_are_reported() {
        let (lines, mut reader, reports) = into_pipe();
        let many = 4 * BUFFER_BYTES_MAX / 100;
        (0..many).for_each(|number| lines.push(&line(number)));
        lines.flush(Duration::from_millis(10));
        let lost = lines.lock().lost;
        assert!(lost > 0 && lines.lock().bytes.len() <= BUFFER_BYTES_MAX, "LogWriter I2");
        let mut read = vec![0; (many - usize::try_from(lost).unwrap()) * 100];
        reader.read_exact(&mut read).unwrap();
        assert!(read.chunks(100).all(|line| line.ends_with(b"\n")), "no line is cut");
        while reports.recv_timeout(TIMEOUT).unwrap() != lost {}
    }

    #[test]
    fn a_closed_pipe_only_loses_lines() {
        let (lines, reader, reports) = into_pipe();
        drop(reader);
        (0..10).for_each(|number| lines.push(&line(number)));
        lines.flush(TIMEOUT);
        assert!(!lines.lock().writing && lines.lock().bytes.is_empty());
        lines.push(&line(10));
        lines.flush(TIMEOUT);
        assert_eq!(reports.try_iter().count(), 0, "a closed pipe gets no report");
    }

    /// `/dev/full` refuses every byte as a full disk does.
    #[test]
    fn a_full_disk_only_loses_lines() {
        let full = File::options().write(true).open("/dev/full").unwrap();
        let lines = LogWriter::start(full, |_| panic!("nothing was written")).unwrap();
        lines.push(&line(1));
        lines.flush(TIMEOUT);
        lines.push(&line(2));
        lines.flush(TIMEOUT);
        assert!(lines.lock().lost >= 1);
    }

    #[test]
    fn i3_chunks_are_whole_lines_up_to_pipe_buf() {
        let many: Vec<u8> = (0..100).flat_map(line).collect();
        assert_eq!(chunk_len(&many), 4000);
        assert_eq!(chunk_len(&many[..150]), 100, "the rest has no end yet");
        let mut long = vec![b'x'; 2 * CHUNK_BYTES];
        long.extend(b"\nshort\n");
        assert_eq!(chunk_len(&long), 2 * CHUNK_BYTES + 1);
        assert_eq!(chunk_len(b"no end"), 6);
    }
}
