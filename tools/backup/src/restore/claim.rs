//! Ownership of tenants and namespaces during a restore, and the settings for each stage. No I/O.
//!
//! The restore *owns* a tenant or namespace that is absent, blank, or marked by an earlier run of the same restore. In any other
//! it is a *guest*: it adds topics and sets temporary policies only on those.

use super::regions::GEO_POLICIES;
use crate::manifest::Contents;
use crate::options::Existing;
use crate::settings::{Keys, Namespace, Settings, Topic, keys, topic_of};
use crate::system_topics::restore_property;
use base::{NamespaceName, TenantName, TopicName};
use client::admin::api::strings;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The namespace property that holds `STAGE own|guest FLAGS` while a restore is unfinished.
pub(super) const MARK: &str = tenancy::RESTORING;
/// Policies that affect how messages are stored, and so are set before publishing.
const STORAGE_POLICIES: [&str; 6] =
    ["storageClass", "persistence", "bookieAffinity", "antiAffinity", "deduplication", "deduplicationEnabled"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    Unmarked,
    Filling,
    Filled,
}

#[derive(Debug)]
pub(super) struct Claim {
    /// The stage that earlier runs reached.
    pub(super) stage: Stage,
    flags: String,
    groups: BTreeSet<String>,
    tenants: BTreeSet<TenantName>,
    namespaces: BTreeSet<NamespaceName>,
    /// The namespaces whose functions or services are restored, with the property that stops them.
    stopped: BTreeSet<(NamespaceName, &'static str)>,
}

impl Claim {
    /// `taken` is the region's topics, `flags` the flags of this restore.
    ///
    /// # Errors
    /// The conflicts that prevent it.
    pub(super) fn of(
        wanted: &Contents,
        found: &Settings,
        taken: &BTreeSet<TopicName>,
        flags: &str,
    ) -> Result<Self, Vec<String>> {
        let in_use: BTreeSet<&NamespaceName> = taken.iter().map(TopicName::namespace).collect();
        let mark = |name: &NamespaceName| mark_of(found.namespaces.get(name)?);
        let is_own = |name: &NamespaceName| match mark(name) {
            Some((_, role, theirs)) => role == "own" && theirs == flags,
            None => !in_use.contains(name) && found.namespaces.get(name).is_none_or(is_blank),
        };
        let mut stage = Stage::Unmarked;
        let mut conflicts = Vec::new();
        for name in wanted.settings.namespaces.keys() {
            match mark(name) {
                Some((reached, _, theirs)) if theirs == flags => stage = stage.max(reached),
                Some((_, _, theirs)) => conflicts.push(format!(
                    "another restore is unfinished in {name}: run it again with {theirs}, or delete what it has made \
                     and the namespace's property {MARK}"
                )),
                None => (),
            }
        }
        let of_logs: BTreeSet<TopicName> = wanted.logs.keys().map(TopicName::partitioned).collect();
        if stage == Stage::Filled {
            let gone =
                |name| format!("{name} was restored and is gone again: delete the property {MARK} of the namespaces");
            conflicts.extend(of_logs.difference(taken).map(gone));
        } else {
            let all: BTreeSet<&TopicName> = wanted.settings.topics.keys().chain(&of_logs).collect();
            let there = all.into_iter().filter(|name| taken.contains(name) && mark(name.namespace()).is_none());
            conflicts.extend(there.map(|name| format!("{name} exists")));
        }
        let is_own_tenant = |(name, record): &(&TenantName, &Keys)| {
            // Restores by older versions also set the weight first.
            let is_started = |found: &Keys| {
                let is_early = |key: &str| ["shareWeight", "publishBurstSeconds"].contains(&key);
                found
                    .iter()
                    .all(|(key, value)| key == "allowedClusters" || is_early(key) && record.get(key) == Some(value))
            };
            found.tenants.get(name).is_none_or(is_started)
                && found.namespaces.keys().filter(|one| one.tenant() == *name).all(is_own)
        };
        let stopped = of_logs.iter().filter_map(|topic| Some((topic.namespace().clone(), restore_property(topic)?)));
        let claim = Self {
            stage,
            flags: flags.to_owned(),
            groups: wanted
                .settings
                .resource_groups
                .keys()
                .filter(|name| !found.resource_groups.contains_key(*name))
                .cloned()
                .collect(),
            tenants: wanted.settings.tenants.iter().filter(is_own_tenant).map(|(name, _)| name.clone()).collect(),
            namespaces: wanted.settings.namespaces.keys().filter(|name| is_own(name)).cloned().collect(),
            stopped: stopped.collect(),
        };
        if conflicts.is_empty() { Ok(claim) } else { Err(conflicts) }
    }

