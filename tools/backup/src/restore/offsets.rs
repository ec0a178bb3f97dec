//! What a restore takes from the indexes of a log that Kafka clients use: the original offsets, and the origins that compaction needs.

use crate::catalog::Catalog;
use crate::index::Row;
use crate::manifest::Log;
use crate::missing::Omission;
use crate::region::REQUESTS_MAX;
use api::log_command::LogOffsets;
use base::{RegionId, TopicName};
use bytes::Bytes;
use client::exit::Failure;
use entry::kafka::RestoredOrigin;
use entry::{EntryFormat, tagged};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};

/// A log whose indexes are all intact.
#[derive(Clone, Copy, Debug)]
pub(super) struct Original {
    pub(super) offsets: LogOffsets,
    pub(super) has_several_origins: bool,
}

/// Reads the indexes beforehand, so that a damaged one does not stop a restore halfway. It is an omission.
pub(super) async fn survey(
    catalog: &Catalog,
    logs: &BTreeMap<TopicName, Log>,
) -> Result<(BTreeMap<TopicName, Original>, Vec<Omission>), Failure> {
    let surveys = stream::iter(logs).map(async |(topic, log)| {
        let is_indexed = log.pieces.iter().all(|segment| segment.index.is_some());
        let Some(offsets) = log.offsets.filter(|_| is_indexed && !log.lacks_messages) else { return Ok(None) };
        let mut origins = BTreeSet::new();
        for segment in &log.pieces {
            match Box::pin(catalog.index(topic, segment)).await? {
                Ok(rows) => origins.extend(rows.iter().map(|row| row.origin)),
                Err(problem) => return Ok(Some((topic, Err(problem)))),
            }
        }
        Ok::<_, Failure>(Some((topic, Ok(Original { offsets, has_several_origins: origins.len() > 1 }))))
    });
    let surveys: Vec<_> = surveys.buffer_unordered(REQUESTS_MAX).try_collect().await?;
    let mut originals = BTreeMap::new();
    let mut damaged = Vec::new();
    for (topic, found) in surveys.into_iter().flatten() {
        match found {
            Ok(original) => _ = originals.insert(topic.clone(), original),
            Err(problem) => damaged.push(Omission::of(topic, format!("Kafka offsets are not restored: {problem}"))),
        }
    }
    Ok((originals, damaged))
}

impl Original {
    /// A Kafka batch with its origin, if that can decide a key's value. A Pulsar message names its origin itself.
    pub(super) fn with_origin(self, body: Bytes, row: &Row) -> Bytes {
        let Some((EntryFormat::Kafka, messages)) = tagged::read_tag(&body).filter(|_| self.has_several_origins) else {
            return body;
        };
        let batch = tagged::untag(body).1;
        let origin = match RestoredOrigin::of(&batch) {
            Some(earlier) => RestoredOrigin { age: earlier.age.saturating_add(1), ..earlier },
            None => RestoredOrigin {
                age: 1,
                region: if row.origin == 0 { row.position.ledger.region() } else { RegionId(row.origin) },
                is_in_order: self.offsets.has_one_writer && !row.is_displaced,
            },
        };
        tagged::tag(EntryFormat::Kafka, messages, &origin.stamp(&batch))
    }
}
