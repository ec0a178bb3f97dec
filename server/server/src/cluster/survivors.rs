//! Finds members that a node's configuration does not list, before that node would create its region again.
//!
//! All founders may have lost their disks, while nodes that joined later still have the region's data. Such a node dials the
//! founders' addresses, also after a recovery has removed them. On Kubernetes, the StatefulSet tells which further pods exist.
//!
//! **Tests**  `chaos/live/python/operations/lost_founders.py`.

use super::bootstrap::{JoinStatus, ProbeResult};
use super::calls::{ClusterCall, encode};
use super::joining::{Standing, ask_standing};
use super::removal;
use crate::config::ServerConfig;
use crate::stateful_set;
use membership::Pod;
use meta::MetaHandle;
use net::peer::PeerEndpoint;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// A running member dials a node that refuses its connections at least once in this time.
pub(super) const DIAL_INTERVAL_MAX: Duration = Duration::from_millis(1200);
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);

/// The unlisted members that have dialled this node, and still respond.
#[derive(Debug, Default)]
pub(super) struct Survivors(BTreeSet<String>);

impl Survivors {
    pub(super) async fn probe(&mut self, peers: &PeerEndpoint, listed: &[&String]) -> Vec<ProbeResult> {
        let mut candidates = std::mem::take(&mut self.0);
        candidates.extend(peers.take_early_dialers().into_iter().filter(|address| !listed.contains(&address)));
        let mut probes = Vec::new();
        for address in candidates {
            if let Ok(Standing { region, status: JoinStatus::Member, role }) = ask_standing(peers, &address).await {
                self.0.insert(address.clone());
                let status = if role.stores() { JoinStatus::Member } else { JoinStatus::Broker };
                probes.push((address, Ok((region, status))));
            }
        }
        probes
    }
}

/// After a recovery, dials a configured address for as long as no member is there. The recovery has removed the node at that
/// address, so nothing else would tell an emptied founder that its region exists.
pub(crate) async fn announce_recovered_region(meta: MetaHandle, peers: Arc<PeerEndpoint>, address: String) {
    let mut found = None;
    let mut ticks = tokio::time::interval(ANNOUNCE_INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let Some(recovery) = removal::last_recovery(&meta) else { continue };
        if found.is_none_or(|node| recovery.excludes(node)) {
            let response = peers.call_address(&address, encode(&ClusterCall::Standing), ANNOUNCE_INTERVAL).await;
            found = response.ok().and_then(|(hello, _)| hello.node);
        }
    }
}

/// The peer addresses of the pods that `kubectl scale` has added to the founders.
pub(super) async fn unlisted_pods(config: &ServerConfig) -> Vec<String> {
    let Some(dir) = &config.node.kubernetes_dir else { return Vec::new() };
    let Ok(pod) = stateful_set::own_pod(dir) else { return Vec::new() };
    let replicas = stateful_set::replica_count(dir, &pod).await.unwrap_or_else(|reason| {
        tracing::warn!("cannot ask Kubernetes whether the region has more pods than [node] founders lists: {reason}");
        0
    });
    let mut addresses = pod_addresses(&config.peer_address(), &pod, replicas);
    addresses.retain(|address| !config.node.seed_nodes.contains(address));
    addresses
}

/// Empty unless this node's address begins with the name of its pod.
fn pod_addresses(own_address: &str, own: &Pod, replicas: u64) -> Vec<String> {
    let Pod { stateful_set, ordinal, .. } = own;
    let Some(domain) = own_address.strip_prefix(&format!("{stateful_set}-{ordinal}.")) else { return Vec::new() };
    (0..replicas).map(|ordinal| format!("{stateful_set}-{ordinal}.{domain}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_other_pods_have_addresses_in_the_same_domain() {
        let own = Pod { stateful_set: "east".to_owned(), ..Pod::default() };
        assert_eq!(pod_addresses("east-0.pods:6655", &own, 2), ["east-0.pods:6655", "east-1.pods:6655"]);
        assert_eq!(pod_addresses("10.0.0.1:6655", &own, 2), [""; 0]);
    }
}
