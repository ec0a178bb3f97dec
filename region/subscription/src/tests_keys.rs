//! Randomized Key_Shared test: 32 consumers join, leave, negatively acknowledge, return entries, request redelivery and partly
//! acknowledge, over a few hundred keys. After every step the deliveries are checked against these properties:
//!
//! - K1  a key's messages are pending with one consumer at a time.
//! - K2  the first deliveries of a key are in publish order.
//! - K3  after a negative acknowledgement, no later message of the key is delivered until that one is acknowledged.
//! - K4  periodically all consumers acknowledge everything: then all is delivered and nothing is left.
//!
//! With `allowOutOfOrderDelivery` only K4 applies, and that a message is pending with one consumer at a time.

mod checks;

use super::tests_fixture::{Cache, Draft, Fixture, OPTIONS, key};
use super::tests_retrying::handle_nack;
use api::client::{ConsumerSpec, KeyOrder, KeySharedMode, KeySharedSpec, SubType};
use base::{Position, Rng};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::commands::message_id;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{CommandAck, CommandNegativeAck, CommandRedeliverUnacknowledgedMessages, MessageIdData};

const CLIENTS: u64 = 32;
const KEYS: u64 = 300;
/// Joins, leaves, failures and redeliveries of one run.
const CHANGES: usize = 10_000;
/// The backlog is drained after this many changes.
const DRAIN_EVERY: usize = 2_500;

/// One entry. Bits stand for messages.
#[derive(Clone, Copy, Debug)]
struct ModelEntry {
    key: u64,
    all: u64,
    /// Messages not covered by any acknowledgement.
    left: u64,
    holder: Option<u64>,
    redeliveries: u32,
}

/// The model's state of one key.
#[derive(Debug, Default)]
struct ModelKey {
    /// Published and never delivered, oldest first.
    unsent: VecDeque<Position>,
    /// Pending entries per consumer.
    held: BTreeMap<u64, u32>,
    /// Failed and not acknowledged.
    failed: BTreeSet<Position>,
}

struct World {
    mode: KeySharedMode,
    order: KeyOrder,
    bed: Fixture,
    rng: Rng,
    entries: BTreeMap<Position, ModelEntry>,
    keys: BTreeMap<u64, ModelKey>,
    /// Keys of what was added and is not persisted yet.
    drafts: VecDeque<(u64, u32)>,
    /// The pending entries of each connected consumer.
    clients: BTreeMap<u64, BTreeSet<Position>>,
    /// Failed entries that their consumers will ask for again.
    retries: Vec<(u64, Position)>,
    last_published: Option<Position>,
    changes: usize,
    delivered: usize,
}

impl World {
    fn new(mode: KeySharedMode, order: KeyOrder, seed: u64) -> Self {
        Self {
            mode,
            order,
            bed: Fixture::with(OPTIONS, Cache::Large),
            rng: Rng::new(seed),
            entries: BTreeMap::new(),
            keys: BTreeMap::new(),
            drafts: VecDeque::new(),
            clients: BTreeMap::new(),
            retries: Vec::new(),
            last_published: None,
            changes: 0,
            delivered: 0,
        }
    }

    fn step(&mut self) {
        match self.rng.below(100) {
            0..18 => self.publish(),
            18..34 => self.join(),
            34..40 => self.leave(),
            40..54 => self.flow(),
            54..70 => self.ack_some(),
            70..74 => self.ack_all(),
            74..82 => self.redeliver(),
            82..93 => self.fail(),
            _ => self.retry(),
        }
        self.check(); // K1, K2, K3
        if self.rng.one_in(2) {
            self.bed.drive();
        }
        for _ in 0..self.rng.below(6) {
            self.record_published();
            if !self.bed.next_event() {
                break;
            }
            self.check();
        }
        if self.bed.sub.next_deadline().is_some_and(|at| at <= self.bed.now.mono) {
            self.bed.act(|sub, env| sub.on_deadline(env));
            self.check();
        }
    }

    fn publish(&mut self) {
        if self.entries.len() > 3000 {
            return; // Keep entries of unowned keys from filling the look-ahead.
        }
        for _ in 0..self.rng.range(1, 6) {
            let key = self.rng.below(KEYS);
            let batch = if self.rng.one_in(3) { 5 } else { 0 };
            self.bed.add(&Draft { key: Some(format!("key-{key}")), batch, bytes: 10, ..Draft::default() });
            self.drafts.push_back((key, batch));
        }
    }

    fn some_client(&mut self) -> Option<u64> {
        let ids: Vec<u64> = self.clients.keys().copied().collect();
        self.rng.pick(&ids).copied()
    }

    fn join(&mut self) {
        let id = self.rng.range(1, CLIENTS);
        self.join_as(id);
    }

