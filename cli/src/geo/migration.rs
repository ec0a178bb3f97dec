//! `meridian geo switchover`, `failover` and `failback`: many namespaces concurrently, each driven by a [`PrimaryMove`].
//!
//! **Invariants**
//! - V1  there is no local state: an interrupted command resumes from the regions' records when it is run again.
//! - V2  a blocked namespace does not delay the others; the last line names the first one.
//!
//! **Out of scope**  Decisions and timeouts (`parity::PrimaryMove`), requests (`rpc`), output (`migration_report`).

use super::CommonArgs;
use super::migration_report::{MoveReport, MoveTally, to_json};
use super::policies;
use super::regions::parse_region_arg;
use super::rpc;
use super::scope::Scope;
use super::topology::Topology;
use super::verify;
use crate::access::ClientConfig;
use crate::clock;
use crate::exit::Failure;
use crate::runtime::block_on;
use base::{Mono, NamespaceName, Now, RegionName};
use parity::{MoveKind, MoveOutcome, MovePlan, MoveProgress, PrimaryMove};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

const SWITCHOVER_HELP: &str = "It may be interrupted at any moment and run again: it resumes where it stopped. The replication backlog is \
     sent before clients are paused; a namespace that is not ready in time stays where it is, and why is \
     printed.\n\nExit code 0: all of them are there; 1: one is not.\n\nExamples:\n  meridian geo switchover --to \
     west --dry-run\n  meridian geo switchover --to west --namespace acme/orders\n  meridian geo failback --to east \
     --all";
const FAILOVER_HELP: &str = "Connect to a healthy region: --admin-url, --context or --region NAME=URL.\n\nExit code 0: all of them are \
     there; 1: one is not.\n\nExamples:\n  meridian geo failover --to west --dry-run --admin-url http://west:8080\n  \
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
    /// Every namespace that is replicated there [default]
    #[arg(long)]
    all: bool,
    /// Only show what would be done and what blocks it
    #[arg(long)]
    dry_run: bool,
    /// Address or context of a region; may be repeated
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
    /// Maximum pause for producers and consumers; a namespace that needs longer is not moved
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=9))]
    pause: u64,
    /// Move despite unacknowledged messages; they are redelivered in the new primary region
    #[arg(long)]
    redeliver: bool,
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
    (plan.pause_max, plan.redelivers) = (Duration::from_secs(args.pause), args.redeliver);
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
    let first = args.common.access()?;
    let began = clock::now();
    let mut tally = MoveTally::new(plan.clone(), args.common.json);
    block_on(async {
        let topology = Topology::discover(first, &scope.path(), &regions).await?;
        if !topology.known.contains_key(&plan.to) {
            let known: Vec<&str> = topology.known.keys().map(RegionName::as_str).collect();
            let (to, own, known) = (&plan.to, &topology.regions.own, known.join(", "));
            let reason =
                format!("region {own} knows no region {to}, only {known}: see `meridian admin clusters create`");
            return Err(Failure::refused(reason));
        }
        let namespaces = verify::namespaces(&topology.regions, &scope).await?;
        let is_one = matches!(scope, Scope::Namespace(_));
        let migration = Migration { topology, plan, is_one, began };
        migration.run(namespaces.into_iter().collect(), usize::from(args.parallel), &mut tally).await
    })?;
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
    let topology = Topology::discover(first, &Scope::Namespace(namespace.clone()).path(), &[]).await?;
    let migration = Arc::new(Migration { topology, plan, is_one: true, began: clock::now() });
    let (progress_tx, _) = mpsc::channel(1);
    let report = migration.drive(&namespace, &progress_tx).await?;
    Ok(report.map(|report| to_json(&namespace, &report)).unwrap_or_default())
}

/// State shared by all moves of one command.
struct Migration {
    topology: Topology,
    plan: MovePlan,
    /// The user named the namespace, so it is reported even if it is not replicated to the target.
    is_one: bool,
    began: Instant,
}

