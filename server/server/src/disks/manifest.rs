//! The stored identities of a node's disks: `disks.json` in the data directory lists them, and each has a label, `disk.json`.

use crate::state_file;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

pub(super) const MANIFEST_FILE: &str = "disks.json";
pub(super) const LABEL_FILE: &str = "disk.json";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Manifest {
    /// Random; identifies this data directory in the labels.
    pub(super) owner: String,
    /// The log directories in the order of the last start, then the metadata directory. Empty until they are all labelled.
    pub(super) disks: Vec<Disk>,
    /// Entries or fences are gone, and the remaining disks have not recorded that yet.
    pub(super) has_loss: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Role {
    Log,
    Metadata,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Disk {
    pub(super) id: String,
    pub(super) role: Role,
    /// Where it was last configured.
    pub(super) path: PathBuf,
    pub(super) state: DiskState,
    /// Raised in the label first, so an up-to-date label has this stamp or the next.
    pub(super) stamp: u64,
    pub(super) has_data: bool,
    /// See [`bookie::DiskStart::has_failed`].
    pub(super) has_failed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum DiskState {
    /// The node does not start without it.
    Active,
    /// It has failed, and the other disks have recorded what it held.
    Retired,
    /// Not needed either, but nothing records what it lacks: using it counts as a loss.
    Outdated,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Label {
    pub(super) owner: String,
    pub(super) id: String,
    pub(super) role: Role,
    pub(super) stamp: u64,
}

impl Manifest {
    pub(super) fn load(data: &Path) -> io::Result<Option<Self>> {
        state_file::load(&data.join(MANIFEST_FILE), "restore it, or join again as a new node")
    }

    pub(super) fn store(&self, data: &Path) -> io::Result<()> {
        // A node must be able to start on a full disk.
        if Self::load(data).is_ok_and(|stored| stored.as_ref() == Some(self)) {
            return std::fs::File::open(data)?.sync_all();
        }
        state_file::store(data, MANIFEST_FILE, self)
    }

    pub(super) fn label(&self, disk: &Disk) -> Label {
        Label { owner: self.owner.clone(), id: disk.id.clone(), role: disk.role, stamp: disk.stamp }
    }

    /// Records which log directories this start uses, and whether one of them has lost records.
    pub(super) fn begin_run(&mut self, online: &[bool], is_damaged: bool) {
        for (disk, _) in self.disks.iter_mut().zip(online).filter(|(_, is_online)| **is_online) {
            self.has_loss |= std::mem::replace(&mut disk.state, DiskState::Active) == DiskState::Outdated;
        }
        if self.has_loss || is_damaged {
            // The marks that supersede their ledgers may be among the lost records.
            let retired = self.disks.iter_mut().filter(|disk| disk.state == DiskState::Retired);
            retired.for_each(|disk| disk.state = DiskState::Outdated);
        }
    }

    /// See [`bookie::DiskOutput::LossesRecorded`].
    pub(super) fn retire(&mut self, failed: &[bookie::DiskId]) {
        self.has_loss = false;
        for disk in failed {
            if let state @ DiskState::Active = &mut self.disks[disk.0].state {
                *state = DiskState::Retired;
            }
        }
    }
}

impl Label {
    pub(super) fn load(dir: &Path) -> io::Result<Option<Self>> {
        state_file::load(&dir.join(LABEL_FILE), "replace the disk")
    }

    pub(super) fn store(&self, dir: &Path) -> io::Result<()> {
        state_file::store(dir, LABEL_FILE, self)
    }
}
