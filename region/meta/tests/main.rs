//! The crate's integration tests, linked as one binary.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod admission;
mod cluster;
mod forced_membership;
mod forwarding;
mod membership;
mod slow_link;
mod store;
mod voters;
