//! Messages that a broker writes for itself. Their producer's name identifies their kind.

use bytes::Bytes;
use wire::payload::{PayloadView, build_body};
use wire::pulsar::MessageMetadata;

/// A body in Pulsar's format, which is never replicated.
pub fn encode(producer: &str, publish_time_ms: u64, payload: &[u8]) -> Bytes {
    encode_for(vec!["__local__".to_owned()], producer, publish_time_ms, payload)
}

/// Like [`encode`], for all regions of the topic.
pub fn encode_replicated(producer: &str, publish_time_ms: u64, payload: &[u8]) -> Bytes {
    encode_for(Vec::new(), producer, publish_time_ms, payload)
}

fn encode_for(replicate_to: Vec<String>, producer: &str, publish_time_ms: u64, payload: &[u8]) -> Bytes {
    let producer_name = producer.to_owned();
    let metadata = MessageMetadata { producer_name, publish_time: publish_time_ms, replicate_to, ..Default::default() };
    build_body(&metadata, payload)
}

/// The payload, if the body is a message of this producer.
pub fn decode(producer: &str, body: &Bytes) -> Option<Bytes> {
    let message = PayloadView::parse(body).ok()?;
    (message.metadata.producer_name == producer).then_some(message.payload)
}
