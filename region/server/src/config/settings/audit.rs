//! `[audit]`: audit log destination and rotation.

use super::value::{flag, number};
use super::{Setting, settings};
use crate::config::AuditTarget;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "audit" "enabled" "" |s, v| flag(s.config.audit.enabled.insert(false), v);
    "audit" "folder" "" |s, v| { s.config.audit.target = AuditTarget::parse(v); Ok(()) };
    "audit" "max_file_size" "" |s, v| number(&mut s.config.audit.file_bytes_max, v);
    "audit" "max_files" "" |s, v| number(&mut s.config.audit.files_max, v);
};
