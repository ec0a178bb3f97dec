//! Dispatch of Pulsar commands: most become client requests, the rest are answered here.
//!
//! **States**  Before the handshake only CONNECT, PING and PONG are accepted; a second CONNECT closes the connection.
//!
//! **Out of scope**  Handling requests (`session`), encoding events as commands (`encoder`).

use crate::broker::Broker;
use crate::session::{Phase, scalable};
use api::event::{ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::ClientRequest;
use base::Now;
use bytes::Bytes;
use pulsar_protocol::decoder;
use wire::commands;
use wire::frame::FrameError;
use wire::pulsar::base_command::Command;

impl Broker {
    pub(crate) fn handle_malformed(&mut self, conn: ConnId, reason: &str) {
        self.reject_connection(conn, ErrorCode::Failed, &format!("malformed frame: {reason}"));
    }

    pub(crate) fn handle_frame(
        &mut self,
        now: Now,
        conn: ConnId,
        command: Result<Option<Command>, FrameError>,
        payload: Option<Bytes>,
    ) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        session.last_received = now.mono;
        session.pong_deadline = None;
        let command = match command {
            Ok(command) => command,
            Err(FrameError::UnknownCommand(kind)) => {
                let text = format!("command type {kind} is not known to this version of Meridian");
                return self.out.emit(conn, ClientEvent::ConnectionError { code: ErrorCode::NotAllowed, text });
            }
            Err(error) => return self.handle_malformed(conn, &error.to_string()),
        };
        let Some(command) = command else { return };
        match session.phase {
            Phase::Closing => (),
            Phase::Handshaking { .. } => self.handle_handshake(now, conn, command),
            Phase::Active(_) => self.handle_command(now, conn, command, payload),
        }
    }

    /// Handles a command from an authenticated Pulsar client.
    fn handle_command(&mut self, now: Now, conn: ConnId, command: Command, payload: Option<Bytes>) {
        let request = match command {
            Command::Send(send) => ClientRequest::Publish(decoder::publish(&send, payload)),
            Command::Ack(ack) => match decoder::ack(ack) {
                Ok(request) => ClientRequest::Ack(request),
                Err(rejection) => return rejection.into_iter().for_each(|event| self.out.emit(conn, event)),
            },
            Command::Flow(flow) => {
                ClientRequest::Flow { consumer_id: flow.consumer_id, messages: flow.message_permits }
            }
            Command::Ping(_) => return self.out.command(conn, &commands::pong()),
            Command::Pong(_) => return,
            Command::LookupTopic(lookup) => match decoder::lookup(lookup) {
                Ok(request) => request,
                Err(rejection) => return self.out.emit(conn, rejection),
            },
            Command::PartitionMetadata(query) => decoder::partitions(query),
            Command::Producer(producer) => ClientRequest::CreateProducer(Box::new(decoder::produce(*producer))),
            Command::CloseProducer(close) => {
                ClientRequest::CloseProducer { request_id: close.request_id, producer_id: close.producer_id }
            }
            Command::Subscribe(subscribe) => {
                ClientRequest::Subscribe(Box::new(decoder::subscribe(*subscribe, now.wall_ms)))
            }
            Command::CloseConsumer(close) => {
                ClientRequest::CloseConsumer { request_id: close.request_id, consumer_id: close.consumer_id }
            }
            Command::Unsubscribe(unsubscribe) => decoder::unsubscribe(&unsubscribe),
            Command::RedeliverUnacknowledgedMessages(redeliver) => {
                ClientRequest::Redeliver(decoder::redeliver(&redeliver))
            }
            Command::NegativeAck(failed) => ClientRequest::OrderedNack(decoder::ordered_nack(&failed)),
            Command::Seek(seek) => match decoder::seek(seek) {
                Ok(request) => ClientRequest::Seek(request),
                Err(rejection) => return self.out.emit(conn, rejection),
            },
            other => return self.handle_pulsar_only(now, conn, other),
        };
        self.handle_request(now, conn, request);
    }

    /// Commands that only Pulsar's protocol has.
    fn handle_pulsar_only(&mut self, now: Now, conn: ConnId, command: Command) {
        match command {
            Command::GetLastMessageId(query) => self.on_last_message_id(now, conn, query),
            Command::ConsumerStats(query) => self.on_consumer_stats(now, conn, query),
            Command::GetTopicsOfNamespace(query) => self.on_topics_of_namespace(now, conn, query),
            Command::WatchTopicList(watch) => self.on_watch_topic_list(now, conn, watch),
            Command::WatchTopicListClose(close) => self.on_watch_topic_list_close(conn, &close),
            Command::ScalableTopicLookup(lookup) => self.on_scalable_lookup(now, conn, &lookup),
            Command::ScalableTopicClose(close) => self.sessions.layouts.close((conn, close.session_id)),
            Command::ScalableTopicSubscribe(subscribe) => self.out.command(conn, &scalable::reject_group(&subscribe)),
            Command::WatchScalableTopics(watch) => self.out.command(conn, &scalable::reject_namespace(&watch)),
            // The client sends these two even after the request that they undo was refused.
            Command::ScalableTopicUnsubscribe(leave) => self.out.command(conn, &commands::success(leave.request_id)),
            Command::WatchScalableTopicsClose(_) => (),
            Command::GetSchema(query) => self.on_get_schema(now, conn, query),
            Command::GetOrCreateSchema(query) => self.on_get_or_create_schema(now, conn, query),
            Command::AuthResponse(response) => self.on_auth_response(now, conn, response),
            Command::Connect(_) => {
                let text = "a connection may send CONNECT only once";
                self.reject_connection(conn, ErrorCode::NotAllowed, text);
            }
            other => self.on_unsupported(conn, &other),
        }
    }

    /// Rejects a Pulsar command that Meridian does not implement, with its request id if it has one.
    fn on_unsupported(&mut self, conn: ConnId, command: &Command) {
        const NO_TRANSACTIONS: &str = "Transactions are not enabled.";
        let (request_id, text) = match command {
            Command::NewTxn(c) => (Some(c.request_id), NO_TRANSACTIONS),
            Command::TcClientConnectRequest(c) => (Some(c.request_id), NO_TRANSACTIONS),
            Command::AddPartitionToTxn(c) => (Some(c.request_id), NO_TRANSACTIONS),
            Command::AddSubscriptionToTxn(c) => (Some(c.request_id), NO_TRANSACTIONS),
            Command::EndTxn(c) => (Some(c.request_id), NO_TRANSACTIONS),
            _ => (None, "this command is not supported by Meridian, or only brokers send it"),
        };
        let (code, text) = (ErrorCode::NotAllowed, text.to_owned());
        match request_id {
            Some(id) => self.out.reject(conn, id, (code, text)),
            None => self.out.emit(conn, ClientEvent::ConnectionError { code, text }),
        }
    }
}
