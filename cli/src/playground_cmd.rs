//! `meridian playground`: starts a playground, or sends a command to a running one.

mod remote;

use crate::logging;
use client::exit::Failure;
use playground::Options;
use std::path::PathBuf;
use std::time::Duration;

/// Flags of `meridian playground`.
#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct PlaygroundArgs {
    #[command(subcommand)]
    command: Option<remote::ControlCommand>,
    /// Directory for tokens, logs and data
    #[arg(long, value_name = "DIR", default_value = "./playground")]
    data: PathBuf,
    /// Number of regions, 1 to 4; they are named east, west, south and north
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=4))]
    regions: u8,
    /// Nodes per region, 1 to 3; with 3, a region survives the loss of any one
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=3))]
    nodes: u8,
    /// Port of the control API [default: 7070]
    #[arg(long, value_name = "PORT")]
    control_port: Option<u16>,
    /// Use ports from N to N+500 instead of the defaults. Node n of region k has its Pulsar port at N+100k+10n, Kafka 2 higher,
    /// SQL 4 higher, MQTT 6 higher, AMQP 8 higher, HTTP 30 higher and QUIC 60 higher; the control API is at N+90
    #[arg(long, value_name = "N")]
    port_base: Option<u16>,
    /// Do not run the background load
    #[arg(long)]
    no_load: bool,
    /// Messages per second that the load publishes in every region
    #[arg(long, value_name = "N", default_value_t = 100)]
    load_rate: u32,
    /// Add TLS ports to every node, and use them for the load
    #[arg(long)]
    tls: bool,
    /// Keep the data on exit, and reuse the data of an earlier run
    #[arg(long)]
    keep: bool,
}

/// Runs a playground until Ctrl-C, or sends a command to a running one.
pub(crate) fn run(args: PlaygroundArgs) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(|error| Failure::io("cannot start threads", error))?;
    let PlaygroundArgs { command, data, regions, nodes, control_port, port_base, no_load, load_rate, tls, keep } = args;
    if let Some(command) = command {
        return runtime.block_on(remote::run(command));
    }
    logging::start()?;
    let options = Options { data, regions, nodes, control_port, port_base, no_load, load_rate, tls, keep };
    let done = runtime.block_on(playground::run(&options));
    runtime.shutdown_timeout(Duration::from_secs(1));
    done
}
