//! A tenant's quota usage and throttles on this node, for `explain throttle` and for log warnings.
//!
//! **Invariants**
//! - I1  a response contains nothing of another tenant.
//!
//! **Tests**  `session/tests/quotas.rs`.

use crate::resource_usage::ResourceUsage;
use api::throttling::{MemoryUse, Quota, ThrottleInfo};
use base::{Now, TenantName};
use context::BrokerContext;
use context::limits::Limits;
use context::limits::throttle_history::{EVENT_ENDS_AFTER, LimitScope, RETENTION, ThrottleEvent, ThrottleReason};
use context::outbox::Outbox;
use std::collections::btree_map::Entry;
use std::time::Duration;
use tenancy::{DispatchRate, EffectivePolicies, PublishRate, Rate, Resource, TenantInfo};

/// Minimum interval between warnings for one quota of one tenant.
const WARN_EVERY: Duration = Duration::from_secs(600);
const COUNTED: [Resource; 4] = [Resource::Topics, Resource::Producers, Resource::Consumers, Resource::Connections];

/// What a tenant's quotas and throttles are read from.
#[derive(Clone, Copy)]
pub(crate) struct QuotaView<'a> {
    pub core: &'a BrokerContext,
    pub limits: &'a Limits,
    pub usage: &'a ResourceUsage,
}

/// Warns about tenants with clients here that are near a quota.
pub(crate) fn warn(now: Now, core: &BrokerContext, limits: &mut Limits, usage: &mut ResourceUsage, out: &mut Outbox) {
    limits.throttles.expire(now.mono);
    usage.warned.retain(|_, until| now.mono < *until);
    let view = QuotaView { core, limits, usage };
    let known = usage.tenants().filter_map(|tenant| Some((tenant, core.directory.tenant(tenant)?)));
    let all = known.flat_map(|(tenant, info)| view.quotas(tenant, info).into_iter().map(move |quota| (tenant, quota)));
    let near: Vec<_> = all.filter(|(_, quota)| quota.near).map(|(tenant, quota)| (tenant.clone(), quota)).collect();
    for (tenant, Quota { limit, unit, value, used, .. }) in near {
        if let Entry::Vacant(warned) = usage.warned.entry((tenant.clone(), limit, unit)) {
            warned.insert(now.mono + WARN_EVERY);
            let text = format!(
                "tenant {tenant} uses {used} of its {value} {unit} ({limit}): see `meridian explain throttle {tenant}`"
            );
            out.alarm(text);
        }
    }
}

