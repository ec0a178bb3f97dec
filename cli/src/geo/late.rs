//! `meridian geo late`: the messages that a former primary region had stored, and that were not published automatically.
//!
//! **Out of scope**  The requests (`client::geo::late`).

use super::CommonArgs;
use api::late::{HoldReason, LateOp};
use client::exit::Failure;
use client::geo::late::{self, LateTopic};
use client::geo::regions::parse_region_arg;
use client::geo::scope::Scope;
use client::runtime::block_on;
use parity::{format_bytes, pluralize};
use serde_json::json;
use std::collections::BTreeSet;

#[derive(Debug, clap::Args)]
#[command(
    group = clap::ArgGroup::new("scope").args(["namespace", "topic"]).required(true),
    after_help = "A region that returns after a failover has its unreplicated messages published by the new primary. It holds those that \
could repeat a result or replace a newer value. A value whose key has a newer one is never published.\n\nExamples:\n  \
meridian geo late list --namespace acme/orders\n  meridian geo late publish --topic acme/orders/payments --reason input\n  \
meridian geo late drop --namespace acme/orders"
)]
pub(crate) struct LateArgs {
    /// What to do with the held messages
    #[arg(ignore_case = true, default_value = "list")]
    action: Action,
    #[command(flatten)]
    common: CommonArgs,
    /// All topics of this namespace
    #[arg(long, value_name = "TENANT/NAMESPACE")]
    namespace: Option<String>,
    /// This topic, with all its partitions
    #[arg(long, value_name = "TOPIC")]
    topic: Option<String>,
    /// Publish or drop only those that are held for this reason
    #[arg(long, value_name = "REASON", value_parser = parse_reason)]
    reason: Option<HoldReason>,
    /// How to reach a region, instead of its registered address: NAME=URL or NAME=CONTEXT; may be repeated
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Action {
    /// Count them, by topic and reason
    List,
    /// Publish them
    Publish,
    /// Delete them for good
    Drop,
}

fn parse_reason(text: &str) -> Result<HoldReason, String> {
    let found = HoldReason::ALL.into_iter().find(|reason| reason.name().eq_ignore_ascii_case(text.trim()));
    found.ok_or_else(|| format!("the reasons are {}", HoldReason::ALL.map(HoldReason::name).join(", ")))
}

pub(super) fn run(args: &LateArgs) -> Result<(), Failure> {
    let scope = Scope::read(None, args.namespace.as_deref(), args.topic.as_deref())?;
    let regions = args.region.iter().map(|text| parse_region_arg(text)).collect::<Result<Vec<_>, _>>()?;
    let op = match args.action {
        Action::List if args.reason.is_some() => return Err(Failure::usage("--reason applies to publish and drop")),
        Action::List => LateOp::List,
        Action::Publish => LateOp::Publish(args.reason),
        Action::Drop => LateOp::Drop(args.reason),
    };
    let topics = block_on(late::apply(args.common.api.access()?, &regions, &scope, op))?;
    args.common.output.print(&json!({ "topics": topics }), &describe(&topics, op).join("\n"))
}

fn describe(topics: &[LateTopic], op: LateOp) -> Vec<String> {
    let removed = pluralize(topics.iter().map(|one| one.status.removed).sum::<u64>(), "late message");
    let mut lines = match op {
        LateOp::List => Vec::new(),
        LateOp::Publish(_) => vec![format!("{removed} published")],
        LateOp::Drop(_) => vec![format!("{removed} dropped")],
    };

    let mut reasons = BTreeSet::new();
    for LateTopic { region, topic, status } in topics {
        if status.is_publishing {
            lines.push(format!("{region}  {topic}  is still sending its late messages to the primary"));
        }
        for (reason, held) in &status.held {
            reasons.insert(*reason);
            let messages = pluralize(held.messages, "message");
            lines.push(format!("{region}  {topic}  {messages}, {}  {}", format_bytes(held.bytes), reason.name()));
        }
    }
    lines.extend(reasons.iter().map(|reason| format!("  {}: {}", reason.name(), reason.explanation())));
    if reasons.is_empty() {
        lines.push("no late message is held".to_owned());
    }
    lines
}
