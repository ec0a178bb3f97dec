//! `meridian group`: the readers of topics in every protocol, which are subscriptions, Kafka's groups, queues and MQTT sessions.
//!
//! **Tests**  `chaos/live/python/cli/groups.py`.

mod changes;
mod selection;

use crate::admin::show::columns;
use crate::finding::{Finding, one_line};
use crate::namespace_args::NamespaceArgs;
use crate::{explain, lag};
use api::group_admin::GroupReport;
use api::lag::{GroupKind, GroupLag};
use base::NamespaceName;
use client::exit::Failure;
use client::runtime::block_on;
use selection::{Filter, Named};
use serde_json::{Value, json};
use std::collections::BTreeMap;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum GroupCommand {
    /// List the groups of a namespace, the largest lag first
    #[command(
        visible_alias = "ls",
        after_help = "LAG is the number of messages that a group has not acknowledged or committed, \
        and OLDEST is how long the first of them has waited. The exit code is 1 if a part of the region did not respond.\n\nExample:\n  meridian group list acme/orders"
    )]
    List {
        /// The namespace, as with --namespace
        #[arg(value_name = "TENANT/NAMESPACE", value_parser = NamespaceName::parse, conflicts_with = "namespace")]
        named: Option<NamespaceName>,
        #[command(flatten)]
        filter: Filter,
    },
    /// Show a group's lag in each partition, and what holds it up
    #[command(after_help = "Example:\n  meridian group describe billing --namespace acme/orders")]
    Describe(Named),
    /// Move a group to the first message, to the end or to a time
    #[command(
        visible_alias = "seek",
        after_help = "A Kafka group must have no members. A queue can only move to the end, which \
        purges it.\n\nExample:\n  meridian group reset billing --to 1h"
    )]
    Reset(changes::ResetArgs),
    /// Delete a group. The messages that only it waits for can then be deleted
    #[command(visible_alias = "rm", after_help = "Example:\n  meridian group delete billing --topic orders")]
    Delete(changes::DeleteArgs),
}

pub(crate) fn run(command: &GroupCommand) -> Result<(), Failure> {
    let done = match command {
        GroupCommand::List { named, filter } => block_on(list(filter, named.as_ref())),
        GroupCommand::Describe(named) => block_on(describe(named)),
        GroupCommand::Reset(args) => block_on(changes::reset(args)),
        GroupCommand::Delete(args) => block_on(changes::delete(args)),
    };
    done.map_err(|failure| failure.map_reason(term::escape_controls))
}

async fn list(filter: &Filter, namespace: Option<&NamespaceName>) -> Result<(), Failure> {
    let NamespaceArgs { namespace: default, output, .. } = &filter.common;
    let namespace = namespace.unwrap_or(default);
    let list = filter.fetch(&filter.common.api()?, namespace, None).await?;
    output.print(&json!(list.groups), &columns(&lag::rows(&list.groups, true)).join("\n"))?;
    lag::require_complete(&list)?;
    match list.groups.first() {
        Some(first) if first.lag > Some(0) => {
            term::terminal_note(&format!(
                "To see what holds up the first: meridian group describe {}",
                lag::arguments(first)
            ));
        }
        Some(_) => (),
        None => term::terminal_note(&format!(
            "No group was found in {namespace}. For another namespace: meridian group list TENANT/NAMESPACE"
        )),
    }
    Ok(())
}

async fn describe(named: &Named) -> Result<(), Failure> {
    let common = &named.filter.common;
    let list = named.find(&common.api()?).await?;
    let node = common.node()?;
    let findings = explain::findings_of(&node, &list.groups).await;
    let kafka = match list.groups.iter().find(|group| group.kind == GroupKind::Kafka) {
        Some(group) => explain::kafka_group(&node, group.topic.namespace(), &group.name).await.ok(),
        None => None,
    };
    let mut sections = vec![columns(&lag::rows(&list.groups, true)), partitions(&list.groups, kafka.as_ref())];
    sections.push(explain::lines_of(&list.groups, &findings));
    sections.retain(|lines| !lines.is_empty());
    let with_findings = |(group, findings): (&GroupLag, &Vec<Finding>)| {
        let mut fields = json!(group);
        fields["findings"] = json!(findings);
        if let Some(report) = kafka.as_ref().filter(|_| group.kind == GroupKind::Kafka) {
            let offsets = report.partitions.iter().filter(|row| row.topic == group.topic.local());
            fields["offsets"] = json!(Vec::from_iter(offsets));
            fields["members"] = json!(report.members);
        }
        fields
    };
    if common.output.is_json() {
        common.output.print(&list.groups.iter().zip(&findings).map(with_findings).collect::<Value>(), "")?;
    } else {
        // The findings have colours, and escape their own texts.
        term::output(&sections.join(&String::new()).join("\n"))?;
    }
    lag::warn(&list);
    Ok(())
}

/// The partitions of a Kafka group with their offsets, and those of other groups if there are several.
fn partitions(groups: &[GroupLag], kafka: Option<&GroupReport>) -> Vec<String> {
    let heading = ["TOPIC", "KIND", "PARTITION", "LAG", "OLDEST", "OFFSET", "END", "MEMBER"];
    let known = kafka.iter().flat_map(|report| &report.partitions);
    let known: BTreeMap<_, _> = known.map(|row| ((row.topic.as_str(), i64::from(row.partition)), row)).collect();
    let members = kafka.iter().flat_map(|report| &report.members);
    let members: BTreeMap<_, _> =
        members.map(|own| (&own.member_id, format!("{} at {}", own.client_id, own.client_host))).collect();
    let mut rows = vec![heading.map(str::to_owned)];
    for group in groups.iter().filter(|group| group.partitions.len() > 1 || group.kind == GroupKind::Kafka) {
        let mut partitions = group.partitions.clone();
        partitions.sort_by_key(|own| own.partition);
        rows.extend(partitions.into_iter().map(|own| {
            let [lag, oldest] = lag::cells(own.lag, own.lag_seconds);
            let topic = group.topic.local();
            let row = known.get(&(topic, own.partition.into())).filter(|_| group.kind == GroupKind::Kafka);
            let [offset, end, member] = [
                row.and_then(|row| Some(row.offset?.to_string())),
                row.and_then(|row| Some(row.end_offset?.to_string())),
                row.and_then(|row| Some(one_line(members.get(row.member_id.as_ref()?)?))),
            ]
            .map(|cell| cell.unwrap_or_else(|| "-".to_owned()));
            [one_line(topic), group.kind.name().to_owned(), own.partition.to_string(), lag, oldest, offset, end, member]
        }));
    }
    let width = if kafka.is_some() { heading.len() } else { 5 };
    if rows.len() > 1 { columns(&Vec::from_iter(rows.iter().map(|row| &row[..width]))) } else { Vec::new() }
}
