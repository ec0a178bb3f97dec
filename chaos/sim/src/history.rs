//! The history of a run as clients saw it: the input of the checkers.
//!
//! Plain records. `step` is the global event counter: of two records, the one with the smaller step left its server earlier.

pub mod apps;
pub mod operations;
pub mod scale;

use crate::clocks::Drift;
use crate::queue::Time;
use api::usage::Usage;
use base::{LedgerId, NodeId, OwnerId, Position, Tenure};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

/// One message: who published it, and its number there, from 0.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Message {
    /// Index of the producer in the run.
    pub producer: usize,
    pub number: u64,
}

/// A subscription of one topic in one region.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SubKey {
    pub region: usize,
    pub topic: String,
    pub name: String,
}

/// Where a producer publishes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerPlan {
    pub region: usize,
    pub topic: String,
    /// Messages in all.
    pub messages: u64,
    /// Its messages stay in its region.
    pub local: bool,
}

impl ProducerPlan {
    /// Whether its messages belong into this topic of this region.
    pub fn reaches(&self, region: usize, topic: &str) -> bool {
        self.topic == topic && (self.region == region || !self.local)
    }
}

/// The key of the entry that begins with this message.
pub fn key_of(first: &Message) -> u64 {
    (first.producer as u64 + first.number) % 6
}

/// A message number was handed to a connection for the first time.
#[derive(Clone, Debug)]
pub struct Sent {
    pub message: Message,
}

/// A publish got a receipt.
#[derive(Clone, Debug)]
pub struct Acked {
    pub producer: usize,
    pub first: u64,
    pub last: u64,
    /// `None`: it was deduplicated.
    pub position: Option<Position>,
    /// When the receipt left the server.
    pub at: Time,
    /// The server incarnation that sent the receipt.
    pub boot: u64,
}

/// One entry reached a consumer.
#[derive(Clone, Debug)]
pub struct Delivered {
    pub sub: SubKey,
    /// Identifies one subscribe of one client.
    pub session: u64,
    pub position: Position,
    pub messages: Vec<Message>,
    pub redelivery: u32,
    /// Messages of the batch that are acknowledged already.
    pub absent: Vec<u32>,
    /// When it left the server.
    pub step: u64,
    /// The server incarnation that sent it.
    pub boot: u64,
}

impl Delivered {
    /// Which client got it.
    pub fn client(&self) -> u64 {
        self.session >> 32
    }

    /// The messages that the consumer was to read: those that are not acknowledged yet.
    pub fn present(&self) -> impl Iterator<Item = &Message> + '_ {
        let all = self.messages.iter().zip(0..);
        all.filter(|(_, index)| !self.absent.contains(index)).map(|(message, _)| message)
    }
}

/// One entry reached a consumer that reads the stored format, as a backup does.
#[derive(Clone, Debug)]
pub struct StoredRead {
    pub sub: SubKey,
    pub first: Message,
    pub body: Bytes,
}

/// A client released an entry with an ack or a nack.
#[derive(Clone, Debug)]
pub struct Released {
    pub client: u64,
    pub position: Position,
    /// When the client said so.
    pub step: u64,
}

/// A client holds nothing any more: its connection ended, or the server closed its consumer.
#[derive(Clone, Debug)]
pub struct Ended {
    pub client: u64,
    /// The subscription whose consumers the server closed.
    pub closed: Option<SubKey>,
    pub step: u64,
}

/// A seek request.
#[derive(Clone, Debug)]
pub struct Seek {
    pub sub: SubKey,
    pub to: Position,
    /// The oldest entry that was not acknowledged, or the newest one seen: it cannot be trimmed.
    pub kept: Position,
    /// When the response left the server; `None`: there was none, and the outcome is unknown.
    pub step: Option<u64>,
}

/// A replicated subscription moved to another region: after it had acknowledged everything, or because its region was lost.
#[derive(Clone, Debug)]
pub struct Moved {
    pub from: SubKey,
    pub to: SubKey,
}

