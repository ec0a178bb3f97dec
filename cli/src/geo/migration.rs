//! `meridian geo switchover`, `failover` and `failback`: their flags.
//!
//! **Out of scope**  The moves (`client::geo::migration`), output (`migration_report`).

use super::CommonArgs;
use super::migration_report::{MoveTally, to_json};
use base::{NamespaceName, RegionName};
use client::access::ClientConfig;
use client::clock;
use client::exit::Failure;
use client::geo::migration;
use client::geo::regions::parse_region_arg;
use client::geo::scope::Scope;
use client::runtime::block_on;
use parity::{MoveKind, MovePlan};
use std::time::Duration;
use term::duration::{seconds, within};

const SWITCHOVER_HELP: &str = "It may be interrupted at any moment and run again: it resumes where it stopped. The replication backlog is \
     sent before clients are paused; a namespace that is not ready in time stays where it is, and the reason is \
     printed.\n\nExit code 0: every namespace has the new primary region; 1: at least one does not.\n\nExamples:\n  meridian geo switchover --to \
     west --dry-run\n  meridian geo switchover --to west --namespace acme/orders\n  meridian geo failback --to east \
     --all";
const FAILOVER_HELP: &str = "Connect to a healthy region: --admin-url, --context or --region NAME=URL.\n\nExit code 0: every namespace \
     has the new primary region; 1: at least one does not.\n\nExamples:\n  meridian geo failover --to west --dry-run --admin-url http://west:8080\n  \
     meridian geo failover --to west --tenant acme";

/// Flags shared by the three commands.
#[derive(Debug, clap::Args)]
pub(crate) struct MoveArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// The new primary region
    #[arg(long, value_name = "REGION")]
    to: String,
    /// Only this namespace
    #[arg(long, value_name = "TENANT/NAMESPACE", conflicts_with_all = ["tenant", "all"])]
    namespace: Option<String>,
    /// Only the namespaces of this tenant
    #[arg(long, value_name = "TENANT", conflicts_with = "all")]
    tenant: Option<String>,
    /// Every namespace that is replicated to the new primary region [default]
    #[arg(long)]
    all: bool,
    /// Only show what would be done and what blocks it
    #[arg(long)]
    dry_run: bool,
    /// How to reach a region, instead of its registered address: NAME=URL or NAME=CONTEXT; may be repeated
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
    /// Number of namespaces moved concurrently
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = clap::value_parser!(u16).range(1..=256))]
    parallel: u16,
}

/// Flags of the planned moves, `switchover` and `failback`.
#[derive(Debug, clap::Args)]
#[command(after_help = SWITCHOVER_HELP)]
pub(crate) struct SwitchoverArgs {
    #[command(flatten)]
    moving: MoveArgs,
    /// Maximum pause for producers and consumers, 1s to 9s; a namespace that needs longer is not moved
    #[arg(long, value_name = "DURATION", default_value = "2s", value_parser = within(seconds, "1s", "9s"))]
    pause: Duration,
    /// Move despite unacknowledged messages; they are redelivered in the new primary region
    #[arg(long)]
    redeliver: bool,
    /// Move although consumers would skip messages, or deleted data would come back
    #[arg(long)]
    accept_loss: bool,
}

#[derive(Debug, clap::Args)]
#[command(after_help = FAILOVER_HELP)]
pub(crate) struct FailoverArgs {
    #[command(flatten)]
    moving: MoveArgs,
    /// Fail over even though messages are known to be missing until the old primary region is back
    #[arg(long)]
    accept_loss: bool,
}

/// Runs `switchover` or `failback`.
pub(super) fn switchover(args: &SwitchoverArgs, kind: MoveKind) -> Result<(), Failure> {
    let mut plan = plan(&args.moving, kind)?;
    plan.pause_max = args.pause;
    plan.redelivers = args.redeliver;
    plan.accepts_loss = args.accept_loss;
    run(&args.moving, plan)
}

/// Runs `failover`.
pub(super) fn failover(args: &FailoverArgs) -> Result<(), Failure> {
    let plan = MovePlan { accepts_loss: args.accept_loss, ..plan(&args.moving, MoveKind::Failover)? };
    run(&args.moving, plan)
}

fn plan(args: &MoveArgs, kind: MoveKind) -> Result<MovePlan, Failure> {
    let to = RegionName::parse(&args.to).map_err(Failure::usage)?;
    Ok(MovePlan {
        kind,
        to,
        is_dry_run: args.dry_run,
        accepts_loss: false,
        redelivers: false,
        pause_max: Duration::ZERO,
    })
}

fn run(args: &MoveArgs, plan: MovePlan) -> Result<(), Failure> {
    let scope = Scope::read(args.tenant.as_deref(), args.namespace.as_deref(), None)?;
    let regions = args.region.iter().map(|text| parse_region_arg(text)).collect::<Result<Vec<_>, _>>()?;
    let first = args.common.api.access()?;
    let began = clock::now();
    let mut tally = MoveTally::new(plan.clone(), args.common.output.is_json());
    block_on(migration::move_all(first, &regions, &scope, plan, usize::from(args.parallel), &mut tally))?;
    tally.finish(clock::now() - began)
}

/// Moves one namespace and returns its `--json` output.
///
/// # Errors
/// If the first region cannot list the namespace's regions.
pub(crate) async fn one(
    first: ClientConfig,
    namespace: NamespaceName,
    plan: MovePlan,
) -> Result<serde_json::Value, Failure> {
    let report = migration::move_one(first, &namespace, plan).await?;
    Ok(report.map(|report| to_json(&namespace, &report)).unwrap_or_default())
}
