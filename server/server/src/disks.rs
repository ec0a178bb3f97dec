//! A node's disks: the log devices behind its [`bookie::DiskSet`], and the labels that tie its directories together.
//!
//! A node with only the default directories has one device and no labels, and exits when that device fails.
//!
//! **Tests**  `disks/tests.rs`; `chaos/live/python/storage`.

mod layout;
mod manifest;
mod monitor;
mod plan;
mod survey;
#[cfg(test)]
mod tests;

pub(crate) use layout::{Layout, erase};

use crate::boot_error::{BootError, io_error};
use crate::config::ServerConfig;
use crate::stop;
use bookie::disk::DiskOp;
use bookie::{BookieStart, DiskId, DiskInput, DiskOutput, DiskStart, RecoveredLog};
use manifest::{Disk, DiskState, MANIFEST_FILE, Role};
use monitor::Monitor;
use std::fs::File;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;
use storage_io::disk::{DiskOptions, LogDevice};

/// What the devices found when they were opened.
pub(crate) enum Logs {
    Default(RecoveredLog),
    Labelled(Vec<DiskStart>, BookieStart),
}

/// One directory. It is empty for a failed disk, and has no device for the metadata.
#[derive(Default)]
struct Slot {
    device: Option<LogDevice>,
    /// Empty between calls; kept to reuse its allocation.
    ops: Vec<DiskOp>,
    /// Dropping it ends the directory's stamps and releases its lock.
    watcher: Option<SyncSender<()>>,
}

/// Executes a node's [`DiskOutput`]s.
pub(crate) struct Disks {
    slots: Vec<Slot>,
    monitor: Option<Arc<Monitor>>,
    threads: Vec<JoinHandle<()>>,
}

impl Disks {
    /// For a broker: its bookie has no device, and so never confirms an entry.
    pub(crate) fn none() -> (Self, Logs) {
        let disks = Self { slots: vec![Slot::default()], monitor: None, threads: Vec::new() };
        (disks, Logs::Default(RecoveredLog::default()))
    }

    /// `notify` is called on the disks' threads.
    pub(crate) fn open(
        config: &ServerConfig,
        layout: Layout,
        notify: impl Fn(DiskInput) + Send + Sync + 'static,
    ) -> Result<(Self, Logs), BootError> {
        let sync_interval = Duration::from_millis(config.storage.fsync_interval_ms);
        let options =
            DiskOptions { sync_interval, spare_files: config.storage.spare_files, ..config.resources().disk_options() };
        if let Some((manifest, locks)) = layout.apply(&config.data)? {
            let may_survive = config.node.is_multi_node() && config.log_dirs().len() > 1;
            let data = config.data.clone();
            let manifest = Mutex::new(manifest);
            let monitor = Arc::new(Monitor { data, manifest, notify: Box::new(notify), may_survive });
            return Self::open_labelled(&monitor, locks, &options);
        }
        let opened = LogDevice::open(
            &config.data.join("log"),
            options,
            move |event| notify(DiskInput::Event { disk: DiskId(0), event }),
            |error| stop::storage_failed("the message log", &error),
        );
        let (device, log) = opened.map_err(|error| BootError::Storage(error.to_string()))?;
        let slots = vec![Slot { device: Some(device), ..Slot::default() }];
        Ok((Self { slots, monitor: None, threads: Vec::new() }, Logs::Default(log)))
    }

    fn open_labelled(
        monitor: &Arc<Monitor>,
        locks: Vec<Option<File>>,
        options: &DiskOptions,
    ) -> Result<(Self, Logs), BootError> {
        let mut disks = Self { slots: Vec::new(), monitor: Some(Arc::clone(monitor)), threads: Vec::new() };
        let listed = monitor.manifest().disks.clone();
        let mut starts = Vec::new();
        for (disk, lock) in listed.into_iter().zip(locks) {
            let opened = match lock {
                Some(lock) => disks.open_next(monitor, &disk, lock, options),
                None => Err("it is not there".to_owned()),
            };
            let id = disk.id;
            let path = disk.path.display().to_string();
            let (slot, log) = match opened {
                Ok(opened) => opened,
                Err(reason) => {
                    let mut text = format!("disk {id} at {path} cannot be used: {reason}; repair it");
                    if disk.role == Role::Log {
                        text += &format!(", or replace it and start with --lost-disk {id}");
                    }
                    if disk.state == DiskState::Active {
                        return Err(BootError::Storage(text));
                    }
                    tracing::error!("{text}");
                    // A disk's id is its index, so it keeps an empty slot.
                    (Slot::default(), None)
                }
            };
            disks.slots.push(slot);
            if disk.role == Role::Log {
                starts.push(DiskStart { id, path, log, has_failed: disk.has_failed });
            }
        }

        let online: Vec<bool> = starts.iter().map(|disk| disk.log.is_some()).collect();
        if !online.contains(&true) {
            return Err(BootError::Storage("every log directory has failed: add one to [storage] log_dirs".to_owned()));
        }

        let is_damaged = starts.iter().flat_map(|disk| &disk.log).any(|log| !log.lost.is_empty());
        let recorded = monitor.update(|manifest| manifest.begin_run(&online, is_damaged));
        recorded.map_err(io_error(format!("write {MANIFEST_FILE}")))?;
        let start = if monitor.manifest().has_loss { BookieStart::MayHaveLost } else { BookieStart::Clean };
        Ok((disks, Logs::Labelled(starts, start)))
    }

