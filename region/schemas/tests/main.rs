//! The crate's integration tests, linked as one binary.

mod bounds;
#[path = "../oracle/compare.rs"]
mod compare;
mod strategies;
