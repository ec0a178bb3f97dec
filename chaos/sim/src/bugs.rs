//! Seeded bugs in the simulator's I/O layer, to prove that the checkers detect them.
//!
//! Each models a bug that a server could have around or inside the state machines. Seeded bugs of other crates are enabled from
//! here too: `ledger`'s in the ledger simulation ([`crate::ledgers`]), `managed`'s and `link`'s in whole regions. Those of
//! [`Bug::CLUSTER`] need a second node, and are first searched for in takeover runs.

mod named;

pub use named::{NAMED, NamedBug};

use crate::kinds::Kind;
use crate::options::{Options, Recovery, Variant, Workload};

/// A seeded bug must be caught by one of so many seeds, counted from zero.
pub const SEEDS_TO_CATCH: u64 = 200;

/// One seeded bug. The variant names are the values of `--bug`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// The disk reports appends before they are durable.
    AckBeforeSync,
    /// A receipt is sent as soon as the message arrives.
    ReceiptBeforeDurable,
    /// An acknowledgement is answered when it arrives.
    AckAnsweredBeforeDurable,
    /// An acknowledgement is answered and dropped.
    AckDropped,
    /// A crash loses all cursor positions.
    ForgottenCursor,
    /// After a crash the newest metadata is gone.
    MetadataNotDurable,
    /// After a restart the bookie is told that no ledger exists.
    OrphansByMistake,
    /// Deduplication is off.
    DeduplicationOff,
    /// An entry for another region is lost, and the next one hides it: the successor is not checked.
    LinkSkipsEntry,
    /// Two entries for another region exchange their contents.
    LinkSwapsEntries,
    /// An entry for another region is stored twice.
    LinkStoresTwice,
    /// The receiver's acknowledgement leaves when the entry arrives.
    LinkAckBeforeDurable,
    /// A receiver reports one entry more than it holds. (A lost `Rewind` is no bug: the sender's stall timer reopens the link,
    /// and `Opened` gives the resume point.)
    LinkOpenedAhead,
    /// A message for a consumer is lost on the way, though the connection stays.
    DeliveryLost,
    /// The publish quota is not enforced.
    QuotaIgnored,
    /// Three regions: acks reach other regions seconds late. Visible only when a region is lost.
    AcksToldLate,
    /// Three regions: what goes to the second of two other regions is lost now and then, and the next entry hides it.
    OneRegionLacksEntries,
    /// Primary: a region keeps serving a namespace whose primary is another region.
    HomeFenceIgnored,
    /// Primary: a region reports that it is drained too early, and syncs its acks late.
    DrainedTooSoon,
    /// Protected: acknowledgements are replicated without a barrier.
    AcksOvertakeOutput,
    /// Protected: a link does not wait for the earlier entries of other origins.
    OriginsUnordered,
    /// Protected: a standby gets a transaction's records as ordinary ones, topic by topic.
    TransactionsReplicatedInPart,
    /// Automatic failover: a bug in the lease or its use, by its name for `base::seeded`.
    Lease(&'static str),
    /// Automatic failover: two standbys that are equally complete wait for each other, although both have a ready verdict.
    StandbysYieldToEachOther,
    /// Write caching: a bug by its name for `base::seeded`, and the kind of run that shows it.
    Caching(&'static str, Kind),
    /// The storage class `object`: a bug by its name for `base::seeded`.
    Journal(&'static str),
    /// Node roles: a bug by its name for `base::seeded`.
    Roles(&'static str),
    /// Recovery: a broker takes a producer that reconnects for a new one, and so drops sequence ids that it reuses.
    ReconnectUnnoticed,
    /// Recovery: ledger ids do not follow the clock, so a restored region uses them again.
    LedgerIdsReused,
    /// Cluster: requests to another node's bookie lose their fence flag. Also searched for in the ledger simulation.
    FenceLost,
    /// Cluster: an add to an unreachable node counts as stored.
    SilenceCountsAsCopy,
    /// Cluster: a read from an unreachable node counts as "no such entry".
    SilenceDenies,
    /// Cluster: topic records are written without the ownership check. The chain's own compare and fencing still protect stored
    /// data, but an old owner takes the log back (ADR 0009 §6), so the checker looks at which node changes logs.
    OwnerGuardIgnored,
    /// Cluster: a topic's ledger list is written without compare-and-set. The ownership check still stops other owners; late
    /// writes of the same owner do the damage.
    ChainWithoutCompare,
    /// Cluster: ledger metadata is written without compare-and-set. With three nodes nearly every entry is on every node, so a
    /// wrong ensemble seldom matters: also searched for in the ledger simulation, with up to five.
    LedgerWithoutCompare,
    /// Cluster: a recovered ledger loses the mark that its replicas must be checked.
    CheckForgotten,
    /// Cluster: liveness and ownership records are written without compare-and-set. Stored data is still protected; the ownership
    /// invariant (`membership::View` I3) breaks, which the checker verifies.
    OwnersWithoutCompare,
    /// Cluster: metadata reads are served from the node's local state, which lags behind the leader.
    StaleReads,
    /// Cluster: a node misses a metadata watch event.
    ChangeNotTold,
    /// Cluster: a node restarts with its previous incarnation. On the same disk that is harmless: the next open raises the epoch
    /// and fences. But an old disk snapshot is no longer detected.
    IncarnationReused,
    /// Offload: every verification of an object succeeds.
    VerificationSkipped,
    /// Offload: a commit writes no references, so a shared object goes with its first ledger.
    ReferencesLost,
    /// Offload: objects are written without an intent.
    IntentNotRecorded,
    /// Offload: a deletion of objects that fails counts as done.
    FailedDeletionIgnored,
    /// Offload: a trim does not tell the collector.
    TrimNotRecorded,
    /// Offload: a location is committed although its ledger was trimmed meanwhile.
    CommitAfterTrim,
    /// Offload: metadata requests wait while the object store is down.
    StoreBlocksMetadata,
    /// Shards: a node restarts with fewer shards than its record lists.
    ShardListStale,
    /// Disks: a start without a disk, or with an empty or outdated one, counts as clean.
    LostDiskUnnoticed,
    /// Gateways: the metadata leader is the only gateway.
    GatewayFollowsLeader,
    /// A bug inside of a topic's log.
    Managed(&'static str),
    /// A bug inside of both ends of every link.
    Link(&'static str),
    /// A bug anywhere else in the product.
    Named(&'static NamedBug),
}

const IO_LAYER: [Bug; 15] = [
    Bug::AckBeforeSync,
    Bug::ReceiptBeforeDurable,
    Bug::AckAnsweredBeforeDurable,
    Bug::AckDropped,
    Bug::ForgottenCursor,
    Bug::MetadataNotDurable,
    Bug::OrphansByMistake,
    Bug::DeduplicationOff,
    Bug::LinkSkipsEntry,
    Bug::LinkSwapsEntries,
    Bug::LinkStoresTwice,
    Bug::LinkAckBeforeDurable,
    Bug::LinkOpenedAhead,
    Bug::DeliveryLost,
    Bug::QuotaIgnored,
];

const GEO: [Bug; 2] = [Bug::AcksToldLate, Bug::OneRegionLacksEntries];

const PRIMARY: [Bug; 2] = [Bug::HomeFenceIgnored, Bug::DrainedTooSoon];

const CLUSTER: [Bug; 11] = [
    Bug::FenceLost,
    Bug::SilenceCountsAsCopy,
    Bug::SilenceDenies,
    Bug::OwnerGuardIgnored,
    Bug::ChainWithoutCompare,
    Bug::LedgerWithoutCompare,
    Bug::CheckForgotten,
    Bug::OwnersWithoutCompare,
    Bug::StaleReads,
    Bug::ChangeNotTold,
    Bug::IncarnationReused,
];

/// Bugs of `link`.
const LINK: [&str; 8] = [
    "Link(OffByOneSuccessor)",
    "Link(WatermarkAsDuplicateAck)",
    "Link(AckBeforeDurable)",
    "Link(ForgottenLastForwarded)",
    "Link(RewindIgnored)",
    "Link(SkipPassesUnacked)",
    "Link(IncarnationIgnored)",
    "Link(CreditIgnored)",
];

impl Bug {
    /// Bugs of the I/O layer.
    pub const IO_LAYER: [Self; 15] = IO_LAYER;
    /// Bugs that need regions of several nodes.
    pub const CLUSTER: [Self; 11] = CLUSTER;

    /// Bugs that are searched for in runs with three regions.
    pub const GEO: [Self; 2] = GEO;

    /// Bugs that are searched for in runs with a primary region.
    pub const PRIMARY: [Self; 2] = PRIMARY;

    /// Bugs that are searched for in runs with a protected namespace.
    pub const PROTECTED: [Self; 3] =
        [Self::AcksOvertakeOutput, Self::OriginsUnordered, Self::TransactionsReplicatedInPart];

    /// Bugs that are searched for in runs with an automatic failover. `chaos/model` finds those of the protocol itself.
    pub const LEASE: [Self; 3] =
        [Self::Lease("LeaseIgnored"), Self::Lease("Lease(MinorityDecides)"), Self::StandbysYieldToEachOther];

    /// Bugs that are searched for in runs where a region fails and recovers.
    pub const RECOVERY: [Self; 2] = [Self::ReconnectUnnoticed, Self::LedgerIdsReused];

    /// A bookie denies what it lost with its power; a cursor is stored before the entries that it covers.
    pub const CACHING: [Self; 2] =
        [Self::Caching("PowerLossUnnoticed", Kind::Caching), Self::Caching("CursorAheadOfFsync", Kind::PowerLoss)];
    /// A former owner confirms entries after a recovery; a merge drops a ledger that still exists.
    pub const JOURNAL: [Self; 2] =
        [Self::Journal("Journal(CommitIgnoresFence)"), Self::Journal("Journal(MergeDropsClosedLedger)")];
    /// The placement of replicas, or of bundles, ignores roles.
    pub const ROLES: [Self; 2] = [Self::Roles("Roles(BrokerStores)"), Self::Roles("Roles(StorageNodeServes)")];
    /// Bugs that are searched for in runs with tiered storage.
    pub const OFFLOAD: [Self; 7] = [
        Self::VerificationSkipped,
        Self::ReferencesLost,
        Self::IntentNotRecorded,
        Self::FailedDeletionIgnored,
        Self::TrimNotRecorded,
        Self::CommitAfterTrim,
        Self::StoreBlocksMetadata,
    ];

    /// Bugs that are searched for in the runs of one variant.
    pub const SCALE: [(Self, Variant); 3] = [
        (Self::ShardListStale, Variant::Shards),
        (Self::LostDiskUnnoticed, Variant::Disks),
        (Self::GatewayFollowsLeader, Variant::Elections),
    ];

    /// Every bug for whole-region runs.
    pub fn all() -> Vec<Self> {
        let managed = managed::testing::SEEDED_BUGS.map(Self::Managed);
        IO_LAYER
            .into_iter()
            .chain(managed)
            .chain(LINK.map(Self::Link))
            .chain(CLUSTER)
            .chain(GEO)
            .chain(PRIMARY)
            .chain(Self::PROTECTED)
            .chain(Self::LEASE)
            .chain(Self::CACHING)
            .chain(Self::JOURNAL)
            .chain(Self::ROLES)
            .chain(Self::RECOVERY)
            .chain(Self::OFFLOAD)
            .chain(Self::SCALE.map(|(bug, _)| bug))
            .chain(NAMED.iter().map(Self::Named))
            .collect()
    }

    /// The value of `--bug`.
    pub fn name(self) -> String {
        self.switch().map_or_else(|| format!("{self:?}"), str::to_owned)
    }

    /// The kind of run in which it is searched for.
    pub fn kind(self) -> Kind {
        match self {
            Self::Named(bug) => Kind::Workload(bug.workload),
            Self::TransactionsReplicatedInPart => Kind::Workload(Workload::Kafka),
            Self::Journal(_) => Kind::Object,
            Self::Lease(_) => Kind::Lease,
            Self::StandbysYieldToEachOther => Kind::System,
            Self::Roles(_) => Kind::Roles,
            Self::Caching(_, kind) => kind,
            _ if CLUSTER.contains(&self) => Kind::Takeover,
            _ if GEO.contains(&self) => Kind::Geo,
            _ if PRIMARY.contains(&self) => Kind::Primary,
            _ if Self::PROTECTED.contains(&self) => Kind::Protected,
            _ if Self::RECOVERY.contains(&self) => Kind::Recovery,
            _ if Self::OFFLOAD.contains(&self) => Kind::FailingStore,
            _ => Self::SCALE
                .into_iter()
                .find(|(bug, _)| *bug == self)
                .map_or(Kind::Run, |(_, variant)| Kind::Variant(variant)),
        }
    }

    /// Whether a run of its kind can show it. The search skips the others.
    fn may_show_in(self, options: &Options) -> bool {
        let geo = &options.geo;
        let primary = options.geo.primary;
        match self {
            Self::OriginsUnordered => primary.failovers == 0 && !geo.loses_region && !geo.fault_free,
            Self::StandbysYieldToEachOther => options.regions == 3 && options.nodes == 1,
            // Only these read from a new primary while the former one is cut off.
            Self::TransactionsReplicatedInPart => primary.protected && primary.failovers > 0 && options.regions == 2,
            Self::Journal("Journal(CommitIgnoresFence)") => {
                options.cluster.resets > 0 && options.meta_delay == crate::queue::MS
            }
            Self::Journal(_) => options.cluster.takeovers.is_some(),
            // Only a restored region can reuse an ID. The runs that lose a message to it also have a crash.
            Self::LedgerIdsReused => geo.recovery == Some(Recovery::OldDisk) && options.crashes > 0,
            _ => true,
        }
    }

    /// The seeds from `start` in which it is searched for.
    pub fn seeds(self, start: u64) -> impl Iterator<Item = u64> {
        (start..).filter(move |seed| self.may_show_in(&self.kind().options(*seed)))
    }

    /// Its name for `base::seeded`.
    pub(crate) fn switch(self) -> Option<&'static str> {
        match self {
            Self::Named(bug) => Some(bug.name),
            Self::Managed(name)
            | Self::Link(name)
            | Self::Lease(name)
            | Self::Roles(name)
            | Self::Journal(name)
            | Self::Caching(name, _) => Some(name),
            Self::AcksOvertakeOutput => Some("AcksOvertakeOutput"),
            Self::StandbysYieldToEachOther => Some("StandbysYieldToEachOther"),
            Self::OriginsUnordered => Some("OriginsUnordered"),
            Self::TransactionsReplicatedInPart => Some("TransactionsReplicatedInPart"),
            _ => None,
        }
    }

    /// What is added to all wall clocks: ten years ago they are too early for ledger ids to follow them.
    pub(crate) fn clock_offset_ms(self) -> i64 {
        if self == Self::LedgerIdsReused { -10 * 365 * 86_400_000 } else { 0 }
    }
}
