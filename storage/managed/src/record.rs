//! The metadata record of a managed ledger: its ledger chain, its cursor ledger and its owner's epoch.
//!
//! **Invariants**
//! - I1  the ledgers strictly ascend in address and position, above everything trimmed.
//! - I2  a record with an encrypted ledger is unreadable to versions without encryption, which would deliver ciphertext as
//!   messages and drop the key parameters on their first write.
//! - I3  a record with pages is unreadable to versions without paging, which would lose the paged ledgers.
//! - I4  a record with a required set is unreadable to versions without attached ledgers, which would lose it. They
//!   drop the other sets, which can be rebuilt.
//! - I5  a record with offload marks is unreadable to versions without tiered storage, which could not read the released ledgers
//!   and would never delete the objects.
//! - I6  a record with losses is unreadable to versions without them, which would forget them and reuse offsets.
//! - I7  a record whose positions differ from its addresses is unreadable to versions that take the two for the same.

pub(crate) mod addresses;
pub(crate) mod attached;
pub(crate) mod cut;
pub(crate) mod losses;
pub(crate) mod offloaded;
pub(crate) mod pages;
pub(crate) mod restored;

use crate::context::encode_json;
use crate::record::addresses::Addresses;
use crate::record::attached::{Attached, AttachedLedger, AttachedSet, SetName};
use crate::record::losses::Losses;
use crate::record::offloaded::{Marks, Offloaded};
use crate::record::pages::Pages;
use crate::record::restored::Restored;
use base::{Epoch, LedgerId, NodeId, Position};
use bytes::Bytes;
use crypt::{KeyParams, TAG_BYTES};
use meta_api::{Compare, Write};
use serde::{Deserialize, Serialize, Serializer};
use std::num::NonZeroU64;
use wire::stored::StoredHead;

/// A longer list is stored as [`Rows`].
const NAMED_LEDGERS_MAX: usize = 8;
/// In such a list, a smaller ledger's start has no time: a search reads it quickly anyway.
const TIMED_ENTRIES_MIN: u64 = 1_000;
/// Stands for an unknown time. Unlike 0, it keeps an `Option<LedgerStart>` small.
const NO_TIME: NonZeroU64 = NonZeroU64::MIN;

/// One stored ledger of the chain. The order of its fields is part of the stored form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerRecord {
    /// Its address on the bookies and in the object store.
    pub id: LedgerId,
    /// Entries and their bytes; 0 while the ledger is written.
    pub entries: u64,
    pub bytes: u64,
    /// Unix milliseconds; `None` while the ledger is written: the next owner recovers it before anything else.
    pub closed_ms: Option<u64>,
    /// Every node that stores part of it, so that its replicas can be deleted; while it is written, only its journal.
    pub bookies: Box<[NodeId]>,
    /// The parameters of its encryption key; set at creation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyParams>,
    /// Its first message; set at creation. Older versions drop it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<LedgerStart>,
    /// The position of its first entry, if that is not entry 0 of `id`; set at creation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<Box<Position>>,
}

/// The first message of a ledger: its index and its broker timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerStart(u64, NonZeroU64);

impl LedgerStart {
    pub(crate) fn of(head: StoredHead) -> Self {
        Self(head.first_index(), NonZeroU64::new(head.broker_timestamp_ms).unwrap_or(NO_TIME))
    }

    pub fn index(self) -> u64 {
        self.0
    }

    /// Unix milliseconds.
    pub fn time_ms(self) -> Option<u64> {
        (self.1 != NO_TIME).then_some(self.1.get())
    }
}

impl LedgerRecord {
    /// Whether it was written with the storage class `object`.
    pub fn is_in_journal(&self) -> bool {
        self.bookies.iter().any(|node| node.is_journal())
    }

    /// The size of its entries before encryption added the tags.
    pub fn plain_bytes(&self) -> u64 {
        self.bytes.saturating_sub(self.key.map_or(0, |_| self.entries * TAG_BYTES as u64))
    }
}

/// Ledgers as arrays without field names, in half the space. The derived `Deserialize` of every version reads them, but
/// rejects a longer array, so a row has no [`LedgerRecord::start`] or [`LedgerRecord::first`].
pub(crate) struct Rows<'a>(pub(crate) &'a [LedgerRecord]);

