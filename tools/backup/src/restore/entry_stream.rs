//! Stream of the entries of one backed-up log, in order and in the form to be published.

use super::Restorer;
use super::ordinals::PositionMap;
use super::schemas::Versions;
use crate::catalog::Catalog;
use crate::groups::Translator;
use crate::manifest::{Log, Segment};
use crate::meter::Meter;
use crate::segment::EntrySummary;
use base::{Position, TopicName};
use bytes::Bytes;
use exit::Failure;
use wire::payload::{PayloadView, build_body};

pub(super) struct EntryStream<'a> {
    /// The original positions of the entries returned so far.
    pub(super) positions: PositionMap,
    /// Message count of the last entry returned.
    pub(super) messages: u32,
    pub(super) groups: Translator<'a>,
    catalog: &'a Catalog,
    meter: &'a Meter<'a>,
    topic: &'a TopicName,
    versions: Option<&'a Versions>,
    segments: std::slice::Iter<'a, Segment>,
    /// The remaining entries of the current segment.
    bodies: std::vec::IntoIter<(Position, Bytes)>,
    until_ms: Option<u64>,
}

impl<'a> EntryStream<'a> {
    pub(super) fn new(
        Restorer { catalog, meter, .. }: &'a Restorer<'a>,
        topic: &'a TopicName,
        log: &'a Log,
        versions: Option<&'a Versions>,
    ) -> Self {
        let (positions, segments, bodies) = (PositionMap::default(), log.pieces.iter(), Vec::new().into_iter());
        let groups = Translator::new(&log.groups);
        Self { positions, messages: 0, groups, catalog, meter, topic, versions, segments, bodies, until_ms: None }
    }

    /// # Errors
    /// A damaged segment, before any of its entries is returned.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Failure> {
        loop {
            let Some((position, body)) = self.bodies.next() else {
                let Some(segment) = self.segments.next() else { return Ok(None) };
                let bodies = Box::pin(self.catalog.entries(self.topic, segment)).await?;
                let bodies = bodies.map_err(|problem| {
                    Failure::refused(problem).hint("`meridian backup verify` shows which backups are intact")
                })?;
                (self.bodies, self.until_ms) = (bodies.into_iter(), segment.until_ms);
                continue;
            };
            let summary = EntrySummary::of(&body);
            let is_wanted = !body.is_empty() && self.until_ms.is_none_or(|until_ms| summary.publish_ms <= until_ms);
            // Segments of two backups may overlap.
            if is_wanted && self.positions.is_before(position) {
                self.positions.push(position);
                self.messages = summary.messages();
                self.groups.push(position, self.messages);
                self.meter.advance(self.messages.into());
                return self.renumbered(body, &summary).map(Some);
            }
        }
    }

    fn renumbered(&self, body: Bytes, summary: &EntrySummary) -> Result<Bytes, Failure> {
        let other = |old| self.versions?.get(&old).filter(|new| **new != old);
        let Some(version) = summary.schema_version().and_then(other) else { return Ok(body) };
        let mut view =
            PayloadView::parse(&body).map_err(|error| Failure::refused(format!("a message of the backup: {error}")))?;
        view.metadata.schema_version = Some(Bytes::copy_from_slice(&version.to_be_bytes()));
        Ok(build_body(&view.metadata, &view.payload))
    }
}
