//! `[audit]`: audit log destination and rotation.

use super::value::{number, optional_flag};
use super::{Setting, settings};
use crate::config::AuditTarget;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Write an audit log. [default: same as `authentication_enabled`]
    "audit" "enabled" "" (optional_flag config.audit.enabled)
    /// Directory for its files, or `stderr` for standard error. [default: `DATA/audit`]
    "audit" "folder" "" { Path, |s, v| { s.config.audit.target = AuditTarget::parse(v); Ok(()) }, |_| String::new() }
    /// Rotate a file at this many bytes; at least 65536.
    "audit" "max_file_size" "" (number config.audit.file_bytes_max)
    /// Files kept for changes, and as many for refusals; 1 to 1000.
    "audit" "max_files" "" (number config.audit.files_max)
};
