//! Admin commands for a topic or the whole broker, and their replies.
//!
//! Used by the admin REST API and the CLI; independent of HTTP. The caller has already authorized the command.

pub use crate::admin_failure::{AdminFailure, FailureCause, FailureKind};
use crate::delayed::{DelayedOp, DelayedPage};
use crate::insight::{DispatchStatus, MessageTrace};
use crate::key_lookup::KeyValue;
use crate::log_command::{BacklogAnalysis, LogLayout, LogOp, RunState};
pub use crate::position::{MessageIdView, StartAt};
use crate::stats::{BacklogAgeScope, InternalStats, TopicMetrics, TopicStats};
pub use crate::stats::{BrokerStats, CacheStats, PrimaryStats};
use crate::throttling::Throttling;
use crate::txn::{CoordinatorOp, CoordinatorStats, ParticipantStats, TxnInfo};
use base::{NamespaceName, OwnerId, Position, RegionName, SubscriptionName, TenantName, TopicName};
use bytes::Bytes;
use parity::{AckCheckRequest, AckCheckResponse, DigestPage, DigestRequest, TopicLink};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tenancy::{BundleRange, Directory};
use wire::stored::StoredHead;

/// The HTTP methods of the admin API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Method {
    Get,
    Put,
    Post,
    Delete,
}

/// An operator's command.
#[derive(Clone, Debug)]
pub enum AdminCommand {
    Topic {
        topic: TopicName,
        op: TopicOp,
    },
    /// For the local host of the service with this state topic.
    Service {
        topic: TopicName,
        request: service::AdminRequest,
    },
    /// Closes every loaded topic of the namespace; clients reconnect.
    UnloadNamespace {
        namespace: NamespaceName,
    },
    /// The namespace's topics are about to be deleted: stops clients and other regions from opening them.
    BeginNamespaceDeletion {
        namespace: NamespaceName,
    },
    /// Ensures that the topic has an owner; replies once the view shows it.
    FindOwner {
        topic: TopicName,
    },
    /// Releases one bundle and closes its topics. The next lookup assigns a new owner.
    UnloadBundle {
        namespace: NamespaceName,
        bundle: BundleRange,
    },
    /// Splits a bundle, in this region only. With several nodes, the bundle's topics are closed first.
    SplitBundle {
        namespace: NamespaceName,
        bundle: BundleRange,
        strategy: SplitStrategy,
        /// Assign the parts to different nodes if possible. Topics are closed even if not.
        unload: bool,
    },
    /// Stores a message and reads it back.
    CheckHealth,
    /// Checks the backlog quotas of the next page of loaded topics.
    CheckBacklogs {
        after: Option<OwnerId>,
    },
    /// Hands off all bundles, at this rate or all at once, then exits. Replies when the handoff starts.
    Stop {
        bundles_per_s: Option<std::num::NonZeroU32>,
    },
    /// Fetches a token issuer's keys; replies when the fetch succeeds or fails.
    FetchKeys {
        issuer: String,
    },
    /// Waits until the node has time to check a password, and caches the result; replies then, or when the wait gets too long.
    CheckPassword {
        credentials: Box<crate::conn::Credentials>,
        peer: String,
    },
    /// Checks a schema against the topic's versions and, unless it is a dry run, registers it.
    RegisterSchema {
        topic: TopicName,
        schema: Box<wire::pulsar::Schema>,
        is_dry_run: bool,
        /// The lowest number of a new version, unless the topic is replicated.
        version_min: u64,
    },
    /// Stats of the next page of loaded topics. Pages are small to avoid stalling the node.
    LoadedTopics {
        after: Option<OwnerId>,
    },
    /// Like `LoadedTopics`, but only the raw metrics.
    TopicMetrics {
        after: Option<OwnerId>,
    },
    /// Like `TopicMetrics`, for one tenant.
    TenantMetrics {
        tenant: TenantName,
        after: Option<OwnerId>,
    },
    /// For the admin API of another node, never for a broker.
    TenantView {
        node: base::NodeId,
        request: crate::tenant_view::ViewRequest,
    },
    /// The metadata revision that another node has applied. Never for a broker either.
    Revision {
        node: base::NodeId,
    },
    /// One shard's topics of a namespace that a switchover must ask.
    ActiveTopics(ActiveTopicsRequest),
    /// Replication lag of the next page of loaded topics.
    Lags {
        after: Option<OwnerId>,
    },
    /// Replication lag of all topics; starts loading those that are not loaded.
    Survey {
        from: Option<SurveyCursor>,
        scope: TopicScope,
    },
    /// Broker-wide stats.
    BrokerStats,
    /// Quota usage and recent throttles on this node. The reply omits tenants that do not exist.
    Throttling {
        tenants: Vec<TenantName>,
    },
    /// The namespace's bundle with the most traffic, if any has traffic.
    HottestBundle {
        namespace: NamespaceName,
    },
    /// Counts one message against a role's dispatch rate, or fails if that is used up.
    ChargeRole {
        tenant: base::TenantName,
        role: std::sync::Arc<str>,
        bytes: u64,
    },
    /// Whether this node is creating a topic of the namespace that the directory does not show yet.
    IsCreatingTopics {
        namespace: NamespaceName,
    },
    /// This node's topics that have lost data which is not recorded.
    DamagedTopics,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveTopicsRequest {
    pub shard: base::NodeId,
    pub namespace: NamespaceName,
    /// The target of the switchover.
    pub target: RegionName,
    /// The requester's `BrokerContext::listing_digest`.
    pub digest: u64,
}

/// The reply to an [`ActiveTopicsRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveTopics {
    /// The local names of the topics that are loaded, or that the target may lack something of; `None` if that is not known yet.
    pub names: Option<Vec<String>>,
    pub evicted: u64,
}

