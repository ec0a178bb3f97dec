//! The crate's integration tests, linked as one binary.

mod admission;
mod cluster;
mod forwarding;
mod membership;
mod slow_link;
mod store;
mod voters;
