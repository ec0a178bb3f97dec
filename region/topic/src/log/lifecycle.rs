//! The phase transitions of a log, and the changes of the topic's metadata record.

use super::record::{RecordEvent, TopicRecord};
use super::replay::{CreateTopic, Opening};
use super::{Phase, TopicLog, imported, non_partitioned_guard, time_rule};
use crate::TopicEnv;
use api::event::ErrorCode;
use api::io::BrokerEffect;
use base::{Effects, Mono, Now, RequestId};
use context::outbox::TopicEvent;
use meta_api::{MetaResponse, Write};

impl TopicLog {
    /// Handles a metadata response for the topic's record. Returns the event if other components must react to it.
    pub(crate) fn handle_record(
        &mut self,
        id: RequestId,
        response: MetaResponse,
        env: &mut TopicEnv<'_>,
    ) -> Option<RecordEvent> {
        let (event, mut next) = self.record.handle_response(id, response)?;
        match (&event, &mut self.phase) {
            (RecordEvent::Loaded | RecordEvent::Created { .. }, _) => {
                self.phase = Phase::Opening(Opening::Log);
                self.terminated = self.record.value.terminated.clone();
                if let RecordEvent::Created { log_version } = event {
                    self.ledger_fx = Effects::new(); // A new log does not need to read its record.
                    self.ledger.open_created(env.now, log_version, &mut self.ledger_fx);
                }
            }
            (RecordEvent::LogExists, _) => {
                let namespace = tenancy::keys::namespace_key(self.name.namespace());
                next = Some(self.record.create_alone(namespace, non_partitioned_guard(&self.name, env.core)));
            }
            (RecordEvent::Lost { .. }, &mut Phase::Opening(Opening::Record { ref mut create, is_partition })) => {
                if let CreateTopic::IfAbsent { properties } = std::mem::replace(create, CreateTopic::Never) {
                    self.create_record(properties, is_partition, env);
                    return None;
                }
            }
            _ => (),
        }
        if let Some((id, request)) = next {
            env.out.effect(BrokerEffect::Meta { id, request });
        }
        Some(event)
    }

    /// Changes the topic's record and stores it. Returns the number that [`RecordEvent::Stored`] reports for the change.
    pub(crate) fn update_record(&mut self, env: &mut TopicEnv<'_>, edit: impl FnOnce(&mut TopicRecord)) -> u64 {
        edit(&mut self.record.value);
        let (change, request) = self.record.changed();
        if let Some((id, request)) = request {
            env.out.effect(BrokerEffect::Meta { id, request });
        }
        change
    }

    /// Whether every change of the topic's record is stored.
    pub(crate) fn is_record_stored(&self) -> bool {
        self.record.is_stored()
    }

    /// Continues loading the subscriptions in a later step.
    pub(crate) fn resume_loading_at(&mut self, due: Mono) {
        self.phase = Phase::Opening(Opening::Subscriptions { due });
    }

    pub(crate) fn become_ready(&mut self, now: Now) {
        self.phase = Phase::Ready;
        let imported_end = imported::bounds(self).map_or(0, |bounds| bounds.end);
        self.state.next_index = self.ledger.resume_index(self.state.next_index.max(imported_end));
        self.resume_after_losses();
        self.adopt_compacted(now);
        time_rule::open(now, self);
        let cursor = self.ledger.cursors().iter().find(|(_, cursor)| cursor.name() == super::COMPACTION_CURSOR);
        self.compaction_cursor = cursor.map(|(id, _)| id);
    }

    /// Refuses further messages. Those in flight are still stored.
    pub(crate) fn begin_termination(&mut self) {
        self.terminated.get_or_insert_with(|| Box::new(self.ledger.chain().last_confirmed()));
        self.is_terminating = true;
    }

    /// Stores the final position once no message is in flight. Returns the number of the record's change.
    pub(crate) fn store_termination(&mut self, env: &mut TopicEnv<'_>) -> u64 {
        self.roll_over(env.now); // Only a closed ledger can be offloaded or trimmed.
        let last = self.chain().last_confirmed();
        self.terminated = Some(Box::new(last));
        self.update_record(env, |record| record.terminated = Some(Box::new(last)))
    }

    /// In a standby whose primary is not terminated.
    pub(crate) fn undo_termination(&mut self, env: &mut TopicEnv<'_>) {
        self.terminated = None;
        self.update_record(env, |record| record.terminated = None);
    }

    pub(crate) fn handle_termination_stored(&mut self) {
        self.is_terminating = false;
    }

    pub(crate) fn begin_close(&mut self) {
        self.phase = Phase::Closing;
        self.ledger.begin_close(&mut self.ledger_fx);
    }

    /// Closes the ledgers after [`Self::begin_close`].
    pub(crate) fn close(&mut self, now: Now) {
        if matches!(self.phase, Phase::Closing) {
            self.ledger.close(now, &mut self.ledger_fx);
        }
    }

    /// Stops serving clients. [`Self::delete`] follows.
    pub(crate) fn begin_deletion(&mut self) {
        self.phase = Phase::Deleting;
    }

    /// Deletes the log and the topic's record, in one transaction with `writes`.
    pub(crate) fn delete(&mut self, mut writes: Vec<Write>, now: Now) {
        writes.push(self.record.delete());
        self.ledger.delete(now, writes, &mut self.ledger_fx);
    }

    /// Hands the deleted topic's claim of message ids to the broker, for the next topic of this name.
    pub(crate) fn release_id_claim(&mut self, env: &mut TopicEnv<'_>) {
        if let Some(claim) = self.record.value.id_claim.take() {
            env.out.notify(TopicEvent::ClaimedTopicDeleted { topic: self.name.clone(), claim: *claim });
        }
    }

    pub(crate) fn end(&mut self, code: ErrorCode, reason: String) {
        self.phase = Phase::Gone { code, reason };
        self.ledger_fx.take(); // `Topic` I2
    }
}
