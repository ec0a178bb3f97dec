//! Rate limits of loaded topics (publish, dispatch, replication), composed with those of their namespace and tenant, and the
//! tenants' fair shares where no rate applies.

pub mod bulk_transfers;
pub mod cpu;
pub mod journal;
pub mod key_indexes;
pub mod pools;
pub mod publish;
pub mod roles;
pub mod shares;
pub mod subscribes;
pub mod throttle_history;

pub use publish::{Charge, PublishCharge, Throttle};

use crate::BrokerContext;
use crate::scheduling::SchedulingClasses;
use api::event::{BrokerError, ErrorCode};
use api::io::ConnId;
use api::usage::Amount;
use base::{FixedMap, FixedSet, Mono, NamespaceName, Now, OwnerId, RegionName, TenantName, TopicName};
use roles::{RolePools, SubscriptionKey};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tenancy::{
    Burst, Direction, Directory, DirectoryChange, DispatchRate, HierarchicalLimit, LimitId, PathRates, Rate,
    RateLimiter, RequestRates, ResourceGroup, SharedRate,
};
use throttle_history::{LimitScope, ThrottleHistory, ThrottleReason};

/// All rate limit hierarchies of a broker.
#[derive(Debug)]
pub struct Limits {
    publish: HierarchicalLimit,
    pub dispatch: HierarchicalLimit,
    pub replication: HierarchicalLimit,
    /// Replication links that have a rate limit.
    links: FixedMap<OwnerId, BTreeMap<RegionName, LimitId>>,
    topics: FixedMap<OwnerId, (LimitId, LimitId)>,
    /// The state topics of services. No rate applies to them, so that a throttled tenant can still acknowledge messages.
    exempt: FixedSet<OwnerId>,
    pub pools: pools::Pools,
    pub roles: RolePools,
    pub cpu: cpu::CpuShares,
    pub key_indexes: key_indexes::KeyIndexLimits,
    pub bulk_transfers: bulk_transfers::BulkTransfers,
    pub subscribes: subscribes::SubscribeLimiter,
    lookups: RequestRates,
    connections: RequestRates,
    pub classes: SchedulingClasses,
    pub shares: shares::Shares,
    pub journal: journal::JournalWindow,
    pub throttles: ThrottleHistory,
    now: Mono,
    /// When the bytes read for digests so far are paid off.
    digest_budget_at: Mono,
}

/// Maximum rate at which a node reads its logs to compare regions.
pub(crate) const DIGEST_BYTES_PER_SECOND: u64 = 32 << 20;
/// How far digest reads may run ahead of their rate.
const DIGEST_AHEAD: Duration = Duration::from_millis(100);
/// How far a subscription that is sending may run ahead of its rates. Otherwise each throttled message costs a wake-up and a socket write,
/// and its acknowledgement an fsync.
const DISPATCH_AHEAD: Duration = Duration::from_millis(2);

fn digest_time(bytes: u64) -> Duration {
    Duration::from_micros(bytes.saturating_mul(1_000_000) / DIGEST_BYTES_PER_SECOND)
}

/// Removes the tenant's rate: it applies to all nodes together, so a pool enforces it.
fn below_tenant(rates: PathRates) -> PathRates {
    PathRates { tenant: Rate::NONE, ..rates }
}

/// The strictest of the dispatch rates that all topics of a namespace share on a node.
pub fn shared_dispatch_rate(namespace: &NamespaceName, directory: &Directory) -> Rate {
    let policies = directory.namespace(namespace);
    let of_namespace = policies.and_then(|policies| policies.namespace_dispatch_rate);
    let of_tenant = directory.tenant(namespace.tenant()).and_then(|tenant| tenant.dispatch_rate);
    let group = policies.and_then(|policies| directory.resource_group(policies.resource_group_name.as_ref()?));
    let of_group = group.map(ResourceGroup::dispatch);
    let of_node = directory.defaults().node_dispatch_rate.rate();
    let rates = [of_namespace.map(DispatchRate::rate), of_tenant.map(DispatchRate::rate), of_group];
    rates.into_iter().flatten().fold(of_node, Rate::stricter)
}

impl Default for Limits {
    fn default() -> Self {
        Self::new()
    }
}

