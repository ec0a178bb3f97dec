//! Parses the replication stream, with version 1 of the `pgoutput` protocol.

use crate::framework::Error;
use crate::postgres::server::malformed;
use crate::postgres::types::ColumnType;
use serde::{Deserialize, Serialize};

/// 2000-01-01, in Unix milliseconds.
const EPOCH_MS: u64 = 946_684_800_000;
const COLUMNS_MAX: u16 = 1600;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Cell<'a> {
    Null,
    /// A TOASTed value that the update did not change.
    Unchanged,
    Text(&'a str),
}

#[derive(Deserialize)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) kind: ColumnType,
    pub(super) type_oid: u32,
    pub(super) modifier: i32,
    /// Part of the replica identity's index.
    #[serde(default)]
    pub(super) is_key: bool,
}

/// An insert has only `new`, and a delete only `old`. In an update, `old` is empty if the server did not send it.
pub(super) struct Change<'a> {
    pub(super) oid: u32,
    pub(super) old: Option<Vec<Cell<'a>>>,
    pub(super) new: Option<Vec<Cell<'a>>>,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Transaction {
    pub(super) commit_lsn: u64,
    pub(super) time_ms: u64,
    pub(super) xid: u32,
}

pub(super) enum Message<'a> {
    KeepAlive { sent_lsn: u64 },
    Begin(Transaction),
    Commit { end_lsn: u64 },
    Relation { oid: u32, has_full_identity: bool, columns: Vec<Column> },
    Change { lsn: u64, change: Change<'a> },
    Truncate { lsn: u64, oids: Vec<u32> },
    Other,
}

/// Takes the body of a `CopyData` message.
pub(super) fn parse(body: &[u8]) -> Result<Message<'_>, Error> {
    let mut fields = Fields(body);
    let [kind] = fields.array()?;
    let lsn = fields.u64()?;
    if kind == b'k' {
        return Ok(Message::KeepAlive { sent_lsn: lsn });
    }
    let _wal_end = fields.u64()?;
    let _clock = fields.u64()?;
    let [tag] = fields.array()?;
    Ok(match tag {
        b'B' => Message::Begin(Transaction {
            commit_lsn: fields.u64()?,
            time_ms: fields.u64()? / 1000 + EPOCH_MS,
            xid: fields.u32()?,
        }),
        b'C' => {
            let [_flags] = fields.array()?;
            let _commit_lsn = fields.u64()?;
            Message::Commit { end_lsn: fields.u64()? }
        }
        b'R' => {
            let oid = fields.u32()?;
            let _schema = fields.name()?;
            let _table = fields.name()?;
            let [identity] = fields.array()?;
            let columns = (0..fields.column_count()?).map(|_| {
                let [flags] = fields.array()?;
                let name = fields.name()?.to_owned();
                let type_oid = fields.u32()?;
                let modifier = fields.u32()?.cast_signed();
                let is_key = flags & 1 == 1 && identity != b'f';
                Ok(Column { name, kind: type_oid.into(), type_oid, modifier, is_key })
            });
            Message::Relation {
                oid,
                has_full_identity: identity == b'f',
                columns: columns.collect::<Result<_, Error>>()?,
            }
        }
        b'I' | b'U' | b'D' => {
            let mut change = Change { oid: fields.u32()?, old: None, new: None };
            while !fields.0.is_empty() {
                let side = if fields.array()? == *b"N" { &mut change.new } else { &mut change.old };
                *side = Some(fields.tuple()?);
            }
            if tag == b'U' {
                change.old.get_or_insert_default();
            }
            Message::Change { lsn, change }
        }
        b'T' => {
            let count = fields.u32()?;
            let [_options] = fields.array()?;
            Message::Truncate { lsn, oids: (0..count).map(|_| fields.u32()).collect::<Result<_, _>>()? }
        }
        _ => Message::Other,
    })
}

/// The unread part of a message.
pub(super) struct Fields<'a>(pub(super) &'a [u8]);

impl<'a> Fields<'a> {
    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], Error> {
        let (first, rest) = self.0.split_first_chunk().ok_or_else(malformed)?;
        self.0 = rest;
        Ok(*first)
    }

    pub(super) fn column_count(&mut self) -> Result<u16, Error> {
        Some(u16::from_be_bytes(self.array()?)).filter(|count| *count <= COLUMNS_MAX).ok_or_else(malformed)
    }

    fn u32(&mut self) -> Result<u32, Error> {
        self.array().map(u32::from_be_bytes)
    }

    fn u64(&mut self) -> Result<u64, Error> {
        self.array().map(u64::from_be_bytes)
    }

    fn utf8(&mut self, length: usize) -> Result<&'a str, Error> {
        self.0.split_off(..length).and_then(|bytes| str::from_utf8(bytes).ok()).ok_or_else(malformed)
    }

    /// Text after its length. Null is empty.
    pub(super) fn text(&mut self) -> Result<&'a str, Error> {
        let length = i32::from_be_bytes(self.array()?);
        self.utf8(usize::try_from(length).unwrap_or(0))
    }

    fn name(&mut self) -> Result<&'a str, Error> {
        let length = self.0.iter().take(256).position(|byte| *byte == 0).ok_or_else(malformed)?;
        Ok(&self.utf8(length + 1)?[..length])
    }

    fn tuple(&mut self) -> Result<Vec<Cell<'a>>, Error> {
        let count = self.column_count()?;
        let mut cells = Vec::with_capacity(count.into());
        for _ in 0..count {
            cells.push(match self.array()? {
                [b'n'] => Cell::Null,
                [b'u'] => Cell::Unchanged,
                [b't'] => Cell::Text(self.text()?),
                _ => return Err(malformed()),
            });
        }
        Ok(cells)
    }
}