    pub(super) fn owns(&self, tenant: &TenantName) -> bool {
        self.tenants.contains(tenant)
    }

    /// The backup's settings for objects that the restore does not own.
    pub(super) fn of_others(&self, wanted: &Settings) -> Settings {
        let mut others = Settings { topics: Default::default(), ..wanted.clone() };
        others.resource_groups.retain(|name, _| !self.groups.contains(name));
        others.tenants.retain(|name, _| !self.tenants.contains(name));
        others.namespaces.retain(|name, _| !self.namespaces.contains(name));
        others
    }

    /// Only the marked namespaces and the tenants that they need: a namespace must stay blank until it is marked.
    pub(super) fn marked(&self, wanted: &Settings, stage: Stage) -> Settings {
        let mut marked = Settings::default();
        for (name, record) in
            wanted.tenants.iter().filter(|(name, _)| stage == Stage::Filling && self.tenants.contains(name))
        {
            marked.tenants.insert(name.clone(), unlimited(record));
        }
        for (name, namespace) in &wanted.namespaces {
            let role = if self.namespaces.contains(name) { "own" } else { "guest" };
            let mark = match stage {
                Stage::Unmarked => None,
                Stage::Filling => Some(format!("filling {role} {}", self.flags)),
                Stage::Filled => Some(format!("filled {role} {}", self.flags)),
            };
            let mut properties = keys(json!({ MARK: mark }));
            for (_, property) in self.stopped.range((name.clone(), "")..).take_while(|(own, _)| own == name) {
                properties.insert((*property).to_owned(), json!(mark.as_ref().map(|_| "true")));
            }
            marked
                .namespaces
                .insert(name.clone(), Namespace { bundles: namespace.bundles, properties, ..Namespace::default() });
        }
        marked
    }

    /// The topics, with temporary policies that accept every message and drop none.
    pub(super) fn held(&self, wanted: &Settings) -> Settings {
        let storing = |policies: &Keys| only(policies, |key| STORAGE_POLICIES.contains(&key));
        let resource_groups = only(&wanted.resource_groups, |name| self.groups.contains(name));
        let mut held = Settings { resource_groups, ..Settings::default() };
        for (name, namespace) in wanted.namespaces.iter().filter(|(name, _)| self.namespaces.contains(name)) {
            let policies = storing(&namespace.policies).into_iter().chain(hold_of_namespace()).collect();
            held.namespaces.insert(name.clone(), Namespace { policies, ..Namespace::default() });
        }
        for (name, topic) in &wanted.topics {
            let policies = storing(&topic.policies).into_iter().chain(self.hold_of(name)).collect();
            held.topics.insert(
                name.clone(),
                Topic { policies, global_policies: storing(&topic.global_policies), ..topic.clone() },
            );
        }
        held
    }

    /// Topic policies are set before the namespace's hold is released; otherwise its policies would briefly apply.
    pub(super) fn topics_first(&self, wanted: &Settings) -> Settings {
        let mut first = Settings { topics: wanted.topics.clone(), ..Settings::default() };
        first.topics.retain(|name, topic| self.namespaces.contains(name.namespace()) && has_policies(topic));
        first.policies().for_each(|policies| policies.retain(|key, _| !GEO_POLICIES.contains(&key.as_str())));
        first
    }

    /// The backup's settings, and the removal of the temporary policies.
    pub(super) fn finished(&self, wanted: &Settings, existing: Existing) -> Settings {
        let mut finished = wanted.clone();
        if existing == Existing::Keep {
            finished.resource_groups.retain(|name, _| self.groups.contains(name));
            finished.tenants.retain(|name, _| self.tenants.contains(name));
        }
        for (name, namespace) in &mut finished.namespaces {
            if self.namespaces.contains(name) {
                release(&mut namespace.policies, hold_of_namespace());
            } else if existing == Existing::Keep {
                let mut topic_permissions = std::mem::take(&mut namespace.topic_permissions);
                let is_restored = |topic: TopicName| wanted.topics.contains_key(&topic.partitioned());
                topic_permissions.retain(|key, _| topic_of(name, key).is_some_and(is_restored));
                *namespace = Namespace { topic_permissions, ..Namespace::default() };
            }
        }
        for (name, topic) in &mut finished.topics {
            release(&mut topic.policies, self.hold_of(name));
        }
        finished
    }

