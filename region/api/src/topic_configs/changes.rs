//! Concurrent changes of Kafka's topic configs, within a region and between regions.
//!
//! Several configs share the retention policy, and the property that lists them. The Kafka port writes both whole, from what it has
//! read before, and names the configs that it changes in `?kafkaConfigs=`. The others keep their stored state.

use crate::offsets::{KAFKA_CONFIG_PREFIX, KAFKA_CONFIG_VERSION, KAFKA_TOPIC};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::{KAFKA_POLICY_CONFIGS, KAFKA_RETENTION_MINUTES, Retention};

type Properties = BTreeMap<String, String>;

/// The configs in policies that a request of the Kafka port changes; `None` for other requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedConfigs(Option<String>);

impl ChangedConfigs {
    pub fn of(query: &BTreeMap<String, String>) -> Self {
        Self(query.get("kafkaConfigs").cloned())
    }

    pub fn is_from_kafka(&self) -> bool {
        self.0.is_some()
    }

    fn has(&self, name: &str) -> bool {
        self.0.as_ref().is_none_or(|names| names.split(',').any(|changed| changed == name))
    }

    /// `new`, with the limit of `stored` that the request does not change.
    pub fn merge_retention(&self, stored: Option<Retention>, new: Retention) -> Retention {
        match (stored.filter(|stored| !stored.keeps_nothing()), self.has("retention.ms"), self.has("retention.bytes")) {
            (Some(stored), true, false) => Retention::exact(new.ms(), stored.bytes()),
            (Some(stored), false, true) => Retention::exact(stored.ms(), new.bytes()),
            _ => new,
        }
    }

    /// What remains of `stored` after its removal: the limit that the request does not change, unless the topic inherits the same.
    pub fn remaining_retention(&self, stored: Option<Retention>, inherited: Option<Retention>) -> Option<Retention> {
        let default =
            inherited.filter(|policy| !policy.keeps_nothing()).unwrap_or(Retention::new(KAFKA_RETENTION_MINUTES, -1));
        let merged = self.merge_retention(stored, default);
        ((merged.ms(), merged.bytes()) != (default.ms(), default.bytes())).then_some(merged)
    }

    /// Completes a change of a topic's properties.
    pub fn merge_properties(&self, before: &Properties, after: &mut Properties, now_ms: u64) {
        if self.is_from_kafka() && before.contains_key(KAFKA_POLICY_CONFIGS) {
            let mut names = BTreeSet::from_iter(listed(before).filter(|name| !self.has(name)));
            names.extend(listed(after).filter(|name| self.has(name)));
            let list = Vec::from_iter(names).join(",");
            after.insert(KAFKA_POLICY_CONFIGS.to_owned(), list);
        }
        // Regions keep the configs with the highest version, so it follows the clock. A restore brings a version of its own.
        let old = version(before);
        let new = version(after);
        let is_config = |(name, _): &(&String, &String)| name.starts_with(KAFKA_CONFIG_PREFIX);
        let is_edited = [KAFKA_CONFIG_VERSION, KAFKA_TOPIC].iter().any(|name| before.contains_key(*name))
            && before.iter().filter(is_config).ne(after.iter().filter(is_config));
        if self.is_from_kafka() || (is_edited && new <= old) {
            after.insert(KAFKA_CONFIG_VERSION.to_owned(), now_ms.max(old.saturating_add(1)).to_string());
        }
    }
}

fn listed(properties: &Properties) -> impl Iterator<Item = &str> {
    properties.get(KAFKA_POLICY_CONFIGS).into_iter().flat_map(|list| list.split(',')).filter(|name| !name.is_empty())
}

fn version(properties: &Properties) -> u64 {
    properties.get(KAFKA_CONFIG_VERSION).and_then(|text| text.parse().ok()).unwrap_or(0)
}
