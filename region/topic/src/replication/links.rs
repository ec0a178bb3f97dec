//! Replication links of a topic: one sender per target region, one receiver per sending region.
//!
//! Connects the link state machines to this topic's log: reads for senders, durable link cursors, appends for receivers. Entries
//! published in this region are forwarded, unless the message restricts replication to other regions.
//!
//! **Invariants**
//! - I1  a link's cursor is durable before its sender starts, so retention cannot delete entries that the remote lacks.
//! - I2  these links never forward an entry from another region, so loops cannot form. Entries of an unreachable or
//!   removed region use separate links (`backfill`).
//! - I3  a region's cursor does not pass an entry that it should get from a third region until it is known to have it.
//! - I4  a sender sees the log only up to this region's first open transaction, and skips aborted entries. It sends a
//!   transaction's id only to a standby that will get its commit record.

pub(crate) mod awaited;
mod backfill;
mod declined;
mod filter;
mod incoming;
pub mod presence;
pub mod properties;
pub(crate) mod rates;
pub mod replicas;
mod report_order;
mod restored;
pub(crate) mod state_order;
mod suspend;
pub(crate) mod values;

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::{Requester, Ticket};
use crate::replication::copy::standby_state::StandbyState;
use crate::replication::links::backfill::BackfillLinks;
use crate::replication::links::declined::DeclinedRegions;
use crate::replication::links::presence::Presence;
use crate::replication::links::replicas::{Replica, Replicas};
use api::io::BrokerEffect;
use base::lazy_box::LazyBox;
use base::{Effects, Mono, Now, Position, RegionId, RegionName, RequestId, earliest};
use context::BrokerContext;
use context::outbox::Outbox;
use link::LinkPhase;
use link::{BackfillRetention, LinkEffect, LinkReceiver, LinkResume, LinkSender, LogView, ReceiverEffect};
use managed::{Cursor, CursorId};
use std::collections::BTreeMap;
use wire::region::RegionFrame;

pub use crate::log::copy::LINK_CURSOR_PREFIX as CURSOR_PREFIX;

/// The cursor of a link from a standby that is an exact copy. It sends no entries, so it must hold none.
const NO_CURSOR: CursorId = CursorId(u64::MAX);

/// Link cursor property: set if the region reports which entries of other regions it has.
pub(crate) const REPORTS_POSITIONS: &str = "link.tells_places";
/// Link cursor property: the entries that the region should get from third regions.
pub(crate) const AWAITED: &str = "link.awaited";

/// Link cursor property: the last entry that its producer has kept from the region.
pub(crate) const WITHHELD: &str = "link.withheld";

/// Link cursor property: the incarnation of the region's replica. The sender knows it only once it has sent an entry.
pub(crate) const REPLICA: &str = "link.replica";

/// Link cursor property: set if the region is an exact copy.
const FOR_COPY: &str = "link.copy";

/// A link to one remote region. It sends only entries that were published here (I2).
pub struct OutLink {
    pub(crate) cursor: CursorId,
    /// The context of the cursor's creation while it is not durable yet (I1).
    pub(crate) creating: Option<u64>,
    pub(crate) sender: Option<LinkSender>,
    pub(crate) reading: Option<(Ticket, RequestId)>,
    check: Option<Box<restored::OwnershipCheck>>,
    pub(crate) order: Option<Box<state_order::StateOrder>>,
    /// The entries that the region should get from third regions.
    pub(crate) awaited: awaited::Awaited,
    pub(crate) copying: Option<values::Copying>,
    report: Option<Box<report_order::ReportOrder>>,
    /// See [`REPLICA`].
    pub(crate) replica: Option<u64>,
    /// See [`WITHHELD`].
    pub(crate) withheld: Option<Position>,
    /// The region reports which entries of other regions it has, though perhaps not since the topic was loaded.
    pub(crate) reports_positions: bool,
    /// The region was added to a topic that had messages, and has not caught up since.
    pub(crate) is_catching_up: bool,
    /// The link has no sender because the topic is inactive.
    pub(crate) is_suspended: bool,
    /// Only for an exact copy.
    pub(crate) standby: LazyBox<StandbyState>,
    /// The region's last report, with the attempt on which it came.
    reported_presence: Option<(u64, Presence)>,
}

