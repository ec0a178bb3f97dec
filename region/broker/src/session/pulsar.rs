//! What Pulsar's commands mean: most are asks, the rest is answered here.
//!
//! **States**  Before the handshake only CONNECT, PING and PONG are taken; a second CONNECT ends the connection.
//!
//! **Not here**  The asks themselves (`session`), the commands that say facts (`speech`).

use crate::ask::Ask;
use crate::broker::Broker;
use crate::fact::{Fact, Why};
use crate::io::ConnId;
use crate::session::{Phase, asks, scalable};
use base::Now;
use bytes::Bytes;
use wire::commands;
use wire::frame::FrameError;
use wire::pulsar::base_command::Command;

impl Broker {
    pub(crate) fn handle_garbage(&mut self, conn: ConnId, reason: &str) {
        self.refuse_connection(conn, Why::Failed, &format!("malformed frame: {reason}"));
    }

    pub(crate) fn handle_frame(
        &mut self,
        now: Now,
        conn: ConnId,
        command: Result<Option<Command>, FrameError>,
        payload: Option<Bytes>,
    ) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        session.last_heard = now.mono;
        session.pinged = None;
        let command = match command {
            Ok(command) => command,
            Err(FrameError::UnknownCommand(kind)) => {
                let text = format!("command type {kind} is not known to this version of Meridian");
                return self.out.tell(conn, Fact::Trouble { why: Why::NotAllowed, text });
            }
            Err(error) => return self.handle_garbage(conn, &error.to_string()),
        };
        let Some(command) = command else { return };
        match session.phase {
            Phase::Closing => (),
            Phase::Handshaking { .. } => self.handle_handshake(now, conn, command),
            Phase::Active(_) => self.handle_command(now, conn, command, payload),
        }
    }

    /// What a Pulsar client says once it has logged in.
    fn handle_command(&mut self, now: Now, conn: ConnId, command: Command, payload: Option<Bytes>) {
        let ask = match command {
            Command::Send(send) => Ask::Publish(asks::publish(&send, payload)),
            Command::Ack(ack) => match asks::ack(ack) {
                Ok(ask) => Ask::Ack(ask),
                Err(refused) => return refused.into_iter().for_each(|fact| self.out.tell(conn, fact)),
            },
            Command::Flow(flow) => Ask::Flow { consumer_id: flow.consumer_id, messages: flow.message_permits },
            Command::Ping(_) => return self.out.command(conn, &commands::pong()),
            Command::Pong(_) => return,
            Command::LookupTopic(lookup) => match asks::owner(lookup) {
                Ok(ask) => ask,
                Err(refused) => return self.out.tell(conn, refused),
            },
            Command::PartitionMetadata(query) => asks::partitions(query),
            Command::Producer(producer) => Ask::Produce(Box::new(asks::produce(*producer))),
            Command::CloseProducer(close) => {
                Ask::CloseProducer { request_id: close.request_id, producer_id: close.producer_id }
            }
            Command::Subscribe(subscribe) => Ask::Subscribe(Box::new(asks::subscribe(*subscribe, now.wall_ms))),
            Command::CloseConsumer(close) => {
                Ask::CloseConsumer { request_id: close.request_id, consumer_id: close.consumer_id }
            }
            Command::Unsubscribe(unsubscribe) => asks::unsubscribe(&unsubscribe),
            Command::RedeliverUnacknowledgedMessages(redeliver) => Ask::GiveBack(asks::give_back(&redeliver)),
            Command::NegativeAck(failed) => Ask::Fail(asks::fail(&failed)),
            Command::Seek(seek) => match asks::seek(seek) {
                Ok(ask) => Ask::Seek(ask),
                Err(refused) => return self.out.tell(conn, refused),
            },
            other => return self.handle_own_command(now, conn, other),
        };
        self.handle_ask(now, conn, ask);
    }

    /// Commands that only Pulsar's protocol has.
    fn handle_own_command(&mut self, now: Now, conn: ConnId, command: Command) {
        match command {
            Command::GetLastMessageId(query) => self.on_last_message_id(now, conn, query),
            Command::ConsumerStats(query) => self.on_consumer_stats(now, conn, query),
            Command::GetTopicsOfNamespace(query) => self.on_topics_of_namespace(now, conn, query),
            Command::WatchTopicList(watch) => self.on_watch_topic_list(now, conn, watch),
            Command::WatchTopicListClose(close) => self.on_watch_topic_list_close(conn, &close),
            Command::ScalableTopicLookup(lookup) => self.on_scalable_lookup(now, conn, &lookup),
            Command::ScalableTopicClose(close) => self.sessions.layouts.close((conn, close.session_id)),
            Command::ScalableTopicSubscribe(subscribe) => self.out.command(conn, &scalable::refuse_group(&subscribe)),
            Command::WatchScalableTopics(watch) => self.out.command(conn, &scalable::refuse_namespace(&watch)),
            // The client sends these two even after the request that they undo was refused.
            Command::ScalableTopicUnsubscribe(leave) => self.out.command(conn, &commands::success(leave.request_id)),
            Command::WatchScalableTopicsClose(_) => (),
            Command::GetSchema(query) => self.on_get_schema(now, conn, query),
            Command::GetOrCreateSchema(query) => self.on_get_or_create_schema(now, conn, query),
            Command::AuthResponse(response) => self.on_auth_response(now, conn, response),
            Command::Connect(_) => {
                let text = "a connection says CONNECT once";
                self.refuse_connection(conn, Why::NotAllowed, text);
            }
            other => self.on_not_built(conn, &other),
        }
    }

    /// Commands of Pulsar that Meridian does not have (yet) get an honest answer where the protocol has room for one.
    fn on_not_built(&mut self, conn: ConnId, command: &Command) {
        const NO_TRANSACTIONS: &str = "Transactions are not enabled.";
        let (request_id, text) = match command {
            Command::NewTxn(c) => (Some(c.request_id), NO_TRANSACTIONS),
            Command::TcClientConnectRequest(c) => (Some(c.request_id), NO_TRANSACTIONS),
            Command::AddPartitionToTxn(c) => (Some(c.request_id), NO_TRANSACTIONS),
            Command::AddSubscriptionToTxn(c) => (Some(c.request_id), NO_TRANSACTIONS),
            Command::EndTxn(c) => (Some(c.request_id), NO_TRANSACTIONS),
            _ => (None, "this command is not built in Meridian, or only brokers send it"),
        };
        let (why, text) = (Why::NotAllowed, text.to_owned());
        match request_id {
            Some(id) => self.out.refuse(conn, id, (why, text)),
            None => self.out.tell(conn, Fact::Trouble { why, text }),
        }
    }
}
