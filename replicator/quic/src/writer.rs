//! Writer tasks of one connection.
//!
//! Control frames have their own stream, with the highest priority. One task writes link frames, slice by slice in the order of
//! `scheduler`, and only as much as the path takes soon (`unsent`): data buffered in quinn cannot be overtaken. Streams are
//! opened with their first frame. Non-persistent messages are sent when nothing else waits.

use crate::compression::Compressor;
use crate::event::QuicEvent;
use crate::handshake::{self, PeerHello};
use crate::liveness::ResponseTimer;
use crate::outbound::{Outbound, Queued, TrafficClass};
use crate::scheduler::{LinkScheduler, Slice};
use crate::shared::{PeerSlot, Shared};
use crate::tls::{self, Protocol};
use crate::unsent::UnsentGauge;
use quinn::{Connection, SendStream, WriteError};
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// Control frames per write.
const BATCH_FRAMES_MAX: usize = 64;
/// Smallest and largest slice, in bytes: the scheduling quantum.
const SLICE_BYTES_MIN: u64 = 4 << 10;
const SLICE_BYTES_MAX: u64 = 64 << 10;

#[derive(Clone)]
pub(crate) struct Writer {
    pub(crate) connection: Connection,
    pub(crate) gauge: Arc<UnsentGauge>,
    pub(crate) outbound: Arc<Outbound>,
    pub(crate) responses: Arc<ResponseTimer>,
    pub(crate) slot: Arc<PeerSlot>,
    pub(crate) shared: Arc<Shared>,
}

impl Writer {
    /// Writes control frames until the connection ends; returns the reason.
    pub(crate) async fn run_control(self, stream: Option<SendStream>, mut queue: mpsc::Receiver<Queued>) -> String {
        let config = &self.shared.config;
        let stream = match stream {
            Some(stream) => Ok(stream),
            None => {
                let region = config.region.clone();
                let number = config.number;
                handshake::send(&self.connection, PeerHello { instance: config.instance, region, number }).await
            }
        };
        let mut stream = match stream {
            Ok(stream) => stream,
            Err(error) => return format!("the control stream: {error}"),
        };
        let mut batch = Vec::with_capacity(BATCH_FRAMES_MAX);
        let mut pieces = Vec::new();
        while queue.recv_many(&mut batch, BATCH_FRAMES_MAX).await > 0 {
            let mut cost = 0;
            for queued in batch.drain(..) {
                cost += queued.cost;
                wire::region::encode(&queued.frame, &mut pieces);
            }
            let bytes = pieces.iter().map(|piece| piece.len() as u64).sum();
            self.gauge.add(bytes);
            if let Err(error) = stream.write_all_chunks(&mut pieces).await {
                return write_error(&error);
            }
            pieces.clear();
            self.record_written(TrafficClass::Control, bytes, cost);
        }
        // All senders are gone; the connection is about to be stopped.
        self.connection.closed().await.to_string()
    }

    /// Writes link frames until the connection ends; returns the reason.
    pub(crate) async fn run_links(
        self,
        mut queue: mpsc::Receiver<Queued>,
        mut non_persistent: mpsc::Receiver<Queued>,
    ) -> String {
        let stream_count = usize::from(self.shared.config.limits.streams);
        let compression = self.shared.config.limits.compression && tls::protocol(&self.connection) >= Protocol::V2;
        let mut compressor = Compressor::new(compression);
        let mut scheduler = LinkScheduler::new(stream_count, self.outbound.links_bytes_max());
        let mut streams: Vec<Option<SendStream>> = (0..stream_count).map(|_| None).collect();
        loop {
            while let Ok(queued) = queue.try_recv() {
                self.enqueue(&mut scheduler, queued);
            }
            let is_idle = scheduler.is_empty();
            let is_full = self.gauge.is_full();
            if is_idle || is_full {
                tokio::select! {
                    () = self.gauge.wait_for_room(), if is_full => (),
                    queued = queue.recv() => match queued {
                        Some(queued) => self.enqueue(&mut scheduler, queued),
                        None => return self.connection.closed().await.to_string(),
                    },
                    Some(queued) = non_persistent.recv(), if is_idle && !is_full => {
                        self.enqueue_non_persistent(&mut scheduler, queued, &mut non_persistent);
                    }
                }
                continue;
            }
            let slice_bytes = (self.gauge.limit_bytes() / 2).clamp(SLICE_BYTES_MIN, SLICE_BYTES_MAX);
            let Some(slice) = scheduler.next(slice_bytes, |frame, out| {
                self.responses.record_sent(Instant::now(), frame);
                compressor.encode(frame, out);
            }) else {
                continue;
            };
            let Some(stream) = streams.get_mut(slice.stream) else { continue };
            if let Err(reason) = self.write(stream, slice, &mut queue, &mut scheduler).await {
                return reason;
            }
        }
    }

    fn enqueue(&self, scheduler: &mut LinkScheduler, queued: Queued) {
        let freed = scheduler.push(queued);
        if freed > 0 {
            self.record_written(TrafficClass::Links, 0, freed);
        }
    }

    /// Schedules one slice of non-persistent messages; called when nothing else waits.
    fn enqueue_non_persistent(
        &self,
        scheduler: &mut LinkScheduler,
        first: Queued,
        non_persistent: &mut mpsc::Receiver<Queued>,
    ) {
        let mut next = Some(first);
        let mut bytes = 0;
        while let Some(queued) = next {
            bytes += queued.cost;
            self.outbound.admit(queued.cost);
            self.enqueue(scheduler, queued);
            next = if bytes < SLICE_BYTES_MIN { non_persistent.try_recv().ok() } else { None };
        }
    }

    /// Writes a slice to quinn. While flow control blocks the write, new frames are still moved to the scheduler.
    async fn write(
        &self,
        stream: &mut Option<SendStream>,
        mut slice: Slice,
        queue: &mut mpsc::Receiver<Queued>,
        scheduler: &mut LinkScheduler,
    ) -> Result<(), String> {
        let stream = match stream {
            Some(stream) => stream,
            None => stream.insert(self.connection.open_uni().await.map_err(|error| error.to_string())?),
        };
        self.gauge.add(slice.bytes);
        let mut written = std::pin::pin!(stream.write_all_chunks(&mut slice.pieces));
        loop {
            tokio::select! {
                biased;
                result = &mut written => break result.map_err(|error| write_error(&error))?,
                Some(queued) = queue.recv() => self.enqueue(scheduler, queued),
            }
        }
        if let Some((link, bytes)) = slice.dequeued {
            let region = self.slot.region.clone();
            self.shared.emit(self.slot.lane, QuicEvent::Dequeued { region, link, bytes });
        }
        self.record_written(TrafficClass::Links, slice.bytes, slice.freed);
        Ok(())
    }

    fn record_written(&self, class: TrafficClass, bytes: u64, cost: u64) {
        self.slot.count_sent(bytes);
        if self.outbound.release(class, cost) {
            self.shared.emit(self.slot.lane, QuicEvent::Writable { region: self.slot.region.clone() });
        }
    }
}

fn write_error(error: &WriteError) -> String {
    format!("a stream to the peer: {error}")
}
