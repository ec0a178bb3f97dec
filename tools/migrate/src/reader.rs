//! Reads the raw entries of one partition over Pulsar's protocol, with a non-durable subscription.

use crate::endpoint::{CLIENT_NAME, Endpoint, HANDLE, TIMEOUT, ack, classify};
use api::request::{BACKUP_READER, STORED_FORMAT};
use base::{Position, TopicName};
use bytes::Bytes;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Connection, Incoming};
use std::time::Duration;
use wire::commands;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{CommandFlow, CommandGetLastMessageId, CommandSubscribe, KeyValue};

/// In messages; the socket bounds the bytes in flight.
pub(crate) const PERMITS: u32 = 200_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum View {
    Log,
    Compacted,
    /// The target's entries as they are stored, outside the tenant's dispatch limits.
    Stored,
}

pub(crate) struct Delivery {
    pub(crate) position: Position,
    pub(crate) body: Bytes,
    /// The messages of a batch that compaction has kept; empty for all.
    pub(crate) live: Vec<i64>,
}

pub(crate) struct Reader {
    connection: Connection,
    permits: u32,
    spent: u32,
}

impl Reader {
    pub(crate) async fn open(
        from: &Endpoint,
        topic: &TopicName,
        start: Position,
        view: View,
        permits: u32,
    ) -> Result<Self, Failure> {
        let keys = [STORED_FORMAT, BACKUP_READER].into_iter().filter(|_| view == View::Stored);
        let command = CommandSubscribe {
            metadata: keys.map(|key| KeyValue { key: key.to_owned(), value: "true".to_owned() }).collect(),
            subscription: format!("{CLIENT_NAME}-{}-{}", std::process::id(), client::clock::wall_us()),
            durable: Some(false),
            read_compacted: Some(view == View::Compacted),
            start_message_id: Some(commands::message_id(start)),
            ..CommandSubscribe::default()
        };
        Ok(Self { connection: Box::pin(from.subscribe(topic, command)).await?, permits, spent: permits })
    }

    /// `None` if nothing arrives in time.
    pub(crate) async fn poll(&mut self, wait: Duration) -> Result<Option<Delivery>, Failure> {
        if self.spent > self.permits / 2 {
            let flow = CommandFlow { consumer_id: HANDLE, message_permits: std::mem::take(&mut self.spent) };
            self.connection.send(&flow.into()).await?;
        }
        while let Ok(incoming) = tokio::time::timeout(wait, self.connection.next()).await {
            match incoming? {
                Incoming::Message { id, body, ack_set, .. } => {
                    self.spent += entry::tagged::view(&body).map_or(1, |view| view.num_messages);
                    return Ok(Some(Delivery { position: commands::position(&id), body, live: ack_set }));
                }
                Incoming::Closed(_) => return Err(ClientError::Closed.into()),
                Incoming::Receipt { .. } | Incoming::SendError { .. } | Incoming::Other(_) => (),
            }
        }
        Ok(None)
    }

    pub(crate) async fn next(&mut self) -> Result<Delivery, Failure> {
        self.poll(TIMEOUT).await?.ok_or_else(|| ClientError::Timeout(TIMEOUT.as_secs()).into())
    }

    /// The topic's last entry; and after acknowledging `received`, the last one that this reader has received or was spared.
    pub(crate) async fn last(&mut self, received: Option<Position>) -> Result<(Position, Option<Position>), Failure> {
        ack(&mut self.connection, AckType::Cumulative, received.as_slice()).await?;
        let request_id = self.connection.next_request();
        let command = CommandGetLastMessageId { consumer_id: HANDLE, request_id };
        let Command::GetLastMessageIdResponse(last) =
            self.connection.call(&command.into(), request_id).await.map_err(classify)?
        else {
            return Err(Failure::refused("unexpected response to a request for the last message ID"));
        };
        Ok((
            commands::position(&last.last_message_id),
            last.consumer_mark_delete_position.as_ref().map(commands::position),
        ))
    }
}
