//! The primary's side: it collects the changes of a topic's progress for each standby, and releases them behind a barrier.
//!
//! Each attempt of a link begins with a snapshot, so nothing needs to be stored about what a standby has.
//!
//! **Invariants**
//! - I1  an update is sent only when the standby has everything that the tenant's topics had stored when it was taken.
//! - I2  a standby has a subscription or a schema before any entry that was published after its creation. The announcement needs no
//!   barrier.
//! - I3  a barrier passes the topic only when the standby has its identity and all announcements.
//!
//! **Tests**  `region/broker/src/topic_tests/copies.rs` checks I1 and I2.

use super::retention::acknowledged;
use super::update::{Announcement, Header, Update};
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::copy::PrimaryState;
use crate::replication::links::{Links, send};
use base::{Mono, Position, RegionId, RegionName, earliest};
use context::BrokerContext;
use context::outbox::{BARRIER_RETRY_INTERVAL, Progress, next_ticket};
use link::copy::channel::{ChannelSender, Confirmation, MessageEnd};
use managed::CursorId;
use std::collections::VecDeque;
use std::num::NonZeroU64;
use std::time::Duration;
use txn::participant::other_logs;
use wire::region::RegionFrame;

/// The least time between two updates. Each costs the standby a write.
const UPDATE_INTERVAL: Duration = Duration::from_millis(50);

/// The state of the log when an update was taken.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Taken {
    at: Mono,
    /// All copied cursors had passed this position.
    pub(crate) acknowledged: Position,
    pub(crate) end_offset: u64,
}

/// An update that waits for its barrier (I1).
#[derive(Debug)]
struct Held {
    update: Update,
    /// The update does not know the cursors from this one on.
    next_cursor: CursorId,
    ticket: u64,
    /// When the barrier is requested again; `None` once it is passed.
    request_at: Option<Mono>,
    taken: Taken,
}

/// One standby, during one attempt of its link.
#[derive(Debug)]
struct Standby {
    region: RegionName,
    number: RegionId,
    link: u64,
    channel: ChannelSender,
    /// The cursors before this one are announced.
    next_cursor: CursorId,
    /// The number of other transaction logs that are announced.
    other_logs: usize,
    /// The version of the last announced schema.
    schema: Option<u64>,
    /// Entries wait until it is stored (I2).
    announcement: MessageEnd,
    /// The message with the topic's identity (I3).
    introduction: MessageEnd,
    /// The term and step of the last switchover for which it was sent a message.
    probed: Option<(u64, u64)>,
    /// The updates that are sent and not stored.
    unconfirmed: VecDeque<(MessageEnd, Taken)>,
    /// The last stored one.
    confirmed: Option<Taken>,
    /// As of the last update; `None` before the snapshot.
    state: Option<PrimaryState>,
    held: Option<Box<Held>>,
    update_after: Mono,
    /// Changes wait for `update_after`.
    is_delayed: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Standbys {
    all: Vec<Standby>,
    last_ticket: u64,
}

impl Standbys {
    /// Runs after every input of a ready topic.
    pub(crate) fn settle(&mut self, log: &mut TopicLog, links: &Links, env: &mut TopicEnv<'_>) {
        self.follow_links(log, links, env);
        for standby in &mut self.all {
            standby.announce(log, env.core);
            standby.probe(log, env.core);
            standby.release(log, links);
            if standby.take_update(env.now.mono, log) {
                self.last_ticket = next_ticket(self.last_ticket, env.now.mono);
                standby.held.iter_mut().for_each(|held| held.ticket = self.last_ticket);
            }
            standby.request_barrier(log, env);
            for chunk in standby.channel.poll(env.now.mono) {
                send(
                    env.out,
                    &standby.region,
                    RegionFrame::AckSync { link: standby.link, payload: chunk.encode().into() },
                );
            }
        }
    }

    /// Whether the link to a standby must wait before it sends entries (I2).
    pub(crate) fn holds_entries(
        &mut self,
        region: &RegionName,
        log: &mut TopicLog,
        links: &Links,
        env: &TopicEnv<'_>,
    ) -> bool {
        self.follow_links(log, links, env); // A link reads in the step in which it opens.
        let Some(standby) = self.named(region) else { return false };
        standby.announce(log, env.core);
        !standby.channel.is_stored(standby.announcement)
    }

    /// Returns true if entries may have waited for it.
    pub(crate) fn handle_confirmation(&mut self, from: &RegionName, link: u64, confirmation: Confirmation) -> bool {
        let Some(standby) = self.named(from).filter(|standby| standby.link == link) else { return false };
        let was_stored = standby.channel.is_stored(standby.announcement);
        standby.channel.handle_confirmation(confirmation);
        while let Some((_, taken)) = standby.unconfirmed.pop_front_if(|(end, _)| standby.channel.is_stored(*end)) {
            standby.confirmed = Some(taken);
        }
        base::release_if_empty(&mut standby.unconfirmed);
        !was_stored && standby.channel.is_stored(standby.announcement)
    }

