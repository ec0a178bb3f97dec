//! `meridian bench isolation`: a quiet tenant's latency next to a noisy neighbor.
//!
//! Each round has a new server and four runs: the victim alone; alone again, to show the noise; with the aggressor under its
//! quota; and the *control*, without quota and shares. An aggressor that does no harm in the control proves nothing, and the
//! table says so.

mod aggressor;
mod chart;
mod fixture;
mod pooled;
mod victim;

use crate::args::Aggressor;

use super::args::IsolationArgs;
use super::harness::Harness;
use super::local_region::LocalRegion;
use super::process::{measure_usage, stolen_seconds, wait_until_idle};
use super::report::{emit_report, machine, mb_per_s, median, to_f64};
use super::row::{Measure, Metric, Row};
use super::sides::{Servers, Side, Target};
use super::table::Measured;
use super::{series, table};
use clap::ValueEnum;
use client::exit::Failure;
use client::http::HttpClient;
use client::{clock, runtime};
use fixture::{Fixture, Limits};
use serde_json::{Map, Value, json};
use std::time::Duration;
use victim::VictimStats;

/// The aggressor runs this long before the victim is measured, or for one run's duration if that is shorter.
const WARMUP: Duration = Duration::from_secs(1);
const CONTROL_MIN: f64 = 3.0;
/// The aggressor's clients simulate other machines, so their threads yield to the victim's and the server's.
const NICENESS: i32 = 19;

const fn metrics(ratio_max: f64) -> [Metric; 12] {
    [
        Metric::new("messages per p99", "/beside/receipt/count").at_least(1000.0),
        Metric::new("receipt p99 alone, µs", "/baseline/receipt/p99"),
        Metric::new("alone again ÷ alone", "/noise_receipt"),
        Metric::new("receipt p99 ÷ alone", "/ratio_receipt").at_most(ratio_max),
        Metric::new("delivery p99 ÷ alone", "/ratio_delivery").at_most(ratio_max),
        Metric::new("throughput kept", "/throughput_kept").at_least(0.98),
        Metric::new("disk writes, aggressor alone, MB/s", "/written_mb_per_s/aggressor_alone"),
        Metric::new("disk writes, both, MB/s", "/written_mb_per_s/both"),
        Metric::new("disk reads, both, MB/s", "/read_mb_per_s"),
        Metric::new("cores withheld by the hypervisor", "/stolen_cores"),
        Metric::new("control: receipt p99 ÷ alone", "/control_ratio_receipt").at_least(CONTROL_MIN),
        Metric::new("control: delivery p99 ÷ alone", "/control_ratio_delivery"),
    ]
}

const METRICS: &[Metric] = &metrics(1.5);
const ON_ONE_CONNECTION: &[Metric] = &metrics(2.0);
const BESIDE_BULK_WRITES: &[Metric] = &metrics(3.0);

