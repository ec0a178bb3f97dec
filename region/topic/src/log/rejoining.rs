//! The standbys that have set messages aside which the primary has too (ADR 0065, sections 6 and 10).
//!
//! If the copies ended now, such a standby would publish those messages as its own, and also get them from the primary. So the primary
//! lists these standbys in an owner record, and a namespace stays protected while any topic lists one.
//!
//! **Invariants**
//! - I1  a standby is listed from a conversion, or from the primary's response to its late messages, until it has confirmed an update
//!   that covers the log's end of that time.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/conversion.rs`.

use crate::log::TopicLog;
use crate::log::copy::put;
use crate::log::requests::Requester;
use base::{Now, RegionName};
use bytes::Bytes;
use managed::RecordChange;
use std::collections::BTreeMap;

const KEY: &[u8] = b"w";

/// Each standby with the end offset that it must confirm.
type Rejoining = BTreeMap<RegionName, u64>;

impl TopicLog {
    fn rejoining(&self) -> Rejoining {
        self.decode_record(KEY).unwrap_or_default()
    }

    /// Without the regions that no longer replicate the topic.
    pub(crate) fn rejoining_standbys(&self) -> Vec<RegionName> {
        self.rejoining().into_keys().filter(|region| self.settings.remote_regions.contains(region)).collect()
    }

    /// The record that also lists these standbys.
    pub(super) fn with_rejoining<'a>(
        &self,
        regions: impl IntoIterator<Item = &'a RegionName>,
        end: u64,
    ) -> RecordChange {
        let mut all = self.rejoining();
        all.extend(regions.into_iter().map(|region| (region.clone(), end)));
        put(KEY, &all)
    }

    /// Called when the primary has judged a standby's late messages.
    pub(crate) fn note_rejoining(&mut self, region: &RegionName, now: Now) {
        let change = self.with_rejoining([region], self.state.next_index);
        // An error closes the topic, and the standby then repeats its request.
        let _ = self.write_owner_records(Requester::Log, now, vec![change]);
    }

    /// Called in the primary while a standby has confirmed an update with this end offset.
    pub(crate) fn end_rejoining(&mut self, region: &RegionName, confirmed: u64, now: Now) {
        let mut all = self.rejoining();
        if all.get(region).is_none_or(|end| *end > confirmed) {
            return;
        }
        // This region was listed if it has taken over meanwhile.
        all.retain(|other, _| other != region && self.settings.remote_regions.contains(other));
        let removal = RecordChange::Remove { prefix: Bytes::from_static(KEY) };
        let change = if all.is_empty() { removal } else { put(KEY, &all) };
        // After an error, the next call tries again.
        let _ = self.write_owner_records(Requester::Log, now, vec![change]);
    }
}
