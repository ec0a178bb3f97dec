//! The checks of a message before its admission. They change nothing, so they are repeated for a message that had to wait.

use crate::log::{TopicLog, imported};
use api::event::{BrokerError, ErrorCode};
use api::publish::{ImportOffsets, MessagePublish, Numbering, PublishKind, PublishRequest};
use context::BrokerContext;
use context::broker_context::LOG_FULL;
use entry::{EntryFormat, EntryView};
use wire::payload::body_bytes_max;

/// Like [`check`], and also checks the message against a persistent topic whose pending entries end at offset `end`.
pub(crate) fn check_for_log(
    request: &PublishRequest,
    end: u64,
    log: &TopicLog,
    core: &BrokerContext,
) -> Result<EntryView, BrokerError> {
    if log.terminated().is_some() {
        return Err((ErrorCode::Terminated, format!("topic {} is terminated", log.name())));
    }
    if log.is_disk_full(core) {
        return Err((ErrorCode::Storage, LOG_FULL.to_owned()));
    }
    if let Some(reason) = log.rollover_error() {
        return Err((ErrorCode::Storage, reason));
    }
    core.check_format(request.format()).map_err(|reason| (ErrorCode::NotAllowed, reason))?;

    let view = check(request, log.settings().policies.limits.message_bytes)?;
    if log.settings().policies.encryption_required && !view.has_encryption_keys {
        let text = format!("namespace {} requires encrypted messages", log.name().namespace());
        return Err((ErrorCode::Invalid, text));
    }
    if let Some(deliver_at_ms) = view.deliver_at_ms {
        log.settings().check_delay(deliver_at_ms.saturating_sub_unsigned(view.publish_time_ms))?;
    }
    if let PublishKind::Message(MessagePublish { numbering: Numbering::Offsets(offsets), .. }) = request.kind {
        check_import(offsets, end, log, core)?;
    }
    Ok(view)
}

fn check_import(offsets: ImportOffsets, end: u64, log: &TopicLog, core: &BrokerContext) -> Result<(), BrokerError> {
    let expected = offsets.expected_end;
    if expected != end {
        let topic = log.name();
        let text =
            format!("topic {topic} ends at offset {end}, and the import expects {expected}; stop its other producers");
        return Err((ErrorCode::NotAllowed, text));
    }
    imported::check_offset(offsets.first(), log, core)
}

/// Validates a message and extracts the metadata that the broker needs.
pub fn check(request: &PublishRequest, message_bytes_max: u32) -> Result<EntryView, BrokerError> {
    if let PublishKind::Message(message) = request.kind {
        let ids = message.numbering.sequence_ids();
        if let Some(highest) = ids.highest
            && highest != 0
            && ids.first > highest
        {
            let text = format!("sequence id {} is above the batch's highest sequence id {highest}", ids.first);
            return Err((ErrorCode::Invalid, text));
        }
    }

    let body = &request.body;
    let format = request.format();
    let too_large = if format == EntryFormat::Kafka { ErrorCode::TooLarge } else { ErrorCode::NotAllowed };
    let most = body_bytes_max(message_bytes_max);
    if body.len() as u64 > u64::from(most) {
        let text = format!(
            "message of {} bytes exceeds the maximum message size: maxMessageSize of the broker, the tenant or the topic is \
             {message_bytes_max}, and with metadata {most} bytes are taken; send smaller messages, enable chunking or raise it",
            body.len()
        );
        return Err((api::message_size::too_large(format), text));
    }
    entry::verify_checksum(format, body).map_err(|error| (ErrorCode::Checksum, error.to_string()))?;
    let view = EntryView::validate(format, body)
        .map_err(|error| (if error.is_over_limit() { too_large } else { ErrorCode::Invalid }, error.to_string()))?;
    api::message_size::check(body, &view, message_bytes_max)?;
    // A Pulsar consumer would close its connection on every delivery of a larger frame.
    if let Some(bytes) = entry::converted_len(format, body).filter(|bytes| *bytes as u64 > u64::from(most)) {
        let text =
            format!("message has {bytes} bytes in Pulsar's format, at most {most}: send fewer records or shorter keys");
        return Err((ErrorCode::NotAllowed, text));
    }
    Ok(view)
}
