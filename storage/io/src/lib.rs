//! Executes the I/O that the storage state machines request: on local disks, and in tiered storage.

pub mod disk;
pub mod tiered;
