//! The server side of the PostgreSQL wire protocol, version 3.0 (ADR 0034).
//!
//! A [`Session`] handles framing, prepared statements, portals and session commands. Every other statement becomes a [`Request`]
//! for a worker, which responds with encoded messages, so a node neither parses SQL nor converts values.
//!
//! **Out of scope**  Sockets, TLS and authentication (`server`); data types (`sql`).
//!
//! **Tests**  `chaos/live/python/sql/clients.py`.

pub mod backend;
mod command;
mod error;
mod frontend;
mod request;
mod session;
mod settings;
pub mod startup;

pub use error::{Error, sql_state};
pub use frontend::MESSAGE_BYTES_MAX;
pub use request::{Binding, Request, is_binary};
pub use session::{Session, Step};
pub use settings::FIXED_SETTINGS;
