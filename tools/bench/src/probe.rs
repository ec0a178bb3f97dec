//! Disk and loopback baselines: the denominators of the reported ratios.
//!
//! [`disk_probe`] writes and fsyncs in a loop, [`paced_probe`] at a fixed rate; [`sink`] feeds four loopback connections into one
//! group-committing writer. All use a preallocated file, because growing a file costs several times as much. [`loopback`] needs
//! no disk.

use super::args::ProbeArgs;
use super::report::{Latencies, machine, mb_per_s};
use client::clock;
use client::exit::Failure;
use rustix::fs::{Advice, OFlags, fadvise};
use serde_json::{Value, json};
use std::fs::{File, OpenOptions};
use std::io;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

/// File size in bytes; writes wrap around.
pub(super) const FILE_BYTES: u64 = 256 << 20;
/// Maximum bytes that the sink writes per fsync.
const GROUP_BYTES: usize = 4 << 20;
/// One read of the sink from a socket, in bytes.
const READ_BYTES: usize = 256 << 10;
const SINK_CONNECTIONS: usize = 4;
/// The raw write size for one small message.
pub(super) const SYNC_BYTES: usize = 4096;
/// Duration of a disk probe, unless the run is short.
pub(super) const PROBE_TIME: Duration = Duration::from_secs(1);
/// The disk has drifted if the probes before and after a run differ by more than this fraction.
const PROBE_DRIFT_MAX: f64 = 0.25;
/// Maximum overrun of a paced probe whose rate the disk cannot sustain.
const PACED_DELAY_MAX: Duration = Duration::from_secs(10);
/// The largest memory alignment that a block device requires.
const ALIGN: usize = 4096;

/// `meridian bench probe`.
pub(super) fn run(args: &ProbeArgs) -> Result<(), Failure> {
    let failed = |error| Failure::io(format!("cannot write the probe in {}", args.disk.display()), error);
    let mut file = ProbeFile::create(&args.disk).map_err(failed)?;
    let probe = disk_probe(&mut file, args.size, PROBE_TIME).map_err(failed)?;
    let sink = sink(&mut file, args.size, 2 * PROBE_TIME).map_err(failed)?;
    let disk = format!("disk, {} bytes per sync: {:.0} MB/s  {}", probe.size, probe.mb_per_s, probe.syncs.line());
    let report = json!({ "scenario": "probe", "disk": probe.json(), "sink_mb_per_s": sink, "machine": machine() });
    args.output.print(&report, &format!("{disk}\nsink: {sink:.0} MB/s\n{}", report["machine"]))
}

/// How long the disk is probed before and after a run.
pub(super) fn probe_time(run: Duration) -> Duration {
    PROBE_TIME.min(run / 5)
}

/// Whether disk performance was stable across a run.
pub(super) fn is_steady(before: &DiskProbe, after: &DiskProbe) -> bool {
    let low = before.mb_per_s.min(after.mb_per_s);
    let high = before.mb_per_s.max(after.mb_per_s);
    low >= high * (1.0 - PROBE_DRIFT_MAX)
}

/// Fills a file with this many bytes, in whole MiB, and fsyncs it.
pub(super) fn write_through(file: &File, bytes: u64) -> io::Result<()> {
    let block = vec![0x5a; 1 << 20];
    (0..bytes).step_by(block.len()).try_for_each(|at| file.write_all_at(&block, at))?;
    file.sync_all()
}

/// Evicts a file from the page cache. Fsyncs first, since dirty pages are not evicted.
pub(super) fn evict(file: &File) -> io::Result<()> {
    file.sync_data()?;
    Ok(fadvise(file, 0, None, Advice::DontNeed)?)
}

/// Opens a file for direct I/O; [`io::ErrorKind::InvalidInput`] if the volume does not support it.
pub(super) fn open_direct(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    options.custom_flags(OFlags::DIRECT.bits().cast_signed()).open(path)
}

/// An aligned buffer for direct I/O.
#[derive(Debug)]
pub(super) struct Aligned(Vec<u8>);

impl Aligned {
    pub(super) fn new(bytes: usize) -> Self {
        Self(vec![0; bytes + ALIGN])
    }

