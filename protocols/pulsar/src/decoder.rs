//! Decoding of Pulsar commands into client requests.
//!
//! **Out of scope**  Choosing the decoder for a command (`dispatch`).

use crate::client_library;
use api::admin_command::{Force, StartAt};
use api::client::{Durability, KeyOrder, KeySharedMode, KeySharedSpec, SubType};
use api::event::{ClientEvent, ErrorCode};
use api::publish::{MessagePublish, Numbering, PublishKind, SequenceIds};
use api::request::{
    AccessMode, AckRequest, AckedId, AckedIds, ClientRequest, CreateProducer, Credentials, OrderedNackRequest,
    PublishRequest, RedeliverRequest, Redelivery, SeekRequest, SubscribeRequest,
};
use api::request::{ConnectRequest, GetSchemaRequest, ListNamespaceRequest, SchemaSelector, WatchTopicsRequest};
use base::Domain;
use bytes::Bytes;
use std::collections::BTreeMap;
use wire::commands;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_get_topics_of_namespace::Mode;
use wire::pulsar::command_subscribe::{InitialPosition, SubType as WireSubType};
use wire::pulsar::{
    CommandAck, CommandConnect, CommandLookupTopic, CommandNegativeAck, CommandPartitionedTopicMetadata,
    CommandProducer, CommandRedeliverUnacknowledgedMessages, CommandSeek, CommandSend, CommandSubscribe,
    CommandUnsubscribe, KeySharedMode as WireKeySharedMode, KeyValue, MessageIdData, ProducerAccessMode,
};
use wire::pulsar::{CommandAuthResponse, CommandGetSchema, CommandGetTopicsOfNamespace, CommandWatchTopicList};

/// Newest protocol version that this broker speaks.
const PROTOCOL_VERSION: i32 = 21;
/// The schema version of unstructured bytes. Some clients put a version in each message and request its schema.
pub(crate) const UNSTRUCTURED_VERSION: u64 = u64::MAX;

fn map_of(pairs: Vec<KeyValue>) -> BTreeMap<String, String> {
    pairs.into_iter().map(|pair| (pair.key, pair.value)).collect()
}

pub fn text_of(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}

pub(crate) fn connect(command: CommandConnect) -> ClientRequest {
    ClientRequest::Connect(Box::new(ConnectRequest {
        credentials: credentials(&command),
        supports_refresh: command.feature_flags.is_some_and(|flags| flags.supports_auth_refresh()),
        version: command.protocol_version().clamp(0, PROTOCOL_VERSION),
        library: client_library::detect(&command.client_version),
        client_version: command.client_version,
        target_broker: text_of(command.proxy_to_broker_url),
        is_proxy: command.proxy_version.is_some(),
    }))
}

pub(crate) fn auth_response(command: CommandAuthResponse) -> ClientRequest {
    let data = command.response.and_then(|response| response.auth_data).unwrap_or_default();
    ClientRequest::RenewCredentials(Box::new(Credentials { data, ..Credentials::default() }))
}

fn credentials(command: &CommandConnect) -> Credentials {
    // Old clients send a number for the method.
    let method = match (&command.auth_method_name, command.auth_method) {
        (Some(name), _) => name.clone(),
        (None, Some(_)) => command.auth_method().as_str_name().trim_start_matches("AuthMethod").to_lowercase(),
        (None, None) => String::new(),
    };
    Credentials {
        method,
        data: command.auth_data.clone().unwrap_or_default(),
        original_principal: command.original_principal.clone(),
        original_method: command.original_auth_method.clone(),
        original_data: command.original_auth_data.clone(),
        namespace: None,
    }
}

pub fn lookup(command: CommandLookupTopic) -> ClientRequest {
    let CommandLookupTopic { request_id, topic, advertised_listener_name, .. } = command;
    match advertised_listener_name.filter(|name| !name.is_empty()) {
        Some(listener) => ClientRequest::LookupInListener { request_id, topic, listener },
        None => ClientRequest::Lookup { request_id, topic },
    }
}

pub fn partitions(command: CommandPartitionedTopicMetadata) -> ClientRequest {
    let create = command.metadata_auto_creation_enabled();
    ClientRequest::GetPartitions { request_id: command.request_id, topic: command.topic, create }
}

