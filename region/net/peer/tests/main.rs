//! The crate's integration tests, linked as one binary.

mod exchange;
mod loss;
mod node;
mod owner_thread;
mod plaintext;
mod trust;
