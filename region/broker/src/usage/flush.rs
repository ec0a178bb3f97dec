//! Routing of usage updates between topics, the accountant and the metadata store.

use crate::broker::Broker;
use base::{Mono, Now, OwnerId, TopicName, earliest};
use context::owners::{SWEEP_REQUEST, TOPIC_REQUEST};
use meta_api::{MetaRequest, MetaResponse};
use std::collections::BTreeSet;
use topic::accounting::accountant::DirtyItem;
use topic::accounting::mark::{MarkUpdate, UpdateOutcome};

impl Broker {
    pub(crate) fn usage_deadline(&self) -> Option<Mono> {
        earliest(self.topics.accountant.next_deadline(), self.topics.sweep.next_deadline())
    }

    /// Sends the transactions that are due. Called after all topics have settled.
    pub(crate) fn flush_usage(&mut self, now: Now) {
        while self.topics.accountant.next_deadline().is_some_and(|due| due <= now.mono) {
            if let Some((seq, request)) = self.topics.accountant.resend(now.mono).or_else(|| self.collect_updates(now))
            {
                self.out.send_usage_request(seq, request);
            }
        }
    }

    fn collect_updates(&mut self, now: Now) -> Option<(u64, MetaRequest)> {
        let (mut updates, mut namespaces, mut removed) = (Vec::new(), Vec::new(), BTreeSet::new());
        for item in self.topics.accountant.take_items() {
            match item {
                DirtyItem::Topic(slot) => match self.update_of(slot) {
                    // Two sweeps found the same mark; within one transaction both removals would succeed.
                    Some((name, update)) if update.log_version.is_none() && !removed.insert(name.clone()) => {
                        self.topics.accountant.unloaded.remove(&slot);
                    }
                    found => updates.extend(found.map(|(name, update)| (slot, name, update))),
                },
                DirtyItem::Namespace(namespace) => namespaces.push(*namespace),
            }
        }
        self.topics.accountant.begin(now, updates, namespaces, &self.core)
    }

    fn update_of(&mut self, slot: OwnerId) -> Option<(TopicName, MarkUpdate)> {
        if let Some(topic) = self.topics.by_slot.get_mut(&slot) {
            return topic.account.take_mark_update(&topic.log).map(|update| (topic.log.name.clone(), update));
        }
        let all = &mut self.topics.accountant.unloaded;
        let unloaded = all.get(&slot)?;
        let update = unloaded.pending.next_update(&unloaded.summary).map(|update| (unloaded.name.clone(), update));
        if update.is_none() {
            all.remove(&slot);
        }
        update
    }

    pub(crate) fn handle_usage_meta(&mut self, now: Now, seq: u64, response: MetaResponse) {
        if seq & TOPIC_REQUEST != 0 {
            self.with_topic(OwnerId(seq & !TOPIC_REQUEST), now, |topic, env| {
                topic.account.handle_mark(response, &mut topic.log, env)
            });
        } else if seq & SWEEP_REQUEST != 0 {
            self.handle_sweep_page(now, seq & !SWEEP_REQUEST, response);
        } else {
            for (slot, update, outcome) in self.topics.accountant.handle_meta(now.mono, seq, response) {
                self.with_topic(slot, now, |topic, env| topic.handle_update_outcome(&update, &outcome, env));
                self.settle_unloaded(slot, &update, &outcome);
            }
        }
    }

    fn settle_unloaded(&mut self, slot: OwnerId, update: &MarkUpdate, outcome: &UpdateOutcome) {
        let accountant = &mut self.topics.accountant;
        let Some(mut unloaded) = accountant.unloaded.remove(&slot) else { return };
        let keep = match outcome {
            UpdateOutcome::Retry => true,
            UpdateOutcome::Written { .. } | UpdateOutcome::MarkConflict(_) => update.log_version.is_some(),
            // The update may predate the topic's last change to its log.
            UpdateOutcome::Outdated => update.log_version != unloaded.summary.log_version,
        };
        if keep {
            unloaded.pending.apply_outcome(update, outcome);
            accountant.adopt_unloaded(slot, unloaded);
        }
    }
}
