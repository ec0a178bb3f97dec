//! Segment files: [`MAGIC`], then each entry as its length and the bytes that a consumer receives. An entry of another format
//! than Pulsar's is kept as it is stored, behind a tag (`entry::tagged`). An entry of an aborted transaction is empty.
//!
//! A sparse segment starts with [`MAGIC_SPARSE`], and has each entry's ledger and entry id before its length.

use super::manifest::Segment;
use super::names::BackupId;
use base::{LedgerId, Position};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;

const MAGIC: &[u8; 8] = b"MRDNPC1\n";
const MAGIC_SPARSE: &[u8; 8] = b"MRDNPC2\n";
/// A segment ends with the entry that reaches this size.
const SEGMENT_BYTES: usize = 8 << 20;
/// Buffer alignment for direct I/O.
pub(super) const ALIGNMENT: usize = 4096;

/// The entry metadata that a backup needs. Other fields and the payload are not decoded.
#[derive(Clone, PartialEq, Message)]
pub(super) struct EntrySummary {
    #[prost(uint64, tag = "3")]
    pub(super) publish_ms: u64,
    #[prost(int32, tag = "11")]
    in_batch: i32,
    #[prost(bytes = "bytes", tag = "16")]
    schema_version: Bytes,
}

#[derive(Debug)]
pub(super) struct SegmentBuilder {
    segment: Segment,
    file: BytesMut,
    /// Offset of the last entry.
    last: usize,
}

impl EntrySummary {
    /// An unparsable entry counts as one message without a time, and is still copied.
    pub(super) fn of(body: &Bytes) -> Self {
        if let Some((_, messages)) = entry::tagged::read_tag(body) {
            let publish_ms = entry::tagged::view(body).map_or(0, |view| view.publish_time_ms);
            return Self { publish_ms, in_batch: messages.cast_signed(), ..Self::default() };
        }
        let mut rest = body.strip_prefix(&[0x0e, 0x01]).and_then(|rest| rest.get(4..)).unwrap_or(body);
        let metadata = rest.try_get_u32().ok().and_then(|size| rest.get(..size as usize));
        metadata.and_then(|metadata| Self::decode(metadata).ok()).unwrap_or_default()
    }

    pub(super) fn messages(&self) -> u32 {
        u32::try_from(self.in_batch).unwrap_or(1).clamp(1, wire::payload::BATCH_MESSAGES_MAX)
    }

    pub(super) fn schema_version(&self) -> Option<u64> {
        // Clients use the maximum for bytes without a schema.
        Some(u64::from_be_bytes(self.schema_version.as_ref().try_into().ok()?)).filter(|version| *version != u64::MAX)
    }
}

impl SegmentBuilder {
    /// `spare` is the buffer of an already stored segment, for reuse.
    pub(super) fn new(backup: BackupId, number: u64, start: Position, spare: Option<Bytes>) -> Self {
        let mut file = spare.and_then(|spare| spare.try_into_mut().ok()).unwrap_or_default();
        file.clear();
        file.reserve(2 * SEGMENT_BYTES);
        let gap = file.as_ptr().addr().wrapping_neg() % ALIGNMENT;
        file.put_bytes(0, gap);
        file.advance(gap);
        file.put_slice(MAGIC);
        let segment = Segment {
            backup,
            number,
            ledger: start.ledger,
            first: start.entry.0,
            last: None,
            entries: 0,
            aborted: 0,
            messages: 0,
            bytes: 0,
            crc32c: 0,
            last_crc32c: 0,
            earliest_ms: u64::MAX,
            schema_versions: [].into(),
            index: None,
            etag: None,
            until_ms: None,
        };
        Self { segment, file, last: 0 }
    }

    /// Makes a new segment a sparse one.
    pub(super) fn sparse(mut self) -> Self {
        self.file.copy_from_slice(MAGIC_SPARSE);
        self.segment.last = Some(self.segment.start());
        self
    }

    /// Whether this entry may be the next one, and there is room.
    pub(super) fn accepts(&self, position: Position) -> bool {
        self.file.len() < SEGMENT_BYTES && (self.segment.is_sparse() || position == self.segment.end().next())
    }

    pub(super) fn push(&mut self, position: Position, body: &[u8], glance: &EntrySummary) {
        if let Some(last) = &mut self.segment.last {
            *last = position;
            self.file.put_u64(position.ledger.0);
            self.file.put_i64(position.entry.0);
        }
        self.file.put_u32(u32::try_from(body.len()).expect("a frame is below 4 GiB"));
        self.last = self.file.len();
        self.file.put_slice(body);
        self.segment.entries += 1;
        if body.is_empty() {
            self.segment.aborted += 1;
            return;
        }
        self.segment.messages = self.segment.messages.saturating_add(glance.messages());
        self.segment.earliest_ms = self.segment.earliest_ms.min(glance.publish_ms);
        self.segment.schema_versions.extend(glance.schema_version());
    }

