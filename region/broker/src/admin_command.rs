//! What an operator may ask of a loaded topic or of the whole broker, and the answers.
//!
//! **What**  The admin REST API and the command line speak these; they carry no HTTP. Authorisation happened before.

use crate::insight::{DispatchStatus, MessageTrace};
use crate::log_command::{BacklogAnalysis, LogLayout, LogOp};
use crate::stats::{BacklogAgeScope, BalanceCounts, InternalStats, TopicMetrics, TopicStats};
use base::{NamespaceName, OwnerId, Position, RegionName, SubscriptionName, TenantName, TopicName};
use bytes::Bytes;
use parity::{AckCheckRequest, AckCheckResponse, DigestPage, DigestRequest, TopicLink};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tenancy::BundleRange;
use wire::stored::StoredHead;

/// A request of an operator.
#[derive(Clone, Debug)]
pub enum AdminCommand {
    Topic {
        topic: TopicName,
        op: TopicOp,
    },
    /// Every loaded topic of the namespace is closed; clients reconnect.
    UnloadNamespace {
        namespace: NamespaceName,
    },
    /// Its topics are about to be deleted: clients and other regions open none any more.
    BeginNamespaceDeletion {
        namespace: NamespaceName,
    },
    /// Makes sure that a node serves the topic; answered once the view shows which.
    FindOwner {
        topic: TopicName,
    },
    /// Gives one bundle up: its topics are closed, and whoever is asked next finds a node for it.
    UnloadBundle {
        namespace: NamespaceName,
        bundle: BundleRange,
    },
    /// Divides a bundle, in this region alone. The topics of a bundle that this node shares with others close first.
    SplitBundle {
        namespace: NamespaceName,
        bundle: BundleRange,
        strategy: SplitStrategy,
        /// The parts are to be served apart, where there are nodes for that; topics close in any case.
        unload: bool,
    },
    /// Stores a message and reads it back.
    CheckHealth,
    /// Holds the backlogs of the loaded topics that follow those of an earlier answer against their quotas.
    CheckBacklogs {
        after: Option<OwnerId>,
    },
    /// Gives the bundles away, at this pace or all at once, and ends the process; answered when that begins.
    Stop {
        bundles_per_s: Option<std::num::NonZeroU32>,
    },
    /// Has the keys of a token's issuer fetched; answered when they are here, or cannot be had.
    FetchKeys {
        issuer: String,
    },
    /// Checks a schema against the topic's versions and, unless it is a dry run, registers it.
    RegisterSchema {
        topic: TopicName,
        schema: Box<wire::pulsar::Schema>,
        is_dry_run: bool,
    },
    /// Stats of the loaded topics that follow those of an earlier answer; a few, so that nobody waits for long.
    LoadedTopics {
        after: Option<OwnerId>,
    },
    /// The same with their bare numbers.
    TopicMetrics {
        after: Option<OwnerId>,
    },
    /// How far other regions are behind the loaded topics that follow those of an earlier answer.
    Lags {
        after: Option<OwnerId>,
    },
    /// The same for all topics that exist, loaded or not; starts loading those that are not.
    Survey {
        from: Option<SurveyCursor>,
        scope: LagScope,
    },
}

/// Where a survey continues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SurveyCursor {
    pub(crate) namespace: NamespaceName,
    pub(crate) after: Option<TopicName>,
}

/// Of which topics lags are told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LagScope {
    Region,
    Tenant(TenantName),
    Namespace(NamespaceName),
    /// With its partitions.
    Topic(TopicName),
}

/// Where a bundle is divided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SplitStrategy {
    /// In the middle of its range.
    Range,
    /// So that both parts have as many topics.
    TopicCount,
    /// At these hashes, which ascend.
    At(Vec<u32>),
}

/// What to do with one topic. Nodes of one region tell each other so.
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
    /// Stats with the times of messages in the backlog, which may have to be read.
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
    /// The properties that clients gave it become these.
    SetSubscriptionProperties {
        name: SubscriptionName,
        properties: BTreeMap<String, String>,
    },
    /// What is acknowledged of it counts in other regions too, or does not.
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
    /// Proofs of a piece of the log.
    Digest(Box<DigestRequest>),
    /// What replicated subscriptions have acknowledged, and whether that is so in another region.
    Acked(Box<AckCheckRequest>),
    /// What stands between it and its leaving this region.
    Drain,
    /// How far it has the entries of other regions.
    Heard,
    /// No more messages are taken; answers the last position.
    Terminate,
    /// Hides what later messages of the same key have replaced from those who want the newest values only.
    Compact,
    /// How the last compaction went.
    Compaction,
}

/// Whether an action overrides what stands in its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Force {
    No,
    Yes,
}

/// Where a subscription starts or is moved to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartAt {
    Earliest,
    Latest,
    /// This entry is the next one read.
    Position(Position),
    /// The entry after this one is the next one read.
    After(Position),
    /// The first entry published at or after this time, Unix milliseconds.
    Time(u64),
}