    fn hold_of(&self, topic: &TopicName) -> Keys {
        if self.namespaces.contains(topic.namespace()) || !topic.is_persistent() {
            return Keys::new();
        }
        hold(json!({ "maxProducers": 2, "maxConsumers": 0, "schemaValidationEnforced": false }))
    }
}

/// The compaction thresholds, which precede the end of the unlimited retention: they alone keep the values of a topic that was
/// never compacted. Those that disable compaction come first, so that no run starts under a threshold that they override.
pub(super) fn thresholds_first(finished: &Settings) -> [Settings; 2] {
    [true, false].map(|disables| {
        let threshold = |policies: &Keys| {
            let own = policies.get_key_value("compactionThreshold").filter(|(_, bytes)| (**bytes == 0) == disables);
            own.map(|(key, bytes)| (key.clone(), bytes.clone())).into_iter().collect()
        };
        let mut first = Settings::default();
        for (name, namespace) in &finished.namespaces {
            first
                .namespaces
                .insert(name.clone(), Namespace { policies: threshold(&namespace.policies), ..Namespace::default() });
        }
        for (name, topic) in &finished.topics {
            let policies = threshold(&topic.policies);
            let global_policies = threshold(&topic.global_policies);
            let topic = Topic { policies, global_policies, ..Topic::default() };
            first.topics.extend(has_policies(&topic).then(|| (name.clone(), topic)));
        }
        first
    })
}

/// The region's namespaces that would replicate restored messages to other regions.
pub(super) fn replicated(wanted: &Settings, found: &Settings) -> Vec<String> {
    let has_others =
        |namespace: &Namespace| namespace.policies.get("replication").is_some_and(|all| strings(all).count() > 1);
    let names = wanted.namespaces.keys().filter(|name| found.namespaces.get(name).is_some_and(has_others));
    names.map(NamespaceName::to_string).collect()
}

/// Whether a restore is unfinished in this namespace of the region.
pub(super) fn is_marked(found: &Settings, name: &NamespaceName) -> bool {
    found.namespaces.get(name).and_then(mark_of).is_some()
}

/// Stage, role and flags.
fn mark_of(namespace: &Namespace) -> Option<(Stage, &str, &str)> {
    let mut flags = namespace.properties.get(MARK)?.as_str()?.splitn(3, ' ');
    let stage = if flags.next() == Some("filled") { Stage::Filled } else { Stage::Filling };
    Some((stage, flags.next().unwrap_or_default(), flags.next().unwrap_or_default()))
}

fn is_blank(namespace: &Namespace) -> bool {
    let is_alone = |(key, regions): (&String, &Value)| key == "replication" && strings(regions).count() <= 1;
    let rest = Namespace { bundles: None, policies: Keys::new(), raw: Keys::new(), ..namespace.clone() };
    namespace.policies.iter().all(is_alone) && rest == Namespace::default()
}

fn has_policies(topic: &Topic) -> bool {
    !topic.policies.is_empty() || !topic.global_policies.is_empty()
}

fn only(all: &Keys, is_wanted: impl Fn(&str) -> bool) -> Keys {
    all.iter().filter(|(key, _)| is_wanted(key)).map(|(key, value)| (key.clone(), value.clone())).collect()
}

/// A tenant's record without its admins, its quotas and its suspension.
fn unlimited(record: &Keys) -> Keys {
    only(record, |key| key == "allowedClusters")
}

/// The restore's two producers fill the producer limit, so no other client can publish.
fn hold_of_namespace() -> Keys {
    hold(json!({ "maxProducersPerTopic": 2, "maxConsumersPerTopic": 0 }))
}

/// `more` holds the policies whose names differ between namespaces and topics.
fn hold(more: Value) -> Keys {
    let no_quota = json!({ "limitSize": -1, "limitTime": -1, "policy": "producer_request_hold" });
    let mut hold = keys(json!({
        "retention": { "retentionTimeInMinutes": -1, "retentionSizeInMB": -1 },
        "backlogQuota": { "destination_storage": no_quota, "message_age": no_quota },
        "messageTTL": 0,
        "subscriptionExpirationTime": 0,
        "compactionThreshold": 0,
        "maxSubscriptionsPerTopic": 0,
        "inactiveTopicPolicies": {
            "deleteWhileInactive": false, "maxInactiveDurationSeconds": 60, "inactiveTopicDeleteMode": "delete_when_no_subscriptions",
        },
        "delayedDelivery": { "active": true },
        "subscriptionTypesEnabled": ["Exclusive", "Failover", "Key_Shared", "Shared"],
        "schemaCompatibilityStrategy": "ALWAYS_COMPATIBLE",
    }));
    hold.extend(keys(more));
    hold
}

/// Null removes a policy, and each of the two backlog quotas.
fn release(policies: &mut Keys, hold: Keys) {
    for (key, held) in hold {
        let is_quota = key == "backlogQuota";
        if let Some(quotas) = policies.entry(key).or_insert(Value::Null).as_object_mut().filter(|_| is_quota) {
            keys(held).into_iter().for_each(|(kind, _)| _ = quotas.entry(kind).or_insert(Value::Null));
        }
    }
}

#[cfg(test)]
mod tests;
