//! Small JSON files that are replaced atomically and durably, even on a full disk.
//!
//! A spare file of the same size is overwritten, fsynced and exchanged with the file. This needs a file system that writes in
//! place and supports `RENAME_EXCHANGE`; elsewhere the spare is recreated each time. The spare is never read.
//!
//! **Tests**  `node_identity.rs`.

use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// Both files are padded to a multiple of this size, so that growing numbers need no new space.
pub(crate) const BLOCK: usize = 4096;

/// `None` if the file does not exist. `remedy` ends the error for a damaged one.
pub(crate) fn load<T: DeserializeOwned>(path: &Path, remedy: &str) -> io::Result<Option<T>> {
    match fs::read(path) {
        Ok(bytes) => serde_json::from_slice(&bytes).map(Some).map_err(|error| {
            io::Error::new(io::ErrorKind::InvalidData, format!("{} is damaged: {error}; {remedy}", path.display()))
        }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

pub(crate) fn store(parent: &Path, name: &str, value: &impl Serialize) -> io::Result<()> {
    let dir = File::open(parent)?;
    let spare = parent.join(format!("{name}.spare"));
    // If a process exited before it fsynced the exchange, the current spare may still have the file's name on disk.
    dir.sync_all()?;
    let mut file = File::options().write(true).create(true).truncate(false).open(&spare)?;
    let mut text = serde_json::to_vec_pretty(value)?;
    // Never shrink the file: freed blocks may not be available again.
    let len = usize::try_from(file.metadata()?.len()).unwrap_or(0).max(text.len() + 1).next_multiple_of(BLOCK);
    text.resize(len - 1, b' ');
    text.push(b'\n');
    file.write_all(&text)?;
    file.sync_all()?;
    swap(&spare, &parent.join(name))?;
    // Never report this as a full disk: it is now unknown which file has which name.
    dir.sync_all().map_err(io::Error::other)
}

/// Durably deletes the file and its spare, if they exist.
pub(crate) fn delete(parent: &Path, name: &str) -> io::Result<()> {
    for path in [parent.join(format!("{name}.spare")), parent.join(name)] {
        match fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Ok(()) | Err(_) => (),
        }
    }
    files::sync_dir(parent)
}

/// After a full disk or exhausted file descriptors the file is unchanged, and the node keeps serving.
pub(crate) fn is_transient(error: &io::Error) -> bool {
    files::is_full(error) || files::is_out_of_files(error)
}

/// Exchanges the two files atomically; if that is not possible, renames `new` over `old`.
fn swap(new: &Path, old: &Path) -> io::Result<()> {
    match renameat_with(CWD, new, CWD, old, RenameFlags::EXCHANGE) {
        Ok(()) => Ok(()),
        // `old` does not exist yet, or the exchange is not supported.
        Err(Errno::NOENT | Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => fs::rename(new, old),
        Err(error) => Err(error.into()),
    }
}
