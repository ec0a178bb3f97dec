//! Round scheduling for one benchmark: sides alternate, in reverse order every other round, to cancel out drift.

use super::args::Compared;
use super::harness::Harness;
use super::local_region::LocalRegion;
use super::report::{emit_report, machine};
use super::row::{Measure, Row};
use super::sides::{Servers, Side};
use super::table::Measured;
use super::{sides, table};
use client::exit::Failure;
use serde_json::Value;
use term::progress::Progress;

/// Runs one benchmark on already running servers and reports it.
///
/// # Errors
/// If a server, the disk or the report fails.
pub(super) fn run_one(row: &Row, servers: &Compared, rounds: u32) -> Result<(), Failure> {
    let mut harness = Harness::new(&servers.common)?;
    let sides = sides::with_peers(vec![Side::from_args(servers)?], servers, &harness)?;
    let measured = measure(&mut harness, row, &sides, rounds)?;
    let raw = measured.json();
    emit_report(&table::render(&[measured]), &servers.common, &raw)
}

/// Why a side cannot be measured in a row, if so.
pub(super) fn skip_reason(row: &Row, side: &Side) -> Option<&'static str> {
    let Servers::Running(target) = &side.servers else { return None };
    match row.measure {
        Measure::AnyServer(_) | Measure::Cold(_) => None,
        Measure::ThreeNodes(_) => (target.url.each().count() < 3).then_some("it needs a URL that names three servers"),
        Measure::OwnNode(_) => Some("it kills its server, and so needs one that is started for it"),
    }
}

/// Runs all rounds and prints progress, but no results, to standard error.
///
/// # Errors
/// The error of the first round that fails.
pub(super) fn measure<'a>(
    harness: &mut Harness,
    row: &'a Row,
    sides: &'a [Side],
    rounds: u32,
) -> Result<Measured<'a>, Failure> {
    let mut measured = Measured { row, sides: sides.iter().map(|side| (side.name.as_str(), Vec::new())).collect() };
    let mut order = Vec::new();
    let progress = Progress::bar(row.name);
    for (side, (_, done)) in sides.iter().zip(&mut measured.sides) {
        if let Some(reason) = skip_reason(row, side) {
            term::error_line(&format!("{}, {}: left out: {reason}", row.name, side.name));
            continue;
        }
        // Warm up, so that a JIT-compiled server is not measured cold.
        if sides.len() > 1 && matches!(side.servers, Servers::Running(_)) {
            logged_round(harness, row, side, "warming up")?;
        }
        order.push((side, done));
    }
    let mut finished = 0;
    let total = u64::from(rounds) * order.len() as u64;
    for round in 1..=rounds {
        for (side, done) in &mut order {
            progress.update(finished, total);
            finished += 1;
            done.push(logged_round(harness, row, side, &format!("round {round} of {rounds}"))?);
        }
        order.reverse();
    }
    Ok(measured)
}

fn logged_round(harness: &mut Harness, row: &Row, side: &Side, step: &str) -> Result<Value, Failure> {
    let label = format!("{}, {}: {step}", row.name, side.name);
    term::error_line(&label);
    let mut raw = round(harness, row, side)
        .map_err(|failure| failure.hint(&format!("The run ends without results ({label}).")))?;
    raw["machine"] = machine();
    Ok(raw)
}

fn round(harness: &mut Harness, row: &Row, side: &Side) -> Result<Value, Failure> {
    match (&side.servers, &row.measure) {
        (Servers::Running(target), Measure::AnyServer(round) | Measure::ThreeNodes(round)) => {
            let raw = round(harness, target)?;
            harness.block_on(target.check_alive()).map(|()| raw)
        }
        (Servers::Running(target), Measure::Cold(round)) => {
            let raw = round(harness, target, None)?;
            harness.block_on(target.check_alive()).map(|()| raw)
        }
        (Servers::Running(_), Measure::OwnNode(_)) => unreachable!("skipped sides are not scheduled"),
        (Servers::Own(binary), measure) => {
            let nodes = if matches!(measure, Measure::ThreeNodes(_)) { 3 } else { 1 };
            let mut region = LocalRegion::start(harness, binary, nodes)?;
            let raw = match measure {
                Measure::AnyServer(round) | Measure::ThreeNodes(round) => round(harness, &region.target()?),
                Measure::Cold(round) => round(harness, &region.target()?, Some(&mut region)),
                Measure::OwnNode(round) => round(harness, &mut region),
            };
            raw.map_err(|failure| failure.hint(&region.last_log_lines()))
        }
    }
}
