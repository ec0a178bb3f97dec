//! The crate's integration tests, linked as one binary.

mod flow;
mod identity;
mod reconnect;
mod region;
mod untrusted;
mod utilization;
mod wan;
