//! The rates that a tenant's admins give to its roles. They apply in addition to the tenant's own quotas.

use crate::rates::Rate;
use crate::values::PolicyError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The entry that holds the default of each limit.
pub const DEFAULT_ROLE: &str = "*";
const ROLES_MAX: usize = 1_000;
const ROLE_BYTES_MAX: usize = 256;

/// An index into a pair of rates or amounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    Publish,
    Dispatch,
}

impl Direction {
    pub const BOTH: [Self; 2] = [Self::Publish, Self::Dispatch];
}

/// An amount per second, for all clients of a role in a region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RoleLimit {
    PublishMessages,
    PublishBytes,
    DispatchMessages,
    DispatchBytes,
}

/// A JSON merge patch: `None` removes a role or a limit.
pub type RoleQuotasPatch = BTreeMap<String, Option<BTreeMap<RoleLimit, Option<u64>>>>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RoleQuotas(BTreeMap<String, BTreeMap<RoleLimit, u64>>);

impl RoleQuotas {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// By [`Direction`]; `None` if the role has no limit.
    pub fn rates(&self, role: &str) -> Option<[Rate; 2]> {
        let entries = [role, DEFAULT_ROLE].map(|name| self.0.get(name));
        let value = |limit: RoleLimit| entries.iter().flatten().find_map(|limits| limits.get(&limit).copied());
        let rate = |messages, bytes| Rate { messages: value(messages), bytes: value(bytes), period_s: 1 };
        let rates = [
            rate(RoleLimit::PublishMessages, RoleLimit::PublishBytes),
            rate(RoleLimit::DispatchMessages, RoleLimit::DispatchBytes),
        ];
        (rates != [Rate::NONE; 2]).then_some(rates)
    }

    #[must_use]
    pub fn patched(mut self, patch: &RoleQuotasPatch) -> Self {
        for (role, changes) in patch {
            let mut limits = self.0.remove(role).filter(|_| changes.is_some()).unwrap_or_default();
            for (limit, value) in changes.iter().flatten() {
                limits.remove(limit);
                limits.extend(value.map(|value| (*limit, value)));
            }
            self.0.extend((!limits.is_empty()).then(|| (role.clone(), limits)));
        }
        self
    }

    /// # Errors
    /// A name, a value or the number of roles is beyond its bounds.
    pub fn check(&self) -> Result<(), PolicyError> {
        if self.0.len() > ROLES_MAX {
            return Err(PolicyError(format!(
                "roleQuotas has at most {ROLES_MAX} roles: remove some, and give them the default, '{DEFAULT_ROLE}'"
            )));
        }
        for (role, limits) in &self.0 {
            let rule = if role.is_empty() || role.len() > ROLE_BYTES_MAX || role.contains(char::is_control) {
                format!("a role has 1 to {ROLE_BYTES_MAX} bytes and no control characters")
            } else if let Some(remedy) = crate::acl::mistake_in_role(role) {
                remedy.to_owned()
            } else if limits.values().any(|value| value.cast_signed() < 1) {
                format!("a rate is from 1 to {}; remove a limit to lift it", i64::MAX)
            } else {
                continue;
            };
            return Err(PolicyError(format!("Invalid quota for role '{role:.64}': {rule}")));
        }
        Ok(())
    }
}
