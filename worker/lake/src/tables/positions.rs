//! Which messages of a topic a snapshot has.
//!
//! Regions order their entries differently after a failover, but each keeps the order of one origin region (ADR 0016). The last
//! entry of each origin therefore describes the same set of messages everywhere.

use crate::tables::changes::SourceState;
use crate::tables::convert::partition_of;
use crate::tables::error::Result;
use client::pulsar::{Position, Received, Start, Stored};
use iceberg::spec::{Snapshot, TableMetadata};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;

const POSITIONS: &str = "meridian.positions";
const KAFKA_OFFSETS: &str = "meridian.kafka-offsets";
/// Kafka's and Spark's number for the earliest offset.
const EARLIEST: i64 = -2;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Positions(BTreeMap<u32, Partition>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Partition {
    /// This and the ID refer to the log of the region that has last read the partition.
    next_offset: Option<u64>,
    next_message_id: Option<Position>,
    /// The last entry, by the number of its origin region.
    origins: BTreeMap<u8, Position>,
    #[serde(default, skip_serializing_if = "SourceState::is_empty")]
    source: SourceState,
}

impl Positions {
    /// Other programs' snapshots have no positions, and may outlive ours. The table's properties therefore repeat the last ones.
    pub(crate) fn of(metadata: &TableMetadata) -> Result<Self> {
        let ancestors = std::iter::successors(metadata.current_snapshot(), |child| {
            metadata.snapshot_by_id(child.parent_snapshot_id()?)
        });
        let summaries = ancestors.take(metadata.snapshots().len()).map(|one| &one.summary().additional_properties);
        let found = summaries.chain([metadata.properties()]).find_map(|properties| properties.get(POSITIONS));
        serde_json::from_str(found.map_or("{}", String::as_str))
            .map_err(|error| format!("the table's property {POSITIONS} is invalid: {error}"))
    }

    pub(crate) fn properties(&self) -> [(String, String); 2] {
        let offsets: BTreeMap<_, _> =
            self.0.iter().map(|(number, one)| (number, one.next_offset.map_or(EARLIEST, u64::cast_signed))).collect();
        [(POSITIONS.to_owned(), json!(self).to_string()), (KAFKA_OFFSETS.to_owned(), json!(offsets).to_string())]
    }

    /// A reader that starts here gets all messages that the table lacks, and perhaps some that it [contains](Self::contains).
    pub fn start(&self, partition: u32) -> Start {
        self.0.get(&partition).and_then(|one| one.next_message_id).map_or(Start::Earliest, Start::At)
    }

    pub fn contains(&self, received: &Received) -> bool {
        let known = self.0.get(&partition_of(received)).zip(received.ticket.stored());
        known.is_some_and(|(partition, at)| partition.origins.get(&at.origin_region()) >= Some(&at.origin))
    }

    pub fn source(&self, partition: u32) -> SourceState {
        self.0.get(&partition).map(|one| one.source.clone()).unwrap_or_default()
    }

    pub(crate) fn source_mut(&mut self, partition: u32) -> &mut SourceState {
        &mut self.0.entry(partition).or_default().source
    }

    pub(crate) fn of_snapshot(snapshot: &Snapshot) -> Option<Self> {
        serde_json::from_str(snapshot.summary().additional_properties.get(POSITIONS)?).ok()
    }

    pub(crate) fn covers(&self, other: &Self) -> bool {
        let last = |number: &u32, region: &u8| self.0.get(number)?.origins.get(region);
        other.0.iter().all(|(number, one)| one.origins.iter().all(|(region, at)| last(number, region) >= Some(at)))
    }

    pub(crate) fn regions(&self) -> Vec<base::RegionId> {
        self.0.values().filter_map(|one| Some(base::LedgerId(one.next_message_id?.0).region())).collect()
    }

    pub(crate) fn include(&mut self, partitions: u32) {
        (0..partitions).for_each(|number| _ = self.0.entry(number).or_default());
    }

    /// Takes the last message of an entry.
    pub(crate) fn advance(&mut self, partition: u32, at: Stored) {
        let partition = self.0.entry(partition).or_default();
        let last = partition.origins.entry(at.origin_region()).or_default();
        *last = at.origin.max(*last);
        let region = |(ledger, _): Position| base::LedgerId(ledger).region();
        if partition.next_message_id.map(region) != Some(region(at.position))
            || partition.next_offset <= Some(at.offset)
        {
            partition.next_offset = Some(at.offset + 1);
            partition.next_message_id = Some(at.resume_at);
        }
    }
}
