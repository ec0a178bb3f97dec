//! Replication links of a topic: one sender per target region, one receiver per sending region.
//!
//! Connects the link state machines to this topic's log: reads for senders, durable link cursors, appends for receivers. Entries
//! published in this region are forwarded, unless the message restricts replication to other regions.
//!
//! **Invariants**
//! - I1  a link's cursor is durable before its sender starts, so retention cannot delete entries that the remote lacks.
//! - I2  these links never forward an entry from another region, so loops cannot form. Entries of an unreachable region use
//!   separate links (`backfill`).
//! - I3  a region's cursor does not pass an entry that it should get from a third region until it is known to have it.

mod filter;
mod restored;
mod suspend;

pub use subscription::outflow::forward_to;

use crate::backfill::BackfillLinks;
use crate::call::TopicCall;
use crate::declined::DeclinedRegions;
use crate::publish::geo_durability::{CATCHING_UP, catching_up_property};
use crate::replicas::Replicas;
use crate::{Topic, TopicEnv};
use api::io::BrokerEffect;
use base::lazy_box::LazyBox;
use base::{Effects, Mono, Now, Position, RegionId, RegionName, RequestId, earliest};
use context::BrokerContext;
use context::outbox::{Outbox, TopicEvent};
use filter::to_link_entries;
use link::{
    BackfillRetention, LinkAlarm, LinkEffect, LinkOptions, LinkReceiver, LinkResume, LinkSender, LogView, ReadFailed,
    ReceiverEffect,
};
use managed::{CursorError, CursorId, Entry, Read, ReadError, ReadId};
use std::collections::BTreeMap;
use subscription::env::SubId;
use subscription::outflow::LogAccess;
use wire::region::RegionFrame;
// I2

/// Durable cursors of links are named by this prefix and the remote region.
pub const CURSOR_PREFIX: &str = "pulsar.repl.";

/// Link cursor property: set if the region reports which entries of other regions it has.
const REPORTS_POSITIONS: &str = "link.tells_places";
/// Link cursor property: the entries that the region should get from third regions.
const AWAITED: &str = "link.awaited";

/// A link to one remote region.
pub struct OutLink {
    cursor: CursorId,
    /// The context of the cursor's creation while it is not durable yet (I1).
    creating: Option<u64>,
    pub sender: Option<LinkSender>,
    reading: Option<(ReadId, RequestId)>,
    check: Option<Box<restored::OwnershipCheck>>,
    /// The entries that the region should get from third regions.
    awaited: BackfillRetention,
    /// The region reports which entries of other regions it has, though perhaps not since the topic was loaded.
    reports_positions: bool,
    /// The region was added to a topic that had messages, and has not caught up since.
    pub is_catching_up: bool,
    /// The link has no sender because the topic is inactive.
    pub is_suspended: bool,
}

impl OutLink {
    fn new(cursor: CursorId, creating: Option<u64>) -> Self {
        let (awaited, reports_positions, is_catching_up, is_suspended) =
            (BackfillRetention::default(), false, false, false);
        Self {
            cursor,
            creating,
            sender: None,
            reading: None,
            check: None,
            awaited,
            reports_positions,
            is_catching_up,
            is_suspended,
        }
    }
}

/// All links of a topic.
#[derive(Default)]
pub struct Links {
    pub out: BTreeMap<RegionName, OutLink>,
    /// Keyed by sending region and origin region.
    pub incoming: BTreeMap<(RegionName, RegionId), LinkReceiver>,
    pub backfill: BackfillLinks,
    /// One ordering group for all target regions, because their routes may share the first connection.
    group: u64,
    pub declined: LazyBox<DeclinedRegions>,
    pub replicas: LazyBox<Replicas>,
}

impl Links {
    /// Registers a link cursor found in the log.
    pub(crate) fn recovered(&mut self, region: &str, cursor: CursorId) {
        if let Ok(region) = RegionName::parse(region) {
            self.out.insert(region, OutLink::new(cursor, None));
        }
    }

