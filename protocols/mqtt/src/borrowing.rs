//! The side of shared groups in the shards other than 0: they report their members, and queue what the lender sends for each.

use crate::limits::{Budget, SHARED_WINDOW_MAX};
use crate::loans::{self, Borrowed, BorrowerSweep, LENDER};
use crate::mapping::Publication;
use crate::namespace::Namespace;
use crate::peers::messages::{MemberState, PeerMessage, ToBorrower, ToLender};
use crate::queues::{Entry, LoanId};
use crate::rows;
use service::{Action, Env, Shard};
use std::collections::BTreeSet;
use std::sync::Arc;

fn send(ns: &mut Namespace, message: ToLender) {
    ns.peers.send(LENDER, PeerMessage::ToLender(message));
}

/// The lender has taken back all loans below QoS 2. Their messages are still delivered, but no longer reported.
pub(crate) fn on_new_link(ns: &mut Namespace) {
    ns.borrower.sweep = Some(BorrowerSweep::UnlistLoans(None));
    ns.queues.watched.clear();
    ns.queues.removed.clear();
    ns.borrower.has_listed_members = false;
    ns.borrower.committing = 0;
    ns.groups.mark_all_changed();
}

/// Continues the sweep, until it ends or the budget is used up.
pub(crate) fn sweep(ns: &mut Namespace, budget: &mut Budget, env: &mut dyn Env) {
    while budget.remains()
        && let Some(sweep) = ns.borrower.sweep.take()
    {
        budget.spend(1);
        let (BorrowerSweep::UnlistLoans(last) | BorrowerSweep::RemoveUnlisted(last)) = sweep;
        let Some((id, borrowed)) = loans::next_after(&mut ns.borrower.loans, last) else { return };
        ns.borrower.sweep = Some(match sweep {
            BorrowerSweep::UnlistLoans(_) => {
                borrowed.is_listed = false;
                if !borrowed.is_stored {
                    ns.borrower.loans.remove(&id);
                }
                BorrowerSweep::UnlistLoans(Some(id))
            }
            BorrowerSweep::RemoveUnlisted(_) => {
                if !borrowed.is_listed {
                    ns.borrower.loans.remove(&id);
                    rows::remove(&loans::loan_key(id), env);
                }
                BorrowerSweep::RemoveUnlisted(Some(id))
            }
        });
    }
}

pub(crate) fn handle(ns: &mut Namespace, message: ToBorrower, budget: &mut Budget, env: &mut dyn Env) {
    match message {
        ToBorrower::Lend { id, group, publication } => {
            if let Some(known) = ns.borrower.loans.get_mut(&id) {
                known.is_listed = true;
                ns.queues.watch(known.entry, id);
            } else if accept(ns, id, &group, publication, budget, env).is_none() {
                // The state comes first, so that the member does not get the message again.
                report_member(ns, id.session, group);
                send(ns, ToLender::Return(id));
            }
        }
        ToBorrower::LoansListed => ns.borrower.sweep = Some(BorrowerSweep::RemoveUnlisted(None)),
        ToBorrower::Forget(id) => {
            ns.borrower.loans.remove(&id);
            rows::remove(&loans::loan_key(id), env);
        }
        ToBorrower::Keep(id) => _ = ns.borrower.loans.remove(&id),
        ToBorrower::Committed(count) => {
            let count = count.min(ns.borrower.committing);
            ns.borrower.committing -= count;
            for client in ns.borrower.waiters.drain(..count) {
                ns.connections.get_mut(client).into_iter().for_each(|own| own.responses.awaits_lender = false);
                ns.connections.wake(client);
            }
        }
    }
}

