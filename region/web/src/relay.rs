//! Asks and facts in Pulsar's protocol: for topics that another node serves.
//!
//! **States**  greeting (asks are kept) → connected.
//!
//! **Not here**  The connection (`server`), which topics those are ([`crate::find`]).

use broker::admin_command::{Force, StartAt};
use broker::ask::{
    AckAsk, AckForAsk, Acked, AckedId, Ask, Credentials, GiveBackAsk, ONLY_EXISTING, ProduceAsk, PublishAsk,
    SubscribeAsk,
};
use broker::fact::{Delivered, Fact, ProducerReady, Why};
use broker::subscription::{Durability, SubType};
use bytes::Bytes;
use std::collections::BTreeMap;
use wire::commands::{self, message_id, position, schema_version};
use wire::frame::{encode_command, encode_send};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType as WireSubType};
use wire::pulsar::{
    BaseCommand, CommandAck, CommandCloseConsumer, CommandCloseProducer, CommandConnect, CommandFlow, CommandProducer,
    CommandRedeliverUnacknowledgedMessages, CommandSend, CommandSubscribe, CommandUnsubscribe, KeyValue, MessageIdData,
    ServerError,
};

/// The version of the protocol that is spoken.
const PROTOCOL_VERSION: i32 = 21;

/// One client's way to another node.
#[derive(Debug, Default)]
pub struct Relay {
    is_connected: bool,
    /// Until then.
    kept: Vec<Ask>,
    /// Acknowledgements without a consumer, which this protocol lacks: each gets one for the moment.
    acks: BTreeMap<u64, Vec<AckedId>>,
}

fn pairs(map: BTreeMap<String, String>) -> Vec<KeyValue> {
    map.into_iter().map(|(key, value)| KeyValue { key, value }).collect()
}

