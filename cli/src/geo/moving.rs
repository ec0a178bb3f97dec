//! `meridian geo switchover`, `failover` and `failback`: many namespaces at once, each driven by a [`Move`].
//!
//! **Invariants**
//! - V1  nothing has to be kept: an interrupted command is run again and goes on where the regions' records say that it is.
//! - V2  one namespace that stays holds up no other; the last line names the first.
//!
//! **Not here**  What to ask and when to give up (`parity::Move`), requests (`courier`), the words (`moved`).

use super::CommonArgs;
use super::atlas::Atlas;
use super::courier;
use super::moved::{Report, Tally, described};
use super::policies;
use super::regions::named;
use super::scope::Scope;
use super::verify;
use crate::access::Access;
use crate::clock;
use crate::exit::Failure;
use crate::runtime::block_on;
use base::{Mono, NamespaceName, Now, RegionName};
use parity::{Kind, Move, Outcome, Plan, Progress};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

const AFTER_LEAVE: &str = "It may be interrupted at any moment and run again: it goes on where it was. What everybody has to wait for is \
sent first; a namespace that is not ready in time stays where it is, and why is printed.\n\nExit code 0: all of them are there; 1: one is \
not.\n\nExamples:\n  meridian geo switchover --to west --dry-run\n  meridian geo switchover --to west --namespace acme/orders\n  \
meridian geo failback --to east --all";
const AFTER_TAKE: &str = "Ask a region that is well: --admin-url, --context or --region NAME=URL.\n\nExit code 0: all of them are there; 1: \
one is not.\n\nExamples:\n  meridian geo failover --to west --dry-run --admin-url http://west:8080\n  meridian geo failover --to west --tenant acme";

/// What is common to the three.
#[derive(Debug, clap::Args)]
pub(crate) struct MoveArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// The region that is to be the home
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
    /// Only say what would be done, and what stands in the way
    #[arg(long)]
    dry_run: bool,
    /// Where a region is, or the context with which it is asked; may be given more than once
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
    /// Namespaces that move at the same time
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = clap::value_parser!(u16).range(1..=256))]
    parallel: u16,
}

/// Of what leaves a home in order.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_LEAVE)]
pub(crate) struct LeaveArgs {
    #[command(flatten)]
    moving: MoveArgs,
    /// How long publishers and consumers may have to wait; a namespace that needs longer stays where it is
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=9))]
    pause: u64,
    /// Leave although messages were delivered and not acknowledged: they are delivered again in the new home
    #[arg(long)]
    redeliver: bool,
}

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_TAKE)]
pub(crate) struct FailoverArgs {
    #[command(flatten)]
    moving: MoveArgs,
    /// Take over although messages are known to be missing there until the old home is back
    #[arg(long)]
    accept_loss: bool,
}

/// Runs `switchover` or `failback`.
pub(super) fn leave(args: &LeaveArgs, kind: Kind) -> Result<(), Failure> {
    let mut plan = plan(&args.moving, kind)?;
    (plan.pause_max, plan.redelivers) = (Duration::from_secs(args.pause), args.redeliver);
    run(&args.moving, plan)
}

/// Runs `failover`.
pub(super) fn take(args: &FailoverArgs) -> Result<(), Failure> {
    let plan = Plan { accepts_loss: args.accept_loss, ..plan(&args.moving, Kind::Failover)? };
    run(&args.moving, plan)
}

fn plan(args: &MoveArgs, kind: Kind) -> Result<Plan, Failure> {
    let to = RegionName::parse(&args.to).map_err(Failure::usage)?;
    Ok(Plan { kind, to, is_dry: args.dry_run, accepts_loss: false, redelivers: false, pause_max: Duration::ZERO })
}

fn run(args: &MoveArgs, plan: Plan) -> Result<(), Failure> {
    let scope = Scope::read(args.tenant.as_deref(), args.namespace.as_deref(), None)?;
    let places = args.region.iter().map(|text| named(text)).collect::<Result<Vec<_>, _>>()?;
    let first = args.common.access()?;
    let began = clock::now();
    let mut tally = Tally::new(plan.clone(), args.common.json);
    block_on(async {
        let atlas = Atlas::find(first, &scope.path(), &places).await?;
        if !atlas.known.contains_key(&plan.to) {
            let known: Vec<&str> = atlas.known.keys().map(RegionName::as_str).collect();
            let (to, own, known) = (&plan.to, &atlas.regions.own, known.join(", "));
            let reason =
                format!("region {own} knows no region {to}, only {known}: see `meridian admin clusters create`");
            return Err(Failure::refused(reason));
        }
        let namespaces = verify::namespaces(&atlas.regions, &scope).await?;
        let is_one = matches!(scope, Scope::Namespace(_));
        let convoy = Convoy { atlas, plan, is_one, began };
        convoy.run(namespaces.into_iter().collect(), usize::from(args.parallel), &mut tally).await
    })?;
    tally.end(clock::now() - began)
}

