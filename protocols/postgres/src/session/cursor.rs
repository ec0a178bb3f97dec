//! The rows of a cursor that `DECLARE` has opened, and its position in them.

use crate::command::Direction;
use crate::frontend::message_size;
use bytes::Bytes;

#[derive(Debug)]
pub(super) struct Cursor {
    rows: Bytes,
    /// Where each row starts, and where the last one ends.
    offsets: Vec<u32>,
    /// 0 is before the first row, and one more than the number of rows is after the last.
    position: i64,
    /// `WITH HOLD`: it outlives its transaction.
    pub is_held: bool,
    /// Whether the client has moved it.
    pub is_used: bool,
}

impl Cursor {
    pub(super) fn new(rows: Bytes, is_held: bool) -> Self {
        let (mut offsets, mut end) = (vec![0], 0);
        while let Ok(Some(size)) = message_size(&rows[end..], usize::MAX) {
            end += size;
            offsets.push(end as u32);
        }
        Self { rows, offsets, position: 0, is_held, is_used: false }
    }

    /// Moves the cursor, and returns the rows that `FETCH` sends and their number.
    pub(super) fn fetch(&mut self, direction: Direction) -> (Bytes, u32) {
        let (from, end) = (self.position, self.offsets.len() as i64);
        let to = match direction {
            Direction::Absolute(row) if row < 0 => end + row,
            Direction::Absolute(row) => row,
            Direction::Relative(count) | Direction::Forward(count) => from.saturating_add(count),
        };
        (self.position, self.is_used) = (to.clamp(0, end), true);
        let (first, last) = match direction {
            Direction::Forward(1..) => (from + 1, to),
            Direction::Forward(..=-1) => (to, from - 1),
            _ => (to, to),
        };
        let (first, last) = (first.max(1), last.min(end - 1));
        if first > last {
            return (Bytes::new(), 0);
        }
        let rows = if to < from {
            let mut reversed = Vec::new();
            (first..=last).rev().for_each(|row| reversed.extend_from_slice(&self.slice(row, row)));
            reversed.into()
        } else {
            self.slice(first, last)
        };
        (rows, (last - first + 1) as u32)
    }

    fn slice(&self, first: i64, last: i64) -> Bytes {
        self.rows.slice(self.offsets[first as usize - 1] as usize..self.offsets[last as usize] as usize)
    }
}
