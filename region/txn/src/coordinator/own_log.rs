//! What a coordinator does in addition if it is a namespace's transaction log (ADR 0065).
//!
//! It takes the transactions that the regions' coordinators delegate, and stores each commit with a redo record (`crate::redo`).
//!
//! **States**  of a transaction that is to commit: Open → Preparing (some topics report their parts) → decided.
//!
//! **Invariants**
//! - I1  a commit's redo record has all its acknowledgements and offsets.
//! - I2  a transaction that a failover may have shortened never commits, also if this log has lost all of it.
//! - I3  a delegated transaction that has ended, or that this log has refused, is never begun again.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/transactions.rs`; the simulator's runs with `--copies`.

use super::outcomes::Outcomes;
use super::rows::{self, Header, txn_key};
use super::transaction::{Transaction, WAITERS_MAX};
use super::{Coordinator, Effect, Member};
use api::event::{BrokerError, ErrorCode};
use api::producer_txn::ProducerCall;
use api::txn::{Outcome, TxnMessage};
use api::txn_log::{self, DelegatedReply, DelegatedRequest, Delegation, LogSignal, Part};
use base::{NamespaceName, Now, RegionId, TopicName, TxnId};
use std::collections::{BTreeMap, BTreeSet};
use table::Change;
use tenancy::LogCopies;

/// The namespace of a transaction log, and its moves when the log was loaded.
#[derive(Clone, Debug)]
pub struct OwnLog {
    pub namespace: NamespaceName,
    pub copies: LogCopies,
}

/// The part of a transaction that only a transaction log has. None of it is stored.
#[derive(Debug)]
pub(super) struct InLog {
    pub(super) namespace: NamespaceName,
    /// The regions whose coordinators wait for the outcome.
    delegators: BTreeSet<RegionId>,
    /// The region whose coordinator has yet to adopt the transaction.
    adopter: Option<RegionId>,
    preparation: Option<Preparation>,
}

#[derive(Debug, Default)]
struct Preparation {
    unprepared: BTreeSet<TopicName>,
    parts: BTreeMap<TopicName, Part>,
    /// A producer's requests to commit, which are handled again afterwards.
    calls: Vec<ProducerCall>,
}

impl InLog {
    pub(super) fn new(namespace: NamespaceName) -> Self {
        Self { namespace, delegators: BTreeSet::new(), adopter: None, preparation: None }
    }
}

impl Transaction {
    pub(super) fn is_preparing(&self) -> bool {
        self.preparation().is_some()
    }

    fn preparation(&self) -> Option<&Preparation> {
        self.in_log.as_ref()?.preparation.as_ref()
    }

    /// The topics that have acknowledgements or offsets (I1), or may have lost the transaction in a failover of their own (I2).
    fn topics_to_prepare(&self, own: &NamespaceName) -> BTreeSet<TopicName> {
        let needed = self.members().filter(|member| member.subscription.is_some() || member.topic.namespace() != own);
        needed.map(|member| member.topic.clone()).collect()
    }

    /// The messages of a transaction log that have no reply yet.
    pub(super) fn requests_of_log(&self) -> Vec<Effect> {
        let unprepared = self.preparation().into_iter().flat_map(|preparation| &preparation.unprepared);
        let mut requests: Vec<_> =
            unprepared.map(|topic| self.send(topic.clone(), LogSignal::Prepare.into())).collect();
        let Some(in_log) = &self.in_log else { return requests };
        if let Some((region, topic)) = in_log.adopter.zip(txn_log::topic(&in_log.namespace)) {
            let adopt = DelegatedReply::Adopt(self.header.delegation(self.header.tenure));
            requests.push(self.send(topic, LogSignal::Reply(region, adopt).into()));
        }
        requests
    }

    /// A reply for each coordinator that has delegated the transaction. Without a topic, it is about the whole transaction.
    pub(super) fn replies_to_delegators(&self, topic: Option<&TopicName>, reply: &DelegatedReply) -> Vec<Effect> {
        let Some(in_log) = &self.in_log else { return Vec::new() };
        let Some(topic) = topic.cloned().or_else(|| txn_log::topic(&in_log.namespace)) else { return Vec::new() };
        let send = |region: &RegionId| self.send(topic.clone(), LogSignal::Reply(*region, reply.clone()).into());
        in_log.delegators.iter().map(send).collect()
    }

    pub(super) fn waiting_calls(&self) -> impl Iterator<Item = &ProducerCall> {
        self.preparation().into_iter().flat_map(|preparation| &preparation.calls)
    }

