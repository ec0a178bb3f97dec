//! Consumer groups: members that divide partitions among themselves, and their committed offsets.
//!
//! Each namespace has one coordinator, which runs on the owner of its [`coordinator_topic`]. A group and its topics have names
//! that are local to the namespace. With the classic protocol, the members choose the assignment.

pub mod consumer;

use self::consumer::{ConsumerGroupDescription, ConsumerOp, HeartbeatReply};
use base::{NamespaceName, TopicName};
use bytes::Bytes;

/// The local name of the system topic that stores a namespace's groups.
pub const COORDINATOR_TOPIC: &str = TopicName::GROUP_COORDINATOR;

pub fn coordinator_topic(namespace: &NamespaceName) -> Option<TopicName> {
    TopicName::parse(&format!("persistent://{namespace}/{COORDINATOR_TOPIC}")).ok()
}

/// The error text for a use of a [`coordinator_topic`] as an ordinary topic.
pub fn reserved_for_coordinator(topic: &TopicName) -> String {
    format!("topic {topic} stores the consumer groups of its namespace; use another topic")
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupRequest {
    pub request_id: u64,
    pub namespace: NamespaceName,
    /// Ignored by `List`.
    pub group: String,
    pub op: GroupOp,
    pub isolation: Isolation,
}

/// How a request relates to transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Isolation {
    #[default]
    None,
    /// A `Commit` takes effect with this producer's open transaction.
    InTransaction(ProducerEpoch),
    /// A `FetchOffsets` fails while an open transaction has committed one of its offsets.
    Stable,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupOp {
    /// The response waits until the rebalance has all members.
    Join(Join),
    /// The response waits for the leader's assignments. Only the leader sends any, by member id.
    Sync {
        member: Member,
        generation: i32,
        assignments: Vec<(String, Bytes)>,
        /// The protocol type and the protocol that the member expects, if it names them.
        protocol: [Option<String>; 2],
    },
    Heartbeat {
        member: Member,
        generation: i32,
    },
    Leave(Vec<Member>),
    Consumer(ConsumerOp),
    /// A negative generation commits for a group without members. The response waits until the offsets are durable.
    Commit {
        member: Member,
        generation: i32,
        offsets: Vec<(Partition, CommittedOffset)>,
    },
    FetchOffsets {
        /// `None`: all of the group's offsets.
        partitions: Option<Vec<Partition>>,
        /// The sender and its epoch, if it is a member with the consumer protocol.
        member: Option<(Member, i32)>,
    },
    DeleteOffsets(Vec<Partition>),
    /// For the admin API; the request's group is empty.
    Inspect(crate::group_admin::Selection),
    Describe,
    /// A page of the groups whose names follow that of the request.
    List,
    Delete,
    Share(crate::share_group::ShareOp),
}

impl GroupOp {
    /// How many assignments, members or partitions it names.
    pub fn items(&self) -> usize {
        match self {
            Self::Sync { assignments, .. } => assignments.len(),
            Self::Leave(members) => members.len(),
            Self::Consumer(op) => op.items(),
            Self::Commit { offsets, .. } => offsets.len(),
            Self::FetchOffsets { partitions: Some(partitions), .. } | Self::DeleteOffsets(partitions) => {
                partitions.len()
            }
            Self::Share(op) => op.items(),
            _ => 0,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// Empty until the coordinator has given it one.
    pub id: String,
    /// Set for a static member, which keeps its assignment over a restart.
    pub instance_id: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Join {
    pub member: Member,
    /// The client repeats a first join with the id from [`GroupError::MemberIdRequired`].
    pub can_rejoin_with_id: bool,
    /// The client understands [`Joined::skips_assignment`].
    pub can_skip_assignment: bool,
    pub client_id: String,
    pub client_host: String,
    pub session_timeout_ms: i32,
    pub rebalance_timeout_ms: i32,
    /// `consumer`, `connect` and so on.
    pub protocol_type: String,
    /// The assignors that the member supports, best first, each with the member's metadata.
    pub protocols: Vec<(String, Bytes)>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    pub topic: String,
    pub index: i32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommittedOffset {
    /// Of the next message to read.
    pub offset: i64,
    pub metadata: String,
    pub leader_epoch: Option<i32>,
    /// Set by the coordinator if the offset is one of another region's log. It must be translated before a consumer uses it.
    pub region: Option<base::RegionId>,
    /// How long the client wants it kept at least; 0 for the default.
    pub retention_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupResponse {
    pub request_id: u64,
    pub outcome: Result<GroupReply, GroupError>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupReply {
    /// To `Heartbeat` and `Delete`.
    Done,
    Joined(Joined),
    ConsumerHeartbeat(HeartbeatReply),
    ConsumerGroup(ConsumerGroupDescription),
    Synced {
        protocol_type: String,
        protocol: String,
        assignment: Bytes,
    },
    /// To `Leave`, `Commit` and `DeleteOffsets`: the outcome for each item, in the request's order.
    Each(Vec<Result<(), GroupError>>),
    /// Without the partitions that have no offset.
    Offsets(Vec<(Partition, CommittedOffset)>),
    Inspected(crate::group_admin::GroupPage),
    /// A group that does not exist is [`GroupState::Dead`].
    Described(GroupDescription),
    /// Without members. The listing continues after the name `next`, also after an empty page.
    Listed {
        groups: Vec<GroupDescription>,
        next: Option<String>,
    },
    Share(crate::share_group::ShareReply),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Joined {
    pub generation: i32,
    pub protocol_type: String,
    pub protocol: String,
    pub leader_id: String,
    pub member_id: String,
    /// For the leader: every member with its metadata for `protocol`.
    pub members: Vec<(Member, Bytes)>,
    /// The leader is a static member that has restarted, and the group keeps its assignments (KIP-814).
    pub skips_assignment: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupDescription {
    pub name: String,
    pub state: GroupState,
    pub kind: GroupKind,
    pub protocol_type: String,
    pub protocol: String,
    pub members: Vec<MemberDescription>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberDescription {
    pub member: Member,
    pub client_id: String,
    pub client_host: String,
    pub metadata: Bytes,
    pub assignment: Bytes,
}

/// The protocol between a group's members and the coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupKind {
    Classic,
    Consumer,
    Share,
}

impl GroupKind {
    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Classic => "classic",
            Self::Consumer => "consumer",
            Self::Share => "share",
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GroupState {
    #[default]
    Empty,
    PreparingRebalance,
    CompletingRebalance,
    Stable,
    Dead,
    Assigning,
    Reconciling,
}

impl GroupState {
    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
            Self::Dead => "Dead",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
        }
    }
}

/// Why a group request failed. Each has the meaning of Kafka's error of a similar name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupError {
    /// Retriable: the client finds the coordinator again.
    NotCoordinator,
    /// Retriable: the coordinator is loading, or cannot write now.
    Unavailable,
    GroupUnauthorized,
    TopicUnauthorized,
    UnknownPartition,
    InvalidGroupId,
    InvalidSessionTimeout,
    InconsistentProtocol,
    MemberIdRequired(String),
    UnknownMember,
    FencedInstance,
    UnreleasedInstance,
    FencedEpoch,
    StaleEpoch,
    IllegalGeneration,
    RebalanceInProgress,
    /// The group has its maximum of members, or the namespace or the tenant its maximum of state.
    Full,
    MetadataTooLarge,
    NotEmpty,
    NotFound,
    /// The group's members read the topic.
    Subscribed,
    /// The producer has no open transaction with offsets in its epoch.
    FencedProducer,
    /// Retriable: an open transaction has committed one of the offsets.
    UnstableOffsets,
}

/// One incarnation of a producer. A higher epoch fences the lower ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct ProducerEpoch {
    pub id: u64,
    pub epoch: u16,
}