type ProgressUpdate = (NamespaceName, MoveProgress);

const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);
/// Capacity of the progress channel; further updates are dropped.
const UPDATES_MAX: usize = 256;

impl Migration {
    async fn run(self, namespaces: Vec<NamespaceName>, parallel: usize, tally: &mut MoveTally) -> Result<(), Failure> {
        let migration = Arc::new(self);
        let (progress_tx, mut progress_rx) = mpsc::channel::<ProgressUpdate>(UPDATES_MAX);
        let (mut running, mut queued) = (JoinSet::new(), namespaces.into_iter());
        tally.expect(queued.len());
        let mut ticks = tokio::time::interval(PROGRESS_INTERVAL);
        loop {
            while running.len() < parallel
                && let Some(namespace) = queued.next()
            {
                let (migration, progress_tx) = (Arc::clone(&migration), progress_tx.clone());
                running.spawn(async move { (namespace.clone(), migration.drive(&namespace, &progress_tx).await) });
            }
            tokio::select! {
                done = running.join_next() => match done {
                    Some(done) => {
                        let (namespace, outcome) = done.map_err(|error| Failure::io("moving", error))?;
                        tally.record_result(&namespace, outcome)?; // V2
                    }
                    None => return Ok(()),
                },
                Some((namespace, progress)) = progress_rx.recv() => tally.record_progress(namespace, progress),
                _ = ticks.tick() => tally.show(),
            }
        }
    }

    fn now(&self) -> Now {
        let mono = u64::try_from((clock::now() - self.began).as_nanos()).unwrap_or(u64::MAX);
        Now { mono: Mono(mono), wall_ms: clock::wall_ms() }
    }

    /// What blocks publishing after a failover. It is read afterwards, so that it cannot delay or prevent one.
    async fn warnings(&self, namespace: &NamespaceName, outcome: &MoveOutcome) -> Vec<String> {
        let is_failover = self.plan.kind == MoveKind::Failover && !matches!(outcome, MoveOutcome::Rejected(_));
        let (true, Ok(http)) = (is_failover, self.topology.http(&self.plan.to)) else { return Vec::new() };
        match policies::read(http, namespace).await {
            Ok(policies) => {
                policies.failover_warnings(namespace, &self.plan.to, |region| self.topology.http(region).is_ok())
            }
            Err(failure) => vec![format!("cannot check whether geoDurability blocks publishing: {failure}")],
        }
    }

    /// Moves one namespace; `None` if it is not replicated to the target.
    async fn drive(
        self: &Arc<Self>,
        namespace: &NamespaceName,
        progress_tx: &mpsc::Sender<ProgressUpdate>,
    ) -> Result<Option<MoveReport>, Failure> {
        let regions = self.topology.namespace_regions(namespace).await?;
        let is_there = regions.len() > 1 && regions.iter().any(|place| place.name == self.plan.to);
        if !self.is_one && !is_there {
            return Ok(None);
        }
        // V1: starts from the regions' records.
        let mut moving = PrimaryMove::new(self.now(), self.plan.clone(), regions);
        loop {
            if let Some(outcome) = moving.outcome().cloned() {
                return Ok(Some(MoveReport { warnings: self.warnings(namespace, &outcome).await, outcome }));
            }
            // If the channel is full, the next update replaces this one.
            let _ = progress_tx.try_send((namespace.clone(), moving.progress()));
            let delay = moving.delay(self.now().mono);
            if !delay.is_zero() {
                tokio::time::sleep(delay).await;
            }
            let mut tasks = JoinSet::new();
            for query in moving.requests() {
                let (migration, namespace) = (Arc::clone(self), namespace.clone());
                tasks.spawn(async move {
                    let response = rpc::send(&migration.topology, &namespace, &query).await;
                    (query.region, response)
                });
            }
            while let Some(joined) = tasks.join_next().await {
                let (region, response) = joined.map_err(|error| Failure::io("moving", error))?;
                moving.handle_response(self.now(), &region, response);
            }
        }
    }
}