    /// The first cursor that is not announced to a standby, if it has stored all announcements.
    pub(crate) fn announced_to(&self, region: &RegionName) -> Option<CursorId> {
        let standby = self.all.iter().find(|standby| standby.region == *region)?;
        standby.channel.is_stored(standby.announcement).then_some(standby.next_cursor)
    }

    pub(crate) fn handle_barrier(&mut self, region: &RegionName, ticket: u64) {
        let held = self.named(region).and_then(|standby| standby.held.as_mut());
        if let Some(held) = held.filter(|held| held.ticket == ticket) {
            held.request_at = None;
        }
    }

    /// Whether a standby has stored all progress so far.
    pub(crate) fn is_confirmed_by(&self, region: &RegionName, log: &TopicLog) -> bool {
        let standby = self.all.iter().find(|standby| standby.region == *region);
        standby.is_some_and(|standby| standby.is_confirmed(log))
    }

    /// Like [`Self::is_confirmed_by`]. The target of a switchover must also have responded since that began.
    pub(crate) fn is_drained_to(&self, region: &RegionName, log: &TopicLog, core: &BrokerContext) -> bool {
        let switchover = switchover_to(region, log, core);
        let standby = self.all.iter().find(|standby| standby.region == *region);
        standby
            .is_some_and(|standby| standby.is_confirmed(log) && (switchover.is_none() || standby.probed == switchover))
    }

    /// The last update that a standby has stored in this attempt of its link.
    pub(crate) fn last_confirmed(&self, link: u64) -> Option<Taken> {
        self.all.iter().find(|standby| standby.link == link)?.confirmed
    }

    /// Whether a barrier may pass (I3). With `progress_at`, the standby must also have the progress of that time.
    pub(crate) fn passes_barrier(&self, region: &RegionName, progress_at: Option<Mono>, log: &TopicLog) -> bool {
        let Some(standby) = self.all.iter().find(|standby| standby.region == *region) else { return false };
        let confirmed_at = standby.confirmed.map(|taken| taken.at);
        let has_progress = progress_at.is_none() || confirmed_at > progress_at || standby.is_confirmed(log);
        has_progress && standby.channel.is_stored(standby.announcement.max(standby.introduction))
    }

    /// The standbys for whose barrier an update waits, and since when.
    pub(crate) fn held_since(&self) -> impl Iterator<Item = (&RegionName, Mono)> {
        self.all.iter().filter_map(|standby| Some((&standby.region, standby.held.as_ref()?.taken.at)))
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let due = |standby: &Standby| {
            let request = standby.held.as_ref().and_then(|held| held.request_at);
            let update = standby.is_delayed.then_some(standby.update_after);
            earliest(earliest(request, update), standby.channel.next_deadline())
        };
        self.all.iter().filter_map(due).min()
    }

    fn named(&mut self, region: &RegionName) -> Option<&mut Standby> {
        self.all.iter_mut().find(|standby| standby.region == *region)
    }

    /// Begins again for each new attempt of a link.
    fn follow_links(&mut self, log: &mut TopicLog, links: &Links, env: &TopicEnv<'_>) {
        let streaming = |region: &RegionName| links.out.get(region)?.sender.as_ref()?.streaming_link();
        for ended in self.all.extract_if(.., |standby| streaming(&standby.region) != Some(standby.link)) {
            log.close_feed(ended.number);
        }
        for region in links.out.keys() {
            let Some(link) = streaming(region).filter(|_| self.named(region).is_none()) else { continue };
            let Some(number) = env.core.region_number(region) else { continue };
            log.open_feed(number);
            self.all.reserve_exact(1);
            self.all.push(Standby::new(region.clone(), number, link, log));
        }
    }
}

impl Standby {
    fn new(region: RegionName, number: RegionId, link: u64, log: &TopicLog) -> Self {
        let mut channel = ChannelSender::default();
        let header = Header { identity: NonZeroU64::new(log.record().identity()), ..Header::default() };
        let introduction = channel.push(Update { header, ..Update::default() }.encode());
        Self {
            region,
            number,
            link,
            channel,
            next_cursor: CursorId(0),
            other_logs: 0,
            schema: None,
            introduction,
            probed: None,
            unconfirmed: VecDeque::new(),
            confirmed: None,
            // A region of an older version never confirms it, and so gets no entries that it would misread.
            announcement: introduction,
            state: None,
            held: None,
            update_after: Mono(0),
            is_delayed: false,
        }
    }

