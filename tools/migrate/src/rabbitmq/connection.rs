//! One AMQP 0-9-1 connection to RabbitMQ. After an error, drop it: RabbitMQ requeues what it has not acknowledged.

use crate::endpoint::{CLIENT_NAME, TIMEOUT};
use crate::options::RabbitOptions;
use amqp::client::{Command, Decoder, Delivery, Event, StreamStart};
use client::exit::Failure;
use client::stream::{self, Stream};
use std::collections::VecDeque;
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

/// A consumer that gets nothing for this long has reached the end.
pub(super) const IDLE: Duration = Duration::from_secs(1);
const READ_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, Default)]
pub(super) struct Count {
    /// Without the unacknowledged ones.
    pub(super) messages: u64,
    pub(super) consumers: u32,
}

pub(super) struct Connection {
    stream: Stream,
    decoder: Decoder,
    /// Those that arrived before a response.
    deliveries: VecDeque<Delivery>,
    consumers_started: u64,
}

async fn bounded<T>(io: impl Future<Output = io::Result<T>>) -> Result<T, Failure> {
    let done = timeout(TIMEOUT, io).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    done.map_err(|error| {
        let cause = stream::explain(error).to_string().replace("--tls-", "--from-tls-");
        Failure::unreachable(format!("cannot reach the source's AMQP port: {cause}"))
    })
}

fn not_amqp(cause: &str) -> Failure {
    Failure::refused(format!("the source does not speak AMQP 0-9-1 ({cause}); check the scheme and the port of --from"))
}

impl Connection {
    pub(super) async fn open(options: &RabbitOptions) -> Result<Self, Failure> {
        let RabbitOptions { address, security, management, user, password, virtual_host, .. } = options;
        let stream = bounded(Box::pin(stream::connect(address, *security, &management.caller))).await?;
        let mut own = Self { stream, decoder: Decoder::default(), deliveries: VecDeque::new(), consumers_started: 0 };
        own.call(Command::Start).await?;
        let Event::Tune { frame_max } = own.call(Command::Login { user, password }).await? else {
            return Err(not_amqp("no connection.tune"));
        };
        own.send(&[Command::Tune { frame_max }]).await?;
        own.call(Command::Open { virtual_host }).await?;
        own.call(Command::OpenChannel).await?;
        Ok(own)
    }

    pub(super) async fn send(&mut self, commands: &[Command<'_>]) -> Result<(), Failure> {
        let mut bytes = Vec::new();
        commands.iter().for_each(|command| command.encode(&mut bytes));
        bounded(self.stream.write_all(&bytes)).await?;
        bounded(self.stream.flush()).await
    }

    /// Cancel-safe.
    async fn event(&mut self) -> Result<Event, Failure> {
        loop {
            match self.decoder.event().map_err(|cause| not_amqp(&cause))? {
                // A queue is also "not found" while its node is down.
                Some(Event::Closed { code: 320 | 404 | 541, text }) => {
                    return Err(Failure::unreachable(format!("the source: {text}")));
                }
                Some(Event::Closed { text, .. }) => return Err(Failure::refused(format!("the source: {text}"))),
                Some(event) => return Ok(event),
                None => self.decoder.input.reserve(READ_BYTES),
            }
            if bounded(self.stream.read_buf(&mut self.decoder.input)).await? == 0 {
                return Err(Failure::unreachable("the source closed the AMQP connection"));
            }
        }
    }

    pub(super) async fn call(&mut self, command: Command<'_>) -> Result<Event, Failure> {
        self.send(&[command]).await?;
        loop {
            match self.event().await? {
                Event::Delivery(delivery) => self.deliveries.push_back(*delivery),
                response => return Ok(response),
            }
        }
    }

    /// The management API's counts are seconds old. These are current, except for a stream.
    pub(super) async fn count(&mut self, queue: &str) -> Result<Count, Failure> {
        match self.call(Command::Count { queue }).await? {
            Event::Count { messages, consumers } => Ok(Count { messages: messages.into(), consumers }),
            _ => Err(not_amqp("no queue.declare-ok")),
        }
    }

    /// Returns the consumer's tag.
    pub(super) async fn consume(
        &mut self,
        queue: &str,
        prefetch: u16,
        start: Option<StreamStart>,
    ) -> Result<String, Failure> {
        self.consumers_started += 1;
        let tag = format!("{CLIENT_NAME}-{}", self.consumers_started);
        self.call(Command::Prefetch(prefetch)).await?;
        self.call(Command::Consume { queue, tag: &tag, start }).await?;
        Ok(tag)
    }

    /// `None` if nothing arrives in time.
    pub(super) async fn delivery(&mut self, wait: Duration) -> Result<Option<Delivery>, Failure> {
        if let Some(delivery) = self.deliveries.pop_front() {
            return Ok(Some(delivery));
        }
        match timeout(wait, self.event()).await.ok().transpose()? {
            Some(Event::Delivery(delivery)) => Ok(Some(*delivery)),
            Some(_) => Err(not_amqp("a response without a request")),
            None => Ok(None),
        }
    }

    /// Takes up to `count` messages, which must not be 0. The consumer ends before they are acknowledged, so nothing else is
    /// prefetched: a message that goes back counts towards its delivery limit.
    pub(super) async fn take(&mut self, queue: &str, count: u16) -> Result<Vec<Delivery>, Failure> {
        let tag = self.consume(queue, count, None).await?;
        let mut batch = Vec::new();
        while batch.len() < usize::from(count)
            && let Some(delivery) = self.delivery(IDLE).await?
        {
            batch.push(delivery);
        }
        self.call(Command::Cancel { tag: &tag }).await?;
        batch.extend(self.deliveries.drain(..));
        Ok(batch)
    }

    /// Like [`Self::take`], without a consumer, whose end would delete an auto-delete queue with its messages.
    pub(super) async fn get(&mut self, queue: &str, count: u16) -> Result<Vec<Delivery>, Failure> {
        self.send(&vec![Command::Get { queue }; usize::from(count)]).await?;
        let mut batch = Vec::new();
        for _ in 0..count {
            if let Event::Delivery(delivery) = self.event().await? {
                batch.push(*delivery);
            }
        }
        Ok(batch)
    }

    pub(super) async fn close(mut self) -> Result<(), Failure> {
        self.call(Command::Close).await.map(drop)
    }
}
