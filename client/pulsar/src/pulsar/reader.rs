//! Reads a partition up to the last message that it had when the reader was opened.

use super::Position;
use super::consumer::{Consumer, ConsumerOptions};
use super::decode::Received;
use super::encode::in_log;
use super::lookup::Client;
use super::start::Start;
use crate::error::ClientError;
use base::TopicName;
use std::time::Duration;
use wire::pulsar::command_subscribe::InitialPosition;

const QUEUE_SIZE: u32 = 50_000;
/// After this long without a message, the reader checks whether retention or compaction has removed the rest.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Its messages have [`super::Ticket::stored`], and may have a [`super::Ticket::defect`].
pub struct Reader {
    consumer: Consumer,
    end: Option<Position>,
}

impl Reader {
    pub async fn open(
        client: &Client,
        partition: &TopicName,
        start: Start,
        compacted: bool,
    ) -> Result<Self, ClientError> {
        let options =
            ConsumerOptions { reads_compacted: compacted, ..ConsumerOptions::reader(InitialPosition::Earliest)? };
        let mut consumer = Consumer::new(client.clone(), options).with_heads().lenient();
        Box::pin(consumer.subscribe_at(partition, QUEUE_SIZE, start)).await?;
        let end = Box::pin(consumer.backlog(0)).await?.last;
        Ok(Self { consumer, end })
    }

    /// A message whose first chunk precedes the start is not returned.
    pub fn has_seen_chunks(&self) -> bool {
        self.consumer.has_seen_chunks()
    }

    /// Cancel-safe.
    pub async fn next(&mut self) -> Result<Option<Received>, ClientError> {
        while self.consumer.position().map(|(ledger, entry)| in_log(ledger, entry)) < self.end {
            if let Some(received) = self.consumer.try_next() {
                return Ok(Some(received));
            }
            match tokio::time::timeout(RECHECK_INTERVAL, self.consumer.wait(true)).await {
                Ok(waited) => waited?,
                Err(_) => self.end = self.end.min(Box::pin(self.consumer.backlog(0)).await?.last),
            }
        }
        Ok(None)
    }
}