impl OutLink {
    fn new(cursor: CursorId, creating: Option<u64>) -> Self {
        Self {
            cursor,
            creating,
            sender: None,
            reading: None,
            check: None,
            order: None,
            awaited: awaited::Awaited::default(),
            copying: None,
            report: None,
            replica: None,
            withheld: None,
            reports_positions: false,
            is_catching_up: false,
            is_suspended: false,
            standby: LazyBox::default(),
            reported_presence: None,
        }
    }

    /// Reads the link's state from its cursor, and returns the sender's part.
    pub(crate) fn restore(&mut self, cursor: &Cursor) -> LinkResume {
        let properties = cursor.properties();
        let number = |name: &str| properties.get(name).and_then(|text| text.parse().ok());
        self.copying = values::Copying::of(cursor);
        self.withheld = position_property(cursor, WITHHELD);
        self.replica = number(REPLICA);
        self.is_catching_up = properties.contains_key(CATCHING_UP);
        self.reports_positions = properties.contains_key(REPORTS_POSITIONS);

        // The values of the compacted log come before the cursor.
        let start = if self.copying.is_some() { Position::EARLIEST } else { cursor.mark_delete() };
        // The sender resumes after the region's last local entry, and does not re-read earlier entries of third regions (I3).
        let awaited = properties.get(AWAITED).map_or("", String::as_str);
        self.awaited.entries = BackfillRetention::from_text(awaited, start.next());
        LinkResume::from_properties(start, number)
    }

    /// The cursor properties that [`Self::restore`] reads, apart from those of `values`.
    fn properties(&self, resume: &LinkResume) -> Vec<(String, String)> {
        let mut properties = Vec::new();
        for (name, value) in resume.properties() {
            properties.push((name.to_owned(), value.to_string()));
        }
        properties.extend(catching_up_property(self.is_catching_up));
        if self.reports_positions {
            properties.push((REPORTS_POSITIONS.to_owned(), "1".to_owned()));
        }
        let awaited = self.awaited.entries.to_text();
        if !awaited.is_empty() {
            properties.push((AWAITED.to_owned(), awaited));
        }
        if let Some(last) = self.withheld {
            properties.push((WITHHELD.to_owned(), last.to_string()));
        }
        if let Some(incarnation) = self.replica {
            properties.push((REPLICA.to_owned(), incarnation.to_string()));
        }
        properties.extend(self.standby.as_used().into_iter().flat_map(StandbyState::properties));
        properties
    }
}

/// All links of a topic.
#[derive(Default)]
pub struct Links {
    pub(crate) out: BTreeMap<RegionName, OutLink>,
    /// Keyed by sending region and origin region.
    pub(crate) incoming: BTreeMap<(RegionName, RegionId), LinkReceiver>,
    backfill: BackfillLinks,
    /// One ordering group for all target regions, because their routes may share the first connection. It is the number of the
    /// first link that has started, and 0 before that.
    pub(crate) group: u64,
    pub(crate) declined: LazyBox<DeclinedRegions>,
    pub(crate) replicas: LazyBox<Replicas>,
    /// Of this replica, as last reported.
    presence: Presence,
}

