//! What a log keeps from the time when each region had a replica with positions and offsets of its own (ADR 0065, section 10).
//!
//! The conversion to exact copies makes this log the only one. Clients may still have IDs and offsets of the other replicas, so the
//! first primary stores its maps of those replicas in an owner record, which its standbys copy. The maps never change again.
//!
//! **Invariants**
//! - I1  an ID or a committed offset from before the conversion is translated in the same way in every region.
//! - I2  a consumer's IDs do not fall at the conversion. Those of a copied subscription are the same in every region afterwards.
//! - I3  a standby that is being converted serves no consumer before it has the record.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/conversion.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use api::admin_command::StartAt;
use api::leader_epoch;
use base::{Position, RegionId, Tenure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use link::cursors::{IdClaim, OffsetMap, OriginIndex};
use managed::RecordChange;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Followed by the tenure, big-endian. A namespace has one record for each time that it was converted.
pub(super) const PREFIX: &[u8] = b"y";
/// The indexes of one record. Without another region's, a consumer that resumes at one of its IDs may get more messages again.
const INDEX_BYTES_MAX: usize = 1 << 20;

/// The log's knowledge of the other replicas at one conversion.
#[derive(Debug)]
pub(crate) struct Conversion {
    /// The tenure in which every region wrote its own replica.
    pub tenure: Tenure,
    /// The range in which the entries up to that tenure are delivered (I2).
    pub claim: IdClaim,
    /// Lower leader epochs were issued before the conversion.
    pub leader_epoch: i32,
    /// The last entry that this log had received from each region.
    pub watermarks: Vec<Position>,
    pub origin_index: OriginIndex,
    pub remote_indexes: BTreeMap<RegionId, OriginIndex>,
    pub offsets: Option<Box<OffsetMap>>,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    tenure: Tenure,
    region: RegionId,
    claim: IdClaim,
    leader_epoch: i32,
    watermarks: Vec<Position>,
    /// In Base64, by the number of the region whose replica each describes.
    indexes: BTreeMap<u8, String>,
    offsets: Option<Box<OffsetMap>>,
}

impl Conversion {
    /// The region whose replica has become the one log.
    pub(crate) fn region(&self) -> RegionId {
        self.origin_index.own()
    }

    fn to_record(&self) -> RecordChange {
        let mut indexes = BTreeMap::new();
        let mut bytes = 0;
        for index in std::iter::once(&self.origin_index).chain(self.remote_indexes.values()) {
            let text = STANDARD_NO_PAD.encode(index.encode());
            if bytes + text.len() <= INDEX_BYTES_MAX {
                bytes += text.len();
                indexes.insert(index.own().0, text);
            }
        }
        let stored = Stored {
            tenure: self.tenure,
            region: self.region(),
            claim: self.claim,
            leader_epoch: self.leader_epoch,
            watermarks: self.watermarks.clone(),
            indexes,
            offsets: self.offsets.clone(),
        };
        let key = [PREFIX, &self.tenure.0.to_be_bytes()].concat();
        // Numbers and strings always serialise.
        RecordChange::Put { key: key.into(), value: serde_json::to_vec(&stored).unwrap_or_default().into() }
    }

    fn decode(value: &[u8]) -> Option<Self> {
        let Stored { tenure, region, claim, leader_epoch, watermarks, indexes, offsets } =
            serde_json::from_slice(value).ok()?;
        let mut remote_indexes = BTreeMap::new();
        for (number, text) in indexes {
            let index = OriginIndex::decode(RegionId(number), &STANDARD_NO_PAD.decode(text).ok()?).ok()?;
            remote_indexes.insert(RegionId(number), index);
        }
        let origins = watermarks.iter().map(|last| last.ledger.region());
        let origin_index = remote_indexes.remove(&region).unwrap_or_else(|| OriginIndex::unknown(region, origins));
        Some(Self { tenure, claim, leader_epoch, watermarks, origin_index, remote_indexes, offsets })
    }
}

impl TopicLog {
    /// The conversion that has ended the replicas of this tenure.
    pub(crate) fn conversion_in(&self, tenure: Tenure) -> Option<&Conversion> {
        self.rare.conversions.iter().find(|conversion| conversion.tenure == tenure)
    }

    /// `None` unless the log's standbys are exact copies now, and once were not.
    pub(crate) fn last_conversion(&self) -> Option<&Conversion> {
        self.rare.conversions.last().filter(|_| self.copy.is_some())
    }

    /// The map that translates the offsets of other regions' replicas (I1).
    pub(crate) fn offset_map(&self) -> Option<&OffsetMap> {
        match self.copy {
            Some(_) => self.last_conversion()?.offsets.as_deref(),
            None => self.state.offsets.as_deref(),
        }
    }

    /// In a former copy, an idle group's offset may still be one of a replica from before the conversion. This is its translation then,
    /// unless the group had read all of that time.
    pub(crate) fn translate_before_conversion(&self, from: RegionId, offset: u64, start: u64) -> Option<u64> {
        let conversion = self.rare.conversions.last().filter(|last| self.copy.is_none() && last.region() != from)?;
        let map = conversion.offsets.as_deref()?;
        Some(map.translate(from, offset, start)).filter(|unread| *unread < map.layout().end())
    }

    /// Whether this position is one of another region's replica, and has no order with the positions of this log.
    pub(crate) fn is_of_other_replica(&self, position: Position) -> bool {
        let conversion = self.conversion_in(position.ledger.tenure());
        conversion.is_some_and(|conversion| conversion.region() != position.ledger.region())
    }

    /// Whether the log had received the entry with this origin position before a conversion.
    pub(crate) fn had_received(&self, origin: Position) -> bool {
        let stored = self.rare.conversions.iter().flat_map(|conversion| conversion.watermarks.iter().copied());
        let mut watermarks = stored.chain(self.state.origins.iter().map(|last| last.position));
        watermarks.any(|last| last.ledger.region() == origin.ledger.region() && origin <= last)
    }

    /// I3
    pub(crate) fn awaits_conversion_record(&self, start: StartAt) -> bool {
        if !self.lacks_first_update() {
            return false;
        }
        let has_replica = self.is_replica() && self.ledger.chain().entries() > 0;
        let names_own_entry =
            matches!(start, StartAt::Position(id) | StartAt::After(id) if self.may_lack_translation(id));
        has_replica || self.tail_state().has_unsent || names_own_entry
    }

    /// Called when the log has opened, and when a standby has got such a record.
    pub(super) fn load_conversions(&mut self) {
        let records = self.ledger.cursors().owner_records(PREFIX);
        let conversions: Vec<_> = records.filter_map(|(_, value)| Conversion::decode(value)).collect();
        if !conversions.is_empty() || !self.rare.conversions.is_empty() {
            self.rare.or_default().conversions = conversions;
        }
    }

    /// Called in a primary whose log is still a replica. `None` if no other region has had a replica.
    pub(super) fn conversion_record(&self, env: &TopicEnv<'_>) -> Option<RecordChange> {
        let state = &self.state;
        let watermarks: Vec<_> = state.origins.iter().map(|last| last.position).collect();
        let claim = self.record().id_claim.as_deref().copied();
        if watermarks.is_empty() && state.remote_indexes.is_empty() && state.offsets.is_none() && claim.is_none() {
            return None;
        }

        let record = env.core.directory.primary(self.name.namespace());
        let conversion = Conversion {
            tenure: record?.copies?.first_tenure,
            claim: self.id_claim().taken_by(env.core.options.region, record?.term),
            leader_epoch: leader_epoch::first(record),
            watermarks,
            origin_index: state.origin_index.clone(),
            remote_indexes: state.remote_indexes.clone(),
            offsets: state.offsets.clone(),
        };
        Some(conversion.to_record())
    }

    /// The highest range of IDs that any region has claimed for the topic's consumers.
    pub(crate) fn id_claim(&self) -> IdClaim {
        let stored = self.record().id_claim.as_deref().copied().unwrap_or_default();
        self.rare.conversions.last().map_or(stored, |conversion| stored.merged(conversion.claim))
    }
}
