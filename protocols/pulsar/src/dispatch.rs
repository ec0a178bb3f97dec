//! The meaning of each Pulsar command: most become client requests, the rest are answered here.
//!
//! `chaos/live/python/wrong_tokens.py` reads the match arms of this file to check that it tries every command.

use crate::{decoder, scalable, transactions};
use api::event::{ClientEvent, ErrorCode};
use api::protocol::Decoded;
use api::request::ClientRequest;
use bytes::Bytes;
use wire::frame::encode_command;
use wire::pulsar::base_command::Command;

pub(crate) fn decode(command: Command, payload: Option<Bytes>, wall_ms: u64) -> Decoded {
    Decoded::Request(match command {
        Command::Send(send) => ClientRequest::Publish(decoder::publish(&send, payload)),
        Command::Ack(ack) => ClientRequest::Ack(decoder::ack(ack)),
        Command::Flow(flow) => ClientRequest::Flow { consumer_id: flow.consumer_id, messages: flow.message_permits },
        Command::Connect(connect) => decoder::connect(*connect),
        Command::AuthResponse(response) => decoder::auth_response(response),
        Command::Ping(_) => ClientRequest::Ping,
        Command::Pong(_) => ClientRequest::Pong,
        Command::LookupTopic(lookup) => decoder::lookup(lookup),
        Command::PartitionMetadata(query) => decoder::partitions(query),
        Command::Producer(producer) => ClientRequest::CreateProducer(Box::new(decoder::produce(*producer))),
        Command::CloseProducer(close) => {
            ClientRequest::CloseProducer { request_id: close.request_id, producer_id: close.producer_id }
        }
        Command::Subscribe(subscribe) => ClientRequest::Subscribe(Box::new(decoder::subscribe(*subscribe, wall_ms))),
        Command::CloseConsumer(close) => {
            ClientRequest::CloseConsumer { request_id: close.request_id, consumer_id: close.consumer_id }
        }
        Command::Unsubscribe(unsubscribe) => decoder::unsubscribe(&unsubscribe),
        Command::RedeliverUnacknowledgedMessages(redeliver) => ClientRequest::Redeliver(decoder::redeliver(&redeliver)),
        Command::NegativeAck(failed) => ClientRequest::OrderedNack(decoder::ordered_nack(&failed)),
        Command::Seek(seek) => match decoder::seek(seek) {
            Ok(request) => ClientRequest::Seek(request),
            Err(rejection) => return Decoded::Answered(Some(rejection)),
        },
        Command::GetLastMessageId(query) => {
            ClientRequest::GetLastMessageId { request_id: query.request_id, consumer_id: query.consumer_id }
        }
        Command::ConsumerStats(query) => {
            ClientRequest::GetConsumerStats { request_id: query.request_id, consumer_id: query.consumer_id }
        }
        Command::GetTopicsOfNamespace(query) => decoder::list_namespace(query),
        Command::WatchTopicList(watch) => decoder::watch_topics(watch),
        Command::WatchTopicListClose(close) => {
            ClientRequest::CloseWatcher { request_id: close.request_id, watcher_id: close.watcher_id }
        }
        Command::ScalableTopicLookup(lookup) => {
            let create = lookup.create_if_missing();
            ClientRequest::WatchLayout { session_id: lookup.session_id, topic: lookup.topic, create }
        }
        Command::ScalableTopicClose(close) => ClientRequest::CloseLayout { session_id: close.session_id },
        Command::GetSchema(query) => decoder::get_schema(query),
        Command::GetOrCreateSchema(query) => ClientRequest::RegisterSchema {
            request_id: query.request_id,
            topic: query.topic,
            schema: Box::new(query.schema),
        },
        Command::TcClientConnectRequest(connect) => transactions::connect(&connect),
        Command::NewTxn(begin) => transactions::begin(&begin),
        Command::AddPartitionToTxn(add) => transactions::add_topics(add),
        Command::AddSubscriptionToTxn(add) => transactions::add_subscriptions(add),
        Command::EndTxn(end) => transactions::end(&end),
        other => return unsupported(&other),
    })
}

/// Answers a command that Meridian does not implement, with its request id if it has one.
fn unsupported(command: &Command) -> Decoded {
    let code = ErrorCode::NotAllowed;
    match command {
        Command::ScalableTopicSubscribe(subscribe) => {
            Decoded::AnsweredWithFrame(encode_command(&scalable::reject_group(subscribe)))
        }
        Command::WatchScalableTopics(watch) => {
            Decoded::AnsweredWithFrame(encode_command(&scalable::reject_namespace(watch)))
        }
        // The client sends these two even after the request that they undo was refused.
        Command::ScalableTopicUnsubscribe(leave) => {
            Decoded::Answered(Some(ClientEvent::Success { request_id: leave.request_id }))
        }
        Command::WatchScalableTopicsClose(_) => Decoded::Answered(None),
        _ => {
            let text = "this command is not supported by Meridian, or only brokers send it".to_owned();
            Decoded::Answered(Some(ClientEvent::ConnectionError { code, text }))
        }
    }
}