impl Links {
    /// Registers the link cursors that the log has. An exact copy deletes those that it had as the primary.
    pub(crate) fn recover(&mut self, log: &mut TopicLog, now: Now, core: &BrokerContext) {
        self.presence = Presence::of_new_load(log, now);
        let of_link = |(id, cursor): (CursorId, &Cursor)| {
            Some((RegionName::parse(cursor.name().strip_prefix(CURSOR_PREFIX)?).ok()?, id))
        };
        for (region, cursor) in log.ledger().cursors().iter().filter_map(of_link).collect::<Vec<_>>() {
            // What a replica has confirmed says nothing about an exact copy, nor the other way round. A new link replaces that one.
            let is_for_copy = log.ledger().cursor(cursor).is_some_and(|own| own.properties().contains_key(FOR_COPY));
            if log.is_copy_standby() || is_for_copy != log.is_copy_primary() {
                if is_for_copy {
                    log.note_handed_over(&region, cursor, now, core);
                }
                log.delete_own_cursor(now, cursor);
            } else {
                let mut link = OutLink::new(cursor, None);
                if let Some(stored) = log.ledger().cursor(cursor).filter(|_| log.is_copy_primary()) {
                    *link.standby.or_default() = StandbyState::of(stored);
                }
                self.out.insert(region, link);
            }
        }
    }

    /// Whether the region gets further entries only after an operator has acted.
    pub fn waits_for_operator(&self, region: &RegionName) -> bool {
        if let Some(Replica::Rejected(reason)) = self.replicas.get(region)
            && reason.needs_operator()
        {
            return true;
        }
        let Some(link) = self.out.get(region) else { return self.declined.contains(region) };
        match &link.sender {
            Some(sender) => sender.phase() == LinkPhase::Halted,
            None => link.is_suspended,
        }
    }

    /// Whether the region has the entries up to `last` that are meant for it.
    pub fn has_sent(&self, region: &RegionName, last: Position, log: &TopicLog) -> bool {
        if log.is_copy_standby() {
            return true;
        }
        let Some(link) = self.out.get(region) else { return !log.settings().replicates_with(region) };
        // Entries are counted instead of comparing positions, because several positions name the gap between two ledgers.
        let entries_after = |position| log.chain().entries_after(position);
        let Some(sender) = &link.sender else {
            return entries_after(Position::EARLIEST) == entries_after(last) && !values::can_copy(log);
        };
        if sender.phase() == LinkPhase::Closed {
            return true;
        }
        if link.copying.is_some() || entries_after(sender.resume().mark_delete) > entries_after(last) {
            return false;
        }

        // The records of a commit log count only once the region has applied them.
        let reported = self.reported_by(region).and_then(|state| state.applied);
        reported.is_none_or(|(applied, stored)| applied >= stored.min(last))
    }

    /// Whether a region has opened a link for its own entries.
    pub(crate) fn is_receiving_from(&self, origin: RegionId, core: &BrokerContext) -> bool {
        core.region_names.get(&origin).is_some_and(|name| self.incoming.contains_key(&(name.clone(), origin)))
    }

