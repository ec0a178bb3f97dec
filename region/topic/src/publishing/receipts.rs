//! Receipt queue that enforces a topic's geo durability policy.
//!
//! A locally durable message normally gets its receipt at once. If the policy requires more, [`Receipts`] holds receipts until
//! other regions have confirmed enough, and reports when publishing is blocked and by which regions.
//!
//! **Invariants**
//! - I1  receipts are sent in arrival order, except where [`Receipts::insert`] is told otherwise.
//! - I2  bounded: when a receipt is sent, each non-exempt region has that message and all before it, or lacks none that was
//!   accepted longer ago than the bound.
//! - I3  sync: when a receipt is sent, as many regions as the policy requires have the message, or all that its producer named if
//!   fewer.
//!   Under an automatic failover, every region that is not barred has it.
//! - I4  a region whose state is unknown is assumed to lack everything.
//! - I5  message ages take at most [`BUCKETS_MAX`] buckets, however long publishing is blocked.
//!
//! **Out of scope**  Link state (`link`), responses and alarms (`publish::geo_durability`), the limit on waiting receipts
//! (`ingress`).
//!
//! **Tests**  `receipts/tests.rs`.

#[cfg(test)]
mod tests;

use base::{Mono, Now, Position, RegionName, earliest};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::GeoDurability;

/// Resolution of message ages: this many buckets per bound.
pub(crate) const BUCKETS_PER_BOUND: u32 = 32;
/// Covers twice the bound. Messages accepted later, while publishing is blocked, join the last bucket.
pub(crate) const BUCKETS_MAX: usize = 64;
/// Publishing counts as blocked once a receipt has waited this long.
pub(crate) const BLOCKED_AFTER: Duration = Duration::from_secs(1);
/// An overdue region is reported this often, until it is barred.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The replication progress of a remote region. The default means unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Confirmed {
    /// The region has all entries meant for it up to this position.
    pub up_to: Position,
    /// Broker timestamp of the first entry after `up_to`, in Unix milliseconds, if known.
    pub waiting_since_ms: Option<u64>,
    /// The bound does not apply: the region has deleted the topic, or is new and still catching up. Under an automatic failover it is
    /// barred instead, and no policy applies.
    pub is_exempt: bool,
}

impl Default for Confirmed {
    fn default() -> Self {
        Self { up_to: Position::EARLIEST, waiting_since_ms: None, is_exempt: false }
    }
}

/// A waiting receipt.
#[derive(Debug)]
pub(crate) struct Receipt<T> {
    pub response: T,
    /// The position that other regions must confirm.
    pub position: Position,
    /// The regions that the producer named; `None` for all.
    pub only: Option<Box<[RegionName]>>,
}

/// Why publishing is blocked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BlockReason {
    /// This region's lag exceeds the bound; `waited` is the lag, if known.
    Behind { region: RegionName, waited: Option<Duration> },
    /// These regions have not confirmed the message of the next receipt.
    Unconfirmed { by: Vec<RegionName>, waited: Duration },
    /// The topic is replicated to fewer regions than the policy requires.
    TooFew { regions: usize },
}

/// Consecutive entries accepted within a short time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AgeBucket {
    since: Mono,
    until: Mono,
    last: Position,
}

/// The age of the oldest entry that a region lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RegionLag {
    Zero,
    For(Duration),
    Unknown,
}

/// The waiting receipts of one topic. `T` is the response to send.
#[derive(Debug)]
pub(crate) struct Receipts<T> {
    policy: GeoDurability,
    regions: BTreeMap<RegionName, Confirmed>,
    waiting: VecDeque<(Mono, Receipt<T>)>,
    pub buckets: VecDeque<AgeBucket>,
    /// Entries up to here have no bucket: they predate this policy, or all non-exempt regions had them.
    tracked_after: Position,
    /// Entries up to `tracked_after` were accepted at or before this time.
    tracked_since: Mono,
    /// The alarm that publishing is blocked has been raised.
    alarmed: bool,
    has_failover: bool,
    /// Under an automatic failover: how long a region may block publishing, and the earliest monotonic time to report one. They are in
    /// whole seconds, because every topic has them.
    grace_s: u16,
    report_at_s: u32,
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
            has_failover: false,
            grace_s: 0,
            report_at_s: 0,
        }
    }
}

