//! Which receipts of a topic may leave, by what other regions have confirmed.
//!
//! **What**  A message that is durable here has earned its receipt; the policy may want more. [`Receipts`] keeps receipts back until
//! other regions have confirmed enough, and says when publishing waits for them, and for whom.
//!
//! **Invariants**
//! - I1  receipts leave in the order in which they came.
//! - I2  bounded: when a receipt leaves, each region that counts has that message and all before it, or lacks none that was
//!   taken longer ago than the bound.
//! - I3  sync: when a receipt leaves, as many regions as the policy wants have the message; where its producer named fewer, all of those.
//! - I4  what is not known counts against: a region nobody has heard of lacks everything.
//! - I5  ages take [`BUCKETS_MAX`] items, however long publishing waits.
//!
//! **Not here**  What a link has confirmed (`link`), telling clients and people (`publish::regions`), how many receipts may wait (`ingress`).
//!
//! **Tests**  `receipts/tests.rs`.

#[cfg(test)]
mod tests;

use base::{Mono, Now, Position, RegionName};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::GeoDurability;

/// Ages are known as exactly as this part of the bound …
const BUCKETS_PER_BOUND: u32 = 32;
/// … for twice the bound; what is taken later, while publishing waits, counts as taken then.
const BUCKETS_MAX: usize = 64;
/// A receipt that waited for as long as this says that publishing is held.
pub(crate) const BLOCKED_AFTER: Duration = Duration::from_secs(1);

/// What is known of another region. The default is that nothing is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Confirmed {
    /// Up to here it has everything that it is to get.
    pub up_to: Position,
    /// When the first entry behind that was taken, Unix milliseconds, as far as known.
    pub waiting_since_ms: Option<u64>,
    /// The bound does not count it: it has deleted the topic, or is new and still gets what was published before it was added.
    pub is_exempt: bool,
}

impl Default for Confirmed {
    fn default() -> Self {
        Self { up_to: Position::EARLIEST, waiting_since_ms: None, is_exempt: false }
    }
}

/// A receipt that waits.
#[derive(Debug)]
pub(crate) struct Receipt<T> {
    pub response: T,
    /// What other regions must have.
    pub position: Position,
    /// The regions that the producer named; `None` for all.
    pub only: Option<Box<[RegionName]>>,
}

/// Why publishing waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BlockReason {
    /// This region lacks a message for longer than the bound, if it is known for how long.
    Behind { region: RegionName, waited: Option<Duration> },
    /// These have not confirmed the message whose receipt is next.
    Unconfirmed { by: Vec<RegionName>, waited: Duration },
    /// The topic is replicated to fewer regions than must have a message.
    TooFew { regions: usize },
}

/// Entries taken one soon after the other.
#[derive(Clone, Copy, Debug)]
struct AgeBucket {
    since: Mono,
    until: Mono,
    last: Position,
}

/// How long a region has lacked something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RegionLag {
    Zero,
    For(Duration),
    Unknown,
}

/// The receipts of one topic. `T` is whatever leaves.
#[derive(Debug)]
pub(crate) struct Receipts<T> {
    policy: GeoDurability,
    regions: BTreeMap<RegionName, Confirmed>,
    waiting: VecDeque<(Mono, Receipt<T>)>,
    buckets: VecDeque<AgeBucket>,
    /// Of entries up to here no stretch is kept: they are from before this policy, or all regions that count had them …
    tracked_after: Position,
    /// … and they were taken at this moment or before.
    tracked_since: Mono,
    /// Somebody was told that publishing is held.
    alarmed: bool,
}

impl<T> Default for Receipts<T> {
    fn default() -> Self {
        Self {
            policy: GeoDurability::Async,
            regions: BTreeMap::new(),
            waiting: VecDeque::new(),
            buckets: VecDeque::new(),
            tracked_after: Position::EARLIEST,
            tracked_since: Mono(0),
            alarmed: false,
        }
    }
}

