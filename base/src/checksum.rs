//! CRC32C combination: the checksum of two concatenated buffers, computed from their checksums alone.
//!
//! A checksum is a polynomial over GF(2), highest power in the lowest bit. Appending `n` bytes multiplies the front's checksum by
//! x^(8n). `crc32c::crc32c_combine` rebuilds its matrices on every call, which is slower than rereading a batch.

/// x^32 modulo Castagnoli's polynomial.
const OVERFLOW: u32 = 0x82f6_3b78;
/// The polynomial 1.
const ONE: u32 = 1 << 31;

/// Element `[k][n]` is the factor that appending n × 256^k bytes applies to a checksum.
static FACTORS: [[u32; 256]; size_of::<usize>()] = {
    let mut factors = [[ONE; 256]; size_of::<usize>()];
    let mut k = 0;
    let mut step = ONE >> 8;
    while k < factors.len() {
        let mut n = 1;
        while n < 256 {
            factors[k][n] = multiply(factors[k][n - 1], step);
            n += 1;
        }
        step = multiply(factors[k][255], step);
        k += 1;
    }
    factors
};

const fn multiply(left: u32, right: u32) -> u32 {
    let mut sum = 0;
    let mut bit = 0;
    while bit < u32::BITS {
        sum = (sum >> 1) ^ (OVERFLOW * (sum & 1)) ^ (right * ((left >> bit) & 1));
        bit += 1;
    }
    sum
}

/// Equal to [`multiply`]. An integer product of every fourth bit has room for its carries, and the CRC instruction reduces it.
fn multiply_fast(left: u32, right: u32) -> u32 {
    const MASK: u64 = 0x1111_1111_1111_1111;
    let part = |value: u32, phase: u32| u64::from(value) & (MASK << (phase % 4));
    let mut product = 0_u64;
    for phase in 0..4 {
        let sum = (0..4).fold(0_u64, |sum, own| sum ^ part(left, own).wrapping_mul(part(right, 4 + phase - own)));
        product |= (sum & (MASK << phase)) << 1;
    }
    (product >> 32) as u32 ^ !crc32c::crc32c_append(u32::MAX, &product.to_le_bytes()[..4])
}

/// The checksum of a buffer with checksum `front` followed by `back_bytes` bytes with checksum `back`.
pub(crate) fn combine(front: u32, back: u32, back_bytes: usize) -> u32 {
    let digits = FACTORS.iter().zip(back_bytes.to_le_bytes()).filter(|(_, digit)| *digit != 0);
    digits.fold(front, |moved, (factors, digit)| multiply_fast(moved, factors[usize::from(digit)])) ^ back
}

#[cfg(test)]
mod tests {
    use super::{combine, multiply, multiply_fast};
    use crate::Rng;
    use crc32c::crc32c;

    #[test]
    fn both_multiplications_agree() {
        let mut rng = Rng::new(1);
        for both in (0..10_000).map(|_| rng.next_u64()).chain([0, u64::MAX]) {
            let left = (both >> 32) as u32;
            let right = both as u32;
            assert_eq!(multiply_fast(left, right), multiply(left, right), "{both:x}");
        }
    }

    #[test]
    fn combine_matches_the_whole_checksum_at_any_split() {
        let mut rng = Rng::new(1);
        let whole: Vec<u8> = (0..40_000).flat_map(|_| rng.next_u64().to_le_bytes()).collect();
        for at in [0, 1, 7, 46, 4096, 57_857, 319_999, 320_000] {
            let (front, back) = whole.split_at(at);
            assert_eq!(combine(crc32c(front), crc32c(back), back.len()), crc32c(&whole), "cut at {at}");
        }
        let longest = u32::MAX as usize;
        assert_eq!(combine(7, 9, longest), crc32c::crc32c_combine(7, 9, longest));
    }
}
