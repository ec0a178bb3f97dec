//! Blocking access to a granted directory. No symbolic link is followed.

use crate::framework::{Context, Error};
use rustix::fs::{self, AtFlags, Dir, FileType, Mode, OFlags};
use rustix::io::Errno;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::OsStringExt;
use std::path::Path;

const ENTRIES_MAX: usize = 100_000;
/// Without `NONBLOCK`, opening a named pipe would hang.
const FLAGS: OFlags = OFlags::NOFOLLOW.union(OFlags::CLOEXEC).union(OFlags::NONBLOCK);

pub(crate) struct Directory(OwnedFd);

/// A regular file. The order is by modification time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    modified: (i64, i128),
    pub(crate) name: OsString,
    pub(crate) inode: u64,
    pub(crate) size: u64,
}

pub(crate) async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Error> {
    tokio::task::spawn_blocking(work).await.map_err(Error::new)
}

impl Directory {
    pub(crate) fn granted(context: &dyn Context, path: &str) -> Result<Self, Error> {
        Self::at(context.open_directory(path)?, ".").map_err(|error| Error::new(format!("cannot open {path}: {error}")))
    }

    pub(crate) fn at(parent: impl AsFd, name: &str) -> io::Result<Self> {
        Ok(Self(fs::openat(parent, name, FLAGS | OFlags::DIRECTORY, Mode::empty())?))
    }

    pub(crate) fn list(&self) -> io::Result<Vec<Entry>> {
        if fs::fstat(&self.0)?.st_nlink == 0 {
            return Err(io::Error::other("it was deleted"));
        }
        let mut entries = Vec::new();
        for (count, entry) in Dir::read_from(&self.0)?.enumerate() {
            if count > ENTRIES_MAX {
                return Err(io::Error::other(format!("it has more than {ENTRIES_MAX} entries; remove old ones")));
            }
            let name = OsString::from_vec(entry?.file_name().to_bytes().to_vec());
            match fs::statat(&self.0, &name, AtFlags::SYMLINK_NOFOLLOW) {
                Ok(stat) if FileType::from_raw_mode(stat.st_mode).is_file() => {
                    let modified = (stat.st_mtime, stat.st_mtime_nsec.into());
                    entries.push(Entry { modified, name, inode: stat.st_ino, size: stat.st_size.cast_unsigned() });
                }
                Ok(_) | Err(Errno::NOENT) => {}
                Err(error) => return Err(error.into()),
            }
        }
        entries.sort_unstable();
        Ok(entries)
    }

    /// `name` has no slash.
    pub(crate) fn open(&self, name: impl AsRef<Path>) -> io::Result<File> {
        Ok(fs::openat(&self.0, name.as_ref(), FLAGS, Mode::empty())?.into())
    }

    /// The directory and the last segment of a path, none of whose segments is `..`.
    pub(crate) fn parent<'p>(&self, path: &'p str, creates: bool) -> io::Result<(Self, &'p str)> {
        let (parents, name) = path.rsplit_once('/').unwrap_or((".", path));
        let mut directory = Self(self.0.try_clone()?);
        for segment in parents.split('/') {
            match creates.then(|| fs::mkdirat(&directory.0, segment, Mode::from_raw_mode(0o777))) {
                Some(Ok(())) => directory.sync()?,
                None | Some(Err(Errno::EXIST)) => {}
                Some(Err(error)) => return Err(error.into()),
            }
            directory = Self::at(&directory.0, segment)?;
        }
        Ok((directory, name))
    }

    /// Creates or replaces a file atomically and durably.
    pub(crate) fn put(&self, name: &str, content: &[u8]) -> io::Result<()> {
        let temporary = temporary(name);
        self.unlink(&temporary)?;
        let flags = FLAGS | OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL;
        let mut file = File::from(fs::openat(&self.0, &temporary, flags, Mode::from_raw_mode(0o666))?);
        file.write_all(content).and_then(|()| file.sync_all()).inspect_err(|_| drop(self.unlink(&temporary)))?;
        self.publish(&file, name)
    }

    fn publish(&self, file: &File, name: &str) -> io::Result<()> {
        let temporary = temporary(name);
        // During a slow fsync, the next session may have started the same file.
        if fs::statat(&self.0, &temporary, AtFlags::SYMLINK_NOFOLLOW)?.st_ino != fs::fstat(file)?.st_ino {
            return Err(io::Error::other("another instance is writing it"));
        }
        fs::renameat(&self.0, &temporary, &self.0, name)?;
        self.sync()
    }

    /// Also removes the remains of an interrupted `put`.
    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        self.unlink(&temporary(name))?;
        self.unlink(name)
    }

    pub(crate) fn sync(&self) -> io::Result<()> {
        Ok(fs::fsync(&self.0)?)
    }

    fn unlink(&self, name: &str) -> io::Result<()> {
        match fs::unlinkat(&self.0, name, AtFlags::empty()) {
            Err(Errno::NOENT) => Ok(()),
            result => Ok(result?),
        }
    }
}

fn temporary(name: &str) -> String {
    format!(".{name}.tmp")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replaced_writer_does_not_publish_the_file_of_its_successor() {
        let root = tempfile::tempdir().unwrap();
        let directory = Directory::at(File::open(root.path()).unwrap(), ".").unwrap();
        let [first, second] = [(); 2].map(|()| {
            directory.remove("a").unwrap();
            File::create(root.path().join(temporary("a"))).unwrap()
        });
        assert!(directory.publish(&first, "a").is_err());
        directory.publish(&second, "a").unwrap();
    }
}
