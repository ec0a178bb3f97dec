//! Backfill: the surviving regions exchange the entries of a region that is unreachable, or was removed from the topic.
//!
//! While a region is reachable, its own links replicate its entries. Once it is not, the others may hold different amounts of its
//! last entries. Of the regions that have the most, the one with the lowest number sends the rest. Backfill links use origin
//! positions, so a receiver accepts the exact successor from any sender, and the origin can resume normally when it returns.
//!
//! **Invariants**
//! - I1  a link exists while the origin is unreachable or removed, and the target region is known to lack some of its entries.
//!   One that replaces a silent origin (`awaited` I2) ends with the entries that were here when it began.
//! - I2  where `awaited` I1 applies, it sends only entries that the target's own link has passed, which keeps the log's order.
//!
//! **Out of scope**  Retention of these entries (`links`: the target region's cursor waits for them).

use super::awaited::has_one_order;
use super::rates::LinkRead;
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::{Completion, Requester, Ticket};
use crate::replication::links::{Links, send, values, with_generation};
use api::usage::Amount;
use base::{Effects, LedgerId, Mono, Now, Position, RegionId, RegionName, earliest};
use context::BrokerContext;
use context::outbox::{Outbox, TopicEvent};
use link::cursors::OriginLookup;
use link::{
    LinkEffect, LinkEntry, LinkOptions, LinkPhase, LinkResume, LinkSender, LogView, ReadFailed, backfill_source,
    link_number,
};
use managed::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use subscription::outflow::forward_to;
use wire::region::RegionFrame;
use wire::stored::StoredHead;

/// How often a link looks whether the target's own link has passed its next entry (I2).
const ORDER_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct BackfillKey {
    to: RegionName,
    /// The region that published the entries.
    origin: RegionId,
}

struct BackfillLink {
    sender: LinkSender,
    /// The origin's last entry here when the link began.
    last: Position,
    /// The pending read of the log, and the sender's request, which is in origin positions.
    reading: Option<(Ticket, LinkRead)>,
    /// It replaces an origin that is connected.
    assists: bool,
    /// The origin position of its last read, and the local one of the entry that it found. A search of the compacted log starts there.
    last_read: (Position, Position),
}

impl BackfillLink {
    /// Whether the target has all entries up to `last` that this region can send.
    fn is_done(&self) -> bool {
        self.sender.resume().mark_delete >= self.last
            || (self.sender.phase() == LinkPhase::Streaming && !self.sender.is_behind())
    }
}

/// The backfill links of one topic.
#[derive(Default)]
pub(crate) struct BackfillLinks(BTreeMap<BackfillKey, BackfillLink>);

impl BackfillLinks {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.0.values().fold(None, |next, link| earliest(next, link.sender.next_deadline()))
    }

    /// Closes every link.
    pub(crate) fn stop(&mut self, reason: &str, out: &mut Outbox) {
        for (key, mut link) in std::mem::take(&mut self.0) {
            let mut fx = Effects::new();
            link.sender.close(reason, &mut fx);
            for effect in fx.take() {
                if let LinkEffect::Send(frame) = effect {
                    send(out, &key.to, frame);
                }
            }
        }
    }
}

impl Links {
    /// Starts and stops links (I1) after regions connected, disconnected or reported their positions.
    pub(crate) fn reconcile_backfill(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if !log.is_ready() {
            return;
        }
        let wanted = self.needed_backfills(env.core, log);
        let ended: Vec<BackfillKey> = self.backfill.0.keys().filter(|key| !wanted.contains(*key)).cloned().collect();
        for key in ended {
            self.with_backfill(&key, log, env, |sender, _, fx| sender.close("backfill is no longer needed", fx));
            self.backfill.0.remove(&key);
        }
        for key in wanted {
            if !self.backfill.0.contains_key(&key) {
                self.start_backfill(key, log, env);
            }
        }
    }

