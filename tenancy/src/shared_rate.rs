//! One node's part of a rate that holds for all nodes of a region, or of all regions, together.
//!
//! **What**  At each [`SharedRate::REPORT_INTERVAL`] every node tells the others what it used. A node allows itself what it would get if the rate
//! were divided fairly and it wanted all it can have: those that use less than an even share keep what they use, the others
//! divide the rest. Nobody leads and nothing is stored. It knows nothing of whose rate it keeps.
//!
//! **Invariants**
//! - I1  a share is at least the rate divided by the nodes that use it, this one included: who begins does not wait for a beat.
//! - I2  under steady demand the nodes together use the rate, or all they want if that is less. A node whose demand rises adds to
//!   that until its next beat.
//! - I3  what a node said counts for [`SharedRate::REPORT_TTL`]: the share of one that is gone returns to the others.
//!
//! **Not here**  Who is charged, and how words reach other nodes (`broker`, `node`).
//!
//! **Tests**  `tests/shared_rate.rs`.

use crate::limiter::RateLimiter;
use crate::rates::Rate;
use base::{Mono, NodeId, RegionName};
use std::collections::BTreeMap;
use std::time::Duration;

/// Amounts are counted in thousandths, so that three nodes can share one message a second.
const PARTS: u32 = 1_000;

/// Messages and bytes, in thousandths; as a use, per second.
pub type Thousandths = [u64; 2];

/// Another node, with its region unless that is this one.
pub type PeerId = (Option<RegionName>, NodeId);

/// A limiter whose rate follows what other nodes use.
#[derive(Debug)]
pub struct SharedRate {
    total: Rate,
    limiter: RateLimiter,
    /// Charged and not told yet. A large batch is told over all the beats in which it is paid for.
    unreported: Thousandths,
    used_before: Thousandths,
    reported_at: Mono,
    reports: BTreeMap<PeerId, (Mono, Thousandths)>,
}

impl SharedRate {
    /// How often nodes tell what they use.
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

    /// Messages and bytes a second that all nodes used, as of their last beats.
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

    /// Another node said what it uses.
    pub fn handle_report(&mut self, now: Mono, from: PeerId, used: Thousandths) {
        self.reports.insert(from, (now, used));
        self.update_share(now);
    }

    /// What to tell the others: the higher use of the last two beats, so that pausing every other second gains nothing.
    pub fn take_report(&mut self, now: Mono) -> Thousandths {
        let ms = now.since(std::mem::replace(&mut self.reported_at, now)).as_millis().max(1);
        let (share, is_paid) = (self.limiter.rate(), self.wait_until(now) <= now);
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

/// The max-min fair share of one who wants everything, beside others that use so much (I2).
fn fair_share(total: u64, mut others: Vec<u64>) -> u64 {
    others.sort_unstable();
    let nodes = others.len() as u64 + 1;
    let (mut left, mut among) = (total, nodes);
    for used in others {
        if used < left / among {
            (left, among) = (left - used, among - 1);
        }
    }
    assert!(left / among >= total / nodes, "SharedRate I1: nobody has less than an even share");
    (left / among).max(1)
}
