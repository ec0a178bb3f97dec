//! A node that becomes the only voter without a quorum.

use crate::cluster::{Cluster, must_put, put, value};
use base::NodeId;
use meta::Start;
use std::collections::BTreeSet;

async fn recover_on(cluster: &Cluster, node: u64) {
    let survivor = cluster.node(node);
    assert!(!survivor.could_elect(&BTreeSet::from([NodeId(node)])));
    let logged = survivor.logged_state().unwrap();
    assert!(logged.state.find("/before").is_some());
    survivor.force_membership(&logged, vec![put("/recovered", "1")], &BTreeSet::new()).await.unwrap();
}

#[tokio::test]
async fn a_former_leader_or_follower_serves_alone_and_keeps_that_through_a_restart() {
    for keeps_leader in [true, false] {
        let mut cluster = Cluster::of_three().await;
        must_put(&cluster.node(1), "/before", "1").await;
        let survivor = if keeps_leader { cluster.leader(1, None).await.0 } else { cluster.followers().await[0] };
        assert_eq!(value(&cluster.node(survivor), "/before").await.as_deref(), Some("1"));
        for lost in [1, 2, 3].into_iter().filter(|node| *node != survivor) {
            cluster.kill(NodeId(lost)).await;
        }

        recover_on(&cluster, survivor).await;
        must_put(&cluster.node(survivor), "/after", "1").await;
        cluster.kill(NodeId(survivor)).await;
        cluster.start(survivor, Start::Join).await;
        assert_eq!(cluster.node(survivor).status().voters, [NodeId(survivor)]);
        for key in ["/before", "/recovered", "/after"] {
            assert_eq!(value(&cluster.node(survivor), key).await.as_deref(), Some("1"), "{key}");
        }
    }
}

#[tokio::test]
async fn i1_changes_are_refused_if_the_log_has_grown_since_they_were_computed() {
    let cluster = Cluster::bootstrap().await;
    let node = cluster.node(1);
    let logged = node.logged_state().unwrap();
    must_put(&node, "/later", "1").await;
    let refusal = node.force_membership(&logged, vec![put("/recovered", "1")], &BTreeSet::new()).await.unwrap_err();
    assert!(refusal.contains("has changed"), "{refusal}");
}
