//! Where the audit log goes and how much of it is kept.

use super::{ConfigError, ServerConfig};
use std::path::PathBuf;

/// Smallest file that is worth its rotation.
const FILE_BYTES_MIN: u64 = 64 * 1024;
/// Most files of one kind: they are numbered, and each rotation renames all of them.
const FILES_MAX: u32 = 1000;

/// Where lines go.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum AuditTarget {
    /// `DATA/audit`.
    #[default]
    DataDir,
    Dir(PathBuf),
    /// Standard error, between the lines of the log.
    Stderr,
}

/// What is told of refusals and changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditConfig {
    /// `None`: as soon as somebody is asked who they are.
    pub enabled: Option<bool>,
    pub target: AuditTarget,
    /// A file that has grown beyond it is put aside.
    pub file_bytes_max: u64,
    /// So many files of changes are kept, and as many of refusals.
    pub files_max: u32,
}

impl Default for AuditConfig {
    fn default() -> Self {
        Self { enabled: None, target: AuditTarget::DataDir, file_bytes_max: 16 << 20, files_max: 10 }
    }
}

impl AuditTarget {
    /// A folder, or the word `stderr`. A folder of that name is written `./stderr`.
    pub(super) fn parse(text: &str) -> Self {
        match text {
            "" => Self::DataDir,
            word if word.eq_ignore_ascii_case("stderr") => Self::Stderr,
            path => Self::Dir(PathBuf::from(path)),
        }
    }
}

impl ServerConfig {
    /// Whether there is an audit log.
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
