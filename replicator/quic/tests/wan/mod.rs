//! In-memory WAN between two endpoints: rate, delay, loss and a router queue, on tokio's clock. With that clock paused, minutes
//! of a slow path pass in seconds, and machine load does not affect results.

use base::Rng;
use bytes::Bytes;
use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};
use std::collections::{BTreeMap, VecDeque};
use std::io::{self, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::time::{Instant, Sleep, sleep_until};

/// Largest UDP payload in an Ethernet frame.
const PAYLOAD_BYTES_MAX: usize = 1_472;

/// How every direction of the path behaves.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Path {
    pub(crate) bytes_per_s: u64,
    pub(crate) one_way: Duration,
    pub(crate) loss_per_million: u64,
    /// The router's queue capacity; more is dropped.
    pub(crate) queue: Duration,
}

impl Path {
    /// A path with an RTT of 100 ms.
    pub(crate) fn of(mbit: u64, loss_per_million: u64) -> Self {
        let queue = Duration::from_millis(100);
        Self { bytes_per_s: mbit * 125_000, one_way: Duration::from_millis(50), loss_per_million, queue }
    }
}

#[derive(Debug)]
struct Uplink {
    rng: Rng,
    free_at: Instant,
}

#[derive(Debug, Default)]
struct Port {
    arriving: VecDeque<(Instant, SocketAddr, Bytes)>,
    reader: Option<Waker>,
}

#[derive(Debug)]
struct State {
    path: Path,
    /// By the sender's address.
    uplinks: BTreeMap<SocketAddr, Uplink>,
    ports: BTreeMap<SocketAddr, Port>,
}

/// The network.
#[derive(Clone, Debug)]
pub(crate) struct Wan(Arc<Mutex<State>>);

impl Wan {
    pub(crate) fn new(path: Path) -> Self {
        Self(Arc::new(Mutex::new(State { path, uplinks: BTreeMap::new(), ports: BTreeMap::new() })))
    }

    /// A socket with this address.
    pub(crate) fn socket(&self, address: &str) -> Arc<dyn AsyncUdpSocket> {
        let address: SocketAddr = address.parse().unwrap();
        let mut state = self.0.lock().unwrap();
        let seed = u64::from(address.port()) << 32 | address.ip().to_string().len() as u64;
        state.uplinks.insert(address, Uplink { rng: Rng::new(seed), free_at: Instant::now() });
        state.ports.insert(address, Port::default());
        Arc::new(Socket { wan: self.clone(), address, timer: Mutex::new(Box::pin(sleep_until(Instant::now()))) })
    }
}

impl State {
    fn pass(&mut self, from: SocketAddr, to: SocketAddr, datagram: &[u8]) {
        let now = Instant::now();
        let Some(line) = self.uplinks.get_mut(&from) else { return };
        let lost = line.rng.below(1_000_000) < self.path.loss_per_million;
        let start = line.free_at.max(now);
        if datagram.len() > PAYLOAD_BYTES_MAX || start.duration_since(now) > self.path.queue {
            return;
        }
        line.free_at = start + Duration::from_nanos(datagram.len() as u64 * 1_000_000_000 / self.path.bytes_per_s);
        if lost {
            return;
        }
        let due = line.free_at + self.path.one_way;
        let Some(port) = self.ports.get_mut(&to) else { return };
        port.arriving.push_back((due, from, Bytes::copy_from_slice(datagram)));
        if let Some(reader) = port.reader.take() {
            reader.wake();
        }
    }
}

#[derive(Debug)]
struct Socket {
    wan: Wan,
    address: SocketAddr,
    timer: Mutex<Pin<Box<Sleep>>>,
}

#[derive(Debug)]
struct AlwaysWritable;

impl UdpPoller for AlwaysWritable {
    fn poll_writable(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl AsyncUdpSocket for Socket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let mut state = self.wan.0.lock().unwrap();
        let size = transmit.segment_size.unwrap_or(transmit.contents.len()).max(1);
        for datagram in transmit.contents.chunks(size) {
            state.pass(self.address, transmit.destination, datagram);
        }
        Ok(())
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        bufs: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut state = self.wan.0.lock().unwrap();
        let port = state.ports.get_mut(&self.address).unwrap();
        let mut taken = 0;
        while taken < bufs.len() && port.arriving.front().is_some_and(|(due, ..)| *due <= Instant::now()) {
            let (_, from, datagram) = port.arriving.pop_front().unwrap();
            bufs[taken][..datagram.len()].copy_from_slice(&datagram);
            meta[taken] = RecvMeta { addr: from, len: datagram.len(), stride: datagram.len(), ..RecvMeta::default() };
            taken += 1;
        }
        if taken > 0 {
            return Poll::Ready(Ok(taken));
        }
        port.reader = Some(cx.waker().clone());
        if let Some((due, ..)) = port.arriving.front() {
            let mut timer = self.timer.lock().unwrap();
            timer.as_mut().reset(*due);
            if timer.as_mut().poll(cx).is_ready() {
                cx.waker().wake_by_ref();
            }
        }
        Poll::Pending
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.address)
    }

    fn max_transmit_segments(&self) -> usize {
        10
    }

    fn may_fragment(&self) -> bool {
        false
    }
}
