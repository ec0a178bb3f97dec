//! Options for namespaces with a primary region, and for its switchovers and failovers.

use super::{Disaster, GeoOptions, Options, Workload};
use crate::queue::{MS, SECOND};
use base::Rng;

/// Percentage of these runs with no faults other than switchovers.
const FAULT_FREE_PERCENT: u64 = 50;
/// Percentage of these worlds whose replicated subscriptions have a cumulative consumer.
const CUMULATIVE: u64 = 30;

/// How often the primary moves, and the kind of consumer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PrimaryOptions {
    /// Planned moves.
    pub switchovers: u64,
    /// Moves that do not involve the old primary.
    pub failovers: u64,
    /// Each replicated subscription has one Exclusive consumer that acknowledges cumulatively, instead of two Shared ones.
    pub cumulative: bool,
    /// The standbys mirror all state.
    pub protected: bool,
    /// The standbys are exact copies (ADR 0065).
    pub has_copies: bool,
    /// The namespace begins in the other state, and an operator changes it during the run.
    pub protection_change: Option<ProtectionChange>,
    /// A lost region returns under its name, on empty or old disks. This needs exact copies.
    pub has_wipes: bool,
    pub auto_failover: Option<AutoFailoverOptions>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProtectionChange {
    /// The standbys have replicas of their own, and become exact copies.
    Convert,
    /// The standbys are exact copies, and the namespace loses its protection.
    Unprotect,
}

/// An automatic failover whose voters are the regions, and perhaps a witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AutoFailoverOptions {
    pub timeout_ms: u64,
    pub max_loss_s: Option<u32>,
    pub is_sync: bool,
    /// Times that the current primary, or a standby, is cut off, paused or down.
    pub isolations: u64,
    pub has_witness: bool,
    /// Only composed runs have one.
    pub disaster: Option<Disaster>,
}

impl PrimaryOptions {
    /// Whether the namespace has a primary region at all.
    pub fn has_primary(&self) -> bool {
        self.switchovers + self.failovers > 0 || self.auto_failover.is_some()
    }
}

impl Options {
    /// Adds a change of the protection to a composed run with planned moves only. A failover during that change can lose progress.
    #[must_use]
    pub fn with_protection_change(mut self, change: ProtectionChange) -> Self {
        // The other workloads and the operator set up subscriptions and policies for each region, which protection would share.
        let can_begin_protected =
            |workload: &Workload| matches!(workload, Workload::Kafka | Workload::Mqtt | Workload::Amqp);
        let Some(composition) = &self.composition else { return self };
        if change == ProtectionChange::Unprotect
            && (composition.operator_actions > 0 || !self.workloads.iter().all(can_begin_protected))
        {
            return self;
        }
        let primary = &mut self.geo.primary;
        let has_failover = primary.failovers > 0 || primary.auto_failover.is_some() || self.geo.loses_region;
        if primary.has_primary() && !has_failover && primary.protected == (change == ProtectionChange::Convert) {
            primary.protection_change = Some(change);
        }
        self
    }

    /// Like [`Self::of_primary_seed`], for a protected namespace. Half of the runs without a failover lose a region.
    pub fn of_protected_seed(seed: u64) -> Self {
        // A standby redirects every lookup, so its readers can find only a single node.
        let mut options = Self::of_primary_seed(seed);
        while options.has_owners() {
            options = Self::of_primary_seed(options.seed.wrapping_add(1 << 32));
        }
        let seed = options.seed;
        let geo = &mut options.geo;
        geo.primary.protected = true;
        if geo.primary.failovers == 0 && Rng::new(seed).fork("protected options").percent(50) {
            geo.loses_region = true;
            geo.fault_free = false;
        }
        Self { topics: 2, ..options }
    }

    /// Like [`Self::of_protected_seed`], with an automatic failover instead of an operator's.
    pub fn of_lease_seed(seed: u64) -> Self {
        let mut options = Self::of_protected_seed(seed);
        let mut rng = Rng::new(seed).fork("lease options");
        let auto = AutoFailoverOptions {
            timeout_ms: rng.range(2_000, 3_000),
            max_loss_s: rng.percent(30).then_some(1),
            is_sync: rng.percent(40),
            isolations: rng.range(1, 3),
            has_witness: false,
            disaster: None,
        };
        let geo = &mut options.geo;
        geo.primary.failovers = 0;
        geo.primary.auto_failover = Some(auto);
        geo.fault_free = false;
        geo.loses_region |= auto.is_sync;
        options.limit_clock_drift();
        Self { faults_for: options.faults_for + 10 * SECOND, messages: 2 * options.messages, ..options }
    }

    /// The lease's assumption about clocks.
    pub(super) fn limit_clock_drift(&mut self) {
        self.clocks.iter_mut().for_each(|clocks| clocks.mono.0 = clocks.mono.0.clamp(-50_000, 50_000));
    }

    /// These options of a protected namespace, with exact copies and a region that loses its disks and returns.
    #[must_use]
    pub fn with_wipes(mut self) -> Self {
        self.geo.primary.has_copies = true;
        self.geo.primary.has_wipes = true;
        self.geo.loses_region = true;
        self.geo.fault_free = false;
        self
    }

    /// The options of a seed for three regions, one of which is the primary.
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
            let primary = PrimaryOptions { switchovers, failovers: 0, cumulative, ..PrimaryOptions::default() };
            let geo = GeoOptions { loses_region: false, fault_free: true, primary, ..calm.geo.clone() };
            return Self { geo, ..calm };
        }
        let primary =
            PrimaryOptions { switchovers, failovers: rng.range(0, 2), cumulative, ..PrimaryOptions::default() };
        Self { geo: GeoOptions { primary, fault_free: false, ..options.geo.clone() }, ..options }
    }
}
