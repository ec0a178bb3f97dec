//! Minimal `.tar.gz` writer (POSIX ustar in RFC 1952 gzip) for text files with short ASCII names.
//!
//! **Tests**  A live scenario opens it with Python's `gzip` and `tarfile`, which verify both checksums.

use flate2::Compression;
use flate2::write::GzEncoder;
use std::collections::BTreeMap;
use std::io::Write;

const BLOCK: usize = 512;
const NAME_BYTES_MAX: usize = 100;
const LEVEL: Compression = Compression::new(3);

/// Packs all files under one directory.
pub(super) fn pack(dir: &str, files: &BTreeMap<String, String>, now_s: u64) -> Vec<u8> {
    let mut tar = Vec::new();
    for (name, text) in files {
        tar.extend(header(&format!("{dir}/{name}"), text.len(), now_s));
        tar.extend(text.as_bytes());
        tar.resize(tar.len().next_multiple_of(BLOCK), 0);
    }
    tar.resize(tar.len() + 2 * BLOCK, 0);
    let mut gzip = GzEncoder::new(Vec::new(), LEVEL);
    gzip.write_all(&tar).and_then(|()| gzip.finish()).expect("writing to a Vec cannot fail")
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

#[cfg(test)]
mod tests {
    #[test]
    fn the_archive_decompresses_with_a_valid_checksum() {
        let packed = super::pack("bundle", &[("a.txt".to_owned(), "text".to_owned())].into(), 0);
        let tar = std::io::read_to_string(flate2::read::GzDecoder::new(&packed[..])).unwrap();
        assert!(tar.starts_with("bundle/a.txt\0") && tar[super::BLOCK..].starts_with("text\0"));
    }
}