/// A region was lost permanently, with its unreplicated data.
#[derive(Clone, Copy, Debug)]
pub struct Lost {
    pub region: usize,
    /// Acks before this instant have reached other regions. `None`: unknown, because of other faults.
    pub synced_until: Option<Time>,
}

/// A region was restored from a disk snapshot, and lost what happened since the snapshot.
#[derive(Clone, Debug)]
pub struct Restored {
    pub region: usize,
    pub steps: Range<u64>,
    pub times: Range<Time>,
}

/// A process learned the namespace's primary region.
#[derive(Clone, Copy, Debug, Default)]
pub struct PrimaryUpdate {
    pub region: usize,
    pub boot: u64,
    pub step: u64,
    /// Its region serves consumers of replicated subscriptions from now on.
    pub serves: bool,
    pub at: Time,
    /// The record's term and step.
    pub epoch: (u64, u64),
}

/// A consumer of a replicated subscription sent an acknowledgement, whatever became of it.
#[derive(Clone, Debug)]
pub struct AckSent {
    pub sub: SubKey,
    pub position: Position,
    /// A message of a batch; `None`: all of the entry.
    pub part: Option<u32>,
    pub at: Time,
}

/// Acks that the server confirmed.
#[derive(Clone, Debug)]
pub struct AckConfirmed {
    pub sub: SubKey,
    pub positions: Vec<Position>,
    /// Single messages of batches.
    pub parts: Vec<(Position, u32)>,
    /// When the response left the server.
    pub step: u64,
    pub at: Time,
    /// The server incarnation that responded.
    pub boot: u64,
}

/// A server began to open a topic's log: its later actions depend on what was durable at that moment.
#[derive(Clone, Debug)]
pub struct Opened {
    pub region: usize,
    pub topic: String,
    /// The server incarnation and the owner id that open it.
    pub boot: u64,
    pub owner: OwnerId,
    pub step: u64,
}

/// One start of a node's shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeIncarnation {
    pub node: NodeId,
    pub incarnation: u64,
}

/// A bundle's owner according to the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BundleOwner {
    pub holder: NodeIncarnation,
    pub epoch: u64,
}

/// A bundle's owner was changed in a region's metadata.
#[derive(Clone, Debug)]
pub struct OwnerChanged {
    pub region: usize,
    pub bundle: String,
    /// The node that made the change.
    pub by: NodeIncarnation,
    pub before: Option<BundleOwner>,
    pub after: Option<BundleOwner>,
    /// The new owner's node counted as alive, in this incarnation.
    pub alive: Option<u64>,
    pub step: u64,
}

/// The record of a topic's log was changed in a region's metadata.
#[derive(Clone, Debug)]
pub struct LogChanged {
    pub region: usize,
    pub topic: String,
    /// The node that made the change.
    pub by: NodeIncarnation,
    /// The owner of the topic's bundle at that moment.
    pub owner: Option<NodeIncarnation>,
    pub step: u64,
}

/// What happened to the topic that is deleted and created again.
#[derive(Clone, Debug, Default)]
pub struct Recreated {
    pub topic: String,
    /// The ledgers that were deleted with it, in any region.
    pub deleted_ledgers: BTreeSet<base::LedgerId>,
    /// The regions that did not have the topic when the status was requested; `None` until then.
    pub absent: Option<BTreeSet<usize>>,
    /// The regions whose status was not healthy then.
    pub unhealthy: BTreeSet<usize>,
}

