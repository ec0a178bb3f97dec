//! The crate's integration tests, linked as one binary.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod captured;
#[allow(unreachable_pub, reason = "a library in its own workspace")]
#[path = "../fuzz/src/lib.rs"]
mod checks;
mod conformance;
mod corpus;
mod peers;
mod properties;
mod region_messages;
mod responses;
mod strategies;
mod support;
