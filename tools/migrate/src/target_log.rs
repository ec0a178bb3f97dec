//! What a partition of the target has of its source, as read from the stamps of its entries.
//!
//! An entry is *in sequence* if its stamp counts as many messages before it as the server does. A lost, doubled or foreign entry
//! puts all later ones out of sequence, so checking the last entry checks the whole log. Where Kafka's offsets are kept,
//! the server itself rejects an entry that does not follow the one that was sent before it.

use crate::anchors::{Anchor, Anchors, Search, search};
use crate::endpoint::Endpoint;
use crate::reader::{Reader, View};
use crate::spans::Spans;
use crate::stamped::Entry;
use backup::shared::{bounds_path, path_of};
use base::{Position, TopicName};
use client::exit::Failure;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::ops::Range;

/// The topic property with the [`Checkpoint`] of a finished migration, for when retention has deleted the stamps.
pub(crate) const CHECKPOINT: &str = "meridian.migrate";
const ANCHORS_MAX: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Checkpoint {
    /// The source's position after the last copied entry.
    pub(crate) next: Position,
    /// The target's index after it.
    pub(crate) messages: u64,
}

const NOTHING: Checkpoint = Checkpoint { next: Position::EARLIEST, messages: 0 };

pub(crate) struct TargetLog<'a> {
    pub(crate) target: &'a Endpoint,
    pub(crate) topic: TopicName,
    pub(crate) spans: Spans,
    /// The number of stored entries that are in sequence.
    pub(crate) in_sequence: u64,
    pub(crate) copied: Checkpoint,
    /// How far the source has been read, including markers and aborted messages.
    pub(crate) scanned: Position,
    /// The first offset and the end, if the copy keeps Kafka's offsets.
    pub(crate) offsets: Option<Range<u64>>,
    anchors: Anchors,
}

impl<'a> TargetLog<'a> {
    pub(crate) fn new(target: &'a Endpoint, topic: TopicName) -> Self {
        Self {
            target,
            topic,
            spans: Spans::default(),
            in_sequence: 0,
            copied: NOTHING,
            scanned: Position::EARLIEST,
            offsets: None,
            anchors: Anchors::new(),
        }
    }

    /// Returns the partition's internal stats. If it fails or is cancelled, nothing has changed.
    pub(crate) async fn refresh(&mut self) -> Result<Value, Failure> {
        let stats = self.target.find(&format!("{}/internalStats", path_of(&self.topic))).await?;
        let mut now = Self { spans: Spans::of_stats(&stats), ..Self::new(self.target, self.topic.clone()) };
        if now.spans == self.spans && self.in_sequence > 0 {
            return Ok(stats);
        }
        let stored: Value =
            stats["properties"][CHECKPOINT].as_str().and_then(|text| text.parse().ok()).unwrap_or_default();
        now.copied = Checkpoint::deserialize(&stored).unwrap_or(NOTHING);
        now.scanned = Position::deserialize(&stored["scanned"]).unwrap_or(Position::EARLIEST);
        let mut end = now.spans.len();
        while now.in_sequence < end {
            let ordinal = if end == now.spans.len() { end - 1 } else { now.in_sequence.midpoint(end) };
            match Box::pin(now.read(ordinal)).await? {
                Some(copied) => {
                    now.in_sequence = ordinal + 1;
                    now.copied = copied;
                }
                None => end = ordinal,
            }
        }
        if now.spans.position(0) == self.spans.position(0) && self.anchors.len() < ANCHORS_MAX {
            now.anchors.append(&mut self.anchors);
        }
        if now.copied.next >= self.copied.next {
            now.scanned = now.scanned.max(self.scanned);
        }
        now.offsets = self.offsets.take();
        *self = now;
        Ok(stats)
    }

