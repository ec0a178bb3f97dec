//! Errors for Kafka clients that wait until a broker has handed over its bundles (ADR 0056).
//!
//! A client that is refused earlier retries here, because Metadata cannot name the next leader yet. If that retry is in flight when
//! the leader changes, librdkafka resends it up to a second late. Other events may overtake these, since Kafka reuses no handle id.
//!
//! **Tests**  `region/broker/src/ownership/tests/handover.rs`.

use super::Outbox;
use api::event::ClientEvent;
use api::io::ConnId;
use base::Mono;

/// Further errors are sent at once.
const HELD_MAX: usize = 100_000;

#[derive(Debug)]
pub(super) struct Handover {
    until: Mono,
    pub held: Vec<(ConnId, ClientEvent)>,
}

impl Handover {
    pub(super) fn holds(&self, event: &ClientEvent) -> bool {
        let causes_lookup = match event {
            ClientEvent::ProducerClosed { .. } => true,
            ClientEvent::Rejected { code, .. } => code.is_not_ready(),
            _ => false,
        };
        causes_lookup && self.held.len() < HELD_MAX
    }
}

impl Outbox {
    /// Marks a connection whose errors are held during a handover.
    pub fn set_awaits_handovers(&mut self, conn: ConnId) {
        if let Some(window) = self.windows.get_mut(&conn) {
            window.awaits_handovers = true;
        }
    }

    /// Only Kafka's connections await handovers.
    pub fn is_kafka(&self, conn: ConnId) -> bool {
        self.windows.get(&conn).is_some_and(|window| window.awaits_handovers)
    }

    /// A handover in progress keeps its deadline.
    pub fn begin_handover(&mut self, until: Mono) {
        self.handover.get_or_insert_with(|| Handover { until, held: Vec::new() });
    }

    pub fn handover_deadline(&self) -> Option<Mono> {
        self.handover.as_ref().map(|handover| handover.until)
    }

    /// Sends the held errors if the handover is complete or overdue.
    pub fn settle_handover(&mut self, now: Mono, is_complete: bool) {
        if let Some(handover) = self.handover.take_if(|handover| is_complete || handover.until <= now) {
            handover.held.into_iter().for_each(|(conn, event)| self.emit(conn, event));
        }
    }
}