    /// Whether a region sends on this link.
    pub(crate) fn is_receiving(&self, from: &RegionName, link: u64) -> bool {
        self.incoming_key(from, link).is_some()
    }

    /// The key of the receiver of this link.
    pub(crate) fn incoming_key(&self, from: &RegionName, link: u64) -> Option<(RegionName, RegionId)> {
        let found = self.incoming.iter().find(|((sender, _), receiver)| sender == from && receiver.link() == link);
        found.map(|(key, _)| key.clone())
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let out = self.out.values().filter_map(|link| link.sender.as_ref()?.next_deadline());
        out.chain(self.incoming.values().filter_map(LinkReceiver::next_deadline))
            .chain(self.backfill.next_deadline())
            .fold(self.declined.next_deadline(), |a, b| earliest(a, Some(b)))
    }

    /// Closes every link; remote senders reopen theirs automatically.
    pub(crate) fn stop(&mut self, reason: &str, out: &mut Outbox) {
        for (region, link) in std::mem::take(&mut self.out) {
            let mut fx = Effects::new();
            if let Some(mut sender) = link.sender {
                sender.close(reason, &mut fx);
            }
            for effect in fx.take() {
                if let LinkEffect::Send(frame) = effect {
                    send_in(self.group, out, &region, frame);
                }
            }
        }
        self.backfill.stop(reason, out);
        for ((region, _), mut receiver) in std::mem::take(&mut self.incoming) {
            let mut fx = Effects::new();
            receiver.close(reason, &mut fx);
            send_all(out, &region, fx);
        }
    }
}

pub fn send(out: &mut Outbox, to: &RegionName, frame: RegionFrame) {
    send_in(frame.link().map_or(0, link::link_number), out, to, frame);
}

fn send_in(group: u64, out: &mut Outbox, to: &RegionName, frame: RegionFrame) {
    out.effect(BrokerEffect::Region { to: to.clone(), group, frame });
}

pub fn send_all(out: &mut Outbox, to: &RegionName, mut fx: Effects<ReceiverEffect>) {
    for ReceiverEffect::Send(frame) in fx.take() {
        send(out, to, frame);
    }
}

impl Topic {
    /// Starts and stops links to match the policies.
    pub(crate) fn reconcile_links(&mut self, env: &mut TopicEnv<'_>) {
        if !self.name.is_persistent() || !self.is_ready() {
            return;
        }
        let mut wanted = self.settings.remote_regions.clone();
        wanted.retain(|region| !self.links.declined.contains(region));
        let stale: Vec<RegionName> = self.links.out.keys().filter(|r| !wanted.contains(*r)).cloned().collect();
        for region in stale {
            self.drop_link(&region, env);
        }
        for region in wanted {
            match self.links.out.get(&region) {
                None => self.create_link(region, env),
                Some(link) if link.sender.is_none() && link.creating.is_none() => self.start_sender(&region, env),
                Some(_) => (),
            }
        }
        self.reconcile_backfill(env);
    }

    fn create_link(&mut self, region: RegionName, env: &mut TopicEnv<'_>) {
        let ctx = self.requests.context(SubId(0));
        let start = self.ledger.previous_position(self.ledger.first_position());
        let name = format!("{CURSOR_PREFIX}{region}");
        let is_catching_up = self.ledger.total_entries() > 0;
        let properties = catching_up_property(is_catching_up).into_iter().collect();
        let cursor = self.ledger.create_cursor(env.now, &name, start, properties, ctx, &mut self.ledger_fx);
        self.links.out.insert(region, OutLink { is_catching_up, ..OutLink::new(cursor, Some(ctx)) });
    }

    pub(super) fn drop_link(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        let Some(link) = self.links.out.remove(region) else { return };
        if let Some(mut sender) = link.sender {
            let mut fx = Effects::new();
            sender.close("the namespace no longer replicates to this region", &mut fx);
            self.run_link(region, fx, env);
        }
        let ctx = self.requests.context(SubId(0));
        self.ledger.delete_cursor(env.now, link.cursor, ctx, &mut self.ledger_fx);
    }

