//! One test region: its own log, its replicas of other regions' entries, and its link senders and receivers.

use super::name;
use base::{
    Effects, EntryData, LedgerId, Mono, Now, OwnerId, Position, RegionId, RegionName, RequestId, Rng, TopicName,
};
use bytes::Bytes;
use link::{
    EntryAction, Forward, LinkEffect, LinkEntry, LinkOptions, LinkPhase, LinkReceiver, LinkResume, LinkSender, LogView,
    OriginTracker, ReceiverEffect, ReceiverOptions, RelayEffect, RelayRouter, link_number,
};
use std::collections::{BTreeMap, BTreeSet};
use wire::region::RegionFrame;
use wire::stored::Origin;

const OWNER: OwnerId = OwnerId(9);

#[derive(Clone, Debug)]
struct Published {
    position: Position,
    data: EntryData,
    to: Option<BTreeSet<usize>>,
}

struct OutgoingLink {
    sender: LinkSender,
    cursor: LinkResume,
    reads: Vec<(RequestId, Position, u32)>,
}

pub(super) struct TestRegion {
    index: usize,
    regions: usize,
    rng: Rng,
    incarnations: u64,
    log: Vec<Published>,
    replicas: BTreeMap<usize, Vec<Position>>,
    tracker: OriginTracker,
    router: RelayRouter,
    out: BTreeMap<usize, OutgoingLink>,
    incoming: BTreeMap<RegionName, LinkReceiver>,
    sent: Vec<RelayEffect>,
}

pub(super) fn number(index: usize) -> RegionId {
    RegionId(u8::try_from(index).expect("few regions") + 1)
}

impl TestRegion {
    pub(super) fn new(index: usize, regions: usize, rng: &Rng) -> Self {
        let mut site = Self {
            index,
            regions,
            rng: rng.fork(&format!("site {index}")),
            incarnations: 0,
            log: Vec::new(),
            replicas: BTreeMap::new(),
            tracker: OriginTracker::new(),
            router: RelayRouter::new(name(index)),
            out: BTreeMap::new(),
            incoming: BTreeMap::new(),
            sent: Vec::new(),
        };
        site.restart(Now { mono: Mono(1), wall_ms: 1 });
        site
    }

    /// Keeps only durable state: log, replicas and cursors.
    pub(super) fn restart(&mut self, now: Now) {
        self.incarnations += 1;
        self.router = RelayRouter::new(name(self.index));
        self.incoming = BTreeMap::new();
        self.sent = Vec::new();
        let own = self.index;
        for to in (0..self.regions).filter(|to| *to != own) {
            let cursor =
                self.out.get(&to).map_or_else(|| LinkResume::starting_after(Position::EARLIEST, 0), |out| out.cursor);
            let topic = TopicName::parse("persistent://acme/orders/t").expect("a name");
            let rng = self.rng.fork(&format!("life {} to {to}", self.incarnations));
            let link = self.incarnations * 100 + to as u64;
            let mut sender = LinkSender::new(OWNER, link, topic, cursor, self.view(), LinkOptions::standard(), rng);
            let mut fx = Effects::new();
            sender.handle_disconnected(now, &mut fx);
            self.out.insert(to, OutgoingLink { sender, cursor, reads: Vec::new() });
            self.run(to, fx);
        }
    }

    fn view(&self) -> LogView {
        let last_confirmed = self.log.last().map_or(Position::EARLIEST, |entry| entry.position);
        LogView {
            trimmed_up_to: Position::EARLIEST,
            freed_up_to: Position::EARLIEST,
            last_confirmed,
            messages_end: self.log.len() as u64,
        }
    }

    pub(super) fn publish(&mut self, now: Now, bytes: usize, to: Option<BTreeSet<usize>>) {
        let ledger = LedgerId::compose(number(self.index), 1 + self.log.len() as u64 / 50);
        let position = Position::new(ledger, self.log.len() as i64 % 50);
        let data = EntryData::new(Bytes::from(position.to_string()), Bytes::from(vec![7; bytes]));
        self.log.push(Published { position, data, to });
        let view = self.view();
        self.each(|sender, fx| sender.handle_log(now, view, fx));
    }

    pub(super) fn published_for(&self, to: usize) -> impl Iterator<Item = Position> {
        let wanted = self.log.iter().filter(move |entry| entry.to.as_ref().is_none_or(|chosen| chosen.contains(&to)));
        wanted.map(|entry| entry.position)
    }

    pub(super) fn replica_of(&self, origin: usize) -> &[Position] {
        self.replicas.get(&origin).map(Vec::as_slice).unwrap_or_default()
    }

    pub(super) fn phase(&self, to: usize) -> Option<LinkPhase> {
        self.out.get(&to).map(|out| out.sender.phase())
    }

    // ---- connections ----

    pub(super) fn connected(&mut self, now: Now, region: RegionName) {
        let mut fx = Vec::new();
        self.router.handle_up(region, &mut fx);
        self.apply_effects(now, fx).expect("no frames");
    }

    pub(super) fn disconnected(&mut self, now: Now, region: &RegionName) {
        let mut fx = Vec::new();
        self.router.handle_down(region, "cut", &mut fx);
        self.apply_effects(now, fx).expect("no frames");
    }

    pub(super) fn receive(&mut self, now: Now, from: RegionName, frame: RegionFrame) -> Result<(), String> {
        let mut fx = Vec::new();
        self.router.handle_frame(from, frame, &mut fx);
        self.apply_effects(now, fx)
    }

    pub(super) fn take_sent(&mut self) -> Vec<RelayEffect> {
        std::mem::take(&mut self.sent)
    }

