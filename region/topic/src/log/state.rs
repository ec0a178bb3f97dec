//! State that a topic derives from its log: message indexes, the last message, deduplication, origin watermarks and the local
//! positions of replicated entries.
//!
//! Each entry is observed once, in log order: when it becomes durable, or during the replay from the last checkpoint on open. So
//! this state can never disagree with the log.
//!
//! **Invariants**
//! - I1  entries are observed in position order, none twice.
//! - I2  a checkpoint covers exactly the entries up to `observed`.
//!
//! **Tests**  `chaos/sim` restarts brokers between any two effects.

use crate::log::dedup::{Arrival, Chunk, Dedup, Sequence};
use crate::log::idempotence::Idempotence;
use crate::log::late_ranges::LateRanges;
use crate::log::origin_offset;
use crate::log::placeholders::Placeholders;
use crate::log::tombstones::Tombstones;
use base::lazy_box::LazyBox;
use base::{Position, RegionId, TxnId};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use entry::kafka::{self, ProducerSequence};
use entry::{EntryFormat, EntryView};
use link::OriginTracker;
use link::cursors::{OffsetMap, OriginIndex};
use managed::{CHECKPOINT_BYTES_MAX, Chain, Entry, Restored, RestoredEnd};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::stored::{HeadExtension, LateOrigin, StoredHead};

/// The newest durable entry, for last-message-id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastEntry {
    pub position: Position,
    /// Index of the last message of a batch; −1 if the entry is not a batch.
    pub batch_index: i32,
    /// Broker timestamp in this region.
    pub broker_ms: u64,
    /// The offset after it, modulo [`OFFSET_BLOCK`].
    end_in_block: u32,
}

impl LastEntry {
    fn new(position: Position, batch_index: i32, broker_ms: u64, end: u64) -> Self {
        Self { position, batch_index, broker_ms, end_in_block: (end % OFFSET_BLOCK) as u32 }
    }
}

/// State derived from the log.
#[derive(Debug)]
pub struct LogState {
    /// Index (0-based) of the next message to become durable.
    pub next_index: u64,
    pub last: Option<LastEntry>,
    pub dedup: Dedup,
    pub(crate) idempotence: LazyBox<Idempotence>,
    pub origins: OriginTracker,
    pub origin_index: OriginIndex,
    /// Each remote region's positions of replicated entries, as it reported them.
    pub remote_indexes: LazyBox<BTreeMap<RegionId, OriginIndex>>,
    /// Only in a replicated topic that Kafka clients may use.
    pub(crate) offsets: Option<Box<OffsetMap>>,
    /// Replicated subscriptions that were deleted here: other regions may still have them.
    pub tombstones: LazyBox<Tombstones>,
    /// When the last entry of each region was stored here; not saved.
    pub received_ms: LazyBox<BTreeMap<RegionId, u64>>,
    pub(crate) late: LazyBox<LateRanges>,
    /// See [`super::TopicLog::undecided`].
    pub(super) undecided: Option<Box<(Position, Position)>>,
    pub(super) placeholders: Option<Box<Placeholders>>,
    observed: Position,
}

#[derive(Serialize, Deserialize)]
struct SavedState {
    format: u8,
    next_index: u64,
    dedup: Dedup,
    #[serde(default, skip_serializing_if = "Idempotence::is_empty")]
    idempotence: Idempotence,
    origins: Vec<u8>,
    /// The origin index in Base64; absent in checkpoints of older versions.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    names: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    elsewhere: BTreeMap<u8, String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    offsets: Option<Box<OffsetMap>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    undecided: Option<Box<(Position, Position)>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    placeholders: Option<Box<Placeholders>>,
    #[serde(default, skip_serializing_if = "LateRanges::is_empty")]
    late: LateRanges,
    #[serde(flatten)]
    ended: Tombstones,
}

pub const FORMAT: u8 = 1;
/// After a power loss, a log with write caching continues at a multiple of this offset.
pub(super) const OFFSET_BLOCK: u64 = 1 << 20;

impl LogState {
    pub(crate) fn new(own: RegionId) -> Self {
        Self {
            next_index: 0,
            last: None,
            dedup: Dedup::default(),
            idempotence: LazyBox::default(),
            origins: OriginTracker::new(),
            origin_index: OriginIndex::new(own),
            remote_indexes: LazyBox::default(),
            offsets: None,
            tombstones: LazyBox::default(),
            received_ms: LazyBox::default(),
            late: LazyBox::default(),
            undecided: None,
            placeholders: None,
            observed: Position::EARLIEST,
        }
    }

