//! Brings a node's directories into the planned layout: locks and labels them, and moves the metadata log.
//!
//! One write of the manifest commits a change. Before it, only directories that the manifest does not name are written to.

use super::manifest::{DiskState, LABEL_FILE, MANIFEST_FILE, Manifest, Role};
use super::plan::{Plan, Refusal, Refused, check_labels, plan, replaced_volumes};
use super::survey::{Survey, data_files};
use crate::boot_error::{BootError, io_error};
use crate::config::{ConfigError, ServerConfig};
use crate::data_dir::DataDirState;
use crate::state_file;
use rustix::fs::{FlockOperation, flock};
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::Path;

/// Versions that do not read `format.json` try to unlink this directory as a temporary file, and then refuse to start.
const OLD_VERSION_GUARD: &str = "log/new-layout";

const POD_REMEDY: &str = ". If one of this pod's volumes is lost, delete its other claims and the pod too: it then replaces \
     its predecessor";

/// The checked directories of a node.
#[derive(Debug)]
pub(crate) struct Layout {
    found: Survey,
    old: Manifest,
    /// `None` on a node that has only ever used the default directories, which have no labels.
    plan: Option<Plan>,
}

/// The manifest, and the lock of each of its disks that is present.
pub(super) type Labelled = (Manifest, Vec<Option<File>>);

impl Layout {
    /// Changes nothing.
    ///
    /// # Errors
    /// [`BootError::Config`], which names the directory, the rule and the remedy.
    pub(crate) fn check(config: &ServerConfig) -> Result<Self, BootError> {
        let is_pod_of_cluster = config.node.kubernetes_dir.is_some() && config.node.is_multi_node();
        let refuse = |(path, refusal): Refused| {
            let remedy = if is_pod_of_cluster && refusal.has_lost_metadata() { POD_REMEDY } else { "" };
            ConfigError::new(&path.display().to_string(), format!("{refusal}{remedy}"))
        };
        let stored = Manifest::load(&config.data).map_err(io_error(format!("read {MANIFEST_FILE}")))?;
        let found = Survey::take(config);
        let is_default = found.configured.len() == 2 && found.configured.iter().all(|dir| found.is_default(dir));
        let is_unlabelled = is_default && stored.is_none();
        let old = stored.unwrap_or_else(|| Manifest { owner: new_id(), disks: Vec::new(), has_loss: false });
        if is_unlabelled {
            check_labels(&old, &found).map_err(refuse)?;
            if let Some((dir, error)) = found.configured.iter().find_map(|dir| Some((dir, dir.error.as_ref()?))) {
                return Err(BootError::Storage(format!("cannot read the directory {}: {error}", dir.path.display())));
            }
            return Ok(Self { found, old, plan: None });
        }
        if let Some((inner, outer)) = found.overlap() {
            return Err(refuse((inner.to_owned(), Refusal::Overlap(outer.to_owned()))).into());
        }
        let mut lost = config.storage.lost_disks.clone();
        if is_pod_of_cluster {
            lost.extend(replaced_volumes(&old, &found));
        }
        let plan = plan(&old, &found, &lost, new_id).map_err(refuse)?;
        Ok(Self { found, old, plan: Some(plan) })
    }

    /// Whether older versions must refuse the node.
    pub(crate) fn is_labelled(&self) -> bool {
        self.plan.is_some()
    }

    pub(crate) fn state(&self) -> DataDirState {
        let has_data = |role| self.found.configured.iter().any(|dir| dir.role == role && dir.has_data);
        let moves = self.plan.as_ref().is_some_and(|plan| plan.move_from.is_some());
        let meta = if moves { self.found.default_metadata.has_data } else { has_data(Role::Metadata) };
        // The plan has already accounted for every labelled log.
        DataDirState { meta, log: has_data(Role::Log) || (meta && self.is_labelled()) }
    }

