//! The metadata record of one managed ledger: its chain of ledgers, its cursor ledger, the epoch of its owner.
//!
//! **Invariants**
//! - I1  ledger ids in the chain strictly ascend, above everything trimmed.
//! - I2  a record with an encrypted ledger is stored so that a program that knows no encryption cannot read it: that would take
//!   ciphertext for messages, and drop the marks with its first write.
//! - I3  a record with pages is stored so that a version that knows no pages cannot read it: that would lose the paged ledgers.

use crate::context::encode_json;
use crate::pages::Pages;
use base::{Epoch, LedgerId, NodeId, Position};
use bytes::Bytes;
use crypt::{KeyParams, TAG_BYTES};
use meta_api::{Compare, Write};
use serde::{Deserialize, Serialize, Serializer};

/// A longer list is stored as [`Rows`].
const NAMED_LEDGERS_MAX: usize = 8;

/// One ledger of the chain as the metadata knows it. The order of its fields is part of the stored form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerRecord {
    pub id: LedgerId,
    /// Entries and their bytes; 0 while the ledger is written.
    pub entries: u64,
    pub bytes: u64,
    /// Unix milliseconds; `None` while the ledger is written: the next owner recovers it before anything else.
    pub closed_ms: Option<u64>,
    /// Every node that holds a part of it, so that its copies can be deleted; empty while the ledger is written.
    pub bookies: Vec<NodeId>,
    /// What its entries are encrypted under; given when it begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyParams>,
}

impl LedgerRecord {
    /// Its entries' bytes as they were added, before encryption made them longer.
    pub fn plain_bytes(&self) -> u64 {
        self.bytes.saturating_sub(self.key.map_or(0, |_| self.entries * TAG_BYTES as u64))
    }
}

/// Ledgers as arrays without field names, in half the space. The derived `Deserialize` of every version reads them.
pub(crate) struct Rows<'a>(pub(crate) &'a [LedgerRecord]);

impl Serialize for Rows<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        #[serde(untagged)]
        enum Row<'a> {
            Plain(LedgerId, u64, u64, Option<u64>, &'a [NodeId]),
            Encrypted(LedgerId, u64, u64, Option<u64>, &'a [NodeId], KeyParams),
        }
        serializer.collect_seq(self.0.iter().map(|LedgerRecord { id, entries, bytes, closed_ms, bookies, key }| {
            match key {
                None => Row::Plain(*id, *entries, *bytes, *closed_ms, bookies),
                Some(key) => Row::Encrypted(*id, *entries, *bytes, *closed_ms, bookies, *key),
            }
        }))
    }
}

fn serialize_ledgers<S: Serializer>(ledgers: &[LedgerRecord], serializer: S) -> Result<S::Ok, S::Error> {
    if ledgers.len() <= NAMED_LEDGERS_MAX { ledgers.serialize(serializer) } else { Rows(ledgers).serialize(serializer) }
}

/// What stands under the managed ledger's key. Changed only by compare-and-put.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagedRecord {
    /// Raised by every open: a record with a larger one ends the owner of a smaller one.
    pub epoch: Epoch,
    /// Raised by every write of one owner: with the epoch it names one write.
    pub serial: u64,
    /// The chain, or with pages its newest part, which is never empty.
    #[serde(serialize_with = "serialize_ledgers")]
    pub ledgers: Vec<LedgerRecord>,
    /// The older part of a long chain.
    #[serde(skip)]
    pub(crate) pages: Option<Box<Pages>>,
    /// The ledger from which the cursors are rebuilt.
    pub cursor_ledger: Option<LedgerId>,
    /// A cursor ledger that is being filled with a snapshot; rubbish for the next owner.
    pub cursor_ledger_next: Option<LedgerId>,
    /// The last entry that was ever trimmed: positions never start anew.
    pub trimmed: Position,
    /// Every owner so far has counted what went through the log: a version that does not leaves this out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub metered: bool,
}

/// How a record with an encrypted ledger is stored (I2). An older program expects a number as the epoch, and quotes what it finds.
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

/// What creates a managed ledger as part of a larger transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateTxn {
    /// First that there is none of that name, then the owner's guard if it has one.
    pub compare: Vec<Compare>,
    pub write: Write,
}

/// A record that breaks an invariant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RecordError {
    #[error("{0}")]
    Json(String),
    #[error("ledger {0} does not stand above the one before, or above what was trimmed")]
    Order(LedgerId),
}

impl ManagedRecord {
    /// A managed ledger that nobody has opened yet.
    pub(crate) fn empty() -> Self {
        Self {
            epoch: Epoch(0),
            serial: 0,
            ledgers: Vec::new(),
            pages: None,
            cursor_ledger: None,
            cursor_ledger_next: None,
            trimmed: Position::EARLIEST,
            metered: true,
        }
    }

    /// One that its first owner has opened.
    pub(crate) fn created() -> Self {
        Self { epoch: Epoch(1), ..Self::empty() }
    }

    pub(crate) fn encode(&self) -> Bytes {
        if let Some(pages) = &self.pages {
            return encode_json(&Paged { pages, epoch: PAGED_NOTICE, record: self }); // I3
        }
        match self.ledgers.iter().any(|ledger| ledger.key.is_some()) {
            true => encode_json(&Encrypted { epoch: ENCRYPTED_NOTICE, encrypted: self }), // I2
            false => encode_json(self),
        }
    }

    /// A record as the metadata has it; `None` when it is damaged. Its pages are not loaded.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        Self::decode(bytes).ok()
    }

    /// Decodes and checks a record.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let record = if bytes.starts_with(br#"{"pages":"#) {
            serde_json::from_slice(bytes)
                .map(|stored: Paged<_, Self>| Self { pages: Some(stored.pages), ..stored.record })
        } else if bytes.starts_with(br#"{"epoch":""#) {
            serde_json::from_slice(bytes).map(|stored: Encrypted<Self>| stored.encrypted)
        } else {
            serde_json::from_slice(bytes)
        };
        let record = record.map_err(|error| RecordError::Json(error.to_string()))?;
        let mut before = record.trimmed.ledger;
        for ledger in &record.ledgers {
            if ledger.id <= before {
                // I1
                return Err(RecordError::Order(ledger.id));
            }
            before = ledger.id;
        }
        Ok(record)
    }

    /// Whether a stored record has this ledger in its chain, not counting its pages.
    pub fn lists(stored: &[u8], ledger: LedgerId) -> bool {
        Self::decode(stored).is_ok_and(|record| record.ledgers.iter().any(|known| known.id == ledger))
    }

    /// What a ledger of the chain is encrypted under.
    pub(crate) fn key_of(&self, ledger: LedgerId) -> Option<KeyParams> {
        self.ledger(ledger)?.key
    }

    /// One ledger of the chain.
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
