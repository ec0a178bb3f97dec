//! `meridian explain session` and `meridian explain queue`, which print the diagnosis of an MQTT or AMQP service.

use crate::finding::{Finding, Level, one_line, print_json, quoted};
use base::TopicName;
use client::admin::api::strings;
use client::admin::request::argument;
use client::exit::Failure;
use client::runtime::block_on;
use serde_json::Value;
use term::flags::RegionArgs;
use term::format::OutputArgs;
use term::pluralize;

#[derive(Debug, clap::Args)]
pub(crate) struct ServiceArgs {
    /// The namespace that its clients connect to, such as public/default
    namespace: String,
    /// The session's client id, or the queue's name
    name: String,
    #[command(flatten)]
    region: RegionArgs,
    #[command(flatten)]
    output: OutputArgs,
}

pub(super) fn session(args: &ServiceArgs) -> Result<(), Failure> {
    run(args, "mqtt", "session", |session| {
        let state = if session["connected"] == true { "connected" } else { "disconnected" };
        let subscriptions = pluralize(session["subscriptionCount"].as_u64().unwrap_or(0), "subscription");
        format!("{state}, {subscriptions}, {} queued, {} in flight", session["queuedMessages"], session["inFlight"])
    })
}

pub(super) fn queue(args: &ServiceArgs) -> Result<(), Failure> {
    run(args, "amqp", "queue", |queue| {
        let consumers = pluralize(queue["consumers"].as_u64().unwrap_or(0), "consumer");
        format!("{} ready, {} unacknowledged, {consumers}", queue["messagesReady"], queue["messagesUnacknowledged"])
    })
}

fn run(args: &ServiceArgs, protocol: &str, object: &str, summary: fn(&Value) -> String) -> Result<(), Failure> {
    let part = |name, text| argument(name, text).map_err(Failure::usage);
    let (namespace, name) = (part("ns", &args.namespace)?, part("name", &args.name)?);
    let node = args.region.node()?;
    let found: Value = block_on(node.get(&format!("/admin/v2/meridian/{protocol}/{namespace}/{object}s/{name}")))?;
    if args.output.is_json() {
        return print_json(&found);
    }
    let causes: Vec<String> = strings(&found["explanation"]).map(one_line).collect();
    let causes = if causes.is_empty() { "Nothing blocks delivery.".to_owned() } else { causes.join("\n  ") };
    term::output(&format!("{object} {}: {}\n  {causes}", one_line(&args.name), summary(&found)))
}

/// For the subscription of a service: the command that sees its clients.
pub(super) fn referral(topic: &TopicName, subscription: &str) -> Option<Finding> {
    let (whole, namespace) = (topic.partitioned(), topic.namespace());
    let (protocol, command) = match (whole.local(), subscription) {
        ("mqtt", "mqtt") => ("MQTT", format!("session {namespace} CLIENT-ID")),
        // A queue's name is percent-encoded in that of its topic.
        (local, "amqp") => ("AMQP", format!("queue {namespace} {}", quoted(&tenancy::keys::decode(local)?))),
        _ => return None,
    };
    let cause = format!("the {protocol} service consumes this subscription on behalf of its clients");
    Some(Level::Note.of("service", cause).remedy(format!("run `meridian explain {command}`")))
}
