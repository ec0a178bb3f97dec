//! Translation of message ids that clients got in another region.
//!
//! An id contains a ledger id, which identifies its region. Each region reports to the others where it stored their entries and
//! those of third regions. So an id, and the entries that preceded it there, can be resolved here even after that region is lost.
//!
//! **Invariants**
//! - I1  resuming from a foreign id delivers every entry that did not precede it in the region that issued it. If two regions
//!   publish, their entries are ordered differently here, so some may be redelivered.
//! - I2  a cumulative acknowledgement covers exactly the entries up to its id in the region that issued it.
//! - I3  after a start by id, the entry that it names is delivered under that id, and later entries under higher ids.

use crate::{Topic, TopicEnv};
use api::admin_command::StartAt;
use api::client::Durability;
use api::io::BrokerEffect;
use api::request::{AckedId, AckedIds};
use base::{LedgerId, Position, RegionName};
use bytes::Bytes;
use cursors::{IdRange, OriginIndex, OriginLookup, PositionMap, PositionMapAck, decode_id};
use managed::CursorId;
use subscription::env::SubId;
use wire::region::RegionFrame;

/// Maximum entries that one cumulative acknowledgement of a foreign id covers.
pub const ENTRIES_MAX: usize = 100_000;

impl Topic {
    /// Handles a region's report of where it stored the entries of other regions.
    pub(super) fn handle_remote_positions(
        &mut self,
        from: &RegionName,
        link: u64,
        payload: &Bytes,
        env: &mut TopicEnv<'_>,
    ) {
        let (Ok(PositionMap(stretches)), Some(region)) = (PositionMap::decode(payload), env.core.region_number(from))
        else {
            return;
        };
        let remote = self.log.remote_indexes.entry(region).or_insert_with(|| OriginIndex::new(region));
        stretches.into_iter().for_each(|stretch| remote.observe_range(stretch));
        let payload = PositionMapAck(remote.last_local()).encode().into();
        let frame = RegionFrame::AckSyncReply { link, payload };
        env.out.effect(BrokerEffect::Region { to: from.clone(), group: link::link_number(link), frame });
        self.apply_remote_positions(from, env);
    }

    /// Whether another region issued this id. "Earliest" and "latest" belong to no region.
    fn is_foreign(&self, id: Position) -> bool {
        IdRange::of(id).is_some_and(|range| range.region != self.log.origin_index.own())
    }

    /// The entry that an id names, whichever region issued it and in whichever generation.
    pub(super) fn find_by_id(&self, id: Position) -> OriginLookup {
        let (_, id) = decode_id(id);
        let remote = self.log.remote_indexes.get(&id.ledger.region());
        self.log.origin_index.find(remote.and_then(|remote| remote.origin_of(id)).unwrap_or(id))
    }

    /// The position of the entry that an id names; its position in the other region if the entry is not found here.
    pub(super) fn local_position(&self, id: Position) -> Position {
        match self.is_foreign(id).then(|| self.find_by_id(id)) {
            Some(OriginLookup::At(position)) => position,
            _ => decode_id(id).1,
        }
    }

    pub(super) fn local_positions(&self, ids: &[Position]) -> Vec<Position> {
        ids.iter().map(|id| self.local_position(*id)).collect()
    }

    /// Per origin region, the last entry at or before `id` in the issuing region. Always known for that region's own entries.
    fn remote_floors(&self, id: Position) -> Vec<Position> {
        self.log.remote_indexes.get(&id.ledger.region()).map_or_else(|| vec![id], |remote| remote.floors(id))
    }

    /// Translates a start position into local positions.
    pub(crate) fn local_start(&self, start: StartAt) -> StartAt {
        let (start, before) = match start {
            StartAt::Position(id) => {
                let (_, at) = decode_id(id);
                (StartAt::Position(at), Position::new(at.ledger, at.entry.0 - 1))
            }
            StartAt::After(id) => (StartAt::After(decode_id(id).1), decode_id(id).1),
            StartAt::Earliest | StartAt::Latest | StartAt::Time(_) => return start,
        };
        if !self.is_foreign(before) {
            return start;
        }
        let (names, last) = (&self.log.origin_index, self.ledger.last_confirmed());
        let (own, mut floors): (Vec<_>, Vec<_>) =
            self.remote_floors(before).into_iter().partition(|floor| floor.ledger.region() == names.own());
        // This region's next entry is not simply the one after its floor: entries of other regions may lie between.
        let after = own.first().copied().unwrap_or(Position::EARLIEST);
        let next_own = names.first_own_after(after, self.ledger.ledgers_from(after.ledger).map(last_entry));
        floors.push(next_own.map_or(last, Position::previous));
        names.first_above(&floors, last).map_or(StartAt::Latest, StartAt::Position) // I1
    }

