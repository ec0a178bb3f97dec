//! Minimal `.tar.gz` writer (POSIX ustar in RFC 1952 gzip) for text files with short ASCII names.
//!
//! **Tests**  A live scenario opens it with Python's `gzip` and `tarfile`, which verify both checksums.

use std::collections::BTreeMap;

const BLOCK: usize = 512;
const NAME_BYTES_MAX: usize = 100;
/// Deflate, no flags, no time, Unix.
const GZIP_HEAD: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3];
const LEVEL: u8 = 3;

/// Packs all files under one directory.
pub(super) fn pack(dir: &str, files: &BTreeMap<String, String>, now_s: u64) -> Vec<u8> {
    let mut tar = Vec::new();
    for (name, text) in files {
        tar.extend(header(&format!("{dir}/{name}"), text.len(), now_s));
        tar.extend(text.as_bytes());
        tar.resize(tar.len().next_multiple_of(BLOCK), 0);
    }
    tar.resize(tar.len() + 2 * BLOCK, 0);
    // The format keeps the low 32 bits of the length.
    let tail = [crc32(&tar), tar.len() as u32].map(u32::to_le_bytes).concat();
    [&GZIP_HEAD[..], &miniz_oxide::deflate::compress_to_vec(&tar, LEVEL), &tail].concat()
}

fn header(name: &str, bytes: usize, now_s: u64) -> [u8; BLOCK] {
    assert!(name.len() <= NAME_BYTES_MAX, "archive: file names are generated and short");
    let mut head = [0; BLOCK];
    // Mode, owner, group, size, time, blanks for the checksum, and the kind: a file.
    let numbers = format!("{:07o}\0{:07o}\0{:07o}\0{bytes:011o}\0{now_s:011o}\0        0", 0o600, 0, 0);
    for (at, field) in [(0, name), (100, &numbers), (257, "ustar\x0000")] {
        head[at..at + field.len()].copy_from_slice(field.as_bytes());
    }
    let sum: u32 = head.iter().copied().map(u32::from).sum();
    head[148..155].copy_from_slice(format!("{sum:06o}\0").as_bytes());
    head
}

/// The IEEE 802.3 CRC, not the CRC32C of Pulsar payloads.
fn crc32(bytes: &[u8]) -> u32 {
    let of_byte = |byte: usize| (0..8).fold(byte as u32, |crc, _| (crc >> 1) ^ ((crc & 1) * 0xedb8_8320));
    let table: [u32; 256] = std::array::from_fn(of_byte);
    !bytes.iter().fold(!0, |crc: u32, byte| table[usize::from(crc as u8 ^ byte)] ^ (crc >> 8))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_checksum_has_its_published_check_value() {
        assert_eq!(super::crc32(b"123456789"), 0xcbf4_3926);
    }
}