    fn log_view(&self) -> LogView {
        let trimmed_up_to = self.ledger.trimmed_up_to();
        LogView { trimmed_up_to, last_confirmed: self.ledger.last_confirmed(), messages_end: self.log.next_index }
    }

    fn start_sender(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        let view = self.log_view();
        let Some(link) = self.links.out.get_mut(region).filter(|link| !link.is_suspended) else { return };
        let Some(cursor) = self.ledger.cursor(link.cursor) else { return };
        let resume = LinkResume::from_properties(cursor.mark_delete(), |name| {
            cursor.properties().get(name).and_then(|text| text.parse().ok())
        });
        link.is_catching_up = cursor.properties().contains_key(CATCHING_UP);
        link.reports_positions = cursor.properties().contains_key(REPORTS_POSITIONS);
        // The sender resumes after the region's last local entry, and does not re-read earlier entries of third regions (I3).
        let awaited = cursor.properties().get(AWAITED).map_or("", String::as_str);
        link.awaited = BackfillRetention::from_text(awaited, cursor.mark_delete().next());
        let number = env.core.next_link_number();
        if self.links.group == 0 {
            self.links.group = number;
        }
        env.out.notify(TopicEvent::LinkStarted { slot: self.slot, number });
        let rng = self.rng.fork(region.as_str());
        let mut sender =
            LinkSender::new(self.slot, number, self.name.clone(), resume, view, LinkOptions::standard(), rng);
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
        self.run_link(region, fx, env);
    }

    /// The connection to a region came up or went down.
    pub fn handle_region(&mut self, region: &RegionName, up: RegionState, env: &mut TopicEnv<'_>) {
        if up == RegionState::Down {
            self.links.incoming.retain(|(from, _), _| from != region);
            // Link numbers restart with each process. If an open request from a dead connection were handled once the topic is
            // open, all requests from the next process would look stale for ever.
            self.waiters.retain(|call| !matches!(call, TopicCall::LinkOpen { from, .. } if from == region));
            self.resync_acks(region, env.now.mono);
        }
        self.with_sender(region, env, |sender, now, fx| match up {
            RegionState::Up => sender.handle_connected(now, fx),
            RegionState::Down => sender.handle_disconnected(now, fx),
        });
        self.reconcile_backfill(env);
    }

    /// Handles a response frame on one of our outgoing links.
    pub fn handle_sender_frame(&mut self, region: &RegionName, frame: &RegionFrame, env: &mut TopicEnv<'_>) {
        if !self.handle_backfill_frame(frame, env) && !self.check_watermark(region, frame, env) {
            self.with_sender(region, env, |sender, now, fx| sender.handle_frame(now, frame, fx));
        }
    }

