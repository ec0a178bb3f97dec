//! Estimate of the bytes buffered in quinn and not yet sent. They cannot be overtaken, so writers keep them few.
//!
//! A quinn congestion controller sees every packet sent, lost and acknowledged. [`CountingController`] wraps the real one and
//! keeps the count. It is an upper estimate: header overhead is slightly overestimated, and the count is reset whenever quinn has
//! nothing to send.
//!
//! **Invariants**
//! - I1  the estimate cannot stall the link: it is zero as soon as quinn had nothing to send when an ack arrived.

use crate::Congestion;
use crate::bbr::Bbr;
use quinn::congestion::{Controller, ControllerFactory};
use quinn_proto::RttEstimator;
use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// How long quinn's buffer lasts at the path's rate: both the wait of a top-priority frame and the scheduling delay that a writer
/// can afford.
const BUFFER_TIME: Duration = Duration::from_millis(5);
/// quinn sends ten packets at once where it can.
const BUFFER_BYTES_MIN: u64 = 8 << 10;
/// After this long without progress, writers may add a little more anyway.
const STALL_TIMEOUT: Duration = Duration::from_secs(1);
/// Per-packet overhead in bytes, slightly overestimated.
const PACKET_OVERHEAD_BYTES: u64 = 64;

/// The count of one connection, shared by its controller and its writers.
#[derive(Debug, Default)]
pub(crate) struct UnsentGauge {
    unsent: AtomicU64,
    /// Writers pause at this many unsent bytes.
    limit: AtomicU64,
    room: Notify,
}

impl UnsentGauge {
    /// The gauge of a connection.
    pub(crate) fn of(connection: &quinn::Connection) -> Arc<Self> {
        let controller = connection.congestion_state().into_any().downcast::<CountingController>();
        controller.map_or_else(|_| Arc::default(), |gauged| gauged.gauge)
    }

    /// Records bytes that are about to be written to quinn.
    pub(crate) fn add(&self, bytes: u64) {
        self.unsent.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Whether quinn has enough for now.
    pub(crate) fn is_full(&self) -> bool {
        self.unsent.load(Ordering::Relaxed) >= self.limit_bytes()
    }

    /// What quinn holds at most before the writers stop, in bytes.
    pub(crate) fn limit_bytes(&self) -> u64 {
        self.limit.load(Ordering::Relaxed).max(BUFFER_BYTES_MIN)
    }

    /// Waits until quinn wants more.
    pub(crate) async fn wait_for_room(&self) {
        while self.is_full() {
            if tokio::time::timeout(STALL_TIMEOUT, self.room.notified()).await.is_err() {
                self.unsent.store(0, Ordering::Relaxed);
            }
        }
    }

    fn subtract(&self, bytes: u64) {
        // Only the controller subtracts, and concurrent additions are harmless.
        let before = self.unsent.load(Ordering::Relaxed);
        self.unsent.fetch_sub(bytes.min(before), Ordering::Relaxed);
        self.wake();
    }

    fn wake(&self) {
        if !self.is_full() {
            self.room.notify_one();
        }
    }
}

impl ControllerFactory for Congestion {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        let inner: Box<dyn Controller> = match *self {
            Self::Bbr => Box::new(Bbr::new(now, mtu)),
            Self::Cubic => Arc::new(quinn::congestion::CubicConfig::default()).build(now, mtu),
        };
        Box::new(CountingController { inner, gauge: Arc::default() })
    }
}

/// A congestion controller wrapper that updates the gauge.
struct CountingController {
    inner: Box<dyn Controller>,
    gauge: Arc<UnsentGauge>,
}

impl Controller for CountingController {
    fn on_sent(&mut self, now: Instant, bytes: u64, last_packet_number: u64) {
        self.inner.on_sent(now, bytes, last_packet_number);
        self.gauge.subtract((bytes - bytes / 16).saturating_sub(PACKET_OVERHEAD_BYTES));
    }

    fn on_ack(&mut self, now: Instant, sent: Instant, bytes: u64, app_limited: bool, rtt: &RttEstimator) {
        self.inner.on_ack(now, sent, bytes, app_limited, rtt);
        let nanos = rtt.get().as_nanos().max(1);
        let limit = u128::from(self.inner.window()) * BUFFER_TIME.as_nanos() / nanos;
        self.gauge.limit.store(u64::try_from(limit).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    fn on_end_acks(&mut self, now: Instant, in_flight: u64, app_limited: bool, largest_packet_num_acked: Option<u64>) {
        self.inner.on_end_acks(now, in_flight, app_limited, largest_packet_num_acked);
        if app_limited {
            self.gauge.unsent.store(0, Ordering::Relaxed); // I1
        }
        self.gauge.wake();
    }

    fn on_congestion_event(&mut self, now: Instant, sent: Instant, is_persistent_congestion: bool, lost_bytes: u64) {
        self.inner.on_congestion_event(now, sent, is_persistent_congestion, lost_bytes);
        // The lost bytes are retransmitted.
        self.gauge.add(lost_bytes);
    }

    fn on_mtu_update(&mut self, new_mtu: u16) {
        self.inner.on_mtu_update(new_mtu);
    }

    fn window(&self) -> u64 {
        self.inner.window()
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(Self { inner: self.inner.clone_box(), gauge: Arc::clone(&self.gauge) })
    }

    fn initial_window(&self) -> u64 {
        self.inner.initial_window()
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}

impl Controller for Bbr {
    fn on_ack(&mut self, now: Instant, sent: Instant, bytes: u64, app_limited: bool, _rtt: &RttEstimator) {
        self.record_ack(now, sent, bytes, app_limited);
    }

    fn on_end_acks(&mut self, now: Instant, _in_flight: u64, _app_limited: bool, _largest: Option<u64>) {
        self.end_acks(now);
    }

    fn on_congestion_event(&mut self, _now: Instant, _sent: Instant, is_persistent_congestion: bool, _lost: u64) {
        if is_persistent_congestion {
            self.reset();
        }
    }

    fn on_mtu_update(&mut self, new_mtu: u16) {
        self.set_mtu(new_mtu);
    }

    fn window(&self) -> u64 {
        Self::window(self)
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(self.clone())
    }

    fn initial_window(&self) -> u64 {
        Self::window(self)
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}
