//! SQL over tables and the newest messages of topics (ADR 0034).
//!
//! | module | job |
//! |---|---|
//! | `query` | runs one `request` |
//! | `grammar`, `syntax`, `dialect`, `names`, `parameters`, `functions`, `semantics` | from PostgreSQL's SQL to DataFusion's |
//! | `source`, `topic`, `system` | what a name refers to |
//! | `scan`, `pruning`, `log`, `latest`, `tags` | reads a table's files and the log after them |
//! | `output`, `types`, `numeric`, `warnings` | encodes the result |
//!
//! A query can panic, overflow the stack, loop, and take any amount of memory. Call [`run`] only in a process that may be killed.
//!
//! **Out of scope**  Permissions and limits (`meridian-worker`); Parquet and the conversion of messages (`tables`).
//!
//! **Tests**  `chaos/live/python/sql`.

mod dialect;
mod error;
mod functions;
mod grammar;
mod latest;
mod log;
mod names;
mod numeric;
mod output;
mod parameters;
mod pruning;
mod query;
mod request;
mod scan;
mod semantics;
mod source;
mod syntax;
mod system;
mod tags;
mod topic;
mod types;
mod warnings;

pub use postgres_wire::{Error, sql_state};
pub use query::run;
pub use request::Request;
pub use source::{Directory, Source};
pub use warnings::warnings;
