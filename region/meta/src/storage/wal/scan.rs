//! WAL scan at startup: finds the complete groups, and distinguishes a torn tail from corruption.
//!
//! A pure function of the file's bytes; [`super`] states the rule.

use super::group::{ALIGN, FILE_HEADER_LEN, FileHeader, GROUP_HEAD_LEN, Group, is_truncated};
use std::ops::Range;

/// The result of scanning a usable log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Scan {
    pub(crate) header: FileHeader,
    /// The byte ranges of the complete groups' bodies, in order.
    pub(crate) bodies: Vec<Range<usize>>,
    /// Where the next group goes.
    pub(crate) tail: usize,
    pub(crate) next_seq: u64,
    pub(crate) prev_crc: u32,
    /// The last group that a later one says had been durable; one less than the first if there is none.
    pub(crate) durable_seq: u64,
    /// Bytes of an unfinished write after the tail; never reported durable, and to be zeroed.
    pub(crate) torn: Range<usize>,
}

/// Bytes that had been durable are gone or changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Damage {
    pub(crate) offset: usize,
    pub(crate) what: String,
}

impl Scan {
    /// The byte range of the groups that no later group witnesses as durable.
    pub(crate) fn unwitnessed(&self) -> Range<usize> {
        let proven = (self.durable_seq + 1).checked_sub(self.header.first_seq);
        let first = proven.and_then(|count| usize::try_from(count).ok()).and_then(|index| self.bodies.get(index));
        first.map_or(self.tail, |body| body.start - GROUP_HEAD_LEN)..self.tail
    }
}

/// Scans the whole file.
///
/// # Errors
/// [`Damage`] if the header or a previously durable group is unreadable.
pub(crate) fn scan(file: &[u8]) -> Result<Scan, Damage> {
    let Some((header, header_crc)) = FileHeader::decode(file) else {
        let what = "its header is unreadable, although it was durable when the file was created".to_owned();
        return Err(Damage { offset: 0, what });
    };
    let mut scan = Scan {
        header,
        bodies: Vec::new(),
        tail: FILE_HEADER_LEN,
        next_seq: header.first_seq,
        prev_crc: header_crc,
        durable_seq: header.first_seq.saturating_sub(1),
        torn: 0..0,
    };
    while let Some(group) = next_group(file, &scan) {
        let body_start = scan.tail + GROUP_HEAD_LEN;
        scan.bodies.push(body_start..body_start + group.body.len());
        scan.tail += group.len();
        scan.next_seq += 1;
        scan.prev_crc = group.crc;
        scan.durable_seq = group.head.durable_seq;
    }
    scan.torn = torn_range(file, scan.tail);
    if let Some(witness) = find_witness(file, &scan) {
        let what = format!(
            "group {} is unreadable, and group {} at byte {} shows that it had been durable",
            scan.next_seq, witness.head.seq, witness.head.offset
        );
        return Err(Damage { offset: scan.tail, what });
    }
    Ok(scan)
}

/// Checks whether the file was truncated, which may have removed acknowledged groups along with their witnesses.
///
/// A crash may leave a step half grown; it then contains no group (I6).
///
/// # Errors
/// [`Damage`] at the file's end.
pub(crate) fn check_length(file: &[u8], scan: &Scan, step: usize) -> Result<(), Damage> {
    if !scan.header.preallocated {
        return check_steps(scan, file.len(), step);
    }
    if !is_truncated(file.get(scan.tail..).unwrap_or_default()) {
        return Ok(());
    }
    let what = format!("it ends here, in group {} or right before it: the file was cut short", scan.next_seq);
    Err(Damage { offset: file.len(), what })
}

/// The check for files of older versions: they grew by whole steps of `step` bytes (I5), but a crash could persist groups without
/// their preallocation. A truncation exactly at a step boundary is indistinguishable from that.
fn check_steps(scan: &Scan, len: usize, step: usize) -> Result<(), Damage> {
    let whole = len - len % step.max(1);
    let durable = scan.durable_seq.checked_sub(scan.header.first_seq).and_then(|index| usize::try_from(index).ok());
    let durable_end = durable.and_then(|index| scan.bodies.get(index)).map_or(FILE_HEADER_LEN, |body| body.end);
    if durable_end <= whole {
        return Ok(());
    }
    let what = format!("it ends here, but durable data extended past byte {whole}: the file was cut short");
    Err(Damage { offset: len, what })
}

/// The group at the tail, when it is the one that belongs there.
fn next_group<'a>(file: &'a [u8], scan: &Scan) -> Option<Group<'a>> {
    let group = Group::decode(file, scan.tail)?;
    let head = group.head;
    let belongs = head.stream == scan.header.stream && head.seq == scan.next_seq && head.prev_crc == scan.prev_crc;
    belongs.then_some(group)
}

/// A readable group after the tail that was written when the group missing at the tail was already durable.
fn find_witness<'a>(file: &'a [u8], scan: &Scan) -> Option<Group<'a>> {
    let offsets = scan.torn.clone().step_by(ALIGN);
    offsets
        .filter_map(|offset| Group::decode(file, offset))
        .find(|group| group.head.stream == scan.header.stream && group.head.durable_seq >= scan.next_seq)
}

fn torn_range(file: &[u8], tail: usize) -> Range<usize> {
    let rest = file.get(tail..).unwrap_or_default();
    let len = rest.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    tail..tail + len
}
