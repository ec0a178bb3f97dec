//! A source for webhooks, and a sink that sends HTTP requests.
//!
//! **Tests**  `chaos/live/python/connectors/webhooks.py`.

mod recent;
mod request;
mod signature;
mod sink;
mod source;

use crate::framework::{Definition, Sink, Source};

pub const SOURCES: &[Definition<dyn Source>] = &[source::DEFINITION];
pub const SINKS: &[Definition<dyn Sink>] = &[sink::DEFINITION];
