//! `meridian bench`: benchmarks for any Pulsar-protocol server, each compared with a baseline from the same minute.
//!
//! A *row* is one workload with its *baseline*, the same work done raw. A *side* is a server under test. A *round* measures
//! baseline and workload once for one side. `series` alternates the sides and reports only after all rounds.
//!
//! **Tests**  `cli/tests/bench.rs`.

mod all;
mod args;
mod bare_replicas;
mod catch_up;
mod child;
mod connections;
mod cost;
mod drain;
mod fan_out;
mod geo;
mod harness;
mod isolation;
mod latency;
mod local_region;
mod many_topics;
mod probe;
mod process;
mod publish;
mod raw_read;
mod report;
mod row;
mod series;
mod sides;
mod table;
mod three_nodes;
mod throughput;
mod topics;

pub use args::BenchArgs;

use args::Scenario;
use client::exit::Failure;
use publish::Load;
use term::progress::Progress;

/// Runs one scenario.
pub fn run(args: BenchArgs) -> Result<(), Failure> {
    // The other scenarios run in rounds, for which `series` shows a bar.
    let is_single_run =
        matches!(args.scenario, Scenario::Topics(_) | Scenario::Connections(_) | Scenario::Geo(_) | Scenario::Probe(_));
    let _progress = is_single_run.then(|| Progress::spinner("bench"));
    match args.scenario {
        Scenario::All(args) => all::run(&args),
        Scenario::Publish(args) => {
            let args::PublishArgs { connections, message_size: message_bytes, batch, window, rate, .. } = args;
            let load = Load { connections, message_bytes, batch, window, rate, ..Load::batched(args.seconds) };
            series::run_one(&throughput::batched(load.checked()?), &args.servers, args.rounds)
        }
        Scenario::Unbatched(args) => {
            series::run_one(&throughput::unbatched(Load::unbatched(args.seconds)), &args.servers, args.rounds)
        }
        Scenario::Latency(args) => {
            let args::LatencyArgs { connections, message_size: message_bytes, batch, .. } = args;
            let load = Load { connections, message_bytes, batch, ..Load::paced(args.rate, args.seconds) };
            series::run_one(&latency::row(load.checked()?), &args.servers, args.rounds)
        }
        Scenario::CatchUp(args) => {
            series::run_one(&catch_up::row(args.reading, args.backlog_mib, args.seconds)?, &args.servers, args.rounds)
        }
        Scenario::FanOut(args) => series::run_one(
            &fan_out::row(args.reading, args.volume_mib, args.subscriptions)?,
            &args.servers,
            args.rounds,
        ),
        Scenario::Isolation(args) => isolation::run(&args),
        Scenario::Topics(args) => topics::run(&args),
        Scenario::Connections(args) => connections::run(&args),
        Scenario::Geo(args) => geo::run(&args),
        Scenario::Probe(args) => probe::run(&args),
        Scenario::Cost(args) => cost::run(&args),
        Scenario::BareNode { folder: dir, others } => {
            bare_replicas::node(&dir, &others).map_err(|error| Failure::io("a bare node failed", error))
        }
    }
}
