//! What a seed decides for namespaces that have a home region, and for the operators who move it.

use super::{GeoOptions, Options};
use crate::queue::{MS, SECOND};
use base::Rng;

/// Of a hundred worlds with a home, so many see nothing else go wrong than that it moves.
const FAULT_FREE_PERCENT: u64 = 50;
/// Percentage of these worlds whose replicated subscriptions have a cumulative consumer.
const CUMULATIVE: u64 = 30;

/// Operators.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PrimaryOptions {
    /// Planned moves.
    pub switchovers: u64,
    /// Moves that do not ask the old home.
    pub failovers: u64,
    /// Each replicated subscription has one Exclusive consumer that acknowledges cumulatively, instead of two Shared ones.
    pub cumulative: bool,
}

impl PrimaryOptions {
    /// Whether the namespace has a home at all.
    pub fn has_primary(&self) -> bool {
        self.switchovers + self.failovers > 0
    }
}

impl Options {
    /// The options of a seed for three regions, one of which serves.
    pub fn of_primary_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("home options");
        let base = Self::of_geo_seed(seed);
        let geo = GeoOptions { departures: 0, ..base.geo.clone() };
        let options = Self {
            messages: rng.range(20, 60),
            pause_max: rng.range(50, 500) * MS,
            faults_for: rng.range(10, 20) * SECOND,
            local_messages: false,
            geo,
            ..base
        };
        let orderly = rng.percent(FAULT_FREE_PERCENT);
        let switchovers = rng.range(1, 4);
        let cumulative = Rng::new(seed).fork("cumulative consumers").percent(CUMULATIVE);
        if orderly {
            let calm = options.without_faults();
            let primary = PrimaryOptions { switchovers, failovers: 0, cumulative };
            let geo = GeoOptions { loses_region: false, fault_free: true, primary, ..calm.geo.clone() };
            return Self { geo, ..calm };
        }
        let primary = PrimaryOptions { switchovers, failovers: rng.range(0, 2), cumulative };
        Self { geo: GeoOptions { primary, fault_free: false, ..options.geo.clone() }, ..options }
    }
}
