//! The state of a connection, without I/O: routes responses, receipts and messages to the tasks that wait for them.

use super::Position;
use super::inbox::{Delivery, Inbox};
use super::settings::Mode;
use crate::error::ClientError;
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use tokio::sync::oneshot;
use wire::pulsar::CommandTopicMigrated;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_lookup_topic_response::LookupType;
use wire::pulsar::command_partitioned_topic_metadata_response::LookupType as MetadataOutcome;

/// The request ID under which the response to the handshake is routed.
pub(super) const HANDSHAKE: u64 = 0;
/// The server has closed a producer or consumer.
pub(super) const DETACHED: ClientError = ClientError::Detached("a topic was moved, unloaded, reset or deleted");

pub(super) type Reply<T> = oneshot::Sender<Result<T, ClientError>>;

#[derive(Default)]
pub(super) struct Routes {
    mode: Mode,
    /// Why the connection has ended.
    error: Option<ClientError>,
    requests: BTreeMap<u64, Reply<Command>>,
    handles: BTreeMap<u64, Route>,
    redirect: Option<CommandTopicMigrated>,
    /// The consumer that got the last message. Reading pauses while its inbox is full.
    last_consumer: u64,
    paused_reader: Option<Waker>,
}

/// A producer or a consumer.
#[derive(Default)]
struct Route {
    /// Why it was closed, and the task that waits for that.
    error: Option<ClientError>,
    watcher: Option<Waker>,
    /// A producer's entries without a receipt, by sequence ID.
    pending: VecDeque<(u64, Reply<Position>)>,
    /// Where a consumer's entries go, and the partition index that they get.
    inbox: Option<(Arc<Inbox>, usize)>,
}

impl Route {
    fn close(&mut self, error: &ClientError) {
        let error = self.error.get_or_insert_with(|| error.clone());
        self.pending.drain(..).for_each(|(_, reply)| drop(reply.send(Err(error.clone()))));
        self.watcher.take().into_iter().for_each(Waker::wake);
        if let Some((inbox, _)) = self.inbox.take() {
            inbox.close(error.clone());
        }
    }
}

impl Routes {
    pub(super) fn new(mode: Mode) -> Self {
        Self { mode, ..Self::default() }
    }

    pub(super) fn check_open(&self) -> Result<(), ClientError> {
        self.error.clone().map_or(Ok(()), Err)
    }

    /// The region to which the server has sent a producer or consumer.
    pub(super) fn redirect(&self) -> Option<CommandTopicMigrated> {
        self.redirect.clone()
    }

    pub(super) fn add_request(&mut self, id: u64, reply: Reply<Command>) -> Result<(), ClientError> {
        self.check_open()?;
        self.requests.insert(id, reply);
        self.resume_reading();
        Ok(())
    }

    pub(super) fn add_handle(&mut self, id: u64) {
        self.handles.insert(id, Route::default());
    }

    /// Forgets a request, producer or consumer. Returns whether it was known.
    pub(super) fn remove(&mut self, id: u64) -> bool {
        self.resume_reading();
        self.requests.remove(&id).is_some() || self.handles.remove(&id).is_some()
    }

    /// The route of an open producer or consumer.
    fn open_route(&mut self, id: u64) -> Result<&mut Route, ClientError> {
        let route = self.handles.get_mut(&id).ok_or(ClientError::Closed)?;
        route.error.clone().map_or(Ok(route), Err)
    }

    pub(super) fn is_open(&mut self, id: u64) -> bool {
        self.open_route(id).is_ok()
    }

    pub(super) fn poll_closed(&mut self, id: u64, cx: &Context<'_>) -> Poll<ClientError> {
        match self.open_route(id) {
            Ok(route) => route.watcher = Some(cx.waker().clone()),
            Err(error) => return Poll::Ready(error),
        }
        Poll::Pending
    }

    pub(super) fn deliver_to(&mut self, id: u64, inbox: Arc<Inbox>, partition: usize) {
        match self.open_route(id) {
            Ok(route) => route.inbox = Some((inbox, partition)),
            Err(error) => inbox.close(error),
        }
    }

    /// Returns false, and replies at once, if the producer is closed.
    pub(super) fn add_pending(&mut self, id: u64, sequence_id: u64, reply: Reply<Position>) -> bool {
        match self.open_route(id) {
            Ok(route) => {
                route.pending.push_back((sequence_id, reply));
                true
            }
            Err(error) => {
                drop(reply.send(Err(error)));
                false
            }
        }
    }

    /// Ready unless a consumer applies backpressure. A response may lie behind its messages, so a request overrides that.
    pub(super) fn poll_may_read(&mut self, cx: &Context<'_>) -> Poll<()> {
        match self.handles.get(&self.last_consumer).and_then(|route| route.inbox.as_ref()) {
            Some((inbox, _)) if self.requests.is_empty() && inbox.poll_room(cx).is_pending() => {
                self.paused_reader = Some(cx.waker().clone());
                Poll::Pending
            }
            _ => Poll::Ready(()),
        }
    }

