//! The known state of a topic's replicas in other regions.
//!
//! The sender of a link learns the state of the remote replica from the responses to its `Open`: a rejection with its reason, or
//! `Opened` followed by a [`ReplicaState`]. That is kept in memory only: every attempt refreshes it.
//!
//! **Invariants**
//! - I1  a difference that replication does not repair is reported for as long as it lasts, and no longer.
//!
//! **Out of scope**  Descriptions and remedies (`parity::Divergence`), the links (`links`), lag (`lags`).
//!
//! **Tests**  `region/broker/src/topic_tests/divergence.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::own_cursor::find_cursor;
use crate::replication::links::report_order::Ordered;
use crate::replication::links::{Links, send};
use base::error_text::LinkRefusal;
use base::{Mono, Position, RegionName, untouched};
use context::outbox::{Outbox, TopicEvent};
use link::{LinkPhase, link_number};
use serde::{Deserialize, Serialize};
use wire::region::RegionFrame;

/// First byte of a `AckSyncReply` frame that carries a [`ReplicaState`]. Older versions ignore formats that they do not know.
const STATE_FORMAT: u8 = 0x7f;

/// What the receiver of a link reports about its replica. Unless it is protected, only what differs from the default is sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplicaState {
    pub terminated: bool,
    /// Entries that the reporting region published up to this position belong to a deleted topic of the same name.
    pub deleted_up_to: Option<Position>,
    /// It is terminated, and the other region has confirmed all of its entries.
    pub has_ended: bool,
    /// It was truncated up to these origin positions.
    pub truncated: Vec<Position>,
    /// Its records before this offset were deleted on request.
    pub deleted_before: u64,
    pub is_compacted: bool,
    /// Its last compaction has covered these origin positions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub compacted: Vec<Position>,
    /// It is protected, and has deleted its ledgers up to these origin positions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dropped: Vec<Position>,
    /// It is the primary, and the other region has the commit records of its transactions with an entry up to here.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decided: Option<Position>,
    /// It is a commit log: the origin positions of the other region's last applied record, and of its last stored one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub applied: Option<(Position, Position)>,
    /// It is an exact copy, and has recorded the loss of messages up to here.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost: Option<Position>,
}

impl ReplicaState {
    /// `None` for other contents of a `AckSyncReply` frame.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes.strip_prefix(&[STATE_FORMAT])?).ok()
    }

    fn encode(&self) -> Vec<u8> {
        // Flags and numbers always serialise.
        [vec![STATE_FORMAT], serde_json::to_vec(self).unwrap_or_default()].concat()
    }
}

/// How far a protected topic is compacted. Where Kafka's configs decide that, every region applies them itself.
pub(crate) fn mirrored_horizon(log: &TopicLog) -> Option<Position> {
    log.compacted().horizon().filter(|_| log.settings().policies.is_protected && !log.settings().is_kafka_compacted())
}

/// For each origin, the origin position up to which a protected topic's ledgers are deleted.
fn dropped_floors(log: &TopicLog) -> Vec<Position> {
    let dropped = log.chain().dropped_up_to();
    let index = &log.state().origin_index;
    if !log.settings().policies.is_protected || dropped == Position::EARLIEST {
        return Vec::new();
    }
    // The index forgets the entries that are trimmed.
    let forgotten = log
        .state()
        .origins
        .iter()
        .map(|last| index.first_origin(last.region).map_or(last.position, Position::previous));
    let mut floors = index.floors(dropped);
    raise(&mut floors, &forgotten.collect::<Vec<_>>());
    floors
}

/// The local positions of a commit log's last applied record, and of the last one of another region.
pub(crate) fn applied_records(log: &TopicLog) -> Option<(Position, Position)> {
    let applied = || find_cursor(log).map_or(Position::EARLIEST, |(_, mark)| mark);
    log.name().is_commit_log().then(|| (applied(), log.state().origin_index.last_local()))
}

/// Keeps the higher position of each origin, in ascending order.
pub(crate) fn raise(floors: &mut Vec<Position>, others: &[Position]) {
    floors.extend(others);
    floors.sort_unstable_by(|left, right| right.cmp(left));
    floors.dedup_by_key(|floor| floor.ledger.region());
    floors.reverse();
}

