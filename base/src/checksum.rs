//! CRC32C combination: the checksum of two concatenated buffers, computed from their checksums alone.
//!
//! A checksum is a polynomial over GF(2), highest power in the lowest bit. Appending `n` bytes multiplies the front's checksum by
//! x^(8n). `crc32c::crc32c_combine` rebuilds its matrices on every call, which is slower than rereading a batch.

/// x^32 modulo Castagnoli's polynomial.
const OVERFLOW: u32 = 0x82f6_3b78;
/// The polynomial 1.
const ONE: u32 = 1 << 31;

/// Element `k` is the factor that appending 2^k bytes applies to a checksum.
const FACTORS: [u32; usize::BITS as usize] = {
    let mut factors = [ONE >> 8; usize::BITS as usize];
    let mut k = 1;
    while k < factors.len() {
        factors[k] = multiply(factors[k - 1], factors[k - 1]);
        k += 1;
    }
    factors
};

const fn multiply(left: u32, right: u32) -> u32 {
    let (mut sum, mut bit) = (0, 0);
    while bit < u32::BITS {
        sum = (sum >> 1) ^ (OVERFLOW * (sum & 1)) ^ (right * ((left >> bit) & 1));
        bit += 1;
    }
    sum
}

/// The checksum of a buffer with checksum `front` followed by `back_bytes` bytes with checksum `back`.
pub(crate) fn combine(front: u32, back: u32, back_bytes: usize) -> u32 {
    let factors = FACTORS.iter().enumerate().filter(|(k, _)| (back_bytes >> k) & 1 == 1);
    factors.fold(front, |moved, (_, factor)| multiply(moved, *factor)) ^ back
}

#[cfg(test)]
mod tests {
    use super::combine;
    use crate::Rng;
    use crc32c::crc32c;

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