impl<T> Receipts<T> {
    /// Sets the policy. `last` is the newest durable entry.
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
            self.tracked_after = last;
            self.tracked_since = now;
        }
        self.policy = policy;
        let is_tracked = |region: &RegionName| policy != GeoDurability::Async && regions.contains(region);
        self.regions.retain(|region, _| is_tracked(region));
        for region in regions.iter().filter(|region| is_tracked(region)) {
            self.regions.entry(region.clone()).or_default(); // I4
        }
    }

    /// Sets how long a region may block publishing before it is overdue; `None` without an automatic failover.
    pub(crate) fn set_grace(&mut self, grace: Option<Duration>) {
        self.has_failover = grace.is_some();
        self.grace_s = u16::try_from(grace.unwrap_or_default().as_millis().div_ceil(1_000)).unwrap_or(u16::MAX);
    }

    pub(crate) fn has_failover(&self) -> bool {
        self.has_failover
    }

    pub(crate) fn grace(&self) -> Option<Duration> {
        self.has_failover.then(|| Duration::from_secs(self.grace_s.into()))
    }

    /// The regions that are not exempt, and lack this position.
    pub(crate) fn lacking(&self, position: Position) -> impl Iterator<Item = &RegionName> {
        self.regions
            .iter()
            .filter(move |(_, confirmed)| !confirmed.is_exempt && confirmed.up_to < position)
            .map(|(region, _)| region)
    }

    /// Whether [`Self::record_stored`] takes this position.
    pub(crate) fn is_after_stored(&self, position: Position) -> bool {
        position > self.buckets.back().map_or(self.tracked_after, |last| last.last)
    }

    fn overdue_at(&self) -> Option<Mono> {
        let grace = self.grace()?;
        let report_at = Mono(0) + Duration::from_secs(self.report_at_s.into());
        let blocked = self.waiting.front().map(|(since, _)| *since + grace.max(BLOCKED_AFTER));
        let behind = match self.policy {
            GeoDurability::Bounded { seconds } => self
                .buckets
                .front()
                .map(|first| first.since + Duration::from_millis(u64::from(seconds) * 1_000 + 1) + grace),
            GeoDurability::Async | GeoDurability::Sync { .. } => None,
        };
        earliest(blocked, behind).map(|at| at.max(report_at))
    }

    /// The regions that are to be barred.
    pub(crate) fn take_overdue(&mut self, now: Now) -> Vec<RegionName> {
        if self.overdue_at().is_none_or(|at| now.mono < at) {
            return Vec::new();
        }
        self.report_at_s = u32::try_from((now.mono + REPORT_INTERVAL).since(Mono(0)).as_secs()).unwrap_or(u32::MAX);
        self.regions.keys().filter(|region| self.is_blocked_by(region, now)).cloned().collect()
    }

    /// Whether a receipt may be sent without any check.
    pub(crate) fn is_pass_through(&self) -> bool {
        self.policy == GeoDurability::Async && self.waiting.is_empty()
    }

    pub(crate) fn policy(&self) -> GeoDurability {
        self.policy
    }

    /// Updates what each region has confirmed.
    pub(crate) fn update_confirmed(&mut self, mut of: impl FnMut(&RegionName) -> Confirmed) {
        for (region, confirmed) in &mut self.regions {
            *confirmed = of(region);
        }

        // A bucket that every region has can delay no receipt.
        let by_all = self.confirmed_by_all().unwrap_or(Position::LATEST);
        while let Some(first) = self.buckets.pop_front_if(|first| first.last <= by_all) {
            self.tracked_after = first.last;
            self.tracked_since = first.until;
        }
    }

    /// `None` if every region is exempt.
    pub(crate) fn confirmed_by_all(&self) -> Option<Position> {
        self.regions.values().filter(|confirmed| !confirmed.is_exempt).map(|confirmed| confirmed.up_to).min()
    }

    /// Records a locally durable message that was accepted at `taken`. Positions and times must ascend.
    pub(crate) fn record_stored(&mut self, taken: Mono, position: Position) {
        let GeoDurability::Bounded { seconds } = self.policy else { return };
        let length = Duration::from_secs(u64::from(seconds)) / BUCKETS_PER_BOUND;
        let is_full = self.buckets.len() >= BUCKETS_MAX; // I5
        match self.buckets.back_mut() {
            Some(last) if is_full || taken < last.since + length => {
                last.until = taken;
                last.last = position;
            }
            Some(_) | None => self.buckets.push_back(AgeBucket { since: taken, until: taken, last: position }),
        }
    }

    /// Queues the receipt of a locally durable message. It passes those for later positions, unless it `follows` them.
    pub(crate) fn insert(&mut self, now: Mono, receipt: Receipt<T>, follows: impl Fn(&T) -> bool) {
        let is_before = |(_, own): &(Mono, Receipt<T>)| own.position <= receipt.position || follows(&own.response);
        let index = self.waiting.iter().rposition(is_before).map_or(0, |last| last + 1);
        self.waiting.insert(index, (now, receipt));
    }

    /// The next receipt, if it may be sent.
    pub(crate) fn pop(&mut self, now: Now) -> Option<T> {
        let (_, next) = self.waiting.front()?;
        if !self.may_send(next, now) {
            return None; // I1
        }
        let (_, receipt) = self.waiting.pop_front()?;
        if self.waiting.is_empty() {
            self.alarmed = false;
        }
        Some(receipt.response)
    }

    pub(crate) fn may_send<R>(&self, receipt: &Receipt<R>, now: Now) -> bool {
        match self.policy {
            GeoDurability::Async => true,
            // I2
            GeoDurability::Bounded { seconds } => self.regions.values().all(|confirmed| {
                confirmed.is_exempt
                    || confirmed.up_to >= receipt.position
                    || !self.exceeds_bound(confirmed, seconds, now)
            }),
            // I3
            GeoDurability::Sync { .. } if self.has_failover() => {
                self.targets(receipt).all(|(_, confirmed)| confirmed.is_exempt || confirmed.up_to >= receipt.position)
            }
            GeoDurability::Sync { regions } => {
                let have = self.targets(receipt).filter(|(_, confirmed)| confirmed.up_to >= receipt.position).count();
                let mut needed = count(regions);
                // A message that names its regions reaches no others, so it cannot wait for more than those.
                if receipt.only.is_some() {
                    needed = needed.min(self.targets(receipt).count());
                }
                have >= needed
            }
        }
    }

    /// The regions that get the message.
    fn targets<'a, R>(&'a self, receipt: &'a Receipt<R>) -> impl Iterator<Item = (&'a RegionName, &'a Confirmed)> {
        self.regions.iter().filter(|(region, _)| receipt.only.as_ref().is_none_or(|only| only.contains(region)))
    }

    fn exceeds_bound(&self, confirmed: &Confirmed, seconds: u32, now: Now) -> bool {
        match self.lag_of(confirmed, now) {
            RegionLag::Zero => false,
            RegionLag::For(time) => time > Duration::from_secs(u64::from(seconds)),
            RegionLag::Unknown => true, // I4
        }
    }

    /// The age of the oldest entry that the region should have and lacks.
    fn lag_of(&self, confirmed: &Confirmed, now: Now) -> RegionLag {
        if confirmed.up_to < self.tracked_after {
            // Another process may have accepted it, so use the wall clock.
            let Some(since_ms) = confirmed.waiting_since_ms else { return RegionLag::Unknown };
            let time = Duration::from_millis(now.wall_ms.saturating_sub(since_ms));
            return RegionLag::For(time.max(now.mono.since(self.tracked_since)));
        }
        let first = self.buckets.iter().find(|bucket| bucket.last > confirmed.up_to);
        first.map_or(RegionLag::Zero, |bucket| RegionLag::For(now.mono.since(bucket.since)))
    }

    /// The next receipt, if it has waited long enough for publishing to count as blocked.
    fn blocked_receipt(&self, now: Now) -> Option<(Duration, &Receipt<T>)> {
        let (since, next) = self.waiting.front()?;
        Some((now.mono.since(*since), next)).filter(|(waited, _)| *waited >= BLOCKED_AFTER)
    }

    /// Whether this region blocks publishing, or would block the next publish.
    pub(crate) fn is_blocked_by(&self, region: &RegionName, now: Now) -> bool {
        let Some(confirmed) = self.regions.get(region) else { return false };
        match self.policy {
            GeoDurability::Async => false,
            GeoDurability::Bounded { .. } if confirmed.is_exempt => false,
            GeoDurability::Bounded { seconds } => match self.lag_of(confirmed, now) {
                // Do not report a region whose state will be known in a moment.
                RegionLag::Unknown => self.blocked_receipt(now).is_some(),
                RegionLag::For(_) | RegionLag::Zero => self.exceeds_bound(confirmed, seconds, now),
            },
            GeoDurability::Sync { .. } if confirmed.is_exempt && self.has_failover() => false,
            GeoDurability::Sync { .. } => self.blocked_receipt(now).is_some_and(|(_, next)| {
                self.targets(next).any(|(own, confirmed)| own == region && confirmed.up_to < next.position)
            }),
        }
    }

    /// Why publishing is blocked, or why the next publish would be.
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
                if next.only.is_none() && !self.has_failover() && self.regions.len() < count(regions) {
                    return Some(BlockReason::TooFew { regions: self.regions.len() });
                }
                Some(BlockReason::Unconfirmed { by: by.map(|(region, _)| region.clone()).collect(), waited })
            }
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.alarm_at(), self.overdue_at())
    }

    /// When to raise the alarm that publishing is blocked.
    fn alarm_at(&self) -> Option<Mono> {
        let (since, _) = self.waiting.front().filter(|_| !self.alarmed)?;
        Some(*since + BLOCKED_AFTER)
    }

    /// Returns the reason for the alarm, once per blocked period.
    pub(crate) fn on_deadline(&mut self, now: Now) -> Option<BlockReason> {
        if self.alarm_at().is_none_or(|at| now.mono < at) {
            return None;
        }
        self.alarmed = true;
        self.block_reason(now)
    }

    /// Whether publishing is blocked and the alarm has been raised.
    pub(crate) fn is_alarmed(&self) -> bool {
        self.alarmed
    }

    /// How many receipts wait.
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// The waiting responses, in order.
    pub(crate) fn responses_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut T> {
        self.waiting.iter_mut().map(|(_, receipt)| &mut receipt.response)
    }

    /// Removes and returns the responses that match `unwanted`.
    pub(crate) fn take_if(&mut self, unwanted: impl Fn(&T) -> bool) -> Vec<T> {
        let (taken, kept) = std::mem::take(&mut self.waiting)
            .into_iter()
            .partition::<VecDeque<_>, _>(|(_, own)| unwanted(&own.response));
        self.waiting = kept;
        if self.waiting.is_empty() {
            self.alarmed = false;
        }
        taken.into_iter().map(|(_, receipt)| receipt.response).collect()
    }
}

pub(crate) fn count(regions: u32) -> usize {
    usize::try_from(regions).unwrap_or(usize::MAX)
}
