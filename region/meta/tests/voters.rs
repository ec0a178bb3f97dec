//! Tests with three voters in one process: every node serves every request, and any one may be lost.

use crate::cluster::{Cluster, must_put, put, value};
use base::NodeId;
use meta::{Connectivity, Start};
use meta_api::{MetaRequest, MetaResponse};
use std::time::Duration;
use tokio::task::JoinSet;

#[tokio::test]
async fn every_node_answers_writes_and_reads_what_any_other_has_written() {
    let cluster = Cluster::of_three().await;
    for writer in 1..=3 {
        let text = writer.to_string();
        must_put(&cluster.node(writer), "/key", &text).await;
        for reader in 1..=3 {
            assert_eq!(value(&cluster.node(reader), "/key").await, Some(text.clone()), "{writer} to {reader}");
        }
    }
}

#[tokio::test]
async fn three_voters_lose_any_one_and_keep_every_answered_write() {
    let mut cluster = Cluster::of_three().await;
    must_put(&cluster.node(2), "/1", "v").await;
    let first = cluster.leader(2, None).await;
    let other = if first.0 == 3 { 2 } else { 3 };
    cluster.stop(first).await;
    must_put(&cluster.node(other), "/2", "v").await;
    let second = cluster.leader(other, Some(first)).await;
    // The first leader comes back from its disk, and now its vote is needed.
    cluster.start(first.0, Start::Join).await;
    cluster.stop(second).await;
    must_put(&cluster.node(first.0), "/3", "v").await;
    for key in ["/1", "/2", "/3"] {
        assert_eq!(value(&cluster.node(first.0), key).await.as_deref(), Some("v"), "{key}");
    }
}

#[tokio::test]
async fn a_write_that_meets_an_election_waits_for_its_end() {
    let mut cluster = Cluster::of_three().await;
    let leader = cluster.leader(1, None).await;
    cluster.stop(leader).await;
    let follower = cluster.node(if leader.0 == 1 { 2 } else { 1 });
    // No connection to the old leader: it was certainly not proposed there.
    let response = follower.request(put("/key", "v")).await;
    assert!(matches!(response, MetaResponse::Committed { .. }), "{response:?}");
}

/// The connectivity of a follower that reaches the other follower and saw the leader exit.
fn without(leader: NodeId, other: u64) -> Connectivity {
    Connectivity { connected: [NodeId(other)].into(), exited: [leader].into() }
}

#[tokio::test]
async fn a_leader_reported_exited_by_a_majority_is_replaced_within_its_lease_without_loss() {
    let cluster = Cluster::of_three().await;
    let leader = cluster.leader(1, None).await;
    let [one, two] = cluster.followers().await;
    must_put(&cluster.node(leader.0), "/before", "v").await;
    for node in [one, two] {
        assert_eq!(value(&cluster.node(node), "/before").await.as_deref(), Some("v"));
    }
    // Its heartbeats go on, so that its lease never runs out.
    cluster.node(one).set_connectivity(without(leader, two));
    cluster.node(two).set_connectivity(without(leader, one));
    let replaced = tokio::time::timeout(Duration::from_secs(30), cluster.leader(one, Some(leader))).await;
    must_put(&cluster.node(replaced.unwrap().0), "/after", "v").await;
    for key in ["/before", "/after"] {
        assert_eq!(value(&cluster.node(leader.0), key).await.as_deref(), Some("v"), "{key}");
    }
}

#[tokio::test]
async fn a_leader_reported_exited_by_one_voter_stays() {
    let cluster = Cluster::of_three().await;
    let leader = cluster.leader(1, None).await;
    let [one, two] = cluster.followers().await;
    let before = *cluster.node(leader.0).leadership().borrow();
    cluster.node(two).set_connectivity(without(leader, one));
    for round in 0..20 {
        must_put(&cluster.node(two), "/key", &round.to_string()).await;
    }
    assert_eq!(*cluster.node(two).leadership().borrow(), before);
}

