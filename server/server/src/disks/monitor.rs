//! Keeps the manifest of a running node current: stamps, failures and retirements. Every call here waits for a disk.
//!
//! Stamps reveal an old copy of a directory at the next start. They also find the failure of a disk that has no other writes.

use super::manifest::{LABEL_FILE, Label, MANIFEST_FILE, Manifest, Role};
use super::survey::data_files;
use crate::{state_file, stop};
use bookie::{DiskId, DiskInput};
use std::io;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const STAMP_INTERVAL: Duration = Duration::from_secs(10);

pub(super) struct Monitor {
    pub(super) data: PathBuf,
    pub(super) manifest: Mutex<Manifest>,
    pub(super) notify: Box<dyn Fn(DiskInput) + Send + Sync>,
    /// There are other disks, and there may be other nodes.
    pub(super) may_survive: bool,
}

impl Monitor {
    pub(super) fn manifest(&self) -> MutexGuard<'_, Manifest> {
        self.manifest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the manifest durably, or not at all. Exits if the data directory has failed.
    pub(super) fn update(&self, change: impl FnOnce(&mut Manifest)) -> io::Result<()> {
        let mut current = self.manifest();
        let mut next = current.clone();
        change(&mut next);
        match next.store(&self.data) {
            Err(error) if !state_file::is_transient(&error) => stop::storage_failed(MANIFEST_FILE, &error),
            Err(error) => Err(error),
            Ok(()) => {
                *current = next;
                Ok(())
            }
        }
    }

    /// # Errors
    /// When the disk has failed.
    pub(super) fn stamp(&self, at: usize) -> io::Result<()> {
        let disk = self.manifest().disks[at].clone();
        let stamped = Label::load(&disk.path).and_then(|label| {
            // Otherwise the label of an unmounted disk would be written to its mount point.
            let label = label.filter(|label| label.id == disk.id);
            let label = label.ok_or_else(|| io::Error::other(format!("its {LABEL_FILE} is gone")))?;
            let stamp = disk.stamp + 1;
            let has_data = disk.has_data || !data_files(&disk.path, disk.role)?.is_empty();
            Label { stamp, ..label }.store(&disk.path)?;
            self.update(|manifest| {
                manifest.disks[at].stamp = stamp;
                manifest.disks[at].has_data = has_data;
            })
        });
        stamped.or_else(|error| if state_file::is_transient(&error) { Ok(()) } else { Err(error) })
    }

    /// Stamps a disk until it fails, and a last time when the sender of `stopped` is dropped.
    pub(super) fn watch(&self, at: usize, stopped: &Receiver<()>) {
        while stopped.recv_timeout(STAMP_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if let Err(error) = self.stamp(at) {
                return self.fail(at, &error);
            }
        }
        // The disk is out of use, so an error changes nothing.
        let _ = self.stamp(at);
    }

    /// Tells the node of a failed disk, or exits if it cannot continue.
    pub(super) fn fail(&self, at: usize, error: &io::Error) {
        let disk = self.manifest().disks[at].clone();
        let name = format!("disk {} at {}", disk.id, disk.path.display());
        let may_survive = self.may_survive && disk.role == Role::Log;
        if !may_survive || self.update(|manifest| manifest.disks[at].has_failed = true).is_err() {
            stop::storage_failed(&name, error);
        }
        tracing::error!("{name} has failed: {error}; replace it, and restart the node with --lost-disk {}", disk.id);
        (self.notify)(DiskInput::Failed { disk: DiskId(at) });
    }
}
