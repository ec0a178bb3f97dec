//! Subcommands of `meridian playground`: clients of a running playground's control port.

use client::admin::api::ensure_success;
use client::exit::Failure;
use client::http::{HttpClient, encode};
use playground::{LinkChange, NodeAction};
use serde::Serialize;
use serde_json::json;
use std::time::Duration;
use term::format::OutputArgs;

/// What to do to a running playground.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum ControlCommand {
    /// Show nodes, links, and the counts of missing, duplicated and reordered messages
    #[command(mut_arg("output", term::format::lenient::<term::format::Format>))]
    Status(Control),
    /// Cut a link between two regions: all packets are dropped
    Cut(Link),
    /// Restore a link: remove its cut, delay, loss and rate limit
    Heal(Link),
    /// Add latency to a link
    Delay {
        #[command(flatten)]
        link: Link,
        /// One-way delay, such as 50ms or 2s; a bare number is milliseconds
        #[arg(value_name = "DURATION", value_parser = term::duration::millis)]
        delay: Duration,
    },
    /// Drop a fraction of a link's packets
    Loss {
        #[command(flatten)]
        link: Link,
        /// Fraction of packets to drop, 0.0 to 1.0
        share: f64,
    },
    /// Limit a link to megabits per second; 0 removes the limit
    Rate {
        #[command(flatten)]
        link: Link,
        /// Megabits per second
        mbit: f64,
    },
    /// Kill a node or a whole region (SIGKILL)
    Kill(Node),
    /// Restart a killed or stopped node with its data
    Start(Node),
    /// Pause a node, as if its machine hung (SIGSTOP)
    Freeze(Node),
    /// Resume a frozen node (SIGCONT)
    Thaw(Node),
    /// Shut a node down gracefully (SIGTERM)
    Stop(Node),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Control {
    /// Address of the playground's control API
    #[arg(long = "control", value_name = "URL", default_value = "http://127.0.0.1:7070")]
    url: String,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Link {
    #[command(flatten)]
    control: Control,
    /// The region that sends
    from: String,
    /// The region that receives, or all
    to: String,
    /// Apply to both directions
    #[arg(long)]
    both: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Node {
    #[command(flatten)]
    control: Control,
    /// east-0, west-0, … or east, west, … for all nodes of a region
    id: String,
}

/// Sends one command.
pub(super) async fn run(command: ControlCommand) -> Result<(), Failure> {
    match command {
        ControlCommand::Status(control) => status(&control).await,
        ControlCommand::Cut(link) => change(&link, "cut", |change| change.cut = Some(true)).await,
        ControlCommand::Heal(link) => {
            let heal = |change: &mut LinkChange| {
                change.cut = Some(false);
                change.delay_ms = Some(0);
                change.loss = Some(0.0);
                change.rate_mbit = Some(0.0);
            };
            change(&link, "healed", heal).await
        }
        ControlCommand::Delay { link, delay } => {
            let ms = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX);
            change(&link, &format!("delayed by {ms} ms"), |change| change.delay_ms = Some(ms)).await
        }
        ControlCommand::Loss { link, share } => {
            change(&link, &format!("loses {share}"), |change| change.loss = Some(share)).await
        }
        ControlCommand::Rate { link, mbit } => {
            change(&link, &format!("limited to {mbit} Mbit/s"), |change| change.rate_mbit = Some(mbit)).await
        }
        ControlCommand::Kill(node) => act(&node, NodeAction::Kill, "killed").await,
        ControlCommand::Start(node) => act(&node, NodeAction::Start, "running").await,
        ControlCommand::Freeze(node) => act(&node, NodeAction::Freeze, "frozen").await,
        ControlCommand::Thaw(node) => act(&node, NodeAction::Thaw, "running").await,
        ControlCommand::Stop(node) => act(&node, NodeAction::Stop, "stopped").await,
    }
}

async fn status(control: &Control) -> Result<(), Failure> {
    let response = HttpClient::anonymous(&control.url)?.send("GET", "/status", None).await?;
    let response = ensure_success(response)?;
    if control.output.is_json() {
        term::print_lossy(String::from_utf8_lossy(&response.body).trim());
    } else {
        table(&response.json()).iter().for_each(|line| term::print_lossy(line));
    }
    Ok(())
}

async fn change(link: &Link, done: &str, fill: impl FnOnce(&mut LinkChange)) -> Result<(), Failure> {
    let from = link.from.clone();
    let to = link.to.clone();
    let both = link.both;
    let mut change = LinkChange { from, to, both, ..LinkChange::default() };
    fill(&mut change);
    post(&link.control, "/link", &change).await?;
    let arrow = if link.both { "↔" } else { "→" };
    link.control.output.print(&json!(change), &format!("{} {arrow} {}: {done}", link.from, link.to))
}

async fn act(node: &Node, action: NodeAction, done: &str) -> Result<(), Failure> {
    post(&node.control, &format!("/node/{}", encode(&node.id)), &json!({ "action": action })).await?;
    node.control.output.print(&json!({ "id": node.id, "state": done }), &format!("{}: {done}", node.id))
}

async fn post(control: &Control, path: &str, body: &impl Serialize) -> Result<(), Failure> {
    let body = serde_json::to_value(body).map_err(Failure::usage)?;
    let response = HttpClient::anonymous(&control.url)?.send("POST", path, Some(&body)).await?;
    ensure_success(response).map(drop)
}

/// The whole status, for `meridian playground status`.
fn table(status: &serde_json::Value) -> Vec<String> {
    let text = |value: &serde_json::Value, key: &str| match value.get(key) {
        Some(serde_json::Value::String(text)) => text.clone(),
        Some(serde_json::Value::Null) | None => "-".to_owned(),
        Some(other) => other.to_string(),
    };
    let rows = |key: &str| status.get(key).and_then(|rows| rows.as_array()).cloned().unwrap_or_default();
    let mut lines = Vec::new();
    for node in rows("nodes") {
        let id = text(&node, "id");
        let state = text(&node, "state");
        let pid = text(&node, "pid");
        lines.push(format!("{id:<9} {state:<8} pid {pid:<8} {}  {}", text(&node, "pulsar"), text(&node, "http")));
    }
    for link in rows("links") {
        let cut = if link.get("cut") == Some(&serde_json::Value::Bool(true)) { "cut " } else { "open" };
        lines.push(format!(
            "{:<5} → {:<6} {cut}  delay {} ms  loss {}  rate {} Mbit/s  lag {} ms",
            text(&link, "from"),
            text(&link, "to"),
            text(&link, "delay_ms"),
            text(&link, "loss"),
            text(&link, "rate_mbit"),
            text(&link, "lag_ms"),
        ));
    }
    lines.extend(
        rows("serving").iter().filter_map(|region| Some(format!("acme/live is served in {}", region.as_str()?))),
    );
    if let Some(totals) = status.get("invariants") {
        let words = ["published", "delivered", "missing", "duplicated", "reordered", "lag_ms"];
        lines.push(words.map(|word| format!("{word} {}", text(totals, word))).join("  "));
    }
    lines
}
