//! Runs a namespace's service on the internal client API.

mod io;

pub use io::{Effect, HostConfig, Input, LOCAL, Method, Replication};
