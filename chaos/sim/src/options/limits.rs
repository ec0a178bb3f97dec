//! Options of runs whose tenant or whose nodes are at one of their limits.

use super::{Geography, Options, Pins, Workload};
use base::Rng;

pub(crate) const MEMORY_QUOTA_BYTES: usize = 64 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TenantLimit {
    /// Its memory quota is used up for most of the faults (`world::memory`).
    Memory,
    /// [`Options::quota`] is that of the clients' role, instead of the namespace's.
    RoleRate,
}

impl Options {
    /// The options of a seed for a tenant that runs out of memory. Every third seed has a failover.
    pub fn of_memory_seed(seed: u64, pins: &Pins) -> Self {
        let workload = [Workload::Mqtt, Workload::Amqp, Workload::Mqtt, Workload::Kafka][(seed % 4) as usize];
        let failover = (seed.is_multiple_of(3) && pins.regions != Some(1)).then_some(Geography::Failover);
        let pins = Pins { geography: pins.geography.or(failover), ..pins.clone() };
        // A backlog needs large messages, and an entry must fit into half a file.
        Self {
            tenant_limit: Some(TenantLimit::Memory),
            file_bytes: 4 << 20,
            ..Self::compose(vec![workload], seed, &pins)
        }
    }

    /// The options of a seed for each workload that publishes, in turn, on nodes that evict every idle topic. Idle groups and
    /// transactional ids are evicted too.
    pub fn of_eviction_seed(seed: u64, pins: &Pins) -> Self {
        let workloads: Vec<_> = Workload::ALL.into_iter().filter(|workload| *workload != Workload::Access).collect();
        // `--evict` covers several regions.
        let single = pins.regions.is_none_or(|regions| regions == 1).then_some(Geography::Single);
        let pins = Pins { geography: pins.geography.or(single), ..pins.clone() };
        let composed = Self::compose(vec![workloads[seed as usize % workloads.len()]], seed, &pins);
        composed.with_eviction()
    }

    /// The same run on nodes that evict whatever is idle.
    pub fn with_eviction(self) -> Self {
        Self { evicts: true, ..self }.with_evicted_tables()
    }

    /// The options of a seed for producers that exceed the publish rate of their role.
    pub fn of_role_quota_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("role quota options");
        let rate = rng.range(5, 30);
        let mut options =
            Self { tenant_limit: Some(TenantLimit::RoleRate), quota: rate.try_into().ok(), ..Self::of_seed(seed) };
        options.exceed_quota(rate, &mut rng);
        options
    }

    pub(crate) fn limits_memory(&self) -> bool {
        self.tenant_limit == Some(TenantLimit::Memory)
    }
}
