//! Responses that wait until this node has confirmed that it still owns its bundles (ADR 0040).
//!
//! A node that was replaced without noticing cannot write, but could respond from its memory. So such a response is held until
//! a linearizable read, sent after the response was made, finds the node's liveness record unchanged. Responses that arise while
//! one read is in flight share the next one.
//!
//! **Invariants**
//! - I1  a connection's output stays in order: whatever follows a held response is held with it.
//! - I2  if ownership may have been lost, no held response is sent.
//!
//! **Out of scope**  Which responses are held (`api::confirmation`); sending the read and closing connections (`broker`).

use api::io::{AdminId, BrokerEffect, ClientEffect, ConnId};
use base::FixedMap;
use std::collections::BTreeSet;

/// The effects that one read releases.
#[derive(Debug, Default)]
struct Round {
    effects: Vec<BrokerEffect>,
    /// The connections that began to wait for this round.
    conns: Vec<ConnId>,
}

/// What was held when ownership was lost.
#[derive(Debug, Default)]
pub struct Discarded {
    /// Their output has a gap, so they must be closed.
    pub conns: Vec<ConnId>,
    /// Commands that still need a reply.
    pub commands: Vec<AdminId>,
    /// Closes that waited behind a response.
    pub closes: Vec<ClientEffect>,
}

#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    /// Whether another node could have taken over from this one.
    pub is_enabled: bool,
    /// The round whose read is in flight; it has the number before `next_number`.
    reading: Option<Round>,
    next: Round,
    next_number: u64,
    /// The number of the last round that each connection waits for.
    waiting: FixedMap<ConnId, u64>,
    /// Commands whose replies may need a confirmation.
    commands: BTreeSet<AdminId>,
}

impl Unconfirmed {
    /// Holds a connection's output from now on, until the next read has returned.
    pub(super) fn hold_connection(&mut self, conn: ConnId) {
        if self.waiting.insert(conn, self.next_number) != Some(self.next_number) {
            self.next.conns.push(conn);
        }
    }

    pub(super) fn expect_reply(&mut self, id: AdminId) {
        self.commands.insert(id);
    }

    /// Holds an effect that is ordered with no other.
    pub(super) fn hold(&mut self, effect: BrokerEffect) {
        self.next.effects.push(effect);
    }

    /// Returns the effect unless it must wait.
    pub(super) fn pass(&mut self, effect: BrokerEffect) -> Option<BrokerEffect> {
        let number = match &effect {
            BrokerEffect::Client(
                ClientEffect::Send { conn, .. } | ClientEffect::Emit { conn, .. } | ClientEffect::Close { conn, .. },
            ) => self.waiting.get(conn).copied(), // I1
            BrokerEffect::Admin { id, reply } => {
                (self.commands.remove(id) && self.is_enabled && reply.needs_confirmation()).then_some(self.next_number)
            }
            _ => None,
        };
        match (number, &mut self.reading) {
            (None, _) => return Some(effect),
            (Some(number), Some(reading)) if number < self.next_number => reading.effects.push(effect),
            (Some(_), _) => self.next.effects.push(effect),
        }
        None
    }

    /// Returns the number of a new round, if a read must be sent for it now.
    pub(super) fn begin_round(&mut self) -> Option<u64> {
        if self.reading.is_some() || (self.next.effects.is_empty() && self.next.conns.is_empty()) {
            return None;
        }
        self.reading = Some(std::mem::take(&mut self.next));
        self.next_number += 1;
        self.current_round()
    }

    /// The number of the round whose read is in flight.
    pub(super) fn current_round(&self) -> Option<u64> {
        self.reading.as_ref().map(|_| self.next_number - 1)
    }

    /// Ends the current round, and returns its effects.
    pub(super) fn release(&mut self) -> Vec<BrokerEffect> {
        let Round { effects, conns } = self.reading.take().unwrap_or_default();
        for conn in conns {
            if self.waiting.get(&conn).is_some_and(|number| *number < self.next_number) {
                self.waiting.remove(&conn);
            }
        }
        effects
    }

    /// Ends both rounds without sending their responses (I2).
    pub(super) fn discard(&mut self) -> Discarded {
        let mut discarded = Discarded::default();
        self.waiting.clear();
        for round in self.reading.take().into_iter().chain([std::mem::take(&mut self.next)]) {
            discarded.conns.extend(round.conns);
            for effect in round.effects {
                match effect {
                    BrokerEffect::Admin { id, .. } => discarded.commands.push(id),
                    BrokerEffect::Client(close @ ClientEffect::Close { .. }) => discarded.closes.push(close),
                    _ => (),
                }
            }
        }
        discarded
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::event::ClientEvent;

    fn response(conn: u64, request_id: u64) -> BrokerEffect {
        BrokerEffect::Client(ClientEffect::Emit { conn: ConnId(conn), event: ClientEvent::Success { request_id } })
    }

    fn request_ids(effects: impl IntoIterator<Item = BrokerEffect>) -> Vec<u64> {
        let id = |effect| match effect {
            BrokerEffect::Client(ClientEffect::Emit { event: ClientEvent::Success { request_id }, .. }) => request_id,
            other => panic!("{other:?}"),
        };
        effects.into_iter().map(id).collect()
    }

    #[test]
    fn i1_a_response_waits_for_a_read_that_was_sent_after_it() {
        let mut held = Unconfirmed::default();
        held.hold_connection(ConnId(1));
        assert!(held.pass(response(1, 10)).is_none());
        assert_eq!((held.begin_round(), held.begin_round()), (Some(0), None));
        assert!(held.pass(response(1, 11)).is_none(), "it follows a held response");
        assert_eq!(request_ids(held.pass(response(2, 20))), [20]);
        held.hold_connection(ConnId(1));
        assert!(held.pass(response(1, 12)).is_none());
        assert_eq!(request_ids(held.release()), [10, 11]);
        assert!(held.pass(response(1, 13)).is_none());
        assert_eq!(held.begin_round(), Some(1));
        assert_eq!(request_ids(held.release()), [12, 13]);
        assert_eq!((request_ids(held.pass(response(1, 14))), held.begin_round()), (vec![14], None));
    }

    #[test]
    fn i2_a_loss_discards_the_responses_of_both_rounds() {
        let mut held = Unconfirmed::default();
        for conn in [1, 2] {
            held.hold_connection(ConnId(conn));
            held.pass(response(conn, conn));
            held.begin_round();
        }
        held.pass(BrokerEffect::Client(ClientEffect::Close { conn: ConnId(2), reason: String::new() }));
        let discarded = held.discard();
        assert_eq!((discarded.conns, discarded.closes.len()), (vec![ConnId(1), ConnId(2)], 1));
        assert_eq!((held.begin_round(), held.release().len()), (None, 0));
    }
}