    pub(super) fn with_sender(
        &mut self,
        region: &RegionName,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut LinkSender, Now, &mut Effects<LinkEffect>),
    ) {
        let mut fx = Effects::new();
        if let Some(sender) = self.links.out.get_mut(region).and_then(|link| link.sender.as_mut()) {
            act(sender, env.now, &mut fx);
        }
        self.run_link(region, fx, env);
    }

    fn run_link(&mut self, region: &RegionName, mut fx: Effects<LinkEffect>, env: &mut TopicEnv<'_>) {
        while !fx.is_empty() {
            for effect in fx.take() {
                match effect {
                    LinkEffect::Send(frame) => {
                        self.charge_link(region, &frame, env);
                        send_in(self.links.group, env.out, region, frame);
                    }
                    LinkEffect::ReadFrom { id, from, entries_max, bytes_max } => {
                        self.link_read(region, id, from, (entries_max, bytes_max), &mut fx, env);
                    }
                    LinkEffect::Acked(resume) | LinkEffect::Rewound(resume) => {
                        self.move_link_cursor(region, resume, env)
                    }
                    LinkEffect::Alarm(LinkAlarm::Refused { reason }) => {
                        return self.handle_declined(region, reason, env);
                    }
                    LinkEffect::Alarm(alarm) => {
                        let text = format!("link of {} to region {region}: {alarm}", self.name);
                        env.out.effect(BrokerEffect::Alarm { text });
                    }
                }
            }
        }
    }

    fn link_read(
        &mut self,
        region: &RegionName,
        id: RequestId,
        from: Position,
        limits: (u32, u64),
        fx: &mut Effects<LinkEffect>,
        env: &mut TopicEnv<'_>,
    ) {
        let Some((entries_max, bytes_max)) = self.limit_link_read(region, id, limits, fx, env) else { return };
        let read = self.ledger.read(env.now, from, entries_max, bytes_max, &mut self.ledger_fx);
        let Some(link) = self.links.out.get_mut(region) else { return };
        let result = match read {
            Read::Ready(entries) => Ok(to_link_entries(entries, region, &mut link.awaited)),
            Read::AtTail => Ok(Vec::new()),
            Read::Busy => Err(ReadFailed),
            Read::Pending(read) => {
                link.reading = Some((read, id));
                return;
            }
        };
        self.outflow.record_link_read(link.cursor, result.as_deref().unwrap_or_default());
        if let Some(sender) = &mut link.sender {
            sender.handle_read(env.now, id, result, fx);
        }
    }

    /// Handles a completed read; false if no link started it.
    pub(crate) fn handle_link_read(
        &mut self,
        read: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if self.handle_backfill_read(read, result, env) {
            return true;
        }
        let found = self.links.out.iter().find(|(_, link)| link.reading.is_some_and(|(id, _)| id == read));
        let Some(region) = found.map(|(region, _)| region.clone()) else { return false };
        let Some(link) = self.links.out.get_mut(&region) else { return false };
        let Some((_, id)) = link.reading.take() else { return false };
        let result = match result.take() {
            Some(Ok(entries)) => Ok(to_link_entries(entries, &region, &mut link.awaited)),
            Some(Err(_)) | None => Err(ReadFailed),
        };
        self.outflow.record_link_read(link.cursor, result.as_deref().unwrap_or_default());
        self.with_sender(&region, env, |sender, now, fx| sender.handle_read(now, id, result, fx));
        true
    }

    fn move_link_cursor(&mut self, region: &RegionName, resume: LinkResume, env: &mut TopicEnv<'_>) {
        let needed = self.retention_limit(region, env.core);
        let Some(link) = self.links.out.get_mut(region) else { return };
        link.record_progress(env.now);
        let cursor = link.cursor;
        let properties = resume.properties().into_iter().map(|(name, value)| (name.to_owned(), value.to_string()));
        let reports = link.reports_positions.then(|| (REPORTS_POSITIONS.to_owned(), "1".to_owned()));
        let awaited =
            Some(link.awaited.to_text()).filter(|text| !text.is_empty()).map(|text| (AWAITED.to_owned(), text));
        let properties =
            properties.chain(catching_up_property(link.is_catching_up)).chain(reports).chain(awaited).collect();
        let ctx = self.requests.context(SubId(0));
        self.ledger.set_cursor_properties(env.now, cursor, properties, ctx, &mut self.ledger_fx);
        let ctx = self.requests.context(SubId(0));
        let at = self.ledger.cursor(cursor).map(managed::Cursor::mark_delete);
        match at {
            Some(at) if resume.mark_delete < at => {
                self.ledger.reset_cursor(env.now, cursor, resume.mark_delete, ctx, &mut self.ledger_fx);
            }
            Some(at) => {
                let mark_delete = resume.mark_delete.min(needed); // I3
                if mark_delete > at {
                    let log = LogAccess { now: env.now, ledger: &mut self.ledger, fx: &mut self.ledger_fx };
                    self.outflow.ack_link(log, region, cursor, mark_delete, ctx);
                }
            }
            None => (),
        }
    }

    /// The position up to which the region has all entries of third regions. A region that never reports them is not waited for.
    fn retention_limit(&mut self, region: &RegionName, core: &BrokerContext) -> Position {
        let remote = core.region_number(region).and_then(|number| self.log.remote_indexes.get(&number));
        let Some(link) = self.links.out.get_mut(region) else { return Position::LATEST };
        let Some(remote) = remote else {
            return if link.reports_positions { Position::EARLIEST } else { Position::LATEST };
        };
        link.awaited.record_arrival(remote.own(), Position::LATEST); // A region has all of its own entries.
        for origin in self.log.origins.iter() {
            if let Some(up_to) = remote.last_origin(origin.region) {
                link.awaited.record_arrival(origin.region, up_to);
            }
        }
        link.awaited.first_retained().map_or(Position::LATEST, |first| self.ledger.previous_position(first))
    }

    /// Called when a region reported its entries of other regions: its cursor may advance, or it may need a backfill.
    pub(crate) fn apply_remote_positions(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        if let Some(link) = self.links.out.get_mut(region) {
            link.reports_positions = true;
        }
        let link = self.links.out.get(region);
        if let Some((link, sender)) = link.and_then(|link| Some((link, link.sender.as_ref()?))) {
            let (cursor, resume) = (self.ledger.cursor(link.cursor), sender.resume());
            if cursor.is_some_and(|cursor| cursor.mark_delete() < resume.mark_delete) {
                self.move_link_cursor(region, resume, env);
            }
        }
        self.reconcile_backfill(env);
    }

    /// Handles a completed cursor operation that the topic itself started; false if a subscription did.
    pub(crate) fn handle_own_cursor_done(
        &mut self,
        ctx: u64,
        result: &Result<(), CursorError>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if subscription::env::StorageRequests::owner(ctx) != SubId(0) {
            return false;
        }
        if self.admin.cursor_done(ctx, result, env.out) || self.handle_compaction_done(ctx, result, env) {
            return true;
        }
        self.finish_watermark_check(ctx, result, env);
        let found = self.links.out.iter().find(|(_, link)| link.creating == Some(ctx));
        let Some(region) = found.map(|(region, _)| region.clone()) else { return true };
        match result {
            Ok(()) => {
                if let Some(link) = self.links.out.get_mut(&region) {
                    link.creating = None;
                }
                self.start_sender(&region, env);
            }
            Err(error) => {
                let text = format!("link of {} to region {region} cannot start: {error}", self.name);
                env.out.effect(BrokerEffect::Alarm { text });
                self.links.out.remove(&region);
            }
        }
        true
    }

    /// Called when the log grew or was trimmed.
    pub(crate) fn wake_links(&mut self, env: &mut TopicEnv<'_>) {
        self.consider_checkpoint(env);
        self.consider_compaction(env);
        self.arm_backlog(env);
        self.wake_backfill(env);
        if self.links.out.is_empty() {
            return;
        }
        let view = self.log_view();
        let regions: Vec<RegionName> = self.links.out.keys().cloned().collect();
        for region in regions {
            self.with_sender(&region, env, |sender, now, fx| sender.handle_log(now, view, fx));
        }
    }

    pub(crate) fn on_links_deadline(&mut self, env: &mut TopicEnv<'_>) {
        self.on_declined_deadline(env);
        let now = env.now.mono;
        let due = |at: Option<Mono>| at.is_some_and(|at| at <= now);
        let senders = self.links.out.iter().filter(|(_, l)| due(l.sender.as_ref().and_then(LinkSender::next_deadline)));
        let regions: Vec<RegionName> = senders.map(|(region, _)| region.clone()).collect();
        for region in regions {
            self.with_sender(&region, env, |sender, now, fx| sender.on_deadline(now, fx));
        }
        self.on_backfill_deadline(env);
        for ((region, _), receiver) in &mut self.links.incoming {
            if due(receiver.next_deadline()) {
                let mut fx = Effects::new();
                receiver.on_deadline(env.now, &self.log.origins, &mut fx);
                send_all(env.out, region, fx);
            }
        }
    }
}

/// Whether a region is connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegionState {
    Up,
    Down,
}