/// Queues the message for its member. `None` if that takes none.
fn accept(
    ns: &mut Namespace,
    id: LoanId,
    group: &Arc<str>,
    publication: Publication,
    budget: &mut Budget,
    env: &mut dyn Env,
) -> Option<()> {
    member_state(ns, id.session, group).filter(|state| state.loans_max > 0)?;
    let client = ns.sessions.get(id.session)?.client?;
    budget.spend(ns.connections.get(client)?.identity.cost());
    let options = ns.subscriptions.get(id.session, group)?.options(publication.qos, publication.retain);
    // The delivery of a durable entry waits for the checkpoint that also commits the row.
    let is_stored = publication.qos == 2;
    let new = |body| Entry { holder: id.session, body, options, slot: None, is_durable: is_stored };
    let entry = ns.queues.push_unlogged(publication, new, budget);
    if is_stored {
        rows::put(&loans::loan_key(id), &entry, env);
    }
    ns.borrower.loans.insert(id, Borrowed { entry, is_stored, is_listed: true });
    ns.queues.watch(entry, id);
    ns.connections.wake(client);
    Some(())
}

/// Before a session leaves a group, which may end then.
pub(crate) fn store_loans(ns: &mut Namespace, session: u64, budget: &mut Budget) {
    if ns.is_persistent(session) {
        for (_, borrowed) in ns.borrower.loans.range(loans::of_session(session)) {
            budget.spend(1);
            ns.queues.make_entry_durable(borrowed.entry);
        }
    }
}

/// Returns the unacknowledged messages below QoS 2 of a session that is no longer connected.
pub(crate) fn return_loans(ns: &mut Namespace, session: u64) {
    let is_open = |borrowed: &Borrowed| !borrowed.is_stored && ns.queues.watched.contains_key(&borrowed.entry);
    let loans: Vec<_> = ns.borrower.loans.extract_if(loans::of_session(session), |_, one| is_open(one)).collect();
    let Some(own) = ns.sessions.get_mut(session).filter(|_| !loans.is_empty()) else { return };
    let entries: BTreeSet<u64> = loans.iter().map(|(_, borrowed)| borrowed.entry).collect();
    own.window.take_if(|flight| entries.contains(&flight.entry));
    for group in own.shared.values().map(|subscription| subscription.name.clone()).collect::<Vec<_>>() {
        report_member(ns, session, group);
    }
    for (id, borrowed) in loans {
        ns.queues.withdraw(borrowed.entry);
        send(ns, ToLender::Return(id));
    }
}

fn member_state(ns: &Namespace, id: u64, group: &Arc<str>) -> Option<MemberState> {
    let session = ns.sessions.get(id)?;
    let subscription = ns.subscriptions.get(id, group)?;
    let connection = session.client.and_then(|client| ns.connections.get(client));
    let permitted = connection.filter(|own| own.identity.allows(Action::Consume, subscription.filter()));
    Some(MemberState {
        hash: Shard::hash(&session.record.client_id),
        qos: subscription.qos,
        loans_max: permitted.map_or(0, |connection| connection.receive_max.min(SHARED_WINDOW_MAX)),
        packet_bytes_max: session.packet_bytes_max,
        counts_as_connected: session.counts_as_connected(),
    })
}

fn report_member(ns: &mut Namespace, session: u64, group: Arc<str>) {
    let state = member_state(ns, session, &group);
    send(ns, ToLender::Member { session, group, state });
}

/// Reports the finished loans and the changed members.
pub(crate) fn report(ns: &mut Namespace, budget: &mut Budget) {
    for (id, is_dropped) in std::mem::take(&mut ns.queues.removed) {
        let may_move = ns.borrower.loans.get(&id).is_some_and(|borrowed| !borrowed.is_stored);
        if may_move {
            ns.borrower.loans.remove(&id);
        }
        send(ns, if is_dropped && may_move { ToLender::Return(id) } else { ToLender::Settle(id) });
    }
    let uncommitted = ns.borrower.waiters.len() - ns.borrower.committing;
    if uncommitted > 0 {
        // The checkpoint completes `store_loans`.
        ns.peers.send_after(ns.checkpoints.request(), LENDER, PeerMessage::ToLender(ToLender::Barrier));
    }
    while let Some((session, group)) = ns.groups.pop_changed() {
        budget.spend_on_indexed_row(&group);
        report_member(ns, session, group);
        if !budget.remains() {
            return;
        }
    }
    if !std::mem::replace(&mut ns.borrower.has_listed_members, true) {
        send(ns, ToLender::MembersListed);
    }
    if uncommitted > 0 {
        ns.borrower.committing += uncommitted;
        send(ns, ToLender::Commit(uncommitted));
    }
}
