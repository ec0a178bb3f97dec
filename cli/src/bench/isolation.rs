//! `meridian bench isolation`: a quiet tenant's latency beside a noisy one.
//!
//! **What**  Each round has a new server and four legs: the victim alone; alone again, which shows the noise; beside the aggressor, which
//! has its quota; and the *control*, without quota and shares. An aggressor that does no harm in the control proves nothing, and the table says so.

mod aggressor;
mod chart;
mod stage;
mod victim;

pub(super) use aggressor::Aggressor;

use super::args::IsolationArgs;
use super::own::OwnRegion;
use super::process::until_at_rest;
use super::report::{machine, median, tell, to_f64};
use super::rig::Rig;
use super::row::{Figure, Measure, Row};
use super::series;
use super::sides::{Servers, Side, Target};
use super::table::{self, Measured};
use crate::exit::Failure;
use crate::http::HttpClient;
use crate::{clock, runtime, term};
use clap::ValueEnum;
use serde_json::{Map, Value, json};
use stage::{Limits, Stage};
use std::time::Duration;
use victim::Felt;

/// The aggressor is at work for so long before the victim is measured, or as long as a shorter leg.
const WARMING: Duration = Duration::from_secs(1);
const CONTROL_MIN: f64 = 3.0;
/// The aggressor's clients stand for other machines: their threads give way to the victim's and the server's.
const NICENESS: i32 = 19;

const fn figures(ratio_max: f64) -> [Figure; 7] {
    [
        Figure::new("receipt p99 alone, µs", "/alone/receipt/p99"),
        Figure::new("alone again ÷ alone", "/noise_receipt"),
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
    let (side, rows) = match (args.common.service.names_a_server(), &args.admin_url) {
        (false, None) => {
            let all = Aggressor::value_variants().iter();
            let wanted = all.filter(|one| args.aggressors.is_empty() || args.aggressors.contains(one));
            (Side::of_this_program()?, wanted.map(|aggressor| own_row(*aggressor, args)).collect())
        }
        (true, Some(url)) if args.aggressors == [Aggressor::PublishFlood] => {
            let servers = Servers::Running(Target::named_by(&args.common)?);
            (Side { name: "server".to_owned(), servers }, vec![flood_row(url.clone(), args)])
        }
        _ => {
            return Err(Failure::usage(
                "isolation changes tenants and settings, and so starts its own servers: name none, or give --service-url, \
                 --admin-url and --aggressors publish-flood",
            ));
        }
    };
    let (mut rig, sides) = (Rig::new(&args.common)?, [side]);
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

/// What all legs of a row have in common.
#[derive(Clone, Copy)]
struct Legs {
    aggressor: Aggressor,
    lasting: Duration,
    backlog_mib: u64,
}

fn own_row(aggressor: Aggressor, args: &IsolationArgs) -> Row {
    let legs = Legs { aggressor, lasting: args.seconds, backlog_mib: args.backlog_mib };
    let round = move |rig: &Rig, region: &mut OwnRegion| {
        let mut stage = rig.block_on(Stage::set(region.target()?, region.admin()?, Limits::OfTenant))?;
        let far = (aggressor == Aggressor::ReplicationBacklog).then(|| region.start_far(rig)).transpose()?;
        if let Some(far) = &far {
            rig.block_on(stage.join(far))?;
        }
        legs.round(rig, &stage)
    };
    legs.row(aggressor.quota(), Measure::OwnNode(Box::new(round)))
}

fn flood_row(admin_url: String, args: &IsolationArgs) -> Row {
    let legs = Legs { aggressor: Aggressor::PublishFlood, lasting: args.seconds, backlog_mib: args.backlog_mib };
    let round = move |rig: &mut Rig, target: &Target| {
        let admin = HttpClient::in_clear(&admin_url)?;
        legs.round(rig, &rig.block_on(Stage::set(target.clone(), admin, Limits::OfTopics))?)
    };
    legs.row(legs.aggressor.rate_of_each_topic(), Measure::AnyServer(Box::new(round)))
}

impl Legs {
    fn row(self, quota: Value, measure: Measure) -> Row {
        let settings = json!({
            "seconds": self.lasting.as_secs_f64(), "victim_rate": victim::RATE, "quota": quota, "backlog_mib": self.backlog_mib,
        });
        let figures = if self.aggressor == Aggressor::OneConnection { ON_ONE_CONNECTION } else { FIGURES };
        Row { name: self.aggressor.name(), settings, figures, measure }
    }

    fn round(self, rig: &Rig, stage: &Stage) -> Result<Value, Failure> {
        rig.block_on(self.aggressor.prepare(&stage.target, self.backlog_mib))?;
        until_at_rest(&stage.target.pids)?;
        let alone = self.feel(stage, &leg("alone"), None)?;
        let again = self.feel(stage, &leg("again"), None)?;
        rig.block_on(stage.limit(self.aggressor))?;
        let beside = self.attacked(stage, &leg("limited"))?;
        rig.block_on(stage.lift_limits())?;
        let control = self.attacked(stage, &leg("control"))?;
        Ok(json!({
            "alone": alone.json(), "again": again.json(), "beside": beside.json(), "control": control.json(),
            "noise_receipt": again.receipt.over(&alone.receipt, 0.99),
            "ratio_receipt": beside.receipt.over(&alone.receipt, 0.99),
            "ratio_delivery": beside.delivery.over(&alone.delivery, 0.99),
            "throughput_kept": to_f64(beside.in_time) / to_f64(alone.in_time.max(1)),
            "control_ratio_receipt": control.receipt.over(&alone.receipt, 0.99),
            "control_ratio_delivery": control.delivery.over(&alone.delivery, 0.99),
            "backlog_left": rig.block_on(stage.backlog_left())?,
        }))
    }

    /// The victim has this thread to itself, so that no receipt waits for an aggressor's turn to end.
    fn feel(self, stage: &Stage, leg: &str, companion: Option<&str>) -> Result<Felt, Failure> {
        runtime::block_on(victim::feel(stage, leg, self.lasting, companion))
    }

    fn attacked(self, stage: &Stage, leg: &str) -> Result<Felt, Failure> {
        let mut threads = tokio::runtime::Builder::new_multi_thread();
        // On Linux this is a matter of each thread. Where it fails, the victim only feels more.
        threads.worker_threads(2).enable_all().on_thread_start(|| _ = rustix::process::nice(NICENESS));
        let threads = threads.build().map_err(|error| Failure::io("cannot start threads", error))?;
        let mut attackers = threads.block_on(async { self.aggressor.attack(&stage.target, leg, self.backlog_mib) });
        clock::rest(WARMING.min(self.lasting));
        let companion = (self.aggressor == Aggressor::OneConnection).then(|| aggressor::topic(leg));
        let felt = self.feel(stage, leg, companion.as_deref())?;
        if let Some(ended) = attackers.try_join_next() {
            ended.map_err(|error| Failure::io("an aggressor failed", error))??;
            return Err(Failure::refused(format!("the aggressor {} ended before the victim", self.aggressor.name())));
        }
        threads.block_on(attackers.shutdown());
        Ok(felt)
    }
}

/// A name that no earlier round used.
fn leg(name: &str) -> String {
    format!("{name}-{}", clock::wall_us())
}
