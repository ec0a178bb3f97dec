//! What the metadata store and the objects say about offloaded ledgers. All of it is stored as JSON.

use base::{LedgerId, Loss, NamespaceName};
use crypt::KeyParams;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Where a log's new objects go. Ledgers with the same destination may share an object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Destination {
    /// A bucket or container of the node's store, or a directory.
    pub bucket: String,
    /// Ends with a slash.
    pub directory: String,
}

impl Destination {
    /// `PREFIX/REGION/TENANT/NAMESPACE/`, where the prefix may be empty.
    pub fn new(bucket: &str, prefix: &str, region: &str, namespace: &NamespaceName) -> Self {
        let mut destination = Self::of_region(bucket, prefix, region);
        destination.directory.extend(namespace.to_string().split('/').map(|name| escape(name) + "/"));
        destination
    }

    /// `PREFIX/REGION/`.
    pub fn of_region(bucket: &str, prefix: &str, region: &str) -> Self {
        let prefix = prefix.split('/').filter(|segment| !segment.is_empty()).map(str::to_owned);
        Self {
            bucket: bucket.to_owned(),
            directory: prefix.chain([escape(region)]).map(|segment| segment + "/").collect(),
        }
    }
}

/// A name as a key segment that every store and file system accepts. Different names stay different.
fn escape(name: &str) -> String {
    let is_plain = |at: usize, byte: u8| {
        byte.is_ascii_alphanumeric() || b"-_".contains(&byte) || (byte == b'.' && at > 0 && at + 1 < name.len())
    };
    let one = |(at, byte)| if is_plain(at, byte) { char::from(byte).to_string() } else { format!("={byte:02X}") };
    name.bytes().enumerate().map(one).collect()
}

/// Objects that are written and deleted together: one ledger in several parts, or several ledgers in one part.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Upload {
    pub bucket: String,
    /// The destination's directory, followed by an id that is never used again.
    pub name: String,
    pub parts: u32,
}

impl Upload {
    pub fn id(&self) -> &str {
        self.name.rsplit('/').next().unwrap_or_default()
    }

    /// The [`Destination::directory`], which identifies a namespace.
    pub fn directory(&self) -> &str {
        &self.name[..self.name.len() - self.id().len()]
    }

    /// The key of an object; parts count from 0.
    pub fn key(&self, part: usize) -> String {
        format!("{}.{part:04}", self.name)
    }

    /// Whether it is in `.journal/NODE/`, where other uploads have `TENANT/NAMESPACE/`.
    pub fn is_of_journal(&self) -> bool {
        self.name.rsplit('/').nth(2) == Some(".journal")
    }

    /// The key of the object that lists the remaining ledgers of a shared object, after others were deleted. Journals have none.
    pub fn live_key(&self) -> String {
        format!("{}.live", self.name)
    }
}

/// The intent to write an upload's objects; `upload.parts` is an upper bound.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingUpload {
    pub upload: Upload,
    /// Unix milliseconds of the last renewal.
    pub renewed_ms: u64,
}

impl PendingUpload {
    /// No write starts later than this after a renewal.
    pub const RENEW_AFTER: Duration = Duration::from_secs(120);
    /// The I/O layer gives up a write after this time, retries included.
    pub const WRITE_TIMEOUT: Duration = Duration::from_secs(300);
    /// An intent that has not changed for this long is abandoned, and none of its writes can still arrive.
    pub const ABANDONED_AFTER: Duration = Duration::from_secs(900);
}

/// A growing number that a region keeps both in its metadata and in an object. A copy of the metadata falls behind the object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnerStamp {
    pub bucket: String,
    /// Of [`Destination::of_region`].
    pub directory: String,
    /// Distinguishes unrelated regions that have the same name.
    pub id: u64,
    pub value: StampValue,
}

/// Stored as a number. A conflict is above every count, so each copy of the metadata finds itself behind it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "u64", into = "u64")]
pub enum StampValue {
    Count(u64),
    /// Two copies of the metadata have used the object.
    Conflict,
}

impl StampValue {
    const STORED_CONFLICT: u64 = u64::MAX;

    /// A higher value, and no lower than `floor`.
    pub fn raised(self, floor: u64) -> Self {
        match self {
            Self::Count(count) => Self::from(floor.max(count.saturating_add(1))),
            Self::Conflict => Self::Conflict,
        }
    }
}

impl From<u64> for StampValue {
    fn from(stored: u64) -> Self {
        if stored == Self::STORED_CONFLICT { Self::Conflict } else { Self::Count(stored) }
    }
}

impl From<StampValue> for u64 {
    fn from(value: StampValue) -> Self {
        match value {
            StampValue::Count(count) => count,
            StampValue::Conflict => StampValue::STORED_CONFLICT,
        }
    }
}

impl OwnerStamp {
    /// More than the size of the object.
    pub const BYTES_MAX: u64 = 32;

    pub fn key(&self) -> String {
        format!("{}.owner-{}", self.directory, self.id)
    }

    pub fn describe_conflict(&self) -> String {
        format!(
            "offloaded objects are not deleted, because two copies of this region's data directories have used the store: stop all \
             but the one that you keep, and then delete object {} in bucket {}",
            self.key(),
            self.bucket
        )
    }

    /// The value in an object. A damaged one proves no ownership.
    pub fn decode_value(object: &[u8]) -> StampValue {
        serde_json::from_slice(object).unwrap_or(StampValue::Conflict)
    }
}

/// Consecutive entries of one ledger in one object: blocks from `start`, and their index from `index` to `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "[u64; 7]", into = "[u64; 7]")]
pub struct Extent {
    pub first_entry: u64,
    pub entries: u64,
    pub start: u64,
    pub index: u64,
    pub end: u64,
    /// CRC32C of the index, which has those of the blocks.
    pub checksum: u64,
    /// The latest time in the index.
    pub latest_ms: u64,
}