/// Everything that clients saw in a run, which server opened which topic when, and what became of owners and logs in the
/// metadata of regions with several nodes.
#[derive(Clone, Debug, Default)]
pub struct History {
    pub regions: usize,
    pub opened: Vec<Opened>,
    pub owner_changes: Vec<OwnerChanged>,
    pub log_changes: Vec<LogChanged>,
    pub producers: Vec<ProducerPlan>,
    /// Subscriptions that read everything.
    pub subs: Vec<SubKey>,
    pub sent: Vec<Sent>,
    /// Producer → the tagged bodies that it sent; only for producers of the plain format.
    pub plain_bodies: BTreeMap<usize, BTreeSet<Bytes>>,
    pub stored_reads: Vec<StoredRead>,
    pub acked: Vec<Acked>,
    pub delivered: Vec<Delivered>,
    /// Deliveries that a client dropped because their id was at or below its cumulative acknowledgement.
    pub discarded: Vec<Delivered>,
    pub confirmed_acks: Vec<AckConfirmed>,
    pub released: Vec<Released>,
    pub ended: Vec<Ended>,
    pub seeks: Vec<Seek>,
    pub recreated: Option<Recreated>,
    pub moved: Vec<Moved>,
    /// By region: the ledgers that it had deleted when it first heard of a [`MOVER`] subscription of another region.
    pub deleted_before_movers: BTreeMap<usize, BTreeSet<LedgerId>>,
    /// Acknowledgements of the subscriptions that move, in worlds that may lose a region.
    pub ack_sent: Vec<AckSent>,
    pub lost: Vec<Lost>,
    /// The regions that lost power, each with the times of the receipts that this may have broken.
    pub power_losses: Vec<(usize, RangeInclusive<Time>)>,
    /// The namespace has a primary region, which alone serves producers and replicated subscriptions.
    pub has_primary: bool,
    /// The namespace is protected, and its primary changes only by switchovers and after the loss of a region.
    pub is_ordered: bool,
    /// The standbys are exact copies.
    pub has_copies: bool,
    /// For each topic, the tenures that failovers have begun, with the ends of the earlier ones in the new primary's log.
    pub offers: BTreeMap<(String, Tenure), Vec<Position>>,
    /// The lost region that has returned on old disks, and the step of that.
    pub old_disks: Option<(usize, u64)>,
    /// When a lost region returned on empty or old disks.
    pub returned_at: Option<Time>,
    /// An automatic failover runs, and no operator has overridden it.
    pub is_leased: bool,
    /// Receipts wait for the standbys.
    pub is_sync: bool,
    /// The audit subscriptions are not durable, and begin again with each subscribe request, which is counted here.
    pub reader_sessions: BTreeMap<SubKey, u64>,
    pub primary_updates: Vec<PrimaryUpdate>,
    /// Topics with a subscription whose consumers follow the primary.
    pub followed: Vec<String>,
    /// No faults other than planned moves or the configured region loss.
    pub is_fault_free: bool,
    /// Messages that a producer resent because their outcome was unknown.
    pub resent: BTreeSet<Message>,
    /// Producers restart, or a region is restored: `check::recovery` checks the run.
    pub is_recovery: bool,
    pub restored: Option<Restored>,
    /// Messages that such a run may store twice.
    pub may_repeat: BTreeSet<Message>,
    /// Retention is unlimited.
    pub retains_all: bool,
    /// Regions backfill each other: in the end all have the same, including a lost region's messages.
    pub backfills: bool,
    /// Messages per second that the producers of one region may publish together.
    pub quota: Option<u32>,
    /// Region → the drift of its single node's clock, which measures the quota; absent: no drift.
    pub quota_clocks: Vec<Drift>,
    /// Longest time between a publish's admission and its receipt.
    pub receipt_delay: Time,
    /// Messages of one charge.
    pub charge_max: u64,
    /// The step at which the final read-back began, if there was one.
    pub read_back: Option<u64>,
    /// The size of each entry as it was sent, by its first message.
    pub entry_bytes: BTreeMap<Message, u64>,
    /// Every change of a region's reported usage.
    pub usage: Vec<(usize, Usage)>,
    /// Region and topic → trim position at the final usage check; `None` if the run did not get there.
    pub trimmed: Option<BTreeMap<(usize, String), Position>>,
    /// Region → the bytes of the late messages that it holds at the final usage check. No reader gets them, and they are stored.
    pub held_bytes: BTreeMap<usize, u64>,
    /// The delivered ledgers that are gone, up to the last one of each log that was freed in its middle.
    pub freed: BTreeSet<LedgerId>,
    /// One for each workload.
    pub apps: Vec<apps::AppHistory>,
    pub operations: operations::Operations,
    pub offload: OffloadHistory,
    pub scale: scale::ScaleHistory,
    /// Why the run did not finish in time, if it did not.
    pub unfinished: Option<String>,
}

