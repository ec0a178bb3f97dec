//! `meridian bench isolation`: a quiet tenant's latency beside a noisy one.
//!
//! **What**  Each round has a new server and three legs: the victim alone; beside the aggressor, which has its quota; and the
//! *control*, without quota and shares. An aggressor that does no harm in the control proves nothing, and the table says so.

mod aggressor;
mod chart;
mod victim;

pub(super) use aggressor::Aggressor;

use super::args::IsolationArgs;
use super::own::{OwnRegion, REGION};
use super::process::until_at_rest;
use super::report::{machine, median, tell, to_f64};
use super::rig::Rig;
use super::row::{Figure, Measure, Row};
use super::series;
use super::sides::{Side, Target};
use super::table::{self, Measured};
use crate::exit::Failure;
use crate::{clock, runtime, term};
use clap::ValueEnum;
use serde_json::{Map, Value, json};
use std::time::Duration;
use victim::Felt;

/// The aggressor is at work for so long before the victim is measured, or as long as a shorter leg.
const WARMING: Duration = Duration::from_secs(1);
const CONTROL_MIN: f64 = 3.0;

const fn figures(ratio_max: f64) -> [Figure; 6] {
    [
        Figure::new("receipt p99 alone, µs", "/alone/receipt/p99"),
        Figure::new("receipt p99 ÷ alone", "/ratio_receipt").at_most(ratio_max),
        Figure::new("delivery p99 ÷ alone", "/ratio_delivery").at_most(ratio_max),
        Figure::new("throughput kept", "/throughput_kept").at_least(0.98),
        Figure::new("control: receipt p99 ÷ alone", "/control_ratio_receipt").at_least(CONTROL_MIN),
        Figure::new("control: delivery p99 ÷ alone", "/control_ratio_delivery"),
    ]
}

const FIGURES: &[Figure] = &figures(1.5);
const ON_ONE_CONNECTION: &[Figure] = &figures(2.0);

/// Measures the aggressors, and tells of all in the end.
///
/// # Errors
/// When a server, an aggressor or the report fails.
pub(super) fn run(args: &IsolationArgs) -> Result<(), Failure> {
    if args.common.service.names_a_server() {
        return Err(Failure::usage("isolation changes tenants and settings, and so starts its own servers: name none"));
    }
    let mut rig = Rig::new(&args.common)?;
    let sides = [Side::of_this_program()?];
    let wanted =
        Aggressor::value_variants().iter().filter(|one| args.aggressors.is_empty() || args.aggressors.contains(one));
    let rows: Vec<Row> = wanted.map(|aggressor| row(*aggressor, args.seconds, args.backlog_mib)).collect();
    let mut measured = Vec::new();
    for row in &rows {
        measured.push(series::measure(&mut rig, row, &sides, args.rounds)?);
    }
    let raw: Map<String, Value> = measured.iter().map(|one| (one.row.name.to_owned(), one.json())).collect();
    let caveat = "An aggressor whose control is not met does no harm even without limits here: its row proves nothing.";
    let report = json!({ "scenario": "isolation", "machine": machine(), "rows": raw });
    tell(&format!("{}\n{caveat}", table::render(&measured)), &args.common.out, &report)?;
    let Some(path) = &args.chart else { return Ok(()) };
    let chart = chart::svg(&measured.iter().map(bars).collect::<Vec<_>>());
    std::fs::write(path, chart).map_err(|error| Failure::io(format!("cannot write {}", path.display()), error))?;
    term::say(&format!("chart: {}", path.display()));
    Ok(())
}

fn bars(measured: &Measured<'_>) -> chart::Bars {
    let rounds = || measured.sides.iter().flat_map(|(_, rounds)| rounds);
    let middle = |field: &str| median(&rounds().filter_map(|round| round[field].as_f64()).collect::<Vec<_>>());
    chart::Bars {
        aggressor: measured.row.name,
        limited: middle("ratio_receipt"),
        control: middle("control_ratio_receipt"),
    }
}

fn row(aggressor: Aggressor, lasting: Duration, backlog_mib: u64) -> Row {
    let settings = json!({
        "seconds": lasting.as_secs_f64(), "victim_rate": victim::RATE, "quota": aggressor.quota(), "backlog_mib": backlog_mib,
    });
    let figures = if aggressor == Aggressor::OneConnection { ON_ONE_CONNECTION } else { FIGURES };
    let measure = Measure::OwnNode(Box::new(move |rig, region| round(rig, region, aggressor, lasting, backlog_mib)));
    Row { name: aggressor.name(), settings, figures, measure }
}

fn round(rig: &Rig, region: &OwnRegion, aggressor: Aggressor, lasting: Duration, mib: u64) -> Result<Value, Failure> {
    let target = region.target()?;
    let administer = |method: &str, path: &str, body: &Value| rig.block_on(region.administer(method, path, body));
    let free = json!({ "allowedClusters": [REGION] });
    for tenant in [victim::TENANT, aggressor::TENANT] {
        administer("PUT", &format!("tenants/{tenant}"), &free)?;
        administer("PUT", &format!("namespaces/{tenant}/default"), &json!({}))?;
    }
    rig.block_on(aggressor.prepare(&target, mib))?;
    until_at_rest(&target.pids)?;
    let alone = runtime::block_on(victim::feel(&target, "alone", lasting, None))?;
    let (tenant, mut limited) = (format!("tenants/{}", aggressor::TENANT), aggressor.quota());
    limited["allowedClusters"] = json!([REGION]);
    administer("POST", &tenant, &limited)?;
    let beside = attacked(rig, &target, aggressor, "limited", lasting, mib)?;
    administer("POST", &tenant, &free)?;
    administer("POST", "brokers/configuration/tenantSharedWindowInBytes/0", &Value::Null)?;
    let control = attacked(rig, &target, aggressor, "control", lasting, mib)?;
    Ok(json!({
        "alone": alone.json(), "beside": beside.json(), "control": control.json(),
        "ratio_receipt": beside.receipt.over(&alone.receipt, 0.99),
        "ratio_delivery": beside.delivery.over(&alone.delivery, 0.99),
        "throughput_kept": to_f64(beside.in_time) / to_f64(alone.in_time.max(1)),
        "control_ratio_receipt": control.receipt.over(&alone.receipt, 0.99),
        "control_ratio_delivery": control.delivery.over(&alone.delivery, 0.99),
    }))
}

/// The victim has this thread to itself, so that no receipt waits for an aggressor's turn to end.
fn attacked(
    rig: &Rig,
    target: &Target,
    aggressor: Aggressor,
    leg: &str,
    lasting: Duration,
    mib: u64,
) -> Result<Felt, Failure> {
    let mut attackers = rig.block_on(async { aggressor.attack(target, leg, mib) });
    clock::rest(WARMING.min(lasting));
    let companion = (aggressor == Aggressor::OneConnection).then(|| aggressor::topic(leg));
    let felt = runtime::block_on(victim::feel(target, leg, lasting, companion.as_deref()))?;
    if let Some(ended) = attackers.try_join_next() {
        ended.map_err(|error| Failure::io("an aggressor failed", error))??;
        return Err(Failure::refused(format!("the aggressor {} ended before the victim", aggressor.name())));
    }
    rig.block_on(attackers.shutdown());
    Ok(felt)
}
