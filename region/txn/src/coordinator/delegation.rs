//! A region's coordinator leaves a transaction with protected topics to a transaction log (ADR 0065).
//!
//! The log registers those topics and decides. This coordinator only *proposes* an outcome, and applies the log's to the other topics.
//! After a move, the coordinator of the new primary *adopts* the transaction, so two coordinators may propose.
//!
//! **Invariants**
//! - I1  a transaction has one log, which learns of it only when that choice is durable.
//! - I2  a delegated transaction gets no outcome but the log's.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/transactions.rs`.

use super::rows::{Delegate, Header, txn_key};
use super::transaction::Transaction;
use super::{Coordinator, Effect, Member};
use api::txn::{Outcome, TxnMessage};
use api::txn_log::{self, DelegatedReply, DelegatedRequest, Delegation, LogSignal};
use base::{NamespaceName, Now, RegionId, Tenure, TopicName, TxnId};
use std::collections::BTreeSet;
use table::Change;

/// The tenure of a namespace that has a transaction log.
pub type TenureOf<'a> = &'a dyn Fn(&NamespaceName) -> Option<Tenure>;

/// The part of a delegated transaction that only the region's coordinator has.
#[derive(Debug)]
pub(super) struct Delegating {
    region: RegionId,
    /// The log registers and ends these.
    pub(super) topics: BTreeSet<TopicName>,
    /// Not stored: after a restart, the client or the time-out proposes again.
    pub(super) proposal: Option<Outcome>,
}

impl Delegating {
    pub(super) fn new(region: RegionId) -> Self {
        Self { region, topics: BTreeSet::new(), proposal: None }
    }
}

impl Transaction {
    pub(super) fn is_delegated(&self, topic: &TopicName) -> bool {
        self.delegating.as_ref().is_some_and(|delegating| delegating.topics.contains(topic))
    }

    pub(super) fn proposal(&self) -> Option<Outcome> {
        self.delegating.as_ref()?.proposal
    }

    /// A request about `topic`, or without one about the whole transaction. `None` unless the transaction is delegated.
    pub(super) fn request_to_log(&self, topic: Option<&TopicName>, request: DelegatedRequest) -> Option<Effect> {
        let Delegate { namespace, tenure } = self.header.delegate.as_deref()?;
        let topic = topic.cloned().or_else(|| txn_log::topic(namespace))?;
        let signal = LogSignal::Delegated(self.delegating.as_ref()?.region, self.header.delegation(*tenure), request);
        Some(Effect::Send(TxnMessage { txn: self.id, topic, log: Some(namespace.clone()), signal: signal.into() }))
    }
}

impl Coordinator {
    /// Delegates the new members that are protected. Called before they are stored.
    pub(super) fn delegate(&mut self, txn: &mut Transaction, new: &BTreeSet<&Member>, tenure_of: TenureOf<'_>) {
        for Member { topic, .. } in new {
            let Some(tenure) = tenure_of(topic.namespace()).filter(|_| self.own_log.is_none()) else { continue };
            if txn.header.delegate.is_none() {
                txn.header.delegate = Some(Box::new(Delegate { namespace: topic.namespace().clone(), tenure }));
                txn.created = self.table.write(&[Change::Put(&txn_key(txn.key), &txn.header.encode())]); // I1
            }
            let delegating = txn.delegating.get_or_insert_with(|| Box::new(Delegating::new(self.region)));
            delegating.topics.insert(topic.clone());
        }
    }

    /// Decides an open transaction, or asks its log to (I2).
    pub(super) fn request_outcome(&mut self, txn: &mut Transaction, outcome: Outcome, now: Now) {
        let Some(delegating) = &mut txn.delegating else { return self.decide(txn, outcome) };
        delegating.proposal = Some(outcome);
        let responses = txn.stop_registering();
        self.defer_all(txn.version, responses);

        let mut requests = Vec::new();
        txn.retry(now, &mut requests);
        self.defer_all(txn.created, requests); // I1
    }

    pub(super) fn handle_reply_of_log(
        &mut self,
        message: (TxnId, &TopicName),
        log: NamespaceName,
        reply: DelegatedReply,
        now: Now,
    ) {
        let (id, topic) = message;
        let mut txn = match (self.take(id.sequence), &reply) {
            (Some(txn), _) => txn,
            (None, DelegatedReply::Adopt(delegation)) => self.adopt(id, log.clone(), delegation.clone(), now),
            (None, _) => return,
        };
        match reply {
            _ if txn.header.delegate.as_ref().is_none_or(|delegate| delegate.namespace != log) => (),
            DelegatedReply::Registered { access, refusal } => {
                let responses = txn.handle_registered(topic, access, refusal);
                self.defer_all(txn.version, responses);
            }
            DelegatedReply::Decided(outcome) if txn.header.outcome.is_none() => self.decide(&mut txn, outcome),
            DelegatedReply::Decided(_) => (),
            DelegatedReply::Adopt(_) => {
                let confirmation = txn.request_to_log(None, DelegatedRequest::Adopted);
                self.defer_all(txn.version, confirmation.into_iter().collect());
            }
        }
        self.keep(txn);
    }

    fn adopt(&mut self, id: TxnId, namespace: NamespaceName, delegation: Delegation, now: Now) -> Transaction {
        let delegate = Some(Box::new(Delegate { namespace, tenure: delegation.tenure }));
        let header = Header { delegate, ..Header::of_delegation(delegation, now.wall_ms) };
        self.insert(id.sequence, header, &[], now)
    }
}