impl History {
    /// The region that stored a publish first; `None` if unknown because it was deduplicated.
    pub fn origin_of(&self, acked: &Acked) -> Option<usize> {
        if !self.has_primary {
            return Some(self.producers[acked.producer].region);
        }
        acked.position.map(|position| usize::from(position.ledger.region().0).saturating_sub(1))
    }

    /// Whether a publish may have gone with its region. An elected standby has every synchronous one.
    pub fn may_be_lost(&self, acked: &Acked) -> bool {
        !(self.lost.is_empty() || self.is_leased && self.is_sync)
            && self.origin_of(acked).is_none_or(|origin| self.is_lost(origin))
    }

    /// Whether a power loss followed the receipt before its fsync had to be complete.
    pub fn was_unsynced(&self, acked: &Acked) -> bool {
        self.power_losses
            .iter()
            .any(|(region, times)| self.origin_of(acked) == Some(*region) && times.contains(&acked.at))
    }

    /// Whether an exact copy learned in these steps that another region had taken over in a failover. It then continues from that
    /// region's progress, which may lack its own last acknowledgements (ADR 0065).
    pub fn has_replaced_progress(&self, region: usize, steps: std::ops::Range<u64>) -> bool {
        let updates = || self.primary_updates.iter().filter(|update| update.region == region);
        let term_before =
            updates().filter(|update| update.step <= steps.start && update.serves).map(|update| update.epoch.0).max();
        let is_deposed = |update: &PrimaryUpdate| !update.serves && Some(update.epoch.0) > term_before;
        self.has_copies && updates().filter(|update| steps.contains(&update.step)).any(is_deposed)
    }

    /// Whether a process runs on old disks, and by their record, which names it as the primary. It has forgotten later acknowledgements
    /// until it hears of its loss (ADR 0065, section 7).
    pub fn is_restored_primary(&self, boot: u64, step: u64) -> bool {
        let Some((region, since)) = self.old_disks else { return false };
        let mut updates = self.primary_updates.iter().filter(|update| update.region == region && update.step >= since);
        let Some(restored) = updates.next().filter(|first| first.serves) else { return false };
        let mut own = std::iter::once(restored).chain(updates).filter(|update| update.boot == boot);
        own.rfind(|update| update.step <= step).is_some_and(|update| update.epoch == restored.epoch)
    }

    /// Whether a region is gone, with all that only it had.
    pub fn is_lost(&self, region: usize) -> bool {
        self.lost.iter().any(|lost| lost.region == region)
    }
}

/// Whether a log whose tenures have these ends has had this position.
pub(crate) fn has_position(ends: &[Position], position: Position) -> bool {
    let writer = |position: &Position| (position.ledger.tenure(), position.ledger.region());
    ends.iter().any(|end| writer(end) == writer(&position) && position <= *end)
}

/// The name of the replicated subscription that moves to another region.
pub const MOVER: &str = "shared-mover";
/// The name of the subscription that seeks.
pub const SEEKER: &str = "seeker";
/// The name of the subscription that records the content of a topic.
pub const AUDIT: &str = "audit";
/// The name of the replicated subscription that is deleted and created again.
pub const RECREATED: &str = "recreated";

/// What the history calls one incarnation of [`RECREATED`].
pub fn incarnation(number: u64) -> String {
    format!("{RECREATED}#{number}")
}

pub fn is_incarnation(name: &str) -> bool {
    name.contains('#')
}

/// What the object stores saw.
#[derive(Clone, Debug, Default)]
pub struct OffloadHistory {
    /// Reads of offloaded entries.
    pub reads: u64,
    /// Verifications that found an object missing or changed.
    pub damaged: u64,
    pub deletions: u64,
    /// The first violation of a rule of `check::offload`.
    pub violation: Option<String>,
}
