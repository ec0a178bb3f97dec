//! How near a tenant is to its quotas, and which limits make it wait at this node: for who asks, and as a warning in the log.
//!
//! **Invariants**
//! - I1  nothing of another tenant is in an answer.
//!
//! **Tests**  `session/tests/quotas.rs`.

use crate::broker::Broker;
use crate::io::BrokerEffect;
use crate::limits::bites::{Bite, Bitten, OVER_AFTER, Place};
use base::{Now, TenantName};
use serde::Serialize;
use std::collections::btree_map::Entry;
use std::time::Duration;
use tenancy::{DispatchRate, EffectivePolicies, PublishRate, Rate, Resource, TenantInfo};

/// From so many of a hundred on, a tenant is near a quota.
const NEAR_PERCENT: u128 = 80;
/// One quota of one tenant is in the log no more often.
const WARN_EVERY: Duration = Duration::from_secs(600);

/// What one node knows of a tenant's limits.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Throttling {
    pub suspended: bool,
    /// Of messages that its producers have sent and that wait.
    pub held_bytes: u64,
    /// Of those that are on their way to the disks, …
    pub unstored_bytes: u64,
    /// … that its topics have cached, …
    pub cached_bytes: u64,
    /// … and that wait for the sockets of its consumers.
    pub unsent_bytes: u64,
    pub quotas: Vec<Quota>,
    pub throttles: Vec<Throttle>,
}

/// One limit of the tenant's record, and how much of it is used.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Quota {
    pub limit: &'static str,
    pub unit: &'static str,
    pub value: u64,
    pub used: u64,
    pub near: bool,
}

/// A limit that has made somebody of the tenant wait, or refused them, in the last minutes.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Throttle {
    pub limit: &'static str,
    pub owner: String,
    pub value: String,
    /// It still does.
    pub active: bool,
    /// Unix milliseconds.
    pub since: u64,
    pub times: u64,
    pub longest_wait_ms: u64,
    pub remedy: String,
}

impl Quota {
    fn new(limit: &'static str, unit: &'static str, value: u64, used: u64) -> Self {
        Self { limit, unit, value, used, near: u128::from(used) * 100 >= u128::from(value) * NEAR_PERCENT }
    }
}

impl Broker {
    /// `None` for a tenant that does not exist.
    pub fn throttling(&self, now: Now, tenant: &TenantName) -> Option<Throttling> {
        let info = self.core.directory.tenant(tenant)?;
        let payer = self.limits.payers.named(tenant);
        Some(Throttling {
            unstored_bytes: payer.map_or(0, |payer| self.ingress.pending_of(payer)),
            cached_bytes: payer.map_or(0, |payer| self.topics.cache_bytes_of(payer)),
            unsent_bytes: payer.map_or(0, |payer| self.out.unsent_of(payer)),
            suspended: info.is_suspended(),
            held_bytes: self.sessions.lanes.bytes_of(tenant),
            quotas: self.quotas(tenant, info),
            throttles: self.limits.bites.of(tenant).iter().filter_map(|bite| self.throttle(now, bite, info)).collect(), // I1
        })
    }

    /// Tells the operator of tenants with clients here that are near a quota.
    pub(crate) fn warn_of_quotas(&mut self, now: Now) {
        self.limits.bites.forget_old(now.mono);
        self.sessions.usage.warned.retain(|_, until| now.mono < *until);
        let known =
            self.sessions.usage.tenants().filter_map(|tenant| Some((tenant, self.core.directory.tenant(tenant)?)));
        let all =
            known.flat_map(|(tenant, info)| self.quotas(tenant, info).into_iter().map(move |quota| (tenant, quota)));
        let near: Vec<_> = all.filter(|(_, quota)| quota.near).map(|(tenant, quota)| (tenant.clone(), quota)).collect();
        for (tenant, Quota { limit, unit, value, used, .. }) in near {
            if let Entry::Vacant(warned) = self.sessions.usage.warned.entry((tenant.clone(), limit, unit)) {
                warned.insert(now.mono + WARN_EVERY);
                let text = format!(
                    "tenant {tenant} uses {used} of its {value} {unit} ({limit}): see `meridian explain throttle {tenant}`"
                );
                self.out.effect(BrokerEffect::Alarm { text });
            }
        }
    }

    fn quotas(&self, tenant: &TenantName, info: &TenantInfo) -> Vec<Quota> {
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
        let stored = self.core.stored_quota(tenant);
        quotas.extend(stored.map(|(value, used)| Quota::new("maxStoredBytes", "bytes", value, used)));
        for what in [Resource::Topics, Resource::Producers, Resource::Consumers, Resource::Connections] {
            let Some(value) = info.limits().of(what) else { continue };
            let used = match what {
                Resource::Topics => self.core.directory.topic_count_of_tenant(tenant) as u64,
                Resource::Producers | Resource::Consumers | Resource::Connections => {
                    self.sessions.usage.used_by_all(tenant, what).into()
                }
            };
            quotas.push(Quota::new(what.setting(), what.as_str(), value.into(), used));
        }
        quotas
    }

