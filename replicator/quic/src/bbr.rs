//! How much may be under way: what the path delivers, times its shortest round trip.
//!
//! **What**  The idea of BBR, steered by the window alone, because quinn paces by window and round trip: the line stays busy while
//! the queue in front of it stays empty, and loss that is no congestion costs only what was lost. Every eighth round asks for a
//! little more and the next one for a little less; what was more is kept, and asked for again at once. Where a queue stays all the
//! same, others keep it: then their manner is ours, so that the line is shared.
//!
//! **States**  startup (doubling until the rate stops growing, or packets queue) ──▶ cruising ──path dead for long──▶ startup
//!
//! **Invariants**
//! - I1  the window is at least [`WINDOW_PACKETS_MIN`] packets: there is always something to learn from.
//! - I2  a round in which the sender had too little to send never lowers the rate.
//!
//! **Not here**  Pacing, finding out what is lost (quinn).

use std::time::{Duration, Instant};

const WINDOW_PACKETS_MIN: u64 = 4;
/// What goes out before anything is known of the path, in bytes.
const INITIAL_WINDOW_BYTES: u64 = 48 << 10;
/// A rate that grows by less than this, in percent, for [`FULL_ROUNDS`] rounds is that of the path.
const GROWTH_PERCENT: u64 = 125;
const FULL_ROUNDS: u32 = 2;
/// Rounds of a cycle; the first asks for more, the second lets the queue drain.
const CYCLE_ROUNDS: usize = 8;
const PROBE_PERCENT: u64 = 108;
const PROBE_PERCENT_MAX: u64 = 200;
/// A round that asked for more and got this, in percent of what was known, found a faster path.
const GREW_PERCENT: u64 = 106;
const DRAIN_PERCENT: u64 = 85;
/// Where others fill the line's queue, whoever asks for no more than it gets gets less and less.
const COMPETING_PERCENT: u64 = 125;
/// Timers and acknowledgements come late by about this: what is under way meanwhile.
const SLACK: Duration = Duration::from_millis(2);
/// The shortest round trip is looked for in this and the last span of this length: paths change.
const MIN_RTT_WINDOW: Duration = Duration::from_secs(5);

/// What was sent and delivered since a packet left that was then acknowledged.
#[derive(Clone, Copy, Debug)]
struct Round {
    began: Instant,
    delivered: u64,
    /// Of that, what was acknowledged while more waited to be sent.
    while_backlogged: u64,
    is_over: bool,
    min_rtt: Option<Duration>,
}

impl Round {
    fn begin(now: Instant) -> Self {
        Self { began: now, delivered: 0, while_backlogged: 0, is_over: false, min_rtt: None }
    }

    /// Whether what was delivered is what the path gives, and not what there was to send.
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
    /// Delivered per second in the last rounds that were full.
    rates: [u64; CYCLE_ROUNDS + 2],
    next_rate: usize,
    /// The shortest round trip of this span and of the last.
    min_rtts: [Option<Duration>; 2],
    min_rtt_since: Instant,
    /// The round trip while others keep a queue.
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

    /// A packet arrived; `idle`: quinn had nothing more to send.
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

    /// Nothing came through for so long that what is known of the path is worth nothing.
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
            // What still waits although this end has let the line drain is not its own.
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
            // What was asked for came: there may be more.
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

    /// What the path delivers, in bytes per second.
    fn rate(&self) -> u64 {
        self.rates.iter().copied().max().unwrap_or(0)
    }

    fn min_rtt(&self) -> Duration {
        self.min_rtts.iter().flatten().min().copied().unwrap_or_default()
    }

    /// What is under way when the line is busy and a round trip takes this long.
    fn bdp(&self, rtt: Duration) -> u64 {
        let nanos = (rtt + SLACK).as_nanos();
        u64::try_from(u128::from(self.rate()) * nanos / 1_000_000_000).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
#[path = "bbr_tests.rs"]
mod tests;
