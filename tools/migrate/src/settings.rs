//! Copies the settings of one namespace and its topics.
//!
//! Until the migration finishes, topic policies *suspend* whatever would delete or reject a copied message.

use crate::source::{Context, Source, collect};
use base::{NamespaceName, TopicName};
use client::admin::api::{entries, strings};
use client::admin::manifest::{self, Outcome, Step, setup};
use client::exit::Failure;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Namespace policies that no topic policy can suspend.
const DEFERRED: [&str; 2] = ["encryptionRequired", "maxTopicsPerNamespace"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Only the tenant and the namespace exist.
    Empty,
    Suspended,
    Final,
}

pub(crate) struct Settings {
    pub(crate) name: NamespaceName,
    namespace: Value,
    /// The tenant and the namespace as they were in the target.
    existing: Value,
    pub(crate) topics: BTreeMap<TopicName, Value>,
    /// Clients publish to these topics in the target, so their policies stay in force.
    pub(crate) switched: BTreeSet<TopicName>,
}

impl Settings {
    pub(crate) async fn read(
        context: &Context<'_>,
        source: &dyn Source,
        name: &NamespaceName,
        topics: Vec<(&TopicName, &u32)>,
    ) -> Result<Self, Failure> {
        let tenant = name.tenant().as_str();
        let namespace = source.namespace(name).await?;
        let scope = json!({ tenant: { name.local(): {} } });
        let existing = Box::pin(setup::read(&context.target.api, &json!({}), &scope)).await?["tenants"][tenant].clone();
        let read = topics.into_iter().map(async |(topic, partitions)| {
            let mut settings = source.topic(topic).await?;
            settings["partitions"] = json!(partitions);
            Ok((topic.clone(), settings))
        });
        let topics = collect(read).await?.into_iter().collect();
        Ok(Self { name: name.clone(), namespace, existing, topics, switched: BTreeSet::new() })
    }

    fn manifest(&self, stage: Stage, has_schemas: bool) -> Value {
        let mut tenant = json!({});
        let mut namespace = json!({});
        if stage != Stage::Empty {
            tenant["adminRoles"] =
                strings(&self.namespace["adminRoles"]).chain(strings(&self.existing["adminRoles"])).collect();
            namespace = self.namespace.clone();
            if let Some(policies) = namespace["policies"].as_object_mut().filter(|_| stage == Stage::Suspended) {
                policies.retain(|key, _| !DEFERRED.contains(&key.as_str()));
            }
            let inherited = [&self.namespace["policies"], &self.existing["namespaces"][self.name.local()]["policies"]];
            for (name, topic) in &self.topics {
                let mut topic = topic.clone();
                let domain = if name.is_persistent() { "" } else { "non-persistent://" };
                if name.is_persistent() {
                    let stage = if self.switched.contains(name) { Stage::Final } else { stage };
                    suspend(&mut topic["policies"], inherited, stage, has_schemas);
                }
                namespace["topics"][format!("{domain}{}", name.local())] = topic;
            }
        }
        tenant["namespaces"][self.name.local()] = namespace;
        json!({ "tenants": { self.name.tenant().as_str(): tenant } })
    }

    pub(crate) async fn steps(&self, context: &Context<'_>, stage: Stage) -> Result<Vec<Step>, Failure> {
        Box::pin(manifest::plan_steps(&context.target.api, "the target", &self.manifest(stage, !context.is_kafka())))
            .await
    }

    /// A setting that the target rejects becomes a warning.
    pub(crate) async fn apply(&self, context: &Context<'_>, stage: Stage) -> Result<(), Failure> {
        let mut steps = self.steps(context, stage).await?;
        // A step can depend on a later one, as retention does on backlog quotas.
        for _ in 0..2 {
            for step in steps.iter_mut().filter(|step| step.outcome != Outcome::Applied) {
                Box::pin(manifest::execute(&context.target.api, std::slice::from_mut(step))).await;
                if let Outcome::Unknown(reason) = &step.outcome {
                    return Err(Failure::unreachable(format!("{}: {reason}", step.description)));
                }
            }
        }
        for step in &steps {
            let Some(reason) = step.outcome.reason() else { continue };
            let text = format!("the target rejects {}: {reason}", step.description);
            let is_essential = |topic| {
                let rest = step.description.strip_prefix(&format!("topic {topic}"));
                stage == Stage::Suspended && matches!(rest, Some("" | " partitions" | " retention"))
            };
            if stage == Stage::Empty || self.topics.keys().any(is_essential) {
                return Err(Failure::refused(text));
            }
            context.warn(text);
        }
        Ok(())
    }
}

/// Overrides the policies that are set on the topic or its namespace. In the final stage it removes the overrides, with null.
fn suspend(policies: &mut Value, inherited: [&Value; 2], stage: Stage, has_schemas: bool) {
    let no_quota = json!({ "limitSize": -1, "limitTime": -1, "policy": "producer_request_hold" });
    let never = json!({
        "deleteWhileInactive": false, "maxInactiveDurationSeconds": 60, "inactiveTopicDeleteMode": "delete_when_no_subscriptions",
    });
    let overrides = json!({
        "retention": { "retentionTimeInMinutes": -1, "retentionSizeInMB": -1 },
        "schemaCompatibilityStrategy": "ALWAYS_COMPATIBLE",
        "schemaValidationEnforced": false,
        "backlogQuota": { "destination_storage": no_quota, "message_age": no_quota },
        "messageTTL": 0,
        "subscriptionExpirationTime": 0,
        "inactiveTopicPolicies": never,
        "delayedDelivery": { "active": true },
        "subscriptionTypesEnabled": ["Exclusive", "Failover", "Key_Shared", "Shared"],
        "deduplicationEnabled": false,
        "publishRate": { "publishThrottlingRateInMsg": -1 },
        "maxSubscriptionsPerTopic": 0,
        "maxConsumers": 0,
        "maxMessageSize": null,
    });
    for (key, value) in entries(&overrides) {
        let in_namespace = match key.as_str() {
            "deduplicationEnabled" => "deduplication",
            "maxConsumers" => "maxConsumersPerTopic",
            same => same,
        };
        let has_default = key == "retention" || (has_schemas && key == "schemaCompatibilityStrategy");
        if !has_default && policies.get(key).is_none() && inherited.iter().all(|set| set[in_namespace].is_null()) {
            continue;
        }
        let own = &mut policies[key];
        if stage == Stage::Suspended {
            own.clone_from(value);
        } else if let Some(quotas) = own.as_object_mut().filter(|_| key == "backlogQuota") {
            entries(value).for_each(|(kind, _)| _ = quotas.entry(kind).or_insert(Value::Null));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_final_stage_removes_every_override() {
        let at = |stage| {
            let mut policies = json!({ "backlogQuota": { "message_age": 5 } });
            suspend(&mut policies, [&json!({ "messageTTL": 60 }), &Value::Null], stage, false);
            policies
        };
        assert_eq!(at(Stage::Suspended)["messageTTL"], 0);
        let quotas = json!({ "message_age": 5, "destination_storage": null });
        assert_eq!(at(Stage::Final), json!({ "backlogQuota": quotas, "retention": null, "messageTTL": null }));
    }
}
