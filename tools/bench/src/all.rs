//! `meridian bench all`: every benchmark at the load its goal is defined for, with one table and one raw data file.

use super::args::{AllArgs, ConsumerLoad, RowName};
use super::harness::Harness;
use super::publish::Load;
use super::report::{emit_report, machine};
use super::row::Row;
use super::sides::Side;
use super::table::Measured;
use super::{catch_up, fan_out, latency, many_topics, series, sides, table, three_nodes, throughput};
use clap::ValueEnum;
use client::exit::Failure;
use serde_json::{Map, json};

/// A timed run ends early once all replicas together reach this size.
const STORED_BYTES_MAX: u64 = 6 << 30;
const SUBSCRIPTIONS: u32 = 10;
/// Message rate of the latency benchmark, per second.
const LATENCY_RATE: f64 = 500.0;

/// Runs the selected benchmarks and reports them.
///
/// # Errors
/// If a server, the disk or the report fails. A missed goal is not an error.
pub(super) fn run(args: &AllArgs) -> Result<(), Failure> {
    let chosen = RowName::value_variants().iter().filter(|name| args.rows.is_empty() || args.rows.contains(name));
    let rows = chosen.map(|name| row(*name, args)).collect::<Result<Vec<_>, _>>()?;
    let mut harness = Harness::new(&args.servers.common)?;
    let sides = sides::with_peers(first_sides(args)?, &args.servers, &harness)?;
    for row in rows.iter().filter(|_| !args.rows.is_empty()) {
        let obstacles: Option<Vec<_>> = sides.iter().map(|side| series::skip_reason(row, side)).collect();
        if let Some([reason, ..]) = obstacles.as_deref() {
            return Err(Failure::usage(format!(
                "--rows {}: {reason}; leave --service-url and --context out",
                row.name
            )));
        }
    }
    let measured = rows.iter().map(|row| series::measure(&mut harness, row, &sides, args.rounds));
    let measured = measured.collect::<Result<Vec<Measured<'_>>, _>>()?;
    let rows: Map<_, _> = measured.iter().map(|measured| (measured.row.name.to_owned(), measured.json())).collect();
    let names: Vec<_> = sides.iter().map(|side| &side.name).collect();
    let raw = json!({ "scenario": "all", "sides": names, "machine": machine(), "rows": rows });
    emit_report(&table::render(&measured), &args.servers.common, &raw)
}

fn row(name: RowName, args: &AllArgs) -> Result<Row, Failure> {
    Ok(match name {
        RowName::CatchUp => catch_up::row(ConsumerLoad::DEFAULT, args.backlog_mib, args.seconds * 2 / 3)?,
        RowName::CatchUpInterleaved => catch_up::interleaved(args.backlog_mib, args.seconds * 2 / 3)?,
        RowName::FanOut => fan_out::row(ConsumerLoad::DEFAULT, args.volume_mib, SUBSCRIPTIONS)?,
        RowName::Unbatched => throughput::unbatched(Load::unbatched(args.seconds).up_to(STORED_BYTES_MAX)),
        RowName::Publish => throughput::batched(Load::batched(args.seconds).up_to(STORED_BYTES_MAX)),
        RowName::Latency => latency::row(Load::paced(LATENCY_RATE, args.seconds)),
        RowName::ThreeNodes => three_nodes::row(Load::batched(args.seconds).up_to(STORED_BYTES_MAX / 3)),
        RowName::ManyTopics => many_topics::row(args.topics),
    })
}

/// Only flags select a running server, so that gigabytes never go to a region just because it is the current context.
fn first_sides(args: &AllArgs) -> Result<Vec<Side>, Failure> {
    let servers = &args.servers;
    let mut sides = Vec::new();
    if servers.common.service.names_a_server() {
        sides.push(Side::from_args(servers)?);
    } else if !servers.common.server_pid.is_empty() || servers.server_data.is_some() {
        return Err(Failure::usage("--server-pid and --server-data describe a running server: add --service-url"));
    }
    for program in &args.program {
        sides.push(Side::of_binary(program)?);
    }
    if sides.is_empty() {
        sides.push(Side::of_this_binary()?);
    }
    Ok(sides)
}
