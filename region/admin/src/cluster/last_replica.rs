//! Safety check for node removal: a paged scan for entries whose last reachable replica is on that node.
//!
//! **Out of scope**  Re-replication (`membership::Auditor`).

use crate::handler::record::{decode, meta_error};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use base::NodeId;
use ledger::{LedgerMetadata, UnderReplication};
use meta_api::{MetaRequest, MetaResponse, Versioned};
use std::collections::BTreeSet;
use tenancy::keys;
use tenancy::keys::Key;

/// Ledgers fetched per page.
const PAGE: u32 = 512;

/// Continues only if every entry on `node` has another replica on a live node, and a drain of `node` is complete.
pub(crate) fn require_other_replicas(node: NodeId, then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
    scan(node, None, Box::new(then))
}

fn scan(node: NodeId, after: Option<String>, then: Box<dyn FnOnce(&Context<'_>) -> Next + Send>) -> Next {
    let request = MetaRequest::Range { prefix: keys::LEDGERS.to_owned(), after, limit: PAGE };
    Step::meta(request, move |context, response| {
        let MetaResponse::Range { items, more } = response else { return Err(meta_error(keys::LEDGERS, response)) };
        let view = context.core.cluster.view();
        let others: BTreeSet<NodeId> =
            view.into_iter().flat_map(|view| view.live_nodes()).filter(|other| *other != node).collect();
        let is_drained = view.is_some_and(|view| !view.keeps_replicas(node) && view.alive(node).is_some());
        for (key, value) in &items {
            check(node, is_drained, &others, key, value)?;
        }
        match items.into_iter().next_back().filter(|_| more) {
            Some((last, _)) => scan(node, Some(last), then),
            None => then(context),
        }
    })
}

fn check(
    node: NodeId,
    is_drained: bool,
    others: &BTreeSet<NodeId>,
    key: &str,
    value: &Versioned,
) -> Result<(), ApiError> {
    let Some(Key::Ledger(ledger)) = Key::parse(key) else { return Ok(()) };
    let metadata: LedgerMetadata = decode(&value.value, key)?;
    if is_drained && metadata.bookies().contains(&node) {
        let reason = format!(
            "node {node} is still being drained, and has a replica of ledger {ledger}: try again when \
             meridian_under_replicated_entries is 0"
        );
        return Err(ApiError::new(412, reason));
    }
    let missing = UnderReplication::find([(ledger, &metadata)], others);
    // In an open or unchecked ledger, some of an entry's ensemble slots may lack the entry.
    let is_checked = metadata.closed().is_some() && !metadata.unchecked;
    let alone = missing.fragments.iter().filter(|one| one.lost.contains(&node)).find(|one| {
        let vacant = metadata.fragment_of(one.first_entry).vacant().count();
        let doubtful = if is_checked { 0 } else { metadata.replication.vacancies_max().saturating_sub(vacant) };
        one.replicas_left <= doubtful
    });
    let Some(fragment) = alone else { return Ok(()) };
    let reason = format!(
        "ledger {ledger} may have entries, from {} on, whose only reachable replica is on node {node}: start the \
         other nodes that have replicas, or this one, and wait until meridian_under_replicated_entries and \
         meridian_ledgers_unchecked are 0; or pass --force, which may lose these entries",
        fragment.first_entry
    );
    Err(ApiError::new(412, reason))
}
