//! The encoding of one update of a log's progress.
//!
//! Numbers are LEB128. A kind byte is followed by a list, and then by cursor records (`cursor_record`), each after its length.
//!
//! | Kind | List | Records |
//! |---|---|---|
//! | 1, changes | the id and name of each changed cursor | the operations, in order |
//! | 2, snapshot | the last ledger that the source has removed, and the earlier ones that it still has | the whole state |

use super::ProgressRule;
use super::feed::{Changes, Feed};
use crate::chain::Chain;
use crate::cursor_record::{CursorOp, RecordError, RecordWriter, decode};
use crate::cursor_set::CursorSet;
use crate::roll::encode_snapshot;
use crate::{CursorId, ManagedOptions, RecordChange};
use base::{LedgerId, varint};
use bytes::Bytes;
use std::collections::BTreeMap;

const CHANGES: u8 = 1;
const SNAPSHOT: u8 = 2;

/// A decoded update. Its operations have the source's cursor ids.
#[derive(Debug)]
pub(crate) struct Update {
    pub(super) kind: UpdateKind,
    pub(super) ops: Vec<CursorOp>,
}

#[derive(Debug)]
pub(super) enum UpdateKind {
    Changes { names: BTreeMap<CursorId, String> },
    Snapshot(RemovedLedgers),
}

/// The ledgers that the source, or an earlier one, has trimmed or freed. Its cursors have forgotten that they acknowledged them.
#[derive(Debug)]
pub(super) struct RemovedLedgers {
    last: LedgerId,
    /// In ascending order.
    except: Vec<LedgerId>,
}

impl RemovedLedgers {
    /// Those that the copy still has.
    pub(super) fn of_copy(&self, chain: &Chain) -> Vec<LedgerId> {
        let candidates = chain.ledgers().map(|info| info.ledger).take_while(|ledger| *ledger <= self.last);
        candidates.filter(|ledger| self.except.binary_search(ledger).is_err()).collect()
    }
}

pub(crate) fn encode(
    feed: Feed,
    rule: ProgressRule,
    cursors: &CursorSet,
    last_removed: LedgerId,
    chain: &Chain,
    options: &ManagedOptions,
) -> Bytes {
    let (mut out, records) = match feed {
        Feed::Collecting(changes) => encode_changes(&changes),
        Feed::NeedsSnapshot => (encode_removed(last_removed, chain), encode_state(rule, cursors, options)),
    };
    for record in records {
        varint::put(&mut out, record.len() as u64);
        out.extend_from_slice(&record);
    }
    out.into()
}

fn encode_changes(changes: &Changes) -> (Vec<u8>, Vec<Bytes>) {
    let mut out = vec![CHANGES];
    varint::put(&mut out, changes.cursors.len() as u64);
    for (id, cursor) in &changes.cursors {
        varint::put(&mut out, id.0);
        varint::put(&mut out, cursor.name.len() as u64);
        out.extend_from_slice(cursor.name.as_bytes());
    }
    let mut record = RecordWriter::default();
    changes.ops.iter().for_each(|op| record.push(op));
    (out, if record.is_empty() { Vec::new() } else { vec![record.finish()] })
}

fn encode_removed(last: LedgerId, chain: &Chain) -> Vec<u8> {
    let kept: Vec<_> = chain.ledgers().map(|info| info.ledger).take_while(|ledger| *ledger <= last).collect();
    let mut out = vec![SNAPSHOT];
    varint::put(&mut out, last.0);
    varint::put(&mut out, kept.len() as u64);
    kept.iter().for_each(|ledger| varint::put(&mut out, ledger.0));
    out
}

fn encode_state(rule: ProgressRule, cursors: &CursorSet, options: &ManagedOptions) -> Vec<Bytes> {
    let plain_max = options.cursor_plain_max;
    let covered = || cursors.durable().filter(|(_, cursor)| rule.covers(cursor));
    let plain = covered().flat_map(|(id, cursor)| cursor.snapshot(id.0, plain_max));
    let records = cursors.owner_records(b"").filter(|(key, _)| (rule.has_record)(key));
    let records = records.map(|(key, value)| RecordChange::Put { key: key.clone(), value: value.clone() });
    let large = covered().filter(|(_, cursor)| cursor.item_count() > plain_max);
    encode_snapshot(plain.chain(records.map(CursorOp::Owner)), large, options)
}

impl Update {
    /// An update that changes nothing.
    pub(crate) fn empty() -> Self {
        Self { kind: UpdateKind::Changes { names: BTreeMap::new() }, ops: Vec::new() }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let (kind, mut rest) = bytes.split_first().ok_or(RecordError::Field("update"))?;
        let rest = &mut rest;
        let kind = match *kind {
            CHANGES => UpdateKind::Changes { names: take_names(rest)? },
            SNAPSHOT => UpdateKind::Snapshot(take_removed(rest)?),
            unknown => return Err(RecordError::Tag(unknown)),
        };
        let mut ops = Vec::new();
        while !rest.is_empty() {
            ops.extend(decode(take_sized(rest)?)?);
        }
        Ok(Self { kind, ops })
    }
}

fn take_names(rest: &mut &[u8]) -> Result<BTreeMap<CursorId, String>, RecordError> {
    let mut names = BTreeMap::new();
    for _ in 0..take_number(rest)? {
        let id = CursorId(take_number(rest)?);
        let name = std::str::from_utf8(take_sized(rest)?).map_err(|_| RecordError::Field("name"))?;
        names.insert(id, name.to_owned());
    }
    Ok(names)
}

fn take_removed(rest: &mut &[u8]) -> Result<RemovedLedgers, RecordError> {
    let last = LedgerId(take_number(rest)?);
    let mut except = Vec::new();
    for _ in 0..take_number(rest)? {
        except.push(LedgerId(take_number(rest)?));
    }
    Ok(RemovedLedgers { last, except })
}

fn take_number(rest: &mut &[u8]) -> Result<u64, RecordError> {
    varint::take(rest).map_err(|_| RecordError::Field("number"))
}

fn take_sized<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], RecordError> {
    let length = usize::try_from(take_number(rest)?).unwrap_or(usize::MAX);
    let (taken, left) = rest.split_at_checked(length).ok_or(RecordError::Field("length"))?;
    *rest = left;
    Ok(taken)
}
