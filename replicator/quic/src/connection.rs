//! An active connection: its writers, and a reader task for each stream that the peer opens.
//!
//! The peer's streams are read frame by frame. Each frame holds a share of the peer's inbound limit until the owner drops it.
//!
//! **Invariants**
//! - I1  once [`ActiveConnection::stop`] has returned, no more frames of this connection are emitted.

use crate::close::{CloseCode, close, explain};
use crate::event::{FramePermit, QuicEvent};
use crate::handshake::Candidate;
use crate::liveness::{ResponseTimer, SilenceDetector};
use crate::outbound::{Outbound, frame_cost};
use crate::shared::{Current, PeerSlot, Shared};
use crate::tie_break::ConnectionKey;
use crate::tls;
use crate::unsent::UnsentGauge;
use crate::writer::Writer;
use bytes::{Bytes, BytesMut};
use quinn::{Connection, RecvStream};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::Instant;
use wire::region::{RegionFrame, RegionFrameSplitter};

/// Bytes of control frames that the owner may hold; separate, so that they never wait for bulk data.
const CONTROL_INBOUND_BYTES_MAX: u32 = 8 << 20;
/// Minimum cost of a held frame, in bytes: bounds the number of small frames.
const INBOUND_FRAME_BYTES_MIN: u64 = 1024;
/// Room for the first read of a stream, in bytes.
const READ_BYTES: usize = 64 << 10;

pub(crate) struct ActiveConnection {
    pub(crate) key: ConnectionKey,
    connection: Connection,
    /// Each task ends only with the connection; the first to end gives the reason, unless the connection has one.
    tasks: JoinSet<String>,
    inbound: Arc<Semaphore>,
    responses: Arc<ResponseTimer>,
    silence: SilenceDetector,
    slot: Arc<PeerSlot>,
    shared: Arc<Shared>,
}

impl ActiveConnection {
    /// Emits `Up`, sends `Hello` if that is still due, and starts reading and writing.
    pub(crate) fn start(shared: &Arc<Shared>, slot: &Arc<PeerSlot>, candidate: Candidate) -> Self {
        let limits = &shared.config.limits;
        let Candidate { connection, key, control_send, control_recv, leftover } = candidate;
        let (outbound, queues) = Outbound::new(limits.queue_bytes_max, tls::protocol(&connection));
        let outbound = Arc::new(outbound);
        // The owner can send as soon as it gets `Up`, and gets `Up` before the first frame.
        slot.set_current(Some(Current { connection: connection.clone(), outbound: Arc::clone(&outbound) }));
        shared.emit(slot.lane, QuicEvent::Up { region: slot.region.clone(), number: slot.number });
        let mut live = Self {
            key,
            connection: connection.clone(),
            tasks: JoinSet::new(),
            inbound: Arc::new(Semaphore::new(limits.inbound_bytes_max as usize)),
            responses: Arc::default(),
            silence: SilenceDetector::default(),
            slot: Arc::clone(slot),
            shared: Arc::clone(shared),
        };
        let gauge = UnsentGauge::of(&connection);
        let responses = Arc::clone(&live.responses);
        let writer =
            Writer { connection, gauge, outbound, responses, slot: Arc::clone(slot), shared: Arc::clone(shared) };
        live.tasks.spawn(writer.clone().run_control(control_send, queues.control));
        live.tasks.spawn(writer.run_links(queues.links, queues.non_persistent));
        let control_inbound = Arc::new(Semaphore::new(CONTROL_INBOUND_BYTES_MAX as usize));
        live.read(control_recv, leftover, control_inbound, CONTROL_INBOUND_BYTES_MAX);
        live
    }

    /// Accepts the peer's streams until the connection ends; returns the reason. Cancel-safe.
    pub(crate) async fn ended(&mut self) -> String {
        loop {
            tokio::select! {
                stream = self.connection.accept_uni() => match stream {
                    Ok(stream) => {
                        let inbound = Arc::clone(&self.inbound);
                        let bound = self.shared.config.limits.inbound_bytes_max;
                        self.read(stream, BytesMut::with_capacity(READ_BYTES), inbound, bound);
                    }
                    Err(error) => return self.explain(&error),
                },
                Some(ended) = self.tasks.join_next() => {
                    if let Some(error) = self.connection.close_reason() {
                        return self.explain(&error);
                    }
                    return ended.unwrap_or_else(|error| format!("a task of the connection failed: {error}"));
                }
            }
        }
    }

