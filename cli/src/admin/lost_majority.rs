//! `cluster recover`: shows what a region loses with its majority, and recovers it after a confirmation.

use super::show::{self, OutputFormat};
use crate::template::rfc3339;
use client::admin::api::{Api, items};
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use serde_json::Value;

/// The text names at most this many topics.
const TOPICS_SHOWN: usize = 20;
const OBJECT_STORE_WARNING: &str = "The object store is not checked. If the lost nodes ran on for longer than [offload] \
     keep_deleted_seconds after that time, they have deleted objects that the survivors refer to. Those topics then lose \
     older messages too, and need `topics recover`; `meridian restore --from-offload` may keep more.";
const STANDBY_WARNING: &str = "The region has protected namespaces. If a standby has messages that the survivors lack, this \
     region does not serve that namespace, and `meridian geo failover --accept-loss` must move it to the standby.";

pub(super) async fn recover(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let preview = api.get(&request.path).await?;
    if request.is("dry") {
        return if form == OutputFormat::Table {
            show::lines(&describe(&preview))
        } else {
            show::print(&preview, form)
        };
    }
    for line in describe(&preview) {
        term::error_line(&term::escape_controls(&line));
    }
    if !request.is("accept") {
        term::confirm("Give these nodes up for good?", "--accept-loss")?;
    }

    let survivors: Vec<String> = items(&preview["survivors"]).map(|node| node["id"].to_string()).collect();
    let path = format!("{}?survivors={}", request.path, survivors.join(","));
    let report = api.send(&Request::new("POST", path, None)).await?;
    if form == OutputFormat::Table { show::lines(&next_steps(&report)) } else { show::print(&report, form) }
}

fn describe(report: &Value) -> Vec<String> {
    let node = |node: &Value| format!("node {} at {}", node["id"], scalar(&node["peerAddress"]));
    let mut lines: Vec<String> = items(&report["survivors"]).map(|one| format!("{} survives", node(one))).collect();
    lines.extend(items(&report["lostNodes"]).map(|one| format!("{} does not respond, and is given up", node(one))));

    let since = match report["lastContactMs"].as_u64() {
        Some(ms) => format!("after {}", rfc3339(ms)),
        None => "after the survivors last reached a majority".to_owned(),
    };
    lines.push(format!("Messages, topics and settings that the lost nodes accepted {since} may be lost."));

    let affected = report["affectedTopics"].as_u64().unwrap_or(0);
    if affected == 0 {
        lines.push("The survivors have all entries of the topics that they know.".to_owned());
    }
    lines.extend(items(&report["topics"]).take(TOPICS_SHOWN).map(describe_topic));
    if let Some(more) = affected.checked_sub(TOPICS_SHOWN as u64).filter(|more| *more > 0) {
        lines.push(format!("{more} more topics are affected; `--dry-run -o json` lists up to 1,000."));
    }
    if report["usesObjectStore"] == true {
        lines.push(OBJECT_STORE_WARNING.to_owned());
    }
    if has_standbys(report) {
        lines.push(STANDBY_WARNING.to_owned());
    }
    lines
}

fn has_standbys(report: &Value) -> bool {
    report["protectedNamespaces"].as_u64().is_some_and(|count| count > 0)
}

fn describe_topic(loss: &Value) -> String {
    let mut parts = Vec::new();
    if let Some(entries) = loss["lostEntries"].as_u64().filter(|entries| *entries > 0) {
        parts.push(format!("loses {entries} messages or batches"));
    }
    if loss["mayLoseLatest"] == true {
        parts.push("may lose its latest messages".to_owned());
    }
    if loss["losesState"] == true {
        parts.push("loses subscriptions, acknowledgements or its compacted log".to_owned());
    } else if loss["mayLoseLatestState"] == true {
        parts.push("may lose its latest acknowledgements".to_owned());
    }
    format!("{} {}", scalar(&loss["topic"]), parts.join(", and "))
}

fn next_steps(report: &Value) -> Vec<String> {
    let mut lines = vec!["The region is recovered. Start each lost node again on an empty data directory.".to_owned()];
    if items(&report["survivors"]).count() == 1 {
        lines.push("Topics that need two replicas are served once a second node has joined.".to_owned());
    }
    if has_standbys(report) {
        lines.push("Then run `meridian doctor --running`: it says whether a namespace needs a failover.".to_owned());
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_preview_tells_certain_from_possible_losses() {
        let report = json!({
            "survivors": [{ "id": 1, "peerAddress": "a:6655" }],
            "lostNodes": [{ "id": 2, "peerAddress": "b:6655" }],
            "affectedTopics": 2,
            "topics": [
                { "topic": "single", "lostEntries": 7, "mayLoseLatest": true },
                { "topic": "read", "lostEntries": 0, "mayLoseLatestState": true },
            ],
        });
        let lines = describe(&report);
        assert_eq!(lines[1], "node 2 at b:6655 does not respond, and is given up");
        assert_eq!(lines[3], "single loses 7 messages or batches, and may lose its latest messages");
        assert_eq!(lines[4..], ["read may lose its latest acknowledgements"]);
    }
}
