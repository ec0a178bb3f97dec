//! Distributed rate limit: one node's share of a rate that applies to a whole region, or to all regions.
//!
//! Every [`SharedRate::REPORT_INTERVAL`] each node reports its usage to the others. A node allows itself its max-min fair share,
//! assuming unlimited demand of its own: nodes that use less than an even share keep what they use, and the others split the
//! rest. There is no leader and no stored state, and the limiter does not know whose rate it enforces.
//!
//! **Invariants**
//! - I1  a share is at least the rate divided by the nodes that use it, this one included: a new user does not wait for a report.
//! - I2  under steady demand the nodes together use the rate, or their total demand if that is less. A node whose demand rises
//!   exceeds that until its next report.
//! - I3  a report is valid for [`SharedRate::REPORT_TTL`]: the share of a dead node returns to the others.
//!
//! **Out of scope**  Who is charged, and how reports reach other nodes (`broker`, `node`).
//!
//! **Tests**  `tests/shared_rate.rs`.

use crate::limiter::RateLimiter;
use crate::rates::Rate;
use base::{Mono, NodeId, RegionName};
use std::collections::BTreeMap;
use std::time::Duration;

/// Amounts are counted in thousandths, so that three nodes can share one message a second.
const PARTS: u32 = 1_000;

/// Messages and bytes, in thousandths; per second in a usage report.
pub type Thousandths = [u64; 2];

/// Another node, with its region unless that is this one.
pub type PeerId = (Option<RegionName>, NodeId);

/// A limiter whose rate follows what other nodes use.
#[derive(Debug)]
pub struct SharedRate {
    total: Rate,
    limiter: RateLimiter,
    /// Charged but not yet reported. A large batch is spread over the reports during which it is paid off.
    unreported: Thousandths,
    used_before: Thousandths,
    reported_at: Mono,
    reports: BTreeMap<PeerId, (Mono, Thousandths)>,
}

impl SharedRate {
    /// How often nodes report their usage.
    pub const REPORT_INTERVAL: Duration = Duration::from_secs(1);
    pub const REPORT_TTL: Duration = Duration::from_millis(2_500);

    /// Without a limit.
    pub fn new(now: Mono) -> Self {
        let limiter = RateLimiter::new(now, Rate::NONE);
        Self {
            total: Rate::NONE,
            limiter,
            unreported: [0; 2],
            used_before: [0; 2],
            reported_at: now,
            reports: BTreeMap::new(),
        }
    }

    /// The rate of the whole region, from this instant on.
    pub fn reconfigure(&mut self, now: Mono, total: Rate) {
        self.total = total;
        self.update_share(now);
    }

    /// As [`RateLimiter::set_burst`], of this node's share.
    pub fn set_burst(&mut self, now: Mono, seconds: u32) {
        self.limiter.set_burst(now, seconds);
    }

    /// Messages and bytes per second that all nodes used, as of their last reports.
    pub fn used(&self) -> [u64; 2] {
        let all =
            |index: usize| self.reports.values().map(move |(_, used)| used[index]).chain([self.used_before[index]]);
        [0, 1].map(|index| all(index).fold(0, u64::saturating_add) / u64::from(PARTS))
    }

    /// As [`RateLimiter::reserve`].
    pub fn reserve(&mut self, now: Mono, messages: u32, bytes: u64) -> Mono {
        for (unreported, amount) in self.unreported.iter_mut().zip([u64::from(messages), bytes]) {
            *unreported = unreported.saturating_add(amount.saturating_mul(PARTS.into()));
        }
        self.limiter.reserve(now, messages, bytes)
    }

    /// As [`RateLimiter::wait_until`].
    pub fn wait_until(&self, now: Mono) -> Mono {
        self.limiter.wait_until(now)
    }

    /// Handles another node's usage report.
    pub fn handle_report(&mut self, now: Mono, from: PeerId, used: Thousandths) {
        self.reports.insert(from, (now, used));
        self.update_share(now);
    }

    /// The usage to report: the higher of the last two intervals, so that pausing every other second gains nothing.
    pub fn take_report(&mut self, now: Mono) -> Thousandths {
        let ms = now.since(std::mem::replace(&mut self.reported_at, now)).as_millis().max(1);
        let share = self.limiter.rate();
        let is_paid = self.wait_until(now) <= now;
        let mut report = [0; 2];
        for (index, share) in [share.messages, share.bytes].into_iter().enumerate() {
            let unreported = u128::from(self.unreported[index]);
            let paid =
                share.filter(|_| !is_paid).map_or(unreported, |share| unreported.min(u128::from(share) * ms / 1_000));
            self.unreported[index] = u64::try_from(unreported - paid).unwrap_or(0);
            let used = u64::try_from(paid * 1_000 / ms).unwrap_or(u64::MAX);
            report[index] = used.max(std::mem::replace(&mut self.used_before[index], used));
        }
        self.update_share(now);
        report
    }

    fn update_share(&mut self, now: Mono) {
        self.reports.retain(|_, (at, _)| now.since(*at) < Self::REPORT_TTL); // I3
        let part = |total: Option<u64>, index: usize| {
            let total = total?.saturating_mul(PARTS.into()) / u64::from(self.total.period_s.max(1));
            Some(fair_share(total, self.reports.values().map(|(_, used)| used[index]).collect()))
        };
        let rate = Rate { messages: part(self.total.messages, 0), bytes: part(self.total.bytes, 1), period_s: PARTS };
        self.limiter.reconfigure(now, rate);
    }
}

/// The max-min fair share of a node with unlimited demand, given the others' usage (I2).
fn fair_share(total: u64, mut others: Vec<u64>) -> u64 {
    others.sort_unstable();
    let nodes = others.len() as u64 + 1;
    let mut left = total;
    let mut among = nodes;
    for used in others {
        if used < left / among {
            left -= used;
            among -= 1;
        }
    }
    assert!(left / among >= total / nodes, "SharedRate I1: no node gets less than an even share");
    (left / among).max(1)
}
