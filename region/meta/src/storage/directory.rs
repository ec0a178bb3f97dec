//! The files of one metadata node, and their consistency checks.
//!
//! ```text
//! identity            the owning node, written once
//! log                 vote and entries (`wal`)
//! snapshot            the state machine as of one entry (`snapshots`); absent at first
//! *.new, *.received   temporary files that were never renamed; removed at the next start
//! ```
//!
//! **Tests**  `directory/tests.rs`: each file missing, damaged, or from another node.

use crate::error::{IoFailure, OpenError};
use crate::fatal::FatalSwitch;
use crate::storage::identity::Identity;
use crate::storage::log_recovery::{AlignError, Peers, RecoveredLog};
use crate::storage::log_store::LogStore;
use crate::storage::snapshots::{DRAFTS, Snapshots};
use crate::storage::state_machine::StateMachine;
use crate::storage::wal::{FileOptions, LogFile, sync_dir};
use std::hash::{BuildHasher, RandomState};
use std::path::Path;

pub(crate) const IDENTITY_FILE: &str = "identity";
pub(crate) const LOG_FILE: &str = "log";
pub(crate) const SNAPSHOT_FILE: &str = "snapshot";

/// Opens a node's files, or creates them in an empty directory. Blocks.
///
/// # Errors
/// [`OpenError`] when a file is missing, damaged or foreign. Nothing is changed then, except that leftovers of
/// unfinished files are gone.
pub(crate) fn open_directory(
    dir: &Path,
    node: u64,
    options: FileOptions,
    peers: Peers,
    fatal: &FatalSwitch,
) -> Result<(LogStore, StateMachine), OpenError> {
    create_dir(dir)?;
    remove_leftovers(dir)?;
    let identity_path = dir.join(IDENTITY_FILE);
    let log_path = dir.join(LOG_FILE);
    let identity = Identity::read(&identity_path)?;
    let snapshots = Snapshots::open(&dir.join(SNAPSHOT_FILE), options, fatal)?;
    let has_log =
        log_path.try_exists().map_err(|source| IoFailure { what: "look for", path: log_path.clone(), source })?;
    if !has_log {
        if identity.is_some() || snapshots.current().is_some() {
            let what = "the file is missing, though this directory had one".to_owned();
            return Err(OpenError::Damaged { path: log_path, offset: 0, what });
        }
        LogFile::create(&log_path, node, new_stream(), options)?;
    }
    let mut log = RecoveredLog::read(&log_path, options)?;
    check_owner(dir, node, identity, &log.file)?;
    let covered = snapshots.current().and_then(|meta| meta.last_log_id);
    log.align_with_snapshot(covered, peers).map_err(|error| match error {
        AlignError::Io(failure) => failure.into(),
        AlignError::Gap(what) => OpenError::Damaged { path: snapshots.path().to_owned(), offset: 0, what },
    })?;
    if identity.is_none() {
        Identity::new(node, log.file.stream()).write(&identity_path)?;
    }
    let log = LogStore::start(log, snapshots.covered(), fatal.clone())?;
    Ok((log, StateMachine::new(snapshots, fatal.clone())))
}

/// Creates the directory and any missing parents, and fsyncs the new directory entries.
fn create_dir(dir: &Path) -> Result<(), OpenError> {
    let failed = |source| IoFailure { what: "create the directory", path: dir.to_owned(), source };
    let mut missing = Vec::new();
    for dir_path in dir.ancestors().filter(|dir_path| !dir_path.as_os_str().is_empty()) {
        if dir_path.try_exists().map_err(failed)? {
            break;
        }
        missing.push(dir_path);
    }
    std::fs::create_dir_all(dir).map_err(failed)?;
    for dir_path in missing {
        let parent = dir_path.parent().filter(|parent| !parent.as_os_str().is_empty());
        sync_dir(parent.unwrap_or_else(|| Path::new(".")))?;
    }
    Ok(())
}

fn remove_leftovers(dir: &Path) -> Result<(), OpenError> {
    for (name, extension) in
        [IDENTITY_FILE, LOG_FILE, SNAPSHOT_FILE].iter().flat_map(|name| DRAFTS.map(|draft| (name, draft)))
    {
        let path = dir.join(name).with_extension(extension);
        match std::fs::remove_file(&path) {
            Ok(()) => (),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => (),
            Err(source) => return Err(IoFailure { what: "remove", path, source }.into()),
        }
    }
    Ok(())
}

fn check_owner(dir: &Path, node: u64, identity: Option<Identity>, log: &LogFile) -> Result<(), OpenError> {
    let foreign = |what| Err(OpenError::Foreign { path: dir.to_owned(), what });
    if log.node() != node {
        return foreign(format!("it belongs to metadata node {}, this is node {node}", log.node()));
    }
    match identity {
        Some(identity) if identity.node != node || identity.stream != log.stream() => {
            foreign("its identity file and its log were not written by the same node".to_owned())
        }
        Some(_) | None => Ok(()),
    }
}

/// An unguessable id: the standard library seeds its hasher keys from OS entropy.
fn new_stream() -> u64 {
    RandomState::new().hash_one("meridian metadata log")
}

#[cfg(test)]
mod tests;