    pub(super) fn bytes(&mut self) -> &mut [u8] {
        let start = self.0.as_ptr().align_offset(ALIGN);
        let bytes = self.0.len() - ALIGN;
        &mut self.0[start..start + bytes]
    }
}

/// A preallocated file, removed on drop.
#[derive(Debug)]
pub(super) struct ProbeFile {
    file: File,
    path: PathBuf,
    at: u64,
}

impl ProbeFile {
    /// Makes the file in `dir`, which must be on the server's disk for the ratios to mean anything.
    pub(super) fn create(dir: &Path) -> io::Result<Self> {
        std::fs::create_dir_all(dir)?;
        let path = dir.join(format!("meridian-bench-{}.probe", std::process::id()));
        let file = File::options().create(true).truncate(true).read(true).write(true).open(&path)?;
        write_through(&file, FILE_BYTES)?;
        Ok(Self { file, path, at: 0 })
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        let length = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
        if self.at + length > FILE_BYTES {
            self.at = 0;
        }
        self.file.write_all_at(bytes, self.at)?;
        self.at += length;
        Ok(())
    }
}

impl Drop for ProbeFile {
    fn drop(&mut self) {
        // Best effort: the file holds no data of value.
        let _ = std::fs::remove_file(&self.path);
    }
}

/// How fast writes of one size become durable.
#[derive(Debug)]
pub(super) struct DiskProbe {
    pub(super) size: usize,
    pub(super) mb_per_s: f64,
    pub(super) syncs: Latencies,
}

impl DiskProbe {
    pub(super) fn json(&self) -> Value {
        json!({ "size": self.size, "mb_per_s": self.mb_per_s, "latency": self.syncs.json() })
    }
}

/// Writes and fsyncs blocks of `size` bytes for the given duration.
pub(super) fn disk_probe(file: &mut ProbeFile, size: usize, duration: Duration) -> io::Result<DiskProbe> {
    let block = vec![0xa5; size];
    let mut syncs = Latencies::default();
    let start = clock::now();
    let mut bytes = 0;
    while bytes == 0 || start.elapsed() < duration {
        let before = clock::now();
        file.write(&block)?;
        file.file.sync_data()?;
        syncs.record(before.elapsed());
        bytes += u64::try_from(size).unwrap_or(u64::MAX);
    }
    Ok(DiskProbe { size, mb_per_s: mb_per_s(bytes, start.elapsed()), syncs })
}

/// Latency of sequential writes and fsyncs at a server's pace.
#[derive(Debug, Default)]
pub(super) struct PacedProbe {
    /// From when a write was due.
    pub(super) intended: Latencies,
    /// From when a write could begin: when it was due or, if the one before was done by then, when the timer woke the thread.
    /// A publisher's latency from its send leaves its timer out in the same way.
    pub(super) from_ready: Latencies,
}

impl PacedProbe {
    pub(super) fn json(&self) -> Value {
        json!({ "latency_from_intended": self.intended.json(), "latency_from_able": self.from_ready.json() })
    }

    pub(super) fn add(&mut self, others: &Self) {
        self.intended.add(&others.intended);
        self.from_ready.add(&others.from_ready);
    }
}

/// Writes and fsyncs a block of `size` bytes `rate` times per second. The thread sleeps in between, so the CPU and the disk wake
/// from idle for each write, as they do for a server at this rate.
pub(super) fn paced_probe(file: &mut ProbeFile, size: usize, rate: f64, duration: Duration) -> io::Result<PacedProbe> {
    let block = vec![0xa5; size];
    let mut paced = PacedProbe::default();
    let pace = Duration::from_secs_f64(1.0 / rate.max(1.0));
    let start = clock::now();
    let mut due = start;
    while due < start + duration && start.elapsed() < duration + PACED_DELAY_MAX {
        let wait = due.saturating_duration_since(clock::now());
        clock::sleep(wait);
        let ready = if wait.is_zero() { due } else { clock::now() };
        file.write(&block)?;
        file.file.sync_data()?;
        let done = clock::now();
        paced.from_ready.record(done.duration_since(ready));
        paced.intended.record(done.duration_since(due));
        due += pace;
    }
    Ok(paced)
}

