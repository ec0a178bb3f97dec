//! `[node]`: membership, repair and load balancing in a multi-node region.

use super::value::{flag, items, number, plain_path, text};
use super::{Setting, settings};
use crate::config::address::node_address;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// `broker` serves topics and stores nothing, `storage` stores entries and metadata, and `all` does both. See [node
    /// roles](docs/guides/cluster.md#separate-brokers-and-storage).
    "node" "role" "" { String, |s, v| v.parse().map(|role| s.config.node.role = role), |s| s.config.node.role.to_string() }
    /// Seed nodes that bootstrap the region, as `host:port`, including this node. Use the same list on each.
    "node" "founders" "" (addresses config.node.seed_nodes)
    /// `host:port` of existing members, for a node that is added later.
    "node" "join" "" (addresses config.node.join)
    /// TCP port for the other nodes.
    "node" "peer_port" "" (number config.node.peer_port)
    /// Directory with the region's CA and certificate; the same contents on all nodes. [default: `DATA/identity`]
    "node" "identity" "" (plain_path config.node.identity)
    /// Rack or availability zone. Replicas are spread across zones.
    "node" "zone" "" (text config.node.zone)
    /// Serve consumers [in the zone that they name](docs/guides/cluster.md#traffic-between-zones). Set it on all nodes.
    "node" "zone_reads" "" (flag config.node.zone_reads)
    /// How long a Raft voter may be down before another node replaces it.
    "node" "voter_grace_seconds" "" (number config.node.voter_grace_s)
    /// How long the node keeps serving after SIGTERM while its region [cannot do without
    /// it](docs/guides/cluster.md#restart-a-node). With 0 it stops at once.
    "node" "stop_wait_seconds" "meridianStopWaitSeconds" (number config.node.stop_wait_s)
    /// Directory with the files `name` and `namespace` of the node's pod, and `token` and `ca.crt` for the Kubernetes API. With
    /// it, a node that is [scaled away](docs/guides/install.md#operations) leaves its region during that wait.
    "node" "kubernetes_dir" "meridianKubernetesDir" (plain_path config.node.kubernetes_dir)
    /// How long a node may be down before its entries are re-replicated.
    "node" "lost_bookie_recovery_delay_seconds" "lostBookieRecoveryDelay" (number config.node.lost_after_s)
    /// Re-replication rate limit for the whole region. With 0, the rate follows spare capacity.
    "node" "re_replication_bytes_per_second" "" (number config.node.repair_bytes_per_s)
    /// Kill a process that is suspended (by a signal or debugger) for this long while its machine is running, so that
    /// clients fail over; its supervisor must restart it. 100 to 60000, or 0 to disable.
    "node" "watchdog_ms" "" (number config.node.watchdog_ms)
    /// Also run the watchdog in a single-node region, so that clients [reconnect to another
    /// region](docs/guides/disaster-recovery.md).
    "node" "watchdog_single_node" "" (flag config.node.watchdog_single_node)
    /// Encrypt entries and load reports between nodes.
    "node" "encrypt_entries" "" (flag config.node.encrypt_entries)
    /// How often nodes compare their load. At most one bundle moves per interval, except to a new broker.
    "node" "load_balancer_interval_seconds" "" (number config.node.balance_interval_s)
};

fn addresses(value: &str) -> Result<Vec<String>, String> {
    Ok(items(value).map(|item| node_address(item.to_owned())).collect())
}