/// The answer to an [`AdminCommand`]. What nodes do not tell each other cannot be serialized.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum AdminReply {
    Done,
    Stats(Box<TopicStats>),
    Internal(Box<InternalStats>),
    Names(Vec<String>),
    Shape(Box<LogLayout>),
    Analysis(Box<BacklogAnalysis>),
    /// Bytes.
    Size(u64),
    #[serde(skip)]
    Entry(Box<LocatedEntry>),
    MessageId(MessageIdView),
    /// `last`: there are more, after this one.
    #[serde(skip)]
    Topics {
        list: Vec<(TopicName, TopicStats)>,
        last: Option<OwnerId>,
    },
    /// `last`: as for topics.
    #[serde(skip)]
    TopicMetrics {
        list: Vec<TopicMetrics>,
        last: Option<OwnerId>,
    },
    /// `last`: as for topics.
    #[serde(skip)]
    Lags {
        list: Vec<(TopicName, Vec<TopicLink>)>,
        last: Option<OwnerId>,
    },
    /// `next`: there are more, from here.
    #[serde(skip)]
    Survey {
        list: Vec<(TopicName, Result<Vec<TopicLink>, parity::Uncounted>)>,
        next: Option<SurveyCursor>,
    },
    /// `last`: as for topics.
    #[serde(skip)]
    Checked {
        last: Option<OwnerId>,
    },
    #[serde(skip)]
    Schema {
        verdict: crate::schema::SchemaVerdict,
        warning: Option<String>,
    },
    Digest(Box<DigestPage>),
    Acked(Box<AckCheckResponse>),
    Drain(Box<TopicDrain>),
    Heard(Vec<OriginWatermark>),
    Failed(AdminFailure),
    Compaction(CompactionStatus),
    Dispatching(Box<DispatchStatus>),
    Journey(Box<MessageTrace>),
}

/// How the last compaction of a topic went.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum CompactionStatus {
    #[default]
    NotRun,
    Running,
    Done,
    Failed {
        reason: String,
    },
}

/// What clients and other regions have not finished with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicDrain {
    pub producers: u64,
    /// Messages that no receipt was sent for.
    pub publishing: u64,
    /// Delivered for replicated subscriptions and not acknowledged.
    pub unacked: u64,
    /// Messages and bytes that other regions lack.
    pub behind: BTreeMap<RegionName, (u64, u64)>,
    /// Subscriptions whose acknowledgements another region lacks.
    pub untold: u64,
    /// Regions that must not become primary because of this topic, with the reason and the remedy.
    pub blockers: BTreeMap<RegionName, String>,
}

/// The last entry of another region that is here.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OriginWatermark {
    pub from: RegionName,
    /// Where it stands there.
    pub up_to: Position,
    /// When it was stored here, Unix milliseconds, if that is known.
    pub stored_ms: Option<u64>,
}

/// One entry as an operator sees it.
#[derive(Clone, Debug)]
pub struct LocatedEntry {
    pub position: Position,
    pub head: StoredHead,
    pub body: Bytes,
}

/// A message id; `batch_index` −1 when the entry is no batch, `partition` −1 when the topic is no partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageIdView {
    pub position: Position,
    pub partition: i32,
    pub batch_index: i32,
}

/// Numbers of the whole broker.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct BrokerStats {
    pub connections: u64,
    pub topics: u64,
    pub cache_bytes: u64,
    pub pending_publish_bytes: u64,
    /// Entries made durable since the start …
    pub publishes_total: u64,
    /// … and how long that took altogether, microseconds.
    pub publish_latency_us_total: u64,
    pub cache: CacheStats,
    /// Entries with too few copies, and their repair.
    pub audit: cluster::AuditStats,
    pub primaries: PrimaryStats,
    pub balance: BalanceCounts,
}

/// Namespaces with a home region, and clients that are sent there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PrimaryStats {
    /// Namespaces whose home is here …
    pub here: u64,
    /// … or elsewhere …
    pub elsewhere: u64,
    /// … or that are moving.
    pub switching: u64,
    /// Lookups that wait for the end of a move.
    pub waiting_lookups: u64,
    /// Lookups that were answered with another region.
    pub redirected_total: u64,
    /// Consumers that were sent to another region.
    pub redirected_consumers_total: u64,
}

/// How the caches of all topics served reads; rates per second, throughput in bytes per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct CacheStats {
    pub hits_rate: f64,
    pub hits_throughput: f64,
    pub misses_rate: f64,
    pub misses_throughput: f64,
    /// Entries evicted during about the last minute.
    pub evictions: f64,
}

/// Why a command failed, in words for the operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdminFailure {
    pub kind: FailureKind,
    pub reason: String,
}

/// The class of a failure; the HTTP side gives it a status code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailureKind {
    NotFound,
    AlreadyExists,
    /// Something stands in the way, such as connected consumers.
    Precondition,
    /// Not possible for this kind of topic.
    NotAllowed,
    /// Over a limit.
    TooMany,
    /// Try again.
    Unavailable,
    /// Nothing was done: another node serves the topic, as the metadata says at this revision.
    Moved {
        revision: u64,
    },
    Internal,
}

impl AdminFailure {
    pub fn new(kind: FailureKind, reason: impl Into<String>) -> Self {
        Self { kind, reason: reason.into() }
    }

    /// A topic is not deleted without force, because another region would never get these messages.
    pub fn not_replicated(topic: &TopicName, region: &str, messages: u64) -> Self {
        let reason = format!(
            "Delete forbidden: region {region} lacks {messages} messages of topic {topic}; wait for it, take it out of the \
             replication clusters, or use force"
        );
        Self::new(FailureKind::Precondition, reason)
    }
}
