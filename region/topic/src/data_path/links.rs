//! Runs the sending links: starts and stops them, and executes their effects on the log.
//!
//! **Out of scope**  The state and the invariants of links (`replication::links`).

use super::DataPath;
use crate::TopicEnv;
use crate::log::requests::{Completion, Requester};
use crate::replication::links::rates::{LinkRead, charge_link, limit_read};
use crate::replication::links::state_order::StateOrder;
use crate::replication::links::{
    AWAITED, CATCHING_UP, REPLICA, REPORTS_POSITIONS, RegionState, WITHHELD, awaited, position_property, send_all,
    send_in, values, with_generation,
};
use base::{Effects, Entry, Mono, Now, Position, RegionName, RequestId};
use context::outbox::TopicEvent;
use link::{BackfillRetention, LinkAlarm, LinkEffect, LinkOptions, LinkResume, LinkSender, ReadFailed};
use managed::CursorError;
use std::time::Duration;
use wire::region::RegionFrame;

/// How often a link checks whether its next entry, a cached one, has become durable.
const FSYNC_RETRY_INTERVAL: Duration = Duration::from_millis(2);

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
            match self.replication.links.out.get(&region) {
                None => self.replication.links.create_link(region, &mut self.log, env),
                Some(link) if link.sender.is_none() && link.creating.is_none() => self.start_sender(&region, env),
                Some(_) => (),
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
        let Some(link) = replication.links.out.get_mut(region).filter(|link| !link.is_suspended) else { return };
        let Some(cursor) = log.ledger().cursor(link.cursor) else { return };
        link.copying = values::Copying::of(cursor);
        link.withheld = position_property(cursor, WITHHELD);
        let view = link.log_view(log);
        let start = link.copying.map_or_else(|| cursor.mark_delete(), |_| Position::EARLIEST);
        let resume =
            LinkResume::from_properties(start, |name| cursor.properties().get(name).and_then(|text| text.parse().ok()));
        link.replica = cursor.properties().get(REPLICA).and_then(|text| text.parse().ok());
        link.is_catching_up = cursor.properties().contains_key(CATCHING_UP);
        link.reports_positions = cursor.properties().contains_key(REPORTS_POSITIONS);
        // The sender resumes after the region's last local entry, and does not re-read earlier entries of third regions (`links` I3).
        let awaited = cursor.properties().get(AWAITED).map_or("", String::as_str);
        link.awaited.entries = BackfillRetention::from_text(awaited, start.next());
        let number = env.core.next_link_number();
        if replication.links.group == 0 {
            replication.links.group = number;
        }
        env.out.notify(TopicEvent::LinkStarted { slot: log.slot(), number });
        let rng = log.fork_rng(region.as_str());
        let mut sender =
            LinkSender::new(log.slot(), number, log.name().clone(), resume, view, LinkOptions::standard(), rng);
        let mut fx = Effects::new();
        if env.core.is_region_up(region) {
            sender.handle_connected(env.now, &mut fx);
        } else {
            sender.handle_disconnected(env.now, &mut fx);
        }
        link.sender = Some(sender);
        self.run_link(region, fx, env);
    }

    /// The connection to a region came up or went down.
    pub(crate) fn apply_region_state(&mut self, region: &RegionName, up: RegionState, env: &mut TopicEnv<'_>) {
        if up == RegionState::Down {
            self.replication.links.incoming.retain(|(from, _), _| from != region);

            self.replication.replicated.resync_acks(region, env.now.mono, &mut self.subs);
        }
        self.with_sender(region, env, |sender, now, fx| match up {
            RegionState::Up => sender.handle_connected(now, fx),
            RegionState::Down => sender.handle_disconnected(now, fx),
        });
        self.replication
            .links
            .out
            .get_mut(region)
            .into_iter()
            .for_each(|link| link.track_awaited(region, &self.log, env));
        self.replication.links.reconcile_backfill(&mut self.log, env);
    }

    /// Handles a response frame on one of our outgoing links.
    pub fn handle_sender_frame(&mut self, region: &RegionName, frame: &RegionFrame, env: &mut TopicEnv<'_>) {
        if self.replication.links.record_replica(region, frame, &mut self.log, env) {
            return self.restart_link(region, env);
        }
        if !self.replication.links.handle_backfill_frame(frame, &mut self.log, env)
            && !self.replication.links.check_watermark(region, frame, &mut self.log, env)
        {
            self.with_sender(region, env, |sender, now, fx| sender.handle_frame(now, frame, fx));
        }
        if let (RegionFrame::Opened { .. }, Some(link)) = (frame, self.replication.links.out.get_mut(region)) {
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
        while !fx.is_empty() {
            for effect in fx.take() {
                match effect {
                    LinkEffect::Send(frame) => {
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
        let Some(link) = replication.links.out.get_mut(region) else { return };
        let allowed = match for_acks.or_else(|| StateOrder::check(&mut link.order, region, wanted.from, log, env)) {
            Some(until) => Err(until),
            None if wanted.from >= log.first_unsynced() => {
                log.request_sync();
                Err(env.now.mono + FSYNC_RETRY_INTERVAL)
            }
            None => limit_read(region, wanted, log, env),
        };
        match allowed.map(|read| values::read(Requester::Link, read, link.copying.is_some(), env.now, log)) {
            Ok(Ok(result)) => self.finish_link_read(region, wanted.id, result, fx, env),
            Ok(Err(ticket)) => link.reading = Some((ticket, wanted.id)),
            Err(until) => {
                link.sender.iter_mut().for_each(|sender| sender.handle_throttled(env.now, wanted.id, until, fx))
            }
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
        let result = result.map(|entries| link.filter_entries(entries, region, log, env)).transpose();
        let Some(sender) = &mut link.sender else { return };
        let Some(result) = result else {
            return sender.handle_throttled(env.now, id, env.now.mono + awaited::RETRY_INTERVAL, fx);
        };
        // The cursor acknowledges no value of the compacted log.
        let in_ledgers = result.as_deref().ok().filter(|entries| {
            entries.last().is_some_and(|last| last.position > log.chain().dropped_up_to()) || link.copying.is_none()
        });
        log.record_link_read(link.cursor, in_ledgers.unwrap_or_default());
        sender.handle_read(env.now, id, result, fx);
    }

    /// Handles a completed read, unless its link has ended meanwhile.
    pub(crate) fn handle_link_read(&mut self, done: Completion, env: &mut TopicEnv<'_>) {
        let found = self.replication.links.out.iter_mut().find_map(|(region, link)| {
            let (_, id) = link.reading.take_if(|(own, _)| *own == done.ticket())?;
            Some((region.clone(), id))
        });
        let Some((region, id)) = found else { return };
        let mut fx = Effects::new();
        self.finish_link_read(&region, id, values::completed(done, &self.log), &mut fx, env);
        self.run_link(&region, fx, env);
    }

    /// Lets the links read again that have waited for the entries of a third region.
    pub(crate) fn resume_waiting_links(&mut self, env: &mut TopicEnv<'_>) {
        let resumed = self
            .replication
            .links
            .out
            .iter_mut()
            .filter_map(|(to, link)| link.awaited.take_unblocked().then(|| to.clone()));
        for region in resumed.collect::<Vec<_>>() {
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
        let senders = self
            .replication
            .links
            .out
            .iter()
            .filter(|(_, l)| due(l.sender.as_ref().and_then(LinkSender::next_deadline)));
        let regions: Vec<RegionName> = senders.map(|(region, _)| region.clone()).collect();
        for region in regions {
            self.with_sender(&region, env, |sender, now, fx| sender.on_deadline(now, fx));
        }
        if self
            .replication
            .links
            .out
            .values_mut()
            .filter_map(|link| link.awaited.on_deadline(now).then_some(()))
            .count()
            > 0
        {
            self.replication.links.reconcile_backfill(&mut self.log, env);
        }
        self.replication.links.on_backfill_deadline(&mut self.log, env);
        for ((region, _), receiver) in &mut self.replication.links.incoming {
            if due(receiver.next_deadline()) {
                let mut fx = Effects::new();
                receiver.on_deadline(env.now, &self.log.state().origins, &mut fx);
                send_all(env.out, region, fx);
            }
        }
    }

    /// Handles a region's permanent rejection of the topic.
    pub(crate) fn handle_declined(&mut self, region: &RegionName, reason: String, env: &mut TopicEnv<'_>) {
        let text = format!("topic {} is no longer replicated to region {region}: {reason}", self.log.name());
        if self.replication.links.declined.or_default().insert(region, reason, env.now.mono) {
            env.out.alarm(text);
        }
        self.drop_link(region, env);
        self.replication.links.reconcile_backfill(&mut self.log, env);
    }

    /// Resumes replication to a region that has the topic again.
    pub(crate) fn clear_declined(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        if self.replication.links.declined.if_used().is_some_and(|declined| declined.remove(region)) {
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
        let found = self.replication.links.take_checked_frame(ctx);
        if let (Some((region, opened @ RegionFrame::Opened { watermark: Some(watermark), .. })), Ok(())) =
            (found, result)
        {
            self.with_sender(&region, env, |sender, now, fx| {
                sender.handle_unknown_watermark(watermark);
                sender.handle_frame(now, &opened, fx);
            });
        }
    }

    /// Saves the senders' progress before the log closes, so that a copy of the disk does not send confirmed entries again.
    pub(crate) fn save_link_cursors(&mut self, env: &mut TopicEnv<'_>) {
        for region in self.replication.links.out.keys().cloned().collect::<Vec<_>>() {
            self.with_sender(&region, env, |sender, _, fx| sender.report_cursor(fx));
        }
    }

    pub fn suspend_links(&mut self, env: &mut TopicEnv<'_>) {
        for region in self.replication.links.out.keys().cloned().collect::<Vec<_>>() {
            self.with_sender(&region, env, |sender, _, fx| sender.close(link::reason::INACTIVE, fx));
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
            self.replication.links.out.values_mut().for_each(|link| link.is_suspended = false);
            self.reconcile_links(env);
        }
        was_suspended
    }
}
