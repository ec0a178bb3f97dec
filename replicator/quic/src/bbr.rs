//! BBR-style congestion control: the window is the delivery rate times the minimum RTT.
//!
//! Only the window is controlled, because quinn paces by window and RTT. The link stays busy while the bottleneck queue stays
//! empty, and non-congestive loss costs only the lost packets. Every eighth round probes for more bandwidth and the next one
//! drains; a successful probe is kept and repeated at once. A queue that persists after draining belongs to competing flows: the
//! controller then becomes as aggressive as they are, to get its share.
//!
//! **States**  startup (doubling until the rate stops growing, or packets queue) ──▶ cruising ──path dead for long──▶ startup
//!
//! **Invariants**
//! - I1  the window is at least [`WINDOW_PACKETS_MIN`] packets, so there are always samples.
//! - I2  an application-limited round never lowers the rate.
//!
//! **Out of scope**  Pacing and loss detection (quinn).

use std::time::{Duration, Instant};

const WINDOW_PACKETS_MIN: u64 = 4;
const INITIAL_WINDOW_BYTES: u64 = 48 << 10;
/// Startup ends when the rate stays below this percentage of its best for [`FULL_ROUNDS`] rounds.
const GROWTH_PERCENT: u64 = 125;
const FULL_ROUNDS: u32 = 2;
/// Rounds per cycle; the first probes for bandwidth, the second drains the queue.
const CYCLE_ROUNDS: usize = 8;
const PROBE_PERCENT: u64 = 108;
const PROBE_PERCENT_MAX: u64 = 200;
/// A probe that reaches this percentage of the known rate has found more bandwidth.
const GREW_PERCENT: u64 = 106;
const DRAIN_PERCENT: u64 = 85;
/// Window gain while competing flows fill the queue; without it this flow's share keeps shrinking.
const COMPETING_PERCENT: u64 = 125;
/// Typical lateness of timers and acks; the window also covers this time.
const SLACK: Duration = Duration::from_millis(2);
/// The minimum RTT is taken over the current and the previous period of this length, because paths change.
const MIN_RTT_WINDOW: Duration = Duration::from_secs(5);

/// One round trip: ends when a packet sent after its start is acknowledged.
#[derive(Clone, Copy, Debug)]
struct Round {
    began: Instant,
    delivered: u64,
    /// The part of `delivered` that was acknowledged while more data was waiting.
    while_backlogged: u64,
    is_over: bool,
    min_rtt: Option<Duration>,
}

impl Round {
    fn begin(now: Instant) -> Self {
        Self { began: now, delivered: 0, while_backlogged: 0, is_over: false, min_rtt: None }
    }

    /// Whether the round was limited by the path rather than by the application.
    fn is_full(&self) -> bool {
        self.while_backlogged * 2 > self.delivered
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Startup { best: u64, rounds_without_growth: u32 },
    Cruising { round: usize, probe_percent: u64 },
}

const STARTUP: Phase = Phase::Startup { best: 0, rounds_without_growth: 0 };

/// The model of one path.
#[derive(Clone, Debug)]
pub(crate) struct Bbr {
    mtu: u64,
    window: u64,
    phase: Phase,
    round: Round,
    /// Delivery rates of the last path-limited rounds, in bytes per second.
    rates: [u64; CYCLE_ROUNDS + 2],
    next_rate: usize,
    /// The minimum RTT of the current and the previous period.
    min_rtts: [Option<Duration>; 2],
    min_rtt_since: Instant,
    /// The RTT while competing flows keep a standing queue.
    competing_rtt: Option<Duration>,
}

impl Bbr {
    pub(crate) fn new(now: Instant, mtu: u16) -> Self {
        Self {
            mtu: mtu.into(),
            window: INITIAL_WINDOW_BYTES,
            phase: STARTUP,
            round: Round::begin(now),
            rates: [0; CYCLE_ROUNDS + 2],
            next_rate: 0,
            min_rtts: [None; 2],
            min_rtt_since: now,
            competing_rtt: None,
        }
    }

    pub(crate) fn window(&self) -> u64 {
        self.window.max(WINDOW_PACKETS_MIN * self.mtu) // I1
    }

    pub(crate) fn set_mtu(&mut self, mtu: u16) {
        self.mtu = mtu.into();
    }

