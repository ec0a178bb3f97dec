//! Rate limiter for one client, or for several that share a limit.
//!
//! A charge always succeeds and returns the instant until which the caller must wait before charging again: any excess becomes
//! debt, so a batch larger than any burst just waits longer. `governor` does the counting, on a clock that shows the `now` of the
//! charge, so there is no hidden time and no entropy.
//!
//! Callers that share a limit must not all charge blindly: `reserve` serves them in call order, and `try_charge` fails while
//! there is debt (leaving the order to the caller).
//!
//! Governor counts time slices, not messages: a charge costs `amount / rate` seconds. That makes every rate exact (fractions are
//! carried over), from one message a minute to gigabytes per second.
//!
//! **Invariants**
//! - I1  over any span, the traffic that passes (reserved, or charged without debt) is at most rate × span, plus one charge and
//!   [`CREDIT`]; under constant demand it is at least rate × span, less one charge.
//! - I2  idle time or a late wake-up is credited for at most [`CREDIT`]; a new limiter starts with no credit. A burst comes on
//!   top of that, here and in I1; it is available from the start, and its remainder survives a rate change.
//! - I3  a rate change applies at once: existing debt never grows, and is at most what the same amount costs at the new rate.
//! - I4  debt is at most [`DEBT_MAX`]; a charge beyond that returns this wait and is not recorded.
//!
//! **Out of scope**  The waiting itself; which callers share a limit (`hierarchy`).
//!
//! **Tests**  `tests/limiter.rs`: rates over simulated spans, late callers, changes.

use crate::rates::Rate;
use base::Mono;
use governor::Quota;
use governor::clock::Clock;
use governor::middleware::StateInformationMiddleware;
use governor::nanos::Nanos;
use governor::state::{InMemoryState, NotKeyed};
use std::cell::Cell;
use std::num::NonZeroU32;
use std::time::Duration;

/// Maximum idle time that is credited: enough for late timers, too little to be a burst.
pub const CREDIT: Duration = Duration::from_millis(20);
/// Governor's unit: ten microseconds of the rate.
const CELL: Duration = Duration::from_micros(10);
const CELLS_PER_S: u128 = 100_000;
const CREDIT_CELLS: u32 = 2_000;
/// Longest debt: what fits governor's burst size, about twelve hours.
pub const DEBT_MAX: Duration = Duration::from_micros(10 * (u32::MAX - CREDIT_CELLS) as u64);

/// Shows governor the instant of the charge that is being taken.
#[derive(Debug)]
struct ChargeClock {
    /// A `Cell`, because governor reads the clock through a shared reference.
    instant: Cell<u64>,
}

impl Clock for ChargeClock {
    type Instant = Nanos;

    fn now(&self) -> Nanos {
        Nanos::new(self.instant.get())
    }
}

type Counter = governor::RateLimiter<NotKeyed, InMemoryState, ChargeClock, StateInformationMiddleware>;

/// The limiter for one dimension: messages or bytes.
#[derive(Debug)]
struct Meter {
    counter: Counter,
    /// `amount` may pass in `period_s`.
    amount: u64,
    period_s: u32,
    /// What the last charge cost beyond whole cells, in 1/`amount` of a cell.
    carry: u64,
    /// When the current debt is paid off.
    paid_at: Mono,
    /// Idle time that is credited beyond [`CREDIT`].
    burst: Duration,
}

impl Meter {
    /// A meter that owes `debt` at `now`, of which its burst pays the first part.
    fn new(now: Mono, amount: u64, period_s: u32, burst: Duration, debt: Duration) -> Self {
        let clock = ChargeClock { instant: Cell::new(now.0) };
        let quota = Quota::with_period(CELL).expect("RateLimiter: a cell is longer than nothing");
        let quota = quota.allow_burst(NonZeroU32::MAX);
        let counter = governor::RateLimiter::direct_with_clock(quota, clock).with_middleware();
        let mut meter = Self { counter, amount, period_s, carry: 0, paid_at: now, burst };
        // Governor starts idle, as if CREDIT had passed unused; I2 wants none of it.
        let owed = u32::try_from(debt.as_nanos() / CELL.as_nanos()).unwrap_or(u32::MAX);
        meter.take_cells(now, CREDIT_CELLS.saturating_add(owed));
        meter
    }

    fn charge(&mut self, now: Mono, amount: u64) {
        let cost = u128::from(amount) * CELLS_PER_S * u128::from(self.period_s) + u128::from(self.carry);
        let cells = cost / u128::from(self.amount);
        self.carry = u64::try_from(cost % u128::from(self.amount)).unwrap_or(0);
        self.take_cells(now, u32::try_from(cells).unwrap_or(u32::MAX));
    }

    fn take_cells(&mut self, now: Mono, cells: u32) {
        let Some(cells) = NonZeroU32::new(cells) else { return };
        self.counter.clock().instant.set(now.0);
        self.paid_at = match self.counter.check_n(cells) {
            Ok(Ok(after)) => {
                let taken = u32::MAX - after.remaining_burst_capacity();
                // An idle caller may exceed the rate by its saved credit and burst.
                let saved = u64::try_from((CREDIT + self.burst).as_nanos()).unwrap_or(u64::MAX);
                Mono((now + CELL * taken).0.saturating_sub(saved))
            }
            Ok(Err(_)) | Err(_) => now + DEBT_MAX, // I4
        };
    }

