//! `topics` benchmark: topic creation rate, using producers on topics that do not exist yet.

use super::args::TopicsArgs;
use super::harness::Harness;
use super::probe::{PROBE_TIME, SYNC_BYTES, disk_probe};
use super::process::measure_usage;
use super::report::{Latencies, emit_report, machine, to_f64};
use super::sides::Target;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Client, Connection, Producer, Receipt};
use futures_util::{StreamExt, stream};
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use wire::payload::build_body;
use wire::pulsar::{CommandProducer, CommandSend, MessageMetadata, ServerError};

/// Maximum lookup rounds; each extra round is caused by a bundle move.
const ROUNDS_MAX: u32 = 100;
const MESSAGE_BYTES: usize = 100;

/// What to create.
#[derive(Clone, Copy, Debug)]
struct Plan<'a> {
    /// Topics are named `{prefix}-{n}`.
    prefix: &'a str,
    count: u64,
    /// Maximum concurrent requests.
    in_flight: usize,
    /// A durable subscription for each.
    subscription: Option<&'a str>,
}

/// The result of one run.
#[derive(Debug)]
struct Created {
    nodes: usize,
    took: Duration,
    latencies: Latencies,
}

/// The results of producer requests.
#[derive(Default)]
struct Responses {
    latencies: Latencies,
    /// The topics that their node no longer owns.
    moved: Vec<String>,
    /// Dropping a producer sends a request, so they are kept until the time is taken.
    open: Vec<Producer>,
}

/// What happens to the producer that created a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Producers {
    KeepOpen,
    /// It publishes one message, and closes.
    PublishOnce,
}

/// `meridian bench topics`. Each run is compared with small raw fsyncs on the same disk, just before and after it.
pub(super) fn run(args: &TopicsArgs) -> Result<(), Failure> {
    let mut harness = Harness::new(&args.common)?;
    let target = Target::from_args(&args.common)?;
    harness.block_on(target.reach())?;
    let mut lines = Vec::new();
    let mut runs = Vec::new();
    for in_flight in [1, args.in_flight] {
        let prefix = harness.fresh_topic();
        let count = args.count;
        let subscription = args.subscription.as_deref();
        let plan = Plan { prefix: &prefix, count, in_flight, subscription };
        let before = raw_syncs(&mut harness)?;
        let (leg, used) = measure_usage(&target.pids, || {
            harness
                .block_on(create(&target.client(), &plan))
                .map_err(|error| target.failed("while topics were created", error))
        })?;
        let syncs = f64::midpoint(before, raw_syncs(&mut harness)?);
        let seconds = leg.took.as_secs_f64();
        let per_sync = to_f64(count) / seconds / syncs;
        lines.push(format!(
            "{count} topics on {} nodes with {in_flight} in flight: {seconds:.2} s  {per_sync:.1} of {syncs:.0} raw syncs/s  {}",
            leg.nodes,
            leg.latencies.line()
        ));
        runs.push(json!({
            "in_flight": in_flight, "count": count, "nodes": leg.nodes, "seconds": seconds, "raw_syncs_per_s": syncs,
            "creates_per_raw_sync": per_sync, "latency": leg.latencies.json(),
            "server": used.map(|used| used.json(0, count)), "machine": machine(),
        }));
    }
    emit_report(&lines.join("\n"), &args.common, &json!({ "scenario": "topics", "legs": runs }))
}

/// Publishes one message to each of these topics of a single-node region, and leaves them without clients. A new topic gets the
/// subscription. Returns the times from the request for a producer to its receipt.
pub(super) async fn publish_once(
    target: &Target,
    topics: Vec<String>,
    in_flight: usize,
    subscription: &str,
) -> Result<Latencies, Failure> {
    let failed = |error| target.failed("while topics were created", error);
    let connection = target.client().connect().await.map_err(failed)?;
    let created = create_at(connection, topics, in_flight, Some(subscription.to_owned()), Producers::PublishOnce).await;
    let Responses { latencies, moved, .. } = created.map_err(failed)?;
    match moved.first() {
        None => Ok(latencies),
        Some(topic) => {
            Err(failed(ClientError::Refused(ServerError::ServiceNotReady, format!("{topic} is not served"))))
        }
    }
}

/// Sequential small fsynced writes per second.
fn raw_syncs(harness: &mut Harness) -> Result<f64, Failure> {
    let probe = harness.probe(|file| disk_probe(file, SYNC_BYTES, PROBE_TIME))?;
    Ok(probe.mb_per_s * 1e6 / to_f64(SYNC_BYTES as u64))
}