    /// Returns the producer's requests to the coordinator.
    fn resume_calls(&mut self) -> Vec<Effect> {
        let Some(InLog { namespace, preparation: Some(preparation), .. }) = self.in_log.as_deref_mut() else {
            return Vec::new();
        };
        let message = |call| TxnMessage::request(txn_log::COORDINATOR, namespace, call);
        preparation.calls.drain(..).filter_map(message).map(Effect::Send).collect()
    }

    /// Called with the decision.
    pub(super) fn stop_preparing(&mut self) -> Vec<Effect> {
        let resumed = self.resume_calls();
        if let Some(in_log) = &mut self.in_log {
            in_log.preparation = None;
            in_log.adopter = None;
        }
        resumed
    }
}

impl Coordinator {
    /// Applies the moves of the namespace to the open transactions. It follows [`super::Producers::open`], which completes decisions.
    pub fn take_over(&mut self, now: Now) {
        let Some(OwnLog { namespace, copies }) = self.own_log.clone() else { return };
        let open = self.unfinished.values().filter(|txn| txn.is_open());
        for key in open.map(|txn| txn.key).collect::<Vec<_>>() {
            let Some(mut txn) = self.take(key) else { continue };
            let began_in = txn.header.tenure;
            let only_publishes = txn.topics_to_prepare(&namespace).is_empty();
            if began_in < copies.lossy_failover || (began_in < copies.failover && !only_publishes) {
                self.decide(&mut txn, Outcome::Abort); // I2
            } else {
                self.continue_open(&mut txn, copies, now);
            }
            self.keep(txn);
        }
    }

    fn continue_open(&mut self, txn: &mut Transaction, copies: LogCopies, now: Now) {
        if txn.header.tenure < copies.failover {
            txn.header.tenure = copies.tenure;
            txn.version = self.table.write(&[Change::Put(&txn_key(txn.key), &txn.header.encode())]);
        }
        self.offer_for_adoption(txn, now);
    }

    /// The client of a transaction that began before a move may continue it through this region's coordinator.
    fn offer_for_adoption(&mut self, txn: &mut Transaction, now: Now) {
        let began_elsewhere = txn.id.coordinator != self.id && rows::region_of(txn.id.sequence) != Some(self.region);
        if let Some(in_log) = txn.in_log.as_mut().filter(|_| began_elsewhere) {
            in_log.adopter = Some(self.region);
            let mut requests = Vec::new();
            txn.retry(now, &mut requests);
            self.defer_all(txn.created, requests);
        }
    }

