//! Offload policies: what a topic and its namespace ask of tiered storage.
//!
//! **Invariants**
//! - I1  each field is resolved separately: from the topic's `offloadPolicies`, else the namespace's, else the namespace's
//!   single policy for that field.
//!
//! **Out of scope**  The node's defaults, and the buckets that it allows (`context`).

use crate::offload_credentials::OffloadPolicies;
use crate::policies::Policies;
use crate::topic_policies::TopicPolicies;

/// The fields that can name a bucket, in order of precedence.
const BUCKET_FIELDS: [&str; 4] =
    ["s3ManagedLedgerOffloadBucket", "gcsManagedLedgerOffloadBucket", "managedLedgerOffloadBucket", "fileSystemURI"];

/// The offload policy of one topic. `None` leaves a value to the node's settings; a negative number means "never".
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EffectiveOffload {
    pub driver: Option<String>,
    /// A bucket or directory, optionally followed by a prefix.
    pub bucket: Option<String>,
    pub threshold_bytes: Option<i64>,
    pub threshold_s: Option<i64>,
    pub deletion_lag_ms: Option<i64>,
}

impl EffectiveOffload {
    /// I1
    pub fn resolve(namespace: &Policies, topic: &TopicPolicies) -> Self {
        let single = Self {
            threshold_bytes: Some(namespace.offload_threshold_bytes.0).filter(|bytes| *bytes != -1),
            threshold_s: Some(namespace.offload_threshold_s.0).filter(|seconds| *seconds != -1),
            deletion_lag_ms: namespace.offload_deletion_lag_ms,
            ..Self::default()
        };
        let levels = [&namespace.offload_policies, &topic.offload_policies];
        levels.into_iter().flatten().fold(single, |below, fields| Self::of(fields).over(below))
    }

    /// The values that one `offloadPolicies` object sets.
    pub fn of(fields: &OffloadPolicies) -> Self {
        let text = |name: &str| Some(fields.get(name)?.as_str()?.trim()).filter(|text| !text.is_empty());
        let number = |name: &str| fields.get(name)?.as_i64().or_else(|| text(name)?.parse().ok());
        Self {
            driver: text("managedLedgerOffloadDriver").map(str::to_owned),
            bucket: BUCKET_FIELDS.into_iter().find_map(text).map(str::to_owned),
            threshold_bytes: number("managedLedgerOffloadThresholdInBytes"),
            threshold_s: number("managedLedgerOffloadThresholdInSeconds"),
            deletion_lag_ms: number("managedLedgerOffloadDeletionLagInMillis"),
        }
    }

    fn over(self, below: Self) -> Self {
        Self {
            driver: self.driver.or(below.driver),
            bucket: self.bucket.or(below.bucket),
            threshold_bytes: self.threshold_bytes.or(below.threshold_bytes),
            threshold_s: self.threshold_s.or(below.threshold_s),
            deletion_lag_ms: self.deletion_lag_ms.or(below.deletion_lag_ms),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, from_value, json};

    fn resolved(namespace: &Value, topic: &Value) -> EffectiveOffload {
        let topic = from_value(json!({ "offloadPolicies": topic })).unwrap();
        EffectiveOffload::resolve(&from_value(namespace.clone()).unwrap(), &topic)
    }

    #[test]
    fn i1_each_field_comes_from_the_most_specific_level_that_sets_it() {
        let namespace = json!({
            "offload_threshold": 5, "offload_threshold_in_seconds": 0, "offload_deletion_lag_ms": 7,
            "offload_policies": {
                "managedLedgerOffloadBucket": "cold", "s3ManagedLedgerOffloadBucket": "",
                "managedLedgerOffloadThresholdInBytes": 6, "managedLedgerOffloadDeletionLagInMillis": "8",
            },
        });
        let topic =
            json!({ "managedLedgerOffloadThresholdInBytes": -1, "managedLedgerOffloadThresholdInSeconds": null });
        let expected = EffectiveOffload {
            driver: None,
            bucket: Some("cold".to_owned()),
            threshold_bytes: Some(-1),
            threshold_s: Some(0),
            deletion_lag_ms: Some(8),
        };
        assert_eq!(resolved(&namespace, &topic), expected);
    }

    #[test]
    fn a_single_threshold_of_minus_one_is_unset_and_a_lower_one_means_never() {
        let policy = resolved(&json!({ "offload_threshold": -1, "offload_threshold_in_seconds": -2 }), &Value::Null);
        assert_eq!(policy, EffectiveOffload { threshold_s: Some(-2), ..EffectiveOffload::default() });
    }

    #[test]
    fn stored_credentials_are_not_parsed() {
        let stored = json!({
            "s3ManagedLedgerOffloadCredentialId": "hidden", "s3ManagedLedgerOffloadCredentialSecret": "hidden",
            "s3ManagedLedgerOffloadServiceEndpoint": "https://user:hidden@store", "fileSystemURI": "wasb://a/b?sig=hidden",
            "managedLedgerExtraConfigurations": { "fs.azure.account.key.a": "hidden", "more": [{ "SECRET": "hidden" }] },
            "gcsManagedLedgerOffloadServiceAccountKeyFile": "/etc/key.json",
        });
        let kept = json!({
            "managedLedgerExtraConfigurations": { "more": [{}] },
            "gcsManagedLedgerOffloadServiceAccountKeyFile": "/etc/key.json",
        });
        let namespace: Policies = from_value(json!({ "offload_policies": stored })).unwrap();
        let topic: TopicPolicies = from_value(json!({ "offloadPolicies": stored })).unwrap();
        assert_eq!([json!(namespace.offload_policies), json!(topic.offload_policies)], [kept.clone(), kept]);
    }
}
