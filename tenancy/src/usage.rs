//! Per-tenant counts of open resources, checked against the tenant's limits.
//!
//! [`TenantUsage`] counts the topics, producers, consumers and connections of one tenant; `try_take` rejects what would exceed a
//! limit and names that limit.
//!
//! **Invariants**
//! - I1  `try_take` never raises a count above its limit; a limit lowered below the count only stops further takes.
//! - I2  every release matches an earlier take.

use base::TenantName;
use std::fmt;

/// A kind of thing that a tenant holds open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Resource {
    Topics,
    Producers,
    Consumers,
    Connections,
}

impl Resource {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Topics => "topics",
            Self::Producers => "producers",
            Self::Consumers => "consumers",
            Self::Connections => "connections",
        }
    }

    /// The field of the tenant's record that sets the limit.
    pub fn setting(self) -> &'static str {
        match self {
            Self::Topics => "maxTopics",
            Self::Producers => "maxProducers",
            Self::Consumers => "maxConsumers",
            Self::Connections => "maxConnections",
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// How much a tenant may hold open; `None` is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TenantLimits {
    pub topics_max: Option<u32>,
    pub producers_max: Option<u32>,
    pub consumers_max: Option<u32>,
    pub connections_max: Option<u32>,
}

impl TenantLimits {
    pub fn of(&self, resource: Resource) -> Option<u32> {
        match resource {
            Resource::Topics => self.topics_max,
            Resource::Producers => self.producers_max,
            Resource::Consumers => self.consumers_max,
            Resource::Connections => self.connections_max,
        }
    }
}

/// A tenant limit is exhausted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "tenant {tenant} has {used} {resource} open, its limit {setting} is {limit}: close some or raise {setting} of the tenant",
    setting = resource.setting()
)]
pub struct LimitReached {
    pub tenant: TenantName,
    pub resource: Resource,
    pub used: u32,
    pub limit: u32,
}

/// The counters of one tenant.
#[derive(Clone, Debug)]
pub struct TenantUsage {
    tenant: TenantName,
    /// Indexed by [`Resource`].
    counts: [u32; 4],
}

impl TenantUsage {
    pub fn new(tenant: TenantName) -> Self {
        Self { tenant, counts: [0; 4] }
    }

    /// Takes one of `resource`, of which other nodes have `elsewhere`.
    ///
    /// # Errors
    /// [`LimitReached`] when the limit is used up; nothing is taken then.
    pub fn try_take(&mut self, resource: Resource, limits: &TenantLimits, elsewhere: u32) -> Result<(), LimitReached> {
        let used = self.used(resource).saturating_add(elsewhere);
        match limits.of(resource) {
            // I1
            Some(limit) if used >= limit => Err(LimitReached { tenant: self.tenant.clone(), resource, used, limit }),
            Some(_) | None => {
                self.take(resource);
                Ok(())
            }
        }
    }

    /// Takes one of `resource` whatever the limit: for what exists already, such as topics found at start.
    pub fn take(&mut self, resource: Resource) {
        let count = &mut self.counts[resource as usize];
        *count = count.saturating_add(1);
    }

    /// Gives one of `resource` back.
    ///
    /// # Panics
    /// When none is taken (I2).
    pub fn release(&mut self, resource: Resource) {
        let count = &mut self.counts[resource as usize];
        assert!(*count > 0, "TenantUsage I2: a released {resource} was taken");
        *count -= 1;
    }

    pub fn used(&self, resource: Resource) -> u32 {
        self.counts[resource as usize]
    }

    /// Whether nothing is open, so that the counters may be forgotten.
    pub fn is_idle(&self) -> bool {
        self.counts == [0; 4]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_limit_refuses_and_a_release_makes_room() {
        let limits = TenantLimits { producers_max: Some(1), ..TenantLimits::default() };
        let mut usage = TenantUsage::new(TenantName::parse("acme").unwrap());
        assert_eq!(usage.try_take(Resource::Producers, &limits, 0), Ok(()));
        let refused = usage.try_take(Resource::Producers, &limits, 0).unwrap_err();
        assert_eq!(
            refused.to_string(),
            "tenant acme has 1 producers open, its limit maxProducers is 1: close some or raise maxProducers of the tenant"
        );
        assert_eq!(usage.used(Resource::Producers), 1);
        usage.release(Resource::Producers);
        assert!(usage.is_idle());
        assert_eq!(usage.try_take(Resource::Producers, &limits, 0), Ok(()));
    }

    #[test]
    fn a_limit_lowered_below_the_count_stops_only_further_takes() {
        let mut usage = TenantUsage::new(TenantName::parse("acme").unwrap());
        usage.take(Resource::Topics);
        usage.take(Resource::Topics);
        let limits = TenantLimits { topics_max: Some(1), ..TenantLimits::default() };
        assert!(usage.try_take(Resource::Topics, &limits, 0).is_err());
        assert!(usage.try_take(Resource::Consumers, &limits, 0).is_ok());
        usage.release(Resource::Topics);
        usage.release(Resource::Topics);
        assert!(usage.try_take(Resource::Topics, &limits, 0).is_ok());
    }

    #[test]
    #[should_panic(expected = "TenantUsage I2")]
    fn a_release_without_a_take_is_a_bug() {
        TenantUsage::new(TenantName::parse("acme").unwrap()).release(Resource::Topics);
    }
}