/// A region's last response to an attempt to open the link.
#[derive(Debug)]
pub enum Replica {
    Open { link: u64, state: ReplicaState },
    Rejected(LinkRefusal),
}

/// The last response of each region. A list, because a topic has few regions and a node has many topics.
#[derive(Debug, Default)]
pub struct Replicas {
    responses: Vec<(RegionName, Replica)>,
    /// The exact copies that have come back with less than they had, each with the last entry that it had confirmed.
    confirmed_before_loss: Vec<(RegionName, Position)>,
    /// When the replicas that lack data are reported again (`stats::missing_data`).
    pub(crate) report_at: Option<Mono>,
}

untouched!(Replicas);

impl Replicas {
    pub(crate) fn get(&self, region: &RegionName) -> Option<&Replica> {
        self.responses.iter().find(|(name, _)| name == region).map(|(_, replica)| replica)
    }

    /// The regions that have accepted the link.
    pub(crate) fn states(&self) -> impl Iterator<Item = (&RegionName, &ReplicaState)> {
        self.responses.iter().filter_map(|(region, replica)| match replica {
            Replica::Open { state, .. } => Some((region, state)),
            Replica::Rejected(_) => None,
        })
    }

    pub(crate) fn confirmed_before_loss(&self, region: &RegionName) -> Option<Position> {
        self.confirmed_before_loss.iter().find(|(name, _)| name == region).map(|(_, confirmed)| *confirmed)
    }

    pub(crate) fn record_loss(&mut self, region: &RegionName, confirmed: Position) {
        let confirmed = self.confirmed_before_loss(region).map_or(confirmed, |earlier| earlier.max(confirmed));
        self.confirmed_before_loss.retain(|(name, _)| name != region);
        self.confirmed_before_loss.push((region.clone(), confirmed));
    }

    pub(crate) fn set(&mut self, region: &RegionName, replica: Replica) {
        self.responses.retain(|(name, _)| name != region);
        self.responses.reserve_exact(1);
        self.responses.push((region.clone(), replica));
    }
}

impl Links {
    /// The phase of the topic's sender for `region`, if `link` is one of its attempts.
    pub(super) fn sender_phase(&self, region: &RegionName, link: u64) -> Option<LinkPhase> {
        let sender = self.out.get(region)?.sender.as_ref()?;
        (sender.number() == link_number(link)).then(|| sender.phase())
    }

    /// Records a response to an attempt to open the topic's link to `region`. Called before the sender gets it.
    pub fn handle_open_response(
        &mut self,
        region: &RegionName,
        frame: &RegionFrame,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let is_opening = |link: &u64| self.sender_phase(region, *link) == Some(LinkPhase::Opening);
        match frame {
            RegionFrame::Refused { link, reason, .. } if is_opening(link) => {
                self.replicas.or_default().set(region, Replica::Rejected(LinkRefusal::parse(reason)));
            }
            RegionFrame::Opened { link, watermark, .. } if is_opening(link) => {
                if !matches!(self.replicas.get(region), Some(Replica::Open { link: known, .. }) if known == link) {
                    self.handle_replica_state(region, *link, ReplicaState::default());
                }
                match watermark {
                    _ if log.is_copy_standby() => (),
                    Some(_) if log.is_copy_primary() => (),
                    Some(watermark) => self.detect_recreation(region, *watermark, log, env),
                    None => {
                        env.out.notify(TopicEvent::ReplicaIsNew { topic: log.name().clone(), region: region.clone() })
                    }
                }
            }
            _ => (),
        }
    }

    /// The state that `region` has last reported, if it has accepted the link.
    pub fn reported_by(&self, region: &RegionName) -> Option<&ReplicaState> {
        self.replicas.states().find(|(from, _)| *from == region).map(|(_, state)| state)
    }