impl Serialize for Rows<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        #[serde(untagged)]
        enum Row<'a> {
            Plain(LedgerId, u64, u64, Option<u64>, &'a [NodeId]),
            Encrypted(LedgerId, u64, u64, Option<u64>, &'a [NodeId], KeyParams),
        }
        serializer.collect_seq(self.0.iter().map(
            |LedgerRecord { id, entries, bytes, closed_ms, bookies, key, .. }| match key {
                None => Row::Plain(*id, *entries, *bytes, *closed_ms, bookies),
                Some(key) => Row::Encrypted(*id, *entries, *bytes, *closed_ms, bookies, *key),
            },
        ))
    }
}

fn serialize_ledgers<S: Serializer>(ledgers: &[LedgerRecord], serializer: S) -> Result<S::Ok, S::Error> {
    if is_stored_as_rows(ledgers) { Rows(ledgers).serialize(serializer) } else { ledgers.serialize(serializer) }
}

fn is_stored_as_rows(ledgers: &[LedgerRecord]) -> bool {
    ledgers.len() > NAMED_LEDGERS_MAX && ledgers.iter().all(|ledger| ledger.first.is_none())
}

/// The value stored under the managed ledger's key. Changed only by compare-and-put.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagedRecord {
    /// Incremented by every open; a higher epoch fences the owner of a lower one.
    pub epoch: Epoch,
    /// Incremented by every write of one owner; together with the epoch it identifies a write.
    pub serial: u64,
    /// The chain, or with pages its newest part, which is never empty.
    #[serde(serialize_with = "serialize_ledgers")]
    pub ledgers: Vec<LedgerRecord>,
    /// The older part of a long chain.
    #[serde(skip)]
    pub(crate) pages: Option<Box<Pages>>,
    /// The ledger from which the cursors are rebuilt.
    pub cursor_ledger: Option<LedgerId>,
    /// A cursor ledger that is being filled with a snapshot; the next owner deletes it.
    pub cursor_ledger_next: Option<LedgerId>,
    /// The last entry ever trimmed, so that positions never restart.
    pub trimmed: Position,
    /// The last entry of any ledger that was freed in the middle of the chain. Older versions drop it.
    #[serde(default = "earliest", skip_serializing_if = "is_earliest")]
    pub freed: Position,
    /// The next message index at the last trim, so that indexes never restart; 0 if unknown. Older versions drop it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub next_index: u64,
    /// Whether every owner so far has metered the log; versions without metering drop this field.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub metered: bool,
    /// Whether every owner so far has opened the log with `CheckpointRule::Unused`. Older versions drop it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stateless: bool,
    /// A power loss may have taken confirmed entries from the end of the last closed ledger.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub truncated: bool,
    /// The ledgers beside the chain; never empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) attached: Option<Box<Attached>>,
    /// `None` while no ledger of the chain is offloaded or about to be.
    #[serde(default, rename = "offloaded", skip_serializing_if = "Option::is_none")]
    pub(crate) marks: Option<Box<Marks>>,
    /// Set if the log began with another region's offloaded ledgers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) restored: Option<Box<Restored>>,
    /// Never empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) losses: Option<Box<Losses>>,
    /// `None` while every position has been its entry's address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) addresses: Option<Box<Addresses>>,
}

fn earliest() -> Position {
    Position::EARLIEST
}

fn is_earliest(position: &Position) -> bool {
    *position == Position::EARLIEST
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// The starts of ledgers that are stored as [`Rows`], in the same order. Its field follows those of the stored record.
#[derive(Serialize, Deserialize)]
struct Starts {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    starts: Vec<Option<PackedStart>>,
}

/// A start in about two bytes, because a region stores millions. The index is the wrapping distance from the previous start plus
/// that ledger's entries: 0 without batches.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum PackedStart {
    Index(u64),
    Timed(u64, NonZeroU64),
}

impl Starts {
    fn pack(ledgers: &[LedgerRecord]) -> Self {
        let mut expected = 0;
        let pack = |ledger: &LedgerRecord| {
            let LedgerStart(index, time_ms) = ledger.start?;
            let distance = index.wrapping_sub(std::mem::replace(&mut expected, index.wrapping_add(ledger.entries)));
            let is_small = ledger.closed_ms.is_some() && ledger.entries < TIMED_ENTRIES_MIN;
            Some(if is_small { PackedStart::Index(distance) } else { PackedStart::Timed(distance, time_ms) })
        };
        let is_needed = is_stored_as_rows(ledgers) && ledgers.iter().any(|ledger| ledger.start.is_some());
        Self { starts: if is_needed { ledgers.iter().map(pack).collect() } else { Vec::new() } }
    }

