//! `meridian explain session` and `meridian explain queue`, which print the diagnosis of an MQTT or AMQP service.

use crate::finding::{Finding, Level, one_line, print_json, quoted};
use api::lag::{GroupKind, GroupLag};
use base::TopicName;
use client::admin::api::strings;
use client::admin::request::argument;
use client::exit::Failure;
use client::node::NodeClient;
use client::runtime::block_on;
use serde_json::Value;
use term::flags::RegionArgs;
use term::format::OutputArgs;
use term::pluralize;

/// A group with consumers is stalled if its oldest message has waited this long, and it delivers nothing.
const STALLED_AFTER_S: u64 = 10;

#[derive(Debug, clap::Args)]
#[command(allow_missing_positional = true)]
pub(crate) struct ServiceArgs {
    /// The namespace that its clients connect to [default: public/default]
    namespace: Option<String>,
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

fn path(protocol: &str, object: &str, namespace: &str, name: &str) -> Result<String, Failure> {
    let part = |name, text| argument(name, text).map_err(Failure::usage);
    Ok(format!("/admin/v2/meridian/{protocol}/{}/{object}s/{}", part("ns", namespace)?, part("name", name)?))
}

/// The findings of a queue or a session: whether it has consumers, and then the sentences of its service.
pub(super) async fn findings(node: &NodeClient, group: &GroupLag) -> Result<Vec<Finding>, Failure> {
    let (protocol, object, remedy) = match group.kind {
        GroupKind::Queue => ("amqp", "queue", "start a consumer of the queue"),
        _ => ("mqtt", "session", "connect the client without a clean start"),
    };
    let mut findings = Vec::new();
    if group.consumers == 0 {
        let level = if group.lag > Some(0) { Level::Problem } else { Level::Note };
        findings.push(level.of("no-consumer", "no consumer is connected").remedy(remedy));
    }
    if group.consumers > 0 && group.lag_seconds >= Some(STALLED_AFTER_S) && group.rate_out <= 0.0 {
        let cause =
            format!("messages wait although consumers are connected, which hold {} unacknowledged", group.unacked);
        let remedy =
            "look for a consumer that hangs or does not acknowledge; its messages are redelivered when it disconnects";
        findings.push(Level::Warning.of("stalled", cause).remedy(remedy));
    }
    // The messages that a session holds for a shared subscription are in the lag of that.
    let mut holds_messages = false;
    // A shared subscription has no session of its own.
    if !(group.kind == GroupKind::Mqtt && group.name.starts_with("$share/")) {
        let found: Value =
            node.get(&path(protocol, object, &group.topic.namespace().to_string(), &group.name)?).await?;
        holds_messages = found["inFlight"].as_u64() > Some(0);
        let sentences = strings(&found["explanation"]).filter(|sentence| *sentence != "The queue has no consumers.");
        findings.extend(sentences.map(|sentence| Level::Note.of(object, sentence)));
    }
    if group.lag == Some(0) && holds_messages {
        findings.push(Level::Note.of("unacked", "it has not acknowledged messages of a shared subscription"));
    } else if group.lag == Some(0) {
        findings.push(Level::Ok.of("caught-up", "no message waits"));
    } else if findings.is_empty() {
        findings.push(Level::Note.of("lagging", "the consumers have yet to receive or acknowledge messages"));
    }
    Ok(findings)
}

fn run(args: &ServiceArgs, protocol: &str, object: &str, summary: fn(&Value) -> String) -> Result<(), Failure> {
    let path = path(protocol, object, args.namespace.as_deref().unwrap_or("public/default"), &args.name)?;
    let found: Value = block_on(args.region.node()?.get(&path))?;
    if args.output.is_json() {
        return print_json(&found);
    }
    let causes: Vec<String> = strings(&found["explanation"]).map(one_line).collect();
    let causes = if found["explanation"].is_null() {
        "Only the tenant's admins see the causes. `meridian group describe` shows whether it is stalled.".to_owned()
    } else if causes.is_empty() {
        "Nothing blocks delivery.".to_owned()
    } else {
        causes.join("\n  ")
    };
    term::output(&format!("{object} {}: {}\n  {causes}", one_line(&args.name), summary(&found)))
}

/// For the subscription of a service: the command that sees its clients.
pub(super) fn referral(topic: &TopicName, subscription: &str) -> Option<Finding> {
    let whole = topic.partitioned();
    let namespace = topic.namespace();
    let (protocol, command) = match (whole.local(), subscription) {
        ("mqtt", "mqtt") => ("MQTT", format!("session {namespace} CLIENT-ID")),
        // A queue's name is percent-encoded in that of its topic.
        (local, "amqp") => ("AMQP", format!("queue {namespace} {}", quoted(&tenancy::keys::decode(local)?))),
        _ => return None,
    };
    let cause = format!("the {protocol} service consumes this subscription on behalf of its clients");
    Some(Level::Note.of("service", cause).remedy(format!("run `meridian explain {command}`")))
}
