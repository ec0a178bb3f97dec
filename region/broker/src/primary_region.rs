//! Switchovers of namespaces that have a primary region (`context::primary`).

pub(crate) mod switchover;
