//! Validation of uploaded ZIP archives: zip, wheel, jar and NAR files.
//!
//! This gives the uploader an early error. Safety does not depend on it, because archives are extracted only in the sandbox.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;
use zip::ZipArchive;

const ENTRIES_MAX: usize = 200_000;
const EXTRACTED_BYTES_MAX: u64 = 1 << 30;

/// Accepts any file that is not an archive. It blocks while it decompresses all entries.
///
/// # Errors
/// The archive is corrupt or too large, or has a link or a path that leaves its directory.
pub fn check_archive(code: &Path) -> Result<(), String> {
    let mut file =
        File::open(code).map_err(|error| format!("cannot read the uploaded file: {error}; upload it again"))?;
    let mut magic = [0; 4];
    if file.read_exact(&mut magic).is_err() || magic != *b"PK\x03\x04" {
        return Ok(());
    }
    let mut archive = ZipArchive::new(BufReader::new(file)).map_err(corrupt)?;
    if archive.len() > ENTRIES_MAX {
        return Err(format!("the archive has more than {ENTRIES_MAX} entries; remove unused dependencies"));
    }
    let mut total = 0u64;
    for index in 0..archive.len() {
        let entry = archive.by_index(index).map_err(corrupt)?;
        check_entry(&String::from_utf8_lossy(entry.name_raw()), entry.is_symlink())?;
        let size = entry.size();
        total = total.saturating_add(size);
        if total > EXTRACTED_BYTES_MAX {
            let limit = EXTRACTED_BYTES_MAX >> 30;
            return Err(format!("the archive extracts to more than {limit} GiB; remove unused files"));
        }
        if io::copy(&mut entry.take(size + 1), &mut io::sink()).map_err(corrupt)? != size {
            return Err(corrupt("an entry does not have its declared size"));
        }
    }
    Ok(())
}

fn check_entry(name: &str, is_link: bool) -> Result<(), String> {
    let problem = if is_link {
        "is a symbolic link"
    } else if name.starts_with(['/', '\\']) || matches!(name.as_bytes(), [_, b':', b'/' | b'\\', ..]) {
        "has an absolute path"
    } else if name.split(['/', '\\']).any(|part| part == "..") {
        "has '..' in its path"
    } else {
        return Ok(());
    };
    let name = &name[..name.floor_char_boundary(200)];
    Err(format!("archive entry {name:?} {problem}; pack only regular files from inside one directory"))
}

fn corrupt(error: impl std::fmt::Display) -> String {
    format!("the archive is unreadable: {error}; create it again, with Deflate compression and no password")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{Cursor, Write};
    use zip::ZipWriter;
    use zip::write::SimpleFileOptions;

    fn archive(name: &str) -> Vec<u8> {
        let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
        writer.start_file(name, SimpleFileOptions::default()).unwrap();
        writer.write_all(&[0; 5000]).unwrap();
        writer.finish().unwrap().into_inner()
    }

    fn with_declared_size(size: u32) -> Vec<u8> {
        let mut bytes = archive("zeros");
        let central_header = bytes.windows(4).position(|magic| magic == b"PK\x01\x02").unwrap();
        for offset in [22, central_header + 24] {
            bytes[offset..offset + 4].copy_from_slice(&size.to_le_bytes());
        }
        bytes
    }

    fn check(bytes: &[u8]) -> Result<(), String> {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(bytes).unwrap();
        check_archive(file.path())
    }

    #[test]
    fn ordinary_archives_and_other_files_pass() {
        for bytes in [&archive("src/a..b.py")[..], &with_declared_size(5000), b"", b"PK = 1\n", b"\0asm"] {
            assert_eq!(check(bytes), Ok(()));
        }
    }

    #[test]
    fn paths_that_leave_the_directory_are_refused() {
        for name in ["../a", "a/../../b", "a\\..\\b"] {
            assert!(check(&archive(name)).unwrap_err().contains("'..'"), "{name}");
        }
        for name in ["/a", "\\a", "C:\\a"] {
            assert!(check(&archive(name)).unwrap_err().contains("absolute"), "{name}");
        }
    }

    #[test]
    fn links_are_refused() {
        let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
        writer.add_symlink("link", "target", SimpleFileOptions::default()).unwrap();
        assert!(check(&writer.finish().unwrap().into_inner()).unwrap_err().contains("symbolic link"));
    }

    #[test]
    fn bombs_are_refused_whatever_size_they_declare() {
        assert!(check(&with_declared_size(2 << 30)).unwrap_err().contains("more than 1 GiB"));
        assert!(check(&with_declared_size(10)).unwrap_err().contains("unreadable"));
    }

    #[test]
    fn a_truncated_archive_is_refused() {
        assert!(check(&archive("a")[..60]).unwrap_err().contains("unreadable"));
    }
}
