//! AMQP 0-9-1 and 1.0, and the exchanges and queues that they share.
//!
//! [`handshake`] runs on the node that accepts a connection. [`service()`] runs once for each namespace: its `server` passes
//! the clients' bytes to `v091` or `v1`, which turn them into requests to the virtual host in `queues`.

mod budget;
mod queues;
mod server;
mod user_id;
mod v091;
mod v1;
mod vhost_names;

pub use queues::{LIST_LIMITS, topic_in};
pub use server::definitions::{check_definitions, declaration_of, is_server_named};
pub use v091::client;
pub use vhost_names::{namespace_of, virtual_host_of};

/// The handshake of the AMQP port. The client's protocol header selects the version.
pub fn handshake(has_certificate: bool) -> Box<dyn service::Handshake> {
    let mut negotiation = Box::<v091::Negotiation>::default();
    negotiation.has_certificate = has_certificate;
    negotiation
}

pub fn service() -> Box<dyn service::Service> {
    Box::<server::Server>::default()
}
