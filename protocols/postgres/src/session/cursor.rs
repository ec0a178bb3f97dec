//! The rows of a cursor that `DECLARE` has opened, and its position in them.

use crate::command::Direction;
use crate::error::{Error, sql_state};
use crate::frontend::message_size;
use bytes::Bytes;
use std::ops::Range;

const ROWS_PER_OFFSET: usize = 256;
/// Reversed rows are a copy, which the node's budget for results does not count.
const REVERSED_BYTES_MAX: usize = 64 << 10;
/// Quotas and usage count a query once, so its cursor may send only a multiple of its result.
const PASSES_MAX: usize = 3;
const SPARE_BYTES: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct Cursor {
    rows: Bytes,
    count: usize,
    sent_bytes: usize,
    /// Where every [`ROWS_PER_OFFSET`]th row starts.
    offsets: Vec<usize>,
    /// 0 is before the first row, and one more than the number of rows is after the last.
    position: i64,
    /// `WITH HOLD`: it outlives its transaction.
    pub is_held: bool,
    /// Whether the client has moved it.
    pub is_used: bool,
}

fn split_rows(mut rows: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let size = message_size(rows, usize::MAX).ok()??;
        rows.split_off(..size)
    })
}

impl Cursor {
    pub(super) fn new(rows: Bytes, is_held: bool) -> Self {
        let mut offsets = vec![0];
        let mut end = 0;
        let mut count = 0_usize;
        for row in split_rows(&rows) {
            end += row.len();
            count += 1;
            if count.is_multiple_of(ROWS_PER_OFFSET) {
                offsets.push(end);
            }
        }
        Self { rows, count, sent_bytes: 0, offsets, position: 0, is_held, is_used: false }
    }

    /// Moves the cursor, and returns the indexes of the rows that `FETCH` sends.
    pub(super) fn seek(&mut self, direction: Direction) -> Range<usize> {
        let from = self.position;
        let end = self.count as i64 + 1;
        let to = match direction {
            Direction::Absolute(row) if row < 0 => end + row,
            Direction::Absolute(row) => row,
            Direction::Relative(count) | Direction::Forward(count) => from.saturating_add(count),
        };
        self.position = to.clamp(0, end);
        self.is_used = true;
        let (first, last) = match direction {
            Direction::Forward(1..) => (from + 1, to),
            Direction::Forward(..=-1) => (to, from - 1),
            _ => (to, to),
        };
        let first = first.max(1);
        let last = last.min(end - 1);
        if first > last { 0..0 } else { first as usize - 1..last as usize }
    }

    /// Moves the cursor, and returns the rows and their number.
    pub(super) fn fetch(&mut self, direction: Direction) -> Result<(Bytes, u32), Error> {
        let from = self.position;
        let range = self.seek(direction);
        let mut rows = self.rows.slice(self.offset(range.start)..self.offset(range.end));
        if self.sent_bytes + rows.len() > PASSES_MAX * self.rows.len() + SPARE_BYTES {
            self.position = from;
            let reason =
                format!("a cursor sends its result at most {PASSES_MAX} times; close it, and declare it again");
            return Err(Error::new(sql_state::LIMIT_EXCEEDED, reason));
        }
        if self.position < from && range.len() > 1 {
            if rows.len() > REVERSED_BYTES_MAX {
                self.position = from;
                let reason =
                    format!("a backward FETCH returns at most {} KiB; fetch fewer rows", REVERSED_BYTES_MAX >> 10);
                return Err(Error::new(sql_state::LIMIT_EXCEEDED, reason));
            }
            let mut reversed: Vec<_> = split_rows(&rows).collect();
            reversed.reverse();
            rows = reversed.concat().into();
        }
        self.sent_bytes += rows.len();
        Ok((rows, range.len() as u32))
    }

    fn offset(&self, row: usize) -> usize {
        let known = self.offsets[row / ROWS_PER_OFFSET];
        known + split_rows(&self.rows[known..]).take(row % ROWS_PER_OFFSET).map(<[u8]>::len).sum::<usize>()
    }
}
