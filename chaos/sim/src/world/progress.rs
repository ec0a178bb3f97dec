//! Progress of a run: which clients are subscribed, and which messages are still missing.

use super::{Event, Fault, Phase, World, gateways, objects};
use crate::check::{ViolationKind, check_recovery, owed_messages};
use crate::client::Client;
use crate::history::{AUDIT, MOVER, Message, Moved, ProducerPlan, SubKey};
use crate::queue::{MS, SECOND};
use std::collections::{BTreeMap, BTreeSet};

/// What subscriptions got, counted as the history grows.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// Deliveries that are counted.
    counted: usize,
    got: BTreeMap<SubKey, BTreeSet<Message>>,
}

impl World {
    pub(super) fn subscribed(&self) -> bool {
        let mut clients = self.clients.iter().enumerate();
        clients.all(|(index, client)| match client {
            Client::Producer(_) | Client::Session(_) => true,
            Client::Consumer(consumer) => {
                consumer.was_ready || self.late.waits(index) || self.recreation.readers.contains(&index)
            }
        })
    }

    pub(super) fn is_quiescent(&mut self) -> bool {
        let quiet = self.clients.iter().enumerate().all(|(index, client)| match client {
            _ if self.is_gone(index) => true,
            Client::Producer(producer) => producer.is_done(),
            Client::Consumer(consumer) => consumer.is_quiet(),
            Client::Session(_) => true,
        });
        if self.history.is_recovery {
            return quiet && check_recovery(&self.history).iter().all(|found| found.kind != ViolationKind::Lost);
        }
        quiet && self.missing().is_none() && self.missing_after_loss().is_none() && self.missing_after_move().is_none()
    }

    /// A subscription that follows the primary and lacks messages that all regions have.
    fn missing_after_move(&self) -> Option<(SubKey, usize)> {
        let region = (0..self.regions.len()).find(|region| !self.history.is_lost(*region))?;
        self.history.followed.iter().find_map(|topic| {
            let key = |name: &str| SubKey { region, topic: topic.clone(), name: name.to_owned() };
            let own = self.progress.got.iter().filter(|(sub, _)| sub.name == MOVER && sub.topic == *topic);
            let got: BTreeSet<&Message> = own.flat_map(|(_, got)| got).collect();
            let all = self.progress.got.get(&key(AUDIT))?;
            let missing = all.iter().filter(|message| !got.contains(*message)).count();
            (missing > 0).then(|| (key(MOVER), missing))
        })
    }

    /// A subscription of a lost region that still lacks messages in its new region.
    fn missing_after_loss(&self) -> Option<(SubKey, usize)> {
        let of_lost =
            |moved: &&Moved| self.history.is_lost(moved.from.region) && !self.history.is_lost(moved.to.region);
        self.history.moved.iter().filter(of_lost).find_map(|moved| {
            let got = self.progress.got.get(&moved.to);
            let owed = owed_messages(&self.history, moved);
            let count = owed.iter().filter(|message| !got.is_some_and(|got| got.contains(*message))).count();
            (count > 0).then(|| (moved.to.clone(), count))
        })
    }

    /// Crashes all nodes at once; consumers that never ack then read the durable log from the beginning.
    pub(super) fn begin_read_back(&mut self) {
        self.trace.record(self.now, format_args!("phase read back"));
        self.phase = Phase::ReadBack { since: self.now };
        self.history.read_back = Some(self.step);
        self.progress = Progress { counted: self.history.delivered.len(), got: BTreeMap::new() };
        for host in 0..self.hosts.len() {
            self.crash(host);
            let down_for = self.rng.nemesis.range(10 * MS, SECOND);
            self.queue.schedule(self.now + down_for, Event::Fault(Fault::Restart { host }));
        }
        // Messages in flight to clients prove nothing about durability.
        for conn in self.conns.keys().copied().collect::<Vec<_>>() {
            self.on_client_closed(conn);
        }
    }

    pub(super) fn has_read_back(&mut self) -> bool {
        let back = self.clients.iter().all(|client| match client {
            Client::Producer(_) | Client::Session(_) => true,
            Client::Consumer(consumer) => consumer.has_caught_up(),
        });
        back && self.missing().is_none()
    }

