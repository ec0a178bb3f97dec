//! Support bundle: one archive of diagnostic data.
//!
//! **Invariants**
//! - I1  all text passes through `secrets` before it is archived; no message, key or file of the data directory is read.
//! - I2  unavailable items are listed and the rest is still written, since bundles are needed most when a region is down.
//!
//! **Out of scope**  Secret detection (`secrets`), the archive format (`archive`).

mod archive;
mod files;
mod secrets;

use crate::doctor;
use crate::doctor::region;
use crate::doctor::region::{METRICS, STATUS};
use crate::finding::{one_line, print_json};
use crate::template::rfc3339;
use base::TopicName;
use clap::ValueEnum;
use client::clock;
use client::exit::Failure;
use client::http::encode;
use client::node::{NodeClient, parse_topic, topic_path};
use client::runtime::block_on;
use futures_util::{StreamExt, stream};
use secrets::Redactor;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use term::flags::RegionArgs;
use term::format::Format;

const REQUESTS_MAX: usize = 16;

/// File names and API paths: once for the region, and for each node.
const OF_REGION: [(&str, &str); 5] = [
    ("nodes.json", STATUS),
    ("settings-changed.json", "/admin/v2/brokers/configuration/values"),
    ("regions.json", "/admin/v2/clusters"),
    ("homes.json", "/admin/v2/meridian/geo/homes"),
    ("tenants.json", "/admin/v2/tenants"),
];
const OF_NODE: [(&str, &str); 8] = [
    ("version.txt", "/admin/v2/brokers/version"),
    ("metrics.txt", METRICS),
    ("nodes.json", STATUS),
    ("settings.json", "/admin/v2/brokers/configuration/runtime"),
    ("load.json", "/admin/v2/broker-stats/load-report"),
    ("geo.json", "/admin/v2/meridian/geo/status"),
    ("top-traffic.json", "/admin/v2/meridian/top?limit=100"),
    ("top-backlog.json", "/admin/v2/meridian/top?limit=100&by=backlog"),
];

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Requires a super user. The archive contains names of tenants, topics, roles and hosts; no messages, and no keys, tokens or \
         passwords.\nExit code 0: written; 1: written, but incomplete.\n\nExamples:\n  meridian support-bundle\n  journalctl \
         -u meridian > node.log; meridian support-bundle --config node.toml --log node.log --topic acme/orders/paid"
)]
pub(crate) struct BundleArgs {
    /// The archive to write, which must not exist [default: meridian-bundle-TIME.tar.gz]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Add the stats, ledgers and policies of this topic; may be repeated
    #[arg(long, value_name = "TOPIC")]
    topic: Vec<String>,
    /// Add a server's TOML file; may be repeated
    #[arg(long, value_name = "FILE")]
    config: Vec<PathBuf>,
    /// Add a Pulsar broker.conf; may be repeated
    #[arg(long, value_name = "FILE")]
    broker_conf: Vec<PathBuf>,
    /// Add the last 4 MiB of a log; may be repeated
    #[arg(long, value_name = "FILE")]
    log: Vec<PathBuf>,
    #[command(flatten)]
    region: RegionArgs,
    /// Output format: text or json. Any other value names the archive, like --out
    #[arg(short, long, value_name = "FORMAT")]
    output: Vec<PathBuf>,
    /// Same as -o json
    #[arg(long)]
    json: bool,
}

impl BundleArgs {
    /// The archive, if one is named, and whether to print JSON. In earlier releases `-o` was short for `--out`.
    fn destination(&self) -> (Option<&PathBuf>, bool) {
        let format = |value: &PathBuf| Format::from_str(value.to_str()?, true).ok();
        let file = self.out.as_ref().or_else(|| self.output.iter().rfind(|value| format(value).is_none()));
        (file, self.json || self.output.iter().rev().find_map(format) == Some(Format::Json))
    }
}