    fn unpack(self, ledgers: &mut [LedgerRecord]) {
        let mut expected = 0_u64;
        for (ledger, packed) in ledgers.iter_mut().zip(self.starts) {
            let (distance, time_ms) = match packed {
                None => continue,
                Some(PackedStart::Index(distance)) => (distance, NO_TIME),
                Some(PackedStart::Timed(distance, time_ms)) => (distance, time_ms),
            };
            let index = expected.wrapping_add(distance);
            ledger.start = Some(LedgerStart(index, time_ms));
            expected = index.wrapping_add(ledger.entries);
        }
    }
}

#[derive(Serialize)]
struct WithStarts<R> {
    #[serde(flatten)]
    record: R,
    #[serde(flatten)]
    starts: Starts,
}

/// The stored form of a record with an encrypted ledger (I2). Older versions expect a numeric epoch and quote this text in their
/// error.
#[derive(Serialize, Deserialize)]
struct Encrypted<R> {
    #[serde(skip_deserializing)]
    epoch: &'static str,
    encrypted: R,
}

const ENCRYPTED_NOTICE: &str = "not damaged but encrypted (data format 3): run a newer Meridian";

/// How a record with pages is stored (I3). Older versions fail on the epoch, as above.
#[derive(Serialize, Deserialize)]
struct Paged<P, R> {
    pages: P,
    #[serde(skip_deserializing)]
    epoch: &'static str,
    record: R,
}

const PAGED_NOTICE: &str = "not damaged but a paged ledger list: run a newer Meridian";

/// How a record with a required set (I4) or offload marks (I5) is stored. Older versions fail on the epoch, as above.
#[derive(Serialize, Deserialize)]
struct Required<P, R> {
    format: u32,
    #[serde(skip_deserializing)]
    epoch: &'static str,
    pages: Option<P>,
    record: R,
}

const REQUIRED_NOTICE: &str = "not damaged but compacted or rescheduled (data format 6): run a newer Meridian";
const OFFLOADED_NOTICE: &str = "not damaged but offloaded (data format 7): run a newer Meridian";

/// How a record with losses (I6) or addresses (I7) is stored. Older versions would read [`Required`] with any format, so its first
/// field differs.
#[derive(Serialize, Deserialize)]
struct WithFormat<P, R> {
    required_format: u32,
    #[serde(skip_deserializing)]
    epoch: &'static str,
    pages: Option<P>,
    record: R,
}

const LOSSES_NOTICE: &str = "not damaged but recovered from a loss (data format 20): run a newer Meridian";
const ADDRESSES_NOTICE: &str = "not damaged but copied between regions (data format 21): run a newer Meridian";
/// The newest format of a record that this version reads.
const FORMAT_NEWEST: u32 = 21;

/// The conditions and write that create a managed ledger within a larger transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateTxn {
    /// First that the key is absent, then the owner's guard if there is one.
    pub compare: Vec<Compare>,
    pub write: Write,
}

/// A record that breaks an invariant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RecordError {
    #[error("{0}")]
    Json(String),
    #[error("ledger {0} is not above the previous ledger or the trimmed position")]
    Order(LedgerId),
    #[error("it has data format {0}: run a newer Meridian")]
    Format(u32),
}

impl ManagedRecord {
    /// The record of a managed ledger that was never opened.
    pub(crate) fn empty() -> Self {
        Self {
            epoch: Epoch(0),
            serial: 0,
            ledgers: Vec::new(),
            pages: None,
            cursor_ledger: None,
            cursor_ledger_next: None,
            trimmed: Position::EARLIEST,
            freed: Position::EARLIEST,
            next_index: 0,
            metered: true,
            stateless: false,
            truncated: false,
            attached: None,
            marks: None,
            restored: None,
            losses: None,
            addresses: None,
        }
    }

