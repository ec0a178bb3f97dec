//! Facts in Pulsar's words: where they become commands and frames.
//!
//! **Invariants**
//! - I1  an entry that was published here goes out as the producer's bytes; one from another region names it in
//!   `replicated_from`, and differs in nothing else.
//! - I2  a client is told only what its version of the protocol knows.
//!
//! **Not here**  What clients say (`asks`).

use crate::admin_command::MessageIdView;
use crate::fact::{Delivery, Fact, Moved, ProducerReady, Why};
use crate::home::lookups::MOVED_VERSION;
use crate::io::Outgoing;
use base::Position;
use bytes::BytesMut;
use wire::commands::{self, BrokerUrls};
use wire::frame::encode_message_start;
use wire::payload::ReplicatedBody;
use wire::pulsar::{BaseCommand, ServerError};

/// The first version that knows ActiveConsumerChange.
const ACTIVE_CHANGE_VERSION: i32 = 12;
/// The first version that knows ReachedEndOfTopic.
const END_OF_TOPIC_VERSION: i32 = 9;
/// Room for the beginnings of this many MESSAGE frames is reserved at once, in bytes.
const FRAME_STARTS_BYTES: usize = 4096;
/// The longest beginning of a MESSAGE frame without an ack set.
const FRAME_START_BYTES_MAX: usize = 96;

/// The protocol's code for a refusal.
pub(crate) fn code(why: Why) -> ServerError {
    match why {
        Why::NotReady | Why::NodeApart => ServerError::ServiceNotReady,
        Why::Storage => ServerError::PersistenceError,
        Why::NotAllowed => ServerError::NotAllowedError,
        Why::Invalid => ServerError::MetadataError,
        Why::BadName => ServerError::InvalidTopicName,
        Why::Checksum => ServerError::ChecksumError,
        Why::Unauthenticated => ServerError::AuthenticationError,
        Why::Unauthorized => ServerError::AuthorizationError,
        Why::NoTopic => ServerError::TopicNotFound,
        Why::NoSubscription => ServerError::SubscriptionNotFound,
        Why::NoConsumer => ServerError::ConsumerNotFound,
        Why::ProducerBusy => ServerError::ProducerBusy,
        Why::ProducerFenced => ServerError::ProducerFenced,
        Why::BacklogHolds => ServerError::ProducerBlockedQuotaExceededError,
        Why::BacklogRefuses => ServerError::ProducerBlockedQuotaExceededException,
        Why::ConsumerBusy => ServerError::ConsumerBusy,
        Why::KeysTaken => ServerError::ConsumerAssignError,
        Why::Terminated => ServerError::TopicTerminatedError,
        Why::TooMany => ServerError::TooManyRequests,
        Why::Schema => ServerError::IncompatibleSchema,
        Why::Failed => ServerError::UnknownError,
    }
}

/// Whether a client of this version can be sent to these brokers. It takes the URL of its kind of connection, and some clients do not
/// survive that it is missing.
pub(crate) fn can_move(version: i32, tls: bool, urls: &BrokerUrls) -> bool {
    version >= MOVED_VERSION && (if tls { &urls.tls } else { &urls.plain }).is_some()
}

fn last_message(request_id: u64, last: MessageIdView, acknowledged: Position) -> BaseCommand {
    let partition = u32::try_from(last.partition).ok();
    let mut id = commands::message_id_in(last.position, partition);
    id.partition = Some(last.partition);
    id.batch_index = Some(last.batch_index);
    commands::last_message_id(request_id, id, commands::message_id_in(acknowledged, partition))
}

