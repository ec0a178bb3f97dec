//! A source and a sink for another Pulsar cluster.
//!
//! **Tests**  `chaos/live/python/connectors/other_cluster.py`, `chaos/live/python/connectors/kills.py`.

mod cluster;
mod redelivery;
mod sink;
mod source;

use crate::framework::{Definition, Sink, Source};

pub const SOURCES: &[Definition<dyn Source>] = &[source::DEFINITION];
pub const SINKS: &[Definition<dyn Sink>] = &[sink::DEFINITION];
