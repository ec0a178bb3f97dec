//! Consumer selection for Shared and Key_Shared subscriptions.
//!
//! Shared uses round robin, but a chunk follows the other chunks of its message (`chunks`). Key_Shared uses the owner of the
//! entry's slot, once no earlier entry of the slot is queued or held by another consumer.
//!
//! **Invariants**
//! - I1  (strict order) an entry is assigned only while no other consumer holds entries of its slot, and no earlier
//!   entry of the slot is in the replay queue or negatively acknowledged (`retrying`).
//! - I2  `ready` holds, by owner, exactly the owned slots with entries in the replay queue whose oldest entry may be
//!   sent to that owner.

use super::capacity::Capacity;
use super::chunks;
use super::chunks::Chunks;
use super::draining::SlotHolders;
use super::key_shared::{KeyRanges, MovedRanges, RangeError};
use super::pace::READ_ENTRIES_MAX;
use super::replay::Replay;
use super::retrying::Retrying;
use super::round_robin::{Readiness, RoundRobin};
use crate::chunks::Source;
use api::client::{ConsumerKey, ConsumerSpec, KeyOrder, KeySharedMode, SubType};
use api::event::{BrokerError, ErrorCode};
use base::{Position, SubscriptionName};
use entry::EntryView;
use std::collections::{BTreeMap, BTreeSet};
use wire::payload::{key_hash, sticky_key_slot};

/// The rule by which consumers are chosen.
#[derive(Debug)]
pub(crate) enum Route {
    RoundRobin(Chunks),
    ByKey(Box<ByKey>),
}

/// Key_Shared routing state.
#[derive(Debug)]
pub(crate) struct ByKey {
    ranges: KeyRanges,
    pub(super) mode: KeyMode,
    holders: SlotHolders,
    retrying: Retrying,
    ready: BTreeMap<ConsumerKey, BTreeSet<u16>>,
    /// The owners in `ready` that are not parked.
    awake: BTreeSet<ConsumerKey>,
    /// Number of slots that finished draining.
    drained_total: u64,
}

/// How slots are assigned; fixed by the first consumer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Split {
    Auto,
    Sticky,
}

/// The Key_Shared settings on which all consumers of a subscription must agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct KeyMode {
    pub split: Split,
    pub order: KeyOrder,
}

impl KeyMode {
    pub(super) fn of(spec: &ConsumerSpec) -> Self {
        let key_shared = spec.key_shared.clone().unwrap_or_default();
        let split = match key_shared.mode {
            KeySharedMode::AutoSplit => Split::Auto,
            KeySharedMode::Sticky(_) => Split::Sticky,
        };
        Self { split, order: key_shared.order }
    }

    pub(super) fn check_joining(self, spec: &ConsumerSpec, name: &SubscriptionName) -> Result<(), BrokerError> {
        if self == Self::of(spec) {
            return Ok(());
        }
        let detail = "its consumers use another Key_Shared mode or another rule for out-of-order delivery";
        Err((ErrorCode::ConsumerBusy, format!("Subscription is of different type: '{name}': {detail}")))
    }
}

impl Route {
    /// The routing that a subscription's first consumer determines.
    pub(super) fn for_first(spec: &ConsumerSpec) -> Self {
        if spec.sub_type != SubType::KeyShared {
            return Self::RoundRobin(Chunks::default());
        }
        Self::ByKey(Box::new(ByKey {
            ranges: KeyRanges::new(),
            mode: KeyMode::of(spec),
            holders: SlotHolders::default(),
            retrying: Retrying::default(),
            ready: BTreeMap::new(),
            awake: BTreeSet::new(),
            drained_total: 0,
        }))
    }

    /// Adds a consumer. The caller has already rejected other modes.
    ///
    /// # Errors
    /// [`RangeError`] if it gets no range; nothing changed then.
    pub(super) fn add(&mut self, spec: &ConsumerSpec, replay: &Replay) -> Result<(), RangeError> {
        let Self::ByKey(by_key) = self else { return Ok(()) };
        let moved = by_key.ranges.add(spec)?;
        by_key.refresh_moved(moved, replay);
        Ok(())
    }

    /// Removes a consumer. The caller has already released its entries.
    pub(super) fn remove(&mut self, key: ConsumerKey, replay: &Replay) {
        let Self::ByKey(by_key) = self else { return };
        let moved = match by_key.mode.split {
            Split::Auto => by_key.ranges.remove_auto(key),
            Split::Sticky => by_key.ranges.remove_sticky(key),
        };
        by_key.refresh_moved(moved, replay);
    }

    pub(super) fn by_key(&self) -> Option<&ByKey> {
        match self {
            Self::RoundRobin(..) => None,
            Self::ByKey(by_key) => Some(by_key),
        }
    }

