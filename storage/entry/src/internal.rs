//! Messages that a broker writes for itself. They are never replicated, and their producer's name identifies their kind.

use bytes::Bytes;
use wire::payload::{PayloadView, build_body};
use wire::pulsar::MessageMetadata;

/// A body in Pulsar's format.
pub fn encode(producer: &str, publish_time_ms: u64, payload: &[u8]) -> Bytes {
    let (producer_name, replicate_to) = (producer.to_owned(), vec!["__local__".to_owned()]);
    let metadata = MessageMetadata { producer_name, publish_time: publish_time_ms, replicate_to, ..Default::default() };
    build_body(&metadata, payload)
}

/// The payload, if the body is a message of this producer.
pub fn decode(producer: &str, body: &Bytes) -> Option<Bytes> {
    let message = PayloadView::parse(body).ok()?;
    (message.metadata.producer_name == producer).then_some(message.payload)
}