impl Limits {
    pub fn new() -> Self {
        Self {
            publish: HierarchicalLimit::new(),
            dispatch: HierarchicalLimit::new(),
            replication: HierarchicalLimit::new(),
            links: FixedMap::default(),
            topics: FixedMap::default(),
            exempt: FixedSet::default(),
            pools: pools::Pools::default(),
            roles: RolePools::default(),
            cpu: cpu::CpuShares::default(),
            key_indexes: key_indexes::KeyIndexLimits::default(),
            bulk_transfers: bulk_transfers::BulkTransfers::default(),
            subscribes: subscribes::SubscribeLimiter::default(),
            lookups: RequestRates::new(|tenant| tenant.lookup_rate),
            connections: RequestRates::new(|tenant| tenant.connection_rate),
            classes: SchedulingClasses::default(),
            shares: shares::Shares::default(),
            journal: journal::JournalWindow::default(),
            throttles: ThrottleHistory::default(),
            now: Mono::default(),
            digest_budget_at: Mono::default(),
        }
    }

    /// Sets the time of the current input; limiters never see time go backwards.
    pub fn set_now(&mut self, now: Mono) {
        self.now = self.now.max(now);
    }

    /// `is_gone`: the record was deleted.
    pub fn handle_change(&mut self, change: &DirectoryChange, is_gone: bool, directory: &Directory) {
        match change {
            DirectoryChange::Tenant(tenant) => {
                self.classes.update(tenant, directory);
                self.roles.update(self.now, tenant, directory);
            }
            DirectoryChange::Namespace(namespace) if is_gone => self.cpu.forget(namespace),
            _ => (),
        }
    }

    /// Registers a topic with the rates of its policies.
    pub fn attach(&mut self, slot: OwnerId, name: &TopicName, core: &BrokerContext) {
        let policies = core.directory.effective(name).unwrap_or_else(|| core.default_policies());
        let publish = self.publish.open(self.now, name, below_tenant(policies.rates.publish_path()));
        let dispatch = self.dispatch.open(self.now, name, below_tenant(policies.rates.dispatch_path()));
        self.topics.insert(slot, (publish, dispatch));
        self.exempt.extend(tenancy::ServiceTopic::is_internal(name).then_some(slot));
        self.classes.attach(slot, name.tenant(), &core.directory);
        self.pools.join(self.now, slot, name.namespace(), &policies.rates, &core.directory);
    }

    /// Applies a topic's changed rates.
    pub fn reconfigure(
        &mut self,
        slot: OwnerId,
        name: &TopicName,
        rates: &tenancy::EffectiveRates,
        core: &BrokerContext,
    ) {
        if let Some((publish, dispatch)) = self.topics.get(&slot) {
            self.publish.reconfigure(self.now, *publish, below_tenant(rates.publish_path()));
            self.dispatch.reconfigure(self.now, *dispatch, below_tenant(rates.dispatch_path()));
            self.pools.join(self.now, slot, name.namespace(), rates, &core.directory);
        }
    }

    /// Sets the dispatch rates of a topic's hierarchy.
    pub fn set_dispatch(&mut self, slot: OwnerId, rates: PathRates) {
        if let Some((_, dispatch)) = self.topics.get(&slot) {
            self.dispatch.reconfigure(self.now, *dispatch, below_tenant(rates));
        }
    }

    pub fn detach(&mut self, slot: OwnerId) {
        self.pools.leave(slot);
        self.exempt.remove(&slot);
        self.key_indexes.remove(slot);
        self.bulk_transfers.end(slot);
        self.classes.detach(slot);
        if let Some((publish, dispatch)) = self.topics.remove(&slot) {
            self.publish.close(publish);
            self.dispatch.close(dispatch);
        }
        for id in self.links.remove(&slot).into_iter().flat_map(BTreeMap::into_values) {
            self.replication.close(id);
        }
    }