/// Where a survey continues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SurveyCursor {
    pub namespace: NamespaceName,
    pub after: Option<TopicName>,
}

/// The topics that a report or a policy change applies to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicScope {
    Region,
    Tenant(TenantName),
    Namespace(NamespaceName),
    /// Includes its partitions.
    Topic(TopicName),
}

/// Where a bundle is split.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SplitStrategy {
    /// In the middle of its range.
    Range,
    /// So that both parts have the same number of topics.
    TopicCount,
    /// At these hashes, in ascending order.
    At(Vec<u32>),
}

/// An operation on one topic. Also forwarded between the nodes of a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TopicOp {
    /// Creates the topic when it is missing.
    Create {
        properties: BTreeMap<String, String>,
    },
    /// Deletes it with its subscriptions; without `Force::Yes` refused while producers or consumers are connected.
    Delete {
        force: Force,
    },
    Unload,
    Stats,
    /// Stats including backlog timestamps, which may require reads.
    DatedStats(BacklogAgeScope),
    InternalStats,
    Subscriptions,
    CreateSubscription {
        name: SubscriptionName,
        start: StartAt,
        properties: BTreeMap<String, String>,
    },
    DeleteSubscription {
        name: SubscriptionName,
        force: Force,
    },
    SkipAll {
        name: SubscriptionName,
    },
    /// Skips the next `entries` entries that are not acknowledged.
    Skip {
        name: SubscriptionName,
        entries: u64,
    },
    /// Acknowledges what was published more than `older_than_s` ago; all subscriptions when `name` is `None`.
    Expire {
        name: Option<SubscriptionName>,
        older_than_s: u64,
    },
    Reset {
        name: SubscriptionName,
        to: StartAt,
    },
    /// Replaces the subscription's properties.
    SetSubscriptionProperties {
        name: SubscriptionName,
        properties: BTreeMap<String, String>,
    },
    /// Enables or disables replication of the subscription's acknowledgements.
    SetReplicated {
        name: SubscriptionName,
        on: bool,
    },
    /// The `nth` (from 1) entry that is not acknowledged.
    Peek {
        name: SubscriptionName,
        nth: u64,
    },
    /// One entry by its position.
    Entry {
        position: Position,
    },
    /// The first entry published at or after this time (Unix milliseconds).
    FirstAt {
        publish_time_ms: u64,
    },
    LastMessageId,
    Log(LogOp),
    /// Digests of a range of the log.
    Digest(Box<DigestRequest>),
    /// The acknowledgements of replicated subscriptions, or their comparison with another region's.
    Acked(Box<AckCheckRequest>),
    /// The outstanding work that blocks a switchover from this region.
    Drain,
    /// The last entry received from each other region.
    Heard,
    /// On the late messages that this region holds.
    Late(crate::late::LateOp),
    /// Rejects all further messages; replies with the last position.
    Terminate,
    /// Starts a compaction.
    Compact,
    /// Status of the last compaction.
    Compaction,
    /// The latest message with this key.
    GetKey {
        key: Vec<u8>,
    },
    Delayed(DelayedOp),
    /// The transactions that are open on the topic.
    Transactions,
    Coordinator(CoordinatorOp),
    Kafka(Box<crate::group_admin::KafkaOp>),
    /// The offset here of a consumer that is at this offset in another region.
    TranslateOffset(base::RegionId, u64),
}

/// Whether an operation overrides its preconditions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Force {
    No,
    Yes,
}

