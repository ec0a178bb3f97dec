//! Audit log settings: destination and retention.

use super::{ConfigError, ServerConfig};
use std::path::PathBuf;

/// Minimum file size for rotation.
const FILE_BYTES_MIN: u64 = 64 * 1024;
/// Maximum files per kind; each rotation renames all of them.
const FILES_MAX: u32 = 1000;

/// The destination of audit lines.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum AuditTarget {
    /// `DATA/audit`.
    #[default]
    DataDir,
    Dir(PathBuf),
    /// Standard error, interleaved with the server log.
    Stderr,
}

/// Audit log settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditConfig {
    /// `None`: enabled whenever authentication is.
    pub enabled: Option<bool>,
    pub target: AuditTarget,
    /// The size at which a file is rotated.
    pub file_bytes_max: u64,
    /// The number of files kept for changes, and likewise for denials.
    pub files_max: u32,
}

impl Default for AuditConfig {
    fn default() -> Self {
        Self { enabled: None, target: AuditTarget::DataDir, file_bytes_max: 16 << 20, files_max: 10 }
    }
}

impl AuditTarget {
    /// Parses a directory path or `stderr`. A directory of that name is written `./stderr`.
    pub(super) fn parse(text: &str) -> Self {
        match text {
            "" => Self::DataDir,
            word if word.eq_ignore_ascii_case("stderr") => Self::Stderr,
            path => Self::Dir(PathBuf::from(path)),
        }
    }
}

impl ServerConfig {
    /// Whether the audit log is enabled.
    pub fn is_audited(&self) -> bool {
        self.audit.enabled.unwrap_or(self.auth.authentication_enabled)
    }

    pub(super) fn check_audit(&self) -> Result<(), ConfigError> {
        let audit = &self.audit;
        if audit.file_bytes_max < FILE_BYTES_MIN {
            let rule =
                format!("{} bytes are too few for one file: give at least {FILE_BYTES_MIN}", audit.file_bytes_max);
            return Err(ConfigError::new("[audit] max_file_size", rule));
        }
        if !(1..=FILES_MAX).contains(&audit.files_max) {
            let rule = format!("{} is not between 1 and {FILES_MAX}", audit.files_max);
            return Err(ConfigError::new("[audit] max_files", rule));
        }
        Ok(())
    }
}
