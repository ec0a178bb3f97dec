//! Checks that a region whose nodes have roles has enough of each.

use super::region::Member;
use crate::finding::{Finding, Level};

/// The default number of replicas.
const STORAGE_NODES_MIN: usize = 3;

pub(super) fn evaluate(nodes: &[Member]) -> Option<Finding> {
    nodes.iter().find(|node| matches!(node.role.as_str(), "broker" | "storage"))?;
    let up_except = |role: &str| nodes.iter().filter(|node| node.up && node.role != role).count();
    let serving = up_except("storage");
    let storing = up_except("broker");
    let counts = format!("nodes that serve topics: {serving}; that store them: {storing}");
    let add_broker = "start a node with --node-role broker";
    Some(match serving {
        0 => Level::Problem.of("roles", "no broker is up: topics are unavailable").remedy(add_broker),
        _ if storing < STORAGE_NODES_MIN => Level::Warning
            .of("roles", format!("{counts}, so new entries have fewer than {STORAGE_NODES_MIN} replicas"))
            .remedy("start a node with --node-role storage"),
        1 => Level::Warning.of("roles", format!("{counts}. No broker could take over")).remedy(add_broker),
        _ => Level::Ok.of("roles", counts),
    })
}
