//! The entries of one log of a backup, in order and as they are to be in the region.

use super::line::Line;
use super::schemas::Versions;
use crate::backup::catalog::Catalog;
use crate::backup::manifest::{Log, Piece};
use crate::backup::piece::Glance;
use crate::exit::Failure;
use base::{Position, TopicName};
use bytes::Bytes;
use wire::payload::{PayloadView, build_body};

pub(super) struct Walk<'a> {
    /// Where the entries that it has given stood in the log that was backed up.
    pub(super) line: Line,
    /// In the last of them.
    pub(super) messages: u32,
    catalog: &'a Catalog,
    topic: &'a TopicName,
    versions: Option<&'a Versions>,
    pieces: std::slice::Iter<'a, Piece>,
    /// What is left of the piece at hand, and where that begins.
    bodies: std::vec::IntoIter<Bytes>,
    next: Position,
    until_ms: Option<u64>,
}

impl<'a> Walk<'a> {
    pub(super) fn new(
        catalog: &'a Catalog,
        topic: &'a TopicName,
        log: &'a Log,
        versions: Option<&'a Versions>,
    ) -> Self {
        let (line, pieces, bodies) = (Line::default(), log.pieces.iter(), Vec::new().into_iter());
        Self { line, messages: 0, catalog, topic, versions, pieces, bodies, next: Position::EARLIEST, until_ms: None }
    }

    /// # Errors
    /// A damaged piece, before any of its entries is given.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Failure> {
        loop {
            let Some(body) = self.bodies.next() else {
                let Some(piece) = self.pieces.next() else { return Ok(None) };
                let bodies = Box::pin(self.catalog.entries(self.topic, piece)).await?;
                let bodies = bodies.map_err(|fault| {
                    Failure::refused(fault).hint("`meridian backup verify` tells which backups are whole")
                })?;
                (self.bodies, self.next, self.until_ms) = (bodies.into_iter(), piece.start(), piece.until_ms);
                continue;
            };
            let (position, glance) = (self.next, Glance::of(&body));
            self.next = position.next();
            // Pieces of two backups may overlap.
            if self.line.is_before(position) && self.until_ms.is_none_or(|until_ms| glance.publish_ms <= until_ms) {
                self.line.push(position);
                self.messages = glance.messages();
                return self.renumbered(body, &glance).map(Some);
            }
        }
    }

    fn renumbered(&self, body: Bytes, glance: &Glance) -> Result<Bytes, Failure> {
        let other = |old| self.versions?.get(&old).filter(|new| **new != old);
        let Some(version) = glance.schema_version().and_then(other) else { return Ok(body) };
        let mut view =
            PayloadView::parse(&body).map_err(|error| Failure::refused(format!("a message of the backup: {error}")))?;
        view.metadata.schema_version = Some(Bytes::copy_from_slice(&version.to_be_bytes()));
        Ok(build_body(&view.metadata, &view.payload))
    }
}
