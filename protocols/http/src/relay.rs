//! Translation of requests and events to and from Pulsar's protocol, for topics that a node of an older version owns.
//!
//! Such a node has no remote sessions (`api::remote`), so the client's credentials log in on its plaintext Pulsar port.
//!
//! **States**  connecting (requests are queued) → connected.
//!
//! **Out of scope**  The connection (`server`), which topics are remote ([`crate::lookup`]).

use api::admin_command::{Force, MessageIdView, StartAt};
use api::client::{Durability, SubType};
use api::event::{ClientEvent, ErrorCode, OwnedDelivery, ProducerReady};
use api::publish::PublishKind;
use api::request::{
    AckRequest, AckSubscriptionRequest, AckedId, AckedIds, ClientRequest, CreateProducer, Credentials, ONLY_EXISTING,
    PublishRequest, RedeliverRequest, SubscribeRequest,
};
use bytes::Bytes;
use std::collections::BTreeMap;
use wire::commands;
use wire::commands::{message_id, position, schema_version};
use wire::frame::{encode_command, encode_send};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType as WireSubType};
use wire::pulsar::{
    BaseCommand, CommandAck, CommandCloseConsumer, CommandCloseProducer, CommandConnect, CommandFlow,
    CommandGetLastMessageId, CommandGetLastMessageIdResponse, CommandProducer, CommandRedeliverUnacknowledgedMessages,
    CommandSend, CommandSubscribe, CommandUnsubscribe, KeyValue, MessageIdData, ServerError,
};

/// The Pulsar protocol version in use.
const PROTOCOL_VERSION: i32 = 21;

/// Protocol state of one client's connection to another node.
#[derive(Debug, Default)]
pub struct Relay {
    is_connected: bool,
    /// Requests held until the connection is established.
    queued: Vec<ClientRequest>,
    /// Acknowledgements without a consumer, which Pulsar's protocol lacks: each uses a temporary consumer.
    acks: BTreeMap<u64, Vec<AckedId>>,
}

fn pairs(map: BTreeMap<String, String>) -> Vec<KeyValue> {
    map.into_iter().map(|(key, value)| KeyValue { key, value }).collect()
}

impl Relay {
    /// Encodes a request as Pulsar commands.
    pub fn encode_request(&mut self, request: ClientRequest, out: &mut Vec<Bytes>) {
        let mut emit = |command: BaseCommand| out.push(encode_command(&command));
        match request {
            ClientRequest::Authenticate(credentials) => emit(connect(*credentials).into()),
            ClientRequest::Pong => emit(commands::pong()),
            request if !self.is_connected => self.queued.push(request),
            ClientRequest::Publish(PublishRequest { producer_id, body, kind: PublishKind::Message(message) }) => {
                let ids = message.numbering.sequence_ids();
                let send = CommandSend {
                    producer_id,
                    sequence_id: ids.first,
                    highest_sequence_id: ids.highest,
                    ..CommandSend::default()
                };
                encode_send(&send, &entry::tagged::tag(message.format, 1, &body), out);
            }
            ClientRequest::CreateProducer(request) => emit(produce(*request).into()),
            ClientRequest::Subscribe(request) => emit(subscribe(*request).into()),
            ClientRequest::Flow { consumer_id, messages } => {
                emit(CommandFlow { consumer_id, message_permits: messages }.into())
            }
            ClientRequest::Ack(request) => emit(ack(request).into()),
            ClientRequest::AckSubscription(request) => {
                let AckSubscriptionRequest { request_id, topic, subscription, ids } = *request;
                self.acks.insert(request_id, ids);
                let sub_type = WireSubType::Shared.into();
                let durable = Some(true);
                let consumer_id = request_id;
                let force_topic_creation = Some(false);
                let metadata = vec![KeyValue { key: ONLY_EXISTING.to_owned(), value: "true".to_owned() }];
                let more = CommandSubscribe::default();
                emit(
                    CommandSubscribe {
                        topic,
                        subscription,
                        sub_type,
                        durable,
                        consumer_id,
                        request_id,
                        force_topic_creation,
                        metadata,
                        ..more
                    }
                    .into(),
                );
            }
            ClientRequest::Redeliver(RedeliverRequest { consumer_id, entries, epoch }) => {
                let message_ids = entries.into_list().into_iter().map(message_id).collect();
                emit(CommandRedeliverUnacknowledgedMessages { consumer_id, message_ids, consumer_epoch: epoch }.into());
            }
            ClientRequest::CloseProducer { request_id, producer_id } => {
                emit(CommandCloseProducer { producer_id, request_id, ..CommandCloseProducer::default() }.into());
            }
            ClientRequest::CloseConsumer { request_id, consumer_id } => {
                emit(CommandCloseConsumer { consumer_id, request_id, ..CommandCloseConsumer::default() }.into());
            }
            ClientRequest::Unsubscribe { request_id, consumer_id, force } => {
                emit(CommandUnsubscribe { consumer_id, request_id, force: Some(force == Force::Yes) }.into());
            }
            ClientRequest::GetLastMessageId { request_id, consumer_id } => {
                emit(CommandGetLastMessageId { consumer_id, request_id }.into());
            }
            // Lookups happen before relaying, and sessions do not use the other requests.
            _ => (),
        }
    }