    /// The limiter for a topic's replication to another region; `None` if unlimited.
    pub fn replication(
        &mut self,
        slot: OwnerId,
        name: &TopicName,
        region: &RegionName,
        rates: PathRates,
    ) -> Option<TopicDispatch<'_>> {
        let known = self.links.get(&slot).and_then(|links| links.get(region)).copied();
        let id = match known {
            Some(id) => id,
            None if rates.is_unlimited() => return None,
            None => {
                let id = self.replication.open(self.now, name, rates);
                self.links.entry(slot).or_default().insert(region.clone(), id);
                id
            }
        };
        self.replication.reconfigure(self.now, id, rates);
        Some(TopicDispatch { limit: &mut self.replication, id: Some(id), pools: None })
    }

    /// Counts a lookup or a partition metadata request.
    ///
    /// # Errors
    /// `LookupThrottled` if the tenant's rate is exceeded, so clients back off and retry; `TooMany` would make some disconnect.
    pub fn take_lookup(&mut self, now: Now, name: &TopicName, directory: &Directory) -> Result<(), BrokerError> {
        let taken = self.lookups.try_take(now.mono, name.tenant(), directory);
        taken.map_err(|rate| {
            (
                ErrorCode::LookupThrottled,
                self.record_over_rate(now, name, ThrottleReason::Lookups, ("lookupRate", rate)),
            )
        })
    }

    /// Like `take_lookup`, for a new connection.
    pub fn take_connection(&mut self, now: Now, name: &TopicName, directory: &Directory) -> Result<(), BrokerError> {
        let taken = self.connections.try_take(now.mono, name.tenant(), directory);
        taken.map_err(|rate| {
            (ErrorCode::NotReady, self.record_over_rate(now, name, ThrottleReason::Connects, ("connectionRate", rate)))
        })
    }

    /// Returns the text for the client.
    fn record_over_rate(
        &mut self,
        now: Now,
        name: &TopicName,
        reason: ThrottleReason,
        (limit, rate): (&str, u32),
    ) -> String {
        self.throttles.record(now, name, reason, now.mono);
        format!(
            "tenant {} has reached its limit {limit} of {rate} a second: try again, keep producers and consumers open, or have \
             a super user raise it",
            name.tenant()
        )
    }

    /// Whether a topic has used up its own publish or dispatch rate, whatever the rates above it.
    pub fn is_topic_throttled(&self, now: Mono, slot: OwnerId) -> bool {
        self.topics.get(&slot).is_some_and(|(publish, dispatch)| {
            self.publish.waits_for(now, publish.topic_only()).is_some()
                || self.dispatch.waits_for(now, dispatch.topic_only()).is_some()
        })
    }

    /// Records that a rate limit throttles a subscription. `own`: when the subscription's own limit ends.
    pub fn record_dispatch_throttled(&mut self, now: Now, slot: OwnerId, name: &TopicName, own: Option<Mono>) {
        let path = self.topics.get(&slot).and_then(|(_, id)| self.dispatch.waits_for(now.mono, *id));
        let waits = [own.map(|until| (until, LimitScope::Client)), path.map(|(until, level)| (until, level.into()))];
        let longest = waits.into_iter().flatten().chain(self.pools.dispatch_wait(now.mono, slot)).max();
        if let Some((until, scope)) = longest.filter(|(until, _)| *until > now.mono) {
            self.throttles.record(now, name, ThrottleReason::Dispatch(scope), until);
        }
    }

    /// Region-wide publish and dispatch rates of a rate-limited tenant, in messages and bytes per second.
    pub fn used_by(&self, tenant: &TenantName) -> [[u64; 2]; 2] {
        self.pools.used_by(tenant)
    }

    /// Reserves `bytes` of the digest read rate. Returns 0 on success, or the milliseconds to wait before trying again.
    pub fn reserve_digest(&mut self, now: Mono, bytes: u64) -> u64 {
        let ahead = self.digest_budget_at.since(now);
        if ahead > DIGEST_AHEAD {
            return u64::try_from((ahead - DIGEST_AHEAD).as_millis()).unwrap_or(u64::MAX).saturating_add(1);
        }
        self.digest_budget_at = self.digest_budget_at.max(now) + digest_time(bytes);
        0
    }

    /// Corrects a reservation with the bytes actually read.
    pub fn correct_digest(&mut self, reserved: u64, read: u64) {
        let nanos = u64::try_from(digest_time(reserved).as_nanos()).unwrap_or(0);
        self.digest_budget_at = Mono(self.digest_budget_at.0.saturating_sub(nanos)) + digest_time(read);
    }

    /// The dispatch side of one topic.
    pub fn dispatch(&mut self, slot: OwnerId) -> TopicDispatch<'_> {
        self.dispatch_rates(slot, self.exempt.contains(&slot)).0
    }

    /// Charges a service's deliveries to the rates above its state topic. Returns until when they are used up.
    pub fn charge_deliveries(&mut self, now: Mono, slot: OwnerId, Amount(messages, bytes): Amount) -> Option<Mono> {
        let (mut rates, _) = self.dispatch_rates(slot, false);
        rates.charge(now, u32::try_from(messages).unwrap_or(u32::MAX), bytes);
        rates.blocked_until(now)
    }

    /// Charges a role for the traffic of its clients in the service of this state topic. Returns until when they must wait.
    pub fn charge_hosted_role(
        &mut self,
        now: Now,
        name: &TopicName,
        role: &Arc<str>,
        direction: Direction,
        amount: Amount,
    ) -> Option<Mono> {
        let (until, was_throttled) = self.roles.charge_host(now.mono, (name.tenant(), role), direction, amount)?;
        if was_throttled {
            let reason = match direction {
                Direction::Publish => ThrottleReason::Publish(LimitScope::Role),
                Direction::Dispatch => ThrottleReason::Dispatch(LimitScope::Role),
            };
            self.throttles.record_with_role(now, name, Some(role), reason, until);
        }
        Some(until)
    }

    /// The dispatch side of one subscription. `own` is its own rate, if it has one.
    pub fn subscription_dispatch<'a>(
        &'a mut self,
        key: SubscriptionKey,
        tenant: &TenantName,
        own: Option<&'a mut RateLimiter>,
    ) -> SubscriptionDispatch<'a> {
        let paused_until = self.cpu.paused_until(key);
        let is_exempt = self.exempt.contains(&key.0);
        let (topic, roles) = self.dispatch_rates(key.0, is_exempt);
        let roles = roles.quotas(tenant).is_some().then(|| (tenant.clone(), key)).zip(Some(roles));
        SubscriptionDispatch { roles, paused_until, ..SubscriptionDispatch::new(topic, own) }
    }

    /// Wakes a subscription when it may send to this role again.
    pub fn await_role(&mut self, now: Now, name: &TopicName, key: SubscriptionKey, role: &Arc<str>, has_unread: bool) {
        let until = self.roles.await_turn(now.mono, name.tenant(), role, key);
        if has_unread {
            self.throttles.record_with_role(now, name, Some(role), ThrottleReason::Dispatch(LimitScope::Role), until);
        }
    }

    fn dispatch_rates(&mut self, slot: OwnerId, is_exempt: bool) -> (TopicDispatch<'_>, &mut RolePools) {
        let id = self.topics.get(&slot).filter(|_| !is_exempt).map(|(_, dispatch)| *dispatch);
        let pools = (!is_exempt && self.pools.limits_dispatch(slot)).then_some((&mut self.pools, slot));
        (TopicDispatch { limit: &mut self.dispatch, id, pools }, &mut self.roles)
    }
}