    fn apply_effects(&mut self, now: Now, fx: Vec<RelayEffect>) -> Result<(), String> {
        for effect in fx {
            match effect {
                RelayEffect::Up { region, .. } => {
                    self.with(self.index_of(&region), |sender, fx| sender.handle_connected(now, fx));
                }
                RelayEffect::Down { region, .. } => {
                    self.incoming.remove(&region);
                    self.with(self.index_of(&region), |sender, fx| sender.handle_disconnected(now, fx));
                }
                RelayEffect::Frame { from, frame } => self.handle_frame(now, from, frame)?,
                send @ RelayEffect::Send { .. } => self.sent.push(send),
            }
        }
        Ok(())
    }

    fn index_of(&self, region: &RegionName) -> usize {
        (0..self.regions).find(|index| name(*index) == *region).expect("a region of this net")
    }

    fn send(&mut self, to: &RegionName, frame: RegionFrame) {
        let group = frame.link().map_or(0, link_number);
        if let Some((to, group, frame)) = self.router.send(to.clone(), group, frame) {
            self.sent.push(RelayEffect::Send { to, group, frame });
        }
    }

    // ---- sending ----

    fn each(&mut self, act: impl Fn(&mut LinkSender, &mut Effects<LinkEffect>)) {
        for to in self.out.keys().copied().collect::<Vec<_>>() {
            self.with(to, &act);
        }
    }

    fn with(&mut self, to: usize, act: impl FnOnce(&mut LinkSender, &mut Effects<LinkEffect>)) {
        let mut fx = Effects::new();
        if let Some(out) = self.out.get_mut(&to) {
            act(&mut out.sender, &mut fx);
        }
        self.run(to, fx);
    }

    fn run(&mut self, to: usize, mut fx: Effects<LinkEffect>) {
        for effect in fx.take() {
            let Some(out) = self.out.get_mut(&to) else { return };
            match effect {
                LinkEffect::Send(frame) => self.send(&name(to), frame),
                LinkEffect::ReadFrom { id, from, entries_max, .. } => out.reads.push((id, from, entries_max)),
                LinkEffect::Acked(resume) | LinkEffect::Rewound(resume) => out.cursor = resume,
                LinkEffect::Alarm(_) => (),
            }
        }
    }

    /// Completes the links' outstanding reads.
    pub(super) fn complete_reads(&mut self, now: Now, rng: &mut Rng) {
        for to in self.out.keys().copied().collect::<Vec<_>>() {
            let reads = self.out.get_mut(&to).map(|out| std::mem::take(&mut out.reads)).unwrap_or_default();
            for (id, from, entries_max) in reads {
                let start = self.log.partition_point(|entry| entry.position < from);
                let count = rng.range(1, u64::from(entries_max)) as usize;
                let entries = self.log.iter().enumerate().skip(start).take(count);
                let judged = entries.map(|(index, entry)| LinkEntry {
                    position: entry.position,
                    data: entry.data.clone(),
                    forward: match &entry.to {
                        Some(chosen) if !chosen.contains(&to) => Forward::Skip,
                        _ => Forward::Yes,
                    },
                    messages_end: index as u64 + 1,
                    published_ms: 1,
                });
                let entries = judged.collect();
                self.with(to, |sender, fx| sender.handle_read(now, id, Ok(entries), fx));
            }
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.out.values().all(|out| out.reads.is_empty())
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let senders = self.out.values().filter_map(|out| out.sender.next_deadline());
        senders.chain(self.incoming.values().filter_map(LinkReceiver::next_deadline)).min()
    }

    pub(super) fn on_deadline(&mut self, now: Now) {
        self.each(|sender, fx| {
            if sender.next_deadline().is_some_and(|at| at <= now.mono) {
                sender.on_deadline(now, fx);
            }
        });
    }

    // ---- receiving ----

    fn handle_frame(&mut self, now: Now, from: RegionName, frame: RegionFrame) -> Result<(), String> {
        let mut fx = Effects::new();
        match &frame {
            RegionFrame::Open { link, .. } => {
                if self.incoming.get(&from).is_none_or(|old| old.is_replaced_by(*link)) {
                    let origin = number(self.index_of(&from));
                    let options = ReceiverOptions::standard();
                    let receiver = LinkReceiver::open(*link, origin, 1, options, &self.tracker, &mut fx);
                    self.incoming.insert(from.clone(), receiver);
                }
            }
            RegionFrame::Entry { link, previous, position, data } => {
                let origin = self.index_of(&from);
                let Some(receiver) = self.incoming.get_mut(&from).filter(|receiver| receiver.link() == *link) else {
                    return Ok(());
                };
                let verdict = receiver.handle_entry(now, &self.tracker, *previous, *position, data, &mut fx);
                if verdict == EntryAction::Store {
                    receiver.handle_added(&mut self.tracker, *position, data);
                    self.tracker.persisted(Origin { region: number(origin), position: *position });
                    receiver.handle_persisted(&self.tracker, &mut fx);
                    let copy = self.replicas.entry(origin).or_default();
                    if copy.last() >= Some(position) {
                        return Err(format!("N1: {} stored {position} behind {:?}", self.index, copy.last()));
                    }
                    copy.push(*position);
                }
            }
            RegionFrame::Close { link, .. } if self.incoming.get(&from).is_some_and(|one| one.link() == *link) => {
                self.incoming.remove(&from);
            }
            frame => self.with(self.index_of(&from), |sender, fx| sender.handle_frame(now, frame, fx)),
        }
        for ReceiverEffect::Send(frame) in fx.take() {
            self.send(&from, frame);
        }
        Ok(())
    }
}
