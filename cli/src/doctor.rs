//! `meridian doctor`: preflight checks for starting a server on this machine, or health checks of a running region.
//!
//! `machine` and `region` gather facts; `start` and `health` evaluate them.

mod health;
mod machine;
pub(crate) mod region;
mod start;

pub(crate) use health::evaluate as judge_region;

use crate::finding::{Finding, Level, print_json};
use crate::server_cmd::ServerArgs;
use client::clock;
use client::runtime::block_on;
use exit::Failure;
use parity::pluralize;
use serde_json::{Value, json};
use term::flags::AuthArgs;
use term::flags::{ConnectionArgs, RegionArgs, TIMEOUT_S};

/// A day in seconds.
const DAY_S: u64 = 24 * 3600;
/// The same threshold as the server's log warning.
const WARN_BEFORE_DAYS: u64 = 30;

#[derive(Debug, clap::Args)]
pub(crate) struct DoctorArgs {
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// Also exit with code 1 on warnings
    #[arg(long)]
    strict: bool,
    #[command(flatten, next_help_heading = "Before a start: the flags of `meridian server`")]
    server: ServerArgs,
    #[command(flatten, next_help_heading = "A running region, for super users")]
    running: RunningArgs,
}

/// Any of these flags selects a running region. The shared connection flags would clash with the server's.
#[derive(Debug, clap::Args)]
#[group(id = "asked", multiple = true, conflicts_with_all = ["data", "config", "broker_conf"])]
struct RunningArgs {
    /// Check the region that `meridian admin` would connect to
    #[arg(long)]
    running: bool,
    /// Address of the admin API of any node; --tls-cert and --tls-key are then the client certificate and key
    #[arg(long, value_name = "URL")]
    admin_url: Option<String>,
    /// Check the region of this context (see `meridian context`)
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
    /// File with a token (or token:… for the token itself)
    #[arg(long, value_name = "FILE")]
    auth_token: Option<String>,
    /// Authentication plugin: token, basic, tls, or the Pulsar class name of one of these
    #[arg(long, value_name = "NAME", hide_short_help = true)]
    auth_plugin: Option<String>,
    /// Parameters of the authentication plugin: token:…, file:…, key:value,… or JSON
    #[arg(long, value_name = "TEXT", hide_short_help = true)]
    auth_params: Option<String>,
    /// CA certificates for verifying servers
    #[arg(long, value_name = "FILE")]
    tls_trust_certs: Option<String>,
    /// Timeout of each request, in seconds [default: 5]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=3600))]
    timeout: Option<u64>,
}

/// What `--help` ends with.
pub(crate) const HELP: &str = "Exit code 0: no problem; 1: a problem, and what to do is printed; 69: the region cannot be reached.\n\n\
Examples:\n  meridian doctor --config node.toml\n  meridian doctor --admin-url http://127.0.0.1:8080 --json";

impl DoctorArgs {
    fn region(&self) -> Option<RegionArgs> {
        let RunningArgs { running, admin_url, context, auth_token, auth_plugin, auth_params, tls_trust_certs, timeout } =
            &self.running;
        let given = [admin_url, context, auth_token, auth_plugin, auth_params, tls_trust_certs];
        (*running || timeout.is_some() || given.iter().any(|word| word.is_some())).then(|| {
            let settings = AuthArgs {
                auth_token: auth_token.clone(),
                auth_plugin: auth_plugin.clone(),
                auth_params: auth_params.clone(),
                tls_trust_certs: tls_trust_certs.clone(),
                tls_cert: self.server.tls_cert.clone(),
                tls_key: self.server.tls_key.clone(),
                ..AuthArgs::default()
            };
            let connection = ConnectionArgs::new(context.clone(), settings);
            RegionArgs { admin_url: admin_url.clone(), connection, timeout: timeout.unwrap_or(TIMEOUT_S) }
        })
    }
}

/// Runs the command.
pub(crate) fn run(args: &DoctorArgs) -> Result<(), Failure> {
    let (checked, findings) = match args.region() {
        Some(region_args) => {
            let node = region_args.node()?;
            let facts = block_on(region::gather(&node))?;
            (format!("region {}", facts.status.region), health::evaluate(&facts))
        }
        None => ("a start on this machine".to_owned(), before_start(&args.server)),
    };
    let of_level = |level| findings.iter().filter(|finding| finding.level == level).count() as u64;
    let (problems, warnings) = (of_level(Level::Problem), of_level(Level::Warning));
    let summary = format!("{checked}: {}, {}", pluralize(problems, "problem"), pluralize(warnings, "warning"));
    let fails = problems > 0 || (args.strict && warnings > 0);
    if args.json {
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

fn before_start(server: &ServerArgs) -> Vec<Finding> {
    match server.settings() {
        Ok((config, ignored)) => start::evaluate(&machine::inspect(&config, ignored, clock::wall_ms())),
        Err(error) => vec![
            Level::Problem
                .of("config", error.to_string())
                .remedy("fix it and run the doctor again: the other checks need it"),
        ],
    }
}

/// `name` is the certificate's metric label; `location` says where it is.
fn certificate(name: &str, location: &str, ends_s: u64, now_s: u64) -> Finding {
    let (what, remedy) = match name {
        "region" => {
            ("the region's certificate", "`meridian identity renew --region NAME --out DIR`, and copy it to every node")
        }
        _ => ("the certificate of the TLS listeners", "replace it: it is used without a restart"),
    };
    let date = tls::date(ends_s);
    match ends_s.checked_sub(now_s).map(|left_s| left_s / DAY_S) {
        None => Level::Problem.of("certificate", format!("{what}{location} expired on {date}")).remedy(remedy),
        Some(days) if days < WARN_BEFORE_DAYS => Level::Warning
            .of("certificate", format!("{what}{location} expires on {date}, in {}", pluralize(days, "day")))
            .remedy(remedy),
        Some(_) => Level::Ok.of("certificate", format!("{what}{location} is valid until {date}")),
    }
}