    /// `None` for the default layout.
    pub(super) fn apply(self, data: &Path) -> Result<Option<Labelled>, BootError> {
        let Some(Plan { manifest, move_from }) = self.plan else { return Ok(None) };
        let store = |manifest: &Manifest| manifest.store(data).map_err(io_error(format!("write {MANIFEST_FILE}")));
        if self.old.disks.is_empty() {
            store(&self.old)?; // So that the labels of an interrupted start are recognized.
            guard(data)?;
        }
        let mut locks = Vec::new();
        for (disk, dir) in manifest.disks.iter().zip(&self.found.configured) {
            let failed = |what: &str| io_error(format!("{what} the directory {}", dir.path.display()));
            if self.old.disks.iter().any(|known| known.id == disk.id) {
                let locked = dir.has_id(&disk.id).then(|| lock(&dir.path)).transpose();
                locks.push(if disk.state == DiskState::Active { locked? } else { locked.unwrap_or_default() });
                continue;
            }
            if let Some(label) = dir.label.as_ref().filter(|label| self.old.disks.iter().any(|old| old.id == label.id))
            {
                let id = &label.id;
                let path = dir.path.display();
                tracing::warn!(id, %path, "a disk named by --lost-disk is present: its ledgers are in limbo until they are repaired");
            }
            files::create_dir_durable(&dir.path).map_err(failed("create"))?;
            locks.push(Some(lock(&dir.path)?));
            manifest.label(disk).store(&dir.path).map_err(failed("label"))?;
            if self.found.is_default(dir) {
                guard(data)?;
            }
            if let Some(source) = move_from.as_ref().filter(|_| disk.role == Role::Metadata) {
                copy_metadata(source, &dir.path).map_err(failed("copy the metadata log to"))?;
            }
            tracing::info!(id = disk.id, path = %dir.path.display(), "disk added");
        }
        store(&manifest)?;
        if let Some(source) = move_from {
            match remove_metadata(&source) {
                Ok(()) => tracing::info!(from = %source.display(), "metadata log moved"),
                Err(error) => tracing::warn!("the metadata log has moved: delete {} ({error})", source.display()),
            }
        }
        Ok(Some((manifest, locks)))
    }
}

/// Deletes the message log and the metadata, with the labels of their directories. The directories may be mount points, and stay.
pub(crate) fn erase(config: &ServerConfig) -> io::Result<()> {
    for dir in Survey::take(config).configured.iter().filter(|dir| dir.path.exists()) {
        for name in data_files(&dir.path, dir.role)? {
            fs::remove_file(dir.path.join(name))?;
        }
        state_file::delete(&dir.path, LABEL_FILE)?;
    }
    state_file::delete(&config.data, MANIFEST_FILE)
}

/// The standard library seeds its hashers with system entropy.
fn new_id() -> String {
    format!("{:012x}", RandomState::new().hash_one(0) >> 16)
}

fn guard(data: &Path) -> Result<(), BootError> {
    let path = data.join(OLD_VERSION_GUARD);
    files::create_dir_durable(&path).map_err(io_error(format!("create the directory {}", path.display())))
}

fn lock(path: &Path) -> Result<File, BootError> {
    let locked =
        File::open(path).and_then(|dir| Ok(flock(&dir, FlockOperation::NonBlockingLockExclusive).map(|()| dir)?));
    locked.map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => {
            let rule = "it is already in use: give each node its own directories, and name each of them once";
            ConfigError::new(&path.display().to_string(), rule).into()
        }
        _ => io_error(format!("lock the directory {}", path.display()))(error),
    })
}

fn copy_metadata(source: &Path, target: &Path) -> io::Result<()> {
    data_files(target, Role::Metadata)?.iter().try_for_each(|name| fs::remove_file(target.join(name)))?;
    for name in data_files(source, Role::Metadata)? {
        fs::copy(source.join(&name), target.join(&name))?;
        File::open(target.join(name))?.sync_all()?;
    }
    files::sync_dir(target)
}

/// Keeps the directory, which may be a mount point.
fn remove_metadata(dir: &Path) -> io::Result<()> {
    let labels = [LABEL_FILE.to_owned(), format!("{LABEL_FILE}.spare")];
    let paths = data_files(dir, Role::Metadata)?.into_iter().chain(labels).map(|name| dir.join(name));
    paths.filter(|path| path.exists()).try_for_each(fs::remove_file)
}
