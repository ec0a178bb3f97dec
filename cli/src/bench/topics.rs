//! How fast topics come into being: producers on topics that do not exist yet.

use super::args::TopicsArgs;
use super::probe::{PROBE_TIME, SYNC_BYTES, disk_probe};
use super::process::during;
use super::report::{Latencies, machine, tell, to_f64};
use super::rig::Rig;
use super::sides::Target;
use crate::access::{Caller, ServiceUrl};
use crate::client::{ClientError, Connection, Incoming, producer_command, refusal};
use crate::clock;
use crate::exit::Failure;
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::task::JoinSet;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandCloseProducer, ServerError};

/// How often topics are looked up again because they moved; each round follows from a move of a bundle.
const ROUNDS_MAX: u32 = 100;

/// What to create.
#[derive(Clone, Copy, Debug)]
struct Plan<'a> {
    caller: &'a Caller,
    /// Topics are named `{prefix}-{n}`.
    prefix: &'a str,
    count: u64,
    /// At most so many are unanswered.
    in_flight: usize,
    /// A durable subscription for each.
    subscription: Option<&'a str>,
}

/// What one leg took.
#[derive(Debug)]
struct Created {
    nodes: usize,
    took: Duration,
    latencies: Latencies,
}

/// What becomes of the producer that has made a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Producers {
    Stay,
    Leave,
}

/// `meridian bench topics`. Each leg stands beside raw syncs of small writes on the same disk right before and after it.
pub(super) fn run(args: &TopicsArgs) -> Result<(), Failure> {
    let (mut rig, target) = (Rig::new(&args.common)?, Target::named_by(&args.common)?);
    rig.block_on(target.reach())?;
    let (mut lines, mut legs) = (Vec::new(), Vec::new());
    for in_flight in [1, args.in_flight] {
        let (prefix, count, subscription) = (rig.fresh_topic(), args.count, args.subscription.as_deref());
        let plan = Plan { caller: &target.caller, prefix: &prefix, count, in_flight, subscription };
        let before = raw_syncs(&mut rig)?;
        let (leg, used) = during(&target.pids, || {
            rig.block_on(create(&target.url, &plan)).map_err(|error| target.failed("while topics were created", error))
        })?;
        let syncs = f64::midpoint(before, raw_syncs(&mut rig)?);
        let seconds = leg.took.as_secs_f64();
        let per_sync = to_f64(count) / seconds / syncs;
        lines.push(format!(
            "{count} topics on {} nodes with {in_flight} in flight: {seconds:.2} s  {per_sync:.1} of {syncs:.0} raw syncs/s  {}",
            leg.nodes,
            leg.latencies.line()
        ));
        legs.push(json!({
            "in_flight": in_flight, "count": count, "nodes": leg.nodes, "seconds": seconds, "raw_syncs_per_s": syncs,
            "creates_per_raw_sync": per_sync, "latency": leg.latencies.json(),
            "server": used.map(|used| used.json(0, count)), "machine": machine(),
        }));
    }
    tell(&lines.join("\n"), &args.common.out, &json!({ "scenario": "topics", "legs": legs }))
}

/// Creates topics with a subscription each on a server that is alone in its region, and leaves them without clients.
pub(super) async fn leave_subscribed(
    target: &Target,
    topics: Vec<String>,
    in_flight: usize,
    subscription: &str,
) -> Result<Latencies, Failure> {
    let failed = |error| target.failed("while topics were created", error);
    let connection = Connection::open(&target.url, &target.caller).await.map_err(failed)?;
    let made = create_at(connection, topics, in_flight, Some(subscription.to_owned()), Producers::Leave).await;
    let (latencies, unserved) = made.map_err(failed)?;
    match unserved.first() {
        None => Ok(latencies),
        Some(topic) => Err(failed(refusal(ServerError::ServiceNotReady.into(), format!("{topic} is not served")))),
    }
}

/// Small writes that the disk makes durable per second, one after the other.
fn raw_syncs(rig: &mut Rig) -> Result<f64, Failure> {
    let probe = rig.probe(|file| disk_probe(file, SYNC_BYTES, PROBE_TIME))?;
    Ok(probe.mb_per_s * 1e6 / to_f64(SYNC_BYTES as u64))
}

