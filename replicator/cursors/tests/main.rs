//! The crate's integration tests, linked as one binary.

mod many_ledgers;
mod merge;
