//! Whether the tenants of one name in two regions are the same tenant.
//!
//! A tenant is deleted in one region at a time, so another region can still have the predecessor of a new tenant.

use serde::{Deserialize, Serialize};

/// The tenant of the same name that this region deleted last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Predecessor {
    /// Unix milliseconds.
    pub deleted_ms: u64,
    pub created_ms: Option<u64>,
    /// How many tenants of this name the region has deleted.
    pub deletions: u64,
}

/// The fields of a tenant's record that decide it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Lineage {
    pub created_ms: Option<u64>,
    pub predecessor: Option<Predecessor>,
}

impl Lineage {
    fn deletions(self) -> u64 {
        self.predecessor.map_or(0, |own| own.deletions)
    }

    pub fn deleted_at(self, deleted_ms: u64) -> Predecessor {
        Predecessor { deleted_ms, created_ms: self.created_ms, deletions: self.deletions() + 1 }
    }

    /// The other one existed at this region's last deletion, and its own region has not followed that.
    fn replaces(self, other: Self) -> bool {
        let Some(own) = self.predecessor else { return false };
        let follows =
            |theirs: Predecessor| theirs.deletions >= own.deletions && Some(theirs.deleted_ms) >= own.created_ms;
        other.created_ms < Some(own.deleted_ms) && !other.predecessor.is_some_and(follows)
    }

    pub fn is_same_tenant(self, other: Self) -> bool {
        !self.replaces(other) && !other.replaces(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recreated_tenant_differs_from_its_namesake_until_that_is_recreated_too() {
        let first = |at| Lineage { created_ms: Some(at), predecessor: None };
        let again = |old: Lineage, at| Lineage { predecessor: Some(old.deleted_at(at)), ..first(at + 1) };
        let east = again(first(1), 10);
        let west = again(first(2), 20);
        assert!(!east.is_same_tenant(again(first(30), 50)), "a region that joined later has deleted this tenant");
        for (other, is_same) in
            [(first(2), false), (Lineage::default(), false), (west, true), (first(30), true), (again(west, 40), false)]
        {
            assert_eq!([east.is_same_tenant(other), other.is_same_tenant(east)], [is_same; 2], "{other:?}");
        }
    }
}
