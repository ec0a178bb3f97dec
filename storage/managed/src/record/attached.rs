//! The part of a log's record that lists its attached ledgers: the committed sets, and the ledgers that are not committed yet.
//!
//! **Invariants**
//! - I1  the metadata of an attached ledger exists exactly while the record lists the ledger, so a crash leaves no orphan.

use crate::context::encode_json;
use base::{LedgerId, LossKind, NodeId};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use crypt::KeyParams;
use ledger::LedgerMetadata;
use meta_api::{Compare, Write};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::fmt;

/// The name of a set of attached ledgers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SetName {
    Compacted,
    Keys,
    Delay,
    /// Cancellations and new delivery times, which cannot be rebuilt from the log.
    DelayEdits,
    /// The entries that a standby has cut from its log, and that its primary has not published (ADR 0065).
    Tail,
}

impl SetName {
    pub const ALL: [Self; 5] = [Self::Compacted, Self::Keys, Self::Delay, Self::DelayEdits, Self::Tail];

    pub fn loss_kind(self) -> LossKind {
        match self {
            Self::Compacted => LossKind::CompactedLog,
            Self::Keys => LossKind::KeyIndex,
            Self::Delay => LossKind::DelayIndex,
            Self::DelayEdits => LossKind::DelayEdits,
            Self::Tail => LossKind::LateMessages,
        }
    }

    /// Whether its loss would lose or expose messages, so that older versions must refuse the log.
    pub(crate) fn is_required(self) -> bool {
        matches!(self, Self::Compacted | Self::DelayEdits | Self::Tail)
    }
}

impl fmt::Display for SetName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Compacted => "compacted",
            Self::Keys => "keys",
            Self::Delay => "delay",
            Self::DelayEdits => "delay_edits",
            Self::Tail => "tail",
        })
    }
}

/// An attached ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttachedLedger {
    pub id: LedgerId,
    pub entries: u64,
    /// The size of its entries before encryption.
    pub bytes: u64,
    pub(crate) bookies: Vec<NodeId>,
    /// The parameters of its encryption key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyParams>,
}

/// A committed set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttachedSet {
    /// In the order of the commit.
    pub ledgers: Vec<AttachedLedger>,
    /// Opaque state of the set's owner.
    #[serde(serialize_with = "serialize_base64", deserialize_with = "deserialize_base64")]
    pub state: Bytes,
}

impl AttachedSet {
    /// The size of all its entries before encryption.
    pub fn bytes(&self) -> u64 {
        self.ledgers.iter().map(|ledger| ledger.bytes).sum()
    }
}

fn serialize_base64<S: Serializer>(bytes: &Bytes, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&STANDARD_NO_PAD.encode(bytes))
}

fn deserialize_base64<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
    STANDARD_NO_PAD.decode(String::deserialize(deserializer)?).map(Bytes::from).map_err(serde::de::Error::custom)
}

/// A change of the attached ledgers.
#[derive(Clone, Debug)]
pub(crate) enum AttachedChange {
    /// Registers a new, uncommitted ledger.
    Create { ctx: u64, ledger: LedgerId, metadata: LedgerMetadata },
    /// Replaces these sets.
    Commit { ctx: u64, sets: Vec<(SetName, AttachedSet)> },
    /// Removes an uncommitted ledger.
    Discard { ledger: LedgerId },
    /// Removes all uncommitted ledgers.
    DiscardAll,
}

impl AttachedChange {
    /// Whether it can enlarge the record, so that a full metadata store may refuse it.
    pub(crate) fn may_grow(&self) -> bool {
        matches!(self, Self::Create { .. } | Self::Commit { .. })
    }
}

/// All attached ledgers of a log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Attached {
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) sets: BTreeMap<SetName, AttachedSet>,
    /// With their first ensembles. The next owner deletes them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) uncommitted: Vec<(LedgerId, Vec<NodeId>)>,
}

impl Attached {
    pub(crate) fn is_empty(&self) -> bool {
        self.sets.is_empty() && self.uncommitted.is_empty()
    }

    /// Every ledger with its bookies.
    pub(crate) fn replicas(&self) -> impl Iterator<Item = (LedgerId, &[NodeId])> {
        let committed = self.sets.values().flat_map(|set| &set.ledgers).map(|ledger| (ledger.id, &ledger.bookies[..]));
        committed.chain(self.uncommitted.iter().map(|(ledger, bookies)| (*ledger, &bookies[..])))
    }

    /// Applies a change. The caller deletes the metadata of the ledgers that are no longer listed (I1).
    pub(crate) fn apply(&mut self, change: &AttachedChange, compare: &mut Vec<Compare>, writes: &mut Vec<Write>) {
        match change {
            AttachedChange::Create { ledger, metadata, .. } => {
                compare.push(Compare::Absent { key: ledger.key() });
                writes.push(Write::Put { key: ledger.key(), value: encode_json(metadata) });
                self.uncommitted.push((*ledger, metadata.bookies().into_iter().collect()));
            }
            AttachedChange::Commit { sets, .. } => {
                for (name, set) in sets {
                    self.uncommitted.retain(|(id, _)| set.ledgers.iter().all(|ledger| ledger.id != *id));
                    self.sets.insert(*name, set.clone());
                }
                self.sets.retain(|_, set| !set.ledgers.is_empty() || !set.state.is_empty());
            }
            AttachedChange::Discard { ledger } => self.uncommitted.retain(|(id, _)| id != ledger),
            AttachedChange::DiscardAll => self.uncommitted.clear(),
        }
    }
}
