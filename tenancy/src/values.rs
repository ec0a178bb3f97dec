//! Policy value types, in Pulsar's JSON.
//!
//! Plain data with lenient parsing, and `check` functions for the values that Pulsar rejects.

use crate::lenient;
use serde::{Deserialize, Serialize};

/// A rejected policy value; the text is the `reason` of the HTTP response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct PolicyError(pub String);

pub(crate) fn refuse<T>(reason: impl Into<String>) -> Result<T, PolicyError> {
    Err(PolicyError(reason.into()))
}

/// Ensemble size and quorums of a ledger.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Persistence {
    #[serde(deserialize_with = "lenient::number")]
    pub bookkeeper_ensemble: u32,
    #[serde(deserialize_with = "lenient::number")]
    pub bookkeeper_write_quorum: u32,
    #[serde(deserialize_with = "lenient::number")]
    pub bookkeeper_ack_quorum: u32,
    /// Stored without effect, like the next field.
    #[serde(deserialize_with = "lenient::float")]
    pub managed_ledger_max_mark_delete_rate: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub managed_ledger_storage_class_name: Option<Box<str>>,
}

impl Persistence {
    /// # Errors
    /// [`PolicyError`] unless ensemble ≥ write quorum ≥ ack quorum ≥ 1.
    pub fn check(&self) -> Result<(), PolicyError> {
        let ensemble = self.bookkeeper_ensemble;
        let write = self.bookkeeper_write_quorum;
        let ack = self.bookkeeper_ack_quorum;
        if ack == 0 || ack > write || write > ensemble {
            return refuse(format!(
                "Bookkeeper Ensemble ({ensemble}) >= WriteQuorum ({write}) >= AckQuorum ({ack}) >= 1 must hold"
            ));
        }
        Ok(())
    }
}

/// The delayed delivery policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct DelayedDelivery {
    /// Precision in milliseconds.
    #[serde(deserialize_with = "lenient::number")]
    pub tick_time: i64,
    #[serde(deserialize_with = "lenient::flag")]
    pub active: bool,
    /// 0 is no limit.
    #[serde(deserialize_with = "lenient::number")]
    pub max_delivery_delay_in_millis: i64,
}

impl Default for DelayedDelivery {
    fn default() -> Self {
        Self { tick_time: 1000, active: true, max_delivery_delay_in_millis: 0 }
    }
}

/// When an inactive topic may be deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InactiveTopicDeleteMode {
    #[default]
    DeleteWhenNoSubscriptions,
    DeleteWhenSubscriptionsCaughtUp,
}

/// The deletion policy for inactive topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct InactiveTopics {
    #[serde(deserialize_with = "lenient::or_default")]
    pub inactive_topic_delete_mode: InactiveTopicDeleteMode,
    #[serde(deserialize_with = "lenient::number")]
    pub max_inactive_duration_seconds: i32,
    #[serde(deserialize_with = "lenient::flag")]
    pub delete_while_inactive: bool,
}

/// What a client's first use of a missing topic creates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AutoTopicCreation {
    #[serde(deserialize_with = "lenient::flag")]
    pub allow_auto_topic_creation: bool,
    /// `partitioned` or `non-partitioned`; empty or absent only where creation is off.
    pub topic_type: Option<String>,
    #[serde(deserialize_with = "lenient::maybe_number")]
    pub default_num_partitions: Option<i32>,
}

impl AutoTopicCreation {
    /// Checks the combination; the texts are those that Pulsar's Go client tests compare.
    ///
    /// # Errors
    /// [`PolicyError`] with the text for the HTTP response.
    pub fn check(&self) -> Result<(), PolicyError> {
        let detail = match (self.topic_type.as_deref().unwrap_or(""), self.default_num_partitions) {
            _ if !self.allow_auto_topic_creation => return Ok(()),
            ("partitioned", None) => "[defaultNumPartitions] cannot be null when the type is partitioned.",
            ("partitioned", Some(count)) if count < 1 => {
                "[defaultNumPartitions] cannot be less than 1 for partition type."
            }
            ("non-partitioned", Some(_)) => {
                "[defaultNumPartitions] is not allowed to be set when the type is non-partition."
            }
            ("partitioned" | "non-partitioned", _) => return Ok(()),
            (other, _) => {
                &format!("Unknown topic type [{other:.64}]: [topicType] must be partitioned or non-partitioned.")
            }
        };
        refuse(format!("Invalid configuration for autoTopicCreationOverride. the detail is {detail}"))
    }

    /// How many partitions a new topic gets; `None`: it is not partitioned.
    pub fn partitions(&self) -> Option<u32> {
        let partitioned = self.topic_type.as_deref() == Some("partitioned");
        self.default_num_partitions.filter(|_| partitioned).and_then(|count| u32::try_from(count).ok())
    }
}

/// Whether a consumer's first use of a missing subscription creates it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AutoSubscriptionCreation {
    #[serde(deserialize_with = "lenient::flag")]
    pub allow_auto_subscription_creation: bool,
}

/// Which storage nodes a namespace prefers: names of groups, with commas between them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct BookieAffinity {
    pub bookkeeper_affinity_group_primary: Option<String>,
    pub bookkeeper_affinity_group_secondary: Option<String>,
}

/// Names of entry filters, with commas between them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct EntryFilters {
    #[serde(deserialize_with = "lenient::or_default")]
    pub entry_filter_names: String,
}

/// Whether subscriptions must carry the role as a prefix.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SubscriptionAuthMode {
    #[default]
    None,
    Prefix,
}

/// How the consumers of a subscription share its messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum SubType {
    /// A single consumer.
    #[default]
    Exclusive,
    /// Each message goes to one of the consumers.
    Shared,
    /// One active consumer gets everything; the others are standbys.
    Failover,
    /// Each key goes to one of the consumers.
    #[serde(rename = "Key_Shared")]
    KeyShared,
}

impl SubType {
    /// Pulsar's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Exclusive => "Exclusive",
            Self::Shared => "Shared",
            Self::Failover => "Failover",
            Self::KeyShared => "Key_Shared",
        }
    }
}

/// Which new schemas a topic accepts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum SchemaCompatibility {
    /// Not set here: the broker's default applies.
    #[default]
    Undefined,
    AlwaysIncompatible,
    AlwaysCompatible,
    Backward,
    Forward,
    Full,
    BackwardTransitive,
    ForwardTransitive,
    FullTransitive,
}

impl SchemaCompatibility {
    /// The values of Pulsar's older policy `schemaAutoUpdateCompatibilityStrategy`.
    pub const OLDER_NAMES: [(&str, Self); 8] = [
        ("AutoUpdateDisabled", Self::AlwaysIncompatible),
        ("AlwaysCompatible", Self::AlwaysCompatible),
        ("Backward", Self::Backward),
        ("Forward", Self::Forward),
        ("Full", Self::Full),
        ("BackwardTransitive", Self::BackwardTransitive),
        ("ForwardTransitive", Self::ForwardTransitive),
        ("FullTransitive", Self::FullTransitive),
    ];

    /// Parses a value of the older policy, case-insensitively.
    pub fn of_older_policy(name: &str) -> Option<Self> {
        Self::OLDER_NAMES.into_iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, strategy)| strategy)
    }
}
