//! Lookups and switchovers for namespaces that have a primary region (`context::primary`).

pub(crate) mod lookups;
pub(crate) mod switchover;
