//! Admission control in a region of three, with limits of a few kilobytes.

use crate::cluster::{Cluster, must_put, put, value};
use base::NodeId;
use meta::{MemberChange, Start};
use meta_api::{Admission, MetaResponse};

async fn region(raised_limit: Option<u64>) -> Cluster {
    let mut cluster = Cluster::bootstrap().await;
    cluster.raised_limit = raised_limit;
    cluster.admission = Admission {
        growth_prefixes: &["/topics/"],
        growth_bytes_max: 1_000,
        unmarked_bytes_max: 2_000,
        bytes_max: 3_000,
    };
    cluster.stop(NodeId(1)).await;
    cluster.start(1, Start::Bootstrap).await;
    for node in [2, 3] {
        cluster.start(node, Start::Join).await;
        cluster.node(1).change_members(MemberChange::AddLearner(NodeId(node))).await.unwrap();
        cluster.node(1).change_members(MemberChange::Promote(NodeId(node))).await.unwrap();
    }
    cluster
}

/// Whether the Raft log of a node has an entry with the marker.
fn has_marker(cluster: &Cluster, node: u64) -> bool {
    let mut marker = bytes::BytesMut::new();
    meta_api::MetaRequest::admitted_marker().encode(&mut marker);
    let files =
        std::fs::read_dir(cluster.dir(node)).unwrap().filter_map(|file| std::fs::read(file.unwrap().path()).ok());
    files.into_iter().any(|file| file[..file.len().min(1 << 16)].windows(marker.len()).any(|bytes| bytes == marker))
}

#[tokio::test]
async fn the_leader_refuses_new_data_and_answers_the_rest_of_its_batch() {
    let cluster = region(None).await;
    let follower = cluster.node(cluster.followers().await[0]);
    must_put(&follower, "/topics/a", &"x".repeat(900)).await;
    let text = "x".repeat(200);
    let responses = tokio::join!(follower.request(put("/topics/b", &text)), follower.request(put("/owner", &text)));
    assert!(matches!(&responses.0, MetaResponse::Refused { reason } if reason.contains("is full")), "{responses:?}");
    assert!(matches!(responses.1, MetaResponse::Committed { .. }), "{responses:?}");
    must_put(&follower, "/topics/a", "short").await;
    must_put(&follower, "/topics/b", &text).await;
    assert!((1..=3).all(|node| !has_marker(&cluster, node)), "older versions can read all of this");
}

#[tokio::test]
async fn the_marker_waits_for_every_connected_node_and_is_replayed_after_a_restart() {
    let mut cluster = region(None).await;
    let leader = cluster.leader(1, None).await.0;
    let [older, other] = cluster.followers().await;
    *cluster.network.older.lock().unwrap() = Some(NodeId(older));
    must_put(&cluster.node(leader), "/list", &"x".repeat(2_500)).await;
    assert!(!has_marker(&cluster, leader), "AdmissionControl I1");
    *cluster.network.older.lock().unwrap() = None;
    must_put(&cluster.node(other), "/list", "trimmed").await;
    assert!(has_marker(&cluster, leader));
    cluster.stop(NodeId(other)).await;
    cluster.start(other, Start::Join).await;
    assert_eq!(value(&cluster.node(other), "/list").await.as_deref(), Some("trimmed"));
}

#[tokio::test]
async fn the_raised_limit_waits_for_an_older_node() {
    let cluster = region(Some(10_000)).await;
    let leader = cluster.leader(1, None).await.0;
    *cluster.network.older.lock().unwrap() = Some(NodeId(cluster.followers().await[0]));
    must_put(&cluster.node(leader), "/topics/a", &"x".repeat(900)).await;
    let response = cluster.node(leader).request(put("/topics/b", &"x".repeat(200))).await;
    assert!(matches!(&response, MetaResponse::Refused { reason } if reason.contains("is 1000")), "{response:?}");
    assert!(!has_marker(&cluster, leader), "AdmissionControl I2");
}

#[tokio::test]
async fn the_raised_limit_applies_when_all_nodes_support_it() {
    let cluster = region(Some(10_000)).await;
    let follower = cluster.node(cluster.followers().await[0]);
    must_put(&follower, "/topics/a", &"x".repeat(9_000)).await;
    assert!(has_marker(&cluster, cluster.leader(1, None).await.0));
    let response = follower.request(put("/topics/b", &"x".repeat(2_000))).await;
    assert!(matches!(&response, MetaResponse::Refused { reason } if reason.contains("is 10000")), "{response:?}");
    must_put(&follower, "/owner", &"x".repeat(2_000)).await;
}