    /// The position of the entry that `start` names, if that is the first one after `mark_delete`.
    pub(super) fn named_start(&self, start: StartAt, mark_delete: Position) -> Option<Position> {
        let StartAt::Position(id) = start else { return None };
        Some(self.local_position(id)).filter(|position| *position == self.ledger.next_position(mark_delete))
    }

    /// A reader starts, or a consumer seeks, at `start`: the ids that follow are to be above its id (I3). False when it has no valid id.
    pub(super) fn continue_ids_above(&mut self, id: SubId, start: StartAt, env: &mut TopicEnv<'_>) -> bool {
        let (StartAt::Position(start_id) | StartAt::After(start_id)) = start else { return false };
        let (Some(range), Some(sub)) = (IdRange::of(start_id), self.subs.by_id.get_mut(&id)) else { return false };
        let region = self.log.origin_index.own();
        if sub.durability() == Durability::NonDurable {
            // A reader names its last id whenever it reconnects, so nothing needs to be stored.
            sub.ids_mut().generation = range.continued_in(region).generation;
            return true;
        }
        range <= IdRange { generation: sub.ids().generation, region } || self.claim_ids_above(id, range, env)
    }

    /// The entry that `start` names is delivered under the client's id for it, if it is the first one after `mark_delete` (I3).
    pub(super) fn keep_start_id(&mut self, id: SubId, start: StartAt, mark_delete: Position) {
        if let (StartAt::Position(start_id), Some(position)) = (start, self.named_start(start, mark_delete))
            && let Some(sub) = self.subs.by_id.get_mut(&id)
        {
            sub.ids_mut().start_at(position, start_id);
        }
    }

    /// Translates an acknowledgement into local positions.
    pub(crate) fn local_ack(&self, acked: AckedIds, cursor: CursorId) -> AckedIds {
        match acked {
            AckedIds::Individual(ids) => AckedIds::Individual(self.local_ack_ids(ids)),
            AckedIds::Cumulative(id) => {
                let id = AckedId { position: decode_id(id.position).1, ..id };
                match self.is_foreign(id.position).then(|| self.find_by_id(id.position)) {
                    None => AckedIds::Cumulative(id),
                    Some(OriginLookup::At(local)) => {
                        AckedIds::Individual(self.expand_cumulative_ack(&id, local, cursor))
                    }
                    Some(OriginLookup::Before(_) | OriginLookup::Within(..)) => AckedIds::Individual(vec![id]),
                }
            }
        }
    }

    pub(super) fn local_ack_ids(&self, mut ids: Vec<AckedId>) -> Vec<AckedId> {
        for id in &mut ids {
            id.position = self.local_position(id.position);
        }
        ids
    }

    /// Expands a cumulative acknowledgement of a foreign id into individual ones (I2).
    fn expand_cumulative_ack(&self, last: &AckedId, local: Position, cursor: CursorId) -> Vec<AckedId> {
        let cursor = self.ledger.cursor(cursor);
        let mark_delete = cursor.map_or(Position::EARLIEST, managed::Cursor::mark_delete);
        let known = self.log.origin_index.floors(mark_delete);
        let mut ids = Vec::new();
        for floor in self.remote_floors(last.position) {
            let region = floor.ledger.region();
            let after = known.iter().find(|known| known.ledger.region() == region).copied();
            let after = after.unwrap_or_else(|| Position::new(LedgerId::compose(region, 0), -1));
            let places =
                self.log.origin_index.between(after, floor, self.ledger.ledgers_from(after.ledger).map(last_entry));
            let entries = places
                .ranges()
                .flat_map(|(ledger, start, end)| (start..=end).map(move |entry| Position::new(ledger, entry)));
            let open = entries.filter(|at| *at != local && cursor.is_some_and(|cursor| !cursor.is_acked(*at)));
            let capacity = ENTRIES_MAX.saturating_sub(ids.len());
            ids.extend(open.take(capacity).map(|position| AckedId { position, ack_set: Vec::new() }));
        }
        ids.push(AckedId { position: local, ack_set: last.ack_set.clone() });
        ids
    }
}

/// A ledger and its last entry.
pub(super) fn last_entry(info: managed::LedgerInfo) -> (LedgerId, i64) {
    (info.ledger, i64::try_from(info.entries).unwrap_or(i64::MAX) - 1)
}