    /// The slot that keeps related entries together: by key, or by chunked message.
    pub(super) fn slot_of(&self, view: &EntryView) -> u16 {
        match self {
            Self::RoundRobin(..) => chunks::slot_of(view),
            Self::ByKey(_) => sticky_key_slot(key_hash(view)),
        }
    }

    /// Whether entries of a slot may wait for their consumer while later entries go to others.
    pub(super) fn may_wait(&self, slot: u16) -> bool {
        self.by_key().is_some() || slot != chunks::UNCHUNKED
    }

    /// Whether entries with the same key must be sent in order.
    pub(super) fn keeps_key_order(&self) -> bool {
        self.by_key().is_some_and(|by_key| by_key.mode.order == KeyOrder::Strict)
    }

    /// The consumer that gets an entry of `slot` now.
    pub(super) fn choose(
        &mut self,
        slot: u16,
        source: Source,
        replay: &Replay,
        rotation: &mut RoundRobin,
        capacity: &Capacity<'_, '_>,
    ) -> Option<ConsumerKey> {
        let can_take = |key| capacity.readiness(key) == Readiness::Ready;
        match self {
            Self::RoundRobin(chunks) => match chunks.allows(slot, source, replay)? {
                Some(holder) => Some(holder).filter(|holder| can_take(*holder)),
                None => rotation.pick(|key| capacity.readiness(key)),
            },
            Self::ByKey(by_key) => by_key.choose(slot, source, replay).filter(|owner| can_take(*owner)),
        }
    }

    /// Records that an entry of `slot` was sent to `key`.
    pub(super) fn take(&mut self, slot: u16, key: ConsumerKey, replay: &Replay) {
        match self {
            Self::RoundRobin(chunks) => chunks.take(slot, key),
            Self::ByKey(by_key) if by_key.mode.order == KeyOrder::Strict => {
                by_key.holders.take(slot, key);
                by_key.refresh(slot, replay);
            }
            Self::ByKey(_) => (),
        }
    }

    /// Records that `key` no longer holds an entry of `slot`.
    pub(super) fn release(&mut self, slot: u16, key: ConsumerKey, replay: &Replay) {
        match self {
            Self::RoundRobin(chunks) => chunks.release(slot),
            Self::ByKey(by_key) if by_key.mode.order == KeyOrder::Strict => {
                by_key.holders.release(slot);
                if by_key.holders.is_free(slot) && by_key.ranges.owner(slot) != Some(key) {
                    by_key.drained_total += 1;
                }
                by_key.refresh(slot, replay);
            }
            Self::ByKey(_) => (),
        }
    }

    /// Records a negative acknowledgement: later entries of the slot wait until this one is acknowledged. No effect with
    /// out-of-order delivery.
    pub(super) fn retry(&mut self, position: Position, slot: u16, replay: &Replay) {
        if let Self::ByKey(by_key) = self
            && by_key.mode.order == KeyOrder::Strict
        {
            by_key.retrying.insert(position, slot);
            by_key.refresh(slot, replay);
        }
    }

    /// An entry is acknowledged, or gone from the log.
    pub(super) fn resolve(&mut self, position: Position, replay: &Replay) {
        if let Self::ByKey(by_key) = self
            && let Some(slot) = by_key.retrying.remove(position)
        {
            by_key.refresh(slot, replay);
        }
    }

    /// Like [`Self::resolve`], for all entries up to `position`.
    pub(super) fn resolve_up_to(&mut self, position: Position, replay: &Replay) {
        let tracked = self.by_key().map(|by_key| by_key.retrying.up_to(position)).unwrap_or_default();
        for position in tracked {
            self.resolve(position, replay);
        }
    }

    /// Updates `ready` after the replay queue changed for `slot`.
    pub(super) fn refresh(&mut self, slot: u16, replay: &Replay) {
        if let Self::ByKey(by_key) = self {
            by_key.refresh(slot, replay);
        }
    }

    /// The consumer may be able to take messages again.
    pub(super) fn resume(&mut self, key: ConsumerKey) {
        if let Self::ByKey(by_key) = self
            && by_key.ready.contains_key(&key)
        {
            by_key.awake.insert(key);
        }
    }

    /// As many waiting entries as one read fetches that could be sent now, ascending. `permits` is the total of all consumers. The
    /// entries up to `after` cannot be read.
    pub(super) fn candidates(
        &mut self,
        replay: &Replay,
        after: Position,
        permits: usize,
        rotation: &mut RoundRobin,
        capacity: &Capacity<'_, '_>,
    ) -> Vec<Position> {
        if replay.len() == 0 {
            return Vec::new();
        }
        let count = READ_ENTRIES_MAX as usize;
        match self {
            Self::RoundRobin(chunks) => {
                let can_take = |key| capacity.readiness(key) == Readiness::Ready;
                chunks.candidates((replay, after), count.min(permits), can_take)
            }
            Self::ByKey(by_key) => by_key.candidates(replay, after, count, rotation, capacity),
        }
    }
}

