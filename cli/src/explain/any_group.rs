//! The diagnosis of groups of any kind, by that of their protocol, and `meridian explain topic`.

use super::{group, service, subscription};
use crate::admin::show::columns;
use crate::finding::{Finding, Level, one_line, print_json};
use crate::lag;
use api::lag::{GroupKind, GroupLag, GroupList};
use base::{Domain, NamespaceName, TopicName};
use client::admin::api::Api;
use client::exit::Failure;
use client::http::HttpClient;
use client::node::{NodeClient, parse_topic};
use client::runtime::block_on;
use serde_json::json;
use std::cmp::Reverse;
use term::flags::RegionArgs;
use term::format::OutputArgs;

/// The groups with the largest lag that are diagnosed.
const DIAGNOSED_MAX: usize = 20;

#[derive(Debug, clap::Args)]
#[command(after_help = "Exit code 0: nothing blocks a group; 1: one is blocked, and the remedy is printed.\n\n\
Example:\n  meridian explain topic acme/orders/paid")]
pub(crate) struct TopicArgs {
    /// The topic: NAME or TENANT/NAMESPACE/NAME
    topic: String,
    #[command(flatten)]
    region: RegionArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// The findings of each group, most severe first. Those of a Kafka group cover all its topics, and stand with the first.
pub(crate) async fn findings_of(node: &NodeClient, groups: &[GroupLag]) -> Vec<Vec<Finding>> {
    let mut all = Vec::new();
    for (index, group) in groups.iter().enumerate() {
        let GroupLag { name, kind, topic, .. } = group;
        let is_same = |other: &&GroupLag| other.kind == *kind && other.name == *name;
        let is_repeated = || groups[..index].iter().any(|other| is_same(&other));
        let found = match kind {
            _ if index >= DIAGNOSED_MAX => Ok(Vec::new()),
            GroupKind::Kafka if is_repeated() => Ok(Vec::new()),
            GroupKind::Kafka => match group::fetch(node, topic.namespace(), name).await {
                Ok(report) => {
                    let rows = Vec::from_iter(groups.iter().filter(is_same).cloned());
                    Ok(group::findings(node, topic.namespace(), &report, &rows).await)
                }
                Err(failure) => Err(failure),
            },
            GroupKind::Subscription | GroupKind::Share => subscription::findings(node, topic, name).await,
            GroupKind::Queue | GroupKind::Mqtt => service::findings(node, group).await,
        };
        let mut findings = found.unwrap_or_else(|failure| vec![Level::Note.of("not-diagnosed", failure.reason())]);
        findings.sort_by_key(|finding| Reverse(finding.level));
        all.push(findings);
    }
    all
}

pub(crate) fn lines_of(groups: &[GroupLag], findings: &[Vec<Finding>]) -> Vec<String> {
    let mut lines = Vec::new();
    for (group, own) in groups.iter().zip(findings).filter(|(_, own)| !own.is_empty()) {
        let place = if group.kind == GroupKind::Kafka { String::new() } else { format!(" on {}", group.topic.local()) };
        lines.extend((groups.len() > 1).then(|| one_line(&format!("{} ({}){place}:", group.name, group.kind.name()))));
        lines.extend(own.iter().flat_map(Finding::lines));
    }
    lines
}

async fn fetch(
    region: &RegionArgs,
    namespace: &NamespaceName,
    topic: Option<&TopicName>,
    name: Option<&str>,
) -> Result<GroupList, Failure> {
    let api = Api::new(HttpClient::new(region.api.access()?.web, region.node()?.caller));
    lag::fetch(&api, namespace, topic, name).await
}

pub(super) fn run(args: &TopicArgs) -> Result<(), Failure> {
    let topic = parse_topic(&args.topic)?;
    if !topic.is_persistent() {
        return Err(Failure::usage(format!(
            "{topic} keeps no messages, so it has no lag: see `meridian explain subscription`"
        )));
    }
    let list = block_on(fetch(&args.region, topic.namespace(), Some(&topic), None))?;
    report(&args.region, args.output, &list)
}

/// `meridian explain group`. A Kafka group takes precedence, and keeps the form of its report.
pub(super) fn run_named(args: &group::GroupArgs) -> Result<(), Failure> {
    let namespace = NamespaceName::parse(args.namespace()).map_err(Failure::usage)?;
    let missing = match block_on(group::fetch(&args.region.node()?, &namespace, &args.group)) {
        Ok(found) => {
            // Naming a topic spares the server a search for subscriptions.
            let most = found.partitions.iter().max_by_key(|row| row.lag);
            let topic = most.and_then(|row| TopicName::new(Domain::Persistent, namespace.clone(), &row.topic).ok());
            let list =
                topic.and_then(|topic| block_on(fetch(&args.region, &namespace, Some(&topic), Some(&args.group))).ok());
            let rows = list.into_iter().flat_map(|list| list.groups).filter(|row| row.kind == GroupKind::Kafka);
            let rows = Vec::from_iter(rows);
            let node = args.region.node()?;
            let findings = block_on(async { Ok(group::findings(&node, &namespace, &found, &rows).await) })?;
            return group::print(args, &found, rows.first(), &findings);
        }
        Err(failure) if failure.status() == Some(404) => failure,
        Err(failure) => return Err(failure),
    };
    match block_on(fetch(&args.region, &namespace, None, Some(&args.group))) {
        Ok(list) if !list.groups.is_empty() => report(&args.region, args.output, &list),
        Ok(list) => lag::require_complete(&list).and(Err(missing)),
        Err(_) => Err(missing),
    }
}

/// Prints the lag and the findings of groups, and fails if one is blocked.
fn report(region: &RegionArgs, output: OutputArgs, list: &GroupList) -> Result<(), Failure> {
    let node = region.node()?;
    let groups = &list.groups;
    let findings = block_on(async { Ok(findings_of(&node, groups).await) })?;
    let firsts = groups.iter().zip(&findings).filter_map(|(group, own)| Some((group, own.first()?)));
    let worst = firsts.min_by_key(|(_, first)| Reverse(first.level));
    if output.is_json() {
        let (level, verdict) = worst.map(|(_, first)| (first.level, first.code)).unzip();
        let groups = Vec::from_iter(groups.iter().zip(&findings).map(|(group, own)| {
            let mut fields = json!(group);
            fields["findings"] = json!(own);
            fields
        }));
        print_json(&json!({ "level": level, "verdict": verdict, "groups": groups, "errors": list.errors }))?;
    } else if groups.is_empty() {
        lag::require_complete(list)?;
        term::output("no subscription, Kafka group, queue or MQTT session reads this topic")?;
    } else {
        term::output(
            &[columns(&lag::rows(groups, true)), lines_of(groups, &findings)].join(&String::new()).join("\n"),
        )?;
    }
    lag::warn(list);
    match worst.filter(|(_, first)| first.level == Level::Problem) {
        Some((group, first)) => {
            Err(Failure::refused(format!("group {} is blocked: {}", one_line(&group.name), first.code)))
        }
        None => Ok(()),
    }
}
