//! Clock drift of simulated nodes.
//!
//! A node has a monotonic clock, for timers, and a wall clock. Each drifts at a constant rate for the whole run; wall clock jumps
//! are a separate fault (`world::nemesis`). In most seeds with drift it is at most that of bad quartz, or a few percent. In a
//! few, one node has a clock that runs at half or twice the rate.
//!
//! **Invariants**
//! - I1  after the true time from [`Drift::true_time`], a clock has counted the given duration; a nanosecond before it has not.

use crate::queue::Time;
use base::Rng;
use std::fmt;

/// Percentage of seeds with clock drift.
const DRIFTING: u64 = 40;
/// Percentage of those with one node whose clocks are far off.
const FAR_OFF: u64 = 10;
/// Maximum drift in ppm: bad quartz, and much worse.
const BOUNDS: [i32; 2] = [1000, 50_000];
/// Drift of a clock that is far off, in ppm.
const FAR: [i32; 2] = [-500_000, 1_000_000];
const MILLION: u128 = 1_000_000;

/// Clock drift in ppm; negative for a slow clock. Above -1 000 000.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Drift(pub i32);

impl Drift {
    /// The time that this clock counts during a true duration.
    pub fn local_time(self, time: Time) -> Time {
        Time::try_from(u128::from(time) * self.rate() / MILLION).unwrap_or(Time::MAX)
    }

    /// The true duration until this clock has counted the given time.
    pub fn true_time(self, counted: Time) -> Time {
        Time::try_from((u128::from(counted) * MILLION).div_ceil(self.rate())).unwrap_or(Time::MAX) // I1
    }

    /// Millionths of the true time.
    fn rate(self) -> u128 {
        u128::try_from(1_000_000 + i64::from(self.0)).unwrap_or(1).max(1)
    }
}

/// The clocks of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Clocks {
    /// The monotonic clock.
    pub mono: Drift,
    pub wall: Drift,
}

impl Clocks {
    /// The clocks of a seed's nodes. Uses its own RNG fork, so that the rest of a seed is unaffected.
    pub fn of_seed(seed: u64, nodes: usize) -> Vec<Self> {
        let mut rng = Rng::new(seed).fork("clock drift");
        if !rng.percent(DRIFTING) {
            return vec![Self::default(); nodes];
        }
        let bound = pick(&mut rng, &BOUNDS);
        let mut clocks: Vec<Self> = (0..nodes).map(|_| Self::within(bound, &mut rng)).collect();
        let far_off = rng.percent(FAR_OFF);
        let drift = Drift(pick(&mut rng, &FAR));
        let which = rng.below(3);
        let node = usize::try_from(rng.below(nodes as u64)).unwrap_or(0);
        if let Some(clocks) = clocks.get_mut(node).filter(|_| far_off) {
            clocks.mono = if which == 0 { clocks.mono } else { drift };
            clocks.wall = if which == 1 { clocks.wall } else { drift };
        }
        clocks
    }

    fn within(bound: i32, rng: &mut Rng) -> Self {
        let span = 2 * u64::from(bound.unsigned_abs());
        let mut draw = || Drift(i32::try_from(rng.range(0, span)).unwrap_or(0) - bound);
        Self { mono: draw(), wall: draw() }
    }
}

fn pick(rng: &mut Rng, among: &[i32]) -> i32 {
    rng.pick(among).copied().unwrap_or(0)
}

/// Displays the drift of each node in ppm, the monotonic clock first.
pub(crate) struct Drifting<'a>(pub(crate) &'a [Clocks]);

impl fmt::Display for Drifting<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.iter().all(|clocks| *clocks == Clocks::default()) {
            return f.write_str("none");
        }
        for (node, clocks) in self.0.iter().enumerate() {
            let comma = if node > 0 { "," } else { "" };
            write!(f, "{comma}{node}:{:+}/{:+}", clocks.mono.0, clocks.wall.0)?;
        }
        f.write_str("ppm")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::queue::{MS, SECOND};

    #[test]
    fn a_clock_that_gains_five_percent_shows_a_second_early() {
        let fast = Drift(50_000);
        assert_eq!(fast.local_time(SECOND), 1050 * MS);
        assert_eq!(fast.true_time(1050 * MS), SECOND);
        assert_eq!(Drift::default().local_time(7), 7);
        assert_eq!(Drift(-500_000).true_time(SECOND), 2 * SECOND);
        assert_eq!(Drift(-500_000).true_time(Time::MAX), Time::MAX);
    }

    #[test]
    fn a_wait_ends_when_the_clock_shows_it_and_not_before() {
        let mut rng = Rng::new(1);
        for _ in 0..10_000 {
            let drift = Drift(i32::try_from(rng.below(1_500_001)).unwrap_or(0) - 500_000);
            let counted = rng.range(1, 1000 * SECOND);
            let takes = drift.true_time(counted);
            assert!(drift.local_time(takes) >= counted && drift.local_time(takes - 1) < counted, "{drift:?} {counted}");
        }
    }

    #[test]
    fn seeds_have_true_clocks_clocks_that_drift_and_some_that_are_far_off() {
        let seeds: Vec<Vec<Clocks>> = (0..1000).map(|seed| Clocks::of_seed(seed, 6)).collect();
        let with = |least: i32| {
            let far = |drift: Drift| drift.0.abs() >= least;
            seeds.iter().filter(|all| all.iter().any(|clocks| far(clocks.mono) || far(clocks.wall))).count()
        };
        assert!((350..450).contains(&with(1)), "{}", with(1));
        assert!((150..250).contains(&with(1001)), "{}", with(1001));
        assert!((20..60).contains(&with(500_000)), "{}", with(500_000));
        assert_eq!(with(1_000_001), 0);
    }
}
