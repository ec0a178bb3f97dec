//! Log digests: one hash for each block of origin positions.
//!
//! **Invariants**
//! - I1  a block's hash covers the origin position and the body of each of its entries, in log order. The head is
//!   region-specific and left out.
//! - I2  an entry that its producer restricted to some regions counts only if all compared regions should have it, so
//!   that each of them decides alike.
//! - I3  blocks that are open at the end of a page continue in the next: pages of any size produce the same blocks.

use base::{EntryData, Position, RegionId, RegionName};
use entry::EntryView;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::fmt;
use wire::stored::{Origin, StoredHead};

/// Origin positions per block: a ledger of 50,000 entries has about fifty blocks.
pub const BLOCK_ENTRIES: u32 = 1024;

/// A SHA-256 hash, displayed and serialized as 64 hexadecimal digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hash([u8; 32]);

impl Hash {
    /// Extends the hash chain by these bytes.
    pub(crate) fn chain(self, parts: &[&[u8]]) -> Self {
        let mut sha = Sha256::new_with_prefix(self.0);
        parts.iter().for_each(|part| sha.update(part));
        Self(sha.finalize().into())
    }

    /// Extends the hash chain by a block's hash.
    pub(crate) fn chain_hash(self, other: Self) -> Self {
        self.chain(&[&other.0])
    }
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        crate::hex::write(&self.0, f)
    }
}

impl Serialize for Hash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Hash {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let bytes = crate::hex::read(&text).and_then(|bytes| bytes.try_into().ok());
        bytes.map(Self).ok_or_else(|| serde::de::Error::custom("a hash has 64 hexadecimal digits"))
    }
}

/// What a log holds of one block of one origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Block {
    pub origin: RegionId,
    /// Origin positions of the block's first and last entry in this log.
    pub first: Position,
    pub last: Position,
    pub entries: u64,
    pub messages: u64,
    pub hash: Hash,
    /// Local position of the first entry.
    pub at: Position,
}

/// Which block an origin position belongs to: its ledger, and which of the ledger's blocks.
pub(crate) type BlockKey = (u64, u64);

pub(crate) fn key(position: Position, block_entries: u32) -> BlockKey {
    let entry = u64::try_from(position.entry.0).unwrap_or(0);
    (position.ledger.0, entry / u64::from(block_entries.max(1)))
}

/// A request for one page of a topic's digest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DigestRequest {
    /// The regions that are compared.
    pub among: Vec<RegionName>,
    /// Where to begin in this region's log; at its beginning when it is left out.
    #[serde(default)]
    pub from: Option<Position>,
    /// The blocks that the previous page left open.
    #[serde(default)]
    pub open: Vec<Block>,
    /// 1 returns a hash for every entry.
    #[serde(default = "block_entries")]
    pub block_entries: u32,
    /// Entries of this origin alone.
    #[serde(default)]
    pub only: Option<RegionId>,
}

fn block_entries() -> u32 {
    BLOCK_ENTRIES
}

/// The response: the digests of one page of a region's log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DigestPage {
    /// The numbers of the regions that are compared.
    pub numbers: BTreeMap<RegionName, RegionId>,
    pub region: RegionId,
    /// Complete blocks.
    pub blocks: Vec<Block>,
    /// Blocks that may continue in the next page.
    pub open: Vec<Block>,
    /// Where the next page begins.
    pub next: Option<Position>,
    /// The page reached the end of the log.
    pub is_end: bool,
    /// The last entry of the log at that moment.
    pub end: Option<Position>,
    /// The last entry of this log that retention has removed.
    pub trimmed: Option<Position>,
    /// The messages of its compacted log, which have no digests.
    #[serde(default)]
    pub compacted: u64,
    /// The compared regions that have not received some of those messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lacking_compacted: Vec<RegionName>,
    /// Entries of this page that were restricted to some regions.
    pub left_out: u64,
    /// The delay that the region asks for before the next request, milliseconds.
    pub rest_ms: u64,
}

/// Parameters that decide which entries are hashed, and into which blocks.
#[derive(Clone, Debug)]
pub struct DigestRules {
    /// The region whose log it is.
    pub own: RegionId,
    pub among: BTreeMap<RegionName, RegionId>,
    pub block_entries: u32,
    pub only: Option<RegionId>,
    /// The primary, if the logs are exact copies. It counts as the origin of every entry.
    pub copied_from: Option<RegionId>,
    /// The logs were exact copies up to here. The region in each of those positions counts as its entry's origin.
    pub common_end: Position,
}

impl DigestRules {
    /// The origin of an entry that counts: I2.
    fn counted_origin(&self, position: Position, head: &StoredHead, data: &EntryData) -> Option<Origin> {
        if let Some(region) = self.copied_from {
            return Some(Origin { region, position });
        }
        let origin = match head.origin {
            _ if position <= self.common_end => Origin { region: position.ledger.region(), position },
            origin => origin.unwrap_or(Origin { region: self.own, position }),
        };
        // An entry with unreadable metadata counts as replicated to all regions.
        let chosen = EntryView::of(data).map(|hints| hints.replicate_to).unwrap_or_default();
        let mut others = self.among.iter().filter(|(_, number)| **number != origin.region);
        let for_all = chosen.is_empty() || others.all(|(name, _)| chosen.iter().any(|one| one == name.as_str()));
        for_all.then_some(origin)
    }
}

/// Computes the digests of one page of a log.
#[derive(Debug, Default)]
pub struct Digest {
    open: BTreeMap<RegionId, Block>,
    blocks: Vec<Block>,
    excluded: u64,
}

impl Digest {
    /// Continues after the previous page (I3).
    pub fn resume(open: Vec<Block>) -> Self {
        Self { open: open.into_iter().map(|block| (block.origin, block)).collect(), ..Self::default() }
    }

    /// Adds the next entry of the log.
    pub fn add_entry(&mut self, position: Position, data: &EntryData, rules: &DigestRules) {
        let Ok(head) = StoredHead::decode(&data.head) else {
            self.excluded += 1; // Links do not forward it either.
            return;
        };
        let Some(origin) = rules.counted_origin(position, &head, data) else {
            self.excluded += 1;
            return;
        };
        if rules.only.is_some_and(|only| only != origin.region) {
            return;
        }
        let origin_position = origin.position;
        let same = |block: &Block| key(block.last, rules.block_entries) == key(origin_position, rules.block_entries);
        let before = self.open.remove(&origin.region);
        let block = match before {
            Some(block) if same(&block) => block,
            other => {
                self.blocks.extend(other);
                let hash = Hash::default();
                Block {
                    origin: origin.region,
                    first: origin_position,
                    last: origin_position,
                    entries: 0,
                    messages: 0,
                    hash,
                    at: position,
                }
            }
        };
        let ledger = origin_position.ledger.0.to_be_bytes();
        let entry = origin_position.entry.0.to_be_bytes();
        let hash = block.hash.chain(&[&ledger, &entry, &data.body]); // I1
        let entries = block.entries + 1;
        let messages = block.messages + u64::from(head.messages);
        self.open.insert(origin.region, Block { last: origin_position, entries, messages, hash, ..block });
    }

    /// Moves the blocks into the response.
    pub fn finish(self, page: &mut DigestPage) {
        page.blocks = self.blocks;
        page.open = self.open.into_values().collect();
        page.left_out = self.excluded;
    }
}
