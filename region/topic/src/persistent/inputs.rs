//! Routes the requests of clients, other regions and the broker to the topic's components.

use crate::accounting::mark::{MarkUpdate, UpdateOutcome};
use crate::call::TopicCall;
use crate::call::takeover::ConnSet;
use crate::clients::unsubscribe::expire_subscription;
use crate::coordinator::CoordinatorInput;
use crate::data_path::DataPath;
use crate::delayed::Delayed;
use crate::log::Phase;
use crate::publishing::AcceptedPublish;
use crate::replication::links::{RegionState, send, send_all};
use crate::replication::sync_frames::{SyncMessage, SyncReply};
use crate::stats::divergence::link_statuses;
use crate::stats::{counters, metrics, stats};
use crate::transactions::late_copies;
use crate::{Topic, TopicEnv};
use api::client::{ConsumerKey, ProducerKey};
use api::request::PublishRequest;
use api::stats::{TopicMetrics, TopicStats};
use base::{Effects, EntryData, Now, Position, RegionName, SubscriptionName};
use context::BrokerContext;
use context::limits::{Charge, Throttle};
use context::outbox::Progress;
use link::{EntryAction, LinkReceiver};
use meta_api::Write;
use parity::TopicLink;
use subscription::env::SubId;
use wire::region::RegionFrame;
use wire::stored::{Origin, StoredHead};

impl Topic {
    /// Handles the outcome of the update that [`Account::take_mark_update`] returned.
    pub fn handle_update_outcome(&mut self, update: &MarkUpdate, outcome: &UpdateOutcome, env: &mut TopicEnv<'_>) {
        let DataPath { log, publishing, .. } = &mut self.path;
        self.account.apply_update_outcome(update, outcome, log);
        log.fit_consumed_age(env);
        // Covers a producer that was being admitted when the tenant reached its limit.
        if !publishing.producers.is_empty() && env.core.check_storage_quota(log.name().tenant()).is_err() {
            self.clients.enforce_storage_quota(&mut self.path, env);
        }
    }

    /// Responds immediately, or as soon as the topic is open.
    pub fn handle_last_message(
        &mut self,
        key: ConsumerKey,
        request_id: u64,
        name: &SubscriptionName,
        env: &mut TopicEnv<'_>,
    ) {
        if matches!(self.path.log.phase(), Phase::Opening(_)) || self.path.log.txns().as_used().is_some() {
            let subscription = name.clone();
            return self.handle_call(TopicCall::LastMessage { key, request_id, subscription }, env);
        }
        self.path.subs.send_last_message(key, request_id, name, &self.path.log, env);
    }

    /// Handles an entry from a remote region.
    pub fn handle_link_entry(
        &mut self,
        from: &RegionName,
        link: u64,
        previous: Position,
        position: Position,
        data: EntryData,
        env: &mut TopicEnv<'_>,
    ) {
        let DataPath { log, replication, .. } = &mut self.path;
        let links = &mut replication.links;
        let Some(key) = links.incoming_key(from, link) else { return links.reject_attempt(from, link, env) };
        // The receiver leaves the topic for this call, because a failed append closes the topic and all its links.
        let Some(mut receiver) = links.incoming.remove(&key) else { return };

        // Termination stops producers only, but it is stored only once no append is in flight.
        let is_terminating = log.terminated().is_some() && !log.is_terminated_durably();
        if log.is_ready() && !is_terminating {
            let mut fx = Effects::new();
            match receiver.handle_entry(env.now, log.link_watermarks(), previous, position, &data, &mut fx) {
                EntryAction::Store if log.copy_role().is_some() => {
                    self.store_copy(from, &mut receiver, base::Entry { position, data }, env);
                }
                EntryAction::Store => self.store_link_entry(from, &mut receiver, previous, position, &data, env),
                EntryAction::Drop => (),
            }
            send_all(env.out, from, fx);
        }

        if !self.path.log.is_gone() {
            self.path.replication.links.incoming.insert(key, receiver);
        }
    }

