//! Tells whether the page cache has survived since the log was last written.
//!
//! The kernel discards the pages that it could not write, and a failed disk cannot record that. So a restart trusts the cache only
//! if it finds a token in memory, which an I/O error removes. The token is a symbolic link: it is created atomically, and never followed.

use bookie::layout::BootTag;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};

const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// An operator changes it when cached pages may have been lost while the node was down.
const GENERATION_FILE: &str = "cache-generation";

/// The evidence that no write of one log has failed.
#[derive(Debug)]
pub(crate) struct CacheToken {
    path: PathBuf,
    value: PathBuf,
    is_published: bool,
}

impl CacheToken {
    /// Takes over the previous process's token, if `sync` succeeds in making that process's writes durable.
    pub(crate) fn claim(dir: &Path, trusts_cache: bool, sync: impl FnOnce() -> io::Result<()>) -> io::Result<Self> {
        let runtime = std::env::var_os("RUNTIME_DIRECTORY").and_then(|paths| std::env::split_paths(&paths).next());
        let log = std::fs::metadata(dir)?;
        let name = format!("meridian-log-{}-{}", log.dev(), log.ino());
        let path = runtime.unwrap_or_else(|| "/dev/shm".into()).join(name);
        // A token that cannot be removed proves nothing.
        let found = std::fs::read_link(&path).ok().filter(|_| std::fs::remove_file(&path).is_ok() && trusts_cache);
        sync()?;
        let was_found = found.is_some();
        let mut token = Self { path, value: found.unwrap_or_else(|| random().into()), is_published: false };
        if was_found {
            token.publish();
        }
        Ok(token)
    }

    /// Without a boot id, every start counts as a reboot.
    pub(crate) fn tag(&self, dir: &Path) -> BootTag {
        let mut id = std::fs::read(BOOT_ID).unwrap_or_else(|_| random().into_bytes());
        id.extend_from_slice(self.value.as_os_str().as_encoded_bytes());
        id.extend(std::fs::read(dir.join(GENERATION_FILE)).unwrap_or_default());
        BootTag::of(&id)
    }

    /// Called when the log uses write caching.
    pub(crate) fn publish(&mut self) {
        if !std::mem::replace(&mut self.is_published, true)
            && let Err(error) = symlink(&self.value, &self.path)
        {
            tracing::warn!(path = %self.path.display(), %error, "cannot create the token of write caching, so a crash counts as a power loss; set RUNTIME_DIRECTORY to a writable tmpfs");
        }
    }

    /// Called after an I/O error.
    pub(crate) fn revoke(self) {
        if let Err(error) = std::fs::remove_file(&self.path)
            && self.path.is_symlink()
        {
            tracing::error!(path = %self.path.display(), %error, "cached writes may be lost: remove this file before the node starts again");
        }
    }
}

fn random() -> String {
    RandomState::new().hash_one(0).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tag_survives_a_crash_but_no_failed_fsync() {
        let dir = tempfile::tempdir().unwrap();
        let start = || {
            let mut token = CacheToken::claim(dir.path(), true, || Ok(())).unwrap();
            token.publish();
            (token.tag(dir.path()), token)
        };
        let (first, _) = start();
        let (after_crash, token) = start();
        assert_eq!(first, after_crash);
        token.revoke();
        let (after_failure, _) = start();
        assert_ne!(after_failure, first);
        assert!(CacheToken::claim(dir.path(), true, || Err(io::ErrorKind::StorageFull.into())).is_err());
        let (after_failed_start, token) = start();
        assert_ne!(after_failed_start, after_failure);
        token.revoke();
    }
}