impl ByKey {
    pub(super) fn ranges(&self) -> &KeyRanges {
        &self.ranges
    }

    pub(super) fn retrying(&self) -> &Retrying {
        &self.retrying
    }

    pub(super) fn drained_total(&self) -> u64 {
        self.drained_total
    }

    /// Slots that wait for a former owner, with that owner and how many new entries had to wait.
    pub(super) fn draining(&self) -> impl Iterator<Item = (u16, ConsumerKey, u32)> + '_ {
        self.holders.iter().filter(|(slot, holder, _)| self.ranges.owner(*slot) != Some(*holder))
    }

    /// The owner of `slot` when the entry may go to it (I1).
    fn choose(&mut self, slot: u16, source: Source, replay: &Replay) -> Option<ConsumerKey> {
        let owner = self.ranges.owner(slot)?;
        if self.mode.order == KeyOrder::Relaxed {
            return Some(owner);
        }
        let waiting = replay.first_of(slot);
        let (position, is_next) = match source {
            Source::Log(position) => (position, waiting.is_none()),
            Source::Replay(position) => (position, waiting == Some(position)),
        };
        if !self.holders.allows(slot, owner) {
            self.holders.record_blocked(slot);
            return None;
        }
        (is_next && self.retrying.may_dispatch(slot) && self.is_unblocked(slot, position)).then_some(owner)
    }

    /// Whether no earlier entry of the slot is negatively acknowledged.
    fn is_unblocked(&self, slot: u16, position: Position) -> bool {
        self.retrying.last_allowed(slot).is_none_or(|last| position <= last)
    }

    fn refresh(&mut self, slot: u16, replay: &Replay) {
        if self.ready.is_empty() && replay.len() == 0 {
            return; // Fast path, taken for most messages: nothing is waiting.
        }
        let Some(owner) = self.ranges.owner(slot) else { return };
        let is_ready = replay.first_of(slot).is_some_and(|first| {
            self.mode.order == KeyOrder::Relaxed || (self.holders.allows(slot, owner) && self.is_unblocked(slot, first))
        });
        if is_ready {
            self.ready.entry(owner).or_default().insert(slot); // I2
            self.awake.insert(owner);
        } else {
            self.remove_ready(owner, slot);
        }
    }

    fn remove_ready(&mut self, owner: ConsumerKey, slot: u16) {
        let Some(slots) = self.ready.get_mut(&owner) else { return };
        let was_ready = slots.remove(&slot);
        if was_ready && slots.is_empty() {
            self.ready.remove(&owner);
            self.awake.remove(&owner);
        }
    }

    /// Updates `ready` for ranges that changed owner.
    fn refresh_moved(&mut self, moved: MovedRanges, replay: &Replay) {
        for (range, former) in moved {
            for slot in replay.occupied_slots(range.start..=range.end) {
                self.remove_ready(former, slot);
                self.refresh(slot, replay);
            }
        }
    }

    /// Up to `count` owners that can take a waiting entry. Those that cannot are parked until resumed.
    fn ready_owners(
        &mut self,
        count: usize,
        rotation: &mut RoundRobin,
        capacity: &Capacity<'_, '_>,
    ) -> Vec<ConsumerKey> {
        let mut able = Vec::new();
        let mut unable = Vec::new();
        for &owner in &self.awake {
            let readiness = capacity.readiness(owner);
            if readiness != Readiness::Ready {
                rotation.park(owner, readiness);
                unable.push(owner);
            } else if self
                .ready
                .get(&owner)
                .is_some_and(|slots| slots.iter().any(|slot| self.retrying.may_dispatch(*slot)))
            {
                able.push(owner);
            }
            if able.len() == count {
                break;
            }
        }
        for owner in unable {
            self.awake.remove(&owner);
        }
        able
    }

    fn candidates(
        &mut self,
        replay: &Replay,
        after: Position,
        count: usize,
        rotation: &mut RoundRobin,
        capacity: &Capacity<'_, '_>,
    ) -> Vec<Position> {
        let able = self.ready_owners(count, rotation, capacity);
        // The owners divide the read, so that one with many waiting entries does not starve the others.
        let share = count / able.len().max(1);
        let mut found = Vec::new();
        for (owner, slots) in able.iter().filter_map(|owner| self.ready.get_key_value(owner)) {
            let mut room = usize::try_from(capacity.permits(*owner)).unwrap_or(0).min(share);
            for slot in slots.iter().filter(|slot| self.retrying.may_dispatch(**slot)) {
                if room == 0 {
                    break;
                }
                let before = found.len();
                let unblocked = |position: &Position| *position > after && self.is_unblocked(*slot, *position);
                found.extend(replay.of(*slot).take_while(unblocked).take(room));
                room -= found.len() - before;
            }
        }
        found.sort_unstable();
        found
    }
}