/// Measures each aggressor and reports all results at the end.
///
/// # Errors
/// If a server, an aggressor or the report fails.
pub(super) fn run(args: &IsolationArgs) -> Result<(), Failure> {
    let (side, rows) = match (args.common.service.names_a_server(), &args.admin_url) {
        (false, None) => {
            let all = Aggressor::value_variants().iter();
            let wanted = all.filter(|one| args.aggressors.is_empty() || args.aggressors.contains(one));
            let apart = args
                .remote_disk
                .iter()
                .map(|_| Row { name: "replication-two-disks", ..own_row(Aggressor::ReplicationBacklog, true, args) });
            (Side::of_this_binary()?, wanted.map(|aggressor| own_row(*aggressor, false, args)).chain(apart).collect())
        }
        (true, Some(url)) if args.aggressors == [Aggressor::PublishFlood] && args.remote_disk.is_none() => {
            let servers = Servers::Running(Target::from_args(&args.common)?);
            (Side { name: "server".to_owned(), servers }, vec![flood_row(url.clone(), args)])
        }
        _ => {
            return Err(Failure::usage(
                "isolation changes tenants and settings, and so starts its own servers: name none, or give --service-url, \
                 --admin-url and --aggressors publish-flood",
            ));
        }
    };
    let mut harness = Harness::with_remote_disk(&args.common, args.remote_disk.as_deref())?;
    let sides = [side];
    let mut measured = Vec::new();
    for row in &rows {
        measured.push(series::measure(&mut harness, row, &sides, args.rounds)?);
    }
    let raw: Map<String, Value> = measured.iter().map(|one| (one.row.name.to_owned(), one.json())).collect();
    let caveat = "An aggressor whose control is not met does no harm even without limits here: its row proves nothing.";
    let report = json!({ "scenario": "isolation", "machine": machine(), "rows": raw });
    let pooled = measured.iter().map(pooled::line).collect::<Vec<_>>().join("\n");
    emit_report(&format!("{}\n{pooled}\n{caveat}", table::render(&measured)), &args.common, &report)?;
    let Some(path) = &args.chart else { return Ok(()) };
    let chart = chart::svg(&measured.iter().map(bars).collect::<Vec<_>>());
    std::fs::write(path, chart).map_err(|error| Failure::io(format!("cannot write {}", path.display()), error))?;
    if !args.common.output.is_json() {
        term::print_lossy(&format!("chart: {}", path.display()));
    }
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

/// Parameters shared by all runs of one aggressor.
#[derive(Clone, Copy)]
struct RunSpec {
    aggressor: Aggressor,
    duration: Duration,
    backlog_mib: u64,
}

fn own_row(aggressor: Aggressor, uses_remote_disk: bool, args: &IsolationArgs) -> Row {
    let spec = RunSpec { aggressor, duration: args.seconds, backlog_mib: args.backlog_mib };
    let round = move |harness: &Harness, region: &mut LocalRegion| {
        let mut fixture = harness.block_on(Fixture::set_up(region.target()?, region.admin()?, Limits::OfTenant))?;
        let scratch = harness.remote_scratch.as_ref().filter(|_| uses_remote_disk).unwrap_or(&harness.scratch);
        let remote =
            (aggressor == Aggressor::ReplicationBacklog).then(|| region.start_remote(harness, scratch)).transpose()?;
        if let Some(remote) = &remote {
            harness.block_on(fixture.join(remote))?;
        }
        spec.round(harness, &fixture)
    };
    spec.row(aggressor.quota(), Measure::OwnNode(Box::new(round)))
}

fn flood_row(admin_url: String, args: &IsolationArgs) -> Row {
    let spec = RunSpec { aggressor: Aggressor::PublishFlood, duration: args.seconds, backlog_mib: args.backlog_mib };
    let round = move |harness: &mut Harness, target: &Target| {
        let admin = HttpClient::anonymous(&admin_url)?;
        spec.round(harness, &harness.block_on(Fixture::set_up(target.clone(), admin, Limits::OfTopics))?)
    };
    spec.row(spec.aggressor.rate_of_each_topic(), Measure::AnyServer(Box::new(round)))
}

impl RunSpec {
    fn row(self, quota: Value, measure: Measure) -> Row {
        let settings = json!({
            "seconds": self.duration.as_secs_f64(), "victim_rate": victim::RATE, "quota": quota, "backlog_mib": self.backlog_mib,
        });
        let metrics = match self.aggressor {
            Aggressor::OneConnection => ON_ONE_CONNECTION,
            Aggressor::UnlimitedFlood | Aggressor::HugeMessages | Aggressor::ReplicationBacklog => BESIDE_BULK_WRITES,
            _ => METRICS,
        };
        Row { name: self.aggressor.name(), settings, metrics, measure }
    }

    fn round(self, harness: &Harness, fixture: &Fixture) -> Result<Value, Failure> {
        harness.block_on(self.aggressor.prepare(&fixture.target, self.backlog_mib))?;
        wait_until_idle(&fixture.target.pids)?;
        let alone = self.measure_victim(fixture, &run_name("alone"), None)?;
        let again = self.measure_victim(fixture, &run_name("again"), None)?;
        harness.block_on(fixture.limit(self.aggressor))?;
        let (beside, [aggressor_alone, both]) = self.measure_under_load(fixture, &run_name("limited"))?;
        harness.block_on(fixture.lift_limits())?;
        let (control, _) = self.measure_under_load(fixture, &run_name("control"))?;
        // The better run counts, so that a disk stall cannot improve the ratios.
        let baseline = std::cmp::min_by_key(&alone, &again, |run| run.receipt.at(0.99));
        Ok(json!({
            "baseline": baseline.json(),
            "alone": alone.json(), "again": again.json(), "beside": beside.json(), "control": control.json(),
            "noise_receipt": again.receipt.ratio_to(&alone.receipt, 0.99),
            "ratio_receipt": beside.receipt.ratio_to(&baseline.receipt, 0.99),
            "ratio_delivery": beside.delivery.ratio_to(&baseline.delivery, 0.99),
            "throughput_kept": to_f64(beside.in_time) / to_f64(baseline.in_time.max(1)),
            "control_ratio_receipt": control.receipt.ratio_to(&baseline.receipt, 0.99),
            "control_ratio_delivery": control.delivery.ratio_to(&baseline.delivery, 0.99),
            "written_mb_per_s": { "aggressor_alone": aggressor_alone.written, "both": both.written },
            "read_mb_per_s": both.read, "stolen_cores": both.stolen_cores,
            "backlog_left": harness.block_on(fixture.backlog_left())?,
        }))
    }

    /// The victim has this thread to itself, so that the aggressor never delays a receipt.
    fn measure_victim(self, fixture: &Fixture, run: &str, companion: Option<&str>) -> Result<VictimStats, Failure> {
        runtime::block_on(victim::measure(fixture, run, self.duration, companion))
    }

    /// Also returns the rates without and with the victim.
    fn measure_under_load(self, fixture: &Fixture, run: &str) -> Result<(VictimStats, [Rates; 2]), Failure> {
        let mut threads = tokio::runtime::Builder::new_multi_thread();
        // On Linux, niceness is per thread. If this fails, the victim only sees more interference.
        threads.worker_threads(2).enable_all().on_thread_start(|| _ = rustix::process::nice(NICENESS));
        let threads = threads.build().map_err(|error| Failure::io("cannot start threads", error))?;
        let mut attackers = threads.block_on(async { self.aggressor.attack(&fixture.target, run, self.backlog_mib) });
        let half = WARMUP.min(self.duration) / 2;
        clock::sleep(half);
        let ((), aggressor_alone) = with_rates(fixture, || {
            clock::sleep(half);
            Ok(())
        })?;
        let companion = (self.aggressor == Aggressor::OneConnection).then(|| aggressor::topic(run));
        let (stats, both) = with_rates(fixture, || self.measure_victim(fixture, run, companion.as_deref()))?;
        if let Some(ended) = attackers.try_join_next() {
            ended.map_err(|error| Failure::io("an aggressor failed", error))??;
            return Err(Failure::refused(format!("the aggressor {} ended before the victim", self.aggressor.name())));
        }
        threads.block_on(attackers.shutdown());
        Ok((stats, [aggressor_alone, both]))
    }
}

/// The server's disk traffic in MB/s, if its processes are known, and the machine's steal time.
struct Rates {
    written: Option<f64>,
    read: Option<f64>,
    stolen_cores: f64,
}

fn with_rates<T>(fixture: &Fixture, run: impl FnOnce() -> Result<T, Failure>) -> Result<(T, Rates), Failure> {
    let start = clock::now();
    let stolen = stolen_seconds();
    let (result, used) = measure_usage(&fixture.target.pids, run)?;
    let took = start.elapsed();
    let (written, read) =
        used.map(|used| (mb_per_s(used.written_bytes, took), mb_per_s(used.read_bytes, took))).unzip();
    Ok((result, Rates { written, read, stolen_cores: (stolen_seconds() - stolen) / took.as_secs_f64() }))
}

/// A name that no earlier round used.
fn run_name(name: &str) -> String {
    format!("{name}-{}", clock::wall_us())
}
