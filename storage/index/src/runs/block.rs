//! A block of rows, with frame-of-reference encoding per column.
//!
//! Layout, little-endian: u8 version = 1, u8 columns, u32 rows; per column a u64 minimum and a u8 width; then the rows, each
//! column as its difference from the minimum in that many bytes. Rows have equal size, so a search decodes only those it compares.

use bytes::{Buf, BufMut, Bytes};

/// A record. Rows are ordered lexicographically.
pub type Row<const N: usize> = [u64; N];

const VERSION: u8 = 1;

/// The bytes are not a block of the expected run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a block of a sorted run is corrupt or was written by a newer version")]
pub struct CorruptRun;

/// A parsed block of at least one row.
#[derive(Clone, Debug)]
pub struct Block<const N: usize> {
    minima: Row<N>,
    widths: [u8; N],
    row_bytes: usize,
    len: usize,
    data: Bytes,
}

impl<const N: usize> Block<N> {
    const HEADER_BYTES: usize = 6 + 9 * N;

    pub(crate) fn encode(rows: &[Row<N>]) -> Bytes {
        let minima: Row<N> = std::array::from_fn(|column| rows.iter().map(|row| row[column]).min().unwrap_or(0));
        let widths: [u8; N] = std::array::from_fn(|column| {
            let bits = rows.iter().fold(0, |bits, row| bits | (row[column] - minima[column]));
            (u64::BITS - bits.leading_zeros()).div_ceil(8) as u8
        });
        let mut out = Vec::with_capacity(Self::HEADER_BYTES + rows.len() * row_bytes(&widths));
        out.put_slice(&[VERSION, N as u8]);
        out.put_u32_le(rows.len() as u32);
        for (minimum, width) in minima.iter().zip(widths) {
            out.put_u64_le(*minimum);
            out.put_u8(width);
        }
        for row in rows {
            for column in 0..N {
                out.extend_from_slice(&(row[column] - minima[column]).to_le_bytes()[..usize::from(widths[column])]);
            }
        }
        out.into()
    }

    /// # Errors
    /// The version, the number of columns or the size is wrong.
    pub fn parse(mut data: Bytes) -> Result<Self, CorruptRun> {
        if data.len() < Self::HEADER_BYTES || data.get_u8() != VERSION || usize::from(data.get_u8()) != N {
            return Err(CorruptRun);
        }
        let len = data.get_u32_le() as usize;
        let mut minima = [0; N];
        let mut widths = [0; N];
        for column in 0..N {
            minima[column] = data.get_u64_le();
            widths[column] = data.get_u8();
        }
        let row_bytes = row_bytes(&widths);
        if len == 0 || widths.iter().any(|width| *width > 8) || len.checked_mul(row_bytes) != Some(data.len()) {
            return Err(CorruptRun);
        }
        Ok(Self { minima, widths, row_bytes, len, data })
    }

    #[expect(clippy::len_without_is_empty, reason = "a block is never empty")]
    pub fn len(&self) -> usize {
        self.len
    }

    /// # Panics
    /// May panic if `index` is not below [`Self::len`].
    pub fn row(&self, index: usize) -> Row<N> {
        let mut bytes = &self.data[index * self.row_bytes..];
        std::array::from_fn(|column| {
            let (field, rest) = bytes.split_at(usize::from(self.widths[column]));
            bytes = rest;
            self.minima[column].wrapping_add(field.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)))
        })
    }

    /// The index of the first row that is not below `from`, or the length.
    pub fn lower_bound(&self, from: &Row<N>) -> usize {
        let mut low = 0;
        let mut high = self.len;
        while low < high {
            let middle = low.midpoint(high);
            if self.row(middle) < *from {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    /// The rows that are not below `from`.
    pub fn rows_from(&self, from: &Row<N>) -> impl Iterator<Item = Row<N>> + use<'_, N> {
        (self.lower_bound(from)..self.len).map(|index| self.row(index))
    }
}

fn row_bytes(widths: &[u8]) -> usize {
    widths.iter().copied().map(usize::from).sum()
}
