//! What a run with several shards, disks or gateways, or with a memory quota, reached, and the rules that it broke on the way.

use crate::storage::DiskChange;
use std::collections::BTreeSet;

/// A path that the seeds of a variant are meant to reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Path {
    /// A shard other than 0 sent a message to a consumer.
    ShardDelivered,
    /// A node restarted with more shards, or with fewer.
    ShardsAdded,
    ShardsRemoved,
    /// A node read a message in its zone for an owner in another, or failed to.
    ZoneRead,
    ZoneReadFailed,
    /// The write scheduler sliced a large record.
    SlicedWrite,
    /// A disk failed while its node ran.
    DiskFailed,
    DiskChanged(DiskChange),
    /// A bookie responded `Unknown` for an entry that it had stored.
    EntryInLimbo,
    /// It served that entry again later.
    EntryRestored,
    /// An entry left on a lane other than 0.
    FurtherLane,
    /// A leader was deposed while all links were watched.
    WatchedElection,
    /// Within a second, two nodes of a region repaired different ledgers.
    ParallelRepair,
    /// The memory quota refused a client of this protocol.
    MqttRefused,
    AmqpRefused,
    KafkaRefused,
    /// A region crashed, or failed over, while an MQTT message waited in its log for memory.
    CrashAwaitingMemory,
    FailoverAwaitingMemory,
    /// An idle topic was evicted, and one was loaded again from its summary.
    TopicEvicted,
    TopicReloaded,
    /// An idle MQTT or AMQP service had stopped.
    ServiceEvicted,
    /// An MQTT device returned while offline queues were in pages.
    MqttPaged,
    JournalFlushed,
    /// A flush or a merge reached the store after it was reported as failed.
    LateJournalWrite,
    /// The runs of a full level were merged.
    LevelMerged,
    /// A node read the journal of another, or merged that of an absent one.
    OtherJournalRead,
    AbsentJournalMerged,
    /// A log had ledgers of both storage classes.
    ClassChanged,
    /// A primary with a ready verdict failed, and its successor was elected in time.
    PromisedElection,
    /// A region was removed, and another one added.
    RegionReplaced,
    /// A node on an empty disk took over from the one that had its address.
    NodeReplaced,
    /// Two nodes left a region together, or joined it.
    ScaledDown,
    ScaledUp,
    /// A region was recovered from one of its three nodes.
    MajorityRecovered,
}

#[derive(Clone, Debug, Default)]
pub struct ScaleHistory {
    pub reached: BTreeSet<Path>,
    /// Violations of the rules in `world::probes`.
    pub bookie_violations: Vec<String>,
    /// The first violation of a rule in `world::gateways`.
    pub gateway_violation: Option<String>,
    /// The violation of the rule in `world::verdicts`.
    pub verdict_violation: Option<String>,
}
