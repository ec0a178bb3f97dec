//! The logic of functions, without I/O.
//!
//! `spec` validates settings, `catalog` is their stored form, and `placement` decides where instances run. A runtime implements
//! `guest::Guest`, and user code acts through a `host::Host`, directly or in the encoding of `abi`.
//!
//! Sources and sinks are functions with a runtime of their own; `positions` is the state of a source.
//!
//! **Out of scope**  Running user code (`runtimes`); topics (`client`); tasks and the REST API (`meridian-worker`).

pub mod abi;
pub mod catalog;
pub mod changes;
pub mod fence;
pub mod guest;
pub mod host;
pub mod message;
pub mod name;
pub mod placement;
pub mod positions;
pub mod records;
pub mod spec;
pub mod state;
pub mod window;
