//! Backfill: the surviving regions exchange the entries of a region that is unreachable, or was removed from the topic.
//!
//! While a region is reachable, its own links replicate its entries. Once it is not, the others may hold different amounts of its
//! last entries. Of the regions that have the most, the one with the lowest number sends the rest. Backfill links use origin
//! positions, so a receiver accepts the exact successor from any sender, and the origin can resume normally when it returns.
//!
//! **Invariants**
//! - I1  a link exists while the origin is unreachable or removed, and the target region is known to lack some of its entries.
//!
//! **Out of scope**  Retention of these entries (`links`: the target region's cursor waits for them).

use super::rates::LinkRead;
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use crate::replication::links::{Links, send, with_generation};
use api::usage::Amount;
use base::{Effects, LedgerId, Mono, Now, Position, RegionId, RegionName, RequestId, earliest};
use context::BrokerContext;
use context::outbox::{Outbox, TopicEvent};
use link::{
    LinkEffect, LinkEntry, LinkOptions, LinkResume, LinkSender, LogView, ReadFailed, backfill_source, link_number,
};
use managed::{Entry, Read, ReadId};
use std::collections::{BTreeMap, BTreeSet};
use subscription::outflow::forward_to;
use wire::region::RegionFrame;
use wire::stored::StoredHead;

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
    reading: Option<(ReadId, LinkRead)>,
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
        let is_behind = |own: &BackfillLink| own.sender.resume().mark_delete < own.last;
        let behind = self.backfill.0.iter().filter(|(key, own)| key.to == *to && is_behind(own));
        behind.map(|(key, _)| link.awaited.entries_of(key.origin)).sum()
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
        wanted
    }

    fn start_backfill(&mut self, key: BackfillKey, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let number = env.core.next_link_number();
        env.out.notify(TopicEvent::LinkStarted { slot: log.slot(), number });
        let rng = log.fork_rng(&format!("{} of {}", key.to, key.origin.0));
        let resume = LinkResume::starting_after(Position::EARLIEST, 0);
        let (name, view) = (log.name().clone(), origin_view(key.origin, log));
        let sender = LinkSender::new(log.slot(), number, name, resume, view, LinkOptions::standard(), rng);
        let link = BackfillLink { sender: sender.for_backfill(key.origin), last: view.last_confirmed, reading: None };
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
        let first = Position::new(LedgerId::compose(key.origin, 0), 0);
        match log.state().origin_index.first_from(reading.from.max(first)) {
            Some(at) => self.scan_backfill(key, reading, at, fx, log, env),
            None => self.complete_backfill_read(key, reading.id, Ok(Vec::new()), fx, env.now),
        }
    }

    /// Reads until it finds an entry of the origin or reaches the end of the log.
    fn scan_backfill(
        &mut self,
        key: &BackfillKey,
        reading: LinkRead,
        mut at: Position,
        fx: &mut Effects<LinkEffect>,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        loop {
            let read = log.read(Requester::Backfill, env.now, at, reading.entries_max, reading.bytes_max);
            let result = match read {
                Read::Pending(read) => {
                    if let Some(link) = self.backfill.0.get_mut(key) {
                        link.reading = Some((read, reading));
                    }
                    return;
                }
                Read::AtTail => Ok(Vec::new()),
                Read::Busy => Err(ReadFailed),
                Read::Ready(entries) => {
                    let last = entries.last().map(|entry| entry.position);
                    let found = entries_of(key, reading.from, entries);
                    if let Some(last) = last.filter(|_| found.is_empty()) {
                        at = last.next();
                        continue;
                    }
                    Ok(found)
                }
            };
            return self.complete_backfill_read(key, reading.id, result, fx, env.now);
        }
    }

    fn complete_backfill_read(
        &mut self,
        key: &BackfillKey,
        id: RequestId,
        result: Result<Vec<LinkEntry>, ReadFailed>,
        fx: &mut Effects<LinkEffect>,
        now: Now,
    ) {
        if let Some(link) = self.backfill.0.get_mut(key) {
            link.sender.handle_read(now, id, result, fx);
        }
    }

    pub(crate) fn handle_backfill_read(
        &mut self,
        read: ReadId,
        result: ReadResult,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let is_for = |link: &BackfillLink| link.reading.is_some_and(|(own, _)| own == read);
        let found = self.backfill.0.iter_mut().find(|(_, link)| is_for(link));
        let Some((key, (_, reading))) = found.and_then(|(key, link)| Some((key.clone(), link.reading.take()?))) else {
            return;
        };
        let entries = result.map_err(|_| ReadFailed);
        let last = entries.as_ref().ok().and_then(|entries| entries.last()).map(|entry| entry.position);
        let found = entries.map(|entries| entries_of(&key, reading.from, entries));
        let mut fx = Effects::new();
        match last.filter(|_| found.as_ref().is_ok_and(Vec::is_empty)) {
            Some(last) => self.scan_backfill(&key, reading, last.next(), &mut fx, log, env),
            None => self.complete_backfill_read(&key, reading.id, found, &mut fx, env.now),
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
    let trimmed_up_to = log.state().origin_index.trimmed_up_to(origin, log.ledger().store().trimmed_up_to());
    let last_confirmed = log.state().origins.durable(origin).unwrap_or(Position::EARLIEST);
    LogView { trimmed_up_to, freed_up_to: trimmed_up_to, last_confirmed, messages_end: log.state().next_index }
}

/// The entries that `origin` published, starting at `from`, under their origin positions.
fn entries_of(BackfillKey { to, origin }: &BackfillKey, from: Position, entries: Vec<Entry>) -> Vec<LinkEntry> {
    let of_origin = entries.into_iter().filter_map(|entry| {
        let head = StoredHead::decode(&entry.data.head).ok()?;
        let name = head.origin.filter(|name| name.region == *origin && name.position >= from)?.position;
        let forward = forward_to(&entry, to);
        let (messages_end, published_ms) = (head.index + 1, head.broker_timestamp_ms);
        Some(LinkEntry { position: name, data: entry.data, forward, messages_end, published_ms })
    });
    of_origin.collect()
}
