//! Encoding of client events as Pulsar commands and frames.
//!
//! **Invariants**
//! - I1  an entry published here is sent as the producer's bytes; one from another region differs only in naming that region in
//!   `replicated_from`.
//! - I2  a client is sent only commands that its protocol version knows.
//!
//! **Out of scope**  Decoding client commands (`decoder`).

use api::admin_command::MessageIdView;
use api::event::{ClientEvent, Delivery, ErrorCode, ProducerReady, Redirected};
use api::io::Outgoing;
use base::Position;
use bytes::BytesMut;
use wire::commands;
use wire::commands::BrokerUrls;
use wire::frame::encode_message_start;
use wire::payload::ReplicatedBody;
use wire::pulsar::{BaseCommand, ServerError};

/// The first version that knows ActiveConsumerChange.
const ACTIVE_CHANGE_VERSION: i32 = 12;
/// The first version that knows ReachedEndOfTopic.
const END_OF_TOPIC_VERSION: i32 = 9;
/// Bytes reserved at once for the headers of MESSAGE frames.
const FRAME_STARTS_BYTES: usize = 4096;
/// The longest header of a MESSAGE frame without an ack set.
const FRAME_START_BYTES_MAX: usize = 96;

/// Maps an error code to Pulsar's.
pub fn server_error(code: ErrorCode) -> ServerError {
    match code {
        ErrorCode::NotReady | ErrorCode::NodeUnavailable => ServerError::ServiceNotReady,
        ErrorCode::Storage => ServerError::PersistenceError,
        ErrorCode::NotAllowed => ServerError::NotAllowedError,
        ErrorCode::Invalid => ServerError::MetadataError,
        ErrorCode::InvalidName => ServerError::InvalidTopicName,
        ErrorCode::Checksum => ServerError::ChecksumError,
        ErrorCode::Unauthenticated => ServerError::AuthenticationError,
        ErrorCode::Unauthorized => ServerError::AuthorizationError,
        ErrorCode::TopicNotFound => ServerError::TopicNotFound,
        ErrorCode::SubscriptionNotFound => ServerError::SubscriptionNotFound,
        ErrorCode::ConsumerNotFound => ServerError::ConsumerNotFound,
        ErrorCode::ProducerBusy => ServerError::ProducerBusy,
        ErrorCode::ProducerFenced => ServerError::ProducerFenced,
        ErrorCode::BacklogQuotaHold => ServerError::ProducerBlockedQuotaExceededError,
        ErrorCode::BacklogQuotaExceeded => ServerError::ProducerBlockedQuotaExceededException,
        ErrorCode::ConsumerBusy => ServerError::ConsumerBusy,
        ErrorCode::HashRangeConflict => ServerError::ConsumerAssignError,
        ErrorCode::Terminated => ServerError::TopicTerminatedError,
        ErrorCode::TooMany => ServerError::TooManyRequests,
        ErrorCode::IncompatibleSchema => ServerError::IncompatibleSchema,
        ErrorCode::Failed => ServerError::UnknownError,
    }
}

/// Whether a client of this version can be redirected to these brokers. It uses the URL for its kind of connection, and some
/// clients crash if that is missing.
pub fn can_redirect(version: i32, tls: bool, urls: &BrokerUrls) -> bool {
    version >= MIGRATION_VERSION && (if tls { &urls.tls } else { &urls.plain }).is_some()
}

fn last_message(request_id: u64, last: MessageIdView, acknowledged: Position) -> BaseCommand {
    let partition = u32::try_from(last.partition).ok();
    let mut id = commands::message_id_in(last.position, partition);
    id.partition = Some(last.partition);
    id.batch_index = Some(last.batch_index);
    commands::last_message_id(request_id, id, commands::message_id_in(acknowledged, partition))
}