    /// The record of a new managed ledger, opened by its first owner.
    pub(crate) fn created() -> Self {
        Self { epoch: Epoch(1), ..Self::empty() }
    }

    pub(crate) fn encode(&self) -> Bytes {
        let starts = Starts::pack(&self.ledgers);
        if self.addresses.is_some() || self.attached(SetName::Tail).is_some() {
            let pages = self.pages.as_ref();
            let record = WithFormat { required_format: 21, epoch: ADDRESSES_NOTICE, pages, record: self }; // I7
            return encode_json(&WithStarts { record, starts });
        }
        if self.losses.is_some() {
            let pages = self.pages.as_ref();
            let record = WithFormat { required_format: 20, epoch: LOSSES_NOTICE, pages, record: self }; // I6
            return encode_json(&WithStarts { record, starts });
        }
        if self.marks.is_some() {
            let record = Required { format: 7, epoch: OFFLOADED_NOTICE, pages: self.pages.as_ref(), record: self }; // I5
            return encode_json(&WithStarts { record, starts });
        }
        if self.attached.as_ref().is_some_and(|attached| attached.sets.keys().any(|set| set.is_required())) {
            let record = Required { format: 6, epoch: REQUIRED_NOTICE, pages: self.pages.as_ref(), record: self }; // I4
            return encode_json(&WithStarts { record, starts });
        }
        if let Some(pages) = &self.pages {
            let record = Paged { pages, epoch: PAGED_NOTICE, record: self }; // I3
            return encode_json(&WithStarts { record, starts });
        }
        if self.ledgers.iter().any(|ledger| ledger.key.is_some()) {
            let record = Encrypted { epoch: ENCRYPTED_NOTICE, encrypted: self }; // I2
            return encode_json(&WithStarts { record, starts });
        }
        encode_json(&WithStarts { record: self, starts })
    }

