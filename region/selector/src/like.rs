//! Single-pass matching of all LIKE patterns on one property.
//!
//! Uses the Shift-And algorithm. Each pattern has a start bit and one bit per byte or `_`; a bit is set while the pattern matches
//! the input up to there. `%` keeps the bit before it set. `_` takes the first byte of a character and stays set for the rest of
//! it.
//!
//! **Invariants**
//! - I1  each byte of the value costs one operation per 64 bytes of patterns, and nothing is scanned twice.
//!
//! **Tests**  `tests.rs`.

/// Rows of the table that do not belong to a literal byte.
const START: usize = 0;
/// The bits that survive the first byte of a character, and those that survive a continuation byte.
const KEPT: [usize; 2] = [1, 2];
/// The bits that such a byte advances to when no pattern contains it.
pub(crate) const OTHER: [usize; 2] = [3, 4];

/// `%` and `_` in a pattern, as bytes that UTF-8 does not use.
const ANY_TEXT: u8 = 0xff;
const ANY_CHARACTER: u8 = 0xfe;

/// A pattern as [`LikeSet::new`] takes it. The escape character stands for itself unless a wildcard or another one follows.
pub(super) fn pattern(text: &str, escape: Option<char>) -> Vec<u8> {
    let mut pattern = Vec::new();
    let mut characters = text.chars().peekable();
    while let Some(first) = characters.next() {
        let escaped = characters.next_if(|next| Some(first) == escape && ['%', '_', first].contains(next));
        match (first, escaped) {
            ('%', None) => pattern.push(ANY_TEXT),
            ('_', None) => pattern.push(ANY_CHARACTER),
            _ => pattern.extend(escaped.unwrap_or(first).encode_utf8(&mut [0; 4]).bytes()),
        }
    }
    pattern
}

/// The patterns on one property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LikeSet {
    /// Rows of bits, all of the same length.
    rows: Vec<Vec<u64>>,
    /// The row of the bits that each byte advances to. UTF-8 uses 243 byte values, so a row number fits.
    row_of: Box<[u8; 256]>,
    /// The last bit of each pattern.
    ends: Vec<usize>,
}

fn is_continuation(byte: u8) -> bool {
    byte & 0xc0 == 0x80
}

pub(crate) fn set(row: &mut [u64], bit: usize) {
    row[bit / 64] |= 1 << (bit % 64);
}

impl LikeSet {
    pub(super) fn new(patterns: &[Vec<u8>]) -> Self {
        let bits: usize =
            patterns.iter().map(|pattern| 1 + pattern.iter().filter(|byte| **byte != ANY_TEXT).count()).sum();
        let word_count = bits.div_ceil(64);
        let mut rows = vec![vec![0; word_count]; 5];
        let mut row_of = Box::new(std::array::from_fn(|byte| OTHER[usize::from(is_continuation(byte as u8))] as u8));
        let mut ends: Vec<usize> = Vec::new();
        for pattern in patterns {
            let mut bit = ends.last().map_or(0, |end| end + 1);
            set(&mut rows[START], bit);
            for &byte in pattern {
                bit += usize::from(byte != ANY_TEXT);
                match byte {
                    ANY_TEXT => KEPT.into_iter().for_each(|row| set(&mut rows[row], bit)),
                    ANY_CHARACTER => [OTHER[0], KEPT[1]].into_iter().for_each(|row| set(&mut rows[row], bit)),
                    _ => {
                        let row: &mut u8 = &mut row_of[usize::from(byte)];
                        if OTHER.contains(&usize::from(*row)) {
                            *row = rows.len() as u8;
                            rows.push(vec![0; word_count]);
                        }
                        set(&mut rows[usize::from(*row)], bit);
                    }
                }
            }
            ends.push(bit);
        }
        // `_` also takes the characters that the patterns name.
        let any = rows[OTHER[0]].clone();
        for byte in (0..=u8::MAX).filter(|byte| !is_continuation(*byte)) {
            rows[usize::from(row_of[usize::from(byte)])].iter_mut().zip(&any).for_each(|(word, any)| *word |= any);
        }
        Self { rows, row_of, ends }
    }

    /// The operations that one byte of a value costs (I1).
    pub(super) fn work_per_byte(&self) -> usize {
        self.rows[START].len()
    }

    /// For each pattern, whether it matches the whole value.
    pub(super) fn matches(&self, value: &str) -> Vec<bool> {
        let mut state: Box<[u64]> = self.rows[START].as_slice().into();
        let rows = self.rows.as_slice();
        let word_count = state.len();
        for &byte in value.as_bytes() {
            let advanced: &[u64] = &rows[usize::from(self.row_of[usize::from(byte)])];
            let kept: &[u64] = &rows[KEPT[usize::from(is_continuation(byte))]];
            let mut index = 0;
            let mut carry = 0;
            let mut alive = 0;
            // Without iterators this loop is fast in unoptimized test builds too.
            while index < word_count {
                let word = state[index];
                state[index] = ((word << 1 | carry) & advanced[index]) | (word & kept[index]);
                carry = word >> 63;
                alive |= state[index];
                index += 1;
            }
            if alive == 0 {
                break;
            }
        }
        self.ends.iter().map(|end| state[end / 64] >> (end % 64) & 1 == 1).collect()
    }
}
