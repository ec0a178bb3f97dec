//! The commands of tiered storage that need more than one request. A partitioned topic stands for all its partitions.

use client::admin::api::Api;
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use client::pulsar::full_topic;
use serde_json::{Value, json};
use std::time::Duration;
use term::progress::Progress;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A topic's status is the first of these that one of its partitions has.
const STATUSES: [&str; 4] = ["ERROR", "RUNNING", "SUCCESS", "NOT_RUN"];

pub(super) async fn thresholds(api: &Api, request: &Request) -> Result<Value, Failure> {
    let by_age = Request::new(request.method, format!("{}InSeconds", request.path), request.local.get("time").cloned());
    let bytes = api.send(request).await?;
    let seconds = api.send(&by_age).await?;
    let both = json!({ "offloadThresholdInBytes": bytes, "offloadThresholdInSeconds": seconds });
    Ok(if request.method == "GET" { both } else { Value::Null })
}

pub(super) async fn trigger(api: &Api, request: &Request) -> Result<Value, Failure> {
    let kept_bytes = request.local.get("size").and_then(Value::as_u64);
    let kept_bytes = kept_bytes.ok_or_else(|| Failure::usage("--size-threshold must be 0 or more"))?;
    let mut has_work = false;
    for path in partition_paths(api, request).await? {
        let first_kept = first_kept(&api.get(&format!("{path}/internalStats")).await?, kept_bytes);
        has_work |= first_kept.is_some();
        // Also sent without work, because the server says if the topic cannot be offloaded.
        let id = json!({ "ledgerId": first_kept.unwrap_or(-1), "entryId": 0, "partitionIndex": -1 });
        api.send(&Request::new("PUT", format!("{path}/offload"), Some(id))).await?;
    }
    if !has_work {
        let topic = term::escape_controls(&full_topic(request.text("topic")));
        term::error_line(&format!("nothing to offload: {topic} has no closed ledger beyond the size threshold"));
    }
    Ok(Value::Null)
}

/// The oldest ledger such that it and the later ones have at most `kept_bytes`; an open ledger is always kept. `None` if no
/// ledger precedes it, and the id after the newest if none is kept.
fn first_kept(internal_stats: &Value, kept_bytes: u64) -> Option<i64> {
    let ledgers = internal_stats["ledgers"].as_array()?;
    let is_closed = internal_stats["lastLedgerCreatedTimestamp"].is_null();
    let mut kept = ledgers.last()?["ledgerId"].as_i64().filter(|_| is_closed).map(|newest| newest + 1);
    let mut bytes = 0;
    for ledger in ledgers.iter().rev() {
        bytes += ledger["size"].as_u64().unwrap_or(0);
        if bytes > kept_bytes && kept.is_some() {
            return kept;
        }
        kept = ledger["ledgerId"].as_i64();
    }
    None
}

pub(super) async fn status(api: &Api, request: &Request) -> Result<Value, Failure> {
    let paths = partition_paths(api, request).await?;
    let mut progress = None;
    loop {
        let mut states = Vec::new();
        for path in &paths {
            states.push(api.get(&format!("{path}/offload")).await?);
        }
        let state = combined(&states);
        match state["status"].as_str().filter(|_| request.is("wait")) {
            Some("RUNNING") => {
                let [done, pending] = ["offloadedBytes", "pendingBytes"].map(|key| state[key].as_u64().unwrap_or(0));
                progress.get_or_insert_with(|| Progress::bar("offloading")).update(done, done + pending);
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            Some("ERROR") => {
                return Err(Failure::refused(format!("offloading fails: {}", scalar(&state["lastError"]))));
            }
            _ => return Ok(state),
        }
    }
}

fn combined(states: &[Value]) -> Value {
    if let [only] = states {
        return only.clone();
    }
    let worst = STATUSES.iter().find_map(|status| states.iter().find(|state| state["status"] == *status));
    let mut all =
        worst.map_or_else(|| json!({}), |one| json!({ "status": one["status"], "lastError": one["lastError"] }));
    for key in ["offloadedBytes", "releasedBytes", "pendingBytes"] {
        all[key] = states.iter().filter_map(|state| state[key].as_u64()).sum::<u64>().into();
    }
    all
}

async fn partition_paths(api: &Api, request: &Request) -> Result<Vec<String>, Failure> {
    let path = request.path.strip_suffix("/offload").unwrap_or(&request.path);
    Ok(match api.get(&format!("{path}/partitions")).await?["partitions"].as_u64().unwrap_or(0) {
        0 => vec![path.to_owned()],
        count => (0..count).map(|index| format!("{path}-partition-{index}")).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_ledgers_within_the_threshold_are_kept() {
        let ledgers = [(1, 100), (2, 100), (3, 50)].map(|(id, size)| json!({ "ledgerId": id, "size": size }));
        let stats = json!({ "ledgers": ledgers, "lastLedgerCreatedTimestamp": "open" });
        assert_eq!(
            [0, 149, 150, 249, 250].map(|bytes| first_kept(&stats, bytes)),
            [Some(3), Some(3), Some(2), Some(2), None]
        );
        assert_eq!(first_kept(&json!({ "ledgers": [ledgers[0]], "lastLedgerCreatedTimestamp": "open" }), 0), None);
        let closed = json!({ "ledgers": ledgers });
        assert_eq!([0, 49, 50].map(|bytes| first_kept(&closed, bytes)), [Some(4), Some(4), Some(3)]);
    }

    #[test]
    fn a_partitioned_topic_has_the_worst_status_and_the_sums_of_its_partitions() {
        let state =
            |status, error| json!({ "status": status, "lastError": error, "offloadedBytes": 2, "pendingBytes": 1 });
        assert_eq!(
            combined(&[state("SUCCESS", ""), state("ERROR", "denied"), state("RUNNING", "")]),
            json!({ "status": "ERROR", "lastError": "denied", "offloadedBytes": 6, "releasedBytes": 0, "pendingBytes": 3 })
        );
    }
}