    /// Decodes a stored record without loading its pages; `None` if it is corrupt.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        Self::decode(bytes).ok()
    }

    /// Decodes and checks a record.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let record = if bytes.starts_with(br#"{"pages":"#) {
            serde_json::from_slice(bytes)
                .map(|stored: Paged<_, Self>| Self { pages: Some(stored.pages), ..stored.record })
        } else if bytes.starts_with(br#"{"format":"#) {
            serde_json::from_slice(bytes).map(|stored: Required<_, Self>| Self { pages: stored.pages, ..stored.record })
        } else if bytes.starts_with(br#"{"required_format":"#) {
            match serde_json::from_slice::<WithFormat<_, Self>>(bytes) {
                Ok(stored) if stored.required_format > FORMAT_NEWEST => {
                    return Err(RecordError::Format(stored.required_format));
                }
                stored => stored.map(|stored| Self { pages: stored.pages, ..stored.record }),
            }
        } else if bytes.starts_with(br#"{"epoch":""#) {
            serde_json::from_slice(bytes).map(|stored: Encrypted<Self>| stored.encrypted)
        } else {
            serde_json::from_slice(bytes)
        };
        let mut record = record.map_err(|error| RecordError::Json(error.to_string()))?;
        if is_stored_as_rows(&record.ledgers) {
            let starts = serde_json::from_slice::<Starts>(bytes);
            starts.map_err(|error| RecordError::Json(error.to_string()))?.unpack(&mut record.ledgers);
        }
        let mut address_before = record.trimmed_address();
        let mut position_before = record.trimmed;
        for ledger in &record.ledgers {
            if ledger.id <= address_before || ledger.first_position() <= position_before {
                // I1
                return Err(RecordError::Order(ledger.id));
            }
            address_before = ledger.id;
            position_before = ledger.last_position();
        }
        Ok(record)
    }

    /// Whether a stored record has this ledger in its chain or attached, not counting its pages.
    pub fn lists(stored: &[u8], ledger: LedgerId) -> bool {
        Self::decode(stored).is_ok_and(|record| {
            record.ledgers.iter().any(|known| known.id == ledger)
                || record.attached_replicas().any(|(id, _)| id == ledger)
        })
    }

    /// A committed set of attached ledgers.
    pub fn attached(&self, set: SetName) -> Option<&AttachedSet> {
        self.attached.as_ref()?.sets.get(&set)
    }

    /// The ledgers of all committed sets.
    pub fn attached_ledgers(&self) -> impl Iterator<Item = &AttachedLedger> {
        self.attached.iter().flat_map(|attached| attached.sets.values()).flat_map(|set| &set.ledgers)
    }

    /// The size of all committed sets before encryption.
    pub fn attached_bytes(&self) -> u64 {
        self.attached_ledgers().map(|ledger| ledger.bytes).sum()
    }

    /// Every attached ledger, committed or not, with its bookies.
    pub(crate) fn attached_replicas(&self) -> impl Iterator<Item = (LedgerId, &[NodeId])> {
        self.attached.iter().flat_map(|attached| attached.replicas())
    }

    /// Removes these sets, and adds the deletions of the ledgers that no other set has. Bookies find them unlisted.
    pub(crate) fn drop_attached(&mut self, sets: &[SetName], writes: &mut Vec<Write>) {
        let before: Vec<LedgerId> = self.attached_ledgers().map(|ledger| ledger.id).collect();
        self.attached.iter_mut().for_each(|attached| attached.sets.retain(|name, _| !sets.contains(name)));
        self.attached.take_if(|attached| attached.is_empty());
        let dropped = before.into_iter().filter(|id| self.attached_ledgers().all(|kept| kept.id != *id));
        writes.extend(dropped.map(|ledger| Write::Delete { key: ledger.key() }));
    }

    /// How much of the chain is in the object store; the pages need not be loaded.
    pub fn offloaded(&self) -> Offloaded {
        self.marks.as_ref().map(|marks| marks.offloaded).unwrap_or_default()
    }

    /// A stored ledger, with the bookies that still store it.
    pub(crate) fn replicas(&self, ledger: &LedgerRecord) -> (LedgerId, Vec<NodeId>) {
        (ledger.id, if ledger.id <= self.offloaded().released { Vec::new() } else { ledger.bookies.to_vec() })
    }

    /// Adds the writes with which these stored ledgers leave the chain.
    pub(crate) fn delete_ledgers(&mut self, ledgers: &[LedgerId], writes: &mut Vec<Write>) {
        let mut offloaded = self.offloaded();
        ledgers.iter().filter_map(|ledger| self.ledger(*ledger)).for_each(|ledger| offloaded.remove(ledger, writes));
        self.marks.iter_mut().for_each(|marks| marks.offloaded = offloaded);
        if let Some(mut restored) = self.restored.take() {
            for row in ledgers.iter().filter_map(|ledger| self.ledger(*ledger)) {
                restored.forget_aborted(row);
            }
            self.restored = Some(restored);
        }
    }

    /// Drops marks that cover no ledger, so that older versions can read the record again.
    pub(crate) fn drop_unused_marks(&mut self) {
        let Offloaded { requested, intended, .. } = self.offloaded();
        // A takeover is written before the pages are loaded. Older versions may not read a paged record anyway.
        if self.pages.is_none() && self.ledgers.first().is_none_or(|oldest| oldest.id > requested.max(intended)) {
            self.marks = None;
        }
    }

    /// The stored ledger with this address.
    pub(crate) fn ledger(&self, ledger: LedgerId) -> Option<&LedgerRecord> {
        match self.ledgers.binary_search_by_key(&ledger, |known| known.id) {
            Ok(index) => Some(&self.ledgers[index]),
            Err(_) => self.pages.as_ref()?.get(ledger),
        }
    }

    /// The whole chain, oldest first.
    pub(crate) fn all_ledgers(&self) -> impl Iterator<Item = &LedgerRecord> {
        self.pages.iter().flat_map(|pages| pages.iter()).chain(&self.ledgers)
    }

    pub(crate) fn ledger_count(&self) -> u64 {
        self.pages.as_ref().map_or(0, |pages| pages.ledgers) + self.ledgers.len() as u64
    }

    /// [`LedgerRecord::plain_bytes`] of the whole chain; the pages need not be loaded.
    pub fn plain_bytes(&self) -> u64 {
        let paged = self.pages.as_ref().map_or(0, |pages| pages.plain_bytes());
        paged + self.ledgers.iter().map(LedgerRecord::plain_bytes).sum::<u64>()
    }

    /// Whether both are the same write of the same owner.
    pub(crate) fn is_same_write(&self, other: &Self) -> bool {
        (self.epoch, self.serial) == (other.epoch, other.serial)
    }
}