    /// Ends that link. The region opens it again if it is running.
    pub(crate) fn stop_receiving_from(&mut self, origin: RegionId, reason: &str, env: &mut TopicEnv<'_>) {
        let Some(name) = env.core.region_names.get(&origin) else { return };
        if let Some(mut receiver) = self.incoming.remove(&(name.clone(), origin)) {
            let mut fx = Effects::new();
            receiver.close(reason, &mut fx);
            send_all(env.out, name, fx);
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
            .chain(self.replicas.report_at)
            .chain(self.out.values().filter_map(|link| Some(link.standby.as_used()?.trimming?.1)))
            .chain(self.out.values().filter_map(|link| link.awaited.next_deadline()))
            .chain(self.out.values().filter_map(|link| link.report.as_ref()?.request_at))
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

    pub(crate) fn create_link(&mut self, region: RegionName, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if log.is_copy_standby() {
            self.out.insert(region, OutLink::new(NO_CURSOR, None));
            return;
        }
        let start = log.chain().previous(log.chain().first());
        let name = format!("{CURSOR_PREFIX}{region}");
        let is_catching_up = log.chain().entries() > 0 || values::can_copy(log);
        let properties = first_properties(is_catching_up, log);
        let (cursor, ctx) = log.create_cursor(Requester::Link, env.now, &name, start, properties);
        self.out.insert(region, OutLink { is_catching_up, ..OutLink::new(cursor, Some(ctx)) });
    }

    /// Gives a new primary a link to a standby that had the whole log when both evicted it (ADR 0074).
    ///
    /// Like a stored cursor, this one counts as the standby's confirmation until the link opens. It skips no entry, because a
    /// link to an exact copy always resumes at the end that the copy reports.
    pub(crate) fn create_link_at_end(&mut self, region: RegionName, log: &mut TopicLog, now: Now) {
        if !log.is_copy_primary() || self.out.contains_key(&region) {
            return;
        }
        let end = log.chain().last_confirmed();
        let resume = LinkResume::starting_after(end, log.state().next_index);
        let of_sender = resume.properties().into_iter().map(|(name, value)| (name.to_owned(), value.to_string()));
        let properties = of_sender.chain(copy_property(log)).collect();
        let name = format!("{CURSOR_PREFIX}{region}");
        let (cursor, ctx) = log.create_cursor(Requester::Link, now, &name, end, properties);
        self.out.insert(region, OutLink::new(cursor, Some(ctx)));
    }

    /// Makes a link whose sender is closed begin like a new one, with the compacted values.
    pub(crate) fn begin_again(&mut self, region: &RegionName, log: &mut TopicLog, env: &TopicEnv<'_>) {
        let Some(link) = self.out.get_mut(region) else { return };
        log.move_link_cursor(env.now, region, link.cursor, log.chain().previous(log.chain().first()), Position::LATEST);
        let properties = first_properties(true, log);
        let ctx = log.set_cursor_properties(Requester::Link, env.now, link.cursor, properties);
        *link = OutLink { is_catching_up: true, ..OutLink::new(link.cursor, Some(ctx)) };
    }

    /// Notes the replica that has accepted a link. True if it is another one, and the link must read the log again for it.
    pub(crate) fn record_replica(
        &mut self,
        region: &RegionName,
        frame: &RegionFrame,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let RegionFrame::Opened { link: number, incarnation, watermark, .. } = *frame else { return false };
        let Some(link) = self.out.get_mut(region) else { return false };
        let Some(sender) = &link.sender else { return false };
        let is_awaited = sender.phase() == LinkPhase::Opening && sender.number() == link::link_number(number);
        if !is_awaited || link.replica == Some(incarnation) {
            return false;
        }

        let resume = sender.resume();
        let former = link.replica.or(resume.incarnation);
        link.replica = Some(incarnation);

        // A region that returns with an old replica keeps the values whose tombstones are gone (`values` I2).
        if former.is_none()
            && let Some(copying) = &mut link.copying
        {
            copying.is_incomplete |= watermark.is_some_and(|last| last < log.chain().dropped_up_to());
        }
        let is_replaced = former.is_some_and(|former| former != incarnation);
        if is_replaced && let Some(number) = env.core.region_number(region) {
            log.forget_remote_positions(number);
        }

        // A sender that has sent entries notices the replacement itself.
        let begins_again = is_replaced && resume.incarnation.is_none() && log.copy_role().is_none();
        if link.copying.is_some() && !begins_again {
            self.move_link_cursor(region, resume, log, env);
        }
        begins_again
    }

    pub(crate) fn move_link_cursor(
        &mut self,
        region: &RegionName,
        resume: LinkResume,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let needed = self.retention_limit(region, log, env);
        let Some(link) = self.out.get_mut(region) else { return };
        let Some(cursor) = log.ledger().cursor(link.cursor) else { return };
        link.record_progress(env.now);
        if log.is_copy_primary() && env.core.own_failover(log.name().namespace()).is_some() {
            link.record_progress_of_standby(resume.mark_delete, log);
        }

        let has_copied = resume.mark_delete >= log.chain().dropped_up_to();
        let of_values = values::properties(cursor, link.copying, has_copied);
        let properties = link.properties(&resume).into_iter().chain(of_values).chain(copy_property(log)).collect();
        // A position in the compacted log is before the cursor.
        let to = if link.copying.is_some() { resume.mark_delete.max(cursor.mark_delete()) } else { resume.mark_delete };
        if has_copied {
            link.copying = None;
        }

        // The properties come first. With a later mark-delete than they know, a sender could not tell what the region has lost.
        log.set_cursor_properties(Requester::Log, env.now, link.cursor, properties);
        log.move_link_cursor(env.now, region, link.cursor, to, needed); // I3
    }

    /// The position up to which the region has all entries of third regions. A region that never reports them is not waited for.
    fn retention_limit(&mut self, region: &RegionName, log: &TopicLog, env: &TopicEnv<'_>) -> Position {
        let Some(link) = self.out.get_mut(region) else { return Position::LATEST };
        link.track_awaited(region, log, env);

        let number = env.core.region_number(region);
        let has_reported = number.is_some_and(|number| log.state().remote_indexes.contains_key(&number));
        if !has_reported {
            // A region that reported before the topic was loaded will do so again, and may lack any entry until then.
            return if link.reports_positions { Position::EARLIEST } else { Position::LATEST };
        }
        match link.awaited.entries.first_retained() {
            Some(first) => log.chain().previous(first),
            None => Position::LATEST,
        }
    }

    /// Called when a region reported its entries of other regions: its cursor may advance, or it may need a backfill.
    pub(crate) fn apply_remote_positions(&mut self, region: &RegionName, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if let Some(link) = self.out.get_mut(region) {
            link.reports_positions = true;
            link.track_awaited(region, log, env);

            // I3 may have held the cursor behind the sender.
            if let Some(resume) = link.sender.as_ref().map(LinkSender::resume)
                && log.ledger().cursor(link.cursor).is_some_and(|cursor| cursor.mark_delete() < resume.mark_delete)
            {
                self.move_link_cursor(region, resume, log, env);
            }
        }
        self.reconcile_backfill(log, env);
    }
}

pub fn send(out: &mut Outbox, to: &RegionName, frame: RegionFrame) {
    send_in(frame.link().map_or(0, link::link_number), out, to, frame);
}

/// Makes a sender's request to open its link state the topic's generation.
pub(crate) fn with_generation(mut frame: RegionFrame, core: &BrokerContext) -> RegionFrame {
    if let RegionFrame::Open { topic, generation, .. } | RegionFrame::OpenBackfill { topic, generation, .. } =
        &mut frame
    {
        *generation = core.stated_generation(topic);
    }
    frame
}

pub(crate) fn send_in(group: u64, out: &mut Outbox, to: &RegionName, frame: RegionFrame) {
    out.effect(BrokerEffect::Region { to: to.clone(), group, frame });
}

pub fn send_all(out: &mut Outbox, to: &RegionName, mut fx: Effects<ReceiverEffect>) {
    for ReceiverEffect::Send(frame) in fx.take() {
        send(out, to, frame);
    }
}

/// A cursor property that holds a position.
pub(crate) fn position_property(cursor: &Cursor, name: &str) -> Option<Position> {
    let (ledger, entry) = cursor.properties().get(name)?.split_once(':')?;
    Some(Position::new(base::LedgerId(ledger.parse().ok()?), entry.parse().ok()?))
}

/// Whether a region is connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegionState {
    Up,
    Down,
}

/// Link cursor property: set while a newly added region still receives older entries.
pub(crate) const CATCHING_UP: &str = "link.filling";

/// A region with less lag than this has caught up; no bound can be shorter.
const CAUGHT_UP_MS: u64 = 1_000;

/// The cursor property of a link that is catching up.
pub(crate) fn catching_up_property(is_catching_up: bool) -> Option<(String, String)> {
    is_catching_up.then(|| (CATCHING_UP.to_owned(), "1".to_owned()))
}

fn copy_property(log: &TopicLog) -> Option<(String, String)> {
    log.is_copy_primary().then(|| (FOR_COPY.to_owned(), "1".to_owned()))
}

/// The cursor properties of a link that starts at the beginning of the log.
fn first_properties(is_catching_up: bool, log: &TopicLog) -> BTreeMap<String, String> {
    let of_values = values::new_properties(log);
    catching_up_property(is_catching_up).into_iter().chain(of_values).chain(copy_property(log)).collect()
}

impl OutLink {
    /// The position up to which the region has this link's entries; the end of the log if it waits for an operator.
    fn passed(&self) -> Position {
        match &self.sender {
            Some(sender) if matches!(sender.phase(), LinkPhase::Halted | LinkPhase::Closed) => Position::LATEST,
            Some(sender) => sender.resume().mark_delete,
            None => Position::EARLIEST,
        }
    }