    /// Appends the exact successor of an origin's watermark. The receiver requests a refused entry again after a pause.
    fn store_link_entry(
        &mut self,
        from: &RegionName,
        receiver: &mut LinkReceiver,
        previous: Position,
        position: Position,
        data: &EntryData,
        env: &mut TopicEnv<'_>,
    ) {
        let DataPath { log, publishing, .. } = &mut self.path;
        let origin = receiver.region();
        if late_copies::blocks_link(from, origin, &data.head, log, env.core) {
            if env.core.region_number(from) != Some(origin) {
                self.transactions.commits().copies.request(origin); // `late_copies` I3
            }
            return receiver.handle_refused(env.now);
        }
        if log.is_journal_full(env) {
            return receiver.handle_refused(env.now);
        }

        // A truncation deletes whole ledgers, so a mirror's must end where those of the origin do.
        if position.ledger != previous.ledger && log.settings().policies.is_protected {
            log.roll_over(env.now);
        }
        match publishing.publish_replicated(Origin { region: origin, position }, data, log, env) {
            Ok(true) => {
                // The watermark moves only now, so that it never covers an entry that the log has not taken.
                log.accept_replicated(receiver, position, data);
                let messages = StoredHead::decode(&data.head).map_or(1, |head| head.messages);
                log.meters_mut().link(from).received.record(env.now.mono, messages, data.body.len() as u64);
            }
            Ok(false) => receiver.handle_refused(env.now),
            Err(reason) => self.abort(reason, env),
        }
    }

    /// The connection to a region came up or went down.
    pub fn handle_region(&mut self, region: &RegionName, up: RegionState, env: &mut TopicEnv<'_>) {
        if up == RegionState::Down {
            // Link numbers restart with each process. If an open request from a dead connection were handled once the topic is
            // open, all requests from the next process would look stale for ever.
            self.clients.waiters.retain(|call| !matches!(call, TopicCall::LinkOpen { from, .. } if from == region));
        }
        self.path.apply_region_state(region, up, env);
    }

    /// Handles a published message. The session has checked that the producer id belongs to this topic.
    ///
    /// # Errors
    /// The condition that the message must wait for.
    pub fn handle_publish(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        charge: Charge,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), Throttle> {
        if self.path.log.is_store_stalled(env) {
            self.refuse_producers(env);
            return Ok(());
        }
        let DataPath { log, replication, publishing, .. } = &mut self.path;
        let accepted = publishing.accept_publish(key, request, charge, log, &mut replication.links, env)?;
        let Some(AcceptedPublish { source, entry, is_conflict }) = accepted else { return Ok(()) };
        if is_conflict {
            publishing.report_name_conflict(key, log, env);
            // Save the conflict now, because a replay could not detect it.
            self.checkpointing.checkpoint_change(&mut self.path, env);
        }
        if let Err(reason) = self.path.publishing.queue.append(source, entry, &mut self.path.log, env) {
            self.abort(reason, env);
        }
        Ok(())
    }

    /// Fails the publishes that have waited too long for space.
    pub fn fail_overdue(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        self.path.publishing.queue.reject_overdue(reason, env);
        self.admin.settle_termination(&mut self.path, env);
    }

    pub fn is_ready(&self) -> bool {
        self.path.log.is_ready()
    }

    pub fn is_gone(&self) -> bool {
        self.path.log.is_gone()
    }