    /// Decodes a checkpoint; `None` if it is corrupt or has an unknown format.
    pub(crate) fn restore(own: RegionId, position: Position, bytes: &[u8]) -> Option<Self> {
        let saved: SavedState = serde_json::from_slice(bytes).ok()?;
        if saved.format != FORMAT {
            return None;
        }
        let origins = OriginTracker::decode(&saved.origins).ok()?;
        let origin_index = match saved.names.as_str() {
            "" => OriginIndex::unknown(own, origins.iter().map(|origin| origin.region)),
            text => decode_index(own, text)?,
        };
        let SavedState { next_index, dedup, offsets, undecided, .. } = saved;
        let mut state =
            Self { next_index, dedup, origins, origin_index, offsets, undecided, observed: position, ..Self::new(own) };
        state.placeholders = saved.placeholders;
        for (region, text) in &saved.elsewhere {
            state.remote_indexes.or_default().insert(RegionId(*region), decode_index(RegionId(*region), text)?);
        }
        if !saved.ended.is_empty() {
            *state.tombstones.or_default() = saved.ended;
        }
        if !saved.late.is_empty() {
            *state.late.or_default() = saved.late;
        }
        if !saved.idempotence.is_empty() {
            *state.idempotence.or_default() = saved.idempotence;
        }
        Some(state)
    }

    /// Bytes for a checkpoint at [`LogState::observed`].
    pub(crate) fn save(&self) -> Bytes {
        let mut dedup = self.dedup.clone();
        dedup.forget_unpersisted(); // I2
        let origins = self.origins.encode();
        let names = STANDARD_NO_PAD.encode(self.origin_index.encode());
        let text = |(region, index): (&RegionId, &OriginIndex)| (region.0, STANDARD_NO_PAD.encode(index.encode()));
        let elsewhere = self.remote_indexes.iter().map(text).collect();
        let next_index = self.next_index;
        let ended = self.tombstones.clone();
        let idempotence = self.idempotence.clone();
        let offsets = self.offsets.clone();
        let undecided = self.undecided.clone();
        let mut saved = SavedState {
            format: FORMAT,
            next_index,
            dedup,
            idempotence,
            origins,
            names,
            elsewhere,
            offsets,
            undecided,
            placeholders: self.placeholders.clone(),
            late: self.late.clone(),
            ended,
        };
        // Strings, numbers and byte lists always serialise.
        let mut bytes = serde_json::to_vec(&saved).unwrap_or_default();
        if bytes.len() > CHECKPOINT_BYTES_MAX {
            saved.elsewhere.clear(); // Other regions report it again.
            bytes = serde_json::to_vec(&saved).unwrap_or_default();
        }
        while bytes.len() > CHECKPOINT_BYTES_MAX && !saved.dedup.is_empty() {
            saved.dedup.evict_idle_half(); // A restart will know fewer producers.
            bytes = serde_json::to_vec(&saved).unwrap_or_default();
        }
        Bytes::from(bytes)
    }

    /// Everything up to and including this position is in the state.
    pub(crate) fn observed(&self) -> Position {
        self.observed
    }

    /// Whether there is state that a replay could not rebuild once the log is trimmed.
    pub(crate) fn needs_checkpoint(&self) -> bool {
        let has_producers = !self.dedup.is_empty() || self.has_idempotent_producers();
        has_producers
            || !self.late.is_empty()
            || self.origins.iter().next().is_some()
            || !self.remote_indexes.is_empty()
    }

    pub(crate) fn has_idempotent_producers(&self) -> bool {
        self.idempotence.as_used().is_some_and(|state| !state.is_empty())
    }

    fn observe_idempotent(&mut self, batch: Option<ProducerSequence>, head: &StoredHead, arrival: Arrival) {
        match (batch, arrival) {
            (Some(batch), Arrival::Local(_)) => self.idempotence.or_default().observe(batch, head.index),
            (Some(batch), Arrival::Replicated) => self.idempotence.or_default().observe_replicated(batch, head.index),
            (None, _) => (),
        }
    }

    /// A late message counts as a replicated one: its producer may have continued.
    fn observe_arrival(&mut self, position: Position, head: &StoredHead, late: Option<LateOrigin>) -> Arrival {
        if let Some(late) = late {
            self.late.or_default().insert(late);
        }
        if head.origin.is_some() || late.is_some() { Arrival::Replicated } else { Arrival::Local(position) }
    }

