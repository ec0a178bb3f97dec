//! Passes inputs to the components of a topic whose standbys are exact copies (`log::copy`, `replication::copy`).

use crate::data_path::DataPath;
use crate::mirror::outstanding_in_copy;
use crate::{Topic, TopicEnv};
use base::{Entry, Mono, Position, RegionName};
use context::BrokerContext;
use link::copy::channel::{Chunk, Confirmation};
use link::{LinkReceiver, LinkSender};
use managed::TrimHolder;

impl Topic {
    /// Called when the topic becomes ready, after its links have their cursors.
    pub(super) fn open_copy(&mut self, env: &mut TopicEnv<'_>) {
        if self.path.log.is_copy_primary() {
            self.path.hold_for_standbys(env);
        }
        let log = &mut self.path.log;
        if log.is_copy_primary() {
            log.hold_for_first_compaction(env.now);
            log.hold_trim(env.now, TrimHolder::Mirror, Position::LATEST);
        } else if let Some(view) = log.primary_view() {
            log.follow_primary_view(env.now, view);
        }
        // Trimming waits for a checkpoint of the replayed entries.
        if log.copy_role().is_some() && log.ledger().cursors().durable_checkpoint() < log.state().observed() {
            self.checkpointing.checkpoint_later(log, env.now.mono);
        }
        // Before any producer is admitted to a topic that the former primary has terminated.
        for operation in outstanding_in_copy(&self.path.log) {
            self.follow(operation, env);
        }
    }

    /// Closes the topic if the primary region has changed. It is loaded again in its new role.
    pub(super) fn reopen_for_role(&mut self, env: &mut TopicEnv<'_>) {
        if self.is_ready() && self.path.log.must_reopen_for_role(env) && !self.path.publishing.queue.is_closing() {
            self.begin_close(env);
        }
    }

    /// A replica may have waited for the end of its transactions before it takes its role.
    pub(super) fn settle_conversion(&mut self, env: &mut TopicEnv<'_>) {
        let log = &self.path.log;
        let is_standby = log.settings().policies.is_protected && !log.settings().is_protected_primary;
        if is_standby && log.copy_role().is_none() && log.txns().as_used().is_some() {
            self.reopen_for_role(env);
        }
    }

    // ---- in the primary ----

    /// Runs when the topic has settled.
    pub(super) fn send_progress(&mut self, env: &mut TopicEnv<'_>) {
        let DataPath { log, replication, .. } = &mut self.path;
        if log.is_copy_primary() && log.is_ready() {
            replication.copies.0.or_default().standbys.settle(log, &replication.links, env);
        }
    }

    /// Whether a standby must not become eligible yet, because it lacks changes of delayed messages from before this time.
    pub fn awaits_delay_edits(&self, region: &RegionName, until: Mono, core: &BrokerContext) -> bool {
        self.delayed.awaits_standby(region, until, &self.path, core)
    }

    pub(super) fn handle_progress_confirmation(
        &mut self,
        from: &RegionName,
        link: u64,
        confirmation: Confirmation,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(copies) = self.path.replication.copies.0.if_used() else { return };
        let releases_entries = copies.standbys.handle_confirmation(from, link, confirmation);
        if let Some(announced) = copies.standbys.announced_to(from)
            && let Some(link) = self.path.replication.links.out.get_mut(from)
        {
            let standby = link.standby.or_default();
            standby.announced = standby.announced.max(announced);
        }
        if releases_entries {
            self.path.with_sender(from, env, LinkSender::handle_unthrottled);
        }
    }

    // ---- in a standby ----

    /// Appends the successor of the log's last entry. The receiver requests a refused entry again after a pause.
    pub(super) fn store_copy(
        &mut self,
        from: &RegionName,
        receiver: &mut LinkReceiver,
        entry: Entry,
        env: &mut TopicEnv<'_>,
    ) {
        let log = &mut self.path.log;
        if log.is_journal_full(env) {
            return receiver.handle_refused(env.now);
        }
        let bytes = entry.data.body.len() as u64;
        match log.add_copy(receiver, entry, env) {
            Ok(Some(head)) => log.meters_mut().link(from).received.record(env.now.mono, head.messages, bytes),
            Ok(None) => receiver.handle_refused(env.now),
            Err(reason) => self.abort(reason, env),
        }
    }

    pub(super) fn handle_copy_stored(&mut self, position: Position, env: &mut TopicEnv<'_>) {
        let DataPath { log, replication, .. } = &mut self.path;
        let Some((head, bytes)) = log.handle_copy_stored(position, env) else { return };
        self.account.count_copied(position, &head, bytes);
        replication.links.handle_link_stored(log, env);
    }

    /// Called when the topic's record is stored, which an update may have changed, and at each deadline.
    pub(super) fn confirm_progress(&mut self, env: &mut TopicEnv<'_>) {
        if let Some(copies) = self.path.replication.copies.0.if_used() {
            copies.receiving.confirm_stored(&self.path.log, env);
        }
    }

    /// Called when a region's link is accepted.
    pub(super) fn begin_receiving_progress(&mut self, from: &RegionName, link: u64, env: &TopicEnv<'_>) {
        let role = self.path.log.copy_role();
        if role.is_some_and(|role| !role.is_primary && env.core.region_number(from) == Some(role.primary)) {
            self.path.replication.copies.0.or_default().receiving.begin(from, link);
        }
    }

    pub(super) fn handle_progress(&mut self, from: &RegionName, link: u64, chunk: &Chunk, env: &mut TopicEnv<'_>) {
        let DataPath { log, subs, replication, .. } = &mut self.path;
        let receiving = &mut replication.copies.0.or_default().receiving;
        let followed = match receiving.handle_chunk((from, link), chunk, log, subs, env) {
            Ok(followed) => followed,
            Err(reason) => {
                env.out.alarm(format!("the progress of {} in region {from} is requested again: {reason}", log.name()));
                receiving.forget(from);
                let primary = log.copy_role().map(|role| role.primary);
                return primary
                    .into_iter()
                    .for_each(|primary| replication.links.stop_receiving_from(primary, &reason, env));
            }
        };
        for id in followed.subscriptions {
            replication.replicated.refresh_replicated(id, log, subs, env);
            let is_copied = subs.is_replicated(id);
            subs.with_sub(id, log, env, |sub, sub_env| sub.set_paused(is_copied, sub_env));
        }
        if followed.needs_checkpoint {
            self.path.log.apply_checkpoint_rule(env);
            self.checkpointing.checkpoint_now(&mut self.path, env);
        }
    }
}