    /// An upper bound of the entries that this region has yet to backfill in another one.
    pub(crate) fn backfill_lag(&self, to: &RegionName) -> u64 {
        let Some(link) = self.out.get(to) else { return 0 };
        let behind = self.backfill.0.iter().filter(|(key, own)| key.to == *to && !own.is_done());
        behind.map(|(key, _)| link.awaited.entries.entries_of(key.origin)).sum()
    }

    fn needed_backfills(&self, core: &BrokerContext, log: &TopicLog) -> BTreeSet<BackfillKey> {
        let mut wanted = BTreeSet::new();
        let is_wanted = |region: &&RegionName| core.is_region_up(region) && !self.declined.contains(region);
        let reachable = log.settings().remote_regions.iter().filter(is_wanted);
        let reachable: Vec<(&RegionName, RegionId)> =
            reachable.filter_map(|region| Some((region, core.region_number(region)?))).collect();
        let sends_itself = |origin: RegionId| {
            let is_member = core.region_names.get(&origin).is_some_and(|name| log.settings().replicates_with(name));
            is_member && core.is_region_id_up(origin)
        };
        for origin in log.state().origins.iter().filter(|origin| !sends_itself(origin.region)) {
            let has = |region: RegionId| log.state().remote_indexes.get(&region)?.last_origin(origin.region);
            let ours = (core.options.region, origin.position);
            for (to, number) in &reachable {
                let others = reachable.iter().filter(|(_, other)| other != number);
                let holders = others.filter_map(|(_, other)| Some((*other, has(*other)?))).chain([ours]);
                if has(*number) < Some(origin.position) && backfill_source(holders) == Some(core.options.region) {
                    wanted.insert(BackfillKey { to: (*to).clone(), origin: origin.region });
                }
            }
        }
        for (to, _) in reachable {
            let stalled = self.out.get(to).and_then(|link| link.awaited.stalled_origin());
            wanted.extend(stalled.map(|origin| BackfillKey { to: to.clone(), origin }));
            let running = self.backfill.0.iter().filter(|(key, link)| key.to == *to && link.assists && !link.is_done());
            wanted.extend(running.map(|(key, _)| key.clone()));
        }
        wanted
    }

    fn start_backfill(&mut self, key: BackfillKey, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let number = env.core.next_link_number();
        env.out.notify(TopicEvent::LinkStarted { slot: log.slot(), number });
        let rng = log.fork_rng(&format!("{} of {}", key.to, key.origin.0));
        let resume = LinkResume::starting_after(Position::EARLIEST, 0);
        let name = log.name().clone();
        let view = origin_view(key.origin, log);
        let sender = LinkSender::new(log.slot(), number, name, resume, view, LinkOptions::standard(), rng);
        let link = BackfillLink {
            sender: sender.for_backfill(key.origin),
            last: view.last_confirmed,
            reading: None,
            assists: self.out.get(&key.to).is_some_and(|link| link.awaited.stalled_origin() == Some(key.origin)),
            last_read: (Position::EARLIEST, Position::EARLIEST),
        };
        self.backfill.0.insert(key.clone(), link);
        self.with_backfill(&key, log, env, LinkSender::handle_connected);
    }

