//! Turns entries into rows of the index. Runs in the pool.
//!
//! **Tests**  `tests/formats.rs`.

use crate::compacted::LiveEntry;
use crate::keys::memtable::Memtable;
use crate::keys::message::{Decoded, Unreadable};
use crate::keys::resolve::KeyRules;
use crate::keys::row::{Domain, EntryInfo, KeyHash, KeyRow, Kind, Origin, Row, Seed, hash};
use crate::keys::stored::Coverage;
use base::{Position, RegionId};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use entry::kafka::{RestoredOrigin, has_origin_offset};
use wire::stored::StoredHead;

/// A job ends early at this cost, in decompressed bytes: a compressed batch can be a thousand times its stored size.
pub(crate) const JOB_COST_MAX: usize = 4 << 20;
/// Decoding and hashing a message takes about as long as decompressing this many bytes.
const MESSAGE_COST: usize = 64;

/// Adds entries to a copy of the memtable.
#[derive(Debug)]
pub(crate) struct Hashing {
    pub seed: Seed,
    pub region: RegionId,
    pub rules: KeyRules,
    pub memtable: Memtable,
    pub coverage: Coverage,
    /// Bytes read or decompressed.
    pub bytes: usize,
}

impl Hashing {
    /// `entries` are all that count up to `last`. The coverage says how far the job got.
    pub(crate) fn run(mut self, entries: &[LiveEntry], last: Position) -> Self {
        let mut rows = Vec::new();
        self.coverage.last = last;
        for entry in entries {
            if self.bytes + rows.len() * MESSAGE_COST >= JOB_COST_MAX {
                self.coverage.last = entry.position.previous();
                break;
            }
            self.add_entry(entry, &mut rows);
        }
        self.memtable.add(rows);
        self
    }

    fn add_entry(&mut self, entry: &LiveEntry, rows: &mut Vec<Row>) {
        let head = StoredHead::decode(&entry.data.head).ok();
        let position = entry.position;
        let region = head.and_then(|head| head.origin).map_or(self.region, |origin| origin.region);
        let origin = Origin { region, tag: 0 };
        let stored = EntryInfo { position, origin, time_ms: head.map_or(0, |head| head.broker_timestamp_ms) };
        self.add_origin(origin);
        self.coverage.messages += u64::from(entry.messages());
        self.bytes += entry.data.len();
        let before = rows.len();
        let Err(cause) = self.add_messages(entry, stored, rows) else { return };
        rows.truncate(before);
        let hash = hash(self.seed, Domain::Position, position.to_string().as_bytes());
        rows.push(KeyRow::message(hash, Kind::Opaque, None, stored).0);
        self.coverage.opaque = Some((self.coverage.opaque.map_or(position, |(first, _)| first), position));
        if cause != Unreadable::Malformed {
            self.coverage.last_sealed = Some(position);
        }
    }

    fn add_origin(&mut self, Origin { region, tag }: Origin) {
        self.coverage.has_tags |= tag != 0;
        let (lowest, highest) = self.coverage.origins.unwrap_or((region, region));
        self.coverage.origins = Some((lowest.min(region), highest.max(region)));
    }

    fn add_messages(
        &mut self,
        entry: &LiveEntry,
        mut stored: EntryInfo,
        rows: &mut Vec<Row>,
    ) -> Result<(), Unreadable> {
        let decoded = Decoded::of(&entry.data, &mut self.bytes)?;
        let metadata = &decoded.metadata;
        let restored = RestoredOrigin::of(&entry.data.body).filter(|_| decoded.is_kafka);
        if let Some(RestoredOrigin { region, age, .. }) = restored {
            // The copy of a late batch competes by its time alone, so it has an origin of its own and no age.
            stored.origin = Origin { region, tag: if age == 0 { 1 << u8::BITS } else { age.into() } };
        } else if let Some(name) = &metadata.replicated_from {
            stored.origin = Origin::named(name, stored.origin.region);
        }
        self.add_origin(stored.origin);
        let published = EntryInfo { time_ms: metadata.publish_time, ..stored };
        let kind = |is_tombstone| if is_tombstone { Kind::Tombstone } else { Kind::Value };
        if metadata.marker_type.is_some() {
            return Ok(());
        }
        let keeps_keyless = self.rules.keeps_keyless && !decoded.is_kafka;
        let is_in_order = self.rules.has_one_writer && decoded.is_kafka && has_origin_offset(&entry.data.head);
        let is_in_order = restored.map_or(is_in_order, |origin| origin.is_in_order);
        if decoded.is_batch() {
            for (message, index) in decoded.batch(&mut self.bytes)?.zip(0..) {
                let message = message?;
                let single = &message.metadata;
                let is_live = !single.compacted_out() && entry.live.as_ref().is_none_or(|live| live.is_unacked(index));
                if let Some(key) = single.partition_key.as_deref().filter(|_| is_live) {
                    let hash = self.hash_key(key, single.partition_key_b64_encoded());
                    let kind = kind(decoded.deletes_key(&message));
                    let row = KeyRow::message(hash, kind, Some(index), published).with_in_order(is_in_order);
                    let row =
                        if decoded.is_kafka && kind == Kind::Tombstone { row.into_kafka_tombstone() } else { row };
                    rows.push(row.0);
                } else if is_live && keeps_keyless {
                    rows.push(KeyRow::message(self.hash_keyless(stored, index), Kind::Value, Some(index), published).0);
                }
            }
            return Ok(());
        }
        let Some(key) = &metadata.partition_key else {
            rows.extend(
                keeps_keyless.then(|| KeyRow::message(self.hash_keyless(stored, 0), Kind::Value, None, published).0),
            );
            return Ok(());
        };
        let key = self.hash_key(key, metadata.partition_key_b64_encoded());
        if decoded.is_chunk() {
            let [message, _] = hash(self.seed, Domain::ChunkedMessage, metadata.uuid().as_bytes());
            let is_last = metadata.chunk_id() == metadata.num_chunks_from_msg() - 1;
            rows.push(KeyRow::chunk(key, message, is_last, stored).0);
            rows.extend(is_last.then(|| KeyRow::message(key, Kind::Chunked, None, published).0));
        } else {
            rows.push(KeyRow::message(key, kind(decoded.is_tombstone()), None, published).0);
        }
        Ok(())
    }

    /// Nothing supersedes a message with this hash.
    fn hash_keyless(&self, entry: EntryInfo, index: u32) -> KeyHash {
        hash(self.seed, Domain::Position, format!("{}:{index}", entry.position).as_bytes())
    }

    fn hash_key(&mut self, key: &str, is_binary: bool) -> KeyHash {
        self.coverage.has_binary_keys |= is_binary;
        let decoded = if is_binary && self.coverage.has_byte_keys { STANDARD.decode(key).ok() } else { None };
        hash(self.seed, Domain::Key, decoded.as_deref().unwrap_or(key.as_bytes()))
    }
}
