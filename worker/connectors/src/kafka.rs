//! A source and a sink for another Kafka cluster. Both are exactly-once.
//!
//! **Tests**  `chaos/live/python/kafka/source_and_sink.py`.

mod convert;
mod login;
mod settings;
mod sink;
mod source;

use crate::framework::{Definition, Sink, Source};

pub const SOURCES: &[Definition<dyn Source>] = &[Definition {
    name: "kafka",
    description: "Reads the committed records of topics in another Kafka cluster",
    settings: settings::SOURCE,
    configure: source::configure,
}];

pub const SINKS: &[Definition<dyn Sink>] = &[Definition {
    name: "kafka",
    description: "Writes to a topic in another Kafka cluster, in transactions",
    settings: settings::SINK,
    configure: sink::configure,
}];
