//! Encoding of client events as Pulsar commands and frames.
//!
//! **Invariants**
//! - I1  an entry published here is sent as the producer's bytes; one from another region differs only in naming that region in
//!   `replicated_from`.
//! - I2  a client is sent only commands that its protocol version and its library know.
//!
//! **Out of scope**  Decoding client commands (`decoder`).

use crate::decoder::UNSTRUCTURED_VERSION;
use crate::errors::server_error;
use crate::{client_library, scalable};
use api::admin_command::MessageIdView;
use api::client_library::ClientLibrary;
use api::event::{
    BrokerError, ClientEvent, ConsumerReport, Delivery, ErrorCode, LookupResult, ProducerReady, Redirected,
};
use api::io::Outgoing;
use api::protocol::ClientProfile;
use base::Position;
use bytes::{Buf, Bytes, BytesMut};
use wire::commands;
use wire::commands::Listing;
use wire::frame::{decode_command, encode_message_start};
use wire::payload::ReplicatedBody;
use wire::pulsar::base_command::Command;
use wire::pulsar::{BaseCommand, CommandConsumerStatsResponse, FeatureFlags, ServerError};

/// The challenge that requests new credentials. Java compares these bytes and treats any others as a step of a longer exchange.
const REFRESH: &[u8] = b"PulsarAuthRefresh";
/// The first version that knows ActiveConsumerChange.
const ACTIVE_CHANGE_VERSION: i32 = 12;
/// The first version that knows ReachedEndOfTopic.
const END_OF_TOPIC_VERSION: i32 = 9;
/// Bytes reserved at once for the headers of MESSAGE frames.
const FRAME_STARTS_BYTES: usize = 4096;
/// The longest header of a MESSAGE frame without an ack set.
const FRAME_START_BYTES_MAX: usize = 96;

fn last_message(request_id: u64, last: MessageIdView, acknowledged: Position) -> BaseCommand {
    let partition = u32::try_from(last.partition).ok();
    let mut id = commands::message_id_in(last.position, partition);
    id.partition = Some(last.partition);
    id.batch_index = Some(last.batch_index);
    commands::last_message_id(request_id, id, commands::message_id_in(acknowledged, partition))
}

fn knows_end_of_topic(client: ClientProfile) -> bool {
    client.version >= END_OF_TOPIC_VERSION && client.library != ClientLibrary::Cpp
}

/// Passes to `send` the commands that encode an event for this client.
pub(crate) fn encode(event: ClientEvent, client: ClientProfile, wall_ms: u64, mut send: impl FnMut(&BaseCommand)) {
    let version = client.version;
    match event {
        ClientEvent::SendError { producer_id, sequence_id, code, text } => {
            send(&commands::send_error(producer_id, sequence_id, server_error(code), &text));
        }
        ClientEvent::Success { request_id } => send(&commands::success(request_id)),
        ClientEvent::ConsumerRejected { request_id, consumer_id, code, text }
            if code.is_not_ready() && client.library == ClientLibrary::Cpp =>
        {
            send(&commands::error(request_id, server_error(code), &text));
            send(&commands::close_consumer(consumer_id));
        }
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
        ClientEvent::EndOfTopic { consumer_id } if knows_end_of_topic(client) => {
            send(&commands::reached_end_of_topic(consumer_id));
        }
        ClientEvent::LastMessage { request_id, last, acknowledged } => {
            send(&last_message(request_id, last, acknowledged))
        }
        ClientEvent::ConsumerClosed { consumer_id } => send(&commands::close_consumer(consumer_id)),
        ClientEvent::Redirect { handle, mut urls } if version >= MIGRATION_VERSION && client.can_reach(&urls) => {
            client_library::adapt_redirect(client.library, &mut urls, wall_ms);
            send(&match handle {
                Redirected::Producer(id) => commands::producer_migrated(id, urls),
                Redirected::Consumer(id) => commands::consumer_migrated(id, urls),
            });
        }
        ClientEvent::ActiveChanged { .. } | ClientEvent::EndOfTopic { .. } | ClientEvent::Redirect { .. } => (), // I2
        ClientEvent::Pong => send(&commands::pong()),
        ClientEvent::HandshakeAccepted { server_version, message_bytes_max, supports_ordered_nack } => {
            send(&commands::connected(&server_version, version, message_bytes_max, features(supports_ordered_nack)));
        }
        ClientEvent::AuthChallenge { server_version, method } => {
            send(&commands::auth_challenge(&server_version, version, &method, Bytes::from_static(REFRESH)));
        }
        ClientEvent::Partitions { request_id, outcome, is_kafka } => send(&match outcome {
            Ok(partitions) => commands::partition_metadata(request_id, partitions, is_kafka),
            Err((code, text)) => commands::partition_metadata_failed(request_id, lookup_error(code), &text),
        }),
        ClientEvent::Lookup { request_id, outcome } => send(&lookup_response(request_id, outcome)),
        ClientEvent::Txn(response) => send(&crate::transactions::response(*response)),
        // Responses to requests that only API clients make.
        ClientEvent::Topics(_)
        | ClientEvent::LocalTopics { .. }
        | ClientEvent::Connected
        | ClientEvent::SessionLifetime(_)
        | ClientEvent::ScramVerifiers(_)
        | ClientEvent::Nodes(_)
        | ClientEvent::AuthorizedOperations { .. }
        | ClientEvent::FoundTopic(_) => (),
        ClientEvent::ProducerTxn(_) | ClientEvent::Group(_) | ClientEvent::Service(_) | ClientEvent::Host(_) => (),
        ClientEvent::PublishThrottled(_) | ClientEvent::DispatchThrottled(_) | ClientEvent::StorageClass { .. } => (),
        ClientEvent::Offsets(_)
        | ClientEvent::OffsetReceipt { .. }
        | ClientEvent::RecordRules { .. }
        | ClientEvent::Stored(_) => (),
        // These have fast paths of their own.
        ClientEvent::Entry(_) | ClientEvent::SendReceipt { .. } => (),
        other => query_response(other, wall_ms).iter().for_each(send),
    }
}