impl<T> Receipts<T> {
    /// What holds from now on. `last` is the newest durable entry.
    pub(crate) fn set_policy(
        &mut self,
        now: Mono,
        policy: GeoDurability,
        regions: &BTreeSet<RegionName>,
        last: Position,
    ) {
        let is_bounded = |policy| matches!(policy, GeoDurability::Bounded { .. });
        if !(is_bounded(policy) && is_bounded(self.policy)) {
            self.buckets.clear();
            (self.tracked_after, self.tracked_since) = (last, now);
        }
        self.policy = policy;
        let is_tracked = |region: &RegionName| policy != GeoDurability::Async && regions.contains(region);
        self.regions.retain(|region, _| is_tracked(region));
        for region in regions.iter().filter(|region| is_tracked(region)) {
            self.regions.entry(region.clone()).or_default(); // I4
        }
    }

    /// Whether a receipt may leave without a look at anything.
    pub(crate) fn is_pass_through(&self) -> bool {
        self.policy == GeoDurability::Async && self.waiting.is_empty()
    }

    pub(crate) fn policy(&self) -> GeoDurability {
        self.policy
    }

    /// Takes over what regions have confirmed.
    pub(crate) fn update_confirmed(&mut self, mut of: impl FnMut(&RegionName) -> Confirmed) {
        self.regions.iter_mut().for_each(|(region, confirmed)| *confirmed = of(region));
        let counted = self.regions.values().filter(|confirmed| !confirmed.is_exempt);
        let by_all = counted.map(|confirmed| confirmed.up_to).min().unwrap_or(Position::LATEST);
        while let Some(first) = self.buckets.front().filter(|first| first.last <= by_all) {
            (self.tracked_after, self.tracked_since) = (first.last, first.until);
            self.buckets.pop_front();
        }
    }

    /// A message is durable here; it was taken at `taken`. Positions and times ascend.
    pub(crate) fn record_stored(&mut self, taken: Mono, position: Position) {
        let GeoDurability::Bounded { seconds } = self.policy else { return };
        let length = Duration::from_secs(u64::from(seconds)) / BUCKETS_PER_BOUND;
        let is_full = self.buckets.len() >= BUCKETS_MAX; // I5
        match self.buckets.back_mut() {
            Some(last) if is_full || taken < last.since + length => (last.until, last.last) = (taken, position),
            Some(_) | None => self.buckets.push_back(AgeBucket { since: taken, until: taken, last: position }),
        }
    }

    /// A receipt that its message has earned here.
    pub(crate) fn push(&mut self, now: Mono, receipt: Receipt<T>) {
        self.waiting.push_back((now, receipt));
    }

    /// The next receipt that may leave.
    pub(crate) fn pop(&mut self, now: Now) -> Option<T> {
        let (_, next) = self.waiting.front()?;
        if !self.may_send(next, now) {
            return None; // I1
        }
        let (_, receipt) = self.waiting.pop_front()?;
        self.alarmed &= !self.waiting.is_empty();
        Some(receipt.response)
    }

    fn may_send(&self, receipt: &Receipt<T>, now: Now) -> bool {
        match self.policy {
            GeoDurability::Async => true,
            // I2
            GeoDurability::Bounded { seconds } => self.regions.values().all(|confirmed| {
                confirmed.is_exempt
                    || confirmed.up_to >= receipt.position
                    || !self.exceeds_bound(confirmed, seconds, now)
            }),
            // I3
            GeoDurability::Sync { regions } => {
                let have = self.targets(receipt).filter(|(_, confirmed)| confirmed.up_to >= receipt.position).count();
                let named = receipt.only.as_ref().map(|_| self.targets(receipt).count());
                have >= named.unwrap_or(usize::MAX).min(count(regions))
            }
        }
    }