/// The reply to an [`AdminCommand`]. Only the variants that are sent between nodes can be serialized.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum AdminReply {
    Done,
    Service(service::AdminResponse),
    Stats(Box<TopicStats>),
    Internal(Box<InternalStats>),
    Names(Vec<String>),
    TenantView(String),
    Revision(u64),
    Shape(Box<LogLayout>),
    Analysis(Box<BacklogAnalysis>),
    Offload(Box<crate::log_command::OffloadStatus>),
    Salvage(Box<crate::log_command::SalvageStatus>),
    /// Bytes, or an offset.
    Size(u64),
    #[serde(skip)]
    Entry(Box<LocatedEntry>),
    MessageId(MessageIdView),
    /// `last`: if set, the next page starts after this slot.
    #[serde(skip)]
    Topics {
        list: Vec<(TopicName, TopicStats)>,
        last: Option<OwnerId>,
    },
    /// `last`: as in `Topics`.
    #[serde(skip)]
    TopicMetrics {
        list: Vec<TopicMetrics>,
        last: Option<OwnerId>,
    },
    /// `last`: as in `Topics`.
    #[serde(skip)]
    Lags {
        list: Vec<(TopicName, Vec<TopicLink>)>,
        last: Option<OwnerId>,
    },
    /// `next`: if set, the next page starts here.
    #[serde(skip)]
    Survey {
        list: Vec<(TopicName, Result<Vec<TopicLink>, parity::Uncounted>)>,
        next: Option<SurveyCursor>,
    },
    /// `last`: as in `Topics`.
    #[serde(skip)]
    Checked {
        last: Option<OwnerId>,
    },
    #[serde(skip)]
    Schema {
        verdict: SchemaVerdict,
        warning: Option<String>,
    },
    Digest(Box<DigestPage>),
    Acked(Box<AckCheckResponse>),
    Drain(Box<TopicDrain>),
    Heard(Vec<OriginWatermark>),
    ActiveTopics(ActiveTopics),
    Late(Box<crate::late::LateStatus>),
    Failed(AdminFailure),
    Compaction(RunState),
    Dispatching(Box<DispatchStatus>),
    Journey(Box<MessageTrace>),
    /// `None`: the topic has no message with the key.
    Key(Option<Box<KeyValue>>),
    Delayed(Box<DelayedPage>),
    Participant(Box<ParticipantStats>),
    Coordinator(Box<CoordinatorStats>),
    Transactions(Vec<TxnInfo>),
    Kafka(crate::group_admin::KafkaReply),
    Translated {
        offset: u64,
        leader_epoch: i32,
    },
    #[serde(skip)]
    BrokerStats(Box<BrokerStats>),
    #[serde(skip)]
    Throttling(Vec<(TenantName, Throttling)>),
    #[serde(skip)]
    HottestBundle(Option<BundleRange>),
    #[serde(skip)]
    IsCreatingTopics(bool),
    /// Each with its first loss.
    #[serde(skip)]
    DamagedTopics(Vec<(TopicName, base::Loss)>),
}

/// A topic's outstanding work with clients and other regions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicDrain {
    pub producers: u64,
    /// Messages whose receipt has not been sent.
    pub publishing: u64,
    /// Delivered for replicated subscriptions and not acknowledged.
    pub unacked: u64,
    /// Messages and bytes that other regions lack.
    pub behind: BTreeMap<RegionName, (u64, u64)>,
    /// Subscriptions whose acknowledgements another region lacks.
    pub untold: u64,
    /// Regions that must not become primary because of this topic, with the reason and the remedy.
    pub blockers: BTreeMap<RegionName, String>,
    /// Standbys that have set messages aside, and have not yet copied them from the primary.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rejoining: Vec<RegionName>,
    /// These three are as in `parity::DrainStatus`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing_in: Vec<(RegionName, parity::Obstacle)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub not_followed: Vec<(RegionName, parity::Obstacle)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub local_subscriptions: Vec<parity::LocalSubscription>,
}

/// The last entry received from another region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OriginWatermark {
    pub from: RegionName,
    /// Its position in the origin region.
    pub up_to: Position,
    /// When it was stored here, Unix milliseconds, if that is known.
    pub stored_ms: Option<u64>,
    /// This standby has cut its log, and has not yet copied it again from that region.
    #[serde(default)]
    pub is_rejoining: bool,
}

/// One entry as an operator sees it.
#[derive(Clone, Debug)]
pub struct LocatedEntry {
    pub position: Position,
    pub head: StoredHead,
    pub body: Bytes,
}

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SchemaVerdict {
    /// The topic has the schema as this version.
    Registered(u64),
    /// It is compatible with the versions in force.
    Compatible,
    /// Its definition is not valid.
    Invalid(String),
    /// The strategy refuses it.
    Incompatible(String),
}

impl TopicScope {
    /// Whether the scope includes topics of this namespace.
    pub fn covers_namespace(&self, namespace: &NamespaceName) -> bool {
        match self {
            Self::Region => true,
            Self::Tenant(tenant) => namespace.tenant() == tenant,
            Self::Namespace(own) => own == namespace,
            Self::Topic(topic) => topic.namespace() == namespace,
        }
    }

    pub fn covers(&self, topic: &TopicName) -> bool {
        match self {
            Self::Topic(name) => {
                topic.local().starts_with(name.local()) && (topic == name || topic.partitioned() == *name)
            }
            _ => self.covers_namespace(topic.namespace()),
        }
    }

    pub fn first_namespace<'a>(&'a self, directory: &'a Directory) -> Option<&'a NamespaceName> {
        match self {
            Self::Region => directory.namespace_after(None),
            Self::Tenant(tenant) => directory.namespaces_of(tenant).next().map(|(name, _)| name),
            Self::Namespace(namespace) => Some(namespace),
            Self::Topic(topic) => Some(topic.namespace()),
        }
    }
}
