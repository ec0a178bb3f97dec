//! `meridian trace`: a message's origin, its replicas, and its delivery state in each subscription.
//!
//! Queries one region, then the other regions that have the message. `lineage` follows it through functions.
//!
//! **Out of scope**  Id formats (`id`), text output (`render`), OpenTelemetry spans (`server`).

mod lineage;
mod render;
mod search;

use crate::finding::{one_line, print_json};
use api::insight::ReplicationStatus;
use base::TopicName;
use client::access::Security;
use client::exit::Failure;
use client::http::encode;
use client::message_id::MessageId;
use client::node::{NodeClient, parse_topic, read};
use client::runtime::block_on;
use futures_util::future::join_all;
use lineage::Lineage;
use render::RegionTrace;
use search::Message;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use term::flags::RegionArgs;
use term::format::OutputArgs;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "An id is LEDGER:ENTRY[:PARTITION[:INDEX]] as Java and Go print it, (LEDGER,ENTRY,PARTITION,INDEX) as \
         Python and C++ do, or Base64.\nRequires permission to consume from the topic; super users may leave the topic \
         out.\nExit code 0: found; 1: no such message.\n\nExamples:\n  meridian trace 1099511627777:41 --topic \
         acme/orders/paid\n  meridian trace '(1099511627777,41,-1,3)' --json"
)]
pub(crate) struct TraceArgs {
    /// The message id, in one of the forms below
    #[arg(value_name = "MESSAGE-ID")]
    id: String,
    /// The same as --topic
    #[arg(value_name = "TOPIC", conflicts_with = "topic")]
    of: Option<String>,
    /// The topic [default: the one that has the id's ledger]
    #[arg(long, short, value_name = "TOPIC")]
    topic: Option<String>,
    /// Do not query other regions
    #[arg(long)]
    local: bool,
    #[command(flatten)]
    region: RegionArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// Each other region's response, or its error.
type RemoteTraces = BTreeMap<String, Result<RegionTrace, String>>;

/// Runs the command.
pub(crate) fn run(args: &TraceArgs) -> Result<(), Failure> {
    let (here, others, lineage) = block_on(follow(args)).map_err(|failure| failure.map_reason(one_line))?;
    if !args.output.is_json() {
        let lines = render::lines(&here, &others).into_iter().chain(lineage.lines());
        return term::output(&lines.map(|line| one_line(&line)).collect::<Vec<_>>().join("\n"));
    }
    let mut all = json!(here);
    let to_json = |to_json: &Result<RegionTrace, String>| {
        to_json.as_ref().map_or_else(|reason| json!({ "error": reason }), |to_json| json!(to_json))
    };
    all["elsewhere"] = others.iter().map(|(region, result)| (region.clone(), to_json(result))).collect();
    lineage.add_to(&mut all);
    print_json(&all)
}

async fn follow(args: &TraceArgs) -> Result<(RegionTrace, RemoteTraces, Lineage), Failure> {
    let id = MessageId::parse(&args.id).map_err(Failure::usage)?;
    let named = args.topic.as_ref().or(args.of.as_ref()).map(|topic| parse_topic(topic)).transpose()?;
    let node = args.region.node()?;
    let topic = match (named, id.partition) {
        (Some(topic), Some(partition)) if topic.partition().is_none() => topic.with_partition(partition),
        (Some(topic), _) => topic,
        (None, _) => owner(&node, id).await?,
    };
    let message = Message { topic: topic.clone(), position: id.position, index: id.index };
    let response = node.request(&message.path()).await?;
    if response.status == 405 && topic.is_persistent() {
        let reason = format!(
            "{topic} has partitions, and the id names none: write LEDGER:ENTRY:PARTITION, or name the partition"
        );
        return Err(Failure::usage(reason));
    }
    let here: RegionTrace = read(response)?;
    // All regions identify an entry by its origin position.
    let name = here.journey.publication.origin_position.unwrap_or(here.journey.position);
    let may_have = |state: &ReplicationStatus| {
        !args.local
            && matches!(state, ReplicationStatus::Origin | ReplicationStatus::Confirmed | ReplicationStatus::Unknown)
    };
    let node = &node;
    let path = &Message { position: name, ..message.clone() }.path();
    let queries = here.journey.regions.iter().filter(|(_, state)| may_have(state)).map(|(region, _)| async move {
        (region.clone(), query_region(node, region, path).await.map_err(|failure| failure.to_string()))
    });
    let others = join_all(queries).await.into_iter().collect();
    let lineage = Box::pin(Lineage::of(node, &message, &here.journey)).await;
    Ok((here, others, lineage))
}

async fn owner(node: &NodeClient, id: MessageId) -> Result<TopicName, Failure> {
    match node.get::<Value>(&format!("/admin/v2/meridian/ledger/{}", id.position.ledger)).await {
        Ok(found) => parse_topic(found["topic"].as_str().unwrap_or_default()),
        Err(failure) if failure.is_unreachable() => Err(failure),
        Err(failure) => {
            Err(failure.map_reason(|reason| format!("name the topic with --topic, since it cannot be found: {reason}")))
        }
    }
}

/// Queries another region at its registered address.
async fn query_region(node: &NodeClient, region: &str, path: &str) -> Result<RegionTrace, Failure> {
    let response = node.request(&format!("/admin/v2/clusters/{}", encode(region))).await?;
    if response.status == 401 {
        return Err(Failure::refused("only super users may read its address: query it with --admin-url"));
    }
    let cluster: Value = read(response)?;
    let url = cluster[if node.security == Security::Tls { "serviceUrlTls" } else { "serviceUrl" }]
        .as_str()
        .filter(|url| !url.is_empty());
    let url =
        url.ok_or_else(|| Failure::refused("it is registered without such an address: query it with --admin-url"))?;
    node.other_region(url)?.get(path).await
}
