//! Keeps the region's own cluster record current while a node runs: after a node was removed, or the trusted CAs have changed.
//!
//! Each storage node writes when it sees a change. All derive the same addresses, and the last one that gets new files writes the CAs last.
//!
//! **Out of scope**  Announcing the record to other regions (`broker::replication::cluster_records`).
//!
//! **Tests**  `chaos/live/python/geo/new_addresses.py`, `chaos/live/python/geo/renewed_certificates.py`.

use super::records::{publish_own_cluster, set_urls};
use crate::config::ServerConfig;
use crate::urls::Urls;
use base::NodeId;
use membership::NodeRecord;
use meta::MetaHandle;
use quic::Identity;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::keys::{self, Key};
use tenancy::{ClusterAnnouncement, ClusterData};

const RETRY_DELAY: Duration = Duration::from_secs(2);

type Nodes = BTreeMap<NodeId, NodeRecord>;

/// What a node contributes to its region's record.
pub(super) struct OwnRecord {
    pub config: ServerConfig,
    pub urls: Urls,
    pub identity: Identity,
    /// The region has node records.
    pub shared: bool,
}

impl OwnRecord {
    /// It has none of the URLs that an operator has set in the record, so other regions do not take those for the region's own.
    pub(super) fn announcement(&self, nodes: Option<&Nodes>) -> ClusterAnnouncement {
        let mut data = ClusterData::default();
        set_urls(&mut data, &self.config, &self.urls, nodes);
        ClusterAnnouncement {
            service_url: data.service_url,
            service_url_tls: data.service_url_tls,
            broker_service_url: data.broker_service_url,
            broker_service_url_tls: data.broker_service_url_tls,
            replicator_url: data.replicator_url,
            replicator_trust: self.identity.ca_pem(),
        }
    }

    /// Runs for as long as the node does.
    pub(super) async fn keep_current(self, meta: MetaHandle) {
        if !self.config.node.role.stores() {
            return;
        }
        let mut published = None;
        loop {
            self.follow_changes(&meta, &mut published).await;
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Returns when the watch ends or a write fails.
    async fn follow_changes(&self, meta: &MetaHandle, published: &mut Option<ClusterAnnouncement>) {
        let Ok(mut watch) = meta.watch(&[keys::NODES]).await else { return };
        let mut nodes = Nodes::new();
        for (key, found) in std::mem::take(&mut watch.items) {
            apply(&mut nodes, &key, Some(&found.value));
        }
        loop {
            let current = self.announcement(self.shared.then_some(&nodes));
            if published.as_ref() != Some(&current) {
                if let Err(error) = publish_own_cluster(meta, self, None).await {
                    return tracing::debug!("the region's addresses and CAs are not stored yet: {error}");
                }
                *published = Some(current.clone());
            }
            tokio::select! {
                events = watch.events.next() => {
                    let Ok(events) = events else { return };
                    for event in events {
                        apply(&mut nodes, &event.key, event.value.as_deref());
                    }
                }
                () = self.identity.wait_for_other_ca(&current.replicator_trust) => (),
            }
        }
    }
}

fn apply(nodes: &mut Nodes, key: &str, value: Option<&[u8]>) {
    let Some(Key::Node(node)) = Key::parse(key) else { return };
    match value.and_then(NodeRecord::decode) {
        Some(record) => nodes.insert(node, record),
        None => nodes.remove(&node),
    };
}
