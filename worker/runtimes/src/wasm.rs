//! Runs WebAssembly functions with wasmtime: core modules and components.
//!
//! [`compile`] turns an upload into native code, a [`Runtime`] maps that as a [`Program`], and each start of a program is a guest
//! in a sandbox of its own. docs/reference/function-abi.md specifies what the guest sees.
//!
//! **Out of scope**  Caching compiled files, and throttling CPU time (`meridian-worker`).
//!
//! **Tests**  `tests.rs`: small modules that exceed each limit. `chaos/live/python/functions/sdks.py` runs the output of real compilers.

mod compiler;
mod component;
mod instance;
mod memory;
mod module;
mod runtime;
mod sandbox;
mod stdio;
#[cfg(test)]
mod tests;
mod ticker;

pub use compiler::{compile, compile_without_limits};
pub use instance::Program;
pub use runtime::Runtime;
