//! The `meridian` binary: server, playground, admin, produce, consume, bench.
//!
//! Parses the command line, runs one command, and exits with one of the codes in `exit`. Nothing starts before parsing is done:
//! `--version` needs no runtime, thread or file.
//!
//! **Out of scope**  The server itself (`server` and the crates below it); the libraries behind the commands (`client`,
//! `backup`, `bench`, `playground`).

mod acl;
mod admin;
mod backup_cmd;
mod completions;
mod console;
mod consume;
mod context;
#[cfg(test)]
mod convention_tests;
mod doctor;
mod explain;
mod finding;
mod functions_cmd;
mod geo;
mod get;
mod group;
mod identity;
mod json_payload;
mod lag;
mod logging;
mod man;
mod master_key;
mod migrate_cmd;
mod namespace_args;
mod password;
mod playground_cmd;
mod produce;
#[cfg(test)]
mod reference_tests;
mod server_cmd;
mod sql;
mod support_bundle;
mod template;
mod token;
mod top;
mod topic;
mod trace;
mod user;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{CommandFactory, Parser, Subcommand};
use client::exit::Failure;
use std::process::ExitCode;

/// Entries are allocated by one thread and freed by another, at disk speed. The system allocator releases and reacquires such
/// memory page by page under one lock, which costs a third of the throughput.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Geo-replicated, multi-tenant messaging for Pulsar, Kafka, MQTT, AMQP, HTTP and PostgreSQL clients.
#[derive(Debug, Parser)]
#[command(name = "meridian", version, max_term_width = 110)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run one region on this machine: ready in under a second, data in ./data
    Server(Box<server_cmd::ServerArgs>),
    /// Run a witness: a third voter on automatic failovers, which stores no messages
    Witness(Box<server_cmd::witness::WitnessArgs>),
    /// Run two local regions under load, and break their link or kill their nodes
    Playground(crate::playground_cmd::PlaygroundArgs),
    /// Administer a region with pulsar-admin's commands
    Admin(admin::AdminArgs),
    /// List, create, describe and delete topics
    #[command(subcommand, alias = "topics")]
    Topic(topic::TopicCommand),
    /// See the lag of subscriptions, Kafka groups, queues and MQTT sessions; reset or delete them
    #[command(subcommand, alias = "groups")]
    Group(group::GroupCommand),
    /// Publish messages
    Produce(produce::ProduceArgs),
    /// Print messages of a topic
    Consume(consume::ConsumeArgs),
    /// Print the latest value of a key
    Get(get::GetArgs),
    /// Query topics and their tables with SQL
    Sql(sql::SqlArgs),
    /// Create, build and test a function on this machine
    Functions(functions_cmd::FunctionsArgs),
    /// Back up a region or a tenant to a directory or an S3 bucket; list, verify and prune backups
    Backup(Box<backup_cmd::BackupArgs>),
    /// Restore a backup, or the history that a lost region has offloaded
    Restore(Box<backup_cmd::RestoreArgs>),
    /// Copy a running Pulsar, Kafka or RabbitMQ cluster to a region, and follow it until the clients switch
    Migrate(Box<migrate_cmd::MigrateArgs>),
    /// Benchmark a server against disk and loopback baselines
    Bench(bench::BenchArgs),
    /// Geo-replication: status, verification, switchover and failover
    #[command(subcommand)]
    Geo(geo::GeoCommand),
    /// Diagnose why a subscription receives no messages, or why a tenant is throttled
    #[command(subcommand)]
    Explain(explain::ExplainCommand),
    /// Trace one message: its producer, replicas, regions, consumers and acknowledgements
    Trace(trace::TraceArgs),
    /// Check the health of a running region, or whether a server can start on this machine
    #[command(after_help = doctor::HELP)]
    Doctor(Box<doctor::DoctorArgs>),
    /// Watch the nodes of a region and its busiest topics
    Top(top::TopArgs),
    /// Collect diagnostics into one archive for a bug report, with secrets redacted
    #[command(alias = "bundle")]
    SupportBundle(support_bundle::BundleArgs),
    /// Manage named connection settings: addresses, credentials, TLS trust
    #[command(subcommand)]
    Context(context::ContextCommand),
    /// Manage a tenant's users, whose secrets work with every protocol
    #[command(subcommand)]
    User(user::UserCommand),
    /// Allow and deny single operations, by name or prefix
    #[command(subcommand)]
    Acl(acl::AclCommand),
    /// Create and inspect authentication tokens and their signing keys
    #[command(subcommand)]
    Token(token::TokenCommand),
    /// Print a line for the password file, valid for SCRAM and basic authentication
    Password(password::PasswordArgs),
    /// Create the certificates that the nodes of a region share
    #[command(subcommand)]
    Identity(identity::IdentityCommand),
    /// Create the master key for encryption at rest
    #[command(subcommand)]
    MasterKey(master_key::MasterKeyCommand),
    /// Print a shell completion script: source <(meridian completions bash)
    #[command(
        after_help = "In bash, zsh and fish, the script also completes the names of topics, groups, namespaces and tenants. \
        It asks the server that the command would contact, for less than a second.\n\nExamples:\n  \
        source <(meridian completions bash)\n  source <(meridian completions zsh)\n  meridian completions fish | source"
    )]
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Prints the candidates for a word; called by the completion scripts
    #[command(name = "__complete", hide = true)]
    Complete(completions::CompleteArgs),
    /// Write a man page for every command
    #[command(after_help = "Example:\n  meridian man ~/.local/share/man/man1")]
    Man {
        /// Where to write the pages; created if missing
        directory: std::path::PathBuf,
    },
    /// Kills a stalled server; started by `meridian server`
    #[command(name = server::watchdog::SUBCOMMAND, hide = true)]
    Watchdog {
        process: i32,
        /// Milliseconds.
        limit: u64,
    },
}

