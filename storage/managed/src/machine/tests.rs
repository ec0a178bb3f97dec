//! `log` and `cursors`: one behaviour each, driven to rest. `crash`: seeded runs of `world` against `model`.

mod capacity;
mod checks;
mod crash;
mod cursors;
mod holes;
mod keys;
mod log;
mod memory;
mod model;
mod notes;
mod paging;
mod rig;
mod users;
mod world;
