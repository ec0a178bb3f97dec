//! `meridian-worker`: runs a region's functions, as a client of that region.
//!
//! docs/internals/worker.md describes its exchange with the server. `scheduler` starts the instances that are placed on this
//! worker, `instance` runs one, and `api` serves the requests that `relay` fetches from the nodes.

mod api;
mod builtin;
mod catalog;
mod cleanup;
mod code;
mod cpu;
mod environment;
mod error;
mod follower;
mod instance;
mod owners;
mod project;
mod published;
mod region;
mod relay;
mod scheduler;
mod settings;
mod source_cleanup;
mod source_states;
mod sql;
mod stats;
mod table_reports;
mod tables;
mod usage;
mod worker;

use clap::Parser;
use client::exit::Failure;
use client::task::Task;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use settings::Settings;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::EnvFilter;
use worker::Worker;

/// musl's allocator has one lock, and maps and unmaps each large buffer. Huge pages are off, because resident memory is limited and billed.
#[cfg(target_env = "musl")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs the functions of a Meridian region.
#[derive(Parser)]
#[command(name = "meridian-worker", version)]
enum Command {
    /// Join a region and run its functions
    Run(Box<Settings>),
    /// Create, build and test a function locally
    #[command(subcommand)]
    Functions(crate::project::Command),
    /// Compile a module; the worker runs this as a child process
    #[command(hide = true)]
    Compile { source: PathBuf, target: PathBuf },
    /// Run one SQL query; the worker runs this as a child process
    #[command(hide = true)]
    Query(Box<Settings>),
}

fn main() -> ExitCode {
    if std::env::args_os().nth(1).is_some_and(|first| first == "sandbox") {
        return runtimes::process::sandbox_main(std::env::args_os().skip(2).collect());
    }
    let result = match Command::parse() {
        Command::Run(settings) => run(*settings),
        Command::Functions(command) => crate::project::run(command),
        Command::Query(mut settings) => sql::child::main(|auth_token| {
            settings.auth_token = auth_token;
            settings.client_config()
        }),
        Command::Compile { source, target } => {
            // Running functions, and a server on this machine, come first.
            _ = rustix::process::nice(5);
            runtimes::wasm::compile(&source, &target).map_err(Failure::refused)
        }
    };
    let Err(failure) = result else { return ExitCode::SUCCESS };
    eprintln!("meridian-worker: {}", failure.reason());
    failure.exit_code()
}

fn run(mut settings: Settings) -> Result<(), Failure> {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| "info".into());
    let logs =
        tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).log_internal_errors(false);
    if settings.supervised {
        logs.json().flatten_event(true).init();
        let token = std::io::stdin().lines().next().and_then(Result::ok).filter(|token| !token.is_empty());
        settings.auth_token = token.map(|token| format!("token:{token}"));
    } else {
        logs.init();
    }
    // Every instance has a connection to each node that it uses.
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })
        .map_err(|error| Failure::io("the open-file limit", error))?;
    // One tenant occupies at most a thread per core, so the extra thread serves the others. Sockets are checked often, because a
    // poll of user code is long.
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(cpu::cores() + 1)
        .event_interval(7)
        .enable_all()
        .build();
    let runtime = runtime.map_err(|error| Failure::io("threads", error))?;
    let result = runtime.block_on(serve(settings));
    runtime.shutdown_timeout(Duration::from_millis(200));
    result
}

async fn serve(settings: Settings) -> Result<(), Failure> {
    let listen = |kind| signal(kind).map_err(|error| Failure::io("signals", error));
    let mut terminate = listen(SignalKind::terminate())?;
    let mut interrupt = listen(SignalKind::interrupt())?;
    let worker = Arc::new(Worker::new(settings)?);
    let background = [
        Task::spawn(relay::run(Arc::clone(&worker))),
        Task::spawn(tables::run(Arc::clone(&worker))),
        Task::spawn(owners::run(Arc::clone(&worker))),
        Task::spawn(cleanup::run(Arc::clone(&worker))),
    ];
    let mut scheduler = scheduler::Scheduler::new(Arc::clone(&worker));
    let server_ended = async { tokio::io::copy(&mut tokio::io::stdin(), &mut tokio::io::sink()).await };
    tokio::select! {
        failure = worker.region.follow_view() => return Err(failure),
        () = scheduler.run() => (),
        () = worker.usage.report_regularly(&worker.region) => (),
        _ = server_ended, if worker.settings.supervised => (),
        _ = terminate.recv() => (),
        _ = interrupt.recv() => (),
    }
    drop(background);
    scheduler.stop_all().await;
    drop(tokio::time::timeout(Duration::from_secs(1), worker.usage.report(&worker.region)).await);
    Ok(())
}
