//! Publishing and reading over HTTP and WebSocket, as pure machines.
//!
//! **What**  A [`Request`] says what its client wants ([`find`]); a [`Session`] asks the broker for it and turns the facts that
//! come back into answers, lines and WebSocket messages, in the shape of Apache Pulsar's.
//!
//! **Not here**  Sockets, HTTP and WebSocket syntax (`server`); rights, quotas and limits, which the broker holds for everybody.

mod ack;
mod consume;
mod id;
mod json;
mod lenient;
mod lookup;
mod outgoing;
mod partition_watch;
mod post;
mod publish;
mod query;
mod reconnect;
mod redelivery;
mod relay;
mod response;
mod route;
mod session;
mod socket;
mod stream;
mod target;
#[cfg(test)]
mod tests;
mod text;
mod time;
mod unpack;

pub use relay::Relay;
pub use response::JsonResponse;
pub use route::{Request, RequestParams, Verb, route};
pub use session::{Effect, LOCAL_NODE, Session, SessionEnd};
