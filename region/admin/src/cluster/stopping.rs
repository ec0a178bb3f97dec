//! Whether a node may stop: as a question of an operator, and as the node's own request after SIGTERM (ADR 0066).
//!
//! **Invariants**
//! - I1  a node that passes the check marks itself as draining in a transaction that finds the other nodes unchanged. So two nodes
//!   never both count on each other.
//! - I2  a node does not wait for what cannot happen: in a region that is too small, or whose nodes all wait to stop.
//! - I3  a node that leaves the region stops only when it has no vote, and no ledger names it. Until enough other nodes exist for
//!   that, it changes nothing.
//!
//! **Out of scope**  The rules (`membership::StopCheck`), repeating the request (`state_machine::own_stop`).
//!
//! **Tests**  `tests/stopping.rs` checks I1, I2 and I3.

use crate::cluster::last_replica::{require_spares, scan};
use crate::cluster::nodes::{drain_conditions, unknown};
use crate::handler::call::Call;
use crate::handler::record::transact;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use base::{LedgerId, NodeId};
use context::BrokerContext;
use ledger::LedgerMetadata;
use membership::{NodeRecord, NotReady, StopCheck, StopObstacle, View};
use meta_api::{Compare, MetaRequest};
use serde_json::json as object;

/// Fewer storage nodes lose their majority with any one of them.
const STAYING_NODES_MIN: u32 = 3;

/// What becomes of a node after its stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopKind {
    /// It stays a member, and is expected to return.
    Restart,
    /// The region is scaled down, and the node does not return.
    Leave,
}

pub(crate) fn can_stop(context: &Context<'_>, call: Call) -> Next {
    let node = NodeId(call.number("node")?);
    let core = context.core;
    let Some(view) = shared_view(core) else {
        let is_known = node == core.options.node.node();
        return Err(if is_known { refusal(node, &StopObstacle::SmallRegion) } else { unknown(node) });
    };
    if view.is_isolated() {
        return Err(ApiError::new(503, format!("this node cannot tell, because {}", NotReady::Isolated)));
    }
    if view.nodes().all(|(other, ..)| other != node) {
        return Err(unknown(node));
    }

    let check = begin_check(core, view, node).map_err(|obstacle| refusal(node, &obstacle))?;
    // A node's own stop does not wait for this (I2), because the region cannot know whether another broker will come.
    if view.open_brokers().eq([node]) {
        return Err(refusal(node, &StopObstacle::LastBroker));
    }
    check_ledgers(node, check, move |_| Ok(Step::Reply(json(&object!({ "node": node.0, "canStop": true })))))
}

/// One attempt of this node to stop. It succeeds if the node may exit now.
pub(crate) fn attempt_own_stop(context: &Context<'_>, kind: StopKind) -> Next {
    let core = context.core;
    let node = core.options.node;
    let Some(view) = shared_view(core).filter(|view| view.role(node).stores()) else { return permit() };
    if kind == StopKind::Restart && is_region_stopping(view) {
        return permit(); // I2
    }
    if view.is_isolated() {
        return Err(ApiError::new(503, NotReady::Isolated.to_string()));
    }
    let record = view.node(node).ok_or_else(|| unknown(node))?;
    let again = move |context: &Context<'_>| attempt_own_stop(context, kind);
    if !record.awaits_stop {
        return edit_own_record(view, Vec::new(), |record| record.awaits_stop = true, again);
    }
    match (kind, record.is_leaving) {
        (StopKind::Restart, false) => stop_if_spared(context),
        (StopKind::Restart, true) => edit_own_record(view, Vec::new(), NodeRecord::cancel_leaving, again),
        (StopKind::Leave, false) => require_spares(node, begin_leaving),
        (StopKind::Leave, true) => finish_leaving(context),
    }
}

/// I3
fn begin_leaving(context: &Context<'_>) -> Next {
    let node = context.core.options.node;
    let Some(view) = shared_view(context.core) else { return permit() };
    let conditions = drain_conditions(context, node, STAYING_NODES_MIN)?;
    let then = move |_: &Context<'_>| Err(still_leaving(node, "its entries are being copied"));
    edit_own_record(view, conditions, NodeRecord::begin_leaving, then)
}

/// I3
fn finish_leaving(context: &Context<'_>) -> Next {
    let node = context.core.options.node;
    if context.core.members.voters.contains(&node) {
        return Err(still_leaving(node, "another node must take its vote"));
    }
    let each = move |_: &Context<'_>, ledger: LedgerId, metadata: &LedgerMetadata| {
        if metadata.bookies().contains(&node) {
            return Err(still_leaving(node, &format!("its entries of ledger {ledger} are not copied yet")));
        }
        Ok(())
    };
    scan(None, Box::new(each), Box::new(stop_if_spared))
}

fn still_leaving(node: NodeId, reason: &str) -> ApiError {
    ApiError::new(412, format!("node {node} is leaving the region, and {reason}"))
}

fn stop_if_spared(context: &Context<'_>) -> Next {
    let core = context.core;
    let node = core.options.node;
    let Some(view) = shared_view(core) else { return permit() };
    let check = match begin_check(core, view, node) {
        Ok(check) => check,
        Err(StopObstacle::SmallRegion) => return permit(), // I2
        Err(obstacle) => return Err(refusal(node, &obstacle)),
    };
    let conditions = check.conditions().to_vec();
    check_ledgers(node, check, move |context| match shared_view(context.core) {
        Some(view) => edit_own_record(view, conditions, |record| record.draining = true, |_| permit()), // I1
        None => permit(),
    })
}

fn shared_view(core: &BrokerContext) -> Option<&View> {
    core.cluster.view().filter(|_| core.options.shared)
}

/// Whether every running storage node was asked to stop, as when the region is shut down.
fn is_region_stopping(view: &View) -> bool {
    let mut others = view.open_nodes().filter(|node| *node != view.me() && view.role(*node).stores());
    others.all(|node| view.node(node).is_some_and(|record| record.awaits_stop))
}

fn begin_check(core: &BrokerContext, view: &View, node: NodeId) -> Result<StopCheck, StopObstacle> {
    let ack_quorum = core.directory.defaults().persistence.bookkeeper_ack_quorum;
    StopCheck::new(view, &core.members.voters, ack_quorum as usize, node)
}

fn check_ledgers(node: NodeId, check: StopCheck, then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
    let each = move |_: &Context<'_>, ledger: LedgerId, metadata: &LedgerMetadata| {
        check.check_ledger(ledger, metadata).map_err(|obstacle| refusal(node, &obstacle))
    };
    scan(None, Box::new(each), Box::new(then))
}

/// Continues at once if the record needs no change.
fn edit_own_record(
    view: &View,
    conditions: Vec<Compare>,
    edit: fn(&mut NodeRecord),
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    let Some(MetaRequest::Txn { mut compare, writes }) = view.edit_own_record(edit) else {
        return Step::wait(|_| true, then);
    };
    compare.extend(conditions);
    transact(compare, writes, ApiError::new(409, "a node of the region has changed during the check"), then)
}

fn permit() -> Next {
    Ok(Step::Reply(no_content()))
}

fn refusal(node: NodeId, obstacle: &StopObstacle) -> ApiError {
    ApiError::new(412, format!("node {node} must keep running, because {obstacle}"))
}
