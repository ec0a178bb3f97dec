//! Runs users' functions: WebAssembly in this process, Python and Java in restricted child processes.

pub mod memory;
pub mod process;
pub mod wasm;
