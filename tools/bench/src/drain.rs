//! A lightweight consumer: sends permits and acknowledgements like a stock client, but does not parse entries.

use super::publish::Load;
use super::sides::Target;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Connection, Incoming};
use std::time::{Duration, Instant};
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{CommandAck, CommandFlow, CommandSubscribe, CommandUnsubscribe, MessageIdData, command_ack};

/// There is one consumer on a connection.
const CONSUMER_ID: u64 = 1;
/// Acknowledgements are grouped up to this time or count, the Java client's defaults.
const ACK_TIME: Duration = Duration::from_millis(100);
const ACKS_MAX: usize = 1000;

/// The consumer of a durable, exclusive subscription.
#[derive(Debug)]
pub(super) struct Drain {
    target: Target,
    connection: Connection,
    unacked: Vec<MessageIdData>,
}

impl Drain {
    /// Subscribes to an existing topic at its start, without sending permits.
    pub(super) async fn open(target: &Target, topic: &str, subscription: &str) -> Result<Self, Failure> {
        let failed = |error| target.failed(&format!("while subscribing to {topic}"), error);
        let mut connection = Connection::open_for_topic(&target.url, &target.caller, topic).await.map_err(failed)?;
        let request_id = connection.next_request();
        let subscribe = CommandSubscribe {
            topic: topic.to_owned(),
            subscription: subscription.to_owned(),
            sub_type: SubType::Exclusive as i32,
            consumer_id: CONSUMER_ID,
            request_id,
            initial_position: Some(InitialPosition::Earliest as i32),
            force_topic_creation: Some(false),
            ..CommandSubscribe::default()
        };
        connection.call(&subscribe.into(), request_id).await.map_err(failed)?;
        Ok(Self { target: target.clone(), connection, unacked: Vec::new() })
    }

    /// Receives all entries of `load`, and calls `taken` for each.
    ///
    /// # Errors
    /// If an entry is missing, duplicated, out of order or too short.
    pub(super) async fn take(&mut self, load: Load, permits: u32, taken: impl Fn()) -> Result<(), Failure> {
        let mut count = 0;
        let each = || {
            count += 1;
            taken();
        };
        let done = self.take_each(load, permits, each).await;
        done.map_err(|error| {
            self.target.failed(&format!("after delivering {count} of {} entries", load.batches_max), error)
        })
    }

    /// Receives this many single-message entries and acknowledges every second one, with one command each.
    pub(super) async fn leave_holes(&mut self, entries: u32) -> Result<(), ClientError> {
        self.flow(entries).await?;
        for number in 0..entries {
            let (id, _) = self.entry(clock::now()).await?;
            if number % 2 == 1 {
                self.unacked.push(id);
                self.ack().await?;
            }
        }
        Ok(())
    }

    /// Closes the consumer and keeps the subscription.
    pub(super) async fn close(mut self) -> Result<(), Failure> {
        let request_id = self.connection.next_request();
        let close = wire::pulsar::CommandCloseConsumer { consumer_id: CONSUMER_ID, request_id, ..Default::default() };
        let response = self.connection.call(&close.into(), request_id).await;
        response.map(drop).map_err(|error| self.target.failed("while a consumer was closed", error))
    }

    /// Removes the subscription.
    pub(super) async fn unsubscribe(mut self) -> Result<(), Failure> {
        let request_id = self.connection.next_request();
        let unsubscribe = CommandUnsubscribe { consumer_id: CONSUMER_ID, request_id, force: None };
        let response = self.connection.call(&unsubscribe.into(), request_id).await;
        response.map(drop).map_err(|error| self.target.failed("while unsubscribing", error))
    }

    async fn take_each(&mut self, load: Load, permits: u32, mut taken: impl FnMut()) -> Result<(), ClientError> {
        self.flow(permits).await?;
        let (mut spent, mut last, mut acked) = (0, None, clock::now());
        for _ in 0..load.batches_max {
            let now = clock::now();
            let (id, bytes) = self.entry(now).await?;
            let position = Some((id.ledger_id, id.entry_id));
            if position <= last || bytes < load.batch_bytes() {
                let entry = format!("entry {}:{} of {bytes} bytes", id.ledger_id, id.entry_id);
                return Err(ClientError::Misbehaved(format!("{entry} is not the next that was published")));
            }
            last = position;
            taken();
            self.unacked.push(MessageIdData {
                ledger_id: id.ledger_id,
                entry_id: id.entry_id,
                ..MessageIdData::default()
            });
            spent += load.batch;
            if spent >= permits / 2 {
                self.flow(std::mem::take(&mut spent)).await?;
            }
            if self.unacked.len() >= ACKS_MAX || now >= acked + ACK_TIME {
                self.ack().await?;
                acked = now;
            }
        }
        self.ack().await
    }

    async fn entry(&mut self, since: Instant) -> Result<(MessageIdData, usize), ClientError> {
        loop {
            match self.connection.next_with_timeout(since).await? {
                Incoming::Message { id, body, .. } => return Ok((id, body.len())),
                Incoming::Closed(_) => return Err(ClientError::Closed),
                Incoming::Receipt { .. } | Incoming::SendError { .. } | Incoming::Other(_) => (),
            }
        }
    }

    async fn flow(&mut self, message_permits: u32) -> Result<(), ClientError> {
        self.connection.send(&CommandFlow { consumer_id: CONSUMER_ID, message_permits }.into()).await
    }

    async fn ack(&mut self) -> Result<(), ClientError> {
        if self.unacked.is_empty() {
            return Ok(());
        }
        let ack = CommandAck {
            consumer_id: CONSUMER_ID,
            ack_type: command_ack::AckType::Individual as i32,
            message_id: std::mem::take(&mut self.unacked),
            ..CommandAck::default()
        };
        self.connection.send(&ack.into()).await
    }
}
