//! Producers that have to wait: for a quota, for their tenant's turn, or for room.
//!
//! **What**  The socket is read on, so that other producers and consumers of the connection do not wait with them, as long as what is
//! held back stays within its bounds (`lanes`). A message is charged once, when it first comes to its turn.
//!
//! **Invariants**
//! - I1  what names one producer is handled in the order in which it came: its messages, its end, and a new one under its number.
//!
//! **Tests**  `tests/throttled.rs`, `tests/shares.rs`.

use crate::ask::{Ask, PublishAsk};
use crate::broker::Broker;
use crate::io::ConnId;
use crate::limits::Charge;
use crate::session::Phase;
use crate::session::lanes::Lane;
use crate::topic::producers::ProducerKey;
use base::Now;

impl Broker {
    /// Keeps an ask when others of its producer wait already (I1).
    pub(crate) fn hold(&mut self, conn: ConnId, ask: Ask) -> Option<Ask> {
        let producer_id = match &ask {
            _ if self.sessions.lanes.is_empty() => return Some(ask),
            Ask::Publish(ask) => ask.producer_id,
            Ask::Produce(ask) => ask.producer_id,
            Ask::CloseProducer { producer_id, .. } => *producer_id,
            _ => return Some(ask),
        };
        let passing = self.sessions.lanes.push(ProducerKey { conn, producer_id }, ask);
        if passing.is_none() {
            self.pace_reading(conn);
        }
        passing
    }

    /// A message of a producer of which nothing waits.
    pub(crate) fn publish_or_hold(&mut self, now: Now, conn: ConnId, ask: PublishAsk) {
        let Err(wait) = self.publish(now, conn, &ask, Charge::Due) else { return };
        let key = ProducerKey { conn, producer_id: ask.producer_id };
        let handle = self.sessions.get(&conn).and_then(|session| session.producers.get(&key.producer_id));
        let Some(lane) = handle.map(|handle| Lane::new(handle.topic.tenant().clone())) else { return };
        self.sessions.lanes.park(now.mono, key, lane, Ask::Publish(ask), wait);
        self.pace_reading(conn);
    }

    /// Lets the lanes go on whose time has come.
    pub(crate) fn on_lanes_deadline(&mut self, now: Now) {
        for key in self.sessions.lanes.due(now.mono) {
            self.release_lane(now, key);
        }
        self.limits.shares.on_deadline(now.mono);
    }

    /// Lets the lanes go on whose tenants have room again; all topics are settled before and after.
    pub(crate) fn give_turns(&mut self, now: Now) {
        while let Some((tenant, key)) = self.limits.shares.begin_turn(now.mono) {
            self.release_lane(now, key);
            self.limits.shares.end_turn(&tenant);
            self.settle(now);
        }
    }

    /// The asks of a lane go on until one must wait again (I1).
    fn release_lane(&mut self, now: Now, key: ProducerKey) {
        let Some(mut lane) = self.sessions.lanes.take(key) else { return };
        while self.sessions.get(&key.conn).is_some_and(|session| matches!(session.phase, Phase::Active(_))) {
            match lane.pop() {
                Some((Ask::Publish(ask), charge)) => {
                    if let Err(wait) = self.publish(now, key.conn, &ask, charge) {
                        self.sessions.lanes.park(now.mono, key, lane, Ask::Publish(ask), wait);
                        break;
                    }
                }
                Some((ask, _)) => {
                    self.settle(now); // `runs` I1
                    self.handle_ask(now, key.conn, ask);
                    self.settle(now);
                }
                None => break,
            }
        }
        self.pace_reading(key.conn);
    }

    fn pace_reading(&mut self, conn: ConnId) {
        self.ingress.set_full(conn, self.sessions.lanes.pauses(conn), &mut self.out);
    }
}
