//! Shard 0's side of shared groups that have members in other shards.
//!
//! Such a member outlives a restart of this shard, so it counts as persistent. The entry of a QoS 2 loan stores the member in its
//! slot, and is lent again to the same member on each new link.

use crate::limits::{Budget, WINDOW_BYTES_MAX};
use crate::loans::{self, LenderSweep, Lent, Member};
use crate::mapping::Publication;
use crate::namespace::Namespace;
use crate::peers::messages::{MemberState, PeerMessage, ToBorrower, ToLender};
use crate::queues::{LoanId, Slot};
use crate::subscriptions::Subscription;
use crate::{rows, subscribe};
use service::Env;
use std::sync::Arc;

/// Takes back what was lent on the previous link.
pub(crate) fn on_new_link(ns: &mut Namespace, shard: u8) {
    ns.lender.sweeps.insert(shard, LenderSweep::UnlistMembers(None));
}

/// Continues a shard's sweep, until it ends or the budget is used up.
pub(crate) fn sweep(ns: &mut Namespace, shard: u8, budget: &mut Budget, env: &mut dyn Env) {
    while budget.remains()
        && let Some(sweep) = ns.lender.sweeps.remove(&shard)
    {
        budget.spend(1);
        let next = sweep_one(ns, shard, sweep, budget, env);
        ns.lender.sweeps.extend(next.map(|next| (shard, next)));
    }
}

fn sweep_one(
    ns: &mut Namespace,
    shard: u8,
    sweep: LenderSweep,
    budget: &mut Budget,
    env: &mut dyn Env,
) -> Option<LenderSweep> {
    let count = ns.peers.shard.count;
    match sweep {
        LenderSweep::UnlistMembers(last) => {
            let Some((key, member)) = loans::next_after(&mut ns.lender.members, last) else {
                return Some(LenderSweep::RecallLoans(None));
            };
            member.is_listed &= member.state.hash % count != shard;
            Some(LenderSweep::UnlistMembers(Some(key)))
        }
        LenderSweep::RecallLoans(last) => {
            let Some((id, &mut lent)) = loans::next_after(&mut ns.lender.loans, last) else {
                send_when_durable(ns, shard, ToBorrower::LoansListed);
                return None;
            };
            if lent.shard == shard && (lent.qos < 2 || send_loan(ns, id, lent).is_none()) {
                end_loan(ns, id, lent.qos == 1);
            }
            Some(LenderSweep::RecallLoans(Some(id)))
        }
        LenderSweep::RemoveUnlisted(last) => {
            let ((session, group), member) = loans::next_after(&mut ns.lender.members, last)?;
            if !member.is_listed && member.state.hash % count == shard {
                budget.spend_on_indexed_row(ns.groups.get(group).map_or("", |group| &group.name));
                remove_member(ns, session, group, env);
            }
            Some(LenderSweep::RemoveUnlisted(Some((session, group))))
        }
    }
}

pub(crate) fn handle(ns: &mut Namespace, shard: u8, message: ToLender, budget: &mut Budget, env: &mut dyn Env) {
    match message {
        ToLender::Member { session, group, state } => {
            budget.spend_on_indexed_row(&group);
            match (state, ns.groups.find(&group)) {
                (Some(state), known) => update_member(ns, session, known, &group, state, env),
                (None, Some(group)) => _ = remove_member(ns, session, group, env),
                (None, None) => {}
            }
        }
        ToLender::MembersListed => _ = ns.lender.sweeps.insert(shard, LenderSweep::RemoveUnlisted(None)),
        ToLender::Commit(count) => send_when_durable(ns, shard, ToBorrower::Committed(count)),
        ToLender::Settle(id) => end_loan(ns, id, false),
        ToLender::Return(id) => end_loan(ns, id, true),
        // `shards` holds the link.
        ToLender::Barrier => {}
    }
}

fn send_when_durable(ns: &mut Namespace, shard: u8, message: ToBorrower) {
    ns.peers.send_after(ns.checkpoints.request(), shard, PeerMessage::ToBorrower(message));
}

/// Adds a member that gets nothing until its shard has reported it.
pub(crate) fn add_member(ns: &mut Namespace, session: u64, group: u64, name: &Arc<str>, hash: u8) {
    if ns.groups.join(group, name, session, true) {
        let subscription = Arc::new(Subscription::of_group(name.clone(), group));
        ns.subscriptions.trie.insert(subscription.filter(), group, subscription.clone());
    }
    ns.lender.members.insert((session, group), Member::default());
    set_state(ns, session, group, MemberState { hash, counts_as_connected: true, ..MemberState::default() });
}

