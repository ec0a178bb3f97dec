//! The crate's integration tests, linked as one binary.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod exchange;
mod loss;
mod node;
mod owner_thread;
mod plaintext;
mod trust;
