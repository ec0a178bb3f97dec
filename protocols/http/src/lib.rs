//! Publishing and consuming over HTTP and WebSocket, as pure state machines.
//!
//! [`route`] parses a [`Request`] into its [`RequestParams`]; a [`Session`] sends the corresponding requests to the broker and
//! turns its events into responses, JSON lines and WebSocket messages in Apache Pulsar's format.
//!
//! **Out of scope**  Sockets, HTTP and WebSocket syntax (`server`); permissions, quotas and limits, which the broker enforces.

mod ack;
mod cloud_events;
mod consume;
mod handler;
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

pub use lookup::{LOCAL_NODE, Route};
pub use relay::Relay;
pub use response::JsonResponse;
pub use route::{Request, RequestParams, Verb, route};
pub use session::{Effect, Session, SessionEnd};
