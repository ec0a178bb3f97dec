//! `geo` benchmark: replication lag of messages published in one region at a fixed rate and read in another.

use super::args::GeoArgs;
use super::harness::Harness;
use super::report::{Latencies, emit_report, machine, seconds_json};
use super::sides::Target;
use client::access::ServiceUrl;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Batch, ConsumerOptions, ResendingProducer, Selection, Subscriber};
use serde_json::json;
use std::time::Duration;
use tokio::time::MissedTickBehavior;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};

/// Publishes and reads concurrently, and reports the lag.
///
/// # Errors
/// If either side fails or messages do not arrive.
pub(super) fn run(args: &GeoArgs) -> Result<(), Failure> {
    let harness = Harness::new(&args.common)?;
    let from = Target::from_args(&args.common)?;
    let to = Target { url: ServiceUrl::parse(&args.to_url)?, ..from.clone() };
    harness.block_on(from.reach())?;
    harness.block_on(to.reach())?;
    let options = ConsumerOptions {
        subscription: "bench".to_owned(),
        kind: SubType::Exclusive,
        from: InitialPosition::Earliest,
        durable: false,
        ..ConsumerOptions::default()
    };
    let selection = Selection { topics: vec![harness.topic.clone()], permits: 10_000, ..Selection::default() };
    let producer = harness.block_on(ResendingProducer::open(&from.url, &from.caller, &harness.topic, None));
    let mut producer = producer.map_err(|error| from.failed("while creating a producer", error))?;
    let consumer = harness.block_on(Subscriber::open(&to.url, &to.caller, selection, &options));
    let (consumer, _) = consumer.map_err(|error| to.failed("while subscribing", error))?;
    let wanted = (args.seconds * args.rate).as_secs().max(1);
    // At a low rate, allow for the gap between two messages.
    let timeout = harness.timeout + Duration::from_secs(1) / args.rate;
    let publishing = async {
        publish(&mut producer, args, wanted, timeout).await.map_err(|error| from.failed("while publishing", error))
    };
    let reading = async {
        read(consumer, wanted, timeout).await.map_err(|error| to.failed("to deliver what the other region got", error))
    };
    let (published, (delivered, lag)) = harness.block_on(async { tokio::try_join!(publishing, reading) })?;
    let settings =
        json!({ "rate": args.rate, "message_bytes": args.message_size, "seconds": seconds_json(args.seconds) });
    let report = json!({
        "scenario": "geo", "settings": settings, "published": published, "delivered": delivered,
        "lag": lag.json(), "machine": machine(),
    });
    emit_report(&format!("{published} published, {delivered} read there: lag {}", lag.line()), &args.common, &report)
}

/// The first eight bytes of each payload hold the send time.
async fn publish(
    producer: &mut ResendingProducer,
    args: &GeoArgs,
    wanted: u64,
    timeout: Duration,
) -> Result<u64, ClientError> {
    let mut ticks = tokio::time::interval(Duration::from_secs(1) / args.rate);
    // Open loop: missed ticks are made up.
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    let mut sent = 0;
    let mut confirmed = 0;
    let mut last_receipt = clock::now();
    while confirmed < wanted {
        tokio::select! {
            done = tokio::time::timeout_at((last_receipt + timeout).into(), producer.receipt()) => {
                confirmed += done.map_err(|_| ClientError::Timeout(timeout.as_secs()))??.messages().count() as u64;
                last_receipt = clock::now();
            }
            _ = ticks.tick(), if sent < wanted => {
                let mut payload = vec![0x67; args.message_size.max(8)];
                let at = clock::wall_us().to_be_bytes();
                payload.iter_mut().zip(at).for_each(|(place, byte)| *place = byte);
                producer.send(Batch::single(payload)).await?;
                sent += 1;
            }
        }
    }
    Ok(confirmed)
}

async fn read(mut consumer: Subscriber, wanted: u64, timeout: Duration) -> Result<(u64, Latencies), ClientError> {
    let mut lag = Latencies::default();
    while lag.count() < wanted {
        let Some(received) = consumer.next(Some(timeout)).await? else {
            return Err(ClientError::Timeout(timeout.as_secs()));
        };
        if let Some(at) = received.message.value.unwrap_or_default().first_chunk::<8>() {
            let late_us = clock::wall_us().saturating_sub(u64::from_be_bytes(*at));
            lag.record(Duration::from_micros(late_us));
        }
    }
    Ok((lag.count(), lag))
}
