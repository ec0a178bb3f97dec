//! `connections` benchmark: connection setup latency and the cost of idle connections.
//!
//! Connections are opened at a fixed rate (open loop) and stay open until all are established. Latency runs from the scheduled
//! time to the CONNECT response, and so covers TCP, TLS and authentication.

use super::args::ConnectionsArgs;
use super::harness::Harness;
use super::process::measure_usage;
use super::report::{Latencies, emit_report, machine, mib, seconds_json, to_f64};
use super::sides::Target;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::Connection;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// Opens all connections and reports the result.
///
/// # Errors
/// If a connection is rejected or the report cannot be written.
pub(super) fn run(args: &ConnectionsArgs) -> Result<(), Failure> {
    let common = &args.common;
    let harness = Harness::new(common)?;
    let target = Target::from_args(common)?;
    harness.block_on(target.reach())?;
    let ((latencies, mut held, took), used) = measure_usage(&target.pids, || {
        let start = clock::now();
        let (latencies, held) =
            harness.block_on(open(&target, args)).map_err(|error| target.failed("while connecting", error))?;
        let took = start.elapsed();
        clock::sleep(args.hold);
        Ok((latencies, held, took))
    })?;
    let count = held.len();
    // Close them first, in case the server is at its connection limit.
    held.clear();
    harness.block_on(target.check_alive())?;
    let memory = used.map_or_else(String::new, |used| format!("  server {:.0} MiB", mib(used.rss_bytes)));
    let rate = to_f64(args.count) / took.as_secs_f64();
    let line = format!("{count} connections, {rate:.0} per second: {}{memory}", latencies.line());
    let settings = json!({ "count": args.count, "rate": args.rate, "hold_s": seconds_json(args.hold) });
    let report = json!({
        "scenario": "connections", "settings": settings, "seconds": took.as_secs_f64(), "latency": latencies.json(),
        "server": used.map(|used| json!({ "cpu_s": used.cpu_s, "rss_bytes": used.rss_bytes })), "machine": machine(),
    });
    emit_report(&line, common, &report)
}

async fn open(target: &Target, args: &ConnectionsArgs) -> Result<(Latencies, Vec<Arc<Connection>>), ClientError> {
    let mut in_flight = JoinSet::new();
    let mut latencies = Latencies::default();
    let mut held = Vec::new();
    let start = clock::now();
    for number in 0..args.count {
        let intended = start + Duration::from_secs_f64(to_f64(number) / args.rate);
        tokio::time::sleep_until(intended.into()).await;
        let client = target.client();
        in_flight.spawn(async move {
            let connection = client.connect().await?;
            Ok::<_, ClientError>((connection, intended.elapsed()))
        });
        while let Some(opened) = in_flight.try_join_next() {
            keep(opened, &mut latencies, &mut held)?;
        }
    }
    while let Some(opened) = in_flight.join_next().await {
        keep(opened, &mut latencies, &mut held)?;
    }
    Ok((latencies, held))
}

type Opened = Result<Result<(Arc<Connection>, Duration), ClientError>, tokio::task::JoinError>;

fn keep(opened: Opened, latencies: &mut Latencies, held: &mut Vec<Arc<Connection>>) -> Result<(), ClientError> {
    let (connection, took) = opened.map_err(std::io::Error::from)??;
    latencies.record(took);
    held.push(connection);
    Ok(())
}
