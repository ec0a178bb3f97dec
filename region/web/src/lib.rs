//! Publishing and reading over HTTP and WebSocket, as pure machines.
//!
//! **What**  A [`Request`] says what its client wants ([`find`]); a [`Session`] asks the broker for it and turns the facts that
//! come back into answers, lines and WebSocket messages, in the shape of Apache Pulsar's.
//!
//! **Not here**  Sockets, HTTP and WebSocket syntax (`server`); rights, quotas and limits, which the broker holds for everybody.

mod answer;
mod consume;
mod draft;
mod find;
mod id;
mod json;
mod lenient;
mod moves;
mod open;
mod partition_watch;
mod post;
mod publish;
mod query;
mod relay;
mod returns;
mod route;
mod session;
mod settle;
mod socket;
mod stream;
mod target;
#[cfg(test)]
mod tests;
mod text;
mod time;

pub use answer::Answer;
pub use relay::Relay;
pub use route::{Request, Verb, Wish, find};
pub use session::{Effect, End, HERE, Session};