    fn throttle(&self, now: Now, bite: &Bite, info: &TenantInfo) -> Option<Throttle> {
        let (topic, tenant) = (&bite.topic, bite.topic.tenant());
        let policies = self.core.directory.effective(topic)?;
        let (limit, value) = self.limit_of(bite.what, &policies, info);
        let owner = match bite.what.place() {
            Place::Node => "this node".to_owned(),
            Place::Group => format!("resource group {}", policies.rates.resource_group.as_deref()?),
            Place::Tenant => format!("tenant {tenant}"),
            Place::Namespace => format!("namespace {}", topic.namespace()),
            Place::Topic | Place::Client => format!("topic {topic}"),
        };
        let raise = |key| format!("a super user raises it: meridian admin tenants update {tenant} --quota {key}=N");
        let remedy = match bite.what {
            Bitten::Publish(Place::Tenant) => raise("publish-messages=N,publish-bytes"),
            Bitten::Dispatch(Place::Tenant) => raise("dispatch-messages=N,dispatch-bytes"),
            Bitten::Publish(Place::Client) => raise("producer-messages=N,producer-bytes"),
            Bitten::Lookups => raise("lookups"),
            Bitten::Connects => raise("connects"),
            Bitten::Share => format!("the storage of this node is the limit: add nodes, or {}", raise("weight")),
            Bitten::Stored => format!("consume, truncate or delete topics, or {}", raise("stored-bytes")),
            Bitten::Backlog => {
                "consume or skip the backlog, or raise the quota of the topic or its namespace".to_owned()
            }
            Bitten::Publish(place) | Bitten::Dispatch(place) if place < Place::Tenant => {
                "a super user raises it".to_owned()
            }
            Bitten::Publish(_) | Bitten::Dispatch(_) => "an admin of the tenant raises the policy".to_owned(),
        };
        let longest_wait_ms = u64::try_from(bite.longest.as_millis()).unwrap_or(u64::MAX);
        let active = now.mono < bite.until + OVER_AFTER;
        Some(Throttle { limit, owner, value, active, since: bite.since_ms, times: bite.times, longest_wait_ms, remedy })
    }

    /// The name of a limit, and its value now.
    fn limit_of(&self, what: Bitten, policies: &EffectivePolicies, info: &TenantInfo) -> (&'static str, String) {
        let (rates, defaults) = (&policies.rates, self.core.directory.defaults());
        let group = rates.resource_group.as_ref().and_then(|name| self.core.directory.resource_group(name));
        let (limit, rate) = match what {
            Bitten::Publish(Place::Node) => ("brokerPublisherThrottlingMax…Rate", defaults.node_publish_rate.rate()),
            Bitten::Publish(Place::Group) => ("publishRate", group.map_or(Rate::NONE, |group| group.publish())),
            Bitten::Publish(Place::Tenant) => ("publishRate", rates.tenant_publish),
            Bitten::Publish(Place::Namespace) => ("namespacePublishRate", rates.namespace_publish),
            Bitten::Publish(Place::Topic) => ("publishRate", rates.topic_publish),
            Bitten::Publish(Place::Client) => ("producerPublishRate", rates.producer_publish),
            Bitten::Dispatch(Place::Node) => ("dispatchThrottlingRate…", defaults.node_dispatch_rate.rate()),
            Bitten::Dispatch(Place::Group) => ("dispatchRate", group.map_or(Rate::NONE, |group| group.dispatch())),
            Bitten::Dispatch(Place::Tenant) => ("dispatchRate", rates.tenant_dispatch),
            Bitten::Dispatch(Place::Namespace) => ("namespaceDispatchRate", rates.namespace_dispatch),
            Bitten::Dispatch(Place::Topic) => ("dispatchRate", rates.topic_dispatch.rate()),
            Bitten::Dispatch(Place::Client) if rates.dispatch_of_subscription.is_empty() => {
                ("subscriptionDispatchRate", rates.subscription_dispatch.rate())
            }
            Bitten::Dispatch(Place::Client) => return ("subscriptionDispatchRate", "set by subscription".to_owned()),
            Bitten::Share => return ("shareWeight", rates.share_weight.to_string()),
            Bitten::Lookups => return ("lookupRate", in_words([(info.lookup_rate.map(u64::from), "lookups/s")])),
            Bitten::Connects => {
                return ("connectionRate", in_words([(info.connection_rate.map(u64::from), "connections/s")]));
            }
            Bitten::Stored => return ("maxStoredBytes", in_words([(info.max_stored_bytes, "bytes")])),
            Bitten::Backlog => {
                let limits = [(policies.backlog_by_bytes.limit_bytes, "bytes"), (policies.backlog_by_age.limit_s, "s")];
                return ("backlogQuota", in_words(limits));
            }
        };
        let per = if rate.period_s > 1 { format!(" in {} s", rate.period_s) } else { "/s".to_owned() };
        let (messages, bytes) = (format!("messages{per}"), format!("bytes{per}"));
        (limit, in_words([(rate.messages, &messages), (rate.bytes, &bytes)]))
    }
}

fn in_words<const N: usize>(amounts: [(Option<u64>, &str); N]) -> String {
    let words: Vec<String> =
        amounts.into_iter().filter_map(|(amount, unit)| Some(format!("{} {unit}", amount?))).collect();
    if words.is_empty() { "lifted since".to_owned() } else { words.join(" and ") }
}
