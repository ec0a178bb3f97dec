//! The CRC32C of two pieces from that of each, without another look at their bytes.
//!
//! **What**  A checksum is a polynomial over GF(2), highest power in the lowest bit. Appending `n` bytes multiplies the one of
//! the front by x^(8n). `crc32c::crc32c_combine` builds its matrices anew in each call, which takes longer than reading a batch.

/// x^32 modulo Castagnoli's polynomial.
const OVERFLOW: u32 = 0x82f6_3b78;
/// The polynomial 1.
const ONE: u32 = 1 << 31;

/// At `k`: what 2^k more bytes multiply a checksum by.
const FACTORS: [u32; usize::BITS as usize] = {
    let mut factors = [ONE >> 8; usize::BITS as usize];
    let mut k = 1;
    while k < factors.len() {
        factors[k] = product(factors[k - 1], factors[k - 1]);
        k += 1;
    }
    factors
};

const fn product(left: u32, right: u32) -> u32 {
    let (mut sum, mut bit) = (0, 0);
    while bit < u32::BITS {
        sum = (sum >> 1) ^ (OVERFLOW * (sum & 1)) ^ (right * ((left >> bit) & 1));
        bit += 1;
    }
    sum
}

/// The checksum of a piece with the checksum `front`, followed by `back_bytes` bytes with the checksum `back`.
pub(crate) fn joined(front: u32, back: u32, back_bytes: usize) -> u32 {
    let factors = FACTORS.iter().enumerate().filter(|(k, _)| (back_bytes >> k) & 1 == 1);
    factors.fold(front, |moved, (_, factor)| product(moved, *factor)) ^ back
}

#[cfg(test)]
mod tests {
    use super::joined;
    use crate::Rng;
    use crc32c::crc32c;

    #[test]
    fn two_checksums_give_that_of_the_whole_wherever_it_was_cut() {
        let mut rng = Rng::new(1);
        let whole: Vec<u8> = (0..40_000).flat_map(|_| rng.next_u64().to_le_bytes()).collect();
        for at in [0, 1, 7, 46, 4096, 57_857, 319_999, 320_000] {
            let (front, back) = whole.split_at(at);
            assert_eq!(joined(crc32c(front), crc32c(back), back.len()), crc32c(&whole), "cut at {at}");
        }
        let longest = u32::MAX as usize;
        assert_eq!(joined(7, 9, longest), crc32c::crc32c_combine(7, 9, longest));
    }
}
