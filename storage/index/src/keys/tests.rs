//! Tests of the engine on a real managed ledger and compacted log.

mod bounds;
mod formats;
mod model;
mod world;
