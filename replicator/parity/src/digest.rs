//! Short proofs of what a log holds: one hash for each block of origin positions.
//!
//! **Invariants**
//! - I1  a block's hash covers the origin position and the body of each of its entries, in the order of the log. The head is the
//!   region's own and left out.
//! - I2  an entry that its producer meant for some regions only counts when all that are compared should have it, so that each of
//!   them decides alike.
//! - I3  what is open when a piece ends goes on in the next one: pieces of any size make the same blocks.

use base::{EntryData, Position, RegionId, RegionName};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::fmt;
use wire::payload::PayloadHints;
use wire::stored::{Origin, StoredHead};

/// Origin positions of one block: a ledger of 50,000 entries has some fifty.
pub const BLOCK_ENTRIES: u32 = 1024;

/// A SHA-256; 64 hexadecimal digits for people and programs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hash([u8; 32]);

impl Hash {
    /// The hash of what came before and one thing more.
    pub(crate) fn chain(self, parts: &[&[u8]]) -> Self {
        let mut sha = Sha256::new_with_prefix(self.0);
        parts.iter().for_each(|part| sha.update(part));
        Self(sha.finalize().into())
    }

    /// The hash of what came before and a whole block.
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
    /// Where the origin stored the first and the last of its entries that are here.
    pub first: Position,
    pub last: Position,
    pub entries: u64,
    pub messages: u64,
    pub hash: Hash,
    /// Where this log has the first one.
    pub at: Position,
}

/// Which block an origin position belongs to: its ledger, and which of the ledger's blocks.
pub(crate) type BlockKey = (u64, u64);

pub(crate) fn key(position: Position, block_entries: u32) -> BlockKey {
    let entry = u64::try_from(position.entry.0).unwrap_or(0);
    (position.ledger.0, entry / u64::from(block_entries.max(1)))
}

/// What a region is asked about one topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DigestRequest {
    /// The regions that are compared.
    pub among: Vec<RegionName>,
    /// Where to begin in this region's log; at its beginning when it is left out.
    #[serde(default)]
    pub from: Option<Position>,
    /// The blocks that the piece before left open.
    #[serde(default)]
    pub open: Vec<Block>,
    /// 1 tells of every entry by itself.
    #[serde(default = "block_entries")]
    pub block_entries: u32,
    /// Entries of this origin alone.
    #[serde(default)]
    pub only: Option<RegionId>,
}

fn block_entries() -> u32 {
    BLOCK_ENTRIES
}

/// What a region answers: the proofs of a piece of its log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DigestPage {
    /// The numbers of the regions that are compared.
    pub numbers: BTreeMap<RegionName, RegionId>,
    pub region: RegionId,
    /// Blocks that nothing more of this log belongs to.
    pub blocks: Vec<Block>,
    /// Blocks that may go on.
    pub open: Vec<Block>,
    /// Where the next piece begins.
    pub next: Option<Position>,
    /// Nothing followed when this was answered.
    pub is_end: bool,
    /// The last entry of the log at that moment.
    pub end: Option<Position>,
    /// The last entry of this log that retention has removed.
    pub trimmed: Option<Position>,
    /// Entries of this piece that were meant for some regions only.
    pub left_out: u64,
    /// How long the region wants to be left in peace, milliseconds.
    pub rest_ms: u64,
}

/// What decides how an entry counts.
#[derive(Clone, Debug)]
pub struct DigestRules {
    /// The region whose log it is.
    pub own: RegionId,
    pub among: BTreeMap<RegionName, RegionId>,
    pub block_entries: u32,
    pub only: Option<RegionId>,
}

impl DigestRules {
    /// The origin of an entry that counts: I2.
    fn counted_origin(&self, position: Position, head: &StoredHead, data: &EntryData) -> Option<Origin> {
        let origin = head.origin.unwrap_or(Origin { region: self.own, position });
        // An entry whose producer said nothing that can be read is for all.
        let chosen = PayloadHints::scan(&data.body).map(|hints| hints.replicate_to).unwrap_or_default();
        let mut others = self.among.iter().filter(|(_, number)| **number != origin.region);
        let for_all = chosen.is_empty() || others.all(|(name, _)| chosen.iter().any(|one| one == name.as_str()));
        for_all.then_some(origin)
    }
}

/// Makes the proofs of one piece of a log.
#[derive(Debug, Default)]
pub struct Digest {
    open: BTreeMap<RegionId, Block>,
    blocks: Vec<Block>,
    excluded: u64,
}

impl Digest {
    /// Goes on where another piece ended (I3).
    pub fn resume(open: Vec<Block>) -> Self {
        Self { open: open.into_iter().map(|block| (block.origin, block)).collect(), ..Self::default() }
    }

    /// Takes in the next entry of the log.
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
        let (ledger, entry) = (origin_position.ledger.0.to_be_bytes(), origin_position.entry.0.to_be_bytes());
        let hash = block.hash.chain(&[&ledger, &entry, &data.body]); // I1
        let (entries, messages) = (block.entries + 1, block.messages + u64::from(head.messages));
        self.open.insert(origin.region, Block { last: origin_position, entries, messages, hash, ..block });
    }

    /// Puts what was made into an answer.
    pub fn finish(self, page: &mut DigestPage) {
        page.blocks = self.blocks;
        page.open = self.open.into_values().collect();
        page.left_out = self.excluded;
    }
}
