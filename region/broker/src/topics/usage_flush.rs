//! Routing of usage updates between topics, the accountant and the metadata store.

use crate::topics::Topics;
use base::{Now, OwnerId, TopicName};
use context::BrokerContext;
use context::outbox::Outbox;
use context::owners::TOPIC_REQUEST;
use meta_api::{MetaRequest, MetaResponse};
use std::collections::BTreeSet;
use topic::TopicEnv;
use topic::accounting::accountant::DirtyItem;
use topic::accounting::mark::{MarkUpdate, UpdateOutcome};

impl Topics {
    /// Sends the transactions that are due. Called after all topics have settled.
    pub(crate) fn flush_usage(&mut self, now: Now, core: &BrokerContext, out: &mut Outbox) {
        while self.accountant.next_deadline().is_some_and(|due| due <= now.mono) {
            if let Some((seq, request)) = self.accountant.resend(now.mono).or_else(|| self.collect_updates(now, core)) {
                out.send_usage_request(seq, request);
            }
        }
    }

    fn collect_updates(&mut self, now: Now, core: &BrokerContext) -> Option<(u64, MetaRequest)> {
        let mut updates = Vec::new();
        let mut namespaces = Vec::new();
        let mut removed = BTreeSet::new();
        for item in self.accountant.take_items() {
            match item {
                DirtyItem::Topic(slot) => match self.update_of(slot) {
                    // Two sweeps found the same mark; within one transaction both removals would succeed.
                    Some((name, update)) if update.log_version.is_none() && !removed.insert(name.clone()) => {
                        self.accountant.unloaded.remove(&slot);
                    }
                    found => updates.extend(found.map(|(name, update)| (slot, name, update))),
                },
                DirtyItem::Namespace(namespace) => namespaces.push(*namespace),
            }
        }
        self.accountant.begin(now, updates, namespaces, core)
    }

    fn update_of(&mut self, slot: OwnerId) -> Option<(TopicName, MarkUpdate)> {
        if let Some(topic) = self.by_slot.get_mut(&slot) {
            return topic
                .account
                .take_mark_update(&topic.path.log)
                .map(|update| (topic.path.log.name().clone(), update));
        }
        let all = &mut self.accountant.unloaded;
        let unloaded = all.get(&slot)?;
        let update = unloaded.next_update().map(|update| (unloaded.name.clone(), update));
        if update.is_none() {
            all.remove(&slot);
        }
        update
    }

    /// Handles the response to a request of a topic's account or of the accountant.
    pub(crate) fn handle_usage_meta(&mut self, seq: u64, response: MetaResponse, env: &mut TopicEnv<'_>) {
        if seq & TOPIC_REQUEST != 0 {
            self.with(OwnerId(seq & !TOPIC_REQUEST), env, |topic, env| {
                topic.account.handle_mark(response, &mut topic.path.log, env)
            });
            return;
        }
        for (slot, update, outcome) in self.accountant.handle_meta(env.now.mono, seq, response) {
            self.with(slot, env, |topic, env| topic.handle_update_outcome(&update, &outcome, env));
            self.settle_unloaded(slot, &update, &outcome);
        }
    }

    fn settle_unloaded(&mut self, slot: OwnerId, update: &MarkUpdate, outcome: &UpdateOutcome) {
        let accountant = &mut self.accountant;
        let Some(mut unloaded) = accountant.unloaded.remove(&slot) else { return };
        let keep = match outcome {
            UpdateOutcome::Retry => true,
            UpdateOutcome::Written { .. } | UpdateOutcome::MarkConflict(_) => update.log_version.is_some(),
            // The update may predate the topic's last change to its log.
            UpdateOutcome::Outdated => update.log_version != unloaded.log.log_version,
        };
        if matches!(outcome, UpdateOutcome::Written { .. }) && update.summary.is_some() {
            unloaded.summary = None;
        }
        if keep {
            unloaded.pending.apply_outcome(update, outcome);
            accountant.adopt_unloaded(slot, unloaded);
        }
    }
}
