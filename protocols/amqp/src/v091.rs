//! AMQP 0-9-1 as RabbitMQ speaks it, and the service that runs both versions of AMQP for one namespace
//! (`docs/reference/amqp-0-9-1.md`).
//!
//! `amq-protocol` encodes and decodes the methods. Content and the frames of each message are handled here: that crate refuses
//! binary correlation ids, reorders headers, and allocates a string for every flag.
//!
//! **Out of scope**  Exchanges, queues and permissions (`queues`); AMQP 1.0 (`amqp1`).

mod admin;
mod budget;
mod channel;
mod confirms;
mod connection;
mod connections;
mod consumers;
mod content;
mod context;
mod declarations;
mod exception;
mod fields;
mod frame;
mod handshake;
mod limits;
mod properties;
mod requests;
mod server;
#[cfg(test)]
mod tests;
mod transaction;

/// The handshake of the AMQP port. The client's protocol header selects the version.
pub fn handshake() -> Box<dyn service::Handshake> {
    Box::<handshake::Negotiation>::default()
}

/// The same for a client with a certificate, to which AMQP 1.0 also offers SASL EXTERNAL.
pub fn handshake_with_certificate() -> Box<dyn service::Handshake> {
    let mut negotiation = Box::<handshake::Negotiation>::default();
    negotiation.has_certificate = true;
    negotiation
}

pub fn service() -> Box<dyn service::Service> {
    Box::<server::Server>::default()
}