    /// Samples whether any datagram has arrived.
    pub(crate) fn check_liveness(&mut self) {
        self.silence.sample(self.connection.stats().udp_rx.datagrams);
    }

    pub(crate) fn is_silent(&self) -> bool {
        self.silence.is_silent()
    }

    /// How long the peer has sent no response, if that exceeds the timeout.
    pub(crate) fn is_hung(&self) -> Option<Duration> {
        self.responses.is_hung(Instant::now())
    }

    /// Closes the connection with a reason and waits for the tasks (I1).
    pub(crate) async fn stop(mut self, code: CloseCode, reason: &str) {
        self.slot.set_current(None);
        close(&self.connection, code, reason);
        self.tasks.shutdown().await;
    }

    fn explain(&self, error: &quinn::ConnectionError) -> String {
        explain(error, &self.slot.region, &self.shared.config.identity.fingerprint())
    }

    fn read(&mut self, stream: RecvStream, buffer: BytesMut, inbound: Arc<Semaphore>, inbound_max: u32) {
        let reader = Reader {
            stream,
            buffer,
            splitter: RegionFrameSplitter::new(self.shared.config.limits.frame_bytes_max),
            inbound,
            inbound_max,
            responses: Arc::clone(&self.responses),
            slot: Arc::clone(&self.slot),
            shared: Arc::clone(&self.shared),
        };
        self.tasks.spawn(reader.run());
    }
}

struct Reader {
    stream: RecvStream,
    buffer: BytesMut,
    splitter: RegionFrameSplitter,
    inbound: Arc<Semaphore>,
    inbound_max: u32,
    responses: Arc<ResponseTimer>,
    slot: Arc<PeerSlot>,
    shared: Arc<Shared>,
}

impl Reader {
    /// Reads until the stream ends, which only the connection's end should bring about.
    async fn run(mut self) -> String {
        loop {
            match self.splitter.next(&mut self.buffer) {
                // These frames are region-internal; ignore them from a peer.
                Ok(Some(RegionFrame::Dequeued { .. } | RegionFrame::Dropped { .. })) => (),
                Ok(Some(mut frame)) => {
                    // The splitter sizes the buffer of a large frame exactly, so that nothing of it is left over.
                    if self.buffer.capacity() > 0 {
                        detach(&mut frame);
                    }
                    self.responses.record_received(&frame);
                    let cost = frame_cost(&frame).max(INBOUND_FRAME_BYTES_MIN);
                    let cost = u32::try_from(cost).unwrap_or(u32::MAX).min(self.inbound_max);
                    let Ok(permit) = Arc::clone(&self.inbound).acquire_many_owned(cost).await else {
                        return "the endpoint is closing".to_owned();
                    };
                    let region = self.slot.region.clone();
                    self.shared.emit(self.slot.lane, QuicEvent::Frame { region, frame, permit: FramePermit(permit) });
                }
                Ok(None) => match self.stream.read_buf(&mut self.buffer).await {
                    Ok(0) => return "the peer ended a stream".to_owned(),
                    Ok(bytes) => self.slot.count_received(bytes as u64),
                    Err(error) => return format!("a stream of the peer: {error}"),
                },
                Err(error) => return format!("the peer sent a malformed frame: {error}"),
            }
        }
    }
}

/// Copies an entry out of a read buffer that it shares. It stays in its topic's cache, which counts only its own bytes.
fn detach(frame: &mut RegionFrame) {
    match frame {
        RegionFrame::Entry { data, .. } if data.len() < READ_BYTES => {
            let mut copy = Bytes::from([&data.head[..], &data.body].concat());
            data.head = copy.split_to(data.head.len());
            data.body = copy;
        }
        RegionFrame::Relay { frame, .. } => detach(frame),
        _ => (),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{EntryData, Position};

    #[test]
    fn a_small_entry_releases_the_read_buffer() {
        let buffer = Bytes::from((0..=255).cycle().take(READ_BYTES).collect::<Vec<u8>>());
        let data = EntryData::new(buffer.slice(3..9), buffer.slice(20..90));
        let received = RegionFrame::Entry { link: 1, previous: Position::EARLIEST, position: Position::LATEST, data };
        let mut frame = received.clone();
        detach(&mut frame);
        assert_eq!(frame, received);
        drop(received);
        assert!(buffer.is_unique(), "{frame:?}");
    }
}