    /// Handles a request now, or queues it until the topic is ready.
    pub fn handle_call(&mut self, call: TopicCall, env: &mut TopicEnv<'_>) {
        self.account.is_sweep_load = false;
        if self.admin.join_deletion(&call) {
            return;
        }
        if !self.path.log.is_ready() || self.path.publishing.queue.is_closing() {
            return self.clients.queue_or_reject(call, &self.path.log, env);
        }
        let Some(call) = self.transactions.admit(call, &mut self.path.log, env) else { return };
        match call {
            TopicCall::Produce(spec) => {
                self.clients.handle_produce(*spec, &ConnSet::new(), &mut self.path, &self.backlog, env)
            }
            TopicCall::Subscribe(spec) => self.clients.admit_consumer(spec, &mut self.path, env),
            TopicCall::AckFor { conn, request_id, subscription, ids } => {
                self.path.subs.handle_ack_for(conn, request_id, &subscription, &ids, &mut self.path.log, env);
            }
            TopicCall::LastMessage { key, request_id, subscription } => {
                self.path.subs.send_last_message(key, request_id, &subscription, &self.path.log, env);
            }
            TopicCall::Offsets(call) => {
                self.offsets.handle_after_adoption(call, &mut self.path.publishing.queue, &mut self.path.log, env);
            }
            TopicCall::Txn(message) => self.handle_txn_message(*message, env),
            TopicCall::Coordinator(call) => self.coordinator.handle(CoordinatorInput::Call(call), env),
            TopicCall::Group(call) => self.groups.handle(*call, &self.path.log, env),
            TopicCall::GroupSync(from, frame) => self.groups.handle_frame((from, &frame), &self.path.log, env),
            TopicCall::Admin { id, op } => self.handle_admin(id, op, env),
            TopicCall::LinkOpen { from, link, kind } => {
                if let Err(reason) = self.admit_copy(&from, &kind, env) {
                    return send(env.out, &from, RegionFrame::Refused { link, retry: true, reason });
                }
                if self.path.replication.links.handle_link_open(&from, link, &kind, &self.path.log, env) {
                    self.begin_receiving_progress(&from, link, env);
                    self.path.clear_declined(&from, env);
                    self.reopen_half_open_links(|region| *region == from, env);
                }
            }
        }
    }

    /// Closes all producers because the tenant reached its storage quota. They get the reason when they reconnect.
    pub fn enforce_storage_quota(&mut self, env: &mut TopicEnv<'_>) {
        self.clients.enforce_storage_quota(&mut self.path, env);
    }

    /// Called when the primary region or the set of replicated subscriptions changed.
    pub fn apply_primary(&mut self, env: &mut TopicEnv<'_>) {
        self.checkpointing.apply_failover(&mut self.path, env);
        self.checkpointing.save_remote_offsets(&mut self.path, env);
        self.path.replication.replicated.fence_service_acks(&mut self.path.log, &mut self.path.subs, env);
        self.await_commits_after_failover(env);
        self.path.publishing.queue.apply_durability(&self.path.log, env);
        self.path.apply_primary(env);
        self.reopen_for_role(env);
    }

    /// Handles a sync frame (acks, positions, id claims or control requests) on another region's link to this topic.
    pub fn handle_sync(&mut self, from: &RegionName, link: u64, message: SyncMessage, env: &mut TopicEnv<'_>) {
        match message {
            SyncMessage::DelayEdits(frame) if Delayed::accepts(from, link, &frame, &self.path) => {
                self.delayed.handle_edits(from, link, frame, &mut self.path, env);
            }
            SyncMessage::Progress(chunk) if self.is_ready() && self.path.replication.links.is_receiving(from, link) => {
                self.handle_progress(from, link, &chunk, env);
            }
            SyncMessage::Late(request) if self.is_ready() && self.path.replication.links.is_receiving(from, link) => {
                self.rejoin.or_default().handle_request((from, link), request, &mut self.path);
            }
            SyncMessage::Values(request) if self.is_ready() && self.path.replication.links.is_receiving(from, link) => {
                self.rejoin.or_default().handle_value_request((from, link), request, &mut self.path, env);
            }
            message => self.path.handle_sync(from, link, message, env),
        }
    }

