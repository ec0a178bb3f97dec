//! `meridian witness`: a server without client ports, which only votes on automatic failovers (ADR 0044).

use super::{ServerArgs, defaults, serve};
use base::RegionName;
use client::exit::Failure;
use server::ServerConfig;
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Run it in a place that fails independently of every region, and register it with `meridian geo add-witness`. \
It reads the environment variables and the TOML file of `meridian server`.\n\n\
Example:\n  meridian witness --data /var/lib/meridian-witness --quic-port 6660 --http-port 8080"
)]
pub(crate) struct WitnessArgs {
    /// Data directory for its certificate and its votes, created if missing [default: ./witness-data]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Its name, unique among the regions and witnesses [default: witness]
    #[arg(long, value_name = "NAME", alias = "region")]
    name: Option<String>,
    /// 1 to 255, unique among the regions and witnesses, never changed [default: derived from the name]
    #[arg(long, value_name = "N")]
    region_number: Option<String>,
    /// TOML file as for `meridian server`, for its sections [auth], [tls] and [audit]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Address to listen on; other than loopback needs authentication or --insecure [default: 127.0.0.1]
    #[arg(long, value_name = "ADDR")]
    bind: Option<String>,
    /// Host name or address at which the regions reach it [default: the bind address, or the host's name with 0.0.0.0 and ::]
    #[arg(long, value_name = "HOST")]
    advertised: Option<String>,
    /// Port for HTTP, 0 = any free one [default: 8080]
    #[arg(long, value_name = "PORT")]
    http_port: Option<String>,
    /// UDP port for the regions, 0 = any free one [default: 6660]
    #[arg(long, value_name = "PORT")]
    quic_port: Option<String>,
    /// Allow a non-loopback address without authentication
    #[arg(long)]
    insecure: bool,
    /// Stop when standard input closes, so that a parent process leaves no orphans
    #[arg(long, hide = true)]
    stop_with_stdin: bool,
}

pub(crate) fn run(args: WitnessArgs) -> Result<(), Failure> {
    let WitnessArgs {
        data,
        name: region,
        region_number,
        config,
        bind,
        advertised,
        http_port,
        quic_port,
        insecure,
        stop_with_stdin,
    } = args;
    let shards = Some("1".to_owned());
    let args = ServerArgs {
        data,
        shards,
        config,
        region,
        region_number,
        bind,
        advertised,
        http_port,
        quic_port,
        insecure,
        stop_with_stdin,
        ..ServerArgs::default()
    };
    let region = RegionName::parse("witness").map_err(Failure::usage)?;
    serve(&args, || {
        let (mut config, ignored) =
            args.settings_over(ServerConfig { data: "./witness-data".into(), region, ..defaults()? })?;
        config.restrict_to_witness();
        Ok((config, ignored))
    })
}
