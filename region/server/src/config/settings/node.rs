//! `[node]`: membership, repair and load balancing in a multi-node region.

use super::value::{flag, list, number, text};
use super::{Setting, settings};
use crate::config::address::node_address;
use std::path::PathBuf;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "node" "founders" "" |s, v| { s.config.node.seed_nodes = list(v).map(node_address).collect(); Ok(()) };
    "node" "join" "" |s, v| { s.config.node.join = list(v).map(node_address).collect(); Ok(()) };
    "node" "peer_port" "" |s, v| number(&mut s.config.node.peer_port, v);
    "node" "zone" "" |s, v| { s.config.node.zone = text(v); Ok(()) };
    "node" "encrypt_entries" "" |s, v| flag(&mut s.config.node.encrypt_entries, v);
    "node" "voter_grace_seconds" "" |s, v| number(&mut s.config.node.voter_grace_s, v);
    "node" "lost_bookie_recovery_delay_seconds" "lostBookieRecoveryDelay" |s, v| number(&mut s.config.node.lost_after_s, v);
    "node" "re_replication_bytes_per_second" "" |s, v| number(&mut s.config.node.repair_bytes_per_s, v);
    "node" "watchdog_ms" "" |s, v| number(&mut s.config.node.watchdog_ms, v);
    "node" "watchdog_single_node" "" |s, v| flag(&mut s.config.node.watchdog_single_node, v);
    "node" "load_balancer_interval_seconds" "" |s, v| number(&mut s.config.node.balance_interval_s, v);
    "node" "identity" "" |s, v| { s.config.node.identity = text(v).map(PathBuf::from); Ok(()) };
};
