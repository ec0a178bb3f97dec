//! `[encryption]`: the master keys, and which tenants are encrypted at rest.

use super::value::{flag, list, path};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "encryption" "master_key_file" "" |s, v| path(&mut s.config.encryption.master_key_file, v);
    "encryption" "previous_master_key_files" "" |s, v| { s.config.encryption.previous_files = list(v).map(Into::into).collect(); Ok(()) };
    "encryption" "all_tenants" "" |s, v| flag(&mut s.config.encryption.all_tenants, v);
};