    fn resume_reading(&mut self) {
        self.paused_reader.take().into_iter().for_each(Waker::wake);
    }

    pub(super) fn route(&mut self, command: Command, body: Bytes) {
        match command {
            Command::Message(command) => {
                self.last_consumer = command.consumer_id;
                if let Some(Route { inbox: Some((inbox, partition)), .. }) = self.handles.get(&command.consumer_id) {
                    inbox.push(Delivery { partition: *partition, command, body });
                }
            }
            Command::SendReceipt(receipt) => {
                if let Some(reply) = self.take_pending(receipt.producer_id, receipt.sequence_id) {
                    let id = receipt.message_id.unwrap_or_default();
                    drop(reply.send(Ok((id.ledger_id, id.entry_id))));
                }
            }
            Command::SendError(rejection) => {
                let error = ClientError::refused(rejection.error, rejection.message);
                if self.mode == Mode::Tool
                    && let Some(reply) = self.take_pending(rejection.producer_id, rejection.sequence_id)
                {
                    drop(reply.send(Err(error)));
                } else {
                    self.close(rejection.producer_id, &error);
                }
            }
            Command::CloseProducer(close) => self.close(close.producer_id, &DETACHED),
            Command::CloseConsumer(close) => self.close(close.consumer_id, &DETACHED),
            Command::TopicMigrated(to) if self.mode == Mode::Worker => {
                self.close(
                    to.resource_id,
                    &ClientError::Detached("the namespace of a topic has another primary region"),
                );
            }
            // The server closes the producer or consumer next.
            Command::TopicMigrated(to) => self.redirect = Some(to),
            response => {
                let Some((id, code, message)) = outcome(&response) else { return };
                if let Some(reply) = self.requests.remove(&id).or_else(|| self.requests.remove(&HANDSHAKE)) {
                    let error = code.map(|code| ClientError::refused(code, message.to_owned()));
                    drop(reply.send(error.map_or(Ok(response), Err)));
                }
            }
        }
    }

    fn take_pending(&mut self, id: u64, sequence_id: u64) -> Option<Reply<Position>> {
        let pending = &mut self.handles.get_mut(&id)?.pending;
        let index = pending.iter().position(|(sent, _)| *sent == sequence_id)?;
        pending.remove(index).map(|(_, reply)| reply)
    }

    fn close(&mut self, id: u64, error: &ClientError) {
        if let Some(route) = self.handles.get_mut(&id) {
            route.close(error);
        }
    }

    /// Ends the connection, and fails everything that waits on it.
    pub(super) fn fail(&mut self, error: ClientError) {
        let error = self.error.get_or_insert(error);
        self.handles.values_mut().for_each(|route| route.close(error));
        std::mem::take(&mut self.requests).into_values().for_each(|reply| drop(reply.send(Err(error.clone()))));
    }
}

/// The request ID of a response, with its error code and message.
fn outcome(response: &Command) -> Option<(u64, Option<i32>, &str)> {
    Some(match response {
        Command::Connected(_) => (HANDSHAKE, None, ""),
        Command::Success(r) => (r.request_id, None, ""),
        Command::ProducerSuccess(r) => (r.request_id, None, ""),
        Command::GetTopicsOfNamespaceResponse(r) => (r.request_id, None, ""),
        Command::GetLastMessageIdResponse(r) => (r.request_id, None, ""),
        Command::ConsumerStatsResponse(r) => (r.request_id, r.error_code, r.error_message()),
        Command::Error(r) => (r.request_id, Some(r.error), &r.message),
        Command::GetSchemaResponse(r) => (r.request_id, r.error_code, r.error_message()),
        Command::LookupTopicResponse(r) if r.response() == LookupType::Failed => {
            (r.request_id, Some(r.error() as i32), r.message())
        }
        Command::PartitionMetadataResponse(r) if r.response() == MetadataOutcome::Failed => {
            (r.request_id, Some(r.error() as i32), r.message())
        }
        Command::LookupTopicResponse(r) => (r.request_id, r.error, r.message()),
        Command::PartitionMetadataResponse(r) => (r.request_id, r.error, r.message()),
        Command::AckResponse(r) => (r.request_id?, r.error, r.message()),
        Command::NewTxnResponse(r) => (r.request_id, r.error, r.message()),
        Command::AddPartitionToTxnResponse(r) => (r.request_id, r.error, r.message()),
        Command::AddSubscriptionToTxnResponse(r) => (r.request_id, r.error, r.message()),
        Command::EndTxnResponse(r) => (r.request_id, r.error, r.message()),
        _ => return None,
    })
}
