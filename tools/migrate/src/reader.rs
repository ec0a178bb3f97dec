//! Reads the raw entries of one partition over Pulsar's protocol, with a non-durable subscription.

use crate::endpoint::{CLIENT_NAME, Endpoint, TIMEOUT, classify};
use api::request::{BACKUP_READER, STORED_FORMAT};
use base::{Position, TopicName};
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Delivery, EntryConsumer, flags};
use std::time::Duration;
use wire::commands;
use wire::pulsar::CommandSubscribe;
use wire::pulsar::command_ack::AckType;

/// In messages; the socket bounds the bytes in flight.
pub(crate) const PERMITS: u32 = 200_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum View {
    Log,
    Compacted,
    /// The target's entries as they are stored, outside the tenant's dispatch limits.
    Stored,
}

pub(crate) struct Reader(EntryConsumer);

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
            metadata: flags(keys),
            subscription: format!("{CLIENT_NAME}-{}-{}", std::process::id(), client::clock::wall_us()),
            durable: Some(false),
            read_compacted: Some(view == View::Compacted),
            start_message_id: Some(commands::message_id(start)),
            ..CommandSubscribe::default()
        };
        let mut consumer = Box::pin(from.subscribe(topic, command)).await?;
        consumer.window = permits;
        Ok(Self(consumer))
    }

    /// `None` if nothing arrives in time.
    pub(crate) async fn poll(&mut self, wait: Duration) -> Result<Option<Delivery>, Failure> {
        Ok(self.0.next(wait).await?)
    }

    pub(crate) async fn next(&mut self) -> Result<Delivery, Failure> {
        self.poll(TIMEOUT).await?.ok_or_else(|| ClientError::Timeout(TIMEOUT.as_secs()).into())
    }

    /// The topic's last entry; and after acknowledging `received`, the last one that this reader has received or was spared.
    pub(crate) async fn last(&mut self, received: Option<Position>) -> Result<(Position, Option<Position>), Failure> {
        self.0.ack(AckType::Cumulative, received.map(commands::message_id)).await.map_err(classify)?;
        let last = self.0.last_message_id().await.map_err(classify)?;
        Ok((
            commands::position(&last.last_message_id),
            last.consumer_mark_delete_position.as_ref().map(commands::position),
        ))
    }
}