    /// Encodes a keep-alive ping.
    pub fn ping(&self, out: &mut Vec<Bytes>) {
        if self.is_connected {
            out.push(encode_command(&commands::ping()));
        }
    }

    /// Whether all requests have been encoded, so that the connection may close.
    pub fn is_done(&self) -> bool {
        self.queued.is_empty() && self.acks.is_empty()
    }

    /// Converts a command from the other node to an event, and encodes any immediate reply.
    pub fn handle_command(
        &mut self,
        command: Command,
        payload: Option<Bytes>,
        out: &mut Vec<Bytes>,
    ) -> Option<ClientEvent> {
        Some(match command {
            Command::Connected(_) => {
                self.is_connected = true;
                std::mem::take(&mut self.queued).into_iter().for_each(|request| self.encode_request(request, out));
                return None;
            }
            Command::Ping(_) => {
                out.push(encode_command(&commands::pong()));
                return None;
            }
            Command::Success(done) => match self.acks.remove(&done.request_id) {
                Some(ids) => {
                    let consumer_id = done.request_id;
                    let request_id = Some(done.request_id);
                    let request = AckRequest { consumer_id, request_id, acked: AckedIds::Individual(ids), txn: None };
                    out.push(encode_command(&ack(request).into()));
                    return None;
                }
                None => ClientEvent::Success { request_id: done.request_id },
            },
            Command::Error(error) => {
                let code = error_code(error.error(), &error.message);
                let request_id = error.request_id;
                ClientEvent::Rejected { request_id, code, text: error.message }
            }
            Command::ProducerSuccess(ready) if ready.producer_ready() => {
                ClientEvent::ProducerReady(Box::new(ProducerReady {
                    request_id: ready.request_id,
                    last_sequence_id: u64::try_from(ready.last_sequence_id()).ok(),
                    schema_version: ready.schema_version.as_deref().and_then(schema_version),
                    topic_epoch: ready.topic_epoch,
                    name: ready.producer_name,
                }))
            }
            Command::SendReceipt(receipt) => ClientEvent::SendReceipt {
                producer_id: receipt.producer_id,
                sequence_id: receipt.sequence_id,
                highest_sequence_id: receipt.highest_sequence_id,
                position: receipt.message_id.as_ref().map(position).filter(|at| *at > base::Position::EARLIEST),
            },
            Command::SendError(error) => {
                let producer_id = error.producer_id;
                let sequence_id = error.sequence_id;
                ClientEvent::SendError {
                    producer_id,
                    sequence_id,
                    code: error_code(error.error(), &error.message),
                    text: error.message,
                }
            }
            Command::CloseProducer(close) => ClientEvent::ProducerClosed { producer_id: close.producer_id },
            Command::CloseConsumer(close) => ClientEvent::ConsumerClosed { consumer_id: close.consumer_id },
            Command::ReachedEndOfTopic(end) => ClientEvent::EndOfTopic { consumer_id: end.consumer_id },
            Command::Message(message) => ClientEvent::Entry(Box::new(OwnedDelivery {
                consumer_id: message.consumer_id,
                position: position(&message.message_id),
                partition: message.message_id.partition(),
                redeliveries: message.redelivery_count(),
                ack_set: message.ack_set,
                origin: None,
                body: payload?,
            })),
            Command::GetLastMessageIdResponse(response) => last_message(&response),
            Command::AckResponse(acked) => {
                let request_id = acked.request_id();
                let code = error_code(acked.error(), acked.message());
                match acked.error {
                    Some(_) => ClientEvent::Rejected { request_id, code, text: acked.message.unwrap_or_default() },
                    None => ClientEvent::Success { request_id },
                }
            }
            _ => return None,
        })
    }
}

fn last_message(response: &CommandGetLastMessageIdResponse) -> ClientEvent {
    let id = &response.last_message_id;
    ClientEvent::LastMessage {
        request_id: response.request_id,
        last: MessageIdView { position: position(id), partition: id.partition(), batch_index: id.batch_index() },
        acknowledged: position(response.consumer_mark_delete_position.as_ref().unwrap_or(id)),
    }
}

