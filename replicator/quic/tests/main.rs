//! The crate's integration tests, linked as one binary.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod flow;
mod identity;
mod reconnect;
mod region;
mod untrusted;
mod utilization;
mod wan;