    pub(super) fn finish(self) -> (Segment, Bytes) {
        let bytes = u32::try_from(self.file.len()).expect("a segment and a frame are below 4 GiB");
        let crc32c = crc32c::crc32c(&self.file);
        let last_crc32c = crc32c::crc32c(&self.file[self.last..]);
        (Segment { bytes, crc32c, last_crc32c, ..self.segment }, self.file.freeze())
    }
}

/// Splits a segment file into entries, with their positions.
///
/// # Errors
/// How the file differs from the manifest, phrased to follow the file's name.
pub(super) fn entries(segment: &Segment, mut file: Bytes) -> Result<Vec<(Position, Bytes)>, String> {
    if file.len() != segment.bytes as usize {
        return Err(format!("has {} bytes instead of {}", file.len(), segment.bytes));
    }
    if crc32c::crc32c(&file) != segment.crc32c {
        return Err("is damaged: its checksum is wrong".to_owned());
    }
    if !file.starts_with(if segment.is_sparse() { MAGIC_SPARSE } else { MAGIC }) {
        return Err("has no segment header".to_owned());
    }
    file.advance(MAGIC.len());
    let mut entries = Vec::new();
    let mut position = segment.start();
    while file.has_remaining() {
        if segment.is_sparse() {
            let (ledger, entry) = file.try_get_u64().ok().zip(file.try_get_i64().ok()).ok_or("ends inside an entry")?;
            position = Position::new(LedgerId(ledger), entry);
        }
        let size = file.try_get_u32().ok().map(|size| size as usize).filter(|size| *size <= file.len());
        entries.push((position, file.split_to(size.ok_or("ends inside an entry")?)));
        position = position.next();
    }
    if entries.len() != segment.entries as usize {
        return Err(format!("has {} entries instead of {}", entries.len(), segment.entries));
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::payload::build_body;
    use wire::pulsar::MessageMetadata;

    fn at(ledger: u64, entry: i64) -> Position {
        Position::new(LedgerId(ledger), entry)
    }

    #[test]
    fn a_tagged_entry_has_its_count_and_time() {
        let header = entry::plain::Header { producer: "p", sequence_id: 0, publish_time_ms: 20 };
        let body = entry::plain::encode(header, &[entry::plain::Record::default(); 3]);
        let summary = EntrySummary::of(&entry::tagged::tag(entry::EntryFormat::Plain, 3, &body));
        assert_eq!((summary.messages(), summary.publish_ms, summary.schema_version()), (3, 20, None));
    }

    #[test]
    fn a_sparse_segment_keeps_the_positions_of_its_entries() {
        let wanted = [(at(3, 4), Bytes::from("a")), (at(3, 90), Bytes::new()), (at(8, 1), Bytes::from("c"))];
        let mut filling = SegmentBuilder::new(BackupId::new(0, 0), 0, at(3, 4), None).sparse();
        for (position, body) in &wanted {
            assert!(filling.accepts(*position));
            filling.push(*position, body, &EntrySummary::of(body));
        }
        let (segment, file) = filling.finish();
        assert_eq!((segment.start(), segment.end()), (at(3, 4), at(8, 1)));
        assert_eq!(entries(&segment, file.clone()).unwrap(), wanted);
        assert!(entries(&Segment { last: None, ..segment }, file).unwrap_err().contains("header"));
    }

    #[test]
    fn entries_round_trip_and_corruption_is_detected() {
        let batch = MessageMetadata {
            publish_time: 20,
            num_messages_in_batch: Some(5),
            schema_version: Some(Bytes::copy_from_slice(&3u64.to_be_bytes())),
            ..MessageMetadata::default()
        };
        let bodies =
            [build_body(&batch, b"a"), build_body(&MessageMetadata { publish_time: 9, ..Default::default() }, b"")];
        let mut filling = SegmentBuilder::new(BackupId::new(0, 0), 0, at(7, 4), None);
        let bodies: Vec<_> = [at(7, 4), at(7, 5)].into_iter().zip(bodies).collect();
        bodies.iter().for_each(|(at, body)| filling.push(*at, body, &EntrySummary::of(body)));
        assert!(filling.accepts(at(7, 6)) && !filling.accepts(at(7, 7)) && !filling.accepts(at(8, 0)));
        let (segment, file) = filling.finish();
        assert_eq!((segment.end(), segment.messages, segment.earliest_ms), (at(7, 5), 6, 9));
        assert_eq!((&segment.schema_versions, file.as_ptr().addr() % ALIGNMENT), (&[3].into(), 0));
        assert_eq!(entries(&segment, file.clone()).unwrap(), bodies);
        for at in 0..file.len() {
            let mut changed = file.to_vec();
            changed[at] ^= 1;
            assert!(entries(&segment, changed.into()).is_err() && entries(&segment, file.slice(..at)).is_err(), "{at}");
        }
    }
}