impl QuotaView<'_> {
    /// The limits that recently delayed or rejected the tenant's clients (I1).
    pub(crate) fn throttles(&self, now: Now, tenant: &TenantName, info: &TenantInfo) -> Vec<ThrottleInfo> {
        let mut all: Vec<_> =
            self.limits.throttles.of(tenant).iter().filter_map(|event| self.throttle(now, event, info)).collect();
        // The shards share the account, and their reports are added up.
        if self.core.options.node.shard_index() == 0 {
            self.add_refusals(now, tenant, &mut all);
            all.extend(COUNTED.into_iter().filter_map(|what| self.exhausted(now, tenant, info, what)));
        }
        all
    }

    /// A quota that rejects the next topic, producer, consumer or connection.
    fn exhausted(&self, now: Now, tenant: &TenantName, info: &TenantInfo, what: Resource) -> Option<ThrottleInfo> {
        let value = info.limits().of(what).map(u64::from).filter(|value| self.count(tenant, what) >= *value)?;
        Some(ThrottleInfo {
            limit: what.setting(),
            owner: format!("tenant {tenant}"),
            value: format!("all {value} {what} are in use, and further ones are rejected"),
            active: true,
            since: now.wall_ms,
            times: 0,
            longest_wait_ms: 0,
            remedy: format!("a super user raises it: meridian admin tenants update {tenant} --quota {what}=N"),
        })
    }

    fn count(&self, tenant: &TenantName, what: Resource) -> u64 {
        match what {
            Resource::Topics => self.core.directory.counted_topics_of_tenant(tenant) as u64,
            Resource::Producers | Resource::Consumers | Resource::Connections => {
                self.usage.used_by_all(tenant, what).into()
            }
        }
    }

    fn add_refusals(&self, now: Now, tenant: &TenantName, all: &mut Vec<ThrottleInfo>) {
        let account = self.core.accounts.of(tenant);
        for (limit, refusals) in account.refusals().into_iter().filter(|(_, own)| now.mono < own.last + RETENTION) {
            let active = now.mono < refusals.last + EVENT_ENDS_AFTER;
            match all.iter_mut().find(|known| known.limit == limit.name()) {
                Some(known) => {
                    known.active = known.active || active;
                    known.times += refusals.count;
                }
                None => all.push(ThrottleInfo {
                    limit: limit.name(),
                    owner: format!("tenant {tenant}"),
                    value: format_limits([(account.value_of(limit), "bytes")]),
                    active,
                    since: now.wall_ms.saturating_sub(now.mono.since(refusals.since).as_millis() as u64),
                    times: refusals.count,
                    longest_wait_ms: 0,
                    remedy: limit.remedy(tenant.as_str()),
                }),
            }
        }
    }

    pub(crate) fn memory(&self, tenant: &TenantName) -> MemoryUse {
        let account = self.core.accounts.of(tenant);
        let kinds = account.used_by_kind().collect();
        MemoryUse {
            used_bytes: account.used(),
            limit_bytes: account.memory_limit(),
            restricted: account.is_restricted(),
            kinds,
        }
    }

    pub(crate) fn quotas(&self, tenant: &TenantName, info: &TenantInfo) -> Vec<Quota> {
        let mut quotas = Vec::new();
        let rates = [
            ("publishRate", info.publish_rate.map(PublishRate::rate)),
            ("dispatchRate", info.dispatch_rate.map(DispatchRate::rate)),
        ];
        for ((limit, rate), used) in rates.into_iter().zip(self.limits.used_by(tenant)) {
            let Some(Rate { messages, bytes, period_s }) = rate else { continue };
            for ((unit, value), used) in [("messages/s", messages), ("bytes/s", bytes)].into_iter().zip(used) {
                quotas.extend(value.map(|value| Quota::new(limit, unit, value.div_ceil(period_s.max(1).into()), used)));
            }
        }
        let stored = self.core.storage_quota(tenant);
        quotas.extend(stored.map(|(value, used)| Quota::new("maxStoredBytes", "bytes", value, used)));
        for what in COUNTED {
            let Some(value) = info.limits().of(what) else { continue };
            quotas.push(Quota::new(what.setting(), what.as_str(), value.into(), self.count(tenant, what)));
        }
        let users = self.core.directory.users().count(tenant);
        let acls = self.core.directory.acls().count(tenant);
        for (limit, unit, value, used) in
            [("maxUsers", "users", info.max_users, users), ("maxAcls", "ACLs", info.max_acls, acls)]
        {
            quotas.extend(
                value.filter(|value| *value > 0).map(|value| Quota::new(limit, unit, value.into(), used as u64)),
            );
        }
        let account = self.core.accounts.of(tenant);
        let memory = account.memory_limit().map(|value| Quota::new("maxMemoryBytes", "bytes", value, account.used()));
        quotas.extend(memory.filter(|quota| quota.near || info.max_memory_bytes.is_some()));
        quotas
    }

    fn throttle(&self, now: Now, event: &ThrottleEvent, info: &TenantInfo) -> Option<ThrottleInfo> {
        let topic = &event.topic;
        let tenant = event.topic.tenant();
        let policies = self.core.directory.effective(topic)?;
        let (limit, value) = self.limit_of(event, &policies, info);
        let role = event.role.as_deref().filter(|role| !role.is_empty()).unwrap_or(tenancy::DEFAULT_ROLE);
        let owner = match event.reason.scope() {
            LimitScope::Node => "this node".to_owned(),
            LimitScope::Group => format!("resource group {}", policies.rates.resource_group.as_deref()?),
            LimitScope::Tenant => format!("tenant {tenant}"),
            LimitScope::Role => format!("role {role}"),
            LimitScope::Namespace => format!("namespace {}", topic.namespace()),
            LimitScope::Topic | LimitScope::Client => format!("topic {topic}"),
        };
        let raise = |key| format!("a super user raises it: meridian admin tenants update {tenant} --quota {key}=N");
        let remedy = match event.reason {
            ThrottleReason::Publish(LimitScope::Tenant) => raise("publish-messages=N,publish-bytes"),
            ThrottleReason::Dispatch(LimitScope::Tenant) => raise("dispatch-messages=N,dispatch-bytes"),
            ThrottleReason::Publish(LimitScope::Client) => raise("producer-messages=N,producer-bytes"),
            ThrottleReason::Publish(LimitScope::Role) | ThrottleReason::Dispatch(LimitScope::Role) => format!(
                "an admin of the tenant raises it: meridian admin tenants set-role-quota {tenant} --role '{role}' --quota KEY=N"
            ),
            ThrottleReason::Cpu => format!(
                "decompression, conversion or filters exceed its share of this node's CPU: send smaller batches, or {}",
                raise("weight")
            ),
            ThrottleReason::Lookups => raise("lookups"),
            ThrottleReason::Connects => raise("connects"),
            ThrottleReason::Share => {
                format!("the storage of this node is the limit: add nodes, or {}", raise("weight"))
            }
            ThrottleReason::Stored => format!("consume, truncate or delete topics, or {}", raise("stored-bytes")),
            ThrottleReason::Backlog => {
                "consume or skip the backlog, or raise the quota of the topic or its namespace".to_owned()
            }
            ThrottleReason::Publish(place) | ThrottleReason::Dispatch(place) if place < LimitScope::Tenant => {
                "a super user raises it".to_owned()
            }
            ThrottleReason::Publish(_) | ThrottleReason::Dispatch(_) => {
                "an admin of the tenant raises the policy".to_owned()
            }
        };
        let longest_wait_ms = u64::try_from(event.longest.as_millis()).unwrap_or(u64::MAX);
        let active = now.mono < event.until + EVENT_ENDS_AFTER;
        Some(ThrottleInfo {
            limit,
            owner,
            value,
            active,
            since: event.since_ms,
            times: event.count,
            longest_wait_ms,
            remedy,
        })
    }

    /// The name and current value of a limit.
    fn limit_of(
        &self,
        event: &ThrottleEvent,
        policies: &EffectivePolicies,
        info: &TenantInfo,
    ) -> (&'static str, String) {
        let rates = &policies.rates;
        let defaults = self.core.directory.defaults();
        let group = rates.resource_group.as_ref().and_then(|name| self.core.directory.resource_group(name));
        let of_role = info.role_quotas.as_ref().and_then(|quotas| quotas.rates(event.role.as_deref()?));
        let [role_publish, role_dispatch] = of_role.unwrap_or_default();
        let (limit, rate) = match event.reason {
            ThrottleReason::Publish(LimitScope::Role) => ("publishRate", role_publish),
            ThrottleReason::Dispatch(LimitScope::Role) => ("dispatchRate", role_dispatch),
            ThrottleReason::Cpu => return ("cpuShare", format!("weight {}", rates.share_weight)),
            ThrottleReason::Publish(LimitScope::Node) => {
                ("brokerPublisherThrottlingMax…Rate", defaults.node_publish_rate.rate())
            }
            ThrottleReason::Publish(LimitScope::Group) => {
                ("publishRate", group.map_or(Rate::NONE, |group| group.publish()))
            }
            ThrottleReason::Publish(LimitScope::Tenant) => ("publishRate", rates.tenant_publish),
            ThrottleReason::Publish(LimitScope::Namespace) => ("namespacePublishRate", rates.namespace_publish),
            ThrottleReason::Publish(LimitScope::Topic) => ("publishRate", rates.topic_publish),
            ThrottleReason::Publish(LimitScope::Client) => ("producerPublishRate", rates.producer_publish),
            ThrottleReason::Dispatch(LimitScope::Node) => {
                ("dispatchThrottlingRate…", defaults.node_dispatch_rate.rate())
            }
            ThrottleReason::Dispatch(LimitScope::Group) => {
                ("dispatchRate", group.map_or(Rate::NONE, |group| group.dispatch()))
            }
            ThrottleReason::Dispatch(LimitScope::Tenant) => ("dispatchRate", rates.tenant_dispatch),
            ThrottleReason::Dispatch(LimitScope::Namespace) => ("namespaceDispatchRate", rates.namespace_dispatch),
            ThrottleReason::Dispatch(LimitScope::Topic) => ("dispatchRate", rates.topic_dispatch.rate()),
            ThrottleReason::Dispatch(LimitScope::Client) if rates.dispatch_of_subscription.is_empty() => {
                ("subscriptionDispatchRate", rates.subscription_dispatch.rate())
            }
            ThrottleReason::Dispatch(LimitScope::Client) => {
                return ("subscriptionDispatchRate", "set by subscription".to_owned());
            }
            ThrottleReason::Share => return ("shareWeight", rates.share_weight.to_string()),
            ThrottleReason::Lookups => {
                return ("lookupRate", format_limits([(info.lookup_rate.map(u64::from), "lookups/s")]));
            }
            ThrottleReason::Connects => {
                return ("connectionRate", format_limits([(info.connection_rate.map(u64::from), "connections/s")]));
            }
            ThrottleReason::Stored => return ("maxStoredBytes", format_limits([(info.max_stored_bytes, "bytes")])),
            ThrottleReason::Backlog => {
                let limits = [(policies.backlog_by_bytes.limit_bytes, "bytes"), (policies.backlog_by_age.limit_s, "s")];
                return ("backlogQuota", format_limits(limits));
            }
        };
        let per = if rate.period_s > 1 { format!(" in {} s", rate.period_s) } else { "/s".to_owned() };
        let messages = format!("messages{per}");
        let bytes = format!("bytes{per}");
        (limit, format_limits([(rate.messages, &messages), (rate.bytes, &bytes)]))
    }
}

fn format_limits<const N: usize>(amounts: [(Option<u64>, &str); N]) -> String {
    let parts: Vec<String> =
        amounts.into_iter().filter_map(|(amount, unit)| Some(format!("{} {unit}", amount?))).collect();
    if parts.is_empty() { "lifted since".to_owned() } else { parts.join(" and ") }
}
