//! Durable directory creation and directory fsync.

use crate::retry::retry_open;
use rustix::io::Errno;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// Creates a directory and its missing ancestors, and makes their entries durable. Otherwise even an fsynced file is lost on
/// power failure together with the entry of an ancestor.
///
/// # Errors
/// If a directory cannot be created or its parent cannot be fsynced.
pub fn create_dir_durable(path: &Path) -> io::Result<()> {
    let parents = parents_of_missing(path);
    std::fs::create_dir_all(path)?;
    parents.iter().try_for_each(|parent| sync_dir(parent))
}

/// The directories that gain an entry when `path` is created, deepest first.
fn parents_of_missing(path: &Path) -> Vec<PathBuf> {
    let missing = path.ancestors().take_while(|above| !above.as_os_str().is_empty() && !above.exists());
    missing.map(|made| parent_of(made).to_path_buf()).collect()
}

fn parent_of(path: &Path) -> &Path {
    path.parent().filter(|above| !above.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."))
}

/// Fsyncs a directory, making its entries durable.
///
/// # Errors
/// On an I/O error. File systems without directory fsync, and directories without read permission, are not errors.
pub fn sync_dir(path: &Path) -> io::Result<()> {
    let is_errno = |errno: Errno| move |error: &io::Error| error.raw_os_error() == Some(errno.raw_os_error());
    match retry_open(|| File::open(path)) {
        Err(error) if is_errno(Errno::ACCESS)(&error) => {
            rustix::fs::sync();
            Ok(())
        }
        Err(error) => Err(error),
        Ok(dir) => match dir.sync_all() {
            Err(error) if is_errno(Errno::INVAL)(&error) => Ok(()),
            done => done,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parent_of_each_new_directory_is_synced() {
        let dir = tempfile::tempdir().unwrap();
        let there = dir.path().join("there");
        std::fs::create_dir(&there).unwrap();
        let path = there.join("a/b/c");
        assert_eq!(parents_of_missing(&path), [there.join("a/b"), there.join("a"), there.clone()]);
        create_dir_durable(&path).unwrap();
        assert!(path.is_dir());
        assert_eq!(parents_of_missing(&path), [""; 0].map(PathBuf::from), "nothing is new any more");
        create_dir_durable(&path).unwrap();
    }

    #[test]
    fn the_parent_of_a_bare_name_is_the_working_directory() {
        assert_eq!(parents_of_missing(Path::new("no-such-folder")), [PathBuf::from(".")]);
        assert_eq!(parents_of_missing(Path::new("no-such-folder/log")), ["no-such-folder", "."].map(PathBuf::from));
        assert_eq!(parents_of_missing(Path::new("./no-such-folder")), [PathBuf::from(".")]);
    }

    #[test]
    fn a_file_in_the_way_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("file"), b"").unwrap();
        create_dir_durable(&dir.path().join("file")).unwrap_err();
        create_dir_durable(&dir.path().join("file/below")).unwrap_err();
    }
}