/// One topic's dispatch rates.
pub struct TopicDispatch<'a> {
    limit: &'a mut HierarchicalLimit,
    id: Option<LimitId>,
    pools: Option<(&'a mut pools::Pools, OwnerId)>,
}

impl TopicDispatch<'_> {
    /// The largest amount to send at once that keeps the rate smooth.
    pub fn burst(&self) -> Burst {
        self.id.map(|id| self.limit.burst(id)).unwrap_or_default()
    }
}

impl DispatchLimit for TopicDispatch<'_> {
    fn blocked_until(&self, now: Mono) -> Option<Mono> {
        let pooled = self.pools.as_ref().and_then(|(pools, slot)| pools.dispatch_blocked_until(now, *slot));
        self.limit.waits_for(now, self.id?).map(|(until, _)| until).max(pooled)
    }

    fn charge(&mut self, now: Mono, messages: u32, bytes: u64) {
        if let Some((pools, slot)) = &mut self.pools {
            pools.charge_dispatch(now, *slot, messages, bytes);
        }
        if let Some(id) = self.id {
            self.limit.charge(now, id, messages, bytes);
        }
    }
}

/// A subscription's dispatch limits: its topic's, its own, and those of its consumers' roles. A value serves one call to the subscription.
pub struct SubscriptionDispatch<'a> {
    topic: TopicDispatch<'a>,
    own: Option<&'a mut RateLimiter>,
    /// The rate of the topic's resource group, if `topic` has lost its pools.
    group: Option<&'a mut SharedRate>,
    /// `None` unless the tenant has quotas for roles.
    roles: Option<((TenantName, SubscriptionKey), &'a mut RolePools)>,
    /// The roles that a dispatcher has found over their rates, for [`Limits::await_role`].
    pub throttled_roles: RefCell<BTreeSet<Arc<str>>>,
    /// By the tenant's CPU share.
    paused_until: Option<Mono>,
    has_sent: bool,
    pub was_throttled: bool,
}

impl<'a> SubscriptionDispatch<'a> {
    /// Removes the rates of the topic, its namespace and its tenant.
    pub fn exempt_from_shared_rates(&mut self) {
        self.topic.id = None;
        self.topic.pools = None;
    }