    fn join_as(&mut self, id: u64) {
        if self.clients.contains_key(&id) {
            return;
        }
        let first = i32::try_from((id - 1) * 2048).unwrap();
        let mode = match &self.mode {
            KeySharedMode::Sticky(_) => KeySharedMode::Sticky(vec![(first, first + 99), (first + 100, first + 2047)]),
            KeySharedMode::AutoSplit => KeySharedMode::AutoSplit,
        };
        let key_shared = Some(KeySharedSpec { mode, order: self.order });
        self.clients.insert(id, BTreeSet::new());
        self.bed.join(ConsumerSpec { key_shared, ..Fixture::spec(id, SubType::KeyShared) }).unwrap();
        self.changes += 1;
    }

    fn leave(&mut self) {
        let Some(id) = self.some_client() else { return };
        for position in self.clients.remove(&id).unwrap() {
            self.release(position);
        }
        self.retries.retain(|(client, _)| *client != id);
        if self.clients.is_empty() {
            // The next consumer starts from the unacknowledged entries, in order.
            self.keys.values_mut().for_each(|of_key| of_key.failed.clear());
        }
        self.bed.act(|sub, env| sub.remove_consumer(key(id), env));
        self.changes += 1;
    }

    fn flow(&mut self) {
        let Some(id) = self.some_client() else { return };
        let permits = u32::try_from(self.rng.range(1, 40)).unwrap();
        self.bed.act(|sub, env| sub.handle_flow(key(id), permits, env)).unwrap();
    }

    /// A random subset of one consumer's pending entries.
    fn some_of(&mut self, id: u64) -> Vec<Position> {
        let held: Vec<Position> = self.clients[&id].iter().copied().collect();
        held.into_iter().filter(|_| self.rng.one_in(3)).take(20).collect()
    }

    fn ack_some(&mut self) {
        let Some(id) = self.some_client() else { return };
        let named: Vec<(Position, u64)> = self.some_of(id).into_iter().map(|position| (position, 0)).collect();
        let partly = |(position, _): (Position, u64), rng: &mut Rng, left: u64| {
            (position, if left.count_ones() > 1 && rng.one_in(2) { left & rng.next_u64() } else { 0 })
        };
        let named: Vec<_> = named.into_iter().map(|of| partly(of, &mut self.rng, self.entries[&of.0].left)).collect();
        self.ack(id, &named);
    }

    fn ack_all(&mut self) {
        let Some(id) = self.some_client() else { return };
        let named: Vec<(Position, u64)> = self.clients[&id].iter().map(|position| (*position, 0)).collect();
        self.ack(id, &named);
    }

    /// Acknowledges entries, leaving the given bits unacknowledged.
    fn ack(&mut self, id: u64, named: &[(Position, u64)]) {
        let mut message_id_of = Vec::new();
        for (position, left) in named {
            let ack_set = if *left == 0 { Vec::new() } else { vec![left.cast_signed()] };
            message_id_of.push(MessageIdData { ack_set, ..message_id(*position) });
            let known = self.entries.get_mut(position).unwrap();
            known.left &= left;
            if known.left == 0 {
                self.keys.get_mut(&known.key).unwrap().failed.remove(position);
                self.clients.get_mut(&id).unwrap().remove(position);
                self.release(*position);
                self.entries.remove(position);
            }
        }
        let ack_type = AckType::Individual as i32;
        let consumer_id = key(id).consumer_id;
        let ack = CommandAck { consumer_id, ack_type, message_id: message_id_of, ..CommandAck::default() };
        self.bed.handle_ack(id, ack);
    }

    /// Marks the entry as no longer pending.
    fn release(&mut self, position: Position) {
        let known = self.entries.get_mut(&position).unwrap();
        let held = &mut self.keys.get_mut(&known.key).unwrap().held;
        let holder = known.holder.take().unwrap();
        let entries = held.get_mut(&holder).unwrap();
        *entries -= 1;
        if *entries == 0 {
            held.remove(&holder);
        }
    }

    fn redeliver(&mut self) {
        let Some(id) = self.some_client() else { return };
        let all = self.rng.one_in(4);
        let named = self.some_of(id);
        let positions = if all { self.clients[&id].iter().copied().collect() } else { named };
        self.request_redelivery(id, &positions, all);
    }

    fn request_redelivery(&mut self, id: u64, positions: &[Position], all: bool) {
        if positions.is_empty() {
            return;
        }
        for position in positions {
            self.clients.get_mut(&id).unwrap().remove(position);
            self.release(*position);
            self.entries.get_mut(position).unwrap().redeliveries += 1;
        }
        let message_ids = if all { Vec::new() } else { positions.iter().map(|p| message_id(*p)).collect() };
        let consumer_id = key(id).consumer_id;
        self.bed.handle_redeliver(
            id,
            &CommandRedeliverUnacknowledgedMessages { consumer_id, message_ids, ..Default::default() },
        );
        self.changes += 1;
    }

