//! A node-wide budget that no tenant can use up.
//!
//! A tenant may hold at most twice what it leaves free: two thirds of the budget when it is alone, less beside others
//! (the dynamic threshold of shared switch buffers). A tenant that holds nothing may take whatever is free.
//!
//! **Invariants**
//! - I1  `used` is the sum of all holdings, and no holding is 0.

use std::collections::BTreeMap;

/// How much of one resource each tenant holds. `K` identifies a tenant.
#[derive(Debug)]
pub struct TenantBudget<K> {
    total: u64,
    used: u64,
    held: BTreeMap<K, u64>,
}

impl<K: Ord + Clone> TenantBudget<K> {
    /// A budget of which a tenant alone may hold `tenant_max`; all tenants together may hold 1.5 times that.
    pub fn new(tenant_max: u64) -> Self {
        Self { total: tenant_max.saturating_add(tenant_max.div_ceil(2)), used: 0, held: BTreeMap::new() }
    }

    /// What the tenant holds.
    pub fn held_by(&self, tenant: &K) -> u64 {
        self.held.get(tenant).copied().unwrap_or(0)
    }

    /// Whether the tenant stays within its share if it takes `amount` more.
    pub fn has_room(&self, tenant: &K, amount: u64) -> bool {
        let Some(free) = self.total.saturating_sub(self.used).checked_sub(amount) else { return false };
        let held = self.held_by(tenant);
        held == 0 || held + amount <= free.saturating_mul(2)
    }

    /// Takes `amount` if it is within the tenant's share.
    #[must_use]
    pub fn try_take(&mut self, tenant: &K, amount: u64) -> bool {
        let has_room = self.has_room(tenant, amount);
        if has_room {
            self.take(tenant, amount);
        }
        has_room
    }

    /// Counts `amount` even beyond the tenant's share.
    pub fn take(&mut self, tenant: &K, amount: u64) {
        self.used += amount;
        match self.held.get_mut(tenant) {
            Some(held) => *held += amount,
            None if amount > 0 => drop(self.held.insert(tenant.clone(), amount)),
            None => (),
        }
    }

    /// Returns what the tenant took.
    ///
    /// # Panics
    /// When the tenant holds less than `amount`.
    pub fn release(&mut self, tenant: &K, amount: u64) {
        assert!(self.held_by(tenant) >= amount, "TenantBudget I1: more is released than was taken");
        let Some(held) = self.held.get_mut(tenant) else { return };
        self.used -= amount;
        *held -= amount;
        if *held == 0 {
            self.held.remove(tenant);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TenantBudget;

    fn take_all(budget: &mut TenantBudget<u8>, tenant: u8) -> usize {
        (0..).take_while(|_| budget.try_take(&tenant, 1)).count()
    }

    #[test]
    fn each_greedy_tenant_leaves_room_for_the_next() {
        let mut budget = TenantBudget::new(1_000);
        assert_eq!([1, 2, 3, 4].map(|tenant| take_all(&mut budget, tenant)), [1_000, 333, 111, 37]);
        assert!(budget.has_room(&5, 19) && !budget.has_room(&5, 20), "a new tenant may take all that is free");
    }

    #[test]
    fn what_is_released_can_be_taken_again() {
        let mut budget = TenantBudget::new(1_000);
        assert!(budget.try_take(&1, 1_000) && budget.try_take(&2, 0));
        budget.release(&2, 0);
        budget.release(&1, 1_000);
        assert!(budget.used == 0 && budget.held.is_empty(), "TenantBudget I1");
        assert_eq!(take_all(&mut budget, 2), 1_000);
    }
}
