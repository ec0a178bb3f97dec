//! Tests of requests that span topics of several owners, sent to any node.

use super::multi_node::{PeerBody, PeerMessage, TestCluster};
use crate::Method::{Delete, Get, Post, Put};
use crate::state_machine::peer_requests::OUTGOING_TIME_MAX;
use base::{NodeId, Rng};
use serde_json::json;
use std::time::Duration;

const TP: &str = "/admin/v2/persistent/acme/orders/t";
const NAMESPACE: &str = "/admin/v2/namespaces/acme/orders";
const NODES: [u64; 3] = [1, 2, 3];

fn partition(index: u32) -> String {
    format!("persistent://acme/orders/t-partition-{index}")
}

/// Three nodes that own one, one and two of four bundles, and a topic whose partitions spread over them.
fn spread(partitions: u32, seed: u64) -> TestCluster {
    let mut cluster = TestCluster::of(3, seed);
    for (bundle, node) in [(0, 1), (1, 2), (2, 3), (3, 3)] {
        cluster.assign(bundle, node, 1);
    }
    cluster.ok(1, Put, &format!("{TP}/partitions"), &partitions.to_string());
    // Each node creates what it serves.
    for node in NODES {
        cluster.ok(node, Post, &format!("{TP}/createMissedPartitions"), "");
    }
    cluster
}

