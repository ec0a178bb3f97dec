//! The consumer of one partition: subscribes, grants permits and acknowledges. It does not decode entries.

use super::connection::{Connection, Handle, HandleKind};
use super::inbox::{Delivery, Inbox, Overflow};
use crate::error::ClientError;
use std::sync::Arc;
use std::time::Duration;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{
    CommandAck, CommandConsumerStats, CommandFlow, CommandGetLastMessageId, CommandGetLastMessageIdResponse,
    CommandSubscribe, CommandUnsubscribe, MessageIdData,
};

/// Most message IDs plus words of ack sets in one command, well below the frame size limit.
const ACK_WEIGHT_MAX: usize = 2_000;

/// A clone is for requests only. The consumer is closed when the last one is dropped.
#[derive(Clone, Debug)]
pub struct EntryConsumer {
    handle: Arc<Handle>,
    inbox: Arc<Inbox>,
    /// How many messages to prefetch, from the next read on; 0 at first. The socket bounds their bytes.
    pub window: u32,
    /// The permits that the server has, or has spent on entries in the inbox.
    granted: i64,
}

impl EntryConsumer {
    /// Subscribes on this connection, without a lookup. The IDs of `command` are filled in.
    pub async fn subscribe(connection: &Arc<Connection>, command: CommandSubscribe) -> Result<Self, ClientError> {
        let request = |consumer_id, request_id| CommandSubscribe { consumer_id, request_id, ..command };
        let (handle, _) = Box::pin(Handle::open(connection, HandleKind::Consumer, request)).await?;
        let consumer =
            Self { handle: Arc::new(handle), inbox: Arc::new(Inbox::new(Overflow::Pause)), window: 0, granted: 0 };
        consumer.deliver_to(&consumer.inbox, 0);
        Ok(consumer)
    }

    /// Sends further entries to this inbox, under this partition index.
    pub(super) fn deliver_to(&self, inbox: &Arc<Inbox>, partition: usize) {
        self.connection().routes().deliver_to(self.handle.id, Arc::clone(inbox), partition);
    }

    pub fn connection(&self) -> &Arc<Connection> {
        &self.handle.connection
    }

    pub(super) fn is_open(&self) -> bool {
        self.handle.is_open()
    }

    /// Counts received messages, and refills the window once half of it is used. Returns whether it has sent permits.
    pub fn replenish(&mut self, received: u32) -> bool {
        let window = i64::from(self.window);
        self.granted -= i64::from(received);
        let refills = window > 0 && self.granted <= window / 2;
        if refills {
            let message_permits = u32::try_from(window - self.granted).unwrap_or(u32::MAX);
            self.connection().send(CommandFlow { consumer_id: self.handle.id, message_permits });
            self.granted = window;
        }
        refills
    }

    /// The next entry, for a caller that calls [`Self::replenish`] itself. Cancel-safe.
    pub async fn receive(&self) -> Result<Delivery, ClientError> {
        loop {
            if let Some(delivery) = self.inbox.pop() {
                return Ok(delivery);
            }
            self.inbox.wait(true).await?;
        }
    }

    /// The next entry, or `None` if none arrives in time. It grants permits as needed.
    pub async fn next(&mut self, wait: Duration) -> Result<Option<Delivery>, ClientError> {
        self.replenish(0);
        let Ok(delivery) = tokio::time::timeout(wait, self.receive()).await else { return Ok(None) };
        let delivery = delivery?;
        self.granted -= i64::from(delivery.permits());
        Ok(Some(delivery))
    }

    fn ack_command(&self, kind: AckType, message_id: Vec<MessageIdData>) -> CommandAck {
        CommandAck { consumer_id: self.handle.id, ack_type: kind as i32, message_id, ..CommandAck::default() }
    }

    /// Queues an acknowledgement, and requests no response.
    pub(super) fn queue_ack(&self, kind: AckType, ids: Vec<MessageIdData>) {
        self.connection().send(self.ack_command(kind, ids));
    }

    /// Writes an acknowledgement, and requests no response.
    pub async fn ack_unconfirmed(&self, kind: AckType, ids: Vec<MessageIdData>) -> Result<(), ClientError> {
        self.queue_ack(kind, ids);
        self.connection().flush().await
    }

    /// Acknowledges any number of entries, and waits until that is durable.
    pub async fn ack(&self, kind: AckType, ids: impl IntoIterator<Item = MessageIdData>) -> Result<(), ClientError> {
        let mut group = Vec::new();
        let mut weight = 0;
        for id in ids {
            weight += 1 + id.ack_set.len();
            group.push(id);
            if weight >= ACK_WEIGHT_MAX {
                self.ack_in(None, kind, std::mem::take(&mut group)).await?;
                weight = 0;
            }
        }
        if group.is_empty() { Ok(()) } else { self.ack_in(None, kind, group).await }
    }

    /// One acknowledgement request, in the transaction with this ID if there is one.
    pub(super) async fn ack_in(
        &self,
        transaction: Option<(u64, u64)>,
        kind: AckType,
        ids: Vec<MessageIdData>,
    ) -> Result<(), ClientError> {
        let (txnid_most_bits, txnid_least_bits) = transaction.unzip();
        let request =
            |id| CommandAck { request_id: Some(id), txnid_most_bits, txnid_least_bits, ..self.ack_command(kind, ids) };
        self.connection().call(request).await.map(drop)
    }

    /// The last entry that the consumer has got or will get, and the subscription's mark-delete position.
    pub async fn last_message_id(&self) -> Result<CommandGetLastMessageIdResponse, ClientError> {
        match self
            .connection()
            .call(|request_id| CommandGetLastMessageId { consumer_id: self.handle.id, request_id })
            .await?
        {
            Command::GetLastMessageIdResponse(response) => Ok(response),
            _ => Err(ClientError::unexpected()),
        }
    }

    pub(super) async fn backlog_entries(&self) -> Result<u64, ClientError> {
        match self
            .connection()
            .call(|request_id| CommandConsumerStats { consumer_id: self.handle.id, request_id })
            .await?
        {
            Command::ConsumerStatsResponse(stats) => Ok(stats.msg_backlog()),
            _ => Err(ClientError::unexpected()),
        }
    }

    /// Deletes the subscription.
    pub async fn unsubscribe(&self) -> Result<(), ClientError> {
        let request = |request_id| CommandUnsubscribe { consumer_id: self.handle.id, request_id, force: None };
        self.connection().call(request).await.map(drop)
    }

    /// Waits until the subscription is free for the next consumer.
    pub async fn close(&self) -> Result<(), ClientError> {
        self.handle.close().await
    }
}
