//! Baseline for a three-node region: the cost of three replicas and nothing else.
//!
//! Bare processes read blocks from sockets, write them with direct I/O and fsync, as a node does, but without protocol, checksums
//! or encryption. The owner forwards each block to the others and acknowledges it once two of the three have fsynced it.

use super::child::{Child, this_binary};
use super::harness::Harness;
use super::probe::{Aligned, FILE_BYTES, evict, open_direct, write_through};
use super::process::{UsageDelta, measure_usage};
use super::publish::Load;
use client::clock;
use client::exit::Failure;
use client::task::lock;
use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// One batch of messages.
const BLOCK_BYTES: usize = 128 << 10;
/// Maximum blocks per fsync.
const GROUP_BLOCKS: usize = 32;
/// One write, in bytes.
const WRITE_BYTES: usize = 1 << 20;
const REPLICAS: usize = 3;

/// The bytes acknowledged, and the resources that all processes used.
#[derive(Debug)]
pub(super) struct BareResult {
    pub(super) bytes: u64,
    pub(super) took: Duration,
    pub(super) used: Option<UsageDelta>,
}

/// A block being replicated.
struct Block {
    bytes: Vec<u8>,
    /// Fsyncs still needed before it is acknowledged.
    missing: AtomicU8,
    from: Arc<TcpStream>,
    /// Returns the buffer for reuse.
    spare: SyncSender<Vec<u8>>,
}

impl Block {
    fn record_fsync(&self) {
        if self.missing.fetch_sub(1, Ordering::AcqRel) == 1 {
            // The sender may have disconnected.
            let _ = (&*self.from).write_all(&[1]);
        }
    }
}

impl Drop for Block {
    fn drop(&mut self) {
        let _ = self.spare.try_send(std::mem::take(&mut self.bytes));
    }
}

/// Starts the processes and drives them with the connections, window and duration of `load`.
pub(super) fn run(harness: &Harness, load: Load) -> Result<BareResult, Failure> {
    assert_eq!(load.batch_bytes(), BLOCK_BYTES, "bare replicas: a block is a batch");
    let mut nodes = Vec::new();
    let mut addresses = Vec::<String>::new();
    for replica in 1..=REPLICAS {
        let dir = harness.scratch.join(format!("bare-{replica}"));
        // The last one is the owner.
        let others = if replica == REPLICAS { &addresses[..] } else { &[] };
        let mut command = Command::new(this_binary()?);
        let node = Child::launch(command.args(["bench", "bare-node"]).arg(&dir).args(others), &dir)?;
        addresses.push(node.until_ready()?);
        nodes.push(node);
    }
    let pids: Vec<u32> = nodes.iter().map(Child::pid).collect();
    let owner = &addresses[REPLICAS - 1];
    let start = clock::now();
    let (blocks, used) = measure_usage(&pids, || {
        let blocks: io::Result<u64> = std::thread::scope(|scope| {
            let loads: Vec<_> =
                (0..load.connections).map(|_| scope.spawn(|| send(owner, load, start, harness.timeout))).collect();
            loads.into_iter().map(|load| load.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))).sum()
        });
        blocks
            .map_err(|error| Failure::io("the bare replicas failed", error).hint(&nodes[REPLICAS - 1].last_log_line()))
    })?;
    Ok(BareResult { bytes: load.payload_bytes(blocks), took: start.elapsed(), used })
}

/// Keeps a window of blocks in flight; returns how many were acknowledged.
fn send(address: &str, load: Load, start: Instant, timeout: Duration) -> io::Result<u64> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.set_write_timeout(Some(timeout))?;
    let block = vec![7; BLOCK_BYTES];
    let mut responses = vec![0; load.window];
    let mut in_flight = 0;
    let mut sent = 0;
    loop {
        while in_flight < load.window && (sent == 0 || start.elapsed() < load.duration) {
            stream.write_all(&block)?;
            in_flight += 1;
            sent += 1;
        }
        if in_flight == 0 {
            return Ok(sent);
        }
        match rustix::io::retry_on_intr(|| rustix::io::read(&stream, &mut responses[..]))? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            some => in_flight -= some,
        }
    }
}

