//! The kinds of run. Each is a command of `sim`, and derives [`Options`] from a seed.

use crate::options::{Options, Pins, Variant, Workload};

/// A kind of run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Run,
    Cluster,
    Takeover,
    Reset,
    Tenants,
    Resubscribe,
    Recreate,
    Geo,
    Primary,
    Protected,
    Lease,
    Recovery,
    Offload,
    FailingStore,
    Variant(Variant),
    Workload(Workload),
    Roles,
    Zones,
    Mixed,
    System,
    Memory,
    Eviction,
    RoleQuota,
    Caching,
    PowerLoss,
    Object,
    ObjectProtocols,
    LostData,
    LostEntries,
}

impl Kind {
    pub fn all() -> Vec<Self> {
        let mut all = vec![Self::Run, Self::Cluster, Self::Takeover, Self::Reset, Self::Tenants, Self::Resubscribe];
        all.extend([Self::Recreate, Self::Geo, Self::Primary, Self::Protected, Self::Lease]);
        all.extend([Self::Recovery, Self::Offload, Self::FailingStore]);
        all.extend([Self::Roles, Self::Zones]);
        all.extend(Variant::ALL.map(Self::Variant));
        all.extend(Workload::ALL.map(Self::Workload));
        all.extend([Self::Mixed, Self::System, Self::Memory, Self::RoleQuota, Self::Caching, Self::PowerLoss]);
        all.extend([Self::Object, Self::ObjectProtocols, Self::LostData, Self::LostEntries, Self::Eviction]);
        all
    }

    /// The command that runs it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Run => "run",
            Self::Cluster => "cluster",
            Self::Takeover => "takeover",
            Self::Reset => "reset",
            Self::Tenants => "tenants",
            Self::Resubscribe => "resubscribe",
            Self::Recreate => "recreate",
            Self::Geo => "geo",
            Self::Primary => "home",
            Self::Protected => "protected",
            Self::Lease => "lease",
            Self::Recovery => "recovery",
            Self::Offload => "offload",
            Self::FailingStore => "failing-store",
            Self::Variant(variant) => variant.name(),
            Self::Workload(workload) => workload.name(),
            Self::Roles => "roles",
            Self::Zones => "zones",
            Self::Mixed => "mixed",
            Self::System => "system",
            Self::Memory => "memory",
            Self::Eviction => "eviction",
            Self::RoleQuota => "role-quota",
            Self::Caching => "caching",
            Self::PowerLoss => "power-loss",
            Self::Object => "object",
            Self::ObjectProtocols => "object-protocols",
            Self::LostData => Workload::LostData.name(),
            Self::LostEntries => "lost-entries",
        }
    }

    /// Whether its runs draw their shape from the seed, so that all [`Pins`] apply.
    pub fn is_composed(self) -> bool {
        self.options(0).composition.is_some()
    }

    pub fn options(self, seed: u64) -> Options {
        self.pinned_options(seed, &Pins::default())
    }

    pub fn pinned_options(self, seed: u64, pins: &Pins) -> Options {
        let options = match self {
            Self::Run => Options::of_seed(seed),
            Self::Cluster => Options::of_cluster_seed(seed),
            Self::Takeover => Options::of_takeover_seed(seed),
            Self::Reset => Options::of_reset_seed(seed),
            Self::Tenants => Options::of_tenants_seed(seed),
            Self::Resubscribe => Options::of_resubscribe_seed(seed),
            Self::Recreate => Options::of_recreate_seed(seed),
            Self::Geo => Options::of_geo_seed(seed).with_regions(pins.regions.unwrap_or(3)),
            Self::Primary => Options::of_primary_seed(seed),
            Self::Protected => Options::of_protected_seed(seed),
            Self::Lease => Options::of_lease_seed(seed),
            Self::Recovery => Options::of_recovery_seed(seed),
            Self::Offload => Options::of_offload_seed(seed),
            Self::FailingStore => Options::of_failing_store_seed(seed),
            Self::Variant(variant) => Options::of_scale_seed(variant, seed),
            Self::Workload(feature @ (Workload::Transactions | Workload::Compaction | Workload::Delays)) => {
                Options::of_workload_seed(feature, seed)
            }
            Self::Workload(workload) => Options::compose(vec![workload], seed, pins),
            Self::Roles => Options::of_roles_seed(seed, pins),
            Self::Zones => Options::of_zones_seed(seed, pins),
            Self::Mixed => Options::of_mixed_seed(seed, pins),
            Self::System => Options::of_system_seed(seed, pins),
            Self::Memory => Options::of_memory_seed(seed, pins),
            Self::Eviction => Options::of_eviction_seed(seed, pins),
            Self::RoleQuota => Options::of_role_quota_seed(seed),
            Self::Caching => Options::of_caching_seed(seed),
            Self::PowerLoss => Options::of_power_loss_seed(seed),
            Self::Object => Options::of_object_seed(seed),
            Self::LostData => Options::of_lost_data_seed(seed, pins),
            // Without an operator, there is no object store either.
            Self::LostEntries => {
                Options::compose(vec![Workload::LostData], seed, &Pins { has_no_operator: true, ..pins.clone() })
            }
            Self::ObjectProtocols => Options::of_object_protocols_seed(seed, pins),
        };
        let topology = pins.topology.unwrap_or(options.geo.shape);
        options.with_shape(topology)
    }
}
