//! The readers of topics in all protocols, as the admin API, metrics, the command line and the console show them.
//!
//! **Out of scope**  Collecting them (`admin::groups`).

use base::TopicName;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum GroupKind {
    Subscription,
    /// A Kafka consumer group.
    Kafka,
    /// A Kafka share group.
    Share,
    /// An AMQP queue.
    Queue,
    /// An MQTT session or shared subscription.
    Mqtt,
}

impl GroupKind {
    pub const ALL: [Self; 5] = [Self::Subscription, Self::Kafka, Self::Share, Self::Queue, Self::Mqtt];

    /// As in JSON and in labels.
    pub fn name(self) -> &'static str {
        match self {
            Self::Subscription => "subscription",
            Self::Kafka => "kafka",
            Self::Share => "share",
            Self::Queue => "queue",
            Self::Mqtt => "mqtt",
        }
    }
}

/// One group on one topic. A partitioned topic is one topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GroupLag {
    pub name: String,
    pub kind: GroupKind,
    pub topic: TopicName,
    /// In the words of its protocol.
    pub state: String,
    pub consumers: u64,
    /// The messages that it has yet to acknowledge or commit; `None` if that is unknown.
    pub lag: Option<u64>,
    /// How long the oldest of them has waited; `None` if that is unknown.
    pub lag_seconds: Option<u64>,
    /// The part of the lag that consumers have received. Kafka's consumer groups do not report it.
    pub unacked: u64,
    /// Messages per second. Kafka's consumer groups and MQTT sessions do not report it.
    pub rate_out: f64,
    /// Only in the response for one group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partitions: Vec<PartitionLag>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionLag {
    pub partition: u32,
    pub lag: Option<u64>,
    pub lag_seconds: Option<u64>,
}

/// A page of a namespace's groups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct GroupList {
    pub groups: Vec<GroupLag>,
    /// No group is missing, from this page or because of another.
    pub is_complete: bool,
    /// Why groups or their lag are missing.
    pub errors: Vec<String>,
    /// The parameter `after` of the next page.
    pub next: Option<String>,
}