#[tokio::test]
async fn a_restarted_voter_that_is_still_unreachable_deposes_no_leader() {
    for was_leader in [false, true] {
        let mut cluster = Cluster::of_three().await;
        let leader = cluster.leader(1, None).await;
        let [one, two] = cluster.followers().await;
        let moved = if was_leader { leader } else { NodeId(two) };
        cluster.stop(moved).await;
        let leader = cluster.leader(one, Some(moved)).await;
        must_put(&cluster.node(one), "/key", "v").await;
        let before = *cluster.node(leader.0).leadership().borrow();
        cluster.network.set_unreachable(Some(moved));
        cluster.start(moved.0, Start::Join).await;
        let mut own = cluster.node(moved.0).leadership();
        let mut asked = cluster.network.sent_by_unreachable.subscribe();
        tokio::select! {
            known = own.wait_for(|known| known.term > before.term) => panic!("it campaigned: {:?}", *known.unwrap()),
            // This many probes take several election timeouts.
            _ = asked.wait_for(|asked| *asked >= 100) => (),
        }
        cluster.network.set_unreachable(None);
        assert_eq!(value(&cluster.node(moved.0), "/key").await.as_deref(), Some("v"));
        assert_eq!(*cluster.node(moved.0).leadership().borrow(), before);
    }
}

#[tokio::test]
async fn without_a_quorum_requests_end_as_unavailable_and_say_what_they_know() {
    let mut cluster = Cluster::of_three().await;
    let leader = cluster.leader(1, None).await;
    let followers = cluster.followers().await;
    cluster.stop(leader).await;
    cluster.stop(NodeId(followers[0])).await;
    let last = cluster.node(followers[1]);
    let write = last.request(put("/key", "v"));
    let read = last.request(MetaRequest::Get { key: "/key".to_owned() });
    let (write, read) = tokio::join!(write, read);
    let MetaResponse::Unavailable { reason } = write else { panic!("{write:?}") };
    assert!(reason.contains("nothing was written"), "{reason}");
    assert!(matches!(read, MetaResponse::Unavailable { .. }), "{read:?}");
}

#[tokio::test]
async fn forwarded_writes_are_batched() {
    let cluster = Cluster::of_three().await;
    let leader = cluster.leader(1, None).await;
    let follower = cluster.node(cluster.followers().await[0]);
    let before = cluster.node(leader.0).metrics().batches_total;
    let mut writers = JoinSet::new();
    for index in 0..200 {
        let follower = follower.clone();
        writers.spawn(async move { must_put(&follower, &format!("/k/{index}"), "v").await });
    }
    writers.join_all().await;
    let batches = cluster.node(leader.0).metrics().batches_total - before;
    assert!(batches < 100, "200 writes in {batches} entries");
}

#[tokio::test]
async fn a_watch_at_a_follower_sees_what_another_node_writes() {
    let cluster = Cluster::of_three().await;
    let [writer, watcher] = cluster.followers().await;
    let mut watch = cluster.node(watcher).watch(&["/w/"]).await.unwrap();
    must_put(&cluster.node(writer), "/w/1", "v").await;
    assert_eq!(watch.events.next().await.unwrap()[0].key, "/w/1");
}

#[tokio::test]
async fn a_leader_that_resumes_its_term_after_a_restart_never_denies_its_last_write() {
    let mut cluster = Cluster::of_three().await;
    let leader = cluster.leader(1, None).await;
    let [one, two] = cluster.followers().await;
    let large = "v".repeat(2_000);
    cluster.stop(NodeId(two)).await;
    must_put(&cluster.node(leader.0), "/key", &large).await;
    cluster.stop(NodeId(one)).await;
    cluster.kill(leader).await;
    // Heartbeats confirm the leadership, but the write cannot be committed again.
    *cluster.network.request_bytes_max.lock().unwrap() = Some(large.len());
    for node in [two, leader.0] {
        cluster.start(node, Start::Join).await;
    }
    let response = cluster.node(leader.0).request(MetaRequest::Get { key: "/key".to_owned() }).await;
    assert_ne!(response, MetaResponse::Value(None));
    *cluster.network.request_bytes_max.lock().unwrap() = None;
    assert_eq!(value(&cluster.node(leader.0), "/key").await, Some(large));
}