impl Extent {
    /// The entry after its last one.
    pub fn end_entry(&self) -> u64 {
        self.first_entry + self.entries
    }

    pub fn bytes(&self) -> u64 {
        self.end - self.start
    }
}

impl From<[u64; 7]> for Extent {
    fn from([first_entry, entries, start, index, end, checksum, latest_ms]: [u64; 7]) -> Self {
        Self { first_entry, entries, start, index, end, checksum, latest_ms }
    }
}

impl From<Extent> for [u64; 7] {
    fn from(extent: Extent) -> Self {
        [extent.first_entry, extent.entries, extent.start, extent.index, extent.end, extent.checksum, extent.latest_ms]
    }
}

/// Where a ledger is in the store. It does not change once the ledger's local replicas are deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Location {
    /// The id under which the ledger was uploaded.
    pub ledger: LedgerId,
    pub upload: Upload,
    /// One for each part of the upload.
    pub extents: Vec<Extent>,
    /// The objects belong to another region, so this one never deletes them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_borrowed: bool,
}

impl Location {
    /// The location of one extent, with no entries in the other parts.
    pub fn of_extent(ledger: LedgerId, upload: Upload, part: usize, extent: Extent) -> Self {
        let extents = std::iter::repeat_n(Extent::from([0; 7]), part).chain([extent]).collect();
        Self { ledger, upload, extents, is_borrowed: false }
    }

    /// The part that has this entry.
    pub fn part_of(&self, entry: u64) -> Option<usize> {
        let part = self.extents.partition_point(|extent| extent.first_entry <= entry).checked_sub(1)?;
        (entry - self.extents[part].first_entry < self.extents[part].entries).then_some(part)
    }

    /// The first part with an entry whose seek time is at least `time_ms`.
    pub fn part_at_time(&self, time_ms: u64) -> Option<usize> {
        self.extents.iter().position(|extent| extent.latest_ms >= time_ms)
    }
}

/// What an object says about a ledger, so that the log can be rebuilt without its region's metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerDescription {
    /// The metadata key of the log.
    pub log: String,
    pub ledger: LedgerId,
    /// The ledger before it when it was uploaded, so that a gap can be noticed.
    pub previous: Option<LedgerId>,
    /// The position of its first entry, if that is not entry 0 of `ledger`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<base::Position>,
    /// With `first`: the number of entries that `previous` had then. Its object has more if a cut has removed some (ADR 0065).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_entries: Option<u64>,
    pub entries: u64,
    /// Their size as stored, with the tags of encryption.
    pub bytes: u64,
    /// Unix milliseconds.
    pub closed_ms: u64,
    /// The index of its first message.
    pub first_index: Option<u64>,
    /// The broker timestamp of its first message, in Unix milliseconds.
    pub first_ms: Option<u64>,
    /// Set if its entries are ciphertext.
    pub key: Option<KeyParams>,
    /// Its recorded losses. The object has fillers in their place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<Loss>,
    pub topic: TopicDescription,
}

impl LedgerDescription {
    /// The position of its first entry.
    pub fn first_position(&self) -> base::Position {
        self.first.unwrap_or_else(|| base::Position::new(self.ledger, 0))
    }

    /// How many of its entries are at or before a position.
    pub fn entries_up_to(&self, last: base::Position) -> u64 {
        let first = self.first_position();
        match first.ledger.cmp(&last.ledger) {
            std::cmp::Ordering::Less => self.entries,
            std::cmp::Ordering::Equal => {
                last.entry.count().saturating_sub(first.entry.0.cast_unsigned()).min(self.entries)
            }
            std::cmp::Ordering::Greater => 0,
        }
    }

    /// The loss that has this entry.
    pub fn loss_of(&self, entry: u64) -> Option<&Loss> {
        self.lost.iter().find(|loss| loss.entries().contains(&entry))
    }

    /// The last entry that is not lost.
    pub fn last_surviving(&self) -> Option<u64> {
        let mut last = self.entries.checked_sub(1)?;
        while let Some(loss) = self.loss_of(last) {
            last = loss.first_entry.checked_sub(1)?;
        }
        Some(last)
    }
}

/// The part of a description that the log's owner adds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicDescription {
    pub name: String,
    /// Unix milliseconds; differs for a topic that was deleted and created again.
    pub created_ms: u64,
    /// The number of partitions of its partitioned topic, or 0.
    pub partitions: u32,
    /// The first and last entry of each run of the ledger that belongs to aborted transactions.
    pub aborted: Vec<(i64, i64)>,
    /// The topic keeps the latest value of each key, also after the ledger of that value is deleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub compacted: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_cannot_leave_its_directory() {
        assert_eq!(["..", "a.b", "a:b", "a=3Ab"].map(escape), ["=2E=2E", "a.b", "a=3Ab", "a=3D3Ab"]);
        let namespace = NamespaceName::parse("acme/orders").unwrap();
        assert_eq!(Destination::new("b", "/cold//data/", "east", &namespace).directory, "cold/data/east/acme/orders/");
        assert_eq!(Destination::new("b", "", "east", &namespace).directory, "east/acme/orders/");
    }

    #[test]
    fn a_stamp_value_is_stored_as_a_number() {
        for (value, stored) in [(StampValue::Count(7), "7"), (StampValue::Conflict, "18446744073709551615")] {
            assert_eq!(serde_json::to_string(&value).unwrap(), stored);
            assert_eq!(OwnerStamp::decode_value(stored.as_bytes()), value);
        }
        assert_eq!(OwnerStamp::decode_value(b"damaged"), StampValue::Conflict);
    }
}