fn recipients(messages: &[PeerMessage]) -> Vec<u64> {
    let mut nodes: Vec<u64> = messages.iter().map(|message| message.to.0).collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

#[test]
fn any_node_handles_all_partitions_regardless_of_owner() {
    for node in NODES {
        let mut cluster = spread(8, node);
        let sub = format!("{TP}/subscription/s");
        let one = partition(5);
        cluster.ok(node, Put, &sub, "");
        assert_eq!(cluster.exec(node, Put, &sub, "").status, 409, "it exists everywhere");
        assert_eq!(cluster.ok(node, Get, &format!("{TP}/subscriptions"), "").json(), json!(["s"]));
        let stats = cluster.ok(node, Get, &format!("{TP}/partitioned-stats"), "").json();
        assert_eq!(stats["metadata"]["partitions"], json!(8));
        assert_eq!(stats["partitions"].as_object().unwrap().len(), 8);
        assert!(stats["partitions"][&one]["subscriptions"]["s"].is_object(), "{stats}");
        let sum = cluster.ok(node, Get, &format!("{TP}/partitioned-stats?perPartition=false"), "").json();
        assert_eq!(sum["partitions"], json!({}));
        assert_eq!(sum["subscriptions"]["s"]["isDurable"], json!(true));
        let inside = cluster.ok(node, Get, &format!("{TP}/partitioned-internalStats"), "").json();
        assert_eq!(inside["metadata"], json!({"partitions": 8, "deleted": false}));
        assert_eq!(inside["partitions"].as_object().unwrap().len(), 8);
        assert!(inside["partitions"][&one]["cursors"]["s"].is_object(), "{inside}");
        for path in ["skip_all", "expireMessages/1", "resetcursor/0"] {
            cluster.ok(node, Post, &format!("{sub}/{path}"), "");
        }
        cluster.ok(node, Post, &format!("{TP}/all_subscription/expireMessages/1"), "");
        cluster.ok(node, Put, &format!("{TP}/unload"), "");
        assert_eq!(cluster.exec(node, Post, &format!("{sub}/skip/1"), "").status, 405, "as in Pulsar");
        cluster.ok(node, Delete, &sub, "");
        assert_eq!(cluster.exec(node, Delete, &sub, "").status, 404);
        cluster.ok(node, Delete, &format!("{TP}/partitions"), "");
        assert_eq!(cluster.exec(node, Get, &format!("{TP}/partitioned-stats"), "").status, 404);
        assert!(cluster.sent > 100, "others were asked: {}", cluster.sent);
    }
}

#[test]
fn namespace_operations_reach_all_owners() {
    for node in NODES {
        let mut cluster = spread(8, node);
        for name in ["s", "other"] {
            cluster.ok(node, Put, &format!("{TP}/subscription/{name}"), "");
        }
        cluster.ok(node, Post, &format!("{NAMESPACE}/clearBacklog"), "");
        cluster.ok(node, Post, &format!("{NAMESPACE}/clearBacklog/s"), "");
        cluster.ok(node, Post, &format!("{NAMESPACE}/unsubscribe/s"), "");
        assert_eq!(cluster.ok(node, Get, &format!("{TP}/subscriptions"), "").json(), json!(["other"]));
    }
}

#[test]
fn topics_of_a_single_remote_owner_are_redirected() {
    let mut cluster = spread(8, 1);
    cluster.assign(0, 2, 2);
    cluster.assign(2, 2, 2);
    cluster.assign(3, 2, 2);
    let response = cluster.exec(1, Get, &format!("{TP}/partitioned-stats"), "");
    let there = format!("http://10.0.0.2:8080{TP}/partitioned-stats");
    assert_eq!((response.status, response.headers[0].1.clone()), (307, there));
    let response = cluster.exec(3, Get, &format!("{TP}-partition-1/stats?getPreciseBacklog=true"), "");
    let there = format!("http://10.0.0.2:8080{TP}-partition-1/stats?getPreciseBacklog=true");
    assert_eq!((response.status, response.headers[0].1.clone()), (307, there));
    cluster.ok(2, Get, &format!("{TP}/partitioned-stats"), "");
}

#[test]
fn a_failure_of_one_partition_names_it() {
    for node in NODES {
        let mut cluster = spread(8, node);
        let sub = format!("{TP}/subscription/s");
        cluster.ok(node, Put, &sub, "");
        let alone = format!("{TP}-partition-5/subscription/s");
        assert!(NODES.into_iter().any(|owner| cluster.exec(owner, Delete, &alone, "").status == 204));
        let response = cluster.exec(node, Post, &format!("{sub}/skip_all"), "");
        assert_eq!(response.status, 404);
        assert!(response.reason().contains(&partition(5)), "{}", response.reason());
        // A subscription that exists on only some partitions can be created again, and deleted.
        cluster.ok(node, Put, &sub, "");
        cluster.ok(node, Post, &format!("{sub}/skip_all"), "");
        assert!(NODES.into_iter().any(|owner| cluster.exec(owner, Delete, &alone, "").status == 204));
        cluster.ok(node, Delete, &sub, "");
    }
}

#[test]
fn unauthorized_requests_are_rejected_before_any_fan_out() {
    let mut cluster = spread(8, 1);
    cluster.set_role(Some("stranger"));
    let before = cluster.sent;
    for (method, path) in [
        (Get, format!("{TP}/partitioned-stats")),
        (Delete, format!("{TP}/subscription/s")),
        (Post, format!("{NAMESPACE}/clearBacklog")),
        (Delete, format!("{TP}/partitions")),
    ] {
        assert_eq!(cluster.exec(1, method, &path, "").status, 403, "{path}");
    }
    assert_eq!(cluster.sent, before);
}

#[test]
fn an_owner_that_is_lost_unreachable_or_silent_is_named_with_the_remedy() {
    let waits = |cluster: &mut TestCluster| {
        let id = cluster.start(1, Get, &format!("{TP}/partitioned-stats"), "");
        assert_eq!(recipients(&cluster.messages), [2, 3]);
        let messages = std::mem::take(&mut cluster.messages);
        let (two, three) = messages.into_iter().partition(|message| message.to == NodeId(2));
        cluster.messages = three;
        cluster.settle();
        assert!(cluster.response_to(1, id).is_none());
        (id, two)
    };
    let refused = |cluster: &mut TestCluster, id| {
        let response = cluster.response_to(1, id).unwrap();
        let reason = response.reason();
        assert_eq!(response.status, 503);
        assert!(reason.contains("node 2 at http://10.0.0.2:8080") && reason.contains("try again"), "{reason}");
        assert!(reason.starts_with("persistent://acme/orders/t-partition-"), "{reason}");
        reason
    };
    let mut cluster = spread(8, 7);
    let (id, _) = waits(&mut cluster);
    cluster.node_down(1, 2);
    assert!(refused(&mut cluster, id).contains("went down before it responded"));

    let mut cluster = spread(8, 7);
    let (id, messages): (_, Vec<PeerMessage>) = waits(&mut cluster);
    messages.iter().for_each(|message| cluster.fail_send(message));
    assert!(refused(&mut cluster, id).contains("nothing was done there"));

    let mut cluster = spread(8, 7);
    let (id, messages) = waits(&mut cluster);
    cluster.advance(OUTGOING_TIME_MAX);
    assert!(refused(&mut cluster, id).contains("did not respond within 15 s"));
    // Late responses are ignored.
    cluster.messages = messages;
    cluster.settle();
    cluster.ok(1, Get, &format!("{TP}/partitioned-stats"), "");
}

#[test]
fn fan_out_to_a_thousand_partitions_has_bounded_concurrency() {
    let mut cluster = spread(1000, 3);
    let id = cluster.start(1, Get, &format!("{TP}/partitioned-stats"), "");
    let mut most = 0;
    while cluster.step() {
        most = most.max(cluster.messages.len());
    }
    let stats = cluster.response_to(1, id).unwrap().json();
    assert_eq!(stats["partitions"].as_object().unwrap().len(), 1000);
    assert!((2..=64).contains(&most), "{most} at once");
}

/// Bundles change owner during a request, and nodes learn of it in any order.
#[test]
fn moved_topics_are_retried_on_their_new_owner() {
    let mut whole = 0;
    for seed in 0..150 {
        let mut cluster = spread(8, seed);
        cluster.ok(2, Put, &format!("{TP}/subscription/s"), "");
        let mut rng = Rng::new(seed);
        let node = 1 + rng.below(3);
        let path = format!("{TP}/partitioned-stats");
        let id = cluster.start(node, Get, &path, "");
        for epoch in 2..=1 + rng.below(3) {
            for _ in 0..rng.below(20) {
                cluster.step();
            }
            let bundle = u32::try_from(rng.below(4)).unwrap();
            cluster.set_owner(bundle, 1 + rng.below(3), epoch);
        }
        cluster.settle();
        let response = cluster.response_to(node, id).unwrap_or_else(|| panic!("seed {seed}: no answer"));
        if response.status == 200 {
            whole += 1;
            let stats = response.json();
            assert_eq!(stats["partitions"].as_object().unwrap().len(), 8, "seed {seed}");
            assert!(stats["partitions"].as_object().unwrap().values().all(|one| one["subscriptions"]["s"].is_object()));
        } else {
            assert_eq!(response.status, 503, "seed {seed}: {}", response.body);
        }
        let again = cluster.exec(node, Get, &path, "");
        assert!([200, 307].contains(&again.status), "seed {seed}: {} {}", again.status, again.body);
    }
    assert!(whole > 120, "{whole} of 150 were answered in full");
}

#[test]
fn owner_lookup_ends_for_a_missing_namespace() {
    let mut cluster = TestCluster::of(2, 1);
    for path in ["lastMessageId", "stats", "messageid/0"] {
        let response = cluster.exec(1, Get, &format!("/admin/v2/persistent/acme/none/t/{path}"), "");
        assert!([404, 503].contains(&response.status), "{path}: {} {}", response.status, response.body);
    }
}

#[test]
fn responses_from_the_wrong_node_are_ignored() {
    let mut cluster = spread(8, 4);
    let id = cluster.start(1, Get, &format!("{TP}/partitioned-stats"), "");
    let PeerMessage { from, body: PeerBody::Request { id: number, .. }, .. } = cluster.messages[0].clone() else {
        panic!("no request")
    };
    let wrong = if cluster.messages[0].to == NodeId(2) { NodeId(3) } else { NodeId(2) };
    let requester = crate::Requester { node: from, incarnation: 1, id: number };
    let forged =
        PeerMessage { from: wrong, to: from, body: PeerBody::Response { requester, content: "\"Done\"".into() } };
    cluster.messages.extend([forged.clone(), forged]);
    cluster.settle();
    let stats = cluster.response_to(1, id).unwrap();
    assert_eq!((stats.status, stats.json()["partitions"].as_object().unwrap().len()), (200, 8));
    cluster.advance(Duration::from_secs(60));
}

#[test]
fn falls_back_to_plain_stats_for_an_older_node() {
    let mut cluster = spread(8, 4);
    let id = cluster.start(1, Get, &format!("{TP}/partitioned-stats"), "");
    for message in &mut cluster.messages {
        let PeerBody::Request { content, .. } = &mut message.body else { panic!("no request") };
        let request = String::from_utf8(content.to_vec()).unwrap();
        assert!(request.contains("DatedStats"), "{request}");
        *content = request.replace("DatedStats", "Unknown").into();
    }
    cluster.settle();
    assert_eq!(cluster.response_to(1, id).unwrap().json()["partitions"].as_object().unwrap().len(), 8);
}

#[test]
fn a_subscription_that_a_partition_may_lack_is_not_reported_as_existing() {
    for silent in [NodeId(2), NodeId(3)] {
        let mut cluster = spread(8, 7);
        let path = format!("{TP}/subscription/s");
        cluster.ok(1, Put, &path, "");
        let id = cluster.start(1, Put, &path, "");
        cluster.messages.retain(|message| message.to != silent);
        cluster.settle();
        cluster.advance(OUTGOING_TIME_MAX);
        assert_eq!(cluster.response_to(1, id).unwrap().status, 503);
    }
}