    /// A packet was acknowledged; `idle`: quinn had nothing more to send.
    pub(crate) fn record_ack(&mut self, now: Instant, sent: Instant, bytes: u64, idle: bool) {
        self.round.delivered += bytes;
        self.round.while_backlogged += if idle { 0 } else { bytes };
        self.round.is_over |= sent >= self.round.began;
        let took = now.saturating_duration_since(sent);
        self.min_rtts[0] = Some(self.min_rtts[0].map_or(took, |min_rtt| min_rtt.min(took)));
        self.round.min_rtt = Some(self.round.min_rtt.map_or(took, |shortest| shortest.min(took)));
        if let Phase::Startup { .. } = self.phase
            && !idle
        {
            self.window += bytes;
        }
    }

    /// A batch of acknowledgements is complete.
    pub(crate) fn end_acks(&mut self, now: Instant) {
        if now.saturating_duration_since(self.min_rtt_since) >= MIN_RTT_WINDOW && self.min_rtts[0].is_some() {
            self.min_rtts = [None, self.min_rtts[0]];
            self.min_rtt_since = now;
        }
        if self.round.is_over && now > self.round.began {
            self.end_round(now);
        }
    }

    /// Discards the path model after persistent congestion.
    pub(crate) fn reset(&mut self) {
        self.phase = STARTUP;
        self.rates = [0; CYCLE_ROUNDS + 2];
        self.window = WINDOW_PACKETS_MIN * self.mtu;
    }

    fn end_round(&mut self, now: Instant) {
        let nanos = now.duration_since(self.round.began).as_nanos().max(1);
        let rate = u64::try_from(u128::from(self.round.delivered) * 1_000_000_000 / nanos).unwrap_or(u64::MAX);
        let known = self.rate();
        let was_full = self.round.is_full();
        if was_full || rate > known {
            // I2
            self.rates[self.next_rate] = rate;
            self.next_rate = (self.next_rate + 1) % self.rates.len();
        }
        let min_rtt = self.min_rtt();
        let queue = self.round.min_rtt.filter(|shortest| was_full && *shortest > min_rtt + min_rtt / 10 + 2 * SLACK);
        match self.phase {
            // A queue that remains after the drain round belongs to other flows.
            Phase::Cruising { round: 1, .. } => self.competing_rtt = queue,
            Phase::Cruising { round: 2, .. } => self.competing_rtt = self.competing_rtt.and(queue),
            _ => (),
        }
        self.round = Round::begin(now);
        self.phase = match self.phase {
            Phase::Startup { .. } if queue.is_some() => Phase::Cruising { round: 1, probe_percent: PROBE_PERCENT },
            Phase::Startup { best, .. } if rate * 100 >= best * GROWTH_PERCENT => {
                Phase::Startup { best: rate, rounds_without_growth: 0 }
            }
            Phase::Startup { best, rounds_without_growth } if was_full => match rounds_without_growth + 1 {
                FULL_ROUNDS => Phase::Cruising { round: 1, probe_percent: PROBE_PERCENT },
                more => Phase::Startup { best, rounds_without_growth: more },
            },
            startup @ Phase::Startup { .. } => startup,
            // The probe succeeded: probe further.
            Phase::Cruising { round: 0, probe_percent } if was_full && rate * 100 >= known * GREW_PERCENT => {
                Phase::Cruising { round: 0, probe_percent: (probe_percent + 20).min(PROBE_PERCENT_MAX) }
            }
            Phase::Cruising { round, .. } => {
                Phase::Cruising { round: (round + 1) % CYCLE_ROUNDS, probe_percent: PROBE_PERCENT }
            }
        };
        if let Phase::Cruising { round, probe_percent } = self.phase {
            let percent = match round {
                0 => probe_percent,
                1 => DRAIN_PERCENT,
                _ if self.competing_rtt.is_some() => COMPETING_PERCENT,
                _ => 100,
            };
            let rtt = self.competing_rtt.filter(|_| round != 1).unwrap_or_else(|| self.min_rtt());
            self.window = self.bdp(rtt) * percent / 100 + 3 * self.mtu;
        }
    }

    /// The estimated bandwidth, in bytes per second.
    fn rate(&self) -> u64 {
        self.rates.iter().copied().max().unwrap_or(0)
    }

    fn min_rtt(&self) -> Duration {
        self.min_rtts.iter().flatten().min().copied().unwrap_or_default()
    }

    /// The bandwidth-delay product for this RTT.
    fn bdp(&self, rtt: Duration) -> u64 {
        let nanos = (rtt + SLACK).as_nanos();
        u64::try_from(u128::from(self.rate()) * nanos / 1_000_000_000).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
#[path = "bbr_tests.rs"]
mod tests;