/// Gives `send` the commands that tell a client of this version a fact; `tls`: its connection is encrypted.
pub(crate) fn say(fact: Fact, version: i32, tls: bool, mut send: impl FnMut(&BaseCommand)) {
    match fact {
        Fact::NotStored { producer_id, sequence_id, why, text } => {
            send(&commands::send_error(producer_id, sequence_id, code(why), &text));
        }
        Fact::Done { request_id } => send(&commands::success(request_id)),
        Fact::Refused { request_id, why, text } | Fact::ConsumerRefused { request_id, why, text, .. } => {
            send(&commands::error(request_id, code(why), &text));
        }
        Fact::Ping => send(&commands::ping()),
        Fact::Trouble { why, text } => send(&commands::unsolicited_error(code(why), &text)),
        Fact::ProducerReady(ready) => send(&producer_ready(&ready)),
        Fact::ProducerQueued { request_id, name } => send(&commands::producer_queued(request_id, &name)),
        Fact::ProducerClosed { producer_id } => send(&commands::close_producer(producer_id)),
        Fact::Acked { consumer_id, request_id, outcome: Ok(()) } => {
            send(&commands::ack_response(consumer_id, request_id));
        }
        Fact::Acked { consumer_id, request_id, outcome: Err((why, text)) } => {
            send(&commands::ack_failed(consumer_id, request_id, code(why), &text));
        }
        Fact::Active { consumer_id, is_active } if version >= ACTIVE_CHANGE_VERSION => match is_active {
            true => send(&commands::consumer_active(consumer_id)),
            false => send(&commands::consumer_inactive(consumer_id)),
        },
        Fact::EndOfTopic { consumer_id } if version >= END_OF_TOPIC_VERSION => {
            send(&commands::reached_end_of_topic(consumer_id));
        }
        Fact::LastMessage { request_id, last, acknowledged } => send(&last_message(request_id, last, acknowledged)),
        Fact::ConsumerClosed { consumer_id } => send(&commands::close_consumer(consumer_id)),
        Fact::Moved { what, urls } if can_move(version, tls, &urls) => {
            send(&match what {
                Moved::Producer(id) => commands::producer_migrated(id, urls),
                Moved::Consumer(id) => commands::consumer_migrated(id, urls),
            });
        }
        Fact::Active { .. } | Fact::EndOfTopic { .. } | Fact::Moved { .. } => (), // I2
        Fact::Partitions { request_id, outcome: Ok(partitions) } => {
            send(&commands::partition_metadata(request_id, partitions));
        }
        Fact::Partitions { request_id, outcome: Err((why, text)) } => {
            send(&commands::partition_metadata_failed(request_id, code_in_lookup(why), &text));
        }
        Fact::Owner { request_id, outcome: Ok(owner) } if owner.region.is_some() => {
            send(&commands::lookup_redirect(request_id, owner.urls));
        }
        Fact::Owner { request_id, outcome: Ok(owner) } if owner.stay => {
            send(&commands::lookup_stay(request_id, owner.urls));
        }
        Fact::Owner { request_id, outcome: Ok(owner) } => send(&commands::lookup_connect(request_id, owner.urls)),
        Fact::Owner { request_id, outcome: Err((why, text)) } => {
            send(&commands::lookup_failed(request_id, code_in_lookup(why), &text));
        }
        // Pulsar's clients list topics with commands of their own (`listing`).
        Fact::Topics(_) => (),
        // Entries go out by `message`, receipts in runs (`outbox`), and CONNECTED says more than a fact does.
        Fact::Entry(_) | Fact::Stored { .. } | Fact::Welcome => (),
    }
}

/// The code for the answer to a lookup or a question for partitions. The official clients read the same code differently, by what
/// they had asked:
///
/// | code | in the answer to a lookup or a question for partitions | in the answer to PRODUCER or SUBSCRIBE |
/// |---|---|---|
/// | `ServiceNotReady` | Java, C++ and Go close the connection, with all its producers and consumers; Rust asks again | all look the topic up again after a pause |
/// | `MetadataError` | all ask again after a pause | Java, C++ and Go try again, Rust gives up |
/// | `TooManyRequests` | C++ closes the connection, Java after many of them | the application is told |
/// | `ConsumerBusy`, `ProducerBusy` | – | the application is told; Rust tries again |
/// | `ProducerFenced` | – | the application is told: this producer is over |
///
/// So one topic's trouble is `MetadataError` in a lookup, as in Pulsar, and `ServiceNotReady` elsewhere.
fn code_in_lookup(why: Why) -> ServerError {
    match why {
        Why::NotReady => ServerError::MetadataError,
        other => code(other),
    }
}

fn producer_ready(ready: &ProducerReady) -> BaseCommand {
    let last = ready.last_sequence_id.and_then(|last| i64::try_from(last).ok()).unwrap_or(-1);
    commands::producer_success(ready.request_id, &ready.name, last, ready.schema_version, ready.topic_epoch)
}

/// A MESSAGE frame: its beginning, written to `frames`, and the payload, which is not copied.
pub(crate) fn message(delivery: Delivery<'_>, frames: &mut BytesMut) -> Outgoing {
    let id = commands::message_id_in(delivery.id, u32::try_from(delivery.partition).ok());
    let Delivery { consumer_id, entry, redeliveries, permits, left, epoch, origin, .. } = delivery;
    let command = commands::message(consumer_id, id, redeliveries, left, epoch, permits);
    if frames.capacity() < FRAME_START_BYTES_MAX {
        frames.reserve(FRAME_STARTS_BYTES);
    }
    let body = &entry.data.body;
    // I1. A body that cannot be taken apart goes out as it is: the client checks it itself.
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
