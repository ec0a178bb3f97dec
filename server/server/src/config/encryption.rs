//! Settings of encryption at rest.

use std::path::PathBuf;

/// Encryption at rest settings. The default encrypts nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EncryptionConfig {
    pub master_key_file: Option<PathBuf>,
    /// Older master keys that may still wrap keys.
    pub previous_files: Vec<PathBuf>,
    /// Encrypt every tenant by default.
    pub all_tenants: bool,
}
