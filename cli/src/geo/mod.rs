//! `meridian geo`: geo-replication status, verification, switchover and failover.
//!
//! `connect` joins two regions, `protect` sets up standby regions, and `check` asks whether they could take over.
//! `status` asks one region how far the others lag; `verify` compares digests from all of them; `switchover`, `failover` and
//! `failback` move the primary regions of namespaces, and `set-primary` and `remove-primary` create and remove them. The
//! work is done in `client::geo`; this module parses the flags and displays the results.

mod auto_failover;
mod check;
mod connect;
mod emptied;
mod late;
mod migration;
mod migration_report;
mod primary;
mod protect;
mod removal;
mod status;
mod verify;
mod verify_report;

pub(crate) use migration::one as move_one;

use clap::Subcommand;
use client::exit::Failure;
use parity::MoveKind;
use term::flags::AdminApiArgs;
use term::format::OutputArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum GeoCommand {
    /// Register two regions in each other, and wait until they are connected
    Connect(connect::ConnectArgs),
    /// Make standby regions mirror all state of a namespace or a tenant
    Protect(protect::ProtectArgs),
    /// End the protection of a namespace or a tenant; it stays replicated
    Unprotect(protect::ScopeArgs),
    /// Remove a region, also a lost one, from all tenants, namespaces, topics and automatic failovers of the others
    RemoveRegion(removal::RemoveRegionArgs),
    /// Let a region that has started on empty disks serve its formerly protected namespaces without their data
    StartFresh(emptied::StartFreshArgs),
    /// Register a witness in all regions, as a voter on automatic failovers
    AddWitness(auto_failover::AddWitnessArgs),
    /// Remove a witness from all regions
    RemoveWitness(auto_failover::RemoveWitnessArgs),
    /// Pause the automatic failover of namespaces: the primary serves without a lease, and no standby takes over
    PauseFailover(auto_failover::PauseArgs),
    /// Resume the automatic failover of namespaces, with their current regions and all witnesses as voters
    ResumeFailover(protect::ScopeArgs),
    /// Check whether namespaces could move to a region now without loss, and name every obstacle
    Check(check::CheckArgs),
    /// Show replication lag, link health, and the messages that only this region has (RPO)
    Status(status::StatusArgs),
    /// Verify that regions have the same messages, or show the first difference
    Verify(verify::VerifyArgs),
    /// Planned move of namespaces to another primary region, without loss or duplicates
    Switchover(migration::SwitchoverArgs),
    /// Make another region the primary when the current one is lost, and report what may be missing
    Failover(migration::FailoverArgs),
    /// Return to a recovered region: it catches up, is verified, and becomes the primary again
    Failback(migration::SwitchoverArgs),
    /// List, publish or drop the late messages that former primary regions hold
    Late(late::LateArgs),
    /// Give a namespace a primary region: other regions redirect its clients there
    SetPrimary(primary::SetArgs),
    /// Remove the primary region of a namespace: every region serves its own clients
    RemovePrimary(primary::NamespaceArgs),
}

/// Connection to the first region contacted, and the output format.
#[derive(Debug, clap::Args)]
struct CommonArgs {
    #[command(flatten)]
    api: AdminApiArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// Runs one command.
pub(crate) fn run(command: GeoCommand) -> Result<(), Failure> {
    match command {
        GeoCommand::Connect(args) => connect::run(&args),
        GeoCommand::Protect(args) => protect::protect(&args),
        GeoCommand::Unprotect(args) => protect::unprotect(&args),
        GeoCommand::RemoveRegion(args) => removal::run(&args),
        GeoCommand::StartFresh(args) => emptied::start_fresh(&args),
        GeoCommand::AddWitness(args) => auto_failover::add_witness(&args),
        GeoCommand::RemoveWitness(args) => auto_failover::remove_witness(&args),
        GeoCommand::PauseFailover(args) => auto_failover::set_paused(&args.scope, Some(args.force)),
        GeoCommand::ResumeFailover(args) => auto_failover::set_paused(&args, None),
        GeoCommand::Check(args) => check::run(&args),
        GeoCommand::Status(args) => status::run(&args),
        GeoCommand::Verify(args) => verify::run(&args),
        GeoCommand::Switchover(args) => migration::switchover(&args, MoveKind::Switchover),
        GeoCommand::Failover(args) => migration::failover(&args),
        GeoCommand::Failback(args) => migration::switchover(&args, MoveKind::Failback),
        GeoCommand::Late(args) => late::run(&args),
        GeoCommand::SetPrimary(args) => primary::set(&args),
        GeoCommand::RemovePrimary(args) => primary::remove(&args),
    }
}