    /// The committed transactions that some topic has not ended.
    pub fn committing(&self) -> impl Iterator<Item = TxnId> + '_ {
        self.unfinished.values().filter(|txn| txn.header.outcome == Some(Outcome::Commit)).map(|txn| txn.id)
    }

    pub fn is_unfinished(&self, id: TxnId) -> bool {
        self.unfinished.contains_key(&self.key_of(id))
    }

    pub(super) fn handle_delegated(
        &mut self,
        (id, topic): (TxnId, TopicName),
        (from, delegation): (RegionId, Delegation),
        request: DelegatedRequest,
        now: Now,
    ) {
        let Some(OwnLog { namespace, copies }) = self.own_log.clone() else { return };
        if self.check_backlog().is_err() {
            return; // The sender repeats it.
        }
        let key = self.key_of(id);
        let ended = Outcomes::get(&self.table, key);
        let may_begin = matches!(request, DelegatedRequest::Add(_)) && delegation.tenure >= copies.lossy_failover; // I2
        let mut txn = match self.take(key) {
            Some(txn) => txn,
            None if ended.is_none() && may_begin => {
                self.stats.created_total += 1;
                let has_moved = delegation.tenure < copies.tenure;
                let header = Header { tenure: copies.tenure, ..Header::of_delegation(delegation, now.wall_ms) };
                let mut txn = self.insert(key, header, &[], now);
                if has_moved {
                    self.offer_for_adoption(&mut txn, now);
                }
                txn
            }
            None => {
                // I3
                let outcome = ended.unwrap_or(Outcome::Abort);
                let version = self.outcomes.record(&mut self.table, key, outcome, Change::RemovePrefix(&txn_key(key)));
                let signal = LogSignal::Reply(from, DelegatedReply::Decided(outcome)).into();
                return self.defer(version, Effect::Send(TxnMessage { txn: id, topic, log: Some(namespace), signal }));
            }
        };

        if let Some(in_log) = &mut txn.in_log {
            in_log.delegators.insert(from);
            in_log.adopter.take_if(|_| request == DelegatedRequest::Adopted);
        }
        match request {
            _ if !txn.is_open() => (),
            _ if now.mono >= txn.expires => self.time_out(&mut txn, now),
            DelegatedRequest::Add(subscription) => self.add_delegated(&mut txn, Member { topic, subscription }, now),
            DelegatedRequest::End(Outcome::Abort) => self.decide(&mut txn, Outcome::Abort),
            DelegatedRequest::End(Outcome::Commit) => self.commit_delegated(&mut txn, now),
            DelegatedRequest::Adopted => txn.stop_retrying_if_answered(),
        }
        self.keep(txn);
    }

    fn add_delegated(&mut self, txn: &mut Transaction, member: Member, now: Now) {
        let refusal = self.add_members(txn, std::slice::from_ref(&member), &|_| None, now).err().map(|(_, text)| text);
        if refusal.is_some() || txn.is_registered(&member) {
            let reply = DelegatedReply::Registered { access: member.access(), refusal };
            self.defer_all(txn.version, txn.replies_to_delegators(Some(&member.topic), &reply));
        }
    }

    fn commit_delegated(&mut self, txn: &mut Transaction, now: Now) {
        let is_prepared = self.prepare(txn, now);
        if is_prepared {
            self.write_redo_record(txn);
            self.decide(txn, Outcome::Commit);
        }
    }

    /// Whether a producer's transaction can commit now. If not, `call` returns to the coordinator when it can.
    ///
    /// # Errors
    /// Too many requests wait.
    pub(super) fn prepare_for(&mut self, key: u64, call: &ProducerCall, now: Now) -> Result<bool, BrokerError> {
        let Some(mut txn) = self.take(key) else { return Ok(true) };
        let is_prepared = self.prepare(&mut txn, now);
        let result = match txn.in_log.as_mut().and_then(|in_log| in_log.preparation.as_mut()) {
            Some(preparation) if !is_prepared && preparation.calls.len() >= WAITERS_MAX => {
                Err((ErrorCode::TooMany, format!("{WAITERS_MAX} requests already wait for this commit: try again")))
            }
            Some(preparation) if !is_prepared => {
                preparation.calls.push(call.clone());
                Ok(false)
            }
            _ => Ok(true),
        };
        self.keep(txn);
        result
    }

    /// Begins the preparation, unless that has happened. True once it is complete.
    fn prepare(&mut self, txn: &mut Transaction, now: Now) -> bool {
        let Some(own) = &self.own_log else { return true };
        if !txn.is_preparing() {
            let preparation = Preparation { unprepared: txn.topics_to_prepare(&own.namespace), ..Default::default() };
            if let Some(in_log) = &mut txn.in_log {
                in_log.preparation = Some(preparation);
            }
            let responses = txn.stop_registering();
            self.defer_all(txn.version, responses);
            let mut requests = Vec::new();
            txn.retry(now, &mut requests);
            self.defer_all(txn.created, requests);
        }
        txn.preparation().is_none_or(|preparation| preparation.unprepared.is_empty())
    }

    pub(super) fn handle_prepared(&mut self, txn: &mut Transaction, topic: TopicName, part: Option<Part>, now: Now) {
        let Some(InLog { namespace, preparation: Some(preparation), .. }) = txn.in_log.as_deref_mut() else { return };
        let was_awaited = preparation.unprepared.remove(&topic);
        if !was_awaited {
            return;
        }
        // A topic of this namespace fails over with this log, so there it has only never had the transaction.
        if part.is_none() && topic.namespace() != namespace {
            return self.decide(txn, Outcome::Abort); // I2
        }
        preparation.parts.insert(topic, part.unwrap_or_default());
        if !preparation.unprepared.is_empty() {
            return;
        }

        txn.stop_retrying_if_answered();
        if txn.header.producer.is_some() {
            self.effects.extend(txn.resume_calls());
        } else {
            self.commit_delegated(txn, now);
        }
    }

    /// The next write must store the commit. A region's coordinator writes no record.
    pub(super) fn write_redo_record(&mut self, txn: &Transaction) {
        let Some(preparation) = txn.preparation() else { return };
        let topics: BTreeSet<&TopicName> = txn.members().map(|member| &member.topic).collect();
        let part_of = |topic: &TopicName| (topic.clone(), preparation.parts.get(topic).cloned().unwrap_or_default());
        crate::redo::write(&mut self.table, txn.id, topics.into_iter().map(part_of)); // I1
    }
}