/// Creates topics, with one connection per owning node. The initial lookups are not timed; repeated lookups of topics that move
/// meanwhile are.
///
/// # Errors
/// If a topic is rejected or keeps moving.
async fn create(client: &Client, plan: &Plan<'_>) -> Result<Created, ClientError> {
    let topics = (0..plan.count).map(|number| format!("{}-{number}", plan.prefix)).collect();
    let mut owners = find(client, topics).await?;
    let nodes = owners.len();
    let mut all = Responses::default();
    let start = clock::now();
    for _ in 0..ROUNDS_MAX {
        create_round(owners, plan, &mut all).await?;
        if all.moved.is_empty() {
            return Ok(Created { nodes, took: start.elapsed(), latencies: all.latencies });
        }
        owners = find(client, std::mem::take(&mut all.moved)).await?;
    }
    Err(ClientError::Refused(
        ServerError::ServiceNotReady,
        format!("topics moved while they were created, {ROUNDS_MAX} times"),
    ))
}

/// The connection to a node, with the topics that it owns.
type Owner = (Arc<Connection>, Vec<String>);

async fn find(client: &Client, topics: Vec<String>) -> Result<Vec<Owner>, ClientError> {
    let mut owners = BTreeMap::new();
    for topic in topics {
        let connection = client.owner(&topic).await?;
        owners.entry(connection.url().authority()).or_insert_with(|| (connection, Vec::new())).1.push(topic);
    }
    Ok(owners.into_values().collect())
}

/// Creates topics on their owners.
async fn create_round(owners: Vec<Owner>, plan: &Plan<'_>, all: &mut Responses) -> Result<(), ClientError> {
    let in_flight = plan.in_flight / owners.len().max(1);
    let mut tasks = JoinSet::new();
    for (connection, topics) in owners {
        tasks.spawn(create_at(
            connection,
            topics,
            in_flight.max(1),
            plan.subscription.map(str::to_owned),
            Producers::KeepOpen,
        ));
        if in_flight == 0 {
            gather(&mut tasks, all).await?; // Less than one request per node: one node at a time.
        }
    }
    gather(&mut tasks, all).await
}

async fn gather(tasks: &mut JoinSet<Result<Responses, ClientError>>, all: &mut Responses) -> Result<(), ClientError> {
    while let Some(created) = tasks.join_next().await {
        let Responses { latencies, moved, open } = created.map_err(std::io::Error::from)??;
        all.latencies.add(&latencies);
        all.moved.extend(moved);
        all.open.extend(open);
    }
    Ok(())
}

/// Creates topics on one server.
async fn create_at(
    connection: Arc<Connection>,
    topics: Vec<String>,
    in_flight: usize,
    subscription: Option<String>,
    producers: Producers,
) -> Result<Responses, ClientError> {
    let create = |topic: String| async {
        let initial_subscription_name = subscription.clone();
        let command = CommandProducer { topic: topic.clone(), initial_subscription_name, ..Default::default() };
        let sent = clock::now();
        let producer = match Producer::create(&connection, command).await {
            Ok(producer) if producers == Producers::PublishOnce => publish_one(producer).await,
            created => created,
        };
        (topic, producer, sent.elapsed())
    };
    let mut responses = stream::iter(topics).map(create).buffer_unordered(in_flight);
    let mut latencies = Latencies::default();
    let mut moved = Vec::new();
    let mut open = Vec::new();
    while let Some((topic, created, took)) = responses.next().await {
        match created {
            Ok(producer) => {
                latencies.record(took);
                open.extend((producers == Producers::KeepOpen).then_some(producer));
            }
            Err(error) if error.is(ServerError::ServiceNotReady) => moved.push(topic),
            Err(error) => return Err(error),
        }
    }
    Ok(Responses { latencies, moved, open })
}

async fn publish_one(producer: Producer) -> Result<Producer, ClientError> {
    let producer_name = producer.name().to_owned();
    let metadata = MessageMetadata { producer_name, publish_time: clock::wall_ms(), ..MessageMetadata::default() };
    let receipt = producer.send_body(CommandSend::default(), build_body(&metadata, &[0; MESSAGE_BYTES]));
    Receipt::all(vec![receipt]).await?;
    Ok(producer)
}