/// Creates topics, on one connection to each node that serves some of them. Who serves which is asked before the time counts;
/// of topics that move meanwhile it is asked again, while it does.
///
/// # Errors
/// When one is refused, or moves again and again.
async fn create(url: &ServiceUrl, plan: &Plan<'_>) -> Result<Created, ClientError> {
    let mut asker = Connection::open(url, plan.caller).await?;
    let topics = (0..plan.count).map(|number| format!("{}-{number}", plan.prefix)).collect();
    let mut places = find(&mut asker, plan, topics).await?;
    let nodes = places.len();
    let mut latencies = Latencies::new();
    let start = clock::now();
    for _ in 0..ROUNDS_MAX {
        let moved = create_round(places, plan, &mut latencies).await?;
        if moved.is_empty() {
            return Ok(Created { nodes, took: start.elapsed(), latencies });
        }
        places = find(&mut asker, plan, moved).await?;
    }
    Err(refusal(
        ServerError::ServiceNotReady.into(),
        format!("topics moved while they were created, {ROUNDS_MAX} times"),
    ))
}

/// A connection to each node that serves some of the topics, with those.
async fn find(
    asker: &mut Connection,
    plan: &Plan<'_>,
    topics: Vec<String>,
) -> Result<Vec<(Connection, Vec<String>)>, ClientError> {
    let mut places: BTreeMap<String, (ServiceUrl, Vec<String>)> = BTreeMap::new();
    for topic in topics {
        let server = asker.server_of(&topic).await?;
        places.entry(server.authority()).or_insert_with(|| (server, Vec::new())).1.push(topic);
    }
    let mut connections = Vec::new();
    for (server, topics) in places.into_values() {
        connections.push((Connection::open(&server, plan.caller).await?, topics));
    }
    Ok(connections)
}

/// Creates topics where they were found; those that were not there any more come back.
async fn create_round(
    places: Vec<(Connection, Vec<String>)>,
    plan: &Plan<'_>,
    latencies: &mut Latencies,
) -> Result<Vec<String>, ClientError> {
    let in_flight = plan.in_flight / places.len().max(1);
    let mut moved = Vec::new();
    let mut under_way = JoinSet::new();
    for (connection, topics) in places {
        under_way.spawn(create_at(
            connection,
            topics,
            in_flight.max(1),
            plan.subscription.map(str::to_owned),
            Producers::Stay,
        ));
        if in_flight == 0 {
            gather(&mut under_way, latencies, &mut moved).await?; // Fewer than one for each node: one node after the other.
        }
    }
    gather(&mut under_way, latencies, &mut moved).await?;
    Ok(moved)
}

async fn gather(
    under_way: &mut JoinSet<Result<(Latencies, Vec<String>), ClientError>>,
    latencies: &mut Latencies,
    moved: &mut Vec<String>,
) -> Result<(), ClientError> {
    while let Some(made) = under_way.join_next().await {
        let (made, gone) = made.map_err(std::io::Error::from)??;
        latencies.add(&made);
        moved.extend(gone);
    }
    Ok(())
}

/// Creates topics that one server serves; those that it serves no longer come back.
async fn create_at(
    mut connection: Connection,
    topics: Vec<String>,
    in_flight: usize,
    subscription: Option<String>,
    producers: Producers,
) -> Result<(Latencies, Vec<String>), ClientError> {
    let count = topics.len() as u64;
    let mut numbered = (0..).zip(topics);
    let (mut asked, mut moved) = (BTreeMap::new(), Vec::new());
    let mut latencies = Latencies::new();
    let mut heard = clock::now();
    while latencies.count() + (moved.len() as u64) < count {
        while asked.len() < in_flight
            && let Some((number, topic)) = numbered.next()
        {
            let request_id = connection.next_request();
            let mut command = producer_command(number, request_id, &topic, None);
            if let (Some(Command::Producer(producer)), Some(name)) = (&mut command.command, &subscription) {
                producer.initial_subscription_name = Some(name.clone());
            }
            asked.insert(request_id, (clock::now(), number, topic));
            connection.send(&command).await?;
        }
        match connection.next_owed(heard).await? {
            Incoming::Other(Command::ProducerSuccess(made)) => {
                if let Some((sent, producer_id, _)) = asked.remove(&made.request_id) {
                    heard = clock::now();
                    latencies.record(heard.duration_since(sent));
                    if producers == Producers::Leave {
                        let request_id = connection.next_request();
                        let close = CommandCloseProducer { producer_id, request_id, ..CommandCloseProducer::default() };
                        connection.send(&close.into()).await?;
                    }
                }
            }
            Incoming::Other(Command::Error(error)) if error.error == i32::from(ServerError::ServiceNotReady) => {
                moved.extend(asked.remove(&error.request_id).map(|(_, _, topic)| topic));
            }
            Incoming::Other(Command::Error(error)) => return Err(refusal(error.error, error.message)),
            _ => (),
        }
    }
    Ok((latencies, moved))
}
