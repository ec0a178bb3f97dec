//! `[replication]`: the links to other regions.

use super::value::{flag, put};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "replication" "congestion_control" "" |s, v| put(&mut s.config.replication.congestion, v.parse());
    "replication" "compression" "" |s, v| flag(&mut s.config.replication.compression, v);
};