/// Moves one namespace, and answers what `--json` prints of it.
///
/// # Errors
/// When the first region does not say where the namespace and the others are.
pub(crate) async fn one(first: Access, namespace: NamespaceName, plan: Plan) -> Result<serde_json::Value, Failure> {
    let atlas = Atlas::find(first, &Scope::Namespace(namespace.clone()).path(), &[]).await?;
    let convoy = Arc::new(Convoy { atlas, plan, is_one: true, began: clock::now() });
    let (tell, _) = mpsc::channel(1);
    let report = convoy.drive(&namespace, &tell).await?;
    Ok(report.map(|report| described(&namespace, &report)).unwrap_or_default())
}

/// What the moves of one command share.
struct Convoy {
    atlas: Atlas,
    plan: Plan,
    /// The user named the namespace: it is told why it stays, whatever that is.
    is_one: bool,
    began: Instant,
}

type Told = (NamespaceName, Progress);

/// How often people are told how far it is.
const TELL_EVERY: Duration = Duration::from_millis(250);
/// Words about progress that nobody has read yet; more are not kept.
const TOLD_MAX: usize = 256;

impl Convoy {
    async fn run(self, namespaces: Vec<NamespaceName>, parallel: usize, tally: &mut Tally) -> Result<(), Failure> {
        let convoy = Arc::new(self);
        let (tell, mut told) = mpsc::channel::<Told>(TOLD_MAX);
        let (mut under_way, mut waiting) = (JoinSet::new(), namespaces.into_iter());
        tally.expect(waiting.len());
        let mut ticks = tokio::time::interval(TELL_EVERY);
        loop {
            while under_way.len() < parallel
                && let Some(namespace) = waiting.next()
            {
                let (convoy, tell) = (Arc::clone(&convoy), tell.clone());
                under_way.spawn(async move { (namespace.clone(), convoy.drive(&namespace, &tell).await) });
            }
            tokio::select! {
                done = under_way.join_next() => match done {
                    Some(done) => {
                        let (namespace, outcome) = done.map_err(|error| Failure::io("moving", error))?;
                        tally.take(&namespace, outcome)?; // V2
                    }
                    None => return Ok(()),
                },
                Some((namespace, progress)) = told.recv() => tally.note(namespace, progress),
                _ = ticks.tick() => tally.show(),
            }
        }
    }

    fn now(&self) -> Now {
        let mono = u64::try_from((clock::now() - self.began).as_nanos()).unwrap_or(u64::MAX);
        Now { mono: Mono(mono), wall_ms: clock::wall_ms() }
    }

    /// What blocks publishing after a failover. It is read afterwards, so that it cannot delay or prevent one.
    async fn warnings(&self, namespace: &NamespaceName, outcome: &Outcome) -> Vec<String> {
        let is_failover = self.plan.kind == Kind::Failover && !matches!(outcome, Outcome::Refused(_));
        let (true, Ok(http)) = (is_failover, self.atlas.http(&self.plan.to)) else { return Vec::new() };
        match policies::read(http, namespace).await {
            Ok(policies) => {
                policies.failover_warnings(namespace, &self.plan.to, |region| self.atlas.http(region).is_ok())
            }
            Err(failure) => vec![format!("cannot check whether geoDurability blocks publishing: {failure}")],
        }
    }

    /// Moves one namespace; `None`: it does not concern it.
    async fn drive(
        self: &Arc<Self>,
        namespace: &NamespaceName,
        tell: &mpsc::Sender<Told>,
    ) -> Result<Option<Report>, Failure> {
        let places = self.atlas.places(namespace).await?;
        let is_there = places.len() > 1 && places.iter().any(|place| place.name == self.plan.to);
        if !self.is_one && !is_there {
            return Ok(None);
        }
        // V1: it begins with what the regions say.
        let mut moving = Move::new(self.now(), self.plan.clone(), places);
        loop {
            if let Some(outcome) = moving.outcome().cloned() {
                return Ok(Some(Report { warnings: self.warnings(namespace, &outcome).await, outcome }));
            }
            // When nobody has time to read it, the next word will do.
            let _ = tell.try_send((namespace.clone(), moving.progress()));
            let rest = moving.rest(self.now().mono);
            if !rest.is_zero() {
                tokio::time::sleep(rest).await;
            }
            let mut asked = JoinSet::new();
            for question in moving.asks() {
                let (convoy, namespace) = (Arc::clone(self), namespace.clone());
                asked.spawn(async move {
                    let answer = courier::ask(&convoy.atlas, &namespace, &question).await;
                    (question.region, answer)
                });
            }
            while let Some(answered) = asked.join_next().await {
                let (region, answer) = answered.map_err(|error| Failure::io("moving", error))?;
                moving.take(self.now(), &region, answer);
            }
        }
    }
}
