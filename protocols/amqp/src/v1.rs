//! AMQP 1.0 on the queues of a virtual host (`docs/reference/amqp-1-0.md`).
//!
//! [`handshake`] runs on the node that accepts a connection, and [`Connections`] in the namespace's service. A `connection` has
//! `session`s, and a session has `link`s. After its `setup`, the server's end of a link is a `sender` or a `receiver`.
//!
//! The server uses the client's channel numbers and handles as its own. While a link waits for the virtual host to create or
//! delete something, its connection reads no frames.
//!
//! **Out of scope**  Routing, dispatch, selectors and permissions (`queues`); the service itself (`server`).

mod address;
mod codec;
mod connection;
mod connections;
mod context;
mod error;
mod handshake;
mod limits;
mod link;
mod memory;
mod message;
mod receiver;
mod sender;
mod session;
mod setup;
#[cfg(test)]
mod tests;
mod token;
mod transactions;
mod window;

pub(crate) use connections::Connections;
pub(crate) use handshake::{HELLO_TAG, handshake, is_header};
pub(crate) use message::annotation_headers;