/// The content of one file of the archive.
#[derive(Debug)]
enum Content {
    Json(Value),
    Text(String),
}

type Collected = Vec<(String, Result<Content, String>)>;

/// Runs the command.
pub(crate) fn run(args: &BundleArgs) -> Result<(), Failure> {
    let topics = args.topic.iter().map(|topic| parse_topic(topic)).collect::<Result<Vec<_>, _>>()?;
    let node = args.region.node()?;
    let now_ms = clock::wall_ms();
    let mut found = files::gather(args)?;
    found.extend(block_on(async { Ok(collect_remote(&node, &topics).await) })?);

    let mut secrets = Redactor::new().map_err(|error| Failure::io("cannot look for secrets", error))?;
    [node.caller.auth.data().ok(), node.caller.auth.header().ok().flatten()]
        .iter()
        .flatten()
        .for_each(|own| secrets.learn(own));
    let (entries, missing) = redact(found, &mut secrets, now_ms); // I1
    let stamp = rfc3339(now_ms).replace(['-', ':'], "");
    let dir = format!("meridian-bundle-{}Z", stamp.split('.').next().unwrap_or_default());
    let (file, is_json) = args.destination();
    let path = file.cloned().unwrap_or_else(|| format!("{dir}.tar.gz").into());
    let packed = archive::pack(&dir, &entries, now_ms / 1000);
    write(&path, &packed)?;

    if is_json {
        print_json(
            &json!({ "file": path.display().to_string(), "bytes": packed.len(), "files": entries.keys().collect::<Vec<_>>(), "missing": missing }),
        )?;
    } else {
        let path = path.display();
        let files = entries.len();
        let size = parity::format_bytes(packed.len() as u64);
        let lines = missing.iter().map(|(name, reason)| format!("missing: {name}: {reason}"));
        let last =
            format!("{path}: {files} files, {size}. Secrets are removed, names are not: review it before you send it");
        term::output(&lines.chain([last]).map(|line| one_line(&line)).collect::<Vec<_>>().join("\n"))?;
    }
    if missing.is_empty() { Ok(()) } else { Err(Failure::refused("the bundle was written, but is incomplete")) }
}

/// The files of the archive, and why others are missing.
fn redact(
    mut found: Collected,
    secrets: &mut Redactor,
    now_ms: u64,
) -> (BTreeMap<String, String>, BTreeMap<String, String>) {
    // Named secrets first, since their values may appear in any log.
    for (_, content) in &mut found {
        if let Ok(Content::Json(value)) = content {
            secrets.remove_named(value);
        }
    }
    let mut entries = BTreeMap::new();
    let mut missing = BTreeMap::new();
    for (name, content) in found {
        match content {
            Ok(Content::Json(value)) => entries.insert(name, format!("{:#}\n", secrets.scrub_json(value))),
            Ok(Content::Text(text)) => entries.insert(name, secrets.scrub(&text)),
            Err(reason) => missing.insert(name, secrets.scrub(&reason)), // I2
        };
    }
    let manifest = json!({ "program": env!("CARGO_PKG_VERSION"), "takenAt": rfc3339(now_ms), "missing": missing });
    entries.insert("manifest.json".to_owned(), format!("{manifest:#}\n"));
    (entries, missing)
}

