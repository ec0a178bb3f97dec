//! `meridian explain subscription`: fetches a subscription's state and reports why it receives no messages.
//!
//! **Out of scope**  The diagnosis itself (`causes`).

use super::causes;
use super::causes::{ConsumePermissions, DispatchState, Evidence};
use crate::finding::{Finding, Level, one_line, print_json};
use api::stats::TopicStats;
use base::{SubscriptionName, TopicName};
use client::cause::Cause;
use client::clock;
use client::exit::Failure;
use client::http::{HttpResponse, encode};
use client::node::{NodeClient, parse_topic, read, topic_path};
use client::runtime::block_on;
use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use term::flags::RegionArgs;
use term::format::OutputArgs;

/// Partitions queried concurrently.
const REQUESTS_MAX: usize = 16;
/// Maximum partitions in the text output, most severe first.
const SHOWN_MAX: usize = 8;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Requires permission to consume from the subscription; --role requires an admin of its tenant.\n\
Exit code 0: nothing blocks delivery; 1: delivery is blocked, and the remedy is printed.\n\n\
Examples:\n  meridian explain subscription acme/orders/paid billing\n  \
meridian explain subscription acme/orders/paid billing --role billing-app --json"
)]
pub(crate) struct SubscriptionArgs {
    /// The topic, with or without partitions, or one partition
    topic: String,
    /// The subscription's name
    subscription: String,
    /// Also check whether this role may consume it
    #[arg(long, value_name = "ROLE")]
    role: Option<String>,
    #[command(flatten)]
    region: RegionArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// What was found on a topic, or on one partition.
#[derive(Debug, Serialize)]
struct TopicResult {
    topic: TopicName,
    /// Both are `None` if the subscription does not exist or is not visible.
    backlog: Option<u64>,
    consumers: Option<usize>,
    findings: Vec<Finding>,
}

#[derive(Deserialize)]
struct Partitioned {
    partitions: BTreeMap<TopicName, TopicStats>,
}

pub(super) fn run(args: &SubscriptionArgs) -> Result<(), Failure> {
    let topic = parse_topic(&args.topic)?;
    let name = SubscriptionName::parse(&args.subscription).map_err(Failure::usage)?;
    let node = args.region.node()?;
    let mut parts = block_on(diagnose(&node, &topic, name.as_str(), args.role.as_deref()))?;
    parts.sort_by_key(|part| (Reverse(Level::worst(&part.findings)), Reverse(part.backlog), part.topic.partition()));
    let first = parts.first().and_then(|part| part.findings.first());
    if args.output.is_json() {
        let level = first.map(|first| first.level);
        let verdict = first.map(|first| first.code);
        print_json(
            &json!({ "topic": topic, "subscription": name.as_str(), "level": level, "verdict": verdict, "topics": parts }),
        )?;
    } else {
        term::output(&lines(name.as_str(), &parts).join("\n"))?;
    }
    match first.filter(|first| first.level == Level::Problem) {
        Some(first) => Err(Failure::refused(format!("subscription {name} is held up: {}", first.code))),
        None => Ok(()),
    }
}

/// The findings of all partitions, each kind once.
pub(super) async fn findings(node: &NodeClient, topic: &TopicName, name: &str) -> Result<Vec<Finding>, Failure> {
    let mut parts = diagnose(node, topic, name, None).await?;
    parts.sort_by_key(|part| Reverse(part.backlog));
    let mut seen = BTreeSet::new();
    let worst = Level::worst(parts.iter().flat_map(|part| &part.findings));
    let is_partitioned = parts.len() > 1;
    let of_part = |TopicResult { topic, findings, .. }| {
        let place = topic.partition().filter(|_| is_partitioned).map(|index| format!("in partition {index}, "));
        let place = place.unwrap_or_default();
        findings
            .into_iter()
            .map(move |finding: Finding| Finding { cause: format!("{place}{}", finding.cause), ..finding })
    };
    let mut all: Vec<Finding> = parts.into_iter().flat_map(of_part).collect();
    all.sort_by_key(|finding| Reverse(finding.level));
    // That one partition is fine says nothing while another is not.
    all.retain(|finding| seen.insert(finding.code) && (finding.level > Level::Ok || worst <= Level::Note));
    Ok(all)
}

async fn diagnose(
    node: &NodeClient,
    topic: &TopicName,
    name: &str,
    role: Option<&str>,
) -> Result<Vec<TopicResult>, Failure> {
    let (stats, rights) = tokio::join!(stats(node, topic), permissions(node, topic, name, role));
    let stats = match stats? {
        Ok(stats) => stats,
        Err(error) => {
            // The stats error would advise granting `produce`, so prefer the dispatcher's error.
            let denied = if error.status == 403 { dispatch_state(node, topic, name).await.1 } else { None };
            let finding = causes::of_error(topic, error.status, &denied.unwrap_or_else(|| error.reason()));
            let findings = vec![finding.ok_or_else(|| Failure::refused(error.reason()))?];
            return Ok(vec![TopicResult { topic: topic.clone(), backlog: None, consumers: None, findings }]);
        }
    };
    let rights = &rights?;
    let evaluate = async |(topic, stats): (TopicName, TopicStats)| {
        let (state, denied) = dispatch_state(node, &topic, name).await;
        let now_ms = state.as_ref().map_or_else(clock::wall_ms, |state| state.now);
        let evidence =
            Evidence { topic: &topic, name, stats: &stats, state: state.as_ref(), permissions: rights, denied, now_ms };
        let mut findings = causes::find(&evidence);
        let own = stats.subscriptions.get(name);
        findings.extend(own.and_then(|_| super::service::referral(&topic, name)));
        let (backlog, consumers) = own.map(|own| (own.backlog.msg_backlog, own.consumers.len())).unzip();
        TopicResult { topic, backlog, consumers, findings }
    };
    Ok(stream::iter(stats).map(evaluate).buffered(REQUESTS_MAX).collect().await)
}

/// Stats of the topic or of each partition, or the error response.
async fn stats(
    node: &NodeClient,
    topic: &TopicName,
) -> Result<Result<BTreeMap<TopicName, TopicStats>, HttpResponse>, Failure> {
    let path = format!("/admin/v2/{}", topic_path(topic));
    let response = node.request(&format!("{path}/stats")).await?;
    if response.is_success() {
        return Ok(Ok(BTreeMap::from([(topic.clone(), read(response)?)])));
    }
    if response.cause() != Some(Cause::QueryOfPartitionedTopic) {
        return Ok(Err(response));
    }
    let response = node.request(&format!("{path}/partitioned-stats")).await?;
    if !response.is_success() {
        return Ok(Err(response));
    }
    let Partitioned { partitions } = read(response)?;
    // A partition that was never used has no stats.
    Ok(Ok(if partitions.is_empty() { BTreeMap::from([(topic.clone(), TopicStats::default())]) } else { partitions }))
}

/// Needs admin permission; a failure only matters if `--role` was given.
async fn permissions(
    node: &NodeClient,
    topic: &TopicName,
    name: &str,
    role: Option<&str>,
) -> Result<ConsumePermissions, Failure> {
    let query = role.map(|role| format!("?role={}", encode(role))).unwrap_or_default();
    match node.get(&format!("/admin/v2/meridian/consumers/{}/{}{query}", topic_path(topic), encode(name))).await {
        Err(failure) if role.is_some() => {
            Err(failure.map_reason(|reason| format!("cannot read the permissions of --role: {reason}")))
        }
        found => Ok(found.unwrap_or_default()),
    }
}

/// The dispatcher state, or why the caller may not consume. An older node gives neither, leaving only the stats.
async fn dispatch_state(node: &NodeClient, topic: &TopicName, name: &str) -> (Option<DispatchState>, Option<String>) {
    match node.request(&format!("/admin/v2/meridian/dispatch/{}/{}", topic_path(topic), encode(name))).await {
        Ok(response) if response.status == 403 => {
            (None, response.json().get("reason").and_then(Value::as_str).map(str::to_owned))
        }
        response => (response.and_then(read).ok(), None),
    }
}

fn lines(name: &str, parts: &[TopicResult]) -> Vec<String> {
    let mut lines = Vec::new();
    for TopicResult { topic, backlog, consumers, findings } in parts.iter().take(SHOWN_MAX) {
        let known = backlog.zip(*consumers);
        let summary = known.map(|(backlog, consumers)| {
            format!(": backlog {backlog}, {}", parity::pluralize(consumers as u64, "consumer"))
        });
        lines.push(one_line(&format!("subscription {name} of {topic}{}", summary.unwrap_or_default())));
        lines.extend(findings.iter().flat_map(Finding::lines));
    }
    if let Some(more) = parts.len().checked_sub(SHOWN_MAX).filter(|more| *more > 0) {
        lines.push(format!("… and {}, none of them worse: see -o json", term::pluralize(more, "more partition")));
    }
    lines
}