    /// Handles a region's reply to a sync frame on our link.
    pub fn handle_sync_reply(&mut self, from: &RegionName, link: u64, reply: SyncReply, env: &mut TopicEnv<'_>) {
        match reply {
            SyncReply::ReplicaState(state) => self.path.replication.links.handle_replica_state(from, link, *state),
            SyncReply::Properties(report) => {
                self.path.replication.links.handle_properties(from, link, &report, &mut self.path.log, env);
            }
            SyncReply::Presence(presence) => self.path.replication.links.handle_presence(from, link, presence),
            SyncReply::Offsets(report) => {
                self.offset_sync.handle_report(from, link, *report, &mut self.path, env.core);
                self.checkpointing.checkpoint_later(&self.path.log, env.now.mono);
            }
            SyncReply::DelayEdits(frame) => {
                if Delayed::accepts(from, link, &frame, &self.path) {
                    self.delayed.handle_edits(from, link, frame, &mut self.path, env);
                }
            }
            SyncReply::Subscriptions(reply) => {
                let DataPath { log, subs, replication, .. } = &mut self.path;
                let lifts_barrier = replication.replicated.handle_sync_reply(from, link, reply, log, subs, env);
                if lifts_barrier {
                    self.path.with_sender(from, env, link::LinkSender::handle_unthrottled);
                }
            }
            SyncReply::Progress(confirmation) => self.handle_progress_confirmation(from, link, confirmation, env),
            SyncReply::Late(response) => {
                env.limits.bulk_transfers.end(self.path.log.slot());
                self.rejoin.or_default().handle_response(response);
            }
            SyncReply::Values(response) => {
                env.limits.bulk_transfers.end(self.path.log.slot());
                self.rejoin.or_default().handle_values(*response, &mut self.path.log, env);
            }
            SyncReply::Formats | SyncReply::Unknown => (),
        }
    }

    /// The barrier that this topic has requested is passed.
    pub fn handle_barrier(&mut self, region: &RegionName, progress: Progress, ticket: u64, env: &mut TopicEnv<'_>) {
        match progress {
            _ if !self.is_ready() => (),
            Progress::Acks | Progress::RedoCursor if self.path.log.is_copy_primary() => {
                self.path.replication.copies.0.or_default().standbys.handle_barrier(region, ticket);
            }
            Progress::Acks => self.path.replication.replicated.release(region, ticket, &mut self.path.subs, env),
            Progress::Report => self.path.replication.links.release_report(region, ticket, &self.path.log, env),
            Progress::RedoCursor => (),
            Progress::GroupOffsets if self.path.log.copy_role().is_none() => {
                if let Some(region) = env.core.region_number(region) {
                    self.groups.handle_barrier(region, ticket, env.now.mono);
                }
            }
            Progress::FunctionState | Progress::Commits | Progress::GroupOffsets => {
                if let Some(order) =
                    self.path.replication.links.out.get_mut(region).and_then(|link| link.order.as_mut())
                {
                    order.release(ticket);
                    self.path.with_sender(region, env, link::LinkSender::handle_unthrottled);
                }
            }
        }
    }

    /// Runs the check immediately, for an admin request.
    pub fn check_backlog_now(&mut self, env: &mut TopicEnv<'_>) {
        self.backlog.check_backlog_now(&mut self.path, &mut self.clients.takeovers, env);
    }

    pub fn delete_as_inactive(&mut self, extra_writes: Vec<Write>, env: &mut TopicEnv<'_>) {
        self.admin.delete_as_inactive(extra_writes, &mut self.path, &mut self.account, env);
    }

    pub fn expire_subscription(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        expire_subscription(id, &mut self.path, &mut self.checkpointing, env);
    }

    /// Collects the full stats in one step.
    pub fn stats(&self, env: &TopicEnv<'_>) -> TopicStats {
        stats(&self.path, &self.compaction, env)
    }

    pub fn metrics(&self, env: &TopicEnv<'_>) -> TopicMetrics {
        metrics(&self.path, env)
    }

    /// Only the metrics that the namespace's counters need, which cost little per subscription.
    pub fn counters(&self, env: &TopicEnv<'_>) -> TopicMetrics {
        counters(&self.path, env)
    }

    /// The topic's links, including differences that do not show as replication lag.
    pub fn link_statuses(&self, now: Now, core: &BrokerContext) -> Vec<TopicLink> {
        link_statuses(now, core, &self.path)
    }
}
