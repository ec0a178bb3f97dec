//! The crate's integration tests, linked as one binary.

mod defects;
mod explore;
mod leases;