    fn with_backfill(
        &mut self,
        key: &BackfillKey,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
        act: impl FnOnce(&mut LinkSender, Now, &mut Effects<LinkEffect>),
    ) {
        let mut fx = Effects::new();
        if let Some(link) = self.backfill.0.get_mut(key) {
            act(&mut link.sender, env.now, &mut fx);
        }
        while !fx.is_empty() {
            for effect in fx.take() {
                match effect {
                    LinkEffect::Send(frame) => {
                        if let RegionFrame::Entry { data, .. } = &frame {
                            log.count_egress(Amount::of_entry(data));
                        }
                        send(env.out, &key.to, with_generation(frame, env.core));
                    }
                    LinkEffect::ReadFrom { id, from, entries_max, bytes_max } => {
                        let reading = LinkRead { id, from, entries_max, bytes_max };
                        self.read_backfill(key, reading, &mut fx, log, env);
                    }
                    // No cursor is kept: the target region reports its position whenever a link opens.
                    LinkEffect::Acked(_) | LinkEffect::Rewound(_) => (),
                    LinkEffect::Alarm(alarm) => {
                        let origin = env.core.region_names.get(&key.origin).map_or("unknown", RegionName::as_str);
                        let text =
                            format!("entries of region {origin} in {} for region {}: {alarm}", log.name(), key.to);
                        env.out.alarm(text);
                    }
                }
            }
        }
        // Entries that the target was to get may be gone from the compacted log by now.
        if let Some((link, own)) = self.backfill.0.get(key).filter(|link| link.is_done()).zip(self.out.get_mut(&key.to))
        {
            own.awaited.entries.record_arrival(key.origin, link.last);
            own.track_awaited(&key.to, log, env);
        }
    }

    /// Reads from the earliest local position at which the wanted entry can be.
    fn read_backfill(
        &mut self,
        key: &BackfillKey,
        reading: LinkRead,
        fx: &mut Effects<LinkEffect>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(link) = self.backfill.0.get_mut(key) else { return };
        let index = &log.state().origin_index;
        let dropped = log.chain().dropped_up_to();
        let is_in_ledgers = matches!(index.find(reading.from.previous()), OriginLookup::At(at) | OriginLookup::Within(at, _) if at >= dropped);
        let at = if values::can_copy(log) && !is_in_ledgers {
            Some(if reading.from >= link.last_read.0 { link.last_read.1 } else { Position::EARLIEST })
        } else {
            index.first_from(reading.from.max(Position::new(LedgerId::compose(key.origin, 0), 0)))
        };
        match at {
            Some(at) => self.scan_backfill(key, reading, at, fx, log, env),
            None => link.sender.handle_read(env.now, reading.id, Ok(Vec::new()), fx),
        }
    }

    /// Reads until it finds an entry of the origin or reaches the end of the log.
    fn scan_backfill(
        &mut self,
        key: &BackfillKey,
        reading: LinkRead,
        at: Position,
        fx: &mut Effects<LinkEffect>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let mut next = Some(at);
        while let Some(from) = next {
            match values::read(Requester::Backfill, LinkRead { from, ..reading }, values::can_copy(log), env.now, log) {
                Ok(result) => next = self.take_backfill(key, reading, result, fx, log, env),
                Err(ticket) => {
                    return self
                        .backfill
                        .0
                        .get_mut(key)
                        .into_iter()
                        .for_each(|link| link.reading = Some((ticket, reading)));
                }
            }
        }
    }

    /// Passes the origin's entries of a read to the sender. If it has none, returns where to read next.
    fn take_backfill(
        &mut self,
        key: &BackfillKey,
        reading: LinkRead,
        result: Result<Vec<Entry>, ReadFailed>,
        fx: &mut Effects<LinkEffect>,
        log: &TopicLog,
        env: &TopicEnv<'_>,
    ) -> Option<Position> {
        let limit = match self.out.get(&key.to).filter(|_| has_one_order(log, env.core)) {
            Some(own) if own.awaited.keeps_order(env.now.mono) && !own.is_suspended => own.passed(), // I2
            _ => Position::LATEST,
        };
        let link = self.backfill.0.get_mut(key)?;
        let last = result.as_ref().ok().and_then(|entries| entries.last()).map(|entry| entry.position);
        let Ok(found) = result.map(|entries| entries_of(key, reading.from, entries, log)) else {
            link.sender.handle_read(env.now, reading.id, Err(ReadFailed), fx);
            return None;
        };
        match found.first() {
            None if last.is_some() => return last.map(Position::next),
            Some((local, _)) if *local > limit => {
                link.last_read = (reading.from, *local);
                link.sender.handle_throttled(env.now, reading.id, env.now.mono + ORDER_INTERVAL, fx);
                return None;
            }
            Some((local, _)) => link.last_read = (reading.from, *local),
            None => (),
        }
        let passed = found.into_iter().take_while(|(local, _)| *local <= limit).map(|(_, entry)| entry);
        link.sender.handle_read(env.now, reading.id, Ok(passed.collect()), fx);
        None
    }