/// The command for a response about stats, topic lists, layouts or schemas.
fn query_response(event: ClientEvent, wall_ms: u64) -> Option<BaseCommand> {
    Some(match event {
        ClientEvent::ConsumerStats { request_id, outcome } => match outcome {
            Ok(report) => stats_response(request_id, *report).into(),
            Err((code, text)) => commands::consumer_stats_failed(request_id, server_error(code), &text),
        },
        ClientEvent::NamespaceTopics { request_id, names, hash, is_filtered } => {
            let listing = if is_filtered { Listing::Filtered } else { Listing::Whole };
            match names {
                Some(names) => commands::topics_of_namespace(request_id, names, listing, hash),
                None => commands::topics_unchanged(request_id, listing, hash),
            }
        }
        ClientEvent::WatchStarted { request_id, watcher_id, names, hash } => {
            commands::watch_topic_list_success(request_id, watcher_id, names, hash)
        }
        ClientEvent::WatchUpdate { watcher_id, new, deleted, hash } => {
            commands::watch_topic_update(watcher_id, new, deleted, hash)
        }
        ClientEvent::Layout { session_id, outcome } => match outcome {
            Ok(layout) => scalable::layout(session_id, &layout, wall_ms),
            Err((code, text)) => scalable::layout_failed(session_id, server_error(code), text),
        },
        ClientEvent::Schema { request_id, outcome } => match outcome {
            Ok((schema, version)) => commands::schema(request_id, *schema, version.unwrap_or(UNSTRUCTURED_VERSION)),
            Err((code, text)) => commands::schema_failed(request_id, server_error(code), &text),
        },
        ClientEvent::SchemaRegistered { request_id, outcome } => match outcome {
            Ok(version) => commands::schema_registered(request_id, version.unwrap_or(UNSTRUCTURED_VERSION)),
            Err((code, text)) => commands::schema_not_registered(request_id, server_error(code), &text),
        },
        _ => return None,
    })
}

/// The features that CONNECTED announces.
fn features(supports_ordered_nack: bool) -> FeatureFlags {
    FeatureFlags {
        supports_topic_watchers: Some(true),
        supports_topic_watcher_reconcile: Some(true),
        supports_get_partitioned_metadata_without_auto_creation: Some(true),
        supports_scalable_topics: Some(true),
        // Omitted when false: no released client knows the field.
        supports_key_ordered_negative_ack: supports_ordered_nack.then_some(true),
        ..FeatureFlags::default()
    }
}

fn lookup_response(request_id: u64, outcome: Result<LookupResult, BrokerError>) -> BaseCommand {
    match outcome {
        Ok(owner) if owner.region.is_some() => commands::lookup_redirect(request_id, owner.urls),
        Ok(owner) if owner.keep_address => commands::lookup_via_service_url(request_id, owner.urls),
        Ok(owner) => commands::lookup_connect(request_id, owner.urls),
        Err((code, text)) => commands::lookup_failed(request_id, lookup_error(code), &text),
    }
}

fn stats_response(request_id: u64, report: ConsumerReport) -> CommandConsumerStatsResponse {
    let ConsumerReport { stats, sub_type, expired_rate, backlog } = report;
    CommandConsumerStatsResponse {
        request_id,
        error_code: None,
        error_message: None,
        msg_rate_out: Some(stats.traffic.msg_rate_out),
        msg_throughput_out: Some(stats.traffic.msg_throughput_out),
        msg_rate_redeliver: Some(stats.traffic.msg_rate_redeliver),
        consumer_name: Some(stats.consumer_name),
        available_permits: Some(u64::try_from(stats.available_permits).unwrap_or(0)),
        unacked_messages: Some(stats.unacked_messages),
        blocked_consumer_on_unacked_msgs: Some(stats.blocked_consumer_on_unacked_msgs),
        address: Some(stats.address),
        connected_since: Some(stats.connected_since),
        r#type: Some(sub_type.to_owned()),
        msg_rate_expired: Some(expired_rate),
        msg_backlog: Some(backlog),
        message_ack_rate: Some(stats.traffic.message_ack_rate),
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
    if code.is_not_ready() { ServerError::MetadataError } else { server_error(code) }
}

fn producer_ready(ready: &ProducerReady) -> BaseCommand {
    let last = ready.last_sequence_id.and_then(|last| i64::try_from(last).ok()).unwrap_or(-1);
    commands::producer_success(ready.request_id, &ready.name, last, ready.schema_version, ready.topic_epoch)
}

/// A MESSAGE frame: its header, written to `frames`, and the payload, which is not copied.
pub(crate) fn message(delivery: Delivery<'_>, frames: &mut BytesMut) -> Outgoing {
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

/// The consumer id and the message id in the header of a MESSAGE frame.
pub fn delivered_entry(header: &Bytes) -> Option<(u64, Position)> {
    let mut rest = header.get(size_of::<u32>()..)?;
    let length = rest.try_get_u32().ok()? as usize;
    let command = decode_command(&header.slice_ref(rest.get(..length)?)).ok()?;
    let Command::Message(message) = command.command? else { return None };
    Some((message.consumer_id, commands::position(&message.message_id)))
}

/// The first Pulsar protocol version that can redirect a producer or consumer to another region.
pub(crate) const MIGRATION_VERSION: i32 = 20;
