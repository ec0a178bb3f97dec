//! Limits on the unfinished transactions of one coordinator, in total and per role, so that no role can lock the others out.

use api::event::{BrokerError, ErrorCode};
use std::collections::BTreeMap;

/// Transactions, and the bytes of their members.
#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    transactions: u64,
    bytes: u64,
}

const ROLE_MAX: Usage = Usage { transactions: 5_000, bytes: 8 << 20 };
const TOTAL_MAX: Usage = Usage { transactions: 50_000, bytes: 64 << 20 };

#[derive(Debug, Default)]
pub(super) struct Quotas {
    total: Usage,
    by_role: BTreeMap<String, Usage>,
}

/// The users of a tenant, which own transactions as `user:TENANT.NAME`, count as one role: it can create any number of them.
fn account(role: Option<&String>) -> Option<&str> {
    role.map(|role| {
        role.rsplit_once('.').filter(|_| role.starts_with("user:")).map_or(role.as_str(), |(tenant, _)| tenant)
    })
}

impl Quotas {
    /// Checks that this much more is allowed. Without authorization there is no role, and only the total counts.
    pub(super) fn check(&self, role: Option<&String>, transactions: u64, bytes: u64) -> Result<(), BrokerError> {
        let role = account(role);
        let own = role.and_then(|role| self.by_role.get(role)).copied().unwrap_or_default();
        for (used, most, role) in [(own, ROLE_MAX, role), (self.total, TOTAL_MAX, None)] {
            let limit = if used.transactions + transactions > most.transactions {
                format!("{} transactions", most.transactions)
            } else if used.bytes + bytes > most.bytes {
                format!("{} bytes of topic names in transactions", most.bytes)
            } else {
                continue;
            };
            let who = role.map_or_else(|| "all clients together".to_owned(), |role| format!("role '{role}'"));
            let text = format!("{who} may have {limit} open on one coordinator: commit or abort some first");
            return Err((ErrorCode::NotAllowed, text));
        }
        Ok(())
    }

    pub(super) fn charge(&mut self, role: Option<&String>, transactions: u64, bytes: u64) {
        for used in [&mut self.total]
            .into_iter()
            .chain(account(role).map(|role| self.by_role.entry(role.to_owned()).or_default()))
        {
            used.transactions += transactions;
            used.bytes += bytes;
        }
    }

    /// Releases one transaction with the bytes of its members.
    pub(super) fn release(&mut self, role: Option<&String>, bytes: u64) {
        let role = account(role);
        for used in [&mut self.total].into_iter().chain(role.and_then(|role| self.by_role.get_mut(role))) {
            used.transactions -= 1;
            used.bytes -= bytes;
        }
        if let Some(role) = role.filter(|role| self.by_role.get(*role).is_some_and(|used| used.transactions == 0)) {
            self.by_role.remove(role);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_users_of_a_tenant_share_one_limit() {
        let mut quotas = Quotas::default();
        quotas.charge(Some(&"user:acme.a".to_owned()), ROLE_MAX.transactions, 0);
        let has_room =
            ["user:acme.b", "user:acme.eu.a", "acme.a"].map(|role| quotas.check(Some(&role.to_owned()), 1, 0).is_ok());
        assert_eq!(has_room, [false, true, true]);
    }
}