pub fn produce(command: CommandProducer) -> CreateProducer {
    let access = match command.producer_access_mode() {
        ProducerAccessMode::Shared => AccessMode::Shared,
        ProducerAccessMode::Exclusive => AccessMode::Exclusive,
        ProducerAccessMode::WaitForExclusive => AccessMode::WaitForExclusive,
        ProducerAccessMode::ExclusiveWithFencing => AccessMode::ExclusiveWithFencing,
    };
    CreateProducer {
        request_id: command.request_id,
        producer_id: command.producer_id,
        epoch: command.epoch(),
        encrypted: command.encrypted(),
        access,
        topic_epoch: command.topic_epoch,
        topic: command.topic,
        name: text_of(command.producer_name),
        metadata: map_of(command.metadata),
        schema: command.schema,
        // The Go client always sets the field; an empty name means none.
        initial_subscription: text_of(command.initial_subscription_name),
    }
}

pub fn publish(command: &CommandSend, payload: Option<Bytes>) -> PublishRequest {
    let (format, body) = entry::tagged::untag(payload.unwrap_or_default());
    let ids = SequenceIds { first: command.sequence_id, highest: command.highest_sequence_id };
    let txn = crate::transactions::named(command.txnid_most_bits, command.txnid_least_bits);
    // A Pulsar client asks for the fsync when it creates its producer.
    let message = MessagePublish { numbering: Numbering::Sequence(ids), format, txn, awaits_fsync: false };
    PublishRequest { producer_id: command.producer_id, body, kind: PublishKind::Message(message) }
}

pub fn subscribe(command: CommandSubscribe, wall_ms: u64) -> SubscribeRequest {
    let durability = if command.durable() { Durability::Durable } else { Durability::NonDurable };
    let sub_type = match command.sub_type() {
        WireSubType::Exclusive => SubType::Exclusive,
        WireSubType::Shared => SubType::Shared,
        WireSubType::Failover => SubType::Failover,
        WireSubType::KeyShared => SubType::KeyShared,
    };
    SubscribeRequest {
        request_id: command.request_id,
        consumer_id: command.consumer_id,
        sub_type,
        durability,
        priority_level: command.priority_level(),
        key_shared: key_shared(&command),
        epoch: command.consumer_epoch,
        start: start_of(&command, durability, wall_ms),
        read_compacted: command.read_compacted(),
        replicated: command.replicate_subscription_state(),
        create_topic: command.force_topic_creation(),
        topic: command.topic,
        subscription: command.subscription,
        consumer_name: command.consumer_name.unwrap_or_default(),
        metadata: map_of(command.metadata),
        properties: map_of(command.subscription_properties),
        schema: command.schema,
    }
}

/// Where a new subscription starts. A start id counts only for one that is not durable: Pulsar ignores it elsewhere.
fn start_of(command: &CommandSubscribe, durability: Durability, wall_ms: u64) -> StartAt {
    let rollback_s = command.start_message_rollback_duration_sec();
    if rollback_s > 0 {
        return StartAt::Time(wall_ms.saturating_sub(rollback_s.saturating_mul(1000)));
    }
    match (durability, &command.start_message_id) {
        (Durability::NonDurable, Some(id)) => StartAt::Position(commands::position(id)),
        (Durability::NonDurable, None) | (Durability::Durable, _) => match command.initial_position() {
            InitialPosition::Earliest => StartAt::Earliest,
            InitialPosition::Latest => StartAt::Latest,
        },
    }
}

fn key_shared(command: &CommandSubscribe) -> Option<KeySharedSpec> {
    let meta = command.key_shared_meta.as_ref()?;
    let mode = match meta.key_shared_mode() {
        WireKeySharedMode::AutoSplit => KeySharedMode::AutoSplit,
        WireKeySharedMode::Sticky => {
            KeySharedMode::Sticky(meta.hash_ranges.iter().map(|range| (range.start, range.end)).collect())
        }
    };
    let order = if meta.allow_out_of_order_delivery() { KeyOrder::Relaxed } else { KeyOrder::Strict };
    Some(KeySharedSpec { mode, order })
}

