//! Tests of the whole service on a simulated host.

mod bad_input;
mod crashes;
mod fixture;
mod limits;
mod messages;
mod permissions;
mod regions;
mod sessions;
