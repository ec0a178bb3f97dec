//! The topic ranking that a node reports to `meridian top`.

use crate::stats::TopicMetrics;
use serde::{Deserialize, Serialize};

/// One topic, or the sum of several. Rates are per second, over about the last minute.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Activity {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub topic: String,
    pub topics: u64,
    pub msg_rate_in: f64,
    pub msg_rate_out: f64,
    pub msg_throughput_in: f64,
    pub msg_throughput_out: f64,
    /// Entries, summed over subscriptions.
    pub backlog: u64,
    pub storage_size: u64,
    pub producers: u64,
    pub consumers: u64,
    /// Messages not yet replicated, summed over remote regions.
    pub replication_backlog: u64,
}

/// The sort key of the ranking.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RankBy {
    Traffic,
    In,
    Out,
    Backlog,
    Storage,
    Lag,
}

/// One node's response.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TopTopics {
    pub region: String,
    pub node: u64,
    pub total: Activity,
    pub topics: Vec<Activity>,
    /// URLs of the other live nodes, with the scheme of this request.
    pub other_nodes: Vec<String>,
}

impl Activity {
    pub fn of(topic: &TopicMetrics) -> Self {
        Self {
            topic: topic.name.to_string(),
            topics: topic.topic_count(),
            msg_rate_in: topic.traffic.msg_rate_in,
            msg_rate_out: topic.traffic.msg_rate_out,
            msg_throughput_in: topic.traffic.msg_throughput_in,
            msg_throughput_out: topic.traffic.msg_throughput_out,
            backlog: topic.backlog(),
            storage_size: topic.storage.storage_size,
            producers: topic.producers,
            consumers: topic.consumers(),
            replication_backlog: topic.replication.iter().map(|(_, link)| link.replication_backlog).sum(),
        }
    }

    pub fn add(&mut self, other: &Self) {
        self.topics += other.topics;
        self.msg_rate_in += other.msg_rate_in;
        self.msg_rate_out += other.msg_rate_out;
        self.msg_throughput_in += other.msg_throughput_in;
        self.msg_throughput_out += other.msg_throughput_out;
        self.backlog += other.backlog;
        self.storage_size += other.storage_size;
        self.producers += other.producers;
        self.consumers += other.consumers;
        self.replication_backlog += other.replication_backlog;
    }
}

impl RankBy {
    /// The values of the `by` query parameter.
    pub const NAMES: [(&str, Self); 6] = [
        ("traffic", Self::Traffic),
        ("in", Self::In),
        ("out", Self::Out),
        ("backlog", Self::Backlog),
        ("storage", Self::Storage),
        ("lag", Self::Lag),
    ];

    pub fn parse(text: &str) -> Option<Self> {
        Self::NAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)).map(|(_, by)| *by)
    }

    /// Sorts the rows and keeps the top `count`.
    pub fn keep_top(self, rows: &mut Vec<Activity>, count: usize) {
        rows.sort_by(|a, b| self.weight(b).total_cmp(&self.weight(a)).then_with(|| a.topic.cmp(&b.topic)));
        rows.truncate(count);
    }

    fn weight(self, row: &Activity) -> f64 {
        match self {
            Self::Traffic => row.msg_rate_in + row.msg_rate_out,
            Self::In => row.msg_rate_in,
            Self::Out => row.msg_rate_out,
            Self::Backlog => row.backlog as f64,
            Self::Storage => row.storage_size as f64,
            Self::Lag => row.replication_backlog as f64,
        }
    }
}