impl Relay {
    /// Writes what an ask is in the other protocol.
    pub fn ask(&mut self, ask: Ask, out: &mut Vec<Bytes>) {
        let mut say = |command: BaseCommand| out.push(encode_command(&command));
        match ask {
            Ask::Login(credentials) => say(connect(*credentials).into()),
            Ask::Here => say(commands::pong()),
            ask if !self.is_connected => self.kept.push(ask),
            Ask::Publish(PublishAsk { producer_id, sequence_id, highest_sequence_id, body }) => {
                let send = CommandSend { producer_id, sequence_id, highest_sequence_id, ..CommandSend::default() };
                encode_send(&send, &body, out);
            }
            Ask::Produce(ask) => say(produce(*ask).into()),
            Ask::Subscribe(ask) => say(subscribe(*ask).into()),
            Ask::Flow { consumer_id, messages } => say(CommandFlow { consumer_id, message_permits: messages }.into()),
            Ask::Ack(ask) => say(ack(ask).into()),
            Ask::AckFor(ask) => {
                let AckForAsk { request_id, topic, subscription, ids } = *ask;
                self.acks.insert(request_id, ids);
                let (sub_type, durable) = (WireSubType::Shared.into(), Some(true));
                let (consumer_id, force_topic_creation) = (request_id, Some(false));
                let metadata = vec![KeyValue { key: ONLY_EXISTING.to_owned(), value: "true".to_owned() }];
                let more = CommandSubscribe::default();
                say(CommandSubscribe {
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
                .into());
            }
            Ask::GiveBack(GiveBackAsk { consumer_id, positions, epoch }) => {
                let message_ids = positions.into_iter().map(message_id).collect();
                say(CommandRedeliverUnacknowledgedMessages { consumer_id, message_ids, consumer_epoch: epoch }.into());
            }
            Ask::CloseProducer { request_id, producer_id } => {
                say(CommandCloseProducer { producer_id, request_id, ..CommandCloseProducer::default() }.into());
            }
            Ask::CloseConsumer { request_id, consumer_id } => {
                say(CommandCloseConsumer { consumer_id, request_id, ..CommandCloseConsumer::default() }.into());
            }
            Ask::Unsubscribe { request_id, consumer_id, force } => {
                say(CommandUnsubscribe { consumer_id, request_id, force: Some(force == Force::Yes) }.into());
            }
            // Found out before anybody is sent elsewhere, or nothing that this side wants.
            Ask::Partitions { .. } | Ask::Owner { .. } | Ask::Topics(_) | Ask::Seek(_) | Ask::Fail(_) => (),
        }
    }

    /// Asks whether the other node is there: it answers, and knows that this one is.
    pub fn beat(&self, out: &mut Vec<Bytes>) {
        if self.is_connected {
            out.push(encode_command(&commands::ping()));
        }
    }

    /// Whether the other node has been told everything that it was to be told: then the client may leave it.
    pub fn is_done(&self) -> bool {
        self.kept.is_empty() && self.acks.is_empty()
    }

    /// Takes what the other node says, and writes what it is answered at once.
    pub fn hear(&mut self, command: Command, payload: Option<Bytes>, out: &mut Vec<Bytes>) -> Option<Fact> {
        Some(match command {
            Command::Connected(_) => {
                self.is_connected = true;
                std::mem::take(&mut self.kept).into_iter().for_each(|ask| self.ask(ask, out));
                return None;
            }
            Command::Ping(_) => {
                out.push(encode_command(&commands::pong()));
                return None;
            }
            Command::Success(done) => match self.acks.remove(&done.request_id) {
                Some(ids) => {
                    let (consumer_id, request_id) = (done.request_id, Some(done.request_id));
                    out.push(encode_command(&ack(AckAsk { consumer_id, request_id, acked: Acked::Each(ids) }).into()));
                    return None;
                }
                None => Fact::Done { request_id: done.request_id },
            },
            Command::Error(error) => {
                let (why, request_id) = (why(error.error()), error.request_id);
                Fact::Refused { request_id, why, text: error.message }
            }
            Command::ProducerSuccess(ready) if ready.producer_ready() => Fact::ProducerReady(Box::new(ProducerReady {
                request_id: ready.request_id,
                last_sequence_id: u64::try_from(ready.last_sequence_id()).ok(),
                schema_version: ready.schema_version.as_deref().and_then(schema_version),
                topic_epoch: ready.topic_epoch,
                name: ready.producer_name,
            })),
            Command::SendReceipt(receipt) => Fact::Stored {
                producer_id: receipt.producer_id,
                sequence_id: receipt.sequence_id,
                highest_sequence_id: receipt.highest_sequence_id,
                position: receipt.message_id.as_ref().map(position).filter(|at| *at > base::Position::EARLIEST),
            },
            Command::SendError(error) => {
                let (producer_id, sequence_id) = (error.producer_id, error.sequence_id);
                Fact::NotStored { producer_id, sequence_id, why: why(error.error()), text: error.message }
            }
            Command::CloseProducer(close) => Fact::ProducerClosed { producer_id: close.producer_id },
            Command::CloseConsumer(close) => Fact::ConsumerClosed { consumer_id: close.consumer_id },
            Command::ReachedEndOfTopic(end) => Fact::EndOfTopic { consumer_id: end.consumer_id },
            Command::Message(message) => Fact::Entry(Box::new(Delivered {
                consumer_id: message.consumer_id,
                position: position(&message.message_id),
                partition: message.message_id.partition(),
                redeliveries: message.redelivery_count(),
                left: message.ack_set,
                origin: None,
                body: payload?,
            })),
            Command::AckResponse(acked) => {
                let (request_id, failed) = (acked.request_id(), acked.error.is_some());
                let refusal = failed.then(|| (why(acked.error()), acked.message.unwrap_or_default()));
                match refusal {
                    Some((why, text)) => Fact::Refused { request_id, why, text },
                    None => Fact::Done { request_id },
                }
            }
            _ => return None,
        })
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

fn produce(ask: ProduceAsk) -> CommandProducer {
    CommandProducer {
        topic: ask.topic,
        producer_id: ask.producer_id,
        request_id: ask.request_id,
        user_provided_producer_name: Some(ask.name.is_some()),
        producer_name: ask.name,
        encrypted: Some(ask.encrypted),
        metadata: pairs(ask.metadata),
        schema: ask.schema,
        epoch: Some(ask.epoch),
        topic_epoch: ask.topic_epoch,
        initial_subscription_name: ask.initial_subscription,
        ..CommandProducer::default()
    }
}

fn subscribe(ask: SubscribeAsk) -> CommandSubscribe {
    let sub_type = match ask.sub_type {
        SubType::Exclusive => WireSubType::Exclusive,
        SubType::Shared => WireSubType::Shared,
        SubType::Failover => WireSubType::Failover,
        SubType::KeyShared => WireSubType::KeyShared,
    };
    let (initial, start) = match ask.start {
        StartAt::Earliest => (InitialPosition::Earliest, None),
        StartAt::Latest | StartAt::Time(_) => (InitialPosition::Latest, None),
        StartAt::Position(at) => (InitialPosition::Latest, Some(message_id(at))),
        StartAt::After(at) => (InitialPosition::Latest, Some(message_id(at.next()))),
    };
    CommandSubscribe {
        topic: ask.topic,
        subscription: ask.subscription,
        sub_type: sub_type.into(),
        consumer_id: ask.consumer_id,
        request_id: ask.request_id,
        consumer_name: Some(ask.consumer_name),
        priority_level: Some(ask.priority_level),
        durable: Some(ask.durability == Durability::Durable),
        start_message_id: start,
        initial_position: Some(initial.into()),
        force_topic_creation: Some(ask.create_topic),
        ..CommandSubscribe::default()
    }
}

fn ack(ask: AckAsk) -> CommandAck {
    let id = |id: AckedId| MessageIdData { ack_set: id.left, ..message_id(id.position) };
    let (ack_type, ids) = match ask.acked {
        Acked::Each(ids) => (AckType::Individual, ids),
        Acked::UpTo(id) => (AckType::Cumulative, vec![id]),
    };
    CommandAck {
        consumer_id: ask.consumer_id,
        ack_type: ack_type.into(),
        message_id: ids.into_iter().map(id).collect(),
        request_id: ask.request_id,
        ..CommandAck::default()
    }
}

/// What a code of the protocol stands for.
fn why(code: ServerError) -> Why {
    match code {
        ServerError::ServiceNotReady => Why::NotReady,
        ServerError::PersistenceError => Why::Storage,
        ServerError::NotAllowedError => Why::NotAllowed,
        ServerError::MetadataError => Why::Invalid,
        ServerError::InvalidTopicName => Why::BadName,
        ServerError::ChecksumError => Why::Checksum,
        ServerError::AuthenticationError => Why::Unauthenticated,
        ServerError::AuthorizationError => Why::Unauthorized,
        ServerError::TopicNotFound => Why::NoTopic,
        ServerError::SubscriptionNotFound => Why::NoSubscription,
        ServerError::ConsumerNotFound => Why::NoConsumer,
        ServerError::ProducerBusy => Why::ProducerBusy,
        ServerError::ProducerFenced => Why::ProducerFenced,
        ServerError::ProducerBlockedQuotaExceededError => Why::BacklogHolds,
        ServerError::ProducerBlockedQuotaExceededException => Why::BacklogRefuses,
        ServerError::ConsumerBusy => Why::ConsumerBusy,
        ServerError::ConsumerAssignError => Why::KeysTaken,
        ServerError::TopicTerminatedError => Why::Terminated,
        ServerError::TooManyRequests => Why::TooMany,
        ServerError::IncompatibleSchema => Why::Schema,
        _ => Why::Failed,
    }
}