    /// A consumer nacks one message and, as clients do, returns the key's later ones unless it has already started them.
    fn fail(&mut self) {
        let Some(id) = self.some_client() else { return };
        let held: Vec<Position> = self.clients[&id].iter().copied().collect();
        let Some(failed) = self.rng.pick(&held).copied() else { return };
        let of = self.entries[&failed].key;
        let mut returned: Vec<Position> =
            held.into_iter().filter(|p| *p > failed && self.entries[p].key == of).collect();
        if self.rng.one_in(4) {
            returned.clear();
        }
        for position in &returned {
            self.clients.get_mut(&id).unwrap().remove(position);
            self.release(*position);
        }
        if self.order == KeyOrder::Strict {
            self.keys.get_mut(&of).unwrap().failed.insert(failed);
        }
        self.retries.push((id, failed));
        let ids = |positions: &[Position]| positions.iter().map(|position| message_id(*position)).collect();
        let consumer_id = key(id).consumer_id;
        // Naming returned entries again must have no effect.
        let stale = if self.rng.one_in(4) { returned.clone() } else { Vec::new() };
        handle_nack(
            &mut self.bed,
            id,
            &CommandNegativeAck { consumer_id, negative_acked: ids(&[failed]), returned: ids(&returned) },
        );
        if !stale.is_empty() && self.bed.delivered.is_empty() {
            handle_nack(
                &mut self.bed,
                id,
                &CommandNegativeAck { consumer_id, negative_acked: ids(&stale), returned: ids(&stale) },
            );
        }
        self.changes += 1;
    }

    /// Requests redelivery of a failed message.
    fn retry(&mut self) {
        if self.retries.is_empty() {
            return;
        }
        let at = usize::try_from(self.rng.below(self.retries.len() as u64)).unwrap();
        let (id, position) = self.retries.swap_remove(at);
        if self.clients.get(&id).is_some_and(|held| held.contains(&position)) {
            self.request_redelivery(id, &[position], false);
        }
    }

    /// K4: all consumers connect and acknowledge everything.
    fn drain(&mut self) {
        self.retries.clear();
        (1..=CLIENTS).for_each(|id| self.join_as(id));
        for _ in 0..200 {
            for id in 1..=CLIENTS {
                self.bed.act(|sub, env| sub.handle_flow(key(id), 100, env)).unwrap();
                self.check();
                let held: Vec<(Position, u64)> = self.clients[&id].iter().map(|position| (*position, 0)).collect();
                self.ack(id, &held);
            }
            self.settle();
            if self.entries.is_empty() && self.bed.backlog() == 0 {
                return;
            }
        }
        panic!("K4: {} entries never delivered or never acked: {:?}", self.entries.len(), self.entries.iter().next());
    }

    fn settle(&mut self) {
        loop {
            self.bed.drive();
            self.record_published();
            let handled = self.bed.next_event();
            self.check();
            match self.bed.sub.next_deadline() {
                Some(at) if at <= self.bed.now.mono => self.bed.act(|sub, env| sub.on_deadline(env)),
                Some(_) if !handled => self.bed.skip_time(20),
                None if !handled => return,
                _ => {}
            }
            self.check();
        }
    }
}

fn run(mode: &KeySharedMode, order: KeyOrder, seed: u64) {
    let mut world = World::new(mode.clone(), order, seed);
    let mut drained = 0;
    while world.changes < CHANGES {
        world.step();
        if world.changes / DRAIN_EVERY > drained {
            drained = world.changes / DRAIN_EVERY;
            world.drain();
        }
    }
    world.drain();
    assert!(world.delivered > CHANGES, "the run does something: {} deliveries", world.delivered);
    let stats = world.bed.sub.stats(&world.bed.log, world.bed.now);
    assert_eq!((stats.backlog.unacked_messages, stats.backlog.msg_in_replay), (0, 0));
    assert_eq!((stats.retrying.retrying_hashes_count, stats.draining.draining_hashes_count), (0, 0));
}

#[test]
fn keys_keep_their_order_while_32_consumers_come_and_go_10000_times() {
    run(&KeySharedMode::AutoSplit, KeyOrder::Strict, 1);
}

#[test]
fn keys_keep_their_order_while_consumers_of_named_ranges_come_and_go() {
    run(&KeySharedMode::Sticky(Vec::new()), KeyOrder::Strict, 2);
}

#[test]
fn without_order_nothing_is_lost_while_consumers_come_and_go() {
    run(&KeySharedMode::AutoSplit, KeyOrder::Relaxed, 3);
}