fn update_member(
    ns: &mut Namespace,
    session: u64,
    known: Option<u64>,
    name: &Arc<str>,
    state: MemberState,
    env: &mut dyn Env,
) {
    let group = known.unwrap_or_else(|| env.random());
    if !ns.lender.members.contains_key(&(session, group)) {
        if ns.groups.get(group).is_some_and(|group| group.persistent.is_empty()) {
            ns.queues.make_durable(group);
        }
        rows::put(&loans::member_key(session, name), &(state.hash, group), env);
        add_member(ns, session, group, name, state.hash);
    }
    set_state(ns, session, group, state);
    ns.lender.members.entry((session, group)).and_modify(|member| member.is_listed = true);
}

fn set_state(ns: &mut Namespace, session: u64, group: u64, state: MemberState) {
    let Some(member) = ns.lender.members.get_mut(&(session, group)) else { return };
    let old = std::mem::replace(&mut member.state, state);
    ns.groups.set_connected(group, session, old.packet_bytes_max, false);
    ns.groups.set_connected(group, session, state.packet_bytes_max, state.loans_max > 0);
    if old.counts_as_connected != state.counts_as_connected {
        ns.queues.holders.count_subscriber(group, state.counts_as_connected);
    }
}

fn remove_member(ns: &mut Namespace, session: u64, group: u64, env: &mut dyn Env) -> Option<()> {
    set_state(ns, session, group, MemberState::default());
    ns.lender.members.remove(&(session, group))?;
    let name = ns.groups.get(group)?.name.clone();
    rows::remove(&loans::member_key(session, &name), env);
    subscribe::leave_group(ns, session, group, &Subscription::of_group(name, group));
    if ns.groups.get(group).is_none() {
        for (id, lent) in
            ns.lender.loans.extract_if(loans::of_session(session), |_, one| one.group == group && one.qos < 2)
        {
            ns.peers.send(lent.shard, PeerMessage::ToBorrower(ToBorrower::Keep(id)));
        }
    }
    Some(())
}

/// Lends the group's next message. `None` if the member cannot take it.
pub(crate) fn lend(ns: &mut Namespace, group: u64, session: u64) -> Option<()> {
    let &Member { state, is_listed, loans, loan_bytes } = ns.lender.members.get(&(session, group))?;
    let shard = state.hash % ns.peers.shard.count;
    let is_listed = is_listed && !matches!(ns.lender.sweeps.get(&shard), Some(LenderSweep::UnlistMembers(_)));
    if !is_listed || !ns.peers.is_open(shard) || loans >= state.loans_max.into() || loan_bytes >= WINDOW_BYTES_MAX {
        return None;
    }
    let id = LoanId { session, entry: ns.queues.take(group)? };
    let (queued, body) = ns.queues.get(id.entry)?;
    let lent = Lent { shard, group, qos: queued.options.qos.min(state.qos), bytes: body.publication.size() };
    if lent.qos == 2 {
        ns.queues.set_slot(id.entry, Slot { packet_id: state.hash.into(), order: session, is_released: false });
    }
    ns.lender.insert(id, lent);
    send_loan(ns, id, lent)
}

/// Continues the QoS 2 loan of a stored entry.
pub(crate) fn restore_loan(ns: &mut Namespace, entry: u64, group: u64, slot: Slot, bytes: usize) {
    let shard = slot.packet_id as u8 % ns.peers.shard.count;
    ns.lender.insert(LoanId { session: slot.order, entry }, Lent { shard, group, qos: 2, bytes });
}

/// `None` if the message or its group is gone.
fn send_loan(ns: &mut Namespace, id: LoanId, lent: Lent) -> Option<()> {
    let publication = Publication { qos: lent.qos, ..ns.queues.get(id.entry)?.1.publication.clone() };
    let message = ToBorrower::Lend { id, group: ns.groups.get(lent.group)?.name.clone(), publication };
    let checkpoint = if lent.qos == 2 { ns.checkpoints.request() } else { 0 };
    ns.peers.send_after(checkpoint, lent.shard, PeerMessage::ToBorrower(message));
    Some(())
}

fn end_loan(ns: &mut Namespace, id: LoanId, is_returned: bool) {
    let Some(lent) = ns.lender.remove(id) else { return };
    if is_returned {
        ns.queues.set_slot(id.entry, None);
        ns.queues.put_back(id.entry);
    } else {
        ns.queues.remove(id.entry, true);
        if lent.qos == 2 {
            send_when_durable(ns, lent.shard, ToBorrower::Forget(id));
        }
    }
    let member = ns.lender.members.get(&(id.session, lent.group));
    ns.groups.set_available(lent.group, id.session, member.is_some_and(|member| member.state.loans_max > 0));
}