pub fn ack(command: CommandAck) -> AckRequest {
    let txn = crate::transactions::named(command.txnid_most_bits, command.txnid_least_bits);
    let kind = command.ack_type();
    let mut ids: Vec<AckedId> = command.message_id.into_iter().map(acked_id).collect();
    let acked = match (kind, ids.len()) {
        (AckType::Individual, _) => AckedIds::Individual(ids),
        (AckType::Cumulative, 1) => AckedIds::Cumulative(ids.remove(0)),
        // A cumulative ack of zero or several ids succeeds and changes nothing, as in Pulsar.
        (AckType::Cumulative, _) => AckedIds::Individual(Vec::new()),
    };
    AckRequest { consumer_id: command.consumer_id, request_id: command.request_id, acked, txn }
}

fn acked_id(id: MessageIdData) -> AckedId {
    AckedId { position: commands::position(&id), ack_set: id.ack_set }
}

pub fn redeliver(command: &CommandRedeliverUnacknowledgedMessages) -> RedeliverRequest {
    RedeliverRequest {
        consumer_id: command.consumer_id,
        entries: Redelivery::from_list(command.message_ids.iter().map(commands::position).collect()),
        epoch: command.consumer_epoch,
    }
}

pub fn ordered_nack(command: &CommandNegativeAck) -> OrderedNackRequest {
    OrderedNackRequest {
        consumer_id: command.consumer_id,
        failed: command.negative_acked.iter().map(commands::position).collect(),
        returned: command.returned.iter().map(commands::position).collect(),
    }
}

/// # Errors
/// The error response, unless exactly one of message id and publish time is set.
pub fn seek(command: CommandSeek) -> Result<SeekRequest, ClientEvent> {
    let request_id = command.request_id;
    let (to, ack_set) = match (command.message_id, command.message_publish_time) {
        (Some(id), None) => (StartAt::Position(commands::position(&id)), id.ack_set),
        (None, Some(time)) => (StartAt::Time(time), Vec::new()),
        _ => {
            let text = "a seek names a message id or a publish time, exactly one of them".to_owned();
            return Err(ClientEvent::Rejected { request_id, code: ErrorCode::Invalid, text });
        }
    };
    Ok(SeekRequest { request_id, consumer_id: command.consumer_id, to, ack_set })
}

pub fn unsubscribe(command: &CommandUnsubscribe) -> ClientRequest {
    let force = if command.force() { Force::Yes } else { Force::No };
    ClientRequest::Unsubscribe { request_id: command.request_id, consumer_id: command.consumer_id, force }
}

pub(crate) fn list_namespace(command: CommandGetTopicsOfNamespace) -> ClientRequest {
    let domains: &[Domain] = match command.mode() {
        Mode::NonPersistent => &[Domain::NonPersistent],
        Mode::Persistent => &[Domain::Persistent],
        Mode::All => &[Domain::Persistent, Domain::NonPersistent],
    };
    ClientRequest::ListNamespace(Box::new(ListNamespaceRequest {
        style: api::request::ListingStyle::Partitions,
        request_id: command.request_id,
        namespace: command.namespace,
        domains,
        pattern: command.topics_pattern,
        known_hash: command.topics_hash,
    }))
}

pub(crate) fn watch_topics(command: CommandWatchTopicList) -> ClientRequest {
    ClientRequest::WatchTopics(Box::new(WatchTopicsRequest {
        request_id: command.request_id,
        watcher_id: command.watcher_id,
        namespace: command.namespace,
        pattern: command.topics_pattern,
        known_hash: command.topics_hash,
    }))
}

pub(crate) fn get_schema(command: CommandGetSchema) -> ClientRequest {
    let version = match command.schema_version.as_deref().map(commands::schema_version) {
        None => SchemaSelector::Latest,
        Some(Some(UNSTRUCTURED_VERSION)) => SchemaSelector::Unstructured,
        Some(Some(version)) => SchemaSelector::Version(version),
        Some(None) => SchemaSelector::Malformed,
    };
    ClientRequest::GetSchema(Box::new(GetSchemaRequest {
        request_id: command.request_id,
        topic: command.topic,
        version,
    }))
}