    /// The log as this link's sender sees it. The compacted log stands for the deleted ledgers while it is copied.
    pub(crate) fn log_view(&self, log: &TopicLog) -> LogView {
        if log.is_copy_standby() {
            let none = Position::EARLIEST;
            return LogView { trimmed_up_to: none, freed_up_to: none, last_confirmed: none, messages_end: 0 };
        }
        let (trimmed_up_to, freed_up_to) = match self.copying {
            Some(_) => (Position::EARLIEST, Position::EARLIEST),
            None => (log.ledger().store().trimmed_up_to(), log.chain().dropped_up_to()),
        };
        LogView { trimmed_up_to, freed_up_to, last_confirmed: log.sendable_end(), messages_end: log.state().next_index } // I4
    }

    /// Drops the awaited entries that the region has reported, and notes whether it makes progress.
    pub(crate) fn track_awaited(&mut self, region: &RegionName, log: &TopicLog, env: &TopicEnv<'_>) {
        if self.awaited.entries.first_origin().is_none() {
            return self.awaited.track(env.now.mono, false, Some(|_| None));
        }
        let remote = env.core.region_number(region).and_then(|number| log.state().remote_indexes.get(&number));
        if let Some(remote) = remote {
            self.awaited.entries.record_arrival(remote.own(), Position::LATEST); // A region has all of its own entries.
        }
        let arrived = |origin| remote?.last_origin(origin);
        for origin in log.state().origins.iter() {
            if let Some(up_to) = arrived(origin.region) {
                self.awaited.entries.record_arrival(origin.region, up_to);
            }
        }
        let is_streaming = self.sender.as_ref().is_some_and(|sender| sender.phase() == LinkPhase::Streaming);
        self.awaited.track(env.now.mono, log.settings().policies.is_protected, is_streaming.then_some(arrived));
    }

    /// Called when the region confirmed entries: a new region counts for the bound once it has caught up.
    pub(crate) fn record_progress(&mut self, now: Now) {
        let Some(sender) = self.sender.as_ref().filter(|_| self.is_catching_up) else { return };
        let is_recent = |since_ms| now.wall_ms.saturating_sub(since_ms) <= CAUGHT_UP_MS;
        self.is_catching_up = sender.lag(now).messages > 0 && !sender.waiting_since_ms().is_some_and(is_recent);
    }

    /// With an automatic failover, a standby has also caught up once it has the entries that it lacked at first. That is the rule
    /// by which it becomes eligible, so a standby with a steady lag would otherwise be barred again each time.
    fn record_progress_of_standby(&mut self, confirmed: Position, log: &TopicLog) {
        if !self.is_catching_up {
            return;
        }
        let chain = log.chain();
        let end = *self.standby.or_default().catch_up_end.get_or_insert_with(|| chain.last_confirmed());
        self.is_catching_up = self.copying.is_some() || chain.entries_after(confirmed) > chain.entries_after(end);
    }
}
