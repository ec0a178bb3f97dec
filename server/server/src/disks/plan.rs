//! Decides, without I/O, whether a node may start on the directories that it finds, and as which disks it uses them.
//!
//! **Invariants**
//! - I1  a node starts without an active disk, or with an old copy of one, only if the operator has named it as lost, or
//!   Kubernetes has replaced its volume.
//! - I2  data of another node, or of an unknown one, is never used.

use super::manifest::{Disk, DiskState, Manifest, Role};
use super::survey::{Directory, Survey};
use std::path::PathBuf;

/// Why a node does not start with a directory. Each message includes the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Refusal {
    #[error(
        "disk {0} was here, and is in none of the log directories now: mount it, and list it in [storage] log_dirs. If \
         it is gone for good, start with --lost-disk {0}: entries without a replica on another node are then lost"
    )]
    LogMissing(String),
    #[error(
        "disk {0} or its disk.json cannot be read ({1}): repair it, or replace it and start with --lost-disk {0}: entries \
         without a replica on another node are then lost"
    )]
    LogUnreadable(String, String),
    #[error(
        "the metadata log was here, and is not in the metadata directory now: mount its disk, and name its directory \
         in [storage] metadata_dir. If it is gone for good, empty all directories to join as a new node"
    )]
    MetadataMissing,
    #[error(
        "it is an old or emptied copy of disk {0}, and lacks acknowledged entries: use the current disk, or start with \
         --lost-disk {0} to repair it from other nodes"
    )]
    OldLog(String),
    #[error(
        "it is an old or emptied copy of the metadata log, and lacks votes and acknowledged changes: use the current \
         one, or empty all directories to join as a new node"
    )]
    OldMetadata,
    #[error("it is newer than the data directory: restore all directories of a node from the same copy")]
    OldDataDir,
    #[error(
        "it is disk {0} of another node or region, or disks.json is missing from the data directory: put it back, or \
         empty the directory if its data is not needed any more"
    )]
    Foreign(String),
    #[error("a log directory and the metadata directory are swapped: check [storage] log_dirs and metadata_dir")]
    WrongRole,
    #[error("another log directory is disk {0} too: list only one of the copies")]
    Duplicate(String),
    #[error("it is the same directory as {}, or lies in it: name each directory once, and none inside another", .0.display())]
    Overlap(PathBuf),
    #[error(
        "it has files but no disk.json, so its node is unknown: use an empty directory. If you moved them out of the \
         data directory, put them back for the first start with this setting"
    )]
    Unlabelled,
    #[error("it holds this node's entries: list it in [storage] log_dirs. It can be moved after that start")]
    DefaultLogUnused,
    #[error(
        "only one of log/ and meta/ has data: put the other back, and start once without [storage] log_dirs and \
         metadata_dir"
    )]
    Incomplete,
    #[error("it cannot be read ({0}): repair it, or remove it from [storage]")]
    Unreadable(String),
}

impl Refusal {
    /// Whether only an empty node can take this one's place.
    pub(super) fn has_lost_metadata(&self) -> bool {
        matches!(self, Self::MetadataMissing | Self::OldMetadata | Self::Foreign(_))
    }
}

/// A directory and what is wrong with it.
pub(super) type Refused = (PathBuf, Refusal);

#[derive(Debug)]
pub(super) struct Plan {
    /// With one disk for each configured directory.
    pub(super) manifest: Manifest,
    /// The metadata log is copied from this directory.
    pub(super) move_from: Option<PathBuf>,
}

/// `lost`: the ids that the operator has given up. An id is never used again, so the setting may stay.
pub(super) fn plan(
    old: &Manifest,
    found: &Survey,
    lost: &[String],
    new_id: impl Fn() -> String,
) -> Result<Plan, Refused> {
    check_labels(old, found)?;
    let (given_up, kept): (Vec<&Disk>, Vec<&Disk>) =
        old.disks.iter().partition(|disk| disk.role == Role::Log && lost.contains(&disk.id));
    let is_absent = |disk: &Disk| !found.configured.iter().any(|dir| dir.has_id(&disk.id));
    let source = &found.default_metadata;
    let mut moves = old.disks.is_empty() && check_first_start(found)?;
    for disk in kept.iter().filter(|disk| disk.state == DiskState::Active && is_absent(disk)) {
        match disk.role {
            Role::Log => return Err((disk.path.clone(), missing_log(disk, found))), // I1
            Role::Metadata if !source.has_id(&disk.id) => return Err((disk.path.clone(), Refusal::MetadataMissing)),
            Role::Metadata => {
                recognize(disk, source).map_err(|refusal| (source.path.clone(), refusal))?;
                moves = true;
            }
        }
    }
    let mut disks = Vec::new();
    for dir in &found.configured {
        // An empty directory in place of a failed disk may be its bare mount point.
        let is_still_failed = |disk: &Disk| {
            disk.state != DiskState::Active && (&disk.path, disk.role) == (&dir.path, dir.role) && is_absent(disk)
        };
        let disk = if let Some(disk) = kept.iter().find(|disk| dir.has_id(&disk.id)) {
            recognize(disk, dir)
        } else if let Some(disk) = kept.iter().find(|disk| is_still_failed(disk)) {
            Ok(Disk::clone(disk))
        } else {
            admit(dir, new_id(), old.disks.is_empty() && found.is_default(dir))
        };
        disks.push(disk.map_err(|refusal| (dir.path.clone(), refusal))?);
    }
    let has_loss = old.has_loss || given_up.iter().any(|disk| disk.state == DiskState::Active);
    let manifest = Manifest { owner: old.owner.clone(), disks, has_loss };
    Ok(Plan { manifest, move_from: moves.then(|| source.path.clone()) })
}