async fn collect_remote(first: &NodeClient, topics: &[TopicName]) -> Collected {
    let facts = match region::gather(first).await {
        Ok(facts) => facts,
        Err(failure) => return vec![("region".to_owned(), Err(failure.to_string()))],
    };
    let report = doctor::report(&format!("region {}", facts.status.region), &doctor::judge_region(&facts));
    let mut found = vec![("doctor.json".to_owned(), Ok(Content::Json(report)))];
    let mut wanted: Vec<_> =
        OF_REGION.map(|(name, path)| (first.clone(), format!("region/{name}"), path.to_owned())).into();
    for member in &facts.status.nodes {
        let dir = format!("node-{}", member.id);
        match facts
            .unreachable_reason(member)
            .map_or_else(|| facts.status.client_for(member, first).map_err(|reason| reason.to_string()), Err)
        {
            Ok(node) => {
                wanted.extend(OF_NODE.map(|(name, path)| (node.clone(), format!("{dir}/{name}"), path.to_owned())))
            }
            Err(reason) => found.push((dir, Err(reason))),
        }
    }
    for (number, topic) in (1..).zip(topics) {
        found.push((format!("topic-{number}/name.txt"), Ok(Content::Text(format!("{topic}\n")))));
        let requests = of_topic(first, topic).await;
        wanted.extend(requests.map(|(name, path)| (first.clone(), format!("topic-{number}/{name}"), path)));
    }
    let fetch = async |(node, name, path): (NodeClient, String, String)| {
        let content = match name.ends_with(".json") {
            true => node.get(&path).await.map(Content::Json),
            false => node.text(&path).await.map(Content::Text),
        };
        (name, content.map_err(|failure| failure.to_string()))
    };
    found.extend(stream::iter(wanted).map(fetch).buffer_unordered(REQUESTS_MAX).collect::<Collected>().await);
    found
}

async fn of_topic(node: &NodeClient, topic: &TopicName) -> [(&'static str, String); 4] {
    let path = format!("/admin/v2/{}", topic_path(topic));
    let tenant = encode(topic.tenant().as_str());
    let has_partitions =
        node.get::<Value>(&format!("{path}/partitions")).await.is_ok_and(|metadata| metadata["partitions"] != 0);
    let kind = if has_partitions { "partitioned-" } else { "" };
    [
        ("stats.json", format!("{path}/{kind}stats")),
        ("internal-stats.json", format!("{path}/{kind}internalStats?metadata=true")),
        ("namespace.json", format!("/admin/v2/namespaces/{tenant}/{}", encode(topic.namespace().local()))),
        ("tenant.json", format!("/admin/v2/tenants/{tenant}")),
    ]
}

/// Writes with mode 0600, never overwrites, and leaves no partial file.
fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    let failed = |error| Failure::io(format!("cannot write {} (--out names another file)", path.display()), error);
    let mut file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(path).map_err(failed)?;
    file.write_all(bytes).map_err(|error| {
        // The write error is the one to report.
        let _ = std::fs::remove_file(path);
        failed(error)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bundle(stats: Value, log: &str) -> BTreeMap<String, String> {
        let found = vec![
            ("log.txt".to_owned(), Ok(Content::Text(log.to_owned()))),
            ("stats.json".to_owned(), Ok(Content::Json(stats))),
        ];
        redact(found, &mut Redactor::new().unwrap(), 0).0
    }

    #[test]
    fn client_supplied_values_are_removed_from_logs() {
        let stats = json!({
            "consumers": [{ "metadata": { "note": "canary-1", "nested": { "list": ["canary-2"] } } }],
            "properties": { "db": "login=canary-3", "quoted": "can\"ary-4" },
            "subscriptionProperties": { "short": "abc" },
        });
        let log = r#"canary-1 canary-2 canary-3 can"ary-4 can\"ary-4 abc"#;
        let files = bundle(stats, log);
        assert_eq!(files["log.txt"], "[removed] [removed] [removed] [removed] [removed] abc");
        assert!(!files["stats.json"].contains("ary"), "{}", files["stats.json"]);
    }

    #[test]
    fn names_in_json_stay_unless_a_client_supplied_them_as_a_secret() {
        let stats = json!({
            "metadata": { "app": "billing", "api-key": "canary-1" },
            "subscriptions": { "billing": { "lastError": "rejected canary-1" } },
        });
        let stats: Value = serde_json::from_str(&bundle(stats, "")["stats.json"]).unwrap();
        assert_eq!(stats["subscriptions"], json!({ "billing": { "lastError": "rejected [removed]" } }));
    }
}
