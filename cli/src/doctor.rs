//! `meridian doctor`: preflight checks for starting a server on this machine, or health checks of a running region.
//!
//! `target` decides which of the two to run; `machine` and `region` gather facts; `start` and `health` evaluate them.

mod health;
mod machine;
pub(crate) mod region;
mod roles;
mod start;
mod target;

pub(crate) use health::evaluate as judge_region;

use crate::finding::{Finding, Level, print_json};
use crate::server_cmd::ServerArgs;
use client::clock;
use client::exit::Failure;
use client::runtime::block_on;
use net::tls::Validity;
use parity::pluralize;
use serde_json::{Value, json};
use server::preflight::StoreReport;
use std::collections::BTreeSet;
use target::{Target, TargetArgs};
use term::format::OutputArgs;

/// A day in seconds.
const DAY_S: u64 = 24 * 3600;

#[derive(Debug, clap::Args)]
pub(crate) struct DoctorArgs {
    #[command(flatten)]
    output: OutputArgs,
    /// Also exit with code 1 on warnings
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    target: TargetArgs,
}

/// What `--help` ends with.
pub(crate) const HELP: &str = "Without flags, it checks the region that MERIDIAN_ADMIN_URL or the current context names; otherwise \
the server that runs on this machine; otherwise whether a server can start here.\n\n\
Exit code 0: no problem; 1: a problem, and the remedy is printed; 69: the region cannot be reached.\n\n\
Examples:\n  meridian doctor\n  meridian doctor --config node.toml\n  meridian doctor --context prod -o json";

/// Runs the command.
pub(crate) fn run(args: &DoctorArgs) -> Result<(), Failure> {
    let (checked, findings) = match args.target.choose()? {
        Target::Region(node) => {
            let facts = block_on(region::gather(&node))?;
            (format!("region {}", facts.status.region), health::evaluate(&facts))
        }
        Target::Machine(server) => ("a start on this machine".to_owned(), before_start(server)),
        Target::Unchecked(finding) => ("the server on this machine".to_owned(), vec![finding]),
    };
    let of_level = |level| findings.iter().filter(|finding| finding.level == level).count() as u64;
    let problems = of_level(Level::Problem);
    let warnings = of_level(Level::Warning);
    let summary = format!("{checked}: {}, {}", pluralize(problems, "problem"), pluralize(warnings, "warning"));
    let fails = problems > 0 || (args.strict && warnings > 0);
    if args.output.is_json() {
        print_json(&report(&checked, &findings))?;
    } else {
        let lines = findings.iter().flat_map(Finding::lines).chain((!fails).then(|| summary.clone()));
        term::output(&lines.collect::<Vec<_>>().join("\n"))?;
    }
    if fails { Err(Failure::refused(summary)) } else { Ok(()) }
}

/// The findings as JSON.
pub(crate) fn report(checked: &str, findings: &[Finding]) -> Value {
    json!({ "checked": checked, "level": Level::worst(findings), "findings": findings })
}

fn before_start(server: Option<&ServerArgs>) -> Vec<Finding> {
    match server.map_or_else(|| ServerArgs::default().settings(), ServerArgs::settings) {
        Ok((config, ignored)) => start::evaluate(&machine::inspect(&config, ignored, clock::wall_ms())),
        Err(error) => vec![
            Level::Problem
                .of("config", error.to_string())
                .remedy("fix it and run `meridian doctor` again: the other checks need it"),
        ],
    }
}

/// `name` is the certificate's metric label; `location` says where it is.
fn certificate(name: &str, location: &str, validity: Validity, now_s: u64) -> Finding {
    let ends_s = validity.not_after_s;
    let (what, remedy) = match name {
        "region" => (
            "the region's certificate",
            "let the nodes read ca-key.pem in their identity directory, so that they renew it. Or run `meridian identity renew \
             --region NAME --out DIR`, and copy the files to every node",
        ),
        _ => ("the certificate of the TLS listeners", "replace it: it is used without a restart"),
    };
    let date = net::tls::date(ends_s);
    match ends_s.checked_sub(now_s).map(|left_s| left_s / DAY_S) {
        None => Level::Problem.of("certificate", format!("{what}{location} expired on {date}")).remedy(remedy),
        Some(days) if validity.ends_soon(now_s) => Level::Warning
            .of("certificate", format!("{what}{location} expires on {date}, in {}", pluralize(days, "day")))
            .remedy(remedy),
        Some(_) => Level::Ok.of("certificate", format!("{what}{location} is valid until {date}")),
    }
}

/// A warning for each setting in which the nodes' stores differ.
fn store_differences(stores: &[&StoreReport]) -> Vec<Finding> {
    let buckets: BTreeSet<_> = stores.iter().map(|store| store.bucket.clone()).collect();
    let prefixes: BTreeSet<_> =
        stores.iter().filter_map(|store| Some(format!("'{}'", store.prefix.as_ref()?))).collect();
    let warning = |(setting, values): (&str, BTreeSet<String>)| {
        let cause = format!("the nodes offload to different {setting}: {}", Vec::from_iter(values).join(", "));
        Level::Warning.of("offload", cause).remedy("give all nodes the same [offload] settings")
    };
    [("buckets", buckets), ("prefixes", prefixes)]
        .into_iter()
        .filter(|(_, values)| values.len() > 1)
        .map(warning)
        .collect()
}

/// `location` says where the check ran. The errors and warnings already include remedies.
fn offload_store(location: &str, report: &StoreReport) -> Vec<Finding> {
    let StoreReport { bucket, passed, errors, warnings, notes, checkpoints, .. } = report;
    let mut found = Vec::new();
    if errors.is_empty() {
        found.push(Level::Ok.of("offload", format!("bucket {bucket}{location} passed: {}", passed.join(", "))));
    }
    // A store that works must pass `--strict`. Its cost may be intended, and a node cannot always see that it was limited.
    let levels = [
        (Level::Problem, errors.as_slice()),
        (Level::Warning, checkpoints.as_slice()),
        (Level::Note, warnings.as_slice()),
        (Level::Ok, notes.as_slice()),
    ];
    for (level, texts) in levels {
        found.extend(texts.iter().map(|text| level.of("offload", format!("tiered storage{location}: {text}"))));
    }
    found
}
