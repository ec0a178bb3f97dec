//! Runs the sending links: starts and stops them, and executes their effects on the log.
//!
//! **Out of scope**  The state and the invariants of links (`links`).

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::ReadResult;
use crate::log::requests::Requester;
use crate::replication::Replication;
use crate::replication::links::filter::to_link_entries;
use crate::replication::links::rates::charge_link;
use crate::replication::links::rates::{LinkRead, limit_read};
use crate::replication::links::{
    AWAITED, CATCHING_UP, REPORTS_POSITIONS, RegionState, log_view, send_all, send_in, unsent,
};
use crate::subscriptions::Subscriptions;
use api::io::BrokerEffect;
use base::{Effects, Mono, Now, RegionName};
use context::outbox::TopicEvent;
use link::{BackfillRetention, LinkAlarm, LinkEffect, LinkOptions, LinkResume, LinkSender, ReadFailed};
use managed::{CursorError, Read, ReadId};
use wire::region::RegionFrame;

impl Replication {
    /// Starts and stops links to match the policies.
    pub(crate) fn reconcile_links(&mut self, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        if !log.name().is_persistent() || !log.is_ready() {
            return;
        }
        let mut wanted = log.settings().remote_regions.clone();
        wanted.retain(|region| !self.links.declined.contains(region));
        let stale: Vec<RegionName> = self.links.out.keys().filter(|r| !wanted.contains(*r)).cloned().collect();
        for region in stale {
            self.drop_link(&region, log, subs, env);
        }
        for region in wanted {
            match self.links.out.get(&region) {
                None => self.links.create_link(region, log, env),
                Some(link) if link.sender.is_none() && link.creating.is_none() => {
                    self.start_sender(&region, log, subs, env)
                }
                Some(_) => (),
            }
        }
        self.links.reconcile_backfill(log, env);
    }

    pub(crate) fn drop_link(
        &mut self,
        region: &RegionName,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(link) = self.links.out.remove(region) else { return };
        env.debug(log.name(), format_args!("replication to region {region} ended"));
        if let Some(mut sender) = link.sender {
            let mut fx = Effects::new();
            sender.close("the namespace no longer replicates to this region", &mut fx);
            self.run_link(region, fx, log, subs, env);
        }
        log.delete_cursor(Requester::Log, env.now, link.cursor);
    }

    fn start_sender(
        &mut self,
        region: &RegionName,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let view = log_view(log);
        let Some(link) = self.links.out.get_mut(region).filter(|link| !link.is_suspended) else { return };
        let Some(cursor) = log.ledger().cursor(link.cursor) else { return };
        let resume = LinkResume::from_properties(cursor.mark_delete(), |name| {
            cursor.properties().get(name).and_then(|text| text.parse().ok())
        });
        link.is_catching_up = cursor.properties().contains_key(CATCHING_UP);
        link.reports_positions = cursor.properties().contains_key(REPORTS_POSITIONS);
        // The sender resumes after the region's last local entry, and does not re-read earlier entries of third regions (`links` I3).
        let awaited = cursor.properties().get(AWAITED).map_or("", String::as_str);
        link.awaited = BackfillRetention::from_text(awaited, cursor.mark_delete().next());
        let number = env.core.next_link_number();
        if self.links.group == 0 {
            self.links.group = number;
        }
        env.out.notify(TopicEvent::LinkStarted { slot: log.slot(), number });
        let rng = log.fork_rng(region.as_str());
        let mut sender =
            LinkSender::new(log.slot(), number, log.name().clone(), resume, view, LinkOptions::standard(), rng);
        #[cfg(feature = "seeded-bugs")]
        if let Some(bug) = env.core.options.sim_overrides.and_then(|rehearsal| rehearsal.link) {
            sender.plant_bug(bug);
        }
        let mut fx = Effects::new();
        if env.core.is_region_up(region) {
            sender.handle_connected(env.now, &mut fx);
        } else {
            sender.handle_disconnected(env.now, &mut fx);
        }
        link.sender = Some(sender);
        self.run_link(region, fx, log, subs, env);
    }

    /// The connection to a region came up or went down.
    pub(crate) fn apply_region_state(
        &mut self,
        region: &RegionName,
        up: RegionState,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        if up == RegionState::Down {
            self.links.incoming.retain(|(from, _), _| from != region);

            self.replicated.resync_acks(region, env.now.mono, subs);
        }
        self.with_sender(region, log, subs, env, |sender, now, fx| match up {
            RegionState::Up => sender.handle_connected(now, fx),
            RegionState::Down => sender.handle_disconnected(now, fx),
        });
        self.links.reconcile_backfill(log, env);
    }

    /// Handles a response frame on one of our outgoing links.
    pub(crate) fn handle_sender_frame(
        &mut self,
        region: &RegionName,
        frame: &RegionFrame,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        if !self.links.handle_backfill_frame(frame, log, env) && !self.links.check_watermark(region, frame, log, env) {
            self.with_sender(region, log, subs, env, |sender, now, fx| sender.handle_frame(now, frame, fx));
        }
    }

