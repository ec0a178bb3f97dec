//! Unsigned LEB128 integers: seven bits per byte, lowest first. The highest bit says that another byte follows.

use bytes::Buf;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VarintError {
    Truncated,
    /// The number has more than 64 bits.
    Overflow,
}

#[inline]
pub fn put(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    out.push(value.to_le_bytes()[0]);
}

/// Removes a number from the front of `input`.
///
/// # Errors
/// [`VarintError`].
#[inline]
pub fn take(input: &mut impl Buf) -> Result<u64, VarintError> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let byte = input.try_get_u8().map_err(|_| VarintError::Truncated)?;
        let bits = u64::from(byte & 0x7f);
        if bits << shift >> shift != bits {
            break;
        }
        value |= bits << shift;
        if byte < 0x80 {
            return Ok(value);
        }
    }
    Err(VarintError::Overflow)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_numbers_of_64_bits_are_read() {
        for (value, length) in [(0, 1), (127, 1), (128, 2), (u64::MAX, 10)] {
            let mut bytes = Vec::new();
            put(&mut bytes, value);
            assert_eq!((take(&mut bytes.as_slice()), bytes.len()), (Ok(value), length));
            assert_eq!(take(&mut &bytes[..length - 1]), Err(VarintError::Truncated));
        }
        assert_eq!(take(&mut [0xff_u8; 9].as_slice().chain([2_u8].as_slice())), Err(VarintError::Overflow));
    }
}
