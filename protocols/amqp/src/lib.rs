//! AMQP 0-9-1 and 1.0, and the exchanges and queues that they share.

pub mod queues;
mod v091;
pub mod v1;

pub use v091::{handshake, handshake_with_certificate, service};
