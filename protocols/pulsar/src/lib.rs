//! Pulsar's binary protocol, translated to and from the broker's requests and events.

pub mod client_library;
pub mod decoder;
pub mod encoder;
