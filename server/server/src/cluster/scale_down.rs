//! Finds the nodes that were scaled away without being drained, and marks them as leaving (ADR 0066).
//!
//! A running pod does that itself when it is told to stop. One that was down then, or was deleted by force, cannot. The auditor
//! removes a leaving node once no ledger names it, and a node that starts again takes the mark back.
//!
//! **Tests**  `chaos/live/python/operations/scale_down.py`.

use super::handler::{list_alive, list_nodes};
use super::voters::SCALED_NODES_MIN;
use crate::stateful_set;
use base::NodeId;
use membership::{NodeRecord, Pod};
use meta::MetaHandle;
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tenancy::keys;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// `dir` is `[node] kubernetes_dir`. Only the metadata leader asks Kubernetes, and only while a node is down.
pub(crate) async fn watch(meta: MetaHandle, dir: PathBuf) {
    let mut logged = None;
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        if !meta.status().is_leader {
            continue;
        }
        let error = check(&meta, &dir).await.err();
        if let Some(reason) = error.as_ref().filter(|_| error != logged) {
            tracing::info!("cannot tell whether a node that is down was scaled away: {reason}");
        }
        logged = error;
    }
}

async fn check(meta: &MetaHandle, dir: &Path) -> Result<(), String> {
    let own_pod = stateful_set::own_pod(dir)?;
    let alive = list_alive(meta).await?;
    let mut missing = list_nodes(meta).await?;
    missing.retain(|node, record| {
        let is_sibling = record.pod.as_ref().is_some_and(|pod| pod.is_sibling_of(&own_pod));
        is_sibling && !alive.contains(node) && !record.is_leaving
    });
    if missing.is_empty() {
        return Ok(());
    }

    let replicas = stateful_set::replica_count(dir, &own_pod).await?;
    if replicas < SCALED_NODES_MIN as u64 {
        return Ok(());
    }
    for (node, record) in missing {
        if let Some(pod) = record.pod.as_ref().filter(|pod| pod.is_scaled_away(replicas))
            && mark_as_leaving(meta, node, &record).await
        {
            let Pod { stateful_set, ordinal, .. } = pod;
            tracing::info!("node {node} leaves the region: its pod {stateful_set}-{ordinal} was scaled away");
        }
    }
    Ok(())
}

/// Changes nothing if the node has started since `listed` was read. The next check repeats a write that fails.
async fn mark_as_leaving(meta: &MetaHandle, node: NodeId, listed: &NodeRecord) -> bool {
    let key = keys::node_key(node);
    let MetaResponse::Value(Some(stored)) = meta.request(MetaRequest::Get { key: key.clone() }).await else {
        return false;
    };
    let Some(mut record) = NodeRecord::decode(&stored.value).filter(|record| record == listed) else { return false };
    record.begin_leaving();
    let is_unchanged = Compare::Version { key: key.clone(), version: stored.version };
    let is_down = Compare::Absent { key: keys::alive_key(node) };
    let writes = vec![Write::Put { key, value: record.encode() }];
    let response = meta.request(MetaRequest::Txn { compare: vec![is_unchanged, is_down], writes }).await;
    matches!(response, MetaResponse::Committed { .. })
}
