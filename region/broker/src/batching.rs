//! Batched handling of publishes and of add responses: topics settle once per batch.
//!
//! Settling costs more than a small message: deadlines, caches, and a pass over every subscription and link. After a batch, each
//! subscription is woken once and finds many entries.
//!
//! **Invariants**
//! - I1  every command other than a publish finds all topics settled, and leaves them so.
//! - I2  an unsettled topic receives only successful adds of one ledger, which act like one response that confirms many entries.
//!
//! **Tests**  `session/tests/batching.rs`; the simulator generates both kinds of batch.

use crate::broker::Broker;
use api::io::ConnId;
use base::{FixedMap, LedgerId, NodeId, Now, OwnerId};
use wire::bookie::{AddOutcome, BookieResponse};
use wire::frame::{RawFrame, decode_command, decode_send_fast};
use wire::pulsar::base_command::Command;

impl Broker {
    pub(crate) fn handle_frames(&mut self, now: Now, conn: ConnId, frames: Vec<RawFrame>) {
        self.record_alive(now, conn);
        self.record_activity(now.mono, conn);
        self.settle_touched(now);
        for RawFrame { command, payload } in frames {
            if let Some(send) = decode_send_fast(&command) {
                self.handle_frame(now, conn, Ok(Some(Command::Send(send))), payload);
                continue;
            }
            self.settle_touched(now); // I1
            self.handle_frame(now, conn, decode_command(&command).map(|decoded| decoded.command), payload);
            self.settle(now);
        }
    }

    pub(crate) fn handle_bookie_responses(&mut self, now: Now, responses: Vec<(NodeId, BookieResponse)>) {
        let mut unsettled: FixedMap<OwnerId, Option<LedgerId>> = FixedMap::default();
        for (from, response) in responses {
            let (slot, ledger) = (response.id().owner, stored_in(&response));
            if unsettled.insert(slot, ledger).is_some_and(|before| before != ledger || ledger.is_none()) {
                self.settle(now); // I2
            }
            self.handle_bookie_response(now, from, response);
        }
    }

    pub(crate) fn handle_bookie_response(&mut self, now: Now, from: NodeId, response: BookieResponse) {
        let slot = response.id().owner;
        if self.health.owns(slot) {
            return self.with_health(now, |health, env| health.handle_bookie(from, response, env));
        }
        self.with_topic(slot, now, |topic, env| topic.log.handle_bookie(from, response, env));
    }

    fn settle_touched(&mut self, now: Now) {
        if !self.topics.touched.is_empty() {
            self.settle(now);
        }
    }
}

fn stored_in(response: &BookieResponse) -> Option<LedgerId> {
    match response {
        BookieResponse::Added { ledger, outcome: AddOutcome::Stored, .. } => Some(*ledger),
        _ => None,
    }
}
