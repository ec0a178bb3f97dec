//! Client of a region, for the command-line tools and the worker. It parses no command line and prints nothing.
//!
//! `access` resolves addresses, credentials and TLS trust. `pulsar` speaks the binary protocol over a `stream`. `http` is the
//! transport under `admin` (requests, manifests), `node` (diagnostics) and `geo` (verification, switchover and failover).
//! `lines` splits input into messages. Errors are `crate::exit::Failure`s; warnings go to the handler in `notice`.
//!
//! **Out of scope**  Flags and output (`term`, `cli`).

pub mod access;
pub mod admin;
pub mod cause;
pub mod clock;
pub mod error;
pub mod exit;
pub mod geo;
pub mod http;
pub mod lines;
pub mod message_id;
pub mod node;
pub mod notice;
pub mod pulsar;
pub mod runtime;
pub mod secret;
pub mod stream;
pub mod task;
pub mod units;
