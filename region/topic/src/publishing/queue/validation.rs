//! The checks of a message that need no state of its topic.

use api::event::{BrokerError, ErrorCode};
use api::request::PublishRequest;
use entry::{EntryFormat, EntryView};
use wire::payload::body_bytes_max;

/// Validates a message and extracts the metadata that the broker needs.
pub fn check(request: &PublishRequest, message_bytes_max: u32) -> Result<EntryView, BrokerError> {
    let body = &request.body;
    if let Some(highest) = request.highest_sequence_id
        && highest != 0
        && request.sequence_id > highest
    {
        let text = format!("sequence id {} is above the batch's highest sequence id {highest}", request.sequence_id);
        return Err((ErrorCode::Invalid, text));
    }
    let too_large = if request.format == EntryFormat::Kafka { ErrorCode::TooLarge } else { ErrorCode::NotAllowed };
    let most = body_bytes_max(message_bytes_max);
    if body.len() as u64 > u64::from(most) {
        let text = format!(
            "message of {} bytes exceeds the maximum message size: maxMessageSize of the broker, the tenant or the topic is \
             {message_bytes_max}, and with metadata {most} bytes are taken; send smaller messages, enable chunking or raise it",
            body.len()
        );
        return Err((api::message_size::too_large(request.format), text));
    }
    entry::verify_checksum(request.format, body).map_err(|error| (ErrorCode::Checksum, error.to_string()))?;
    let view = EntryView::validate(request.format, body)
        .map_err(|error| (if error.is_over_limit() { too_large } else { ErrorCode::Invalid }, error.to_string()))?;
    api::message_size::check(body, &view, message_bytes_max)?;
    // A Pulsar consumer would close its connection on every delivery of a larger frame.
    if let Some(bytes) = entry::converted_len(request.format, body).filter(|bytes| *bytes as u64 > u64::from(most)) {
        let text =
            format!("message has {bytes} bytes in Pulsar's format, at most {most}: send fewer records or shorter keys");
        return Err((ErrorCode::NotAllowed, text));
    }
    Ok(view)
}
