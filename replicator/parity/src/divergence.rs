//! States in which a topic differs between two regions and does not converge without an operator.
//!
//! Each state has one description and one remedy that keeps the data. `geo status`, `geo verify` and planned moves print the same
//! text.
//!
//! **Out of scope**  Detecting these states (`broker`).

use base::{RegionName, TopicName};
use std::fmt;

/// How a topic differs between two regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Divergence<'a> {
    /// The name is a partitioned topic in one region and a non-partitioned topic in the other.
    Partitioning { partitioned: &'a RegionName, plain: &'a RegionName },
    /// The same in a namespace with exact copies, where the standby must give its topic up.
    StandbyPartitioning { primary: &'a RegionName, standby: &'a RegionName },
    /// One region has both a partitioned and a non-partitioned topic of this name.
    BothKinds { region: &'a RegionName },
    /// Only one region has terminated the topic.
    Termination { terminated: &'a RegionName, open: &'a RegionName },
    /// One region deleted the topic, and the other still has messages in it.
    Deleted { deleted: &'a RegionName, kept: &'a RegionName },
    /// One region deleted the topic and created it again, and the other still has messages published before that.
    Recreated { recreated: &'a RegionName, kept: &'a RegionName },
    /// One region got the topic after the other had deleted the ledgers of values that its compacted log still has.
    CompactedValues { lacking: &'a RegionName, kept: &'a RegionName },
    /// A standby region deleted a replicated subscription that the primary region has.
    SubscriptionDeleted { subscription: &'a str, deleted: &'a RegionName, kept: &'a RegionName },
    /// The topic's own replication policy leaves out a region of its namespace.
    Excluded { excluded: &'a RegionName, kept: &'a RegionName },
}

impl Divergence<'_> {
    /// What the operator can do without losing messages.
    pub fn remedy(&self, topic: &TopicName) -> String {
        let topic = topic.partitioned();
        match self {
            Self::Partitioning { plain, .. } => format!(
                "in region {plain}, stop the topic's clients, read its messages (or save them with `meridian backup`), and run \
                 `meridian admin topics delete {topic} --force`; the partitions and their messages then arrive there"
            ),
            Self::StandbyPartitioning { standby, .. } => format!(
                "in region {standby}, read the messages that only it has with `meridian admin topics examine-messages`. Then \
                 delete its topic there with `meridian admin topics delete {topic} --force --rebuild`, or with \
                 `delete-partitioned-topic` if it is partitioned; the primary's topic then arrives"
            ),
            Self::BothKinds { region } => format!(
                "read the non-partitioned topic in the region that created it, then run `meridian admin topics delete {topic} \
                 --force` there and in region {region}; the partitions are kept"
            ),
            Self::Termination { open, .. } => {
                format!("terminate it in region {open} too; messages published until then still reach every region")
            }
            Self::Deleted { deleted, kept } => format!(
                "create it in region {deleted} again (if partitioned, also run `meridian admin topics create-missed-partitions \
                 {topic}`), and region {kept} sends its messages; if they are not needed, delete it in region {kept} too"
            ),
            Self::Recreated { kept, .. } => format!(
                "consume them in region {kept} or save them with `meridian backup`; if retention keeps them, delete the topic in \
                 region {kept} afterwards and create it again"
            ),
            Self::CompactedValues { kept, .. } => format!(
                "in region {kept}, read the topic with readCompacted or a Kafka consumer, publish each value again while its key is \
                 not being written, and run `meridian admin topics compact {topic}`"
            ),
            Self::SubscriptionDeleted { deleted, kept, .. } => format!(
                "create it in region {deleted} again with `meridian admin topics create-subscription {topic} --subscription NAME \
                 --replicated`, and consume its present backlog in region {kept} before a move; if it is not needed, delete it in \
                 region {kept} too"
            ),
            Self::Excluded { excluded, .. } => format!(
                "add {excluded} with `meridian admin topics set-replication-clusters {topic}`, or consume the messages first"
            ),
        }
    }

    /// The description followed by the remedy.
    pub fn explain(&self, topic: &TopicName) -> String {
        format!("{self}: {}", self.remedy(topic))
    }
}

impl fmt::Display for Divergence<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Partitioning { partitioned, plain } => {
                write!(f, "it is partitioned in region {partitioned} and non-partitioned in region {plain}")
            }
            Self::StandbyPartitioning { primary, standby } => {
                write!(f, "it is partitioned in only one of the primary region {primary} and its standby {standby}")
            }
            Self::BothKinds { region } => {
                write!(f, "region {region} has both a partitioned and a non-partitioned topic of this name")
            }
            Self::Termination { terminated, open } => {
                write!(f, "it is terminated in region {terminated} and accepts producers in region {open}")
            }
            Self::Deleted { deleted, kept } => {
                write!(f, "it was deleted in region {deleted} and still has messages in region {kept}")
            }
            Self::Recreated { recreated, kept } => write!(
                f,
                "it was deleted and created again in region {recreated}, and region {kept} still has messages that {recreated} \
                 published before"
            ),
            Self::CompactedValues { lacking, kept } => write!(
                f,
                "region {lacking} has not received the values that region {kept} had compacted before it began to replicate there"
            ),
            Self::SubscriptionDeleted { subscription, deleted, kept } => {
                write!(
                    f,
                    "subscription {subscription} was deleted in region {deleted} and exists in the primary region {kept}"
                )
            }
            Self::Excluded { excluded, kept } => {
                write!(
                    f,
                    "it has messages in region {kept}, and its own policy does not replicate it to region {excluded}"
                )
            }
        }
    }
}