    /// Opens the directory of the next slot.
    fn open_next(
        &mut self,
        monitor: &Arc<Monitor>,
        disk: &Disk,
        lock: File,
        options: &DiskOptions,
    ) -> Result<(Slot, Option<RecoveredLog>), String> {
        let at = self.slots.len();
        monitor.stamp(at).map_err(|error| error.to_string())?;

        let mut slot = Slot::default();
        let mut log = None;
        if disk.role == Role::Log {
            let events = Arc::clone(monitor);
            let failures = Arc::clone(monitor);
            let opened = LogDevice::open(
                &disk.path,
                DiskOptions { trusts_page_cache: !disk.has_failed, ..options.clone() },
                move |event| (events.notify)(DiskInput::Event { disk: DiskId(at), event }),
                move |error| failures.fail(at, &error),
            );
            let (device, recovered) = opened.map_err(|error| error.to_string())?;
            slot.device = Some(device);
            log = Some(recovered);
        }

        let stamps = Arc::clone(monitor);
        let (watcher, stopped) = sync_channel(0);
        let thread = Builder::new().name("disk-stamps".to_owned()).spawn(move || {
            stamps.watch(at, &stopped);
            drop(lock);
        });
        self.threads.push(thread.map_err(|error| error.to_string())?);
        slot.watcher = Some(watcher);
        Ok((slot, log))
    }

    /// See [`LogDevice::before_caching`].
    pub(crate) fn before_caching(&self, hook: impl Fn() -> std::io::Result<()> + Clone + Send + Sync + 'static) {
        self.slots.iter().flat_map(|slot| &slot.device).for_each(|device| device.before_caching(hook.clone()));
    }

    /// Never waits for a disk, and wakes each writer only once.
    pub(crate) fn submit_all(&mut self, outputs: &mut Vec<DiskOutput>) {
        for output in outputs.drain(..) {
            match output {
                DiskOutput::Op { disk, op } => self.slots[disk.0].ops.push(op),
                DiskOutput::LossesRecorded { failed } => self.retire(failed),
                DiskOutput::Stop { .. } => stop::storage_failed(
                    "the message log",
                    &"a disk has failed, and it was the last one or has no replicas",
                ),
            }
        }
        for Slot { device, ops, .. } in &mut self.slots {
            if let Some(device) = device {
                device.submit_all(ops);
            }
        }
    }

    /// Closes failed disks, so that they can be unmounted, and lets the next start do without them.
    fn retire(&mut self, failed: Vec<DiskId>) {
        let Some(monitor) = self.monitor.clone() else { return };
        let mut closed = Vec::new();
        for disk in &failed {
            closed.push(std::mem::take(&mut self.slots[disk.0]));
        }
        // Writing the manifest and closing a device can block, which the node thread must not.
        let thread = Builder::new().name("disk-retire".to_owned()).spawn(move || {
            match monitor.update(|manifest| manifest.retire(&failed)) {
                Ok(()) => tracing::info!("the ledgers of lost disks are marked for repair"),
                Err(error) => {
                    tracing::warn!("cannot write {MANIFEST_FILE}: {error}; the next start may need --lost-disk")
                }
            }
            drop(closed);
        });
        match thread {
            Ok(thread) => self.threads.push(thread),
            Err(error) => tracing::warn!("cannot update {MANIFEST_FILE}: {error}"),
        }
    }

    /// Flushes the queues and stops the threads. Dropping does the same.
    pub(crate) fn close(self) {
        drop(self);
    }
}

impl Drop for Disks {
    fn drop(&mut self) {
        self.slots.clear();
        for thread in self.threads.drain(..) {
            if thread.join().is_err() {
                tracing::error!("a disk's thread panicked");
            }
        }
    }
}