    /// If the entry is in sequence, makes it an anchor and returns the checkpoint after it.
    async fn read(&mut self, ordinal: u64) -> Result<Option<Checkpoint>, Failure> {
        let Some(position) = self.spans.position(ordinal) else { return Ok(None) };
        let path = format!("{}/ledger/{}/entry/{}", path_of(&self.topic), position.ledger, position.entry);
        let mut reader = Reader::open(self.target, &self.topic, position, View::Stored, 1).await?;
        // The entries of a client's open or aborted transaction are not delivered.
        let is_visible = position <= reader.last(None).await?.0;
        let delivered = if is_visible { Some(reader.next().await?) } else { None };
        // This fails if the entry was deleted meanwhile.
        let response = self.target.request("GET", &path, None, &[]).await?;
        let last = response.header("X-Pulsar-Broker-Entry-METADATA-index").and_then(|text| text.parse::<u64>().ok());
        let messages =
            last.ok_or_else(|| Failure::refused("the target is not Meridian; check --admin-url"))?.saturating_add(1);
        let found = delivered.filter(|one| one.position() == position).and_then(|one| Entry::decode(one.body));
        Ok(found.and_then(|(entry, stamped)| {
            let index = messages.checked_sub(entry.messages().into()).filter(|index| *index as u32 == stamped)?;
            let unit = if matches!(entry, Entry::Kafka(_)) { index } else { ordinal };
            self.anchors.insert(entry.start(), Anchor { ordinal, unit, width: entry.width() });
            Some(Checkpoint { next: entry.end(), messages })
        }))
    }

    /// The number of units (see [`crate::anchors`]) that precede a position of the source.
    pub(crate) async fn translate(&mut self, position: Position) -> Result<u64, Failure> {
        loop {
            let known = self.anchors.len();
            match search(&self.anchors, position) {
                Search::Found(units) => return Ok(units),
                Search::Read(ordinal) => _ = Box::pin(self.read(ordinal)).await?,
            }
            if self.anchors.len() == known {
                return Err(out_of_sequence());
            }
        }
    }

    /// The first offset and the end; `None` if the target cannot import offsets. Creates a partition that is still missing.
    pub(crate) async fn read_bounds(&self) -> Result<Option<Range<u64>>, Failure> {
        let path = format!("{}/internal-info?whole=true&page=0:0", path_of(&self.topic));
        let mut info = self.target.find(&path).await?;
        if info.is_null() {
            self.target.request("PUT", &path_of(&self.topic), None, &[409]).await?;
            info = self.target.get(&path).await?;
        }
        let bound = |name| info["offsets"][name].as_u64();
        Ok(bound("start").zip(bound("end")).map(|(start, end)| start..end))
    }

    /// Marks the log as a copy, and raises its bounds. Returns the new ones.
    pub(crate) async fn raise_bounds(&self, wanted: Range<u64>) -> Result<Range<u64>, Failure> {
        let response = self.target.request("PUT", &bounds_path(&self.topic), Some(json!(wanted)), &[]).await?;
        Range::deserialize(response.json()).map_err(|error| Failure::refused(format!("unexpected bounds: {error}")))
    }

    /// The offset of a group that is at `position` in the source.
    pub(crate) async fn group_offset(&mut self, position: Position) -> Result<u64, Failure> {
        let offset = u64::try_from(position.entry.0).unwrap_or(0);
        match &self.offsets {
            // A group must not pass what clients have published here.
            Some(kept) if self.has_foreign_entries() => Ok(offset.min(self.copied.messages).max(kept.start)),
            Some(kept) => Ok(offset.min(kept.end).max(kept.start)),
            None if position >= self.copied.next => Ok(self.copied.messages),
            None => self.translate(position).await,
        }
    }

    pub(crate) fn has_foreign_entries(&self) -> bool {
        self.in_sequence != self.spans.len()
    }

    pub(crate) fn check_appendable(&self) -> Result<(), Failure> {
        if self.has_foreign_entries() { Err(out_of_sequence()) } else { Ok(()) }
    }

    pub(crate) async fn store_checkpoint(&self) -> Result<(), Failure> {
        if self.copied != NOTHING {
            let mut stored = json!(self.copied);
            stored["scanned"] = json!(self.scanned);
            let properties = json!({ CHECKPOINT: stored.to_string() });
            self.target.request("PUT", &format!("{}/properties", path_of(&self.topic)), Some(properties), &[]).await?;
        }
        Ok(())
    }
}

fn out_of_sequence() -> Failure {
    Failure::refused(
        "the target has messages that do not continue the copy, from another client or after a rejected message; leave the \
         topic out with --exclude, or delete it in the target if no client has switched to it",
    )
}