    /// Starts the map of offsets at the end of the log, unless there is one.
    pub(crate) fn track_offsets(&mut self) -> &mut OffsetMap {
        let own = self.origin_index.own_region();
        let origins = &self.origins;
        self.offsets
            .get_or_insert_with(|| Box::new(OffsetMap::new(own, self.next_index, origins.iter().next().is_some())))
    }

    /// The first offset of the gap that a power loss has left, while no entry follows it.
    pub(crate) fn trailing_gap(&self) -> Option<u64> {
        let last = self.last.filter(|last| last.end_in_block > 0 && self.next_index.is_multiple_of(OFFSET_BLOCK))?;
        Some(self.next_index.checked_sub(OFFSET_BLOCK)? + u64::from(last.end_in_block))
    }

    /// Called before the log continues at `offset`. A gap up to the next block is how a standby learns of the primary's power loss.
    pub(super) fn observe_gap(&mut self, offset: u64) {
        if offset > self.next_index
            && offset >= self.next_index.next_multiple_of(OFFSET_BLOCK)
            && let Some(idempotence) = self.idempotence.if_used()
        {
            idempotence.observe_gap();
        }
    }

    /// Called before the entry changes any other state.
    fn observe_offsets(&mut self, head: &StoredHead, origin_offset: Option<u64>) {
        if self.offsets.is_some() || origin_offset.is_some() {
            let own = (self.origin_index.own_region(), Some(head.first_index()));
            let (origin, first) = head.origin.map_or(own, |origin| (origin.region, origin_offset));
            self.track_offsets().observe(head.first_index()..head.index + 1, origin, first, head.broker_timestamp_ms);
        }
    }

    /// Called before the placeholder becomes the last entry.
    fn observe_placeholder(&mut self, position: Position) {
        let batch_index = self.last.map(|last| last.batch_index);
        let new = Placeholders { after: self.observed, batch_index, last: position };
        match self.placeholders.as_deref_mut().filter(|known| known.last == self.observed) {
            Some(known) => known.last = position,
            None => self.placeholders = Some(Box::new(new)),
        }
    }

    /// Notes where a replayed entry was published, before [`Self::observe`]. An exact copy does not, since its positions are the origin's.
    pub(crate) fn observe_origin(&mut self, entry: &Entry, head: &StoredHead) {
        self.observe_offsets(head, head.origin.and_then(|_| origin_offset::of_head(&entry.data.head)));
        if let Some(origin) = head.origin {
            self.origins.observe(origin);
            self.origin_index.observe(origin.position, entry.position);
            self.received_ms.or_default().insert(origin.region, head.broker_timestamp_ms);
        }
    }

    /// Applies a replayed entry. `track`: whether producer names are remembered.
    pub(crate) fn observe(&mut self, entry: &Entry, head: &StoredHead, view: &EntryView, track: Track) {
        assert!(entry.position > self.observed, "LogState I1: {} after {}", entry.position, self.observed);
        self.observe_gap(head.first_index());
        if entry::placeholder::is_placeholder(&entry.data) {
            self.observe_placeholder(entry.position);
        }
        self.skip_to(entry, head, view);
        let arrival = self.observe_arrival(entry.position, head, StoredHead::late_origin_of(&entry.data.head));
        self.observe_idempotent(kafka::sequence_of(head.format, &entry.data.body), head, arrival);
        if track == Track::Nothing || !has_pulsar_sequence(view) {
            return;
        }
        let sequence = match arrival {
            Arrival::Replicated => stored_sequence(view, &entry.data.body),
            Arrival::Local(_) => sequence_as_sent(&entry.data.head, view),
        };
        match arrival {
            Arrival::Replicated => self.dedup.replay_replicated(sequence),
            Arrival::Local(_) => self.dedup.replay(sequence),
        }
        self.dedup.record_arrival(sequence, arrival, head.broker_timestamp_ms);
    }

    /// Applies an entry that this broker just stored; its head and hints are known from the publish.
    pub(crate) fn observe_stored(&mut self, position: Position, stored: &StoredEntry<'_>) {
        assert!(position > self.observed, "LogState I1: {position} after {}", self.observed);
        self.observe_gap(stored.head.first_index());
        self.observe_offsets(&stored.head, stored.origin_offset);
        self.observed = position;
        self.next_index = stored.head.index + 1;
        let broker_ms = stored.head.broker_timestamp_ms;
        self.last = Some(LastEntry::new(position, stored.batch_index, broker_ms, self.next_index));
        if let Some(origin) = stored.head.origin {
            self.origins.persisted(origin);
            self.origin_index.observe(origin.position, position);
            self.received_ms.or_default().insert(origin.region, broker_ms);
        }
        let arrival = self.observe_arrival(position, &stored.head, stored.late.copied());
        self.observe_idempotent(stored.idempotent, &stored.head, arrival);
        if let Some(sequence) = stored.sequence {
            self.dedup.observe(sequence, broker_ms);
            self.dedup.record_arrival(sequence, arrival, broker_ms);
        }
    }