    /// Removes the rates of [`shared_dispatch_rate`]. `has_own_group`: the topic's resource group is not its namespace's, so it stays.
    pub fn exempt_from_rates_above_topic(&mut self, has_own_group: bool) {
        self.topic.id = self.topic.id.map(LimitId::topic_only);
        let pools = self.topic.pools.take().filter(|_| has_own_group);
        self.group = pools.and_then(|(pools, slot)| pools.group_dispatch(slot));
    }

    fn new(topic: TopicDispatch<'a>, own: Option<&'a mut RateLimiter>) -> Self {
        Self {
            topic,
            own,
            group: None,
            roles: None,
            throttled_roles: RefCell::default(),
            paused_until: None,
            has_sent: false,
            was_throttled: false,
        }
    }

    fn must_wait(&self, now: Mono, until: Mono) -> bool {
        !self.has_sent || until >= now + DISPATCH_AHEAD
    }
}

impl DispatchLimit for SubscriptionDispatch<'_> {
    fn blocked_until(&self, now: Mono) -> Option<Mono> {
        let own = self.own.as_ref().map(|own| own.wait_until(now));
        let group = self.group.as_ref().map(|group| group.wait_until(now));
        let others = own.max(group).max(self.paused_until).filter(|until| *until > now);
        self.topic.blocked_until(now).max(others).filter(|until| self.must_wait(now, *until))
    }

    fn role_blocked_until(&self, now: Mono, conn: ConnId) -> Option<Mono> {
        let ((tenant, key), roles) = self.roles.as_ref()?;
        let role = roles.role_of(tenant, conn)?;
        let until = roles.dispatch_wait(now, tenant, role, *key).filter(|until| self.must_wait(now, *until))?;
        self.throttled_roles.borrow_mut().insert(Arc::clone(role));
        Some(until)
    }

    fn charge_role(&mut self, now: Mono, conn: ConnId, messages: u32, bytes: u64) {
        if let Some(((tenant, key), roles)) = &mut self.roles
            && let Some(rate) = roles.take_turn(now, tenant, conn, *key)
        {
            rate.reserve(now, messages, bytes);
        }
    }

    fn record_throttled(&mut self) {
        self.was_throttled = true;
    }

    fn charge(&mut self, now: Mono, messages: u32, bytes: u64) {
        self.has_sent = true;
        self.topic.charge(now, messages, bytes);
        if let Some(own) = &mut self.own {
            own.charge(now, messages, bytes);
        }
        if let Some(group) = &mut self.group {
            group.reserve(now, messages, bytes);
        }
    }
}

/// How many messages and bytes a topic may dispatch; the topic's, namespace's and tenant's limits composed.
pub trait DispatchLimit {
    /// When dispatch may continue; `None` if it may now.
    fn blocked_until(&self, now: Mono) -> Option<Mono>;
    /// Records that this limit stopped dispatch.
    fn record_throttled(&mut self) {}
    /// Records what was sent.
    fn charge(&mut self, now: Mono, messages: u32, bytes: u64);
    /// Like `blocked_until`, for the consumers of one connection. The subscription is woken at that time.
    fn role_blocked_until(&self, _now: Mono, _conn: ConnId) -> Option<Mono> {
        None
    }
    /// Like `charge`, for the role of one connection.
    fn charge_role(&mut self, _now: Mono, _conn: ConnId, _messages: u32, _bytes: u64) {}
}

/// No limit; used for backup readers.
pub struct Unlimited;

impl DispatchLimit for Unlimited {
    fn blocked_until(&self, _: Mono) -> Option<Mono> {
        None
    }

    fn charge(&mut self, _: Mono, _: u32, _: u64) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Wake-ups and messages in one second of dispatch at this rate.
    fn dispatch_for_a_second(rate: u64) -> (u64, u64) {
        let mut now = Mono(0);
        let mut wakeups = 0;
        let mut sent = 0;
        let mut own = RateLimiter::new(now, tenancy::Rate::messages_per_s(rate));
        while now < Mono(0) + Duration::from_secs(1) {
            let topic = TopicDispatch { limit: &mut HierarchicalLimit::default(), id: None, pools: None };
            let mut limit = SubscriptionDispatch::new(topic, Some(&mut own));
            while limit.blocked_until(now).is_none() {
                limit.charge(now, 1, 64);
                sent += 1;
            }
            now = limit.blocked_until(now).unwrap();
            wakeups += 1;
        }
        (wakeups, sent)
    }

    #[test]
    fn a_high_dispatch_rate_is_kept_with_few_wakeups() {
        assert_eq!(dispatch_for_a_second(100), (100, 100));
        assert_eq!(dispatch_for_a_second(10_000), (500, 10_000));
    }
}