fn main() -> ExitCode {
    client::notice::set_handler(term::print_notice);
    // On a usage error, clap exits here with code 2 and a hint.
    let words = || std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    let cli = Cli::try_parse().unwrap_or_else(|error| suggest_admin(error, words()).exit());
    let done = match cli.command {
        Command::Server(args) => server_cmd::run(&args),
        Command::Witness(args) => server_cmd::witness::run(*args),
        Command::Playground(args) => playground_cmd::run(args),
        Command::Topic(command) => topic::run(&command),
        Command::Group(command) => group::run(&command),
        Command::Produce(args) => produce::run(&args),
        Command::Consume(args) => consume::run(&args),
        Command::Get(args) => get::run(&args),
        Command::Sql(args) => sql::run(&args),
        Command::Functions(args) => functions_cmd::run(&args),
        Command::Backup(args) => backup_cmd::run(&args),
        Command::Restore(args) => backup_cmd::restore(&args),
        Command::Migrate(args) => migrate_cmd::run(*args),
        Command::Bench(args) => {
            if cfg!(debug_assertions) {
                term::error_line(&format!("warning: {}", server_cmd::NOT_OPTIMIZED));
            }
            bench::run(args)
        }
        Command::Admin(args) => admin::run(args),
        Command::Completions { shell } => completions::script(Cli::command(), shell),
        Command::Complete(args) => completions::complete(Cli::command(), &args),
        Command::Man { directory } => man::write(Cli::command(), &directory),
        Command::Context(command) => context::run(command),
        Command::Acl(command) => acl::run(&command),
        Command::User(command) => user::run(&command),
        Command::Token(command) => token::run(command),
        Command::Password(args) => password::run(&args),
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
        Command::SupportBundle(args) => support_bundle::run(&args),
    };
    let code = done.map_or_else(|failure| report(&failure), |()| ExitCode::SUCCESS);
    logging::flush();
    code
}

/// Points from `meridian tenants list` to `meridian admin tenants list`. `words` are the arguments.
fn suggest_admin(mut error: clap::Error, mut words: impl Iterator<Item = String>) -> clap::Error {
    let first = words.next().unwrap_or_default();
    let Some(noun) = admin::find_command(&first).filter(|_| error.kind() == ErrorKind::InvalidSubcommand) else {
        return error;
    };
    let verb = words.next().filter(|word| !word.starts_with('-'));
    // `meridian topic` has only the everyday verbs.
    let is_admin_verb = noun == "topics" && verb.as_ref().is_some_and(|verb| admin::has_verb(&noun, verb));
    if Command::has_subcommand(&first) && !is_admin_verb {
        return error;
    }
    let verb = verb.map(|verb| format!(" {}", finding::quoted(&verb)));
    // `meridian tokens` may also mean `meridian token`.
    if noun != "tokens" {
        error.remove(ContextKind::SuggestedSubcommand);
    }
    let tip = format!("did you mean `meridian admin {noun}{}`?", verb.unwrap_or_default());
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![finding::one_line(&tip).into()]));
    error
}

/// Prints a failure to standard error and returns its exit code.
fn report(failure: &Failure) -> ExitCode {
    term::error_line(&format!("meridian: {failure}"));
    failure.exit_code()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn admin_commands_typed_without_admin_are_pointed_to_it() {
        let error = |line: &str| {
            let error = Cli::try_parse_from(format!("meridian {line}").split(' ')).unwrap_err();
            suggest_admin(error, line.split(' ').map(str::to_owned)).to_string()
        };
        for (typed, meant) in [
            ("topics stats a/b/c", "topics stats"),
            ("tenant create", "tenants create"),
            ("export --tenant a", "export"),
        ] {
            let text = error(typed);
            assert!(text.contains(&format!("`meridian admin {meant}`")) && !text.contains("similar"), "{text}");
        }
        assert!(error("tokens create").contains("'token'"));
        assert!(!error("serve").contains("admin") && !error("token revoke").contains("admin"));
    }

    #[test]
    fn an_unknown_output_format_is_accepted_where_it_always_was() {
        for command in ["produce t", "consume t", "playground status"] {
            let line = format!("meridian {command} -o plain");
            assert!(Cli::try_parse_from(line.split(' ')).is_ok(), "{command}");
        }
    }

    #[test]
    fn support_bundle_keeps_its_earlier_name() {
        for name in ["support-bundle", "bundle"] {
            let parsed = Cli::try_parse_from(["meridian", name, "--out", "a.tar.gz"]).unwrap();
            assert!(matches!(parsed.command, Command::SupportBundle(_)), "{name}");
        }
    }
}
