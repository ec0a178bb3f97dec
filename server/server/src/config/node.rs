//! `[node]` settings for multi-node regions.

use super::{ConfigError, ServerConfig};
use membership::NodeRole;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Settings of one node in a multi-node region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeConfig {
    pub role: NodeRole,
    /// Peer addresses (`host:port`) of the nodes that bootstrap the region (`founders`); the same list on each of them.
    pub seed_nodes: Vec<String>,
    /// Node-to-node addresses of nodes to join, for a node that comes later.
    pub join: Vec<String>,
    /// TCP port for the other nodes of the region.
    pub peer_port: u16,
    /// This node's entry in the seed node list, if that differs from its detected name.
    pub own_address: Option<String>,
    /// Rack or availability zone: the replicas of an entry are spread over as many zones as possible.
    pub zone: Option<String>,
    /// Whether clients that name their zone are served there.
    pub zone_reads: bool,
    /// How long a metadata voter may be down before a live node replaces it.
    pub voter_grace_s: u64,
    /// How long the node serves on after SIGTERM while the region cannot do without it; 0: it stops at once.
    pub stop_wait_s: u64,
    /// The directory with what the node needs to read its StatefulSet's replica count.
    pub kubernetes_dir: Option<PathBuf>,
    /// The directory of the region's CA, with the same contents on every node; `DATA/identity` when `None`.
    pub identity: Option<PathBuf>,
    /// Whether entries travel encrypted between the nodes of the region.
    pub encrypt_entries: bool,
    /// How long a node may be down before its bookie's ledgers are re-replicated.
    pub lost_after_s: u64,
    /// Rate limit for re-replication; 0: follow spare capacity.
    pub repair_bytes_per_s: u64,
    /// How long the process may be stalled before the watchdog kills it; 0: never.
    pub watchdog_ms: u64,
    /// Whether the only node of a region has a watchdog too, so that its clients reconnect to another region.
    pub watchdog_single_node: bool,
    /// Interval of the load balancer.
    pub balance_interval_s: u64,
}

impl NodeConfig {
    /// Whether the region may have other nodes.
    pub fn is_multi_node(&self) -> bool {
        !self.seed_nodes.is_empty() || !self.join.is_empty()
    }
}

impl ServerConfig {
    fn check_role(&self) -> Result<(), ConfigError> {
        let rule = match self.node.role {
            NodeRole::Broker if self.node.join.is_empty() => {
                "a broker stores nothing, so it can neither run alone nor be one of the founders: set [node] join to the \
                 addresses of the region's storage nodes"
            }
            NodeRole::Broker if !self.storage.log_dirs.is_empty() || self.storage.metadata_dir.is_some() => {
                "a broker stores nothing: remove [storage] log_dirs and metadata_dir, or use the role storage or all"
            }
            NodeRole::Storage if !self.node.is_multi_node() => {
                "a storage node serves no topics, so it cannot run alone: set [node] founders or join, or use the role all"
            }
            NodeRole::All | NodeRole::Broker | NodeRole::Storage => return Ok(()),
        };
        Err(ConfigError::new("--node-role", rule))
    }

    pub(super) fn check_node(&self) -> Result<(), ConfigError> {
        self.check_role()?;
        let node = &self.node;
        if node.zone_reads && !node.encrypt_entries {
            let rule = "reads in a client's zone need remote sessions: set [node] encrypt_entries = true";
            return Err(ConfigError::new("[node] zone_reads", rule));
        }
        for address in node.seed_nodes.iter().chain(&node.join) {
            let port =
                address.rsplit_once(':').and_then(|(host, port)| (!host.is_empty()).then(|| port.parse::<u16>()));
            if !matches!(port, Some(Ok(1..))) {
                let rule = format!("'{address}' is not a node address: write host:port, such as 10.0.0.1:6655");
                return Err(ConfigError::new("[node] founders/join", rule));
            }
        }
        let distinct: BTreeSet<&String> = node.seed_nodes.iter().collect();
        if distinct.len() != node.seed_nodes.len() {
            return Err(ConfigError::new("[node] founders", "it names an address twice: name each node once"));
        }
        if !node.seed_nodes.is_empty() && !node.join.is_empty() {
            let rule = "a node either bootstraps a region or joins an existing one: set only one of founders and join";
            return Err(ConfigError::new("[node] join", rule));
        }
        if node.seed_nodes.len() == 1 {
            let rule = "a single entry means a single-node region: omit the setting, or list all seed nodes";
            return Err(ConfigError::new("[node] founders", rule));
        }
        if node.watchdog_ms != 0 && !(100..=60_000).contains(&node.watchdog_ms) {
            let rule = format!(
                "{} ms: less than 100 would kill a node that is only busy, more than 60000 is too slow to help; 0 \
                 turns it off",
                node.watchdog_ms
            );
            return Err(ConfigError::new("[node] watchdog_ms", rule));
        }
        if node.is_multi_node() && node.peer_port == 0 {
            let rule = "the other nodes must know the port: set a fixed one";
            return Err(ConfigError::new("[node] peer_port", rule));
        }
        // The pods of a StatefulSet share one list, which `kubectl scale` does not extend. A later pod joins the listed ones.
        if !node.seed_nodes.is_empty()
            && node.kubernetes_dir.is_none()
            && !self.needs_host_detection()
            && !node.seed_nodes.contains(&self.peer_address())
        {
            let rule = format!(
                "the list lacks this node, whose address is {} (its advertised address, else bind address or host name, \
                 and peer_port)",
                self.peer_address()
            );
            return Err(ConfigError::new("[node] founders", rule));
        }
        Ok(())
    }

    /// Where the other nodes of the region reach this one.
    pub fn peer_address(&self) -> String {
        let own = self.node.own_address.clone();
        own.unwrap_or_else(|| format!("{}:{}", self.host(), self.node.peer_port))
    }
}
