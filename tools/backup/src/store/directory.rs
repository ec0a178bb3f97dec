//! Object store in a local directory. Files are readable only by their owner, since messages are stored unencrypted.

use super::{Listing, ObjectInfo};
use crate::segment::ALIGNMENT;
use bytes::Bytes;
use client::exit::Failure;
use object::Tier;
use rustix::fs::{OFlags, fcntl_setfl};
use std::cell::Cell;
use std::fs::{DirBuilder, File};
use std::io::ErrorKind;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};
use tokio::sync::RwLock;

/// Smaller files go through the page cache.
const DIRECT_BYTES_MIN: usize = 256 << 10;

#[derive(Debug)]
pub(crate) struct Directory {
    pub(super) root: PathBuf,
    /// A write continues after its future is dropped; a listing waits for it.
    writes: Arc<RwLock<()>>,
    pub(super) is_full: Cell<bool>,
}

impl Directory {
    pub(super) fn new(root: &str) -> Self {
        Self { root: root.into(), writes: Arc::default(), is_full: Cell::new(false) }
    }

    pub(super) async fn put(&self, key: &str, file: Bytes) -> Result<(), Failure> {
        let in_flight = Arc::clone(&self.writes).read_owned().await;
        self.run_blocking(key, "write", move |path| {
            let _in_flight = in_flight;
            let part = path.with_added_extension("part");
            create_dir(parent(path))?;
            write(&part, &file).and_then(|()| fs::rename(&part, path)).inspect_err(|_| drop(fs::remove_file(&part)))?;
            File::open(parent(path))?.sync_all()
        })
        .await
    }

    pub(super) async fn get(&self, key: &str) -> Result<Option<Bytes>, Failure> {
        self.run_blocking(key, "read", |path| Ok(if_exists(fs::read(path))?.map(Bytes::from))).await
    }

    pub(super) async fn list(&self, prefix: &str) -> Result<Listing, Failure> {
        drop(self.writes.write().await);
        let key = prefix.to_owned();
        self.run_blocking(prefix, "list", move |path| {
            let mut listing = Listing::new();
            walk(path, &key, &mut listing).map(|()| listing)
        })
        .await
    }

    pub(super) async fn delete(&self, key: &str) -> Result<(), Failure> {
        let is_segment = key.starts_with("pieces/");
        self.run_blocking(key, "delete", move |path| {
            let existed = if_exists(fs::remove_file(path))?.is_some();
            if is_segment {
                // Succeeds only after the last segment is deleted.
                drop(fs::remove_dir(parent(path)));
            } else if existed {
                // Fsync, so that a power failure cannot bring back a manifest whose segments are gone.
                File::open(parent(path))?.sync_all()?;
            }
            Ok(())
        })
        .await
    }

    async fn run_blocking<T: Send + 'static>(
        &self,
        key: &str,
        verb: &str,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Failure> {
        let path = self.root.join(key);
        let what = format!("cannot {verb} {}", path.display());
        let done = tokio::task::spawn_blocking(move || work(&path)).await;
        done.map_err(io::Error::other).flatten().map_err(|error| match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
                self.is_full.set(true);
                Failure::io(what, error).hint("free some space: `meridian backup prune` deletes old backups")
            }
            _ => Failure::io(what, error),
        })
    }
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."))
}

fn if_exists<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

fn create_dir(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    create_dir(parent(path))?;
    match DirBuilder::new().mode(0o700).create(path) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
        _ => File::open(parent(path))?.sync_all(),
    }
}

/// Uses direct I/O where supported: it saves a copy and does not evict a local server's page cache.
fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    let mut written = 0;
    if bytes.len() >= DIRECT_BYTES_MIN && fcntl_setfl(&file, OFlags::DIRECT).is_ok() {
        let blocks = &bytes[..bytes.len() / ALIGNMENT * ALIGNMENT];
        match file.write_all_at(blocks, 0) {
            Ok(()) => written = blocks.len(),
            Err(error) if error.kind() == ErrorKind::InvalidInput => (),
            Err(error) => return Err(error),
        }
        fcntl_setfl(&file, OFlags::empty())?;
    }
    file.write_all_at(&bytes[written..], written as u64)?;
    file.sync_data()
}

fn walk(path: &Path, key: &str, listing: &mut Listing) -> io::Result<()> {
    for entry in if_exists(fs::read_dir(path))?.into_iter().flatten() {
        let entry = entry?;
        let key = format!("{key}/{}", entry.file_name().to_string_lossy());
        match if_exists(entry.metadata())? {
            Some(found) if found.is_dir() => walk(&entry.path(), &key, listing)?,
            Some(found) => drop(listing.insert(key, ObjectInfo { bytes: found.len(), tier: Tier::Online, etag: None })),
            None => (),
        }
    }
    Ok(())
}