/// Megabytes per second that four loopback connections, one writer and one disk allow.
pub(super) fn sink(file: &mut ProbeFile, block: usize, duration: Duration) -> io::Result<f64> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let stop = Arc::new(AtomicBool::new(false));
    let (full, received) = sync_channel(64);
    std::thread::scope(|scope| {
        for _ in 0..SINK_CONNECTIONS {
            let stop = Arc::clone(&stop);
            scope.spawn(move || send_until(&stop, address, block));
        }
        for _ in 0..SINK_CONNECTIONS {
            let (stream, _) = listener.accept()?;
            let full = full.clone();
            scope.spawn(move || receive(stream, &full));
        }
        drop(full);
        let start = clock::now();
        let done = write_groups(file, &received, start, duration);
        let took = start.elapsed();
        stop.store(true, Ordering::Release);
        // Receivers must not wait for a writer that is gone.
        while received.recv().is_ok() {}
        done.map(|bytes| mb_per_s(bytes, took))
    })
}

fn send_until(stop: &AtomicBool, to: std::net::SocketAddr, block: usize) {
    let Ok(mut stream) = TcpStream::connect(to) else { return };
    let block = vec![0x3c; block];
    while !stop.load(Ordering::Acquire) && stream.write_all(&block).is_ok() {}
}

fn receive(mut stream: TcpStream, full: &SyncSender<Vec<u8>>) {
    loop {
        let mut buffer = vec![0; READ_BYTES];
        match stream.read(&mut buffer) {
            Ok(read @ 1..) => {
                buffer.truncate(read);
                if full.send(buffer).is_err() {
                    return;
                }
            }
            Ok(0) | Err(_) => return,
        }
    }
}

fn write_groups(
    file: &mut ProbeFile,
    received: &Receiver<Vec<u8>>,
    start: Instant,
    duration: Duration,
) -> io::Result<u64> {
    let mut bytes = 0;
    while start.elapsed() < duration {
        let Ok(first) = received.recv() else { break };
        let mut group = first.len();
        file.write(&first)?;
        while group < GROUP_BYTES {
            let Ok(more) = received.try_recv() else { break };
            file.write(&more)?;
            group += more.len();
        }
        file.file.sync_data()?;
        bytes += u64::try_from(group).unwrap_or(u64::MAX);
    }
    Ok(bytes)
}

/// Megabytes per second of loopback connections together that carry `bytes` each, with a thread at every end.
pub(super) fn loopback(connections: u32, bytes: u64) -> io::Result<f64> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let pair = |_| Ok((TcpStream::connect(listener.local_addr()?)?, listener.accept()?.0));
    let pairs = (0..connections).map(pair).collect::<io::Result<Vec<_>>>()?;
    let block = &vec![0x3c; READ_BYTES];
    let blocks = bytes.div_ceil(READ_BYTES as u64);
    let start = clock::now();
    std::thread::scope(|scope| {
        let mut ends = Vec::new();
        for (mut from, mut to) in pairs {
            let mut buffer = vec![0; READ_BYTES];
            ends.push(scope.spawn(move || (0..blocks).try_for_each(|_| from.write_all(block))));
            ends.push(scope.spawn(move || (0..blocks).try_for_each(|_| to.read_exact(&mut buffer))));
        }
        ends.into_iter().try_for_each(|end| end.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })?;
    Ok(mb_per_s(u64::from(connections) * blocks * READ_BYTES as u64, start.elapsed()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probe_and_sink_measure_something_and_leave_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let mut file = ProbeFile::create(dir.path()).unwrap();
        let probe = disk_probe(&mut file, 4096, Duration::from_millis(50)).unwrap();
        assert!(probe.mb_per_s > 0.0 && probe.syncs.count() > 0);
        let paced = paced_probe(&mut file, 4096, 500.0, Duration::from_millis(50)).unwrap();
        assert_eq!((paced.from_ready.count(), paced.intended.count()), (25, 25));
        assert!(sink(&mut file, 128 << 10, Duration::from_millis(100)).unwrap() > 0.0);
        drop(file);
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
