//! `meridian explain`, and its `throttle` command: which limits throttle a tenant on each node, since when and how much.

mod any_group;
mod causes;
mod group;
mod service;
mod subscription;

pub(crate) use any_group::{findings_of, lines_of};
pub(crate) use group::fetch as kafka_group;

use crate::template;
use client::access::WebUrl;
use client::admin::api::{items, strings};
use client::exit::Failure;
use client::http::{HttpClient, encode};
use client::runtime::block_on;
use serde_json::{Value, json};
use std::time::Duration;
use term::flags::{AdminApiArgs, HEADING, request_timeout};
use term::format::OutputArgs;
use term::{escape_controls, format_bytes, pluralize};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ExplainCommand {
    /// Which limits throttle or reject a tenant, since when, and the remedy
    Throttle(Box<ThrottleArgs>),
    /// Why a subscription receives no messages, and the remedy
    Subscription(Box<subscription::SubscriptionArgs>),
    /// How far everything that reads a topic is behind, and why
    Topic(Box<any_group::TopicArgs>),
    /// Why a Kafka group, or any other group of that name, lags or is stuck, and the remedy
    Group(Box<group::GroupArgs>),
    /// Why an MQTT client receives no messages
    #[command(after_help = "For the tenant's admins.\n\nExample:\n  meridian explain session acme/orders sensor-7")]
    Session(Box<service::ServiceArgs>),
    /// Why an AMQP queue delivers no messages
    #[command(after_help = "For the tenant's admins.\n\nExample:\n  meridian explain queue acme/orders invoices")]
    Queue(Box<service::ServiceArgs>),
}

#[derive(Debug, clap::Args)]
#[command(after_help = "For the tenant's admins and for super users.\n\nExample:\n  meridian explain throttle acme")]
pub(crate) struct ThrottleArgs {
    /// The tenant's name
    tenant: String,
    #[command(flatten)]
    api: AdminApiArgs,
    /// Timeout of each request
    #[arg(long, alias = "request-timeout", help_heading = HEADING, value_name = "DURATION", default_value = "35s",
          value_parser = request_timeout)]
    timeout: Duration,
    #[command(flatten)]
    output: OutputArgs,
}

/// Runs one command.
pub(crate) fn run(command: ExplainCommand) -> Result<(), Failure> {
    let args = match command {
        ExplainCommand::Throttle(args) => args,
        ExplainCommand::Subscription(args) => return subscription::run(&args),
        ExplainCommand::Topic(args) => return any_group::run(&args),
        ExplainCommand::Group(args) => return any_group::run_named(&args),
        ExplainCommand::Session(args) => return service::session(&args),
        ExplainCommand::Queue(args) => return service::queue(&args),
    };
    let nodes = block_on(query_nodes(&args)).map_err(|failure| failure.map_reason(escape_controls))?;
    args.output.print(&json!(nodes), &render(&args.tenant, &nodes).join("\n"))
}

/// Each node's response, or its error.
async fn query_nodes(args: &ThrottleArgs) -> Result<Vec<Value>, Failure> {
    let access = args.api.access()?;
    let http = HttpClient::new(access.web.clone(), access.caller.with_timeout(args.timeout));
    let path = format!("/admin/v2/tenants/{}/throttling", encode(&args.tenant));
    let query = async |url: WebUrl| {
        let response = Box::pin(http.for_node(url).send("GET", &path, None)).await?;
        if response.is_success() { Ok(response.json()) } else { Err(response.failure()) }
    };
    let first = query(access.web.clone()).await?;
    let mut nodes = vec![first.clone()];
    for url in strings(&first["otherNodes"]) {
        let other = WebUrl::parse(url)?;
        let response = match other.security == access.web.security {
            true => query(other).await,
            // Credentials sent over TLS are never sent in plaintext.
            false => Err(Failure::refused("it uses another URL scheme than the first node: query it with --admin-url")),
        };
        nodes.push(response.unwrap_or_else(|failure| json!({ "url": url, "error": failure.reason() })));
    }
    Ok(nodes)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn render(tenant: &str, nodes: &[Value]) -> Vec<String> {
    let is_throttled =
        nodes.iter().flat_map(|node| items(&node["throttles"])).any(|throttle| throttle["active"] == true);
    let mut lines = vec![match (nodes.iter().any(|node| node["suspended"] == true), is_throttled) {
        (true, _) => format!(
            "tenant {tenant} is suspended: a super user ends that with `meridian admin tenants resume {tenant}`"
        ),
        (false, true) => format!("tenant {tenant} is throttled"),
        (false, false) => format!("tenant {tenant} is not throttled"),
    }];
    for node in nodes {
        let mut own: Vec<String> = items(&node["throttles"]).flat_map(throttle).collect();
        if let Some(bytes @ 1..) = node["heldBytes"].as_u64() {
            own.push(format!("  {} from its producers is queued by a rate limit", format_bytes(bytes)));
        }
        own.extend(memory(&node["memory"]));
        own.extend(items(&node["quotas"]).map(quota));
        if let Some(error) = node["error"].as_str() {
            lines.push(format!("\n{} could not be queried: {error}", text(&node["url"])));
        } else if !own.is_empty() {
            lines.push(format!("\nnode {}", node["node"]));
            lines.extend(own);
        }
    }
    lines
}

/// `None` below 1 MiB.
fn memory(report: &Value) -> Option<String> {
    let used = report["usedBytes"].as_u64().filter(|bytes| *bytes >= 1 << 20).map(format_bytes)?;
    let size = |bytes: &Value| bytes.as_u64().filter(|bytes| *bytes > 0).map(format_bytes);
    let kinds =
        report["kinds"].as_object()?.iter().filter_map(|(kind, bytes)| Some(format!("{kind} {}", size(bytes)?)));
    let limit = size(&report["limitBytes"])?;
    Some(format!("  {used} of its {limit} of memory is in use: {}", kinds.collect::<Vec<_>>().join(", ")))
}

fn throttle(one: &Value) -> impl Iterator<Item = String> {
    let verb = if one["active"] == true { "is throttling" } else { "was throttling" };
    let since = template::rfc3339(one["since"].as_u64().unwrap_or(0));
    let longest = one["longestWaitMs"].as_u64().filter(|ms| *ms > 0).map(|ms| format!(", waits of up to {ms} ms"));
    let heading = format!("  {} of {} {verb}: {}", text(&one["limit"]), text(&one["owner"]), text(&one["value"]));
    // An exhausted maximum has no count.
    let times = one["times"].as_u64().filter(|times| *times > 0);
    let history =
        times.map(|times| format!("    since {since}: {}{}", pluralize(times, "time"), longest.unwrap_or_default()));
    let remedy = format!("    {}", text(&one["remedy"]));
    [Some(heading), history, Some(remedy)].into_iter().flatten()
}

fn quota(one: &Value) -> String {
    let warning = if one["near"] == true { "  (80 % or more)" } else { "" };
    format!("  {:<15} {} of {} {}{warning}", text(&one["limit"]), one["used"], one["value"], text(&one["unit"]))
}
