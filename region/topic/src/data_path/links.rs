//! Runs the sending links: starts and stops them, and executes their effects on the log.
//!
//! **Out of scope**  The state and the invariants of links (`replication::links`).

use super::DataPath;
use crate::TopicEnv;
use crate::log::requests::{Completion, Requester};
use crate::replication::links::rates::{LinkRead, charge_link, limit_read};
use crate::replication::links::state_order::StateOrder;
use crate::replication::links::{RegionState, awaited, send_all, send_in, values, with_generation};
use base::error_text::LINK_SUSPENDED;
use base::{Effects, Entry, Mono, Now, RegionName, RequestId};
use context::outbox::TopicEvent;
use link::{LinkAlarm, LinkEffect, LinkOptions, LinkSender, ReadFailed};
use managed::CursorError;
use std::time::Duration;
use wire::region::RegionFrame;

/// How often a link checks whether its next entry, a cached one, has become durable.
const FSYNC_RETRY_INTERVAL: Duration = Duration::from_millis(2);
/// How often a link checks whether a standby has stored a new subscription. Its confirmation ends the wait earlier.
const ANNOUNCEMENT_RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl DataPath {
    /// Starts and stops links to match the policies.
    pub(crate) fn reconcile_links(&mut self, env: &mut TopicEnv<'_>) {
        let Self { log, replication, .. } = self;
        if !log.name().is_persistent() || !log.is_ready() {
            return;
        }
        let mut wanted = log.settings().remote_regions.clone();
        wanted.retain(|region| !replication.links.declined.contains(region));

        let stale: Vec<RegionName> = replication.links.out.keys().filter(|r| !wanted.contains(*r)).cloned().collect();
        for region in stale {
            self.drop_link(&region, env);
        }
        for region in wanted {
            let links = &mut self.replication.links;
            if !links.out.contains_key(&region) {
                links.create_link(region.clone(), &mut self.log, env);
            }
            // `links` I1: while the cursor is being created, its completion starts the sender.
            if links.out.get(&region).is_some_and(|link| link.sender.is_none() && link.creating.is_none()) {
                self.start_sender(&region, env);
            }
        }
        self.replication.links.reconcile_backfill(&mut self.log, env);
    }

    pub(crate) fn drop_link(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        let Some(link) = self.replication.links.out.remove(region) else { return };
        env.debug(self.log.name(), format_args!("replication to region {region} ended"));
        if let Some(mut sender) = link.sender {
            let mut fx = Effects::new();
            sender.close("the namespace no longer replicates to this region", &mut fx);
            self.run_link(region, fx, env);
        }
        self.log.delete_cursor(Requester::Log, env.now, link.cursor);
    }

    fn start_sender(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        let Self { log, replication, .. } = self;
        let Some(link) = replication.links.out.get_mut(region) else { return };
        if link.is_suspended || link.standby.trimming.is_some() {
            return;
        }
        debug_assert!(link.creating.is_none(), "`links` I1: the cursor is durable before its sender starts");
        // Before the view, which depends on whether the link copies the compacted log.
        let resume = match log.ledger().cursor(link.cursor) {
            Some(cursor) => link.restore(cursor),
            None if log.is_copy_standby() => link::LinkResume::starting_after(base::Position::EARLIEST, 0),
            None => return,
        };
        let view = link.log_view(log);

        let number = env.core.next_link_number();
        if replication.links.group == 0 {
            replication.links.group = number;
        }
        env.out.notify(TopicEvent::LinkStarted { slot: log.slot(), number });

        let rng = log.fork_rng(region.as_str());
        let mut sender =
            LinkSender::new(log.slot(), number, log.name().clone(), resume, view, LinkOptions::standard(), rng);
        if log.copy_role().is_some() {
            sender = sender.for_copy();
        }
        let mut fx = Effects::new();
        if env.core.is_region_up(region) {
            sender.handle_connected(env.now, &mut fx);
        } else {
            sender.handle_disconnected(env.now, &mut fx);
        }
        // Before its effects run, because a read may complete at once.
        link.sender = Some(sender);
        self.run_link(region, fx, env);
    }

    /// The connection to a region came up or went down.
    pub(crate) fn apply_region_state(&mut self, region: &RegionName, state: RegionState, env: &mut TopicEnv<'_>) {
        match state {
            RegionState::Up => self.with_sender(region, env, LinkSender::handle_connected),
            RegionState::Down => {
                // The region opens its links again, and frames in flight in either direction are lost.
                self.replication.links.incoming.retain(|(from, _), _| from != region);
                self.replication.copies.0.if_used().into_iter().for_each(|copies| copies.receiving.forget(region));
                self.replication.replicated.resync_acks(region, env.now.mono, &mut self.subs);
                self.with_sender(region, env, LinkSender::handle_disconnected);
            }
        }

        // After the sender, because only a streaming link waits for the entries of third regions.
        if let Some(link) = self.replication.links.out.get_mut(region) {
            link.track_awaited(region, &self.log, env);
        }
        self.replication.links.reconcile_backfill(&mut self.log, env);
    }

    /// Handles a response frame on one of our outgoing links.
    pub fn handle_sender_frame(&mut self, region: &RegionName, frame: &RegionFrame, env: &mut TopicEnv<'_>) {
        // First, because the sender would otherwise resume from a cursor that belongs to another replica.
        let is_new_replica = self.replication.links.record_replica(region, frame, &mut self.log, env);
        if is_new_replica {
            return self.restart_link(region, env);
        }

        if self.replication.links.finds_other_history(region, frame, &self.log) {
            return self.with_sender(region, env, LinkSender::handle_connected);
        }

        let is_of_backfill = self.replication.links.handle_backfill_frame(frame, &mut self.log, env);
        if !is_of_backfill {
            let is_held_back = self.replication.links.check_watermark(region, frame, &mut self.log, env);
            if !is_held_back {
                self.with_sender(region, env, |sender, now, fx| sender.handle_frame(now, frame, fx));
            }
        }

        // A link that has begun to stream starts its wait for the entries of third regions.
        if matches!(frame, RegionFrame::Opened { .. })
            && let Some(link) = self.replication.links.out.get_mut(region)
        {
            link.track_awaited(region, &self.log, env);
            self.replication.links.reconcile_backfill(&mut self.log, env);
        }
        self.resume_waiting_links(env);
    }

    fn restart_link(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        self.with_sender(region, env, |sender, _, fx| sender.close("the link begins again for a new replica", fx));
        self.replication.links.begin_again(region, &mut self.log, env);
    }

    pub(crate) fn with_sender(
        &mut self,
        region: &RegionName,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut LinkSender, Now, &mut Effects<LinkEffect>),
    ) {
        let mut fx = Effects::new();
        if let Some(sender) = self.replication.links.out.get_mut(region).and_then(|link| link.sender.as_mut()) {
            act(sender, env.now, &mut fx);
        }
        self.run_link(region, fx, env);
    }

    fn run_link(&mut self, region: &RegionName, mut fx: Effects<LinkEffect>, env: &mut TopicEnv<'_>) {
        // A read that the cache serves completes at once, and adds effects.
        while !fx.is_empty() {
            for effect in fx.take() {
                match effect {
                    LinkEffect::Send(mut frame) => {
                        if let RegionFrame::Open { copy, .. } = &mut frame {
                            *copy = self.replication.links.copy_offer(region, &self.log);
                        }
                        charge_link(region, &frame, &mut self.log, env);
                        send_in(self.replication.links.group, env.out, region, with_generation(frame, env.core));
                    }
                    LinkEffect::ReadFrom { id, from, entries_max, bytes_max } => {
                        self.link_read(region, LinkRead { id, from, entries_max, bytes_max }, &mut fx, env);
                    }
                    LinkEffect::Acked(resume) | LinkEffect::Rewound(resume) => {
                        self.replication.links.move_link_cursor(region, resume, &mut self.log, env)
                    }
                    LinkEffect::Alarm(LinkAlarm::Refused { reason }) => {
                        return self.handle_declined(region, reason, env);
                    }
                    LinkEffect::Alarm(alarm) => {
                        env.out.alarm(format!("link of {} to region {region}: {alarm}", self.log.name()));
                        self.replication.links.handle_copy_alarm(region, &alarm, &self.log, env);
                        // A new replica that lacks entries which are deleted here gets their values from the compacted log.
                        if let LinkAlarm::RemoteReplaced { watermark, .. } = alarm
                            && watermark < Some(self.log.chain().dropped_up_to())
                            && values::new_properties(&self.log).next().is_some()
                        {
                            return self.restart_link(region, env);
                        }
                    }
                }
            }
        }
    }

    fn link_read(
        &mut self,
        region: &RegionName,
        wanted: LinkRead,
        fx: &mut Effects<LinkEffect>,
        env: &mut TopicEnv<'_>,
    ) {
        let Self { log, subs, replication, .. } = self;
        let for_acks = replication.replicated.awaits_acks_until(region, log, subs, &replication.links, env);
        let for_subscriptions = log.is_copy_primary()
            && replication.copies.0.or_default().standbys.holds_entries(region, log, &replication.links, env);
        let Some(link) = replication.links.out.get_mut(region) else { return };

        // Each check may start what it waits for, so a later one runs only when the earlier ones have passed.
        let allowed = if let Some(until) = for_acks {
            Err(until)
        } else if for_subscriptions {
            Err(env.now.mono + ANNOUNCEMENT_RETRY_INTERVAL)
        } else if let Some(until) = StateOrder::check(&mut link.order, region, wanted.from, log, env) {
            Err(until)
        } else if wanted.from >= log.first_unsynced() {
            // Another region must not get an entry that a crash here could lose.
            log.request_sync();
            Err(env.now.mono + FSYNC_RETRY_INTERVAL)
        } else {
            limit_read(region, wanted, log, env)
        };
        let read = match allowed {
            Ok(read) => read,
            Err(until) => {
                if let Some(sender) = &mut link.sender {
                    sender.handle_throttled(env.now, wanted.id, until, fx);
                }
                return;
            }
        };

        match values::read(Requester::Link, read, link.copying.is_some(), env.now, log) {
            Ok(result) => self.finish_link_read(region, wanted.id, result, fx, env),
            Err(ticket) => link.reading = Some((ticket, wanted.id)),
        }
    }

    fn finish_link_read(
        &mut self,
        region: &RegionName,
        id: RequestId,
        result: Result<Vec<Entry>, ReadFailed>,
        fx: &mut Effects<LinkEffect>,
        env: &TopicEnv<'_>,
    ) {
        let Self { log, replication, .. } = self;
        let Some(link) = replication.links.out.get_mut(region) else { return };
        let filtered = match result {
            Ok(entries) => link.filter_entries(entries, region, log, env).map(Ok),
            Err(failed) => Some(Err(failed)),
        };
        let Some(sender) = &mut link.sender else { return };
        let Some(result) = filtered else {
            // The first entry waits for those of a third region.
            return sender.handle_throttled(env.now, id, env.now.mono + awaited::RETRY_INTERVAL, fx);
        };

        // The cursor acknowledges no value of the compacted log.
        let entries = result.as_deref().unwrap_or_default();
        let reaches_ledgers = entries.last().is_some_and(|last| last.position > log.chain().dropped_up_to());
        let in_ledgers = if link.copying.is_none() || reaches_ledgers { entries } else { &[] };
        log.record_link_read(link.cursor, in_ledgers);
        sender.handle_read(env.now, id, result, fx);
    }

    /// Handles a completed read, unless its link has ended meanwhile.
    pub(crate) fn handle_link_read(&mut self, done: Completion, env: &mut TopicEnv<'_>) {
        let mut links = self.replication.links.out.iter_mut();
        let found = links.find(|(_, link)| link.reading.as_ref().is_some_and(|(ticket, _)| *ticket == done.ticket()));
        let Some((region, link)) = found else { return };
        let Some((_, id)) = link.reading.take() else { return };
        let region = region.clone();

        let result = values::completed(done, &self.log);
        let mut fx = Effects::new();
        self.finish_link_read(&region, id, result, &mut fx, env);
        self.run_link(&region, fx, env);
    }

    /// Lets the links read again that have waited for the entries of a third region.
    pub(crate) fn resume_waiting_links(&mut self, env: &mut TopicEnv<'_>) {
        let mut unblocked = Vec::new();
        for (region, link) in &mut self.replication.links.out {
            if link.awaited.take_unblocked() {
                unblocked.push(region.clone());
            }
        }
        for region in unblocked {
            self.with_sender(&region, env, LinkSender::handle_unthrottled);
        }
    }

    /// Handles a completed operation on a link's cursor.
    pub(crate) fn handle_link_cursor_done(
        &mut self,
        ctx: u64,
        result: &Result<(), CursorError>,
        env: &mut TopicEnv<'_>,
    ) {
        self.finish_watermark_check(ctx, result, env);
        let found = self.replication.links.out.iter().find(|(_, link)| link.creating == Some(ctx));
        let Some(region) = found.map(|(region, _)| region.clone()) else { return };
        match result {
            Ok(()) => {
                if let Some(link) = self.replication.links.out.get_mut(&region) {
                    link.creating = None;
                }
                self.start_sender(&region, env);
            }
            Err(error) => {
                let text = format!("link of {} to region {region} cannot start: {error}", self.log.name());
                env.out.alarm(text);
                self.replication.links.out.remove(&region);
            }
        }
    }

    /// Called when the log grew or was trimmed.
    pub(crate) fn wake_links(&mut self, env: &mut TopicEnv<'_>) {
        self.replication.links.wake_backfill(&mut self.log, env);
        if self.replication.links.out.is_empty() {
            return;
        }
        let views = self.replication.links.out.iter().map(|(region, link)| (region.clone(), link.log_view(&self.log)));
        for (region, view) in views.collect::<Vec<_>>() {
            self.with_sender(&region, env, |sender, now, fx| sender.handle_log(now, view, fx));
        }
    }

    pub(crate) fn on_links_deadline(&mut self, env: &mut TopicEnv<'_>) {
        self.on_declined_deadline(env);
        let now = env.now.mono;
        let due = |at: Option<Mono>| at.is_some_and(|at| at <= now);

        let mut due_senders = Vec::new();
        for (region, link) in &self.replication.links.out {
            if due(link.sender.as_ref().and_then(LinkSender::next_deadline)) {
                due_senders.push(region.clone());
            }
        }
        for region in due_senders {
            self.with_sender(&region, env, LinkSender::on_deadline);
        }

        // A link whose wait for a third region has stalled gets those entries by a backfill from here.
        let mut has_stalled = false;
        for link in self.replication.links.out.values_mut() {
            has_stalled |= link.awaited.on_deadline(now);
        }
        if has_stalled {
            self.replication.links.reconcile_backfill(&mut self.log, env);
        }
        self.replication.links.on_backfill_deadline(&mut self.log, env);

        for ((region, _), receiver) in &mut self.replication.links.incoming {
            if due(receiver.next_deadline()) {
                let mut fx = Effects::new();
                receiver.on_deadline(env.now, self.log.link_watermarks(), &mut fx);
                send_all(env.out, region, fx);
            }
        }
    }

    /// Handles a region's permanent rejection of the topic.
    pub(crate) fn handle_declined(&mut self, region: &RegionName, reason: String, env: &mut TopicEnv<'_>) {
        let text = format!("topic {} is no longer replicated to region {region}: {reason}", self.log.name());
        // The link is retried periodically, and only the first refusal raises the alarm.
        let is_first = self.replication.links.declined.or_default().insert(region, reason, env.now.mono);
        if is_first {
            env.out.alarm(text);
        }
        self.drop_link(region, env);
        self.replication.links.reconcile_backfill(&mut self.log, env);
    }

    /// Resumes replication to a region that has the topic again.
    pub(crate) fn clear_declined(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        let Some(declined) = self.replication.links.declined.if_used() else { return };
        let had_declined = declined.remove(region);
        if had_declined {
            self.reconcile_links(env);
        }
    }

    pub(crate) fn on_declined_deadline(&mut self, env: &mut TopicEnv<'_>) {
        if self.replication.links.declined.next_deadline().is_some_and(|at| at <= env.now.mono) {
            self.replication.links.declined.or_default().retry_due(env.now.mono);
            self.reconcile_links(env);
        }
    }

    /// A cursor write is done. After a failure the sender times out and opens the link again.
    pub(crate) fn finish_watermark_check(
        &mut self,
        ctx: u64,
        result: &Result<(), CursorError>,
        env: &mut TopicEnv<'_>,
    ) {
        let Some((region, opened)) = self.replication.links.take_checked_frame(ctx) else { return };
        let RegionFrame::Opened { watermark: Some(watermark), .. } = opened else { return };
        if result.is_err() {
            return;
        }
        self.with_sender(&region, env, |sender, now, fx| {
            sender.handle_unknown_watermark(watermark);
            sender.handle_frame(now, &opened, fx);
        });
    }

    /// Saves the senders' progress before the log closes, so that a copy of the disk does not send confirmed entries again.
    pub(crate) fn save_link_cursors(&mut self, env: &mut TopicEnv<'_>) {
        for region in self.replication.links.out.keys().cloned().collect::<Vec<_>>() {
            self.with_sender(&region, env, |sender, _, fx| sender.report_cursor(fx));
        }
    }

    pub fn suspend_links(&mut self, env: &mut TopicEnv<'_>) {
        for region in self.replication.links.out.keys().cloned().collect::<Vec<_>>() {
            self.with_sender(&region, env, |sender, _, fx| sender.close(LINK_SUSPENDED, fx));
            if let Some(link) = self.replication.links.out.get_mut(&region) {
                link.sender = None;
                link.reading = None;
                link.is_suspended = true;
            }
        }
    }

    /// Resumes the links; false if none was suspended.
    pub fn resume_links(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let was_suspended = self.replication.links.out.values().any(|link| link.is_suspended);
        if was_suspended {
            for link in self.replication.links.out.values_mut() {
                link.is_suspended = false;
            }
            self.reconcile_links(env);
        }
        was_suspended
    }
}