fn connect(credentials: Credentials) -> CommandConnect {
    CommandConnect {
        client_version: "Meridian over HTTP".to_owned(),
        auth_method_name: Some(credentials.method).filter(|method| !method.is_empty()),
        auth_data: Some(credentials.data).filter(|data| !data.is_empty()),
        protocol_version: Some(PROTOCOL_VERSION),
        original_principal: credentials.original_principal,
        original_auth_method: credentials.original_method,
        original_auth_data: credentials.original_data,
        ..CommandConnect::default()
    }
}

fn produce(request: CreateProducer) -> CommandProducer {
    CommandProducer {
        topic: request.topic,
        producer_id: request.producer_id,
        request_id: request.request_id,
        user_provided_producer_name: Some(request.name.is_some()),
        producer_name: request.name,
        encrypted: Some(request.encrypted),
        metadata: pairs(request.metadata),
        schema: request.schema,
        epoch: Some(request.epoch),
        topic_epoch: request.topic_epoch,
        initial_subscription_name: request.initial_subscription,
        ..CommandProducer::default()
    }
}

fn subscribe(request: SubscribeRequest) -> CommandSubscribe {
    let sub_type = match request.sub_type {
        SubType::Exclusive => WireSubType::Exclusive,
        SubType::Shared => WireSubType::Shared,
        SubType::Failover => WireSubType::Failover,
        SubType::KeyShared => WireSubType::KeyShared,
    };
    let (initial, start) = match request.start {
        StartAt::Earliest => (InitialPosition::Earliest, None),
        StartAt::Latest | StartAt::Time(_) => (InitialPosition::Latest, None),
        StartAt::Position(at) => (InitialPosition::Latest, Some(message_id(at))),
        StartAt::After(at) => (InitialPosition::Latest, Some(message_id(at.next()))),
    };
    CommandSubscribe {
        topic: request.topic,
        subscription: request.subscription,
        sub_type: sub_type.into(),
        consumer_id: request.consumer_id,
        request_id: request.request_id,
        consumer_name: Some(request.consumer_name),
        priority_level: Some(request.priority_level),
        durable: Some(request.durability == Durability::Durable),
        start_message_id: start,
        initial_position: Some(initial.into()),
        force_topic_creation: Some(request.create_topic),
        ..CommandSubscribe::default()
    }
}

fn ack(request: AckRequest) -> CommandAck {
    let id = |id: AckedId| MessageIdData { ack_set: id.ack_set, ..message_id(id.position) };
    let (ack_type, ids) = match request.acked {
        AckedIds::Individual(ids) => (AckType::Individual, ids),
        AckedIds::Cumulative(id) => (AckType::Cumulative, vec![id]),
    };
    CommandAck {
        consumer_id: request.consumer_id,
        ack_type: ack_type.into(),
        message_id: ids.into_iter().map(id).collect(),
        request_id: request.request_id,
        ..CommandAck::default()
    }
}

/// The kind of an error that an older node has sent in Pulsar's protocol.
fn error_code(code: ServerError, text: &str) -> ErrorCode {
    let general = match code {
        ServerError::ServiceNotReady => ErrorCode::NotReady,
        ServerError::PersistenceError => ErrorCode::Storage,
        ServerError::NotAllowedError => ErrorCode::NotAllowed,
        ServerError::MetadataError => ErrorCode::Invalid,
        ServerError::InvalidTopicName => ErrorCode::InvalidName,
        ServerError::ChecksumError => ErrorCode::Checksum,
        ServerError::AuthenticationError => ErrorCode::Unauthenticated,
        ServerError::AuthorizationError => ErrorCode::Unauthorized,
        ServerError::TopicNotFound => ErrorCode::TopicNotFound,
        ServerError::SubscriptionNotFound => ErrorCode::SubscriptionNotFound,
        ServerError::ConsumerNotFound => ErrorCode::ConsumerNotFound,
        ServerError::ProducerBusy => ErrorCode::ProducerBusy,
        ServerError::ProducerFenced => ErrorCode::ProducerFenced,
        ServerError::ProducerBlockedQuotaExceededError => ErrorCode::BacklogQuotaHold,
        ServerError::ProducerBlockedQuotaExceededException => ErrorCode::BacklogQuotaExceeded,
        ServerError::ConsumerBusy => ErrorCode::ConsumerBusy,
        ServerError::ConsumerAssignError => ErrorCode::HashRangeConflict,
        ServerError::TopicTerminatedError => ErrorCode::Terminated,
        ServerError::TooManyRequests => ErrorCode::TooMany,
        ServerError::IncompatibleSchema => ErrorCode::IncompatibleSchema,
        _ => ErrorCode::Failed,
    };
    ErrorCode::from_older_node(general, text)
}
