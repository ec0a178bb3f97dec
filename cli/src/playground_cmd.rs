//! `meridian playground`: starts a playground, or sends a command to a running one.

mod remote;

use crate::logging;
use client::exit::Failure;
use playground::Options;
use std::time::Duration;

/// Flags of `meridian playground`.
#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct PlaygroundArgs {
    #[command(subcommand)]
    command: Option<remote::ControlCommand>,
    #[command(flatten)]
    options: Options,
}

/// Runs a playground until Ctrl-C, or sends a command to a running one.
pub(crate) fn run(args: PlaygroundArgs) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(|error| Failure::io("cannot start threads", error))?;
    let PlaygroundArgs { command, options } = args;
    if let Some(command) = command {
        return runtime.block_on(remote::run(command));
    }
    logging::start()?;
    let done = runtime.block_on(playground::run(&options));
    runtime.shutdown_timeout(Duration::from_secs(1));
    done
}
