//! Text output of `meridian trace`.

use super::RemoteTraces;
use crate::finding::quoted;
use crate::template::rfc3339;
use api::insight::{DeliveryStage, DeliveryStatus, MessageTrace, PublishInfo, ReplicationStatus};
use parity::{format_bytes, pluralize};
use serde::{Deserialize, Serialize};

/// One region's response.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RegionTrace {
    topic: String,
    region: String,
    #[serde(flatten)]
    pub(super) journey: MessageTrace,
    copies: Option<Replicas>,
}

/// The nodes to which the entry was written.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Replicas {
    wanted: usize,
    ack_quorum: usize,
    nodes: Vec<ReplicaNode>,
}

#[derive(Debug, Serialize, Deserialize)]
struct ReplicaNode {
    id: u64,
    up: bool,
}

pub(super) fn lines(here: &RegionTrace, others: &RemoteTraces) -> Vec<String> {
    let mut lines = vec![format!("message {} of {}", here.journey.position, here.topic)];
    lines.extend(published(&here.journey.publication, &here.region));
    lines.extend(of_region(here));
    for (region, state) in &here.journey.regions {
        match others.get(region) {
            Some(Ok(there)) => lines.extend(of_region(there)),
            other => {
                lines.push(format!("region {region}: {}", remote_state(*state)));
                lines.extend(
                    other.and_then(|result| result.as_ref().err()).map(|reason| format!("  no details: {reason}")),
                );
            }
        }
    }
    lines
}

fn published(found: &PublishInfo, here: &str) -> Vec<String> {
    let elsewhere = if found.origin_position.is_some() { "a region that is not registered any more" } else { here };
    let region = found.origin_region.as_deref().unwrap_or(elsewhere);
    let batch = if found.messages > 1 { format!("a batch of {}, ", found.messages) } else { String::new() };
    let mut lines = vec![
        format!("  published {} (its clock) by producer {} in {region}", rfc3339(found.published_at), found.producer),
        format!("  sequence id {}, {batch}{}", found.sequence_id, format_bytes(found.bytes)),
    ];
    lines.extend(found.deliver_at.map(|at| format!("  not to be delivered before {}", rfc3339(at))));
    lines
}

fn of_region(trace: &RegionTrace) -> Vec<String> {
    let RegionTrace { topic, region, journey, copies } = trace;
    let mut lines =
        vec![format!("region {region}: stored {} as {}", rfc3339(journey.publication.stored_at), journey.position)];
    lines.push(
        copies.as_ref().map_or_else(|| "  replicas: unknown, the metadata is unavailable".to_owned(), replicas_line),
    );
    if journey.subscriptions.is_empty() {
        lines.push("  no subscription".to_owned());
    }
    lines.extend(
        journey
            .subscriptions
            .iter()
            .map(|(name, delivery)| format!("  subscription {name}: {}", stage(topic, name, delivery))),
    );
    lines
}

fn replicas_line(Replicas { wanted, ack_quorum, nodes }: &Replicas) -> String {
    let up = nodes.iter().filter(|node| node.up).count();
    let labels: Vec<String> =
        nodes.iter().map(|node| format!("node {}{}", node.id, if node.up { "" } else { " (down)" })).collect();
    let advice = match up {
        _ if up >= *wanted => "",
        _ if up >= *ack_quorum => "; it is re-replicated when a node is available",
        _ => "; below the ack quorum: start the nodes that are down",
    };
    format!("  replicas: {up} of {wanted} reachable, on {}{advice}", labels.join(", "))
}

fn remote_state(state: ReplicationStatus) -> &'static str {
    match state {
        ReplicationStatus::Origin => "it was published there",
        ReplicationStatus::Confirmed => "has confirmed it",
        ReplicationStatus::Waiting => "has not confirmed it yet: `meridian geo status` says why",
        ReplicationStatus::Excluded => "does not get it: its producer named other regions",
        ReplicationStatus::Unknown => "gets it from the region where it was published",
    }
}

fn stage(topic: &str, name: &str, delivery: &DeliveryStatus) -> String {
    let who = format!(
        "{} ({})",
        delivery.consumer.as_deref().unwrap_or("a consumer"),
        delivery.address.as_deref().unwrap_or("gone")
    );
    let reason = format!("`meridian explain subscription {} {}` says why", quoted(&topic), quoted(&name));
    let mut text = match delivery.stage {
        DeliveryStage::Acknowledged => "acknowledged, or passed over".to_owned(),
        DeliveryStage::Delivered => format!("delivered to {who}, not acknowledged"),
        DeliveryStage::Offered => {
            format!("read for {who}, which gets some keys or the newest values only; not acknowledged")
        }
        DeliveryStage::Delayed => "delayed until its delivery time".to_owned(),
        DeliveryStage::Waiting => format!("waits for a consumer that can take it; {reason}"),
        DeliveryStage::Unread => format!("waits to be delivered; {reason}"),
    };
    if delivery.redeliveries > 0 {
        text.push_str(&format!("; came back {}", pluralize(delivery.redeliveries, "time")));
    }
    text.extend(delivery.unacked_in_batch.map(|left| format!("; of its batch {left} are not acknowledged")));
    text.extend(delivery.acknowledged_in.map(|txn| format!("; acknowledged in the open transaction {txn}")));
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn region_trace(region: &str, up: [bool; 3], subscriptions: &Value) -> RegionTrace {
        let nodes: Value = (1..).zip(up).map(|(id, up)| json!({ "id": id, "up": up })).collect();
        let trace = json!({
            "topic": "persistent://a/b/t", "region": region, "position": { "ledger": 7, "entry": 1 },
            "publication": { "producer": "till", "messages": 3, "bytes": 100, "publishedAt": 1000, "storedAt": 1002 },
            "copies": { "wanted": 3, "ackQuorum": 2, "nodes": nodes }, "subscriptions": subscriptions,
            "regions": { "north": "waiting", "south": "confirmed", "west": "confirmed" },
        });
        serde_json::from_value(trace).unwrap()
    }

    #[test]
    fn trace_covers_the_producer_and_the_consumers_of_every_region() {
        let held = json!({ "stage": "delivered", "consumer": "c", "address": "h:1", "redeliveries": 2 });
        let here = region_trace("east", [true, true, false], &json!({ "a": held, "b c": { "stage": "unread" } }));
        let west = region_trace("west", [true, false, false], &json!({ "a": { "stage": "acknowledged" } }));
        let others = [("west".to_owned(), Ok(west)), ("south".to_owned(), Err("it is down".to_owned()))];
        let expected = "\
message 7:1 of persistent://a/b/t
  published 1970-01-01T00:00:01.000Z (its clock) by producer till in east
  sequence id 0, a batch of 3, 100 B
region east: stored 1970-01-01T00:00:01.002Z as 7:1
  replicas: 2 of 3 reachable, on node 1, node 2, node 3 (down); it is re-replicated when a node is available
  subscription a: delivered to c (h:1), not acknowledged; came back 2 times
  subscription b c: waits to be delivered; `meridian explain subscription persistent://a/b/t 'b c'` says why
region north: has not confirmed it yet: `meridian geo status` says why
region south: has confirmed it
  no details: it is down
region west: stored 1970-01-01T00:00:01.002Z as 7:1
  replicas: 1 of 3 reachable, on node 1, node 2 (down), node 3 (down); below the ack quorum: start the nodes that are down
  subscription a: acknowledged, or passed over";
        assert_eq!(lines(&here, &others.into()).join("\n"), expected);
    }
}
