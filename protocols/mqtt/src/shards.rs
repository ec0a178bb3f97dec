//! The work of a running shard with the others: passes their messages to the procedures, and reports its own figures and congestion.

use crate::congestion::{BACKLOG_PAUSE, REPORT_INTERVAL};
use crate::limits::{BARRIER_TIMEOUT, Budget};
use crate::loans::LENDER;
use crate::namespace::Namespace;
use crate::peers::messages::{Figures, Notice, PeerMessage, ToLender};
use crate::{borrowing, lending, split};
use base::Mono;
use service::Env;
use std::collections::BTreeMap;
use std::time::Duration;

const FIGURES_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct Shards {
    /// The links that are not read until a barrier has passed, or at most until a deadline.
    holds: BTreeMap<u8, (u64, Mono)>,
    /// The last slice has used up its budget.
    has_work: bool,
    /// Rotates, so that a busy link does not starve the others.
    first_peer: u8,
    reported: Option<Figures>,
    figures_at: Mono,
    congestion_at: Mono,
}

impl Shards {
    pub(crate) fn receive(&mut self, ns: &mut Namespace, env: &mut dyn Env) {
        for (peer, notice) in std::mem::take(&mut ns.peers.notices) {
            match notice {
                Notice::Figures(figures) => _ = ns.system.peers.insert(peer, figures),
                Notice::Congestion(pauses) => ns.congestion.set_remote(peer, pauses, env.now().mono),
                Notice::ClientEvent(event) if ns.has_system_subscriber() => ns.system.push(event),
                Notice::ClientEvent(_) => {}
            }
        }
        let budget = &mut Budget::slice();
        let count = ns.peers.shard.count;
        self.holds.retain(|_, (barrier, until)| !ns.barrier.has_passed(*barrier) && env.now().mono < *until);
        self.first_peer = (self.first_peer + 1) % count;
        for peer in (self.first_peer..count).chain(0..self.first_peer) {
            if ns.log.is_subscribed && ns.peers.accept(peer) {
                self.on_new_link(ns, peer);
            }
            while !self.holds.contains_key(&peer) {
                // An unfinished sweep leaves no budget to read the link.
                if peer == LENDER {
                    borrowing::sweep(ns, budget, env);
                } else {
                    lending::sweep(ns, peer, budget, env);
                }
                let Some(message) = ns.peers.receive(peer, budget) else { break };
                self.handle(ns, peer, message, budget, env);
            }
        }
        self.has_work = !budget.remains();
    }

    fn on_new_link(&mut self, ns: &mut Namespace, peer: u8) {
        self.holds.remove(&peer);
        self.reported = None;
        if split::parent(ns.peers.shard.index) == Some(peer) {
            ns.peers.send_after(ns.checkpoints.request(), peer, PeerMessage::Running);
        }
        if peer == LENDER {
            borrowing::on_new_link(ns);
        } else if ns.is_lender() {
            lending::on_new_link(ns, peer);
        }
    }

    fn handle(&mut self, ns: &mut Namespace, peer: u8, message: PeerMessage, budget: &mut Budget, env: &mut dyn Env) {
        match message {
            PeerMessage::ToLender(ToLender::Barrier) if ns.peers.needs_barrier(peer) => {
                self.holds.insert(peer, (ns.barrier.request(), env.now().mono + BARRIER_TIMEOUT));
            }
            PeerMessage::ToLender(message) => lending::handle(ns, peer, message, budget, env),
            PeerMessage::ToBorrower(message) => borrowing::handle(ns, message, budget, env),
            PeerMessage::CopyRows(from) => {
                // A running shard has handed over the sessions of its children, so these rows include no page.
                let (rows, next) = split::rows_for(peer, &from, env);
                ns.peers.send(peer, PeerMessage::Rows(rows, next));
            }
            PeerMessage::Rows(..) | PeerMessage::Running => {}
        }
    }

    pub(crate) fn report(&mut self, ns: &mut Namespace, env: &mut dyn Env) {
        if ns.peers.shard.is_alone() {
            return;
        }
        let now = env.now().mono;
        let budget = &mut Budget::slice();
        if !ns.is_lender() {
            borrowing::report(ns, budget);
        }
        self.has_work |= !budget.remains();
        if self.next_figures(ns).is_some_and(|at| at <= now) {
            let figures = ns.figures();
            self.figures_at = now + FIGURES_INTERVAL;
            self.reported = ns.peers.broadcast(Notice::Figures(figures), env).then_some(figures);
        }
        if self.congestion_at <= now {
            let mut pauses = ns.congestion.longest_pauses(now);
            pauses.extend(ns.log.is_behind().then(|| ("#".to_owned(), BACKLOG_PAUSE)));
            if !pauses.is_empty() {
                self.congestion_at = now + REPORT_INTERVAL;
                ns.peers.broadcast(Notice::Congestion(pauses), env);
            }
        }
    }

    fn next_figures(&self, ns: &Namespace) -> Option<Mono> {
        (!ns.peers.shard.is_alone() && self.reported != Some(ns.figures())).then_some(self.figures_at)
    }

    pub(crate) fn next_deadline(&self, ns: &Namespace) -> Option<Mono> {
        let holds =
            self.holds.values().map(|(barrier, at)| if ns.barrier.has_passed(*barrier) { Mono(0) } else { *at });
        holds.chain(self.has_work.then_some(Mono(0))).chain(self.next_figures(ns)).chain(ns.peers.next_deadline()).min()
    }
}
