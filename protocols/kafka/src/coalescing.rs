//! Starts the pipelined Produce requests of a saturated producer together, so that they share an fsync and every wake-up.
//!
//! A producer with default settings has five requests of 16 KiB in flight. If each starts as it arrives, the first gets an fsync of
//! its own, and the others wait for that one and the next.
//!
//! **Invariants**
//! - I1  requests are held only for a client that has filled its window, and has not let a hold expire since.
//! - I2  a hold lasts at most twice as long as the connection's requests take, which is what missing an fsync costs, and at most
//!   [`HOLD_MAX`].
//! - I3  holds that expire become exponentially rarer.

use crate::frame::LENGTH_BYTES;
use base::Mono;
use bytes::Buf;
use kafka_protocol::messages::ApiKey;
use std::ops::Range;
use std::time::Duration;

/// The default of `max.in.flight.requests.per.connection`, and its maximum for an idempotent producer.
const WINDOW: usize = 5;
/// About one full batch. Clients that send less want low latency, and larger requests gain little.
const REQUEST_BYTES: Range<usize> = 8 << 10..17 << 10;
/// One read takes a whole window.
pub(crate) const WINDOW_BYTES: usize = WINDOW * REQUEST_BYTES.end;
/// The default of `linger.ms`.
const HOLD_MAX: Duration = Duration::from_millis(5);
/// In requests.
const BACKOFF_MAX: usize = 256;

#[derive(Default)]
pub(crate) struct Coalescer {
    is_saturated: bool,
    held_until: Option<Mono>,
    /// This many more requests start at once.
    released: usize,
    /// The requests that the last expiry released.
    backoff: usize,
    /// Smoothed, from the start of a request to its response.
    response_time: Duration,
    /// When the request that is being timed started, and the responses before its own.
    timed: Option<(Mono, usize)>,
}

impl Coalescer {
    /// `Some` while requests are held.
    pub(crate) fn deadline(&self) -> Option<Mono> {
        self.held_until
    }

    /// Whether the complete request at the front of `input` starts now, behind `in_progress` others.
    pub(crate) fn admit(&mut self, now: Mono, input: &[u8], in_progress: usize) -> bool {
        let (buffered, may_grow) = count_requests(input);
        if self.released == 0 {
            let in_flight = buffered + in_progress;
            if buffered > 0 && in_flight >= WINDOW {
                // A client with a larger window keeps the log busy by itself.
                self.is_saturated = in_flight == WINDOW; // I1
            }
            if self.is_saturated && may_grow && buffered < WINDOW && !self.response_time.is_zero() {
                self.held_until.get_or_insert_with(|| now + HOLD_MAX.min(self.response_time * 2)); // I2
                return false;
            }
            if buffered == WINDOW {
                self.backoff /= 4;
            }
            self.release(buffered.max(1));
        }
        self.released -= 1;
        if buffered > 0 {
            self.timed.get_or_insert((now, in_progress));
        }
        true
    }

    pub(crate) fn record_response(&mut self, now: Mono) {
        match self.timed.take() {
            Some((start, 0)) => self.response_time = (self.response_time * 3 + now.since(start).min(HOLD_MAX)) / 4,
            timed => self.timed = timed.map(|(start, before)| (start, before - 1)),
        }
    }

    pub(crate) fn expire(&mut self, now: Mono) {
        if self.held_until.is_some_and(|until| until <= now) {
            self.is_saturated = false;
            self.backoff = (self.backoff * 2).clamp(WINDOW, BACKOFF_MAX); // I3
            self.release(self.backoff);
        }
    }

    /// No more requests will arrive.
    pub(crate) fn disable(&mut self) {
        self.release(usize::MAX);
    }

    fn release(&mut self, requests: usize) {
        self.held_until = None;
        self.released = requests;
    }
}

/// The complete Produce requests of [`REQUEST_BYTES`] at the front, and whether the next may be another.
fn count_requests(mut input: &[u8]) -> (usize, bool) {
    let mut count = 0;
    loop {
        let mut header = input;
        let (Ok(length), Ok(key)) = (header.try_get_u32(), header.try_get_i16()) else { return (count, true) };
        let bytes = LENGTH_BYTES + length as usize;
        if key != ApiKey::Produce as i16 || !REQUEST_BYTES.contains(&bytes) {
            return (count, false);
        }
        let Some(rest) = input.get(bytes..) else { return (count, true) };
        input = rest;
        count += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Mono = Mono(1_000_000_000);

    fn requests(count: usize, length: u32) -> Vec<u8> {
        [&length.to_be_bytes()[..], &vec![0; length as usize]].concat().repeat(count)
    }

    fn with_response_time(time: Duration) -> Coalescer {
        let mut coalescer = Coalescer::default();
        for _ in 0..20 {
            assert!(coalescer.admit(Mono(0), &requests(1, 16_000), 0));
            coalescer.record_response(Mono(0) + time);
        }
        coalescer
    }

    #[test]
    fn the_requests_of_a_full_window_start_together() {
        let mut coalescer = with_response_time(HOLD_MAX);
        let mut admit = |count, in_progress| coalescer.admit(NOW, &requests(count, 16_000), in_progress);
        assert!((0..4).all(|in_progress| admit(1, in_progress)), "Coalescer I1");
        assert!(!admit(1, 4));
        for _ in 0..3 {
            assert!((1..5).all(|count| !admit(count, 0)));
            assert!((0..5).all(|started| admit(5 - started, started)));
        }
        assert!(admit(1, 5) && admit(1, 0), "the client has a larger window");
    }

    #[test]
    fn a_hold_is_bounded_and_ends_with_another_kind_of_request_or_a_disconnect() {
        let one = requests(1, 16_000);
        for time in [HOLD_MAX / 10, HOLD_MAX * 10] {
            let mut coalescer = with_response_time(time);
            assert!(!coalescer.admit(NOW, &one, 4) && !coalescer.admit(NOW + HOLD_MAX / 20, &one, 0));
            assert!(coalescer.deadline().unwrap() <= NOW + HOLD_MAX.min(time * 2), "Coalescer I2");
            assert!(coalescer.admit(NOW, &[one.clone(), requests(1, 100)].concat(), 0));
            assert!(coalescer.admit(NOW, &requests(1, 100), 1) && !coalescer.admit(NOW, &one, 2));
            coalescer.disable();
            assert!(coalescer.deadline().is_none() && coalescer.admit(NOW, &one, 4));
        }
    }

    #[test]
    fn a_client_that_refills_its_window_slowly_is_rarely_held() {
        let mut coalescer = with_response_time(HOLD_MAX);
        let one = requests(1, 16_000);
        let mut holds = 0;
        for _ in 0..10_000 {
            holds += usize::from(!coalescer.admit(NOW, &one, 4));
            coalescer.expire(NOW + HOLD_MAX);
        }
        assert!((40..50).contains(&holds), "Coalescer I3: {holds}");
    }
}
