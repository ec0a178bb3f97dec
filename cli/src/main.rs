//! The `meridian` program: server, playground, admin, produce, consume, bench.
//!
//! **What**  Reads the command line, runs one command, ends with one of the codes in `exit`. Nothing is started before
//! the command line is understood: `--version` costs no runtime, no thread, no file.
//!
//! **Not here**  What a server does (`server` and below it).

mod access;
mod admin;
mod backup;
mod bench;
mod client;
mod clock;
mod console;
mod consume;
mod context;
mod doctor;
mod exit;
mod explain;
mod finding;
mod geo;
mod http;
mod identity;
mod logging;
mod master_key;
mod node_client;
mod playground;
mod produce;
mod runtime;
mod server_cmd;
mod stream;
mod support_bundle;
mod template;
mod term;
mod token;
mod top;
mod trace;

use clap::{CommandFactory, Parser, Subcommand};
use exit::Failure;
use std::process::ExitCode;

/// Entries are allocated by one thread and freed by another, at the pace of the disk. The system's allocator gives such memory
/// back and takes it again, page by page and under one lock: a third of the throughput.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Geo-replicated, multi-tenant messaging that speaks the Apache Pulsar protocol.
#[derive(Debug, Parser)]
#[command(name = "meridian", version, max_term_width = 110)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run one region on this machine: ready in under a second, data in ./data
    Server(server_cmd::ServerArgs),
    /// Two regions on this machine, a link between them to break, and a load whose invariants are shown live
    Playground(playground::PlaygroundArgs),
    /// Ask and change a region: pulsar-admin's nouns and verbs
    Admin(admin::AdminArgs),
    /// Publish messages
    Produce(produce::ProduceArgs),
    /// Print messages of a topic
    Consume(consume::ConsumeArgs),
    /// Copy a region or a tenant to a folder or an S3 bucket; list, verify and prune such backups
    Backup(Box<backup::BackupArgs>),
    /// Bring a backup back, into the same tenant or another
    Restore(Box<backup::RestoreArgs>),
    /// Measure a server beside what the disk and the loopback allow
    Bench(bench::BenchArgs),
    /// How regions stand to each other: what lags, and whether they hold the same
    #[command(subcommand)]
    Geo(geo::GeoCommand),
    /// Why nothing arrives at a subscription, or why a tenant is slow
    #[command(subcommand)]
    Explain(explain::ExplainCommand),
    /// Follow one message: its producer, copies, regions, consumers and acknowledgements
    Trace(trace::TraceArgs),
    /// Check this machine before a start, or a region that runs
    #[command(after_help = doctor::HELP)]
    Doctor(Box<doctor::DoctorArgs>),
    /// Watch the nodes of a region and its busiest topics
    Top(top::TopArgs),
    /// Write one archive with what support needs, without secrets
    Bundle(support_bundle::BundleArgs),
    /// Name the regions that you work with: addresses, login, trust
    #[command(subcommand)]
    Context(context::ContextCommand),
    /// Make keys and tokens
    #[command(subcommand)]
    Token(token::TokenCommand),
    /// Make the certificates that the nodes of a region share
    #[command(subcommand)]
    Identity(identity::IdentityCommand),
    /// Make the key under which messages are encrypted at rest
    #[command(subcommand)]
    MasterKey(master_key::MasterKeyCommand),
    /// Print the script that completes commands in a shell: source <(meridian completions bash)
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Kills a server that stands still; started by `meridian server`
    #[command(name = server::watchdog::SUBCOMMAND, hide = true)]
    Watchdog {
        process: i32,
        /// Milliseconds.
        limit: u64,
    },
}

fn main() -> ExitCode {
    // Wrong usage ends here with code 2 and a hint.
    let cli = Cli::parse();
    let done = match cli.command {
        Command::Server(args) => server_cmd::run(&args),
        Command::Playground(args) => playground::run(args),
        Command::Produce(args) => produce::run(&args),
        Command::Consume(args) => consume::run(&args),
        Command::Backup(args) => backup::run(&args),
        Command::Restore(args) => backup::restore(&args),
        Command::Bench(args) => bench::run(args),
        Command::Admin(args) => admin::run(args),
        Command::Completions { shell } => admin::completions(Cli::command(), shell),
        Command::Context(command) => context::run(command),
        Command::Token(command) => token::run(command),
        Command::Identity(command) => identity::run(command),
        Command::MasterKey(command) => master_key::run(command),
        Command::Watchdog { process, limit } => {
            server::watchdog::watch(process, std::time::Duration::from_millis(limit))
                .map_err(|error| Failure::io(format!("cannot watch process {process}"), error))
        }
        Command::Geo(command) => geo::run(command),
        Command::Explain(command) => explain::run(command),
        Command::Trace(args) => trace::run(&args),
        Command::Doctor(args) => doctor::run(&args),
        Command::Top(args) => top::run(&args),
        Command::Bundle(args) => support_bundle::run(&args),
    };
    exit::report(done)
}
