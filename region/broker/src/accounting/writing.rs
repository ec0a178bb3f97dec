//! The way between topics, the accountant and the metadata.

use super::accountant::Item;
use super::mark::{Claim, Verdict};
use crate::broker::{ACCOUNTS, Broker};
use crate::io::BrokerEffect;
use crate::outbox::Outbox;
use base::{Mono, Now, OwnerId, RequestId, TopicName, earliest};
use meta_api::{MetaRequest, MetaResponse};
use std::collections::BTreeSet;

/// The numbers of requests say whose they are: with this bit a topic's, by its slot …
const OF_TOPIC: u64 = 1 << 62;
/// … with this one the sweep's, and else the accountant's.
pub(super) const OF_SWEEP: u64 = 1 << 61;

impl Outbox {
    pub(super) fn ask_for_accounts(&mut self, seq: u64, request: MetaRequest) {
        self.effect(BrokerEffect::Meta { id: RequestId::new(ACCOUNTS, seq), request });
    }

    pub(crate) fn ask_for_mark(&mut self, slot: OwnerId, topic: &TopicName) {
        self.ask_for_accounts(OF_TOPIC | slot.0, MetaRequest::Get { key: tenancy::keys::usage_mark_key(topic) });
    }
}

impl Broker {
    pub(crate) fn accounts_deadline(&self) -> Option<Mono> {
        earliest(self.topics.accountant.next_deadline(), self.topics.sweep.next_deadline())
    }

    /// Sends what is due. All topics have settled.
    pub(crate) fn write_accounts(&mut self, now: Now) {
        while self.topics.accountant.next_deadline().is_some_and(|due| due <= now.mono) {
            if let Some((seq, request)) = self.topics.accountant.resend(now.mono).or_else(|| self.gather_claims(now)) {
                self.out.ask_for_accounts(seq, request);
            }
        }
    }

    fn gather_claims(&mut self, now: Now) -> Option<(u64, MetaRequest)> {
        let (mut claims, mut namespaces, mut removed) = (Vec::new(), Vec::new(), BTreeSet::new());
        for item in self.topics.accountant.take_items() {
            match item {
                Item::Topic(slot) => match self.claim_of(slot) {
                    // Two sweeps found one mark: in one transaction both removals would hold.
                    Some((name, claim)) if claim.log_version.is_none() && !removed.insert(name.clone()) => {
                        self.topics.accountant.ended.remove(&slot);
                    }
                    found => claims.extend(found.map(|(name, claim)| (slot, name, claim))),
                },
                Item::Namespace(namespace) => namespaces.push(*namespace),
            }
        }
        self.topics.accountant.begin(now, claims, namespaces, &self.core)
    }

    fn claim_of(&mut self, slot: OwnerId) -> Option<(TopicName, Claim)> {
        if let Some(topic) = self.topics.by_slot.get_mut(&slot) {
            return topic.take_claim().map(|claim| (topic.name.clone(), claim));
        }
        let all = &mut self.topics.accountant.ended;
        let ended = all.get(&slot)?;
        let claim = ended.balance.claim(&ended.standing).map(|claim| (ended.name.clone(), claim));
        if claim.is_none() {
            all.remove(&slot);
        }
        claim
    }

    pub(crate) fn handle_accounts_meta(&mut self, now: Now, seq: u64, response: MetaResponse) {
        if seq & OF_TOPIC != 0 {
            self.with_topic(OwnerId(seq & !OF_TOPIC), now, |topic, env| topic.handle_mark(response, env));
        } else if seq & OF_SWEEP != 0 {
            self.handle_sweep_page(now, seq & !OF_SWEEP, response);
        } else {
            for (slot, claim, verdict) in self.topics.accountant.handle_meta(now.mono, seq, response) {
                self.with_topic(slot, now, |topic, env| topic.handle_verdict(&claim, &verdict, env));
                self.settle_ended(slot, &claim, &verdict);
            }
        }
    }

    fn settle_ended(&mut self, slot: OwnerId, claim: &Claim, verdict: &Verdict) {
        let accountant = &mut self.topics.accountant;
        let Some(mut ended) = accountant.ended.remove(&slot) else { return };
        let goes_on = match verdict {
            Verdict::Again => true,
            Verdict::Written { .. } | Verdict::OtherMark(_) => claim.log_version.is_some(),
            // The claim may be from before the topic's last change of its log.
            Verdict::Outdated => claim.log_version != ended.standing.log_version,
        };
        if goes_on {
            ended.balance.settle(claim, verdict);
            accountant.take_over(slot, ended);
        }
    }
}
