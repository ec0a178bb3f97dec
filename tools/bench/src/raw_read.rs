//! Catch-up baseline: one thread reads a backlog's files sequentially with a cold page cache.
//!
//! It reads once buffered and once with direct I/O, because a server may do either. The files are then evicted, so that the
//! server also finds them cold. They are never written.

use super::child;
use super::probe::{Aligned, evict, open_direct, write_through};
use super::report::mb_per_s;
use client::clock;
use std::fs::File;
use std::io;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// One read, in bytes. Smaller files hold no backlog.
const READ_BYTES: usize = 1 << 20;
/// File timestamps may lag the clock by this many milliseconds.
const FILE_CLOCK_LAG_MS: u64 = 20;

/// The files of a backlog, oldest first.
#[derive(Debug)]
pub(super) struct BacklogFiles(Vec<PathBuf>);

/// Megabytes per second.
#[derive(Debug)]
pub(super) struct RawRead {
    pub(super) buffered: f64,
    /// `None` if the volume does not support direct I/O.
    pub(super) direct: Option<f64>,
    pub(super) bytes: u64,
}

impl BacklogFiles {
    /// The large files under `dir` that were modified since `unix_ms`.
    pub(super) fn written_since(dir: &Path, unix_ms: u64) -> io::Result<Self> {
        let mut files = Vec::new();
        find(dir, UNIX_EPOCH + Duration::from_millis(unix_ms.saturating_sub(FILE_CLOCK_LAG_MS)), &mut files)?;
        if files.is_empty() {
            let dir = dir.display();
            return Err(io::Error::other(format!(
                "no file in {dir} has got the backlog: name the server's data directory"
            )));
        }
        files.sort();
        Ok(Self(files.into_iter().map(|(_, path)| path).collect()))
    }

    /// A file of this size, for a server whose data files are unknown.
    pub(super) fn substitute(dir: &Path, bytes: u64) -> io::Result<Self> {
        let uninterrupted = child::children();
        std::fs::create_dir_all(dir)?;
        drop(uninterrupted);
        let path = dir.join("backlog");
        write_through(&File::create(&path)?, bytes)?;
        Ok(Self(vec![path]))
    }

    /// Reads up to `wanted` bytes, buffered and then direct.
    pub(super) fn read_cold(&self, wanted: u64) -> io::Result<RawRead> {
        self.evict()?;
        let (bytes, buffered) = self.read(wanted, |path| File::open(path))?;
        let direct = match self.read(wanted, |path| open_direct(File::options().read(true), path)) {
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => None,
            read => Some(read?.1),
        };
        Ok(RawRead { buffered, direct, bytes })
    }

    fn evict(&self) -> io::Result<()> {
        self.0.iter().try_for_each(|path| unless_gone(File::open(path))?.as_ref().map_or(Ok(()), evict))
    }

    fn read(&self, wanted: u64, open: impl Fn(&Path) -> io::Result<File>) -> io::Result<(u64, f64)> {
        let mut memory = Aligned::new(READ_BYTES);
        let buffer = memory.bytes();
        let mut bytes = 0;
        let mut took = Duration::ZERO;
        for path in &self.0 {
            let Some(mut file) = unless_gone(open(path))? else { continue };
            let mut read = READ_BYTES;
            while read == READ_BYTES && bytes < wanted {
                let start = clock::now();
                read = file.read(buffer)?;
                // Preallocated space is not backlog, and reading it may not touch the disk.
                if buffer.iter().take(read).all(|byte| *byte == 0) {
                    break;
                }
                took += start.elapsed();
                bytes += read as u64;
            }
            // Evict file by file: a VM that frees a gigabyte at once stalls while returning it to its host.
            evict(&file)?;
        }
        if bytes == 0 {
            return Err(io::Error::other("the files hold no backlog: name the server's data directory"));
        }
        Ok((bytes, mb_per_s(bytes, took)))
    }
}

fn find(dir: &Path, since: SystemTime, found: &mut Vec<(SystemTime, PathBuf)>) -> io::Result<()> {
    for entry in unless_gone(std::fs::read_dir(dir))?.into_iter().flatten() {
        let entry = entry?;
        let Some(metadata) = unless_gone(entry.metadata())? else { continue };
        if metadata.is_dir() {
            find(&entry.path(), since, found)?;
        } else if metadata.is_file() && metadata.len() >= READ_BYTES as u64 && metadata.modified()? >= since {
            found.push((metadata.modified()?, entry.path()));
        }
    }
    Ok(())
}

/// The server renames and removes files meanwhile.
fn unless_gone<T>(done: io::Result<T>) -> io::Result<Option<T>> {
    match done {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        done => done.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_files_and_preallocated_space_are_not_read() {
        let dir = tempfile::tempdir().unwrap();
        let began = clock::wall_ms();
        let [old, new] = ["old", "new"].map(|name| File::create(dir.path().join(name)).unwrap());
        write_through(&old, 1 << 20).unwrap();
        old.set_modified(UNIX_EPOCH).unwrap();
        assert!(BacklogFiles::written_since(dir.path(), began).is_err());
        write_through(&new, 2 << 20).unwrap();
        new.set_len(8 << 20).unwrap();
        let stored = BacklogFiles::written_since(dir.path(), began).unwrap();
        assert_eq!(stored.read_cold(u64::MAX).unwrap().bytes, 2 << 20);
    }
}
