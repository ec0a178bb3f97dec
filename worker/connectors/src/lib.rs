//! The built-in sources and sinks, and the interface that they implement.

pub mod files;
pub mod framework;
pub mod http;
pub mod kafka;
pub mod postgres;
pub mod pulsar;
