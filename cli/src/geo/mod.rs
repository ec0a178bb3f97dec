//! `meridian geo`: how regions stand to each other.
//!
//! **What**  `status` asks one region how far the others are behind; `verify` asks all of them for proofs of what they hold;
//! `switchover`, `failover` and `failback` move the homes of namespaces, `set-primary` and `remove-primary` create and remove them.
//! What the answers mean, and what to do next, is decided in
//! `parity`; here questions are carried and answers shown.

mod deleted;
mod inventory;
mod migration;
mod migration_report;
mod policies;
mod primary;
mod regions;
mod rpc;
mod scope;
mod status;
mod topology;
mod verify;
mod verify_report;

pub(crate) use migration::one as move_one;

use crate::access::{ClientConfig, ClientSettings, ConnectionArgs};
use crate::exit::Failure;
use clap::Subcommand;
use parity::MoveKind;

#[derive(Debug, Subcommand)]
pub(crate) enum GeoCommand {
    /// How far other regions are behind, what would be lost without this one, and how the ways to them are
    Status(status::StatusArgs),
    /// Prove that regions hold the same messages, or name the first difference
    Verify(verify::VerifyArgs),
    /// Move the home of namespaces to another region, planned: nothing is lost, nothing comes twice
    Switchover(migration::SwitchoverArgs),
    /// Go on in another region when this one is lost, and say what may be missing
    Failover(migration::FailoverArgs),
    /// Come back to a region that was lost: it gets what it lacks, is compared with the others, and is the home again
    Failback(migration::SwitchoverArgs),
    /// Give a namespace a primary region: other regions redirect its clients there
    SetPrimary(primary::SetArgs),
    /// Remove the primary region of a namespace: every region serves its own clients
    RemovePrimary(primary::NamespaceArgs),
}

/// Where the region is that is asked first, and what of it.
#[derive(Debug, clap::Args)]
struct CommonArgs {
    /// Address of the admin API, http://host:port or https://host:port [default: http://127.0.0.1:8080]
    #[arg(long, value_name = "URL")]
    admin_url: Option<String>,
    #[command(flatten)]
    connection: ConnectionArgs,
    /// Print JSON for programs
    #[arg(long)]
    json: bool,
}

impl CommonArgs {
    fn access(&self) -> Result<ClientConfig, Failure> {
        self.connection.access(ClientSettings { admin_url: self.admin_url.clone(), ..ClientSettings::default() })
    }
}

/// Runs one command.
pub(crate) fn run(command: GeoCommand) -> Result<(), Failure> {
    match command {
        GeoCommand::Status(args) => status::run(&args),
        GeoCommand::Verify(args) => verify::run(&args),
        GeoCommand::Switchover(args) => migration::switchover(&args, MoveKind::Switchover),
        GeoCommand::Failover(args) => migration::failover(&args),
        GeoCommand::Failback(args) => migration::switchover(&args, MoveKind::Failback),
        GeoCommand::SetPrimary(args) => primary::set(&args),
        GeoCommand::RemovePrimary(args) => primary::remove(&args),
    }
}