    /// I2
    fn announce(&mut self, log: &TopicLog, core: &BrokerContext) {
        let first = std::mem::replace(&mut self.next_cursor, log.ledger().cursors().next_id());
        let mut header = Header { announced: announcements(first, log), ..Header::default() };
        if other_logs(log.ledger()).nth(self.other_logs).is_some() {
            header.other_logs = other_logs(log.ledger()).collect();
            self.other_logs = header.other_logs.len();
        }
        let schema = latest_schema(log, core);
        if std::mem::replace(&mut self.schema, schema) != schema {
            header.schema = schema;
        }
        if !header.announced.is_empty() || !header.other_logs.is_empty() || header.schema.is_some() {
            self.announcement = self.channel.push(Update { header, ..Update::default() }.encode());
        }
    }

    /// A standby that has restarted on old disks does not know this link. If a third region relays its frames, only a message shows that.
    fn probe(&mut self, log: &TopicLog, core: &BrokerContext) {
        let switchover = switchover_to(&self.region, log, core);
        if switchover.is_some() && self.probed != switchover {
            self.probed = switchover;
            self.channel.push(Update::default().encode());
        }
    }

    fn is_confirmed(&self, log: &TopicLog) -> bool {
        self.held.is_none() && self.channel.is_idle() && !self.has_changes(log)
    }

    fn has_changes(&self, log: &TopicLog) -> bool {
        log.ledger().cursors().has_progress_for(self.number) || self.state != Some(log.own_view().state)
    }

    /// Takes the changes so far, if it is time for an update. True if it has.
    fn take_update(&mut self, now: Mono, log: &mut TopicLog) -> bool {
        // Before the redo, the progress may be older than what the standby's cursor of the transaction log has passed.
        let is_wanted =
            self.held.is_none() && self.channel.has_room() && !log.awaits_commits() && self.has_changes(log);
        self.is_delayed = is_wanted && now < self.update_after;
        if !is_wanted || self.is_delayed {
            return false;
        }

        let view = log.own_view();
        let is_first = self.state.replace(view.state).is_none();
        let update = Update {
            header: Header { view: Some(view), ..Header::default() },
            cursors: log.take_progress(self.number).unwrap_or_default(),
            producers: is_first.then(|| log.producer_state()).flatten().unwrap_or_default(),
        };
        let next_cursor = log.ledger().cursors().next_id();
        let taken = Taken { at: now, acknowledged: acknowledged(log), end_offset: view.end_offset };
        self.held = Some(Box::new(Held { update, next_cursor, ticket: 0, request_at: Some(now), taken }));
        self.update_after = now + UPDATE_INTERVAL;
        true
    }

    fn request_barrier(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Some(held) = self.held.as_mut().filter(|held| held.request_at.is_some_and(|at| at <= env.now.mono)) else {
            return;
        };
        held.request_at = Some(env.now.mono + BARRIER_RETRY_INTERVAL);
        let progress = if log.name().is_txn_log() { Progress::RedoCursor } else { Progress::Acks };
        env.out.request_barrier(log.name(), &self.region, progress, held.ticket);
    }

    /// I1
    fn release(&mut self, log: &TopicLog, links: &Links) {
        let is_released = |held: &mut Box<Held>| {
            let is_passed = held.request_at.is_none() || base::seeded::is_active("AcksOvertakeOutput");
            is_passed && held.update.header.view.is_none_or(|view| links.has_sent(&self.region, view.end, log))
        };
        let Some(mut held) = self.held.take_if(is_released) else { return };
        // The update may delete a subscription that has been created again since (I2).
        held.update.header.announced = announcements(held.next_cursor, log);
        self.unconfirmed.push_back((self.channel.push(held.update.encode()), held.taken));
    }
}

/// The term and step of the record of a running switchover to this region.
fn switchover_to(region: &RegionName, log: &TopicLog, core: &BrokerContext) -> Option<(u64, u64)> {
    let record = core.directory.primary(log.name().namespace())?;
    (record.to.as_ref() == Some(region)).then_some((record.term, record.step))
}

fn latest_schema(log: &TopicLog, core: &BrokerContext) -> Option<u64> {
    // This runs after every input, and the lookup of a topic allocates.
    if core.schemas.usage_of_namespace(log.name().namespace()).bytes == 0 {
        return None;
    }
    Some(core.schemas.latest(log.name())?.version)
}

fn announcements(first: CursorId, log: &TopicLog) -> Vec<Announcement> {
    log.ledger().cursors().shared_from(first).map(|(_, cursor)| Announcement::of(cursor)).collect()
}