    /// The regions that get the message.
    fn targets<'a>(&'a self, receipt: &'a Receipt<T>) -> impl Iterator<Item = (&'a RegionName, &'a Confirmed)> {
        self.regions.iter().filter(|(region, _)| receipt.only.as_ref().is_none_or(|only| only.contains(region)))
    }

    fn exceeds_bound(&self, confirmed: &Confirmed, seconds: u32, now: Now) -> bool {
        match self.lag_of(confirmed, now) {
            RegionLag::Zero => false,
            RegionLag::For(time) => time > Duration::from_secs(u64::from(seconds)),
            RegionLag::Unknown => true, // I4
        }
    }

    /// How long the region has lacked something that it is to get.
    fn lag_of(&self, confirmed: &Confirmed, now: Now) -> RegionLag {
        if confirmed.up_to < self.tracked_after {
            // Perhaps another process took it: the clock of the wall tells when.
            let Some(since_ms) = confirmed.waiting_since_ms else { return RegionLag::Unknown };
            let time = Duration::from_millis(now.wall_ms.saturating_sub(since_ms));
            return RegionLag::For(time.max(now.mono.since(self.tracked_since)));
        }
        let first = self.buckets.iter().find(|bucket| bucket.last > confirmed.up_to);
        first.map_or(RegionLag::Zero, |bucket| RegionLag::For(now.mono.since(bucket.since)))
    }

    /// The next receipt, when it has waited for so long that publishing is held.
    fn blocked_receipt(&self, now: Now) -> Option<(Duration, &Receipt<T>)> {
        let (since, next) = self.waiting.front()?;
        Some((now.mono.since(*since), next)).filter(|(waited, _)| *waited >= BLOCKED_AFTER)
    }

    /// Whether publishing waits for this region, or would wait if somebody published.
    pub(crate) fn is_blocked_by(&self, region: &RegionName, now: Now) -> bool {
        let Some(confirmed) = self.regions.get(region) else { return false };
        match self.policy {
            GeoDurability::Async => false,
            GeoDurability::Bounded { .. } if confirmed.is_exempt => false,
            GeoDurability::Bounded { seconds } => match self.lag_of(confirmed, now) {
                // Nobody is told of what will be known in a moment.
                RegionLag::Unknown => self.blocked_receipt(now).is_some(),
                RegionLag::For(_) | RegionLag::Zero => self.exceeds_bound(confirmed, seconds, now),
            },
            GeoDurability::Sync { .. } => self.blocked_receipt(now).is_some_and(|(_, next)| {
                self.targets(next).any(|(own, confirmed)| own == region && confirmed.up_to < next.position)
            }),
        }
    }

    /// Why publishing waits, or would wait if somebody published.
    pub(crate) fn block_reason(&self, now: Now) -> Option<BlockReason> {
        let by = self.regions.iter().filter(|(region, _)| self.is_blocked_by(region, now));
        match self.policy {
            GeoDurability::Async => None,
            GeoDurability::Bounded { .. } => {
                let lacking = by.map(|(region, confirmed)| match self.lag_of(confirmed, now) {
                    RegionLag::For(time) => (Some(time), region),
                    RegionLag::Zero | RegionLag::Unknown => (None, region),
                });
                let (waited, region) = lacking.max()?;
                Some(BlockReason::Behind { region: region.clone(), waited })
            }
            GeoDurability::Sync { regions } => {
                let (waited, next) = self.blocked_receipt(now)?;
                if next.only.is_none() && self.regions.len() < count(regions) {
                    return Some(BlockReason::TooFew { regions: self.regions.len() });
                }
                Some(BlockReason::Unconfirmed { by: by.map(|(region, _)| region.clone()).collect(), waited })
            }
        }
    }

    /// When somebody is to be told that publishing is held.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let (since, _) = self.waiting.front().filter(|_| !self.alarmed)?;
        Some(*since + BLOCKED_AFTER)
    }

    /// Why publishing is held, once for each time that it is.
    pub(crate) fn on_deadline(&mut self, now: Now) -> Option<BlockReason> {
        if self.next_deadline().is_none_or(|at| now.mono < at) {
            return None;
        }
        self.alarmed = true;
        self.block_reason(now)
    }

    /// Whether publishing is held and somebody was told so.
    pub(crate) fn is_alarmed(&self) -> bool {
        self.alarmed
    }

    /// How many receipts wait.
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// What waits, in order.
    pub(crate) fn responses_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut T> {
        self.waiting.iter_mut().map(|(_, receipt)| &mut receipt.response)
    }

    /// Takes out what nobody waits for any more.
    pub(crate) fn take_if(&mut self, unwanted: impl Fn(&T) -> bool) -> Vec<T> {
        let (taken, kept) = std::mem::take(&mut self.waiting)
            .into_iter()
            .partition::<VecDeque<_>, _>(|(_, own)| unwanted(&own.response));
        self.waiting = kept;
        self.alarmed &= !self.waiting.is_empty();
        taken.into_iter().map(|(_, receipt)| receipt.response).collect()
    }
}

fn count(regions: u32) -> usize {
    usize::try_from(regions).unwrap_or(usize::MAX)
}
