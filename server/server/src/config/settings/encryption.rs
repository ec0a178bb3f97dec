//! `[encryption]`: the master keys, and which tenants are encrypted at rest.

use super::value::{flag, list, path};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// File with the master key as 64 hex digits, the same on all nodes. It must not be world-readable or inside the
    /// data directory.
    "encryption" "master_key_file" "" (path config.encryption.master_key_file)
    /// Earlier master keys, during a rotation.
    "encryption" "previous_master_key_files" "" (list config.encryption.previous_files)
    /// Give every tenant a key automatically.
    "encryption" "all_tenants" "" (flag config.encryption.all_tenants)
};