    /// Records the state that `region` reported on `link`.
    pub fn handle_replica_state(&mut self, region: &RegionName, link: u64, mut state: ReplicaState) {
        // Reports may be reordered, and none is repeated.
        if let Some(Replica::Open { link: known, state: earlier }) = self.replicas.get(region)
            && *known == link
        {
            state.applied = state.applied.max(earlier.applied);
        }
        if self.sender_phase(region, link).is_some() {
            self.replicas.or_default().set(region, Replica::Open { link, state });
        }
    }

    /// If `region` has entries of this region from before the log began, the topic was deleted here and created again. That is stored,
    /// because it cannot be derived once the log is trimmed or the watermark has advanced.
    fn detect_recreation(&self, region: &RegionName, watermark: Position, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let ledger = log.ledger();
        let precedes_log = ledger.chain().dropped_up_to() == Position::EARLIEST
            && (ledger.chain().entries() == 0 || watermark < ledger.chain().first());
        let known = log.record().predecessor.as_ref().and_then(|known| known.last_entries.get(region));
        if !precedes_log || known == Some(&watermark) {
            return;
        }
        log.update_record(env, |record| {
            record.predecessor.get_or_insert_default().last_entries.insert(region.clone(), watermark);
        });
        self.report_replica_state(|to| to == region, env.out, log);
    }

    /// Whether the owner of the topic in `region` has yet to respond to the link.
    pub(crate) fn awaits_response(&self, region: &RegionName) -> bool {
        let is_unanswered = match self.replicas.get(region) {
            Some(Replica::Open { .. }) => false,
            Some(Replica::Rejected(reason)) => *reason == LinkRefusal::NoOwner,
            None => true,
        };
        is_unanswered && self.out.get(region).is_some_and(|link| !link.is_suspended)
    }

    pub(crate) fn has_ended_in(&self, region: &RegionName, log: &TopicLog) -> bool {
        log.is_terminated_durably()
            && log.terminated().is_some_and(|last| self.waits_for_operator(region) || self.has_sent(region, last, log))
    }

    /// Sends the state of the local replica on the incoming links of the `wanted` regions.
    pub(crate) fn report_replica_state(&self, wanted: impl Fn(&RegionName) -> bool, out: &mut Outbox, log: &TopicLog) {
        // The topic's progress has the primary's state. A standby reports only its own losses.
        if log.copy_role().is_some() {
            let Some(lost) = log.last_lost_entry().filter(|_| log.is_copy_standby()) else { return };
            let state = ReplicaState { lost: Some(lost), ..ReplicaState::default() };
            for ((region, _), receiver) in self.incoming.iter().filter(|((region, _), _)| wanted(region)) {
                send(out, region, RegionFrame::AckSyncReply { link: receiver.link(), payload: state.encode().into() });
            }
            return;
        }
        let predecessor = log.record().predecessor.as_ref();
        for ((region, origin), receiver) in self.incoming.iter().filter(|((region, _), _)| wanted(region)) {
            let last = predecessor.and_then(|known| known.last_entries.get(region).copied());
            let Ordered { deleted_before, decided } = self.ordered_for(region, log);
            let of_origin = |local| {
                let mut floors = log.state().origin_index.floors(local).into_iter();
                floors.find(|floor| floor.ledger.region() == *origin).unwrap_or(Position::EARLIEST)
            };
            let state = ReplicaState {
                decided,
                lost: None,
                applied: applied_records(log).map(|(applied, stored)| (of_origin(applied), of_origin(stored))),
                terminated: log.is_terminated_durably(),
                // A former owner with an empty log may have mistaken its successor's entries for old ones.
                deleted_up_to: last.filter(|last| !log.chain().contains(*last)),
                has_ended: self.has_ended_in(region, log),
                truncated: log.record().truncated.as_deref().cloned().unwrap_or_default(),
                deleted_before,
                is_compacted: log.is_compacted(),
                dropped: dropped_floors(log),
                compacted: mirrored_horizon(log).map(|last| log.state().origin_index.floors(last)).unwrap_or_default(),
            };
            // A protected topic's state can return to the default, when its compaction is stopped.
            if state != ReplicaState::default() || log.settings().policies.is_protected {
                send(out, region, RegionFrame::AckSyncReply { link: receiver.link(), payload: state.encode().into() });
            }
        }
    }
}
