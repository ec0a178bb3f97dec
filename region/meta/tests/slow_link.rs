//! Tests on a link where one large message takes longer than the connection timeout.

use crate::cluster::{Cluster, must_put, value};
use base::NodeId;
use bytes::Bytes;
use meta::{MemberChange, MetaRole, Start};
use meta_api::{Compare, KEY_BYTES_MAX, MetaRequest, MetaResponse, VALUE_BYTES_MAX, Write};

const BYTES_PER_SECOND: usize = 4 << 20;

#[tokio::test]
async fn a_node_on_a_slow_link_gets_a_log_with_large_entries() {
    let mut cluster = Cluster::bootstrap().await;
    let seed = cluster.node(1);
    let large = "x".repeat(VALUE_BYTES_MAX);
    must_put(&seed, "/large", &large).await;
    for number in 0..50 {
        must_put(&seed, &format!("/{number}"), &large[..10_000]).await;
    }
    cluster.network.slow_down(NodeId(2), BYTES_PER_SECOND);
    cluster.start(2, Start::Join).await;
    seed.change_members(MemberChange::AddLearner(NodeId(2))).await.unwrap();
    cluster.node(2).role().wait_for(|now| *now == MetaRole::Learner).await.unwrap();
    must_put(&seed, "/end", "v").await;
    assert_eq!(value(&cluster.node(2), "/end").await.as_deref(), Some("v"));
    assert_eq!(value(&cluster.node(2), "/large").await.map(|value| value.len()), Some(VALUE_BYTES_MAX));
}

#[tokio::test]
async fn a_voter_on_a_slow_link_gets_a_snapshot() {
    let cluster = Cluster::of_three().await;
    let leader = cluster.node(cluster.leader(1, None).await.0);
    let late = NodeId(cluster.followers().await[0]);
    cluster.network.cut(late);
    // So much that the log is purged up to the last few hundred entries.
    let large = "x".repeat(VALUE_BYTES_MAX);
    for _ in 0..5 {
        must_put(&leader, "/large", &large).await;
    }
    for _ in 0..300 {
        must_put(&leader, "/small", "v").await;
    }
    cluster.network.slow_down(late, BYTES_PER_SECOND);
    cluster.network.heal(late);
    assert_eq!(value(&cluster.node(late.0), "/large").await.map(|value| value.len()), Some(VALUE_BYTES_MAX));
}

/// The largest request that the limits permit goes from a follower to the leader and from there to every voter.
#[tokio::test]
async fn the_largest_legal_write_reaches_every_voter() {
    let cluster = Cluster::of_three().await;
    let key = |number: usize| format!("{number:0>width$}", width = KEY_BYTES_MAX);
    let compare = (0..1024).map(|number| Compare::Absent { key: key(number) }).collect();
    let value_of = |len| Bytes::from(vec![b'x'; len]);
    let mut writes: Vec<Write> = (2..1024).map(|number| Write::Delete { key: key(number) }).collect();
    writes.push(Write::Put { key: "/1".to_owned(), value: value_of(VALUE_BYTES_MAX) });
    writes.push(Write::Put { key: "/2".to_owned(), value: value_of(VALUE_BYTES_MAX - 4) });
    let largest = MetaRequest::Txn { compare, writes };
    assert!(largest.encoded_len() > 16 << 20 && largest.limit_violation().is_none());
    let [writer, reader] = cluster.followers().await;
    // The write is idempotent. On a busy host it may take long enough for the leader to change.
    while let response = cluster.node(writer).request(largest.clone()).await
        && !matches!(response, MetaResponse::Committed { .. })
    {
        assert!(matches!(response, MetaResponse::Unavailable { .. }), "{response:?}");
    }
    assert_eq!(value(&cluster.node(reader), "/1").await.map(|value| value.len()), Some(VALUE_BYTES_MAX));
}
