//! `[storage]`: the directories of the message log and the metadata log, and disk scheduling.

use super::{ConfigError, ServerConfig};
use std::path::PathBuf;
use storage_io::disk::DiskOptions;

/// About twenty million topics.
const METADATA_LIMIT_BYTES: u64 = 16 << 30;

/// The settings as given; see [`ServerConfig::log_dirs`] and [`ServerConfig::metadata_dir`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StorageConfig {
    pub log_dirs: Vec<PathBuf>,
    pub metadata_dir: Option<PathBuf>,
    pub metadata_limit_bytes: Option<u64>,
    pub lost_disks: Vec<String>,
    pub unclean_recovery: bool,
    pub fsync_interval_ms: u64,
    pub spare_files: usize,
    pub bulk_write_percent: u32,
    pub bulk_read_percent: u32,
}

impl Default for StorageConfig {
    fn default() -> Self {
        let DiskOptions { bulk_write_percent, bulk_read_percent, sync_interval, .. } = DiskOptions::standard();
        Self {
            log_dirs: Vec::new(),
            metadata_dir: None,
            metadata_limit_bytes: None,
            lost_disks: Vec::new(),
            unclean_recovery: false,
            spare_files: 0,
            fsync_interval_ms: sync_interval.as_millis() as u64,
            bulk_write_percent,
            bulk_read_percent,
        }
    }
}

impl StorageConfig {
    pub(super) fn warning(&self) -> Option<String> {
        let text = "[storage] unclean_recovery can drop acknowledged messages: remove it once the topics open again";
        self.unclean_recovery.then(|| text.to_owned())
    }
}

impl ServerConfig {
    /// The directories of the message log, one per disk; never empty.
    pub fn log_dirs(&self) -> Vec<PathBuf> {
        if self.storage.log_dirs.is_empty() { vec![self.data.join("log")] } else { self.storage.log_dirs.clone() }
    }

    pub fn metadata_dir(&self) -> PathBuf {
        self.storage.metadata_dir.clone().unwrap_or_else(|| self.data.join("meta"))
    }

    /// Size of the metadata store from which new data is refused.
    pub(crate) fn metadata_limit_bytes(&self) -> u64 {
        self.storage.metadata_limit_bytes.unwrap_or(METADATA_LIMIT_BYTES)
    }

    /// Compares names only; links and mounts are detected when the directories are opened.
    pub(super) fn check_storage(&self) -> Result<(), ConfigError> {
        let absolute = |dir: PathBuf| std::path::absolute(&dir).unwrap_or(dir);
        let dirs: Vec<PathBuf> = self.log_dirs().into_iter().chain([self.metadata_dir()]).map(absolute).collect();
        let refuse = |rule: String| Err(ConfigError::new("[storage] log_dirs, metadata_dir", rule));
        for (index, dir) in dirs.iter().enumerate() {
            let name = dir.display();
            if absolute(self.data.clone()).starts_with(dir) {
                return refuse(format!("{name} is or contains the data directory: name a subdirectory of it"));
            }
            if let Some(other) = dirs.iter().take(index).find(|other| dir.starts_with(other) || other.starts_with(dir))
            {
                let other = other.display();
                return refuse(format!(
                    "{other} and {name} overlap: name each directory once, and none inside another"
                ));
            }
        }
        Ok(())
    }
}