/// Passes to `send` the commands that encode an event for this protocol version. `tls`: the connection is encrypted.
pub fn encode(event: ClientEvent, version: i32, tls: bool, mut send: impl FnMut(&BaseCommand)) {
    match event {
        ClientEvent::SendError { producer_id, sequence_id, code, text } => {
            send(&commands::send_error(producer_id, sequence_id, server_error(code), &text));
        }
        ClientEvent::Success { request_id } => send(&commands::success(request_id)),
        ClientEvent::Rejected { request_id, code, text }
        | ClientEvent::ConsumerRejected { request_id, code, text, .. } => {
            send(&commands::error(request_id, server_error(code), &text));
        }
        ClientEvent::Ping => send(&commands::ping()),
        ClientEvent::ConnectionError { code, text } => send(&commands::unsolicited_error(server_error(code), &text)),
        ClientEvent::ProducerReady(ready) => send(&producer_ready(&ready)),
        ClientEvent::ProducerQueued { request_id, name } => send(&commands::producer_queued(request_id, &name)),
        ClientEvent::ProducerClosed { producer_id } => send(&commands::close_producer(producer_id)),
        ClientEvent::Acked { consumer_id, request_id, outcome: Ok(()) } => {
            send(&commands::ack_response(consumer_id, request_id));
        }
        ClientEvent::Acked { consumer_id, request_id, outcome: Err((code, text)) } => {
            send(&commands::ack_failed(consumer_id, request_id, server_error(code), &text));
        }
        ClientEvent::ActiveChanged { consumer_id, is_active } if version >= ACTIVE_CHANGE_VERSION => match is_active {
            true => send(&commands::consumer_active(consumer_id)),
            false => send(&commands::consumer_inactive(consumer_id)),
        },
        ClientEvent::EndOfTopic { consumer_id } if version >= END_OF_TOPIC_VERSION => {
            send(&commands::reached_end_of_topic(consumer_id));
        }
        ClientEvent::LastMessage { request_id, last, acknowledged } => {
            send(&last_message(request_id, last, acknowledged))
        }
        ClientEvent::ConsumerClosed { consumer_id } => send(&commands::close_consumer(consumer_id)),
        ClientEvent::Redirect { handle, urls } if can_redirect(version, tls, &urls) => {
            send(&match handle {
                Redirected::Producer(id) => commands::producer_migrated(id, urls),
                Redirected::Consumer(id) => commands::consumer_migrated(id, urls),
            });
        }
        ClientEvent::ActiveChanged { .. } | ClientEvent::EndOfTopic { .. } | ClientEvent::Redirect { .. } => (), // I2
        ClientEvent::Partitions { request_id, outcome: Ok(partitions) } => {
            send(&commands::partition_metadata(request_id, partitions));
        }
        ClientEvent::Partitions { request_id, outcome: Err((code, text)) } => {
            send(&commands::partition_metadata_failed(request_id, lookup_error(code), &text));
        }
        ClientEvent::Lookup { request_id, outcome: Ok(owner) } if owner.region.is_some() => {
            send(&commands::lookup_redirect(request_id, owner.urls));
        }
        ClientEvent::Lookup { request_id, outcome: Ok(owner) } if owner.keep_address => {
            send(&commands::lookup_via_service_url(request_id, owner.urls));
        }
        ClientEvent::Lookup { request_id, outcome: Ok(owner) } => {
            send(&commands::lookup_connect(request_id, owner.urls))
        }
        ClientEvent::Lookup { request_id, outcome: Err((code, text)) } => {
            send(&commands::lookup_failed(request_id, lookup_error(code), &text));
        }
        // Pulsar's clients list topics with commands of their own (`listing`).
        ClientEvent::Topics(_) => (),
        // Entries are encoded by `message`, receipts in batches (`outbox`), and CONNECTED carries more than the event does.
        ClientEvent::Entry(_) | ClientEvent::SendReceipt { .. } | ClientEvent::Connected => (),
    }
}

/// The error code for a lookup or partition metadata response. The official clients interpret a code differently depending on the
/// request:
///
/// | code | in a lookup or partition metadata response | in the response to PRODUCER or SUBSCRIBE |
/// |---|---|---|
/// | `ServiceNotReady` | Java, C++ and Go close the connection, with all its producers and consumers; Rust retries | all repeat the lookup after a backoff |
/// | `MetadataError` | all retry after a backoff | Java, C++ and Go retry, Rust gives up |
/// | `TooManyRequests` | C++ closes the connection, Java after many of them | reported to the application |
/// | `ConsumerBusy`, `ProducerBusy` | – | reported to the application; Rust retries |
/// | `ProducerFenced` | – | reported to the application; the producer is closed for good |
///
/// So a problem with one topic is `MetadataError` in a lookup, as in Pulsar, and `ServiceNotReady` elsewhere.
fn lookup_error(code: ErrorCode) -> ServerError {
    match code {
        ErrorCode::NotReady => ServerError::MetadataError,
        other => server_error(other),
    }
}

fn producer_ready(ready: &ProducerReady) -> BaseCommand {
    let last = ready.last_sequence_id.and_then(|last| i64::try_from(last).ok()).unwrap_or(-1);
    commands::producer_success(ready.request_id, &ready.name, last, ready.schema_version, ready.topic_epoch)
}

/// A MESSAGE frame: its header, written to `frames`, and the payload, which is not copied.
pub fn message(delivery: Delivery<'_>, frames: &mut BytesMut) -> Outgoing {
    let id = commands::message_id_in(delivery.id, u32::try_from(delivery.partition).ok());
    let Delivery { consumer_id, entry, redeliveries, permits, ack_set, epoch, origin, .. } = delivery;
    let command = commands::message(consumer_id, id, redeliveries, ack_set, epoch, permits);
    if frames.capacity() < FRAME_START_BYTES_MAX {
        frames.reserve(FRAME_STARTS_BYTES);
    }
    let body = &entry.data.body;
    // I1. A body that cannot be parsed is sent unchanged; the client validates it.
    let payload = match origin.and_then(|from| ReplicatedBody::new(body, from.as_str()).ok()) {
        Some(replicated) => {
            encode_message_start(&command, replicated.body_bytes(), frames);
            replicated.put_start(frames);
            replicated.payload()
        }
        None => {
            encode_message_start(&command, body.len(), frames);
            body.clone()
        }
    };
    Outgoing::Two(frames.split().freeze(), payload)
}

/// The first Pulsar protocol version that can redirect a producer or consumer to another region.
pub const MIGRATION_VERSION: i32 = 20;
