//! Safety check for node removal: a paged scan for entries whose last reachable replica is on that node.
//!
//! **Out of scope**  Re-replication (`membership::Auditor`).

use crate::handler::record::{decode, meta_error};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use base::{LedgerId, NodeId};
use ledger::{LedgerMetadata, UnderReplication};
use membership::View;
use meta_api::{MetaRequest, MetaResponse};
use std::collections::BTreeSet;
use tenancy::keys;
use tenancy::keys::Key;

/// Ledgers fetched per page.
const PAGE: u32 = 512;

/// Continues only if every entry on `node` has another replica on a live node, and a drain of `node` is complete.
pub(crate) fn require_other_replicas(node: NodeId, then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
    let each = move |context: &Context<'_>, ledger: LedgerId, metadata: &LedgerMetadata| {
        context.core.cluster.view().map_or(Ok(()), |view| check(node, view, ledger, metadata))
    };
    scan(None, Box::new(each), Box::new(then))
}

/// Continues only if every ledger on `node` fits on the other bookies.
pub(crate) fn require_spares(node: NodeId, then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
    let each = move |context: &Context<'_>, _: LedgerId, metadata: &LedgerMetadata| {
        let wanted = if metadata.bookies().contains(&node) { metadata.replication.ensemble() } else { 0 };
        require_other_bookies(context, node, wanted)
    };
    scan(None, Box::new(each), Box::new(then))
}

pub(crate) fn require_other_bookies(context: &Context<'_>, node: NodeId, wanted: u32) -> Result<(), ApiError> {
    let others = context.core.bookies.iter().filter(|other| **other != node).count();
    if others as u64 >= u64::from(wanted) {
        return Ok(());
    }
    let rule = format!(
        "ledgers need {wanted} storage nodes, and {others} others take entries; add one first, or scale up again"
    );
    Err(ApiError::new(412, format!("node {node} cannot be drained: {rule}")))
}

pub(super) type LedgerCheck = Box<dyn Fn(&Context<'_>, LedgerId, &LedgerMetadata) -> Result<(), ApiError> + Send>;

/// Checks every ledger after this key, and continues if all have passed.
pub(super) fn scan(
    after: Option<String>,
    each: LedgerCheck,
    then: Box<dyn FnOnce(&Context<'_>) -> Next + Send>,
) -> Next {
    let request = MetaRequest::Range { prefix: keys::LEDGERS.to_owned(), after, limit: PAGE };
    Step::meta(request, move |context, response| {
        let MetaResponse::Range { items, more } = response else { return Err(meta_error(keys::LEDGERS, response)) };
        for (key, value) in &items {
            let Some(Key::Ledger(ledger)) = Key::parse(key) else { continue };
            let metadata: LedgerMetadata = decode(&value.value, key)?;
            each(context, ledger, &metadata)?;
        }
        match items.into_iter().next_back().filter(|_| more) {
            Some((last, _)) => scan(Some(last), each, then),
            None => then(context),
        }
    })
}

fn check(node: NodeId, view: &View, ledger: LedgerId, metadata: &LedgerMetadata) -> Result<(), ApiError> {
    let others: BTreeSet<NodeId> = view.live_nodes().filter(|other| *other != node).collect();
    let is_drained = !view.keeps_replicas(node) && view.alive(node).is_some();
    if is_drained && metadata.bookies().contains(&node) {
        let reason = format!(
            "node {node} is still being drained, and has a replica of ledger {ledger}: try again when \
             meridian_under_replicated_entries is 0"
        );
        return Err(ApiError::new(412, reason));
    }
    let missing = UnderReplication::find([(ledger, metadata)], &others);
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