    /// Passes a restored history without reading it, unless a checkpoint has passed it already.
    pub(crate) fn skip_restored(&mut self, restored: &Restored, chain: &Chain) {
        let position = restored.last;
        let RestoredEnd { next_index, batch_index, broker_ms } = restored.end;
        if position >= self.observed {
            self.observed = position;
            self.next_index = next_index;
            // The last entries may be lost.
            let last = if chain.contains(position) { position } else { chain.previous(position) };
            self.last = chain.contains(last).then(|| LastEntry::new(last, batch_index, broker_ms, next_index));
        }
    }

    /// Sets the newest entry without replaying what lies before it.
    pub(crate) fn skip_to(&mut self, entry: &Entry, head: &StoredHead, view: &EntryView) {
        self.observed = entry.position;
        self.next_index = head.index + 1;
        let broker_ms = head.broker_timestamp_ms;
        self.last = Some(LastEntry::new(entry.position, batch_index(view), broker_ms, self.next_index));
    }
}

/// The data that a publish keeps about an entry until it is durable.
#[derive(Clone, Copy, Debug)]
pub struct StoredEntry<'a> {
    pub head: StoredHead,
    pub batch_index: i32,
    /// `Some` if deduplication is on and the sequence id counts in this region.
    pub sequence: Option<Sequence<'a>>,
    pub idempotent: Option<ProducerSequence>,
    pub origin_offset: Option<u64>,
    pub late: Option<&'a LateOrigin>,
    pub txn: Option<TxnId>,
    pub bytes: u64,
    /// An upper bound of its messages' timestamps.
    pub latest_ms: u64,
    pub latency: std::time::Duration,
}

/// Whether deduplication by producer name applies. Kafka's producers have no names, and a placeholder has no producer.
pub(crate) fn has_pulsar_sequence(view: &EntryView) -> bool {
    matches!(view.format, EntryFormat::Pulsar | EntryFormat::Plain)
        && view.marker_type != Some(entry::placeholder::MARKER_TYPE)
}

/// Decodes a saved origin index.
fn decode_index(region: RegionId, text: &str) -> Option<OriginIndex> {
    OriginIndex::decode(region, &STANDARD_NO_PAD.decode(text).ok()?).ok()
}

/// Whether producer names are remembered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Track {
    Producers,
    Nothing,
}

/// Index of the last message of a batch; −1 if the entry is not a batch.
pub fn batch_index(view: &EntryView) -> i32 {
    if view.is_batch { i32::try_from(view.num_messages).unwrap_or(i32::MAX) - 1 } else { -1 }
}

/// The deduplication key that a local entry had at publish time: the send command's values, which the head stores if they differ
/// from the message's own.
fn sequence_as_sent<'a>(head: &'a [u8], view: &'a EntryView) -> Sequence<'a> {
    let own = sequence_of(view);
    let Ok((_, Some(HeadExtension::DedupKey(sent)))) = StoredHead::decode_extended(head) else { return own };
    Sequence { producer: sent.producer, highest: sent.highest_sequence_id, ..own }
}

/// The deduplication key from the message's own metadata.
pub fn sequence_of(view: &EntryView) -> Sequence<'_> {
    let chunk = view.chunk.as_ref();
    let chunk = chunk.map(|chunk| Chunk { uuid: text(&chunk.uuid), id: chunk.id, count: chunk.count });
    let highest = view.sequence_id.max(view.highest_sequence_id.unwrap_or(0));
    Sequence { producer: text(&view.producer_name), highest, published_ms: view.publish_time_ms, chunk }
}

/// Like `sequence_of`, but with the sequence ids of all messages in a batch, as far as they can be decoded.
pub fn stored_sequence<'a>(view: &'a EntryView, body: &Bytes) -> Sequence<'a> {
    Sequence { highest: view.last_sequence_id_in(body), ..sequence_of(view) }
}

/// Names are compared as text; one that is not UTF-8 counts as the empty name.
fn text(bytes: &Bytes) -> &str {
    std::str::from_utf8(bytes).unwrap_or_default()
}