/// A preallocated file, like a node's log; writes wrap around. Reused by all rounds.
fn log_file(path: &Path) -> io::Result<File> {
    let file = File::options().create(true).truncate(false).write(true).open(path)?;
    if file.metadata()?.len() < FILE_BYTES {
        write_through(&file, FILE_BYTES)?;
        // Otherwise the first direct writes would pay for the eviction.
        evict(&file)?;
    }
    match open_direct(File::options().write(true), path) {
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(file),
        opened => opened,
    }
}

/// Serves until standard input ends; `others` get a copy of each block.
pub(super) fn node(dir: &Path, others: &[SocketAddr]) -> io::Result<()> {
    std::thread::spawn(|| {
        // EOF and an error both mean that the parent is gone.
        let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
        std::process::exit(0);
    });
    let file = log_file(&dir.join("bare-copy"))?;
    let (queue, queued) = sync_channel(4096);
    let mut queues = vec![queue];
    for other in others {
        queues.push(forward(TcpStream::connect(other)?)?);
    }
    let listener = TcpListener::bind("127.0.0.1:0")?;
    term::line(&format!("ready {}", listener.local_addr()?))?;
    let quorum = if others.is_empty() { 1 } else { 2 };
    std::thread::spawn(move || -> io::Result<()> {
        loop {
            let stream = listener.accept()?.0;
            let queues = queues.clone();
            stream.set_nodelay(true)?;
            std::thread::spawn(move || take_blocks(stream, &queues, quorum));
        }
    });
    write_groups(&file, &queued)
}

/// Passes every received block to all `queues`, until the connection ends.
fn take_blocks(stream: TcpStream, queues: &[SyncSender<Arc<Block>>], quorum: u8) {
    let from = Arc::new(stream);
    let (spare, spares) = sync_channel::<Vec<u8>>(256);
    loop {
        let mut bytes = spares.try_recv().unwrap_or_default();
        bytes.resize(BLOCK_BYTES, 0);
        if (&*from).read_exact(&mut bytes).is_err() {
            return;
        }
        let from = Arc::clone(&from);
        let spare = spare.clone();
        let block = Arc::new(Block { bytes, missing: AtomicU8::new(quorum), from, spare });
        if queues.iter().any(|queue| queue.send(Arc::clone(&block)).is_err()) {
            return;
        }
    }
}

/// Sends blocks to another node and reads its acknowledgements, which arrive in order.
fn forward(mut to: TcpStream) -> io::Result<SyncSender<Arc<Block>>> {
    to.set_nodelay(true)?;
    let (queue, queued) = sync_channel::<Arc<Block>>(4096);
    let sent = Arc::new(Mutex::new(VecDeque::<Arc<Block>>::new()));
    let mut responses = to.try_clone()?;
    let unanswered = Arc::clone(&sent);
    std::thread::spawn(move || {
        while let Ok(block) = queued.recv() {
            lock(&sent).push_back(Arc::clone(&block));
            if to.write_all(&block.bytes).is_err() {
                return;
            }
        }
    });
    std::thread::spawn(move || {
        let mut some = [0; 256];
        while let Ok(count @ 1..) = responses.read(&mut some) {
            let done: Vec<_> = lock(&unanswered).drain(..count).collect();
            done.iter().for_each(|block| block.record_fsync());
        }
    });
    Ok(queue)
}

/// Group commit: writes and fsyncs the queued blocks.
fn write_groups(file: &File, queued: &Receiver<Arc<Block>>) -> io::Result<()> {
    let mut memory = Aligned::new(WRITE_BYTES);
    let buffer = memory.bytes();
    let mut at = 0;
    while let Ok(first) = queued.recv() {
        let group: Vec<_> = std::iter::once(first).chain(queued.try_iter().take(GROUP_BLOCKS - 1)).collect();
        for part in group.chunks(buffer.len() / BLOCK_BYTES) {
            buffer.chunks_mut(BLOCK_BYTES).zip(part).for_each(|(place, block)| place.copy_from_slice(&block.bytes));
            let bytes = part.len() * BLOCK_BYTES;
            at = if at + bytes as u64 > FILE_BYTES { 0 } else { at };
            file.write_all_at(&buffer[..bytes], at)?;
            at += bytes as u64;
        }
        file.sync_data()?;
        group.iter().for_each(|block| block.record_fsync());
    }
    Ok(())
}
