//! Paces a service's clients to the quotas of their roles.
//!
//! The host's producers and consumers serve all roles, so the broker cannot. After each message a client waits until its role's
//! debt is paid: in the host's own limiter, which keeps the rate smooth, and in the broker's, which also counts other protocols,
//! namespaces and nodes.

use crate::deliveries::WAIT_MIN;
use api::hosted::HostRequest;
use api::usage::Amount;
use base::Mono;
use base::timers::Timers;
use service::ClientId;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tenancy::{Direction, RateLimiter, RoleQuotas};

const SWEEP_INTERVAL: Duration = Duration::from_secs(10);
/// A service handles a piece of input whole, so a publisher's pieces hold few messages of this size.
const SMALL_MESSAGE_BYTES: u64 = 32;
const INPUT_BYTES_MIN: u64 = 256;

/// One rate of one role.
struct Limit {
    limiter: RateLimiter,
    /// According to the broker.
    paid_at: Mono,
}

impl Limit {
    fn wait_until(&self, now: Mono) -> Mono {
        self.limiter.wait_until(now).max(self.paid_at)
    }
}

type LimitKey = (Arc<str>, Direction);

#[derive(Default)]
pub(crate) struct RoleThrottle {
    quotas: Arc<RoleQuotas>,
    roles: BTreeMap<ClientId, Arc<str>>,
    /// They outlive their clients, so that a reconnect gains nothing.
    limits: BTreeMap<LimitKey, Limit>,
    unreported: BTreeMap<LimitKey, Amount>,
    waits: Timers<(ClientId, Direction)>,
    sweep_at: Mono,
}

impl RoleThrottle {
    /// Shortens the waits to what the new rates require.
    pub(crate) fn set_quotas(&mut self, now: Mono, quotas: Arc<RoleQuotas>) {
        for ((role, direction), limit) in &mut self.limits {
            limit.limiter.reconfigure(now, quotas.rates(role).unwrap_or_default()[*direction as usize]);
            limit.paid_at = now;
        }
        self.quotas = quotas;
        for (id, direction) in self.waits.due(Mono::MAX).collect::<Vec<_>>() {
            let limit = self.roles.get(&id).and_then(|role| self.limits.get(&(Arc::clone(role), direction)));
            let until = limit.map_or(now, |limit| limit.wait_until(now));
            self.waits.set((id, direction), self.waits.get((id, direction)).min(Some(until)));
        }
    }

    pub(crate) fn add(&mut self, now: Mono, id: ClientId, role: &str) {
        let recent = self.roles.values().next_back().filter(|recent| ***recent == *role).cloned();
        let role = recent.unwrap_or_else(|| role.into());
        for direction in Direction::BOTH {
            let until = self.limits.get(&(Arc::clone(&role), direction)).map(|limit| limit.wait_until(now));
            self.waits.set((id, direction), until.filter(|until| *until > now));
        }
        self.roles.insert(id, role);
    }

    pub(crate) fn remove(&mut self, id: ClientId) {
        self.roles.remove(&id);
        Direction::BOTH.into_iter().for_each(|direction| self.waits.set((id, direction), None));
    }

    /// `None` if the client has no such limit.
    fn rate_of(&self, id: ClientId, direction: Direction) -> Option<(&Arc<str>, tenancy::Rate)> {
        let role = (!self.quotas.is_empty()).then(|| self.roles.get(&id))??;
        Some((role, self.quotas.rates(role)?[direction as usize])).filter(|(_, rate)| !rate.is_none())
    }

    pub(crate) fn charge(&mut self, now: Mono, id: ClientId, direction: Direction, bytes: u64) {
        let Some((role, rate)) = self.rate_of(id, direction) else { return };
        let key = (Arc::clone(role), direction);
        *self.unreported.entry(key.clone()).or_default() += Amount(1, bytes);
        let limit =
            self.limits.entry(key).or_insert_with(|| Limit { limiter: RateLimiter::new(now, rate), paid_at: now });
        limit.limiter.charge(now, 1, bytes);
        if limit.wait_until(now) >= now + WAIT_MIN {
            self.waits.set((id, direction), Some(limit.wait_until(now)));
        }
    }

