//! `log` and `cursors`: one behaviour each, driven to rest. `crash`: seeded runs of `world` against `model`.

mod annotations;
mod capacity;
mod checks;
mod crash;
mod cursors;
mod fixture;
mod holes;
mod keys;
mod log;
mod memory;
mod model;
mod paging;
mod users;
mod world;
