//! The interface between the worker and a runtime of user code.

use crate::host::Host;
use crate::message::Schema;
use core::net::SocketAddr;
use std::path::PathBuf;
use std::pin::Pin;
use std::time::Duration;

/// The limits of one instance, and the access that it is granted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Thousandths of a core.
    pub cpu_millis: u32,
    pub memory_bytes: u64,
    pub disk_bytes: u64,
    /// For one invocation.
    pub timeout: Duration,
    /// For one invocation of WebAssembly; about one unit per instruction.
    pub fuel: u64,
    /// Readable and writable, under the same path.
    pub directories: Vec<PathBuf>,
    /// Destinations of TCP connections.
    pub network: Vec<SocketAddr>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            cpu_millis: 1000,
            memory_bytes: 64 << 20,
            disk_bytes: 1 << 30,
            timeout: Duration::from_secs(30),
            fuel: 10_000_000_000,
            directories: Vec::new(),
            network: Vec::new(),
        }
    }
}

/// Why an invocation failed. The text is shown to the function's owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The function returned an error, and can be invoked again.
    Error(String),
    /// It trapped, exited or exceeded a limit, and must be started anew.
    Crash(String),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// CPU time since the start, outside the worker's process. The worker itself measures what runs on its threads.
    pub cpu: Duration,
    pub memory_bytes: u64,
}

pub type Invocation<'a> = Pin<Box<dyn Future<Output = Result<(), Fault>> + Send + 'a>>;

/// A running copy of a function's code. Dropping it frees all its resources.
pub trait Guest: Send {
    /// Calls the function with `host.messages`, within its [`Limits`]. No poll of the future blocks for long. If the future is
    /// dropped, neither the guest nor the host is used again.
    fn invoke<'a>(&'a mut self, host: &'a mut Box<Host>) -> Invocation<'a>;

    /// False if the code cannot reach the state, which then needs no topic.
    fn may_use_state(&self) -> bool;

    /// The schema of the output, if the code defines it.
    fn output_schema(&self) -> Option<Schema> {
        None
    }

    fn usage(&self) -> Usage;
}