    pub(crate) fn with_sender(
        &mut self,
        region: &RegionName,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut LinkSender, Now, &mut Effects<LinkEffect>),
    ) {
        let mut fx = Effects::new();
        if let Some(sender) = self.links.out.get_mut(region).and_then(|link| link.sender.as_mut()) {
            act(sender, env.now, &mut fx);
        }
        self.run_link(region, fx, log, subs, env);
    }

    fn run_link(
        &mut self,
        region: &RegionName,
        mut fx: Effects<LinkEffect>,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        while !fx.is_empty() {
            for effect in fx.take() {
                match effect {
                    LinkEffect::Send(frame) => {
                        charge_link(region, &frame, log, env);
                        send_in(self.links.group, env.out, region, frame);
                    }
                    LinkEffect::ReadFrom { id, from, entries_max, bytes_max } => {
                        self.link_read(region, LinkRead { id, from, entries_max, bytes_max }, &mut fx, log, subs, env);
                    }
                    LinkEffect::Acked(resume) | LinkEffect::Rewound(resume) => {
                        self.links.move_link_cursor(region, resume, log, env)
                    }
                    LinkEffect::Alarm(LinkAlarm::Refused { reason }) => {
                        return self.handle_declined(region, reason, log, subs, env);
                    }
                    LinkEffect::Alarm(alarm) => {
                        if let (LinkAlarm::RemoteReplaced { .. }, Some(link)) = (&alarm, self.links.out.get(region)) {
                            unsent::record(link.cursor, env.now, log);
                        }
                        let text = format!("link of {} to region {region}: {alarm}", log.name());
                        env.out.effect(BrokerEffect::Alarm { text });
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
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let allowed = match self.replicated.awaits_acks_until(region, log, subs, &self.links, env) {
            Some(until) => Err(until),
            None => limit_read(region, wanted, log, env),
        };
        let Some(link) = self.links.out.get_mut(region) else { return };
        let read = match allowed {
            Ok(read) => log.read(Requester::Link, env.now, read.from, read.entries_max, read.bytes_max),
            Err(until) => {
                if let Some(sender) = &mut link.sender {
                    sender.handle_throttled(env.now, wanted.id, until, fx);
                }
                return;
            }
        };
        let result = match read {
            Read::Ready(entries) => Ok(to_link_entries(entries, region, &mut link.awaited, log)),
            Read::AtTail => Ok(Vec::new()),
            Read::Busy => Err(ReadFailed),
            Read::Pending(read) => {
                link.reading = Some((read, wanted.id));
                return;
            }
        };
        log.record_link_read(link.cursor, result.as_deref().unwrap_or_default());
        if let Some(sender) = &mut link.sender {
            sender.handle_read(env.now, wanted.id, result, fx);
        }
    }

    /// Handles a completed read, unless its link has ended meanwhile.
    pub(crate) fn handle_link_read(
        &mut self,
        read: ReadId,
        result: ReadResult,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let found = self.links.out.iter_mut().find_map(|(region, link)| {
            let (_, id) = link.reading.take_if(|(own, _)| *own == read)?;
            Some((region.clone(), link, id))
        });
        let Some((region, link, id)) = found else { return };
        let result =
            result.map(|entries| to_link_entries(entries, &region, &mut link.awaited, log)).map_err(|_| ReadFailed);
        log.record_link_read(link.cursor, result.as_deref().unwrap_or_default());
        self.with_sender(&region, log, subs, env, |sender, now, fx| sender.handle_read(now, id, result, fx));
    }

    /// Handles a completed operation on a link's cursor.
    pub(crate) fn handle_link_cursor_done(
        &mut self,
        ctx: u64,
        result: &Result<(), CursorError>,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        self.finish_watermark_check(ctx, result, log, subs, env);
        let found = self.links.out.iter().find(|(_, link)| link.creating == Some(ctx));
        let Some(region) = found.map(|(region, _)| region.clone()) else { return };
        match result {
            Ok(()) => {
                if let Some(link) = self.links.out.get_mut(&region) {
                    link.creating = None;
                }
                self.start_sender(&region, log, subs, env);
            }
            Err(error) => {
                let text = format!("link of {} to region {region} cannot start: {error}", log.name());
                env.out.effect(BrokerEffect::Alarm { text });
                self.links.out.remove(&region);
            }
        }
    }

    /// Called when the log grew or was trimmed.
    pub(crate) fn wake_links(&mut self, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        self.links.wake_backfill(log, env);
        if self.links.out.is_empty() {
            return;
        }
        let view = log_view(log);
        let regions: Vec<RegionName> = self.links.out.keys().cloned().collect();
        for region in regions {
            self.with_sender(&region, log, subs, env, |sender, now, fx| sender.handle_log(now, view, fx));
        }
    }

    pub(crate) fn on_links_deadline(&mut self, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        self.on_declined_deadline(log, subs, env);
        let now = env.now.mono;
        let due = |at: Option<Mono>| at.is_some_and(|at| at <= now);
        let senders = self.links.out.iter().filter(|(_, l)| due(l.sender.as_ref().and_then(LinkSender::next_deadline)));
        let regions: Vec<RegionName> = senders.map(|(region, _)| region.clone()).collect();
        for region in regions {
            self.with_sender(&region, log, subs, env, |sender, now, fx| sender.on_deadline(now, fx));
        }
        self.links.on_backfill_deadline(log, env);
        for ((region, _), receiver) in &mut self.links.incoming {
            if due(receiver.next_deadline()) {
                let mut fx = Effects::new();
                receiver.on_deadline(env.now, &log.state().origins, &mut fx);
                send_all(env.out, region, fx);
            }
        }
    }
}