/// The ids of the log disks in whose place an empty directory is. Kubernetes starts no pod without its volumes, so there such a
/// directory is a new volume, and never a bare mount point.
pub(super) fn replaced_volumes(old: &Manifest, found: &Survey) -> Vec<String> {
    let is_empty = |dir: &Directory| dir.label.is_none() && !dir.has_data && dir.error.is_none();
    let is_replaced = |disk: &&Disk| {
        let is_absent = !found.configured.iter().any(|dir| dir.has_id(&disk.id));
        is_absent && found.configured.iter().any(|dir| dir.path == disk.path && is_empty(dir))
    };
    old.disks.iter().filter(|disk| disk.role == Role::Log).filter(is_replaced).map(|disk| disk.id.clone()).collect()
}

fn missing_log(disk: &Disk, found: &Survey) -> Refusal {
    match found.configured.iter().find(|dir| dir.path == disk.path).and_then(|dir| dir.error.clone()) {
        Some(error) => Refusal::LogUnreadable(disk.id.clone(), error),
        None => Refusal::LogMissing(disk.id.clone()),
    }
}

pub(super) fn check_labels(manifest: &Manifest, found: &Survey) -> Result<(), Refused> {
    let source = manifest.disks.is_empty().then_some(&found.default_metadata);
    for dir in found.configured.iter().chain(source) {
        let Some(label) = &dir.label else { continue };
        let refusal = if label.owner != manifest.owner {
            Refusal::Foreign(label.id.clone()) // I2
        } else if label.role != dir.role {
            Refusal::WrongRole
        } else if found.configured.iter().filter(|other| other.has_id(&label.id)).count() > 1 {
            Refusal::Duplicate(label.id.clone())
        } else {
            continue;
        };
        return Err((dir.path.clone(), refusal));
    }
    Ok(())
}

/// Checks that no data of the default layout is left behind. Returns whether the metadata log must move.
fn check_first_start(found: &Survey) -> Result<bool, Refused> {
    let log = &found.default_log;
    let metadata = &found.default_metadata;
    let is_left = |own: &Directory| {
        own.has_data && !found.configured.iter().any(|dir| dir.role == own.role && dir.path == own.path)
    };
    for dir in [log, metadata] {
        if let Some(error) = &dir.error {
            return Err((dir.path.clone(), Refusal::Unreadable(error.clone())));
        }
        if !dir.has_data && (log.has_data || metadata.has_data) {
            return Err((dir.path.clone(), Refusal::Incomplete));
        }
    }
    if is_left(log) { Err((log.path.clone(), Refusal::DefaultLogUnused)) } else { Ok(is_left(metadata)) }
}

/// Checks a directory that has the label of a known disk.
fn recognize(disk: &Disk, dir: &Directory) -> Result<Disk, Refusal> {
    let stamp = dir.label.as_ref().map_or(0, |label| label.stamp);
    let is_old = stamp < disk.stamp || (disk.has_data && !dir.has_data);
    let state = match (disk.role, disk.state) {
        _ if stamp > disk.stamp.saturating_add(1) => return Err(Refusal::OldDataDir),
        (_, state) if !is_old => state,
        (Role::Metadata, _) => return Err(Refusal::OldMetadata),
        (Role::Log, DiskState::Active) => return Err(Refusal::OldLog(disk.id.clone())), // I1
        (Role::Log, DiskState::Retired | DiskState::Outdated) => DiskState::Outdated,
    };
    Ok(Disk { path: dir.path.clone(), state, has_data: dir.has_data, ..disk.clone() })
}

/// Makes a new disk of a directory. `is_own`: it is part of the default layout that the node has used so far.
fn admit(dir: &Directory, id: String, is_own: bool) -> Result<Disk, Refusal> {
    if let Some(error) = &dir.error {
        return Err(Refusal::Unreadable(error.clone()));
    }
    if dir.has_data && !is_own && dir.label.is_none() {
        return Err(Refusal::Unlabelled); // I2
    }
    // A log with this node's label was given up earlier. Such metadata is an interrupted move, and is overwritten.
    let has_failed = dir.has_data && !is_own && dir.role == Role::Log;
    let state = if has_failed { DiskState::Outdated } else { DiskState::Active };
    Ok(Disk { id, role: dir.role, path: dir.path.clone(), state, stamp: 0, has_data: dir.has_data, has_failed })
}