    /// A subscription that has not got everything.
    fn missing(&mut self) -> Option<(SubKey, usize)> {
        for delivered in &self.history.delivered[self.progress.counted..] {
            if !self.progress.got.contains_key(&delivered.sub) {
                self.progress.got.insert(delivered.sub.clone(), BTreeSet::new());
            }
            if let Some(got) = self.progress.got.get_mut(&delivered.sub) {
                got.extend(delivered.messages.iter().cloned());
            }
        }
        self.progress.counted = self.history.delivered.len();
        let reads_back = matches!(self.phase, Phase::ReadBack { .. });
        let subs = self.history.subs.iter().filter(|sub| !self.history.is_lost(sub.region));
        subs.filter(|sub| !reads_back || sub.name == AUDIT).find_map(|sub| {
            if self.options.loses_cached_writes() {
                return self.missing_synced(sub);
            }
            let plans = self.history.producers.iter().enumerate();
            let plans = plans.filter(|(_, plan)| plan.reaches(sub.region, &sub.topic));
            let of_lost = |plan: &ProducerPlan| {
                self.history.is_lost(plan.region) || self.history.has_primary && !self.history.lost.is_empty()
            };
            let counts =
                plans.map(|(index, plan)| if of_lost(plan) { self.survived(index, sub) } else { plan.messages });
            let wanted: u64 = counts.sum();
            let have = self.progress.got.get(sub).map_or(0, BTreeSet::len);
            let missing = usize::try_from(wanted).unwrap_or(usize::MAX).saturating_sub(have);
            (missing > 0).then(|| (sub.clone(), missing))
        })
    }

    /// Counts the messages that a power loss cannot have taken. The others get a fixed time to arrive.
    fn missing_synced(&self, sub: &SubKey) -> Option<(SubKey, usize)> {
        let history = &self.history;
        let got = self.progress.got.get(sub);
        let owed = history.acked.iter().filter(|acked| {
            history.producers[acked.producer].reaches(sub.region, &sub.topic) && !history.was_unsynced(acked)
        });
        let owed = owed.map(|acked| Message { producer: acked.producer, number: acked.last });
        let missing = owed.filter(|message| !got.is_some_and(|got| got.contains(message))).count();
        let is_early =
            matches!(self.phase, Phase::Healed { since } | Phase::ReadBack { since } if self.now < since + 40 * SECOND);
        (missing > 0 || is_early).then(|| (sub.clone(), missing))
    }

    /// How many messages of a lost region's producer must reach a subscription: those in its region or, with backfill, those in
    /// any surviving region.
    fn survived(&self, producer: usize, sub: &SubKey) -> u64 {
        let audits = self.progress.got.iter().filter(|(audit, _)| audit.name == AUDIT && audit.topic == sub.topic);
        let counts = |audit: &SubKey| match self.history.backfills {
            true => !self.history.is_lost(audit.region),
            false => audit.region == sub.region,
        };
        let of_producer = |got: &BTreeSet<Message>| got.iter().filter(|message| message.producer == producer).count();
        let most = audits.filter(|(audit, _)| counts(audit)).map(|(_, got)| of_producer(got)).max();
        most.unwrap_or(0) as u64
    }

    pub(super) fn give_up(&mut self, what: &str) {
        let mut text = what.to_owned();
        if let Some((sub, missing)) = self.missing() {
            text.push_str(&format!("; {sub:?} lacks {missing} messages"));
        }
        if let Some((sub, missing)) = self.missing_after_loss() {
            text.push_str(&format!("; {sub:?} lacks {missing} messages after the loss of its region"));
        }
        if let Some((sub, missing)) = self.missing_after_move() {
            text.push_str(&format!("; {sub:?} lacks {missing} messages wherever it was served"));
        }
        if !self.is_fully_replicated() {
            text.push_str("; the namespace is not replicated to all regions");
        }
        for (index, client) in self.clients.iter().enumerate() {
            match client {
                _ if self.is_gone(index) => (),
                Client::Producer(producer) if !producer.is_done() => text.push_str(&format!("; {}", producer.status())),
                Client::Consumer(consumer) if !consumer.is_quiet() || !consumer.was_ready => {
                    text.push_str(&format!("; {}", consumer.status()));
                }
                _ => (),
            }
        }
        for lacking in
            [self.under_replicated(), objects::backlog(self), gateways::wrong_gateways(self)].into_iter().flatten()
        {
            text.push_str(&format!("; {lacking}"));
        }
        if let Some(operation) = self.operations.unfinished() {
            text.push_str(&format!("; {operation}"));
        }
        text.push_str(&self.apps.status());
        self.history.unfinished = Some(text);
        self.phase = Phase::Over;
    }
}
