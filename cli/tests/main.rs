//! The crate's integration tests, linked as one binary.

mod bench;
mod program;