    pub(crate) fn handle_throttled(&mut self, role: Arc<str>, direction: Direction, until: Mono) {
        self.limits.entry((role, direction)).and_modify(|limit| limit.paid_at = until);
    }

    pub(crate) fn is_waiting(&self, id: ClientId, direction: Direction) -> bool {
        self.waits_until(id, direction).is_some()
    }

    pub(crate) fn waits_until(&self, id: ClientId, direction: Direction) -> Option<Mono> {
        self.waits.get((id, direction))
    }

    /// How much of the client's input to handle at once: about a tenth of a second at its publish rate.
    pub(crate) fn input_bytes_max(&self, id: ClientId) -> usize {
        let Some((_, rate)) = self.rate_of(id, Direction::Publish) else { return usize::MAX };
        let per_s = rate.messages.map(|count| count.saturating_mul(SMALL_MESSAGE_BYTES)).into_iter().chain(rate.bytes);
        per_s.min().map_or(usize::MAX, |bytes| (bytes / 10).max(INPUT_BYTES_MIN) as usize)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.waits.next()
    }

    /// A client whose wait has ended.
    pub(crate) fn take_due(&mut self, now: Mono) -> Option<(ClientId, Direction)> {
        self.waits.pop_due(now)
    }

    pub(crate) fn take_charges(&mut self, now: Mono) -> impl Iterator<Item = HostRequest> + use<> {
        if self.sweep_at <= now {
            self.sweep_at = now + SWEEP_INTERVAL;
            self.limits.retain(|key, limit| limit.wait_until(now) > now || self.unreported.contains_key(key));
        }
        let charges = std::mem::take(&mut self.unreported).into_iter();
        charges.map(|((role, direction), amount)| HostRequest::ChargeRole(role, direction, amount))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Direction::{Dispatch, Publish};

    const NOW: Mono = Mono(0);

    /// Clients 1 and 2 have the role `app`, and the first has published a second's worth.
    fn throttled() -> RoleThrottle {
        let mut roles = RoleThrottle::default();
        roles.set_quotas(NOW, Arc::new(serde_json::from_str(r#"{"*":{"publishBytes":1000}}"#).unwrap()));
        [1, 2].into_iter().for_each(|id| roles.add(NOW, ClientId(id), "app"));
        roles.charge(NOW, ClientId(1), Publish, 1_000);
        roles
    }

    #[test]
    fn only_the_publisher_waits_also_after_a_reconnect() {
        let mut roles = throttled();
        assert!(roles.is_waiting(ClientId(1), Publish) && !roles.is_waiting(ClientId(1), Dispatch));
        roles.remove(ClientId(1));
        roles.add(NOW, ClientId(3), "app");
        roles.add(NOW, ClientId(4), "other");
        assert_eq!([2, 3, 4].map(|id| roles.is_waiting(ClientId(id), Publish)), [false, true, false]);
        assert_eq!(roles.next_deadline(), Some(NOW + Duration::from_secs(1)));
    }

    #[test]
    fn traffic_elsewhere_lengthens_a_wait_and_a_lifted_quota_ends_it() {
        let mut roles = throttled();
        let later = NOW + Duration::from_secs(60);
        assert!(matches!(roles.take_charges(NOW).next(), Some(HostRequest::ChargeRole(_, Publish, Amount(1, 1_000)))));
        roles.handle_throttled("app".into(), Publish, later);
        roles.charge(NOW, ClientId(1), Publish, 1);
        assert_eq!(roles.next_deadline(), Some(later));
        roles.set_quotas(NOW, Arc::default());
        assert_eq!(roles.take_due(NOW), Some((ClientId(1), Publish)));
    }
}