    /// The debt at `now`, converted to the rate of `amount` per `period_s` (I3).
    fn debt_at(&self, now: Mono, amount: u64, period_s: u32) -> Duration {
        let debt = self.paid_at.since(now);
        let owed = debt.as_nanos() * u128::from(self.amount) / u128::from(self.period_s);
        let at_new_rate = owed.saturating_mul(u128::from(period_s)) / u128::from(amount);
        debt.min(Duration::from_nanos(u64::try_from(at_new_rate).unwrap_or(u64::MAX)))
    }

    /// How much of a burst of this length is used up at `now`.
    fn spent_of(&self, now: Mono, burst: Duration) -> Duration {
        burst.saturating_sub(now.since(self.paid_at).saturating_sub(CREDIT).min(self.burst))
    }

    /// What CREDIT is worth, at least 1.
    fn burst(&self) -> u64 {
        let worth = u128::from(self.amount) * CREDIT.as_nanos() / (u128::from(self.period_s) * 1_000_000_000);
        u64::try_from(worth).unwrap_or(u64::MAX).max(1)
    }
}

/// How much to take in one go so that the rate stays smooth; `None` is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Burst {
    pub messages: Option<u64>,
    pub bytes: Option<u64>,
}

/// Keeps a rate of messages and a rate of bytes, either of which may be unlimited.
#[derive(Debug)]
pub struct RateLimiter {
    rate: Rate,
    burst_s: u32,
    messages: Option<Box<Meter>>,
    bytes: Option<Box<Meter>>,
}

impl RateLimiter {
    pub fn new(now: Mono, rate: Rate) -> Self {
        let mut limiter = Self { rate: Rate::NONE, burst_s: 0, messages: None, bytes: None };
        limiter.reconfigure(now, rate);
        limiter
    }

    /// Charges `messages` and `bytes` and returns the instant until which the caller must wait, or `now`. `now` must not decrease
    /// between calls.
    pub fn charge(&mut self, now: Mono, messages: u32, bytes: u64) -> Mono {
        if let Some(meter) = &mut self.messages {
            meter.charge(now, u64::from(messages));
        }
        if let Some(meter) = &mut self.bytes {
            meter.charge(now, bytes);
        }
        self.wait_until(now)
    }

    /// Charges, and returns the instant from which this traffic may pass: when all earlier charges are paid off. The instants
    /// never decrease, so callers that share the limit pass in call order.
    pub fn reserve(&mut self, now: Mono, messages: u32, bytes: u64) -> Mono {
        let pass_at = self.wait_until(now);
        self.charge(now, messages, bytes);
        pass_at
    }

    /// Charges only if there is no debt at `now`.
    ///
    /// # Errors
    /// The instant until which to wait; nothing is charged.
    pub fn try_charge(&mut self, now: Mono, messages: u32, bytes: u64) -> Result<Mono, Mono> {
        let until = self.wait_until(now);
        if until > now { Err(until) } else { Ok(self.charge(now, messages, bytes)) }
    }

    /// The instant until which a caller must wait, without charging anything.
    pub fn wait_until(&self, now: Mono) -> Mono {
        let meters = [&self.messages, &self.bytes];
        meters.into_iter().flatten().map(|meter| meter.paid_at).fold(now, Mono::max)
    }

    /// Changes the rate from this instant on (I3). The same rate again changes nothing.
    pub fn reconfigure(&mut self, now: Mono, rate: Rate) {
        if rate != self.rate {
            self.rate = rate;
            self.renew(now);
        }
    }

    /// Sets the burst: capacity left unused for up to `seconds` may be used at once (I2).
    pub fn set_burst(&mut self, now: Mono, seconds: u32) {
        if std::mem::replace(&mut self.burst_s, seconds) != seconds {
            self.renew(now);
        }
    }

    fn renew(&mut self, now: Mono) {
        let period_s = self.rate.period_s.max(1);
        let burst = Duration::from_secs(self.burst_s.into());
        renew(&mut self.messages, now, self.rate.messages, period_s, burst);
        renew(&mut self.bytes, now, self.rate.bytes, period_s, burst);
    }

    pub fn rate(&self) -> Rate {
        self.rate
    }

    /// The recommended charge size, for callers that can choose it, such as a dispatcher.
    pub fn burst(&self) -> Burst {
        let worth = |meter: &Option<Box<Meter>>| meter.as_ref().map(|meter| meter.burst());
        Burst { messages: worth(&self.messages), bytes: worth(&self.bytes) }
    }
}

fn renew(meter: &mut Option<Box<Meter>>, now: Mono, amount: Option<u64>, period_s: u32, burst: Duration) {
    let Some(amount) = amount.filter(|amount| *amount > 0) else {
        *meter = None;
        return;
    };
    match meter {
        Some(own) if own.amount == amount && own.period_s == period_s && own.burst == burst => (),
        Some(own) => {
            let debt = own.debt_at(now, amount, period_s) + own.spent_of(now, burst);
            **own = Meter::new(now, amount, period_s, burst, debt);
        }
        None => *meter = Some(Box::new(Meter::new(now, amount, period_s, burst, Duration::ZERO))),
    }
}