    pub(crate) fn handle_backfill_read(&mut self, done: Completion, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let found = self.backfill.0.iter_mut().find_map(|(key, link)| {
            link.reading.take_if(|(own, _)| *own == done.ticket()).map(|(_, reading)| (key.clone(), reading))
        });
        let Some((key, reading)) = found else { return };
        let mut fx = Effects::new();
        if let Some(next) = self.take_backfill(&key, reading, values::completed(done, log), &mut fx, log, env) {
            self.scan_backfill(&key, reading, next, &mut fx, log, env);
        }
        self.with_backfill(&key, log, env, |_, _, all| fx.take().into_iter().for_each(|effect| all.push(effect)));
    }

    /// Handles a response frame; false if it is not for a backfill link.
    pub(crate) fn handle_backfill_frame(
        &mut self,
        frame: &RegionFrame,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let number = frame.link().map(link_number);
        let found = self.backfill.0.iter().find(|(_, link)| Some(link.sender.number()) == number);
        let Some(key) = found.map(|(key, _)| key.clone()) else { return false };
        self.with_backfill(&key, log, env, |sender, now, fx| sender.handle_frame(now, frame, fx));
        true
    }

    /// Called when the log grew or was trimmed.
    pub(crate) fn wake_backfill(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        for key in self.backfill.0.keys().cloned().collect::<Vec<_>>() {
            let view = origin_view(key.origin, log);
            self.with_backfill(&key, log, env, |sender, now, fx| sender.handle_log(now, view, fx));
        }
    }

    pub(crate) fn on_backfill_deadline(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let due = |link: &BackfillLink| link.sender.next_deadline().is_some_and(|at| at <= env.now.mono);
        let links = self.backfill.0.iter().filter(|(_, link)| due(link));
        for key in links.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.with_backfill(&key, log, env, LinkSender::on_deadline);
        }
    }
}

/// The part of the log that `origin` published, in origin positions.
fn origin_view(origin: RegionId, log: &TopicLog) -> LogView {
    let trimmed_up_to = match values::can_copy(log) {
        true => Position::EARLIEST,
        false => log.state().origin_index.trimmed_up_to(origin, log.ledger().store().trimmed_up_to()),
    };
    let last_confirmed = log.state().origins.durable(origin).unwrap_or(Position::EARLIEST);
    LogView { trimmed_up_to, freed_up_to: trimmed_up_to, last_confirmed, messages_end: log.state().next_index }
}

/// The entries that `origin` published, starting at `from`, under their origin positions. Each comes with its local one.
fn entries_of(
    BackfillKey { to, origin }: &BackfillKey,
    from: Position,
    entries: Vec<Entry>,
    log: &TopicLog,
) -> Vec<(Position, LinkEntry)> {
    let of_origin = entries.into_iter().filter_map(|entry| {
        let head = StoredHead::decode(&entry.data.head).ok()?;
        let name = log.origin_of(entry.position, &head)?;
        let name = Some(name.position).filter(|position| name.region == *origin && *position >= from)?;
        // An exact copy also has the aborted entries of its primary.
        let is_aborted = entry.position <= log.common_end() && log.is_aborted(entry.position);
        let forward = if is_aborted { link::Forward::Skip } else { forward_to(&entry, to) };
        let messages_end = head.index + 1;
        let published_ms = head.broker_timestamp_ms;
        Some((entry.position, LinkEntry { position: name, data: entry.data, forward, messages_end, published_ms }))
    });
    of_origin.collect()
}
