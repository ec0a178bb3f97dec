//! The baseline of the functions benchmark: copies a topic to another, at least once, without a worker or WebAssembly.
//!
//! `copy_loop SERVICE_URL INPUT OUTPUT SUBSCRIPTION` runs until it is killed.

use base::TopicName;
use client::access::{Caller, ServiceUrl};
use client::pulsar::{Client, Consumer, ConsumerOptions, Publisher, Receipt};
use entry::message::{Batching, Outgoing};
use tokio::task::JoinSet;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};

type Failure = Box<dyn std::error::Error + Send + Sync>;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let arguments = std::env::args().skip(1).collect::<Vec<_>>().try_into();
    let arguments = arguments.map_err(|_| "usage: copy_loop SERVICE_URL INPUT OUTPUT SUBSCRIPTION")?;
    tokio::runtime::Handle::current().spawn(Box::pin(copy(arguments))).await?
}

async fn copy([url, input, output, subscription]: [String; 4]) -> Result<(), Failure> {
    let client = Client::for_worker(ServiceUrl::parse(&url)?, Caller::anonymous());
    let reader = ConsumerOptions::reader(InitialPosition::Earliest)?;
    let mut consumer =
        Consumer::new(client.clone(), ConsumerOptions { subscription, kind: SubType::Shared, durable: true, ..reader });
    let mut publisher = Publisher::open(&client, &TopicName::parse(&output)?, None).await?;
    consumer.subscribe(&TopicName::parse(&input)?, 20_000).await?;
    let mut in_flight = JoinSet::new();
    loop {
        consumer.wait(true).await?;
        let mut tickets = Vec::new();
        let mut bytes = 0;
        while bytes < 512 << 10
            && let Some(received) = consumer.try_next()
        {
            bytes += received.message.bytes();
            publisher.queue(Outgoing { value: received.message.value, ..Outgoing::default() });
            tickets.push(received.ticket);
        }
        let receipts = publisher.flush(&Batching::default(), None);
        let acknowledge = consumer.ack(tickets, None);
        in_flight.spawn(async {
            Receipt::all(receipts).await?;
            acknowledge.await
        });
        tokio::task::yield_now().await;
        if in_flight.len() > 16
            && let Some(done) = in_flight.join_next().await
        {
            done??;
        }
    }
}
