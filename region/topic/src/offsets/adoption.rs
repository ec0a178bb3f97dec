//! After a planned move, the log ends where the former primary's does, even if its last records were aborted or are deleted. A
//! consumer that is at that end can then go on.
//!
//! No entry shows that gap, so an owner record of the cursor ledger has the end. Earlier versions ignore it.
//!
//! **Invariants**
//! - I1  the end rises only once it is durable, so no later owner stores a record below a consumer's position.
//! - I2  until then, requests for offsets wait, and new entries get offsets from that end on.
//!
//! **Tests**  `region/broker/src/topic_tests/kafka_regions.rs`; `sim kafka`.

use super::{OffsetQueries, PENDING_MAX};
use crate::TopicEnv;
use crate::call::offsets::OffsetsCall;
use crate::log::requests::{Completion, Requester, Ticket};
use crate::log::{TopicLog, origin_offset};
use crate::publishing::queue::PublishQueue;
use api::event::ErrorCode;
use bytes::{Buf, Bytes};
use context::BrokerContext;
use context::primary::Routing;
use entry::EntryFormat;
use managed::RecordChange;

const KEY: &[u8] = b"adopted";

/// An end that is not durable yet.
#[derive(Debug)]
pub(super) struct Adoption {
    end: u64,
    /// `None` while the cursor ledger refuses the write.
    write: Option<Ticket>,
    waiting: Vec<OffsetsCall>,
}

impl Adoption {
    /// I2
    pub(super) fn delay(&mut self, call: OffsetsCall, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if self.waiting.len() < PENDING_MAX {
            return self.waiting.push(call);
        }
        let text = format!("{PENDING_MAX} requests for offsets wait in topic {}; try again", log.name());
        call.respond(Err((ErrorCode::TooMany, text)), env.out);
    }

    pub(super) fn is_completed_by(&self, done: &Completion) -> bool {
        self.write == Some(done.ticket())
    }

    pub(super) fn fail(self, reason: &str, env: &mut TopicEnv<'_>) {
        for call in self.waiting {
            call.respond(Err((ErrorCode::NotReady, reason.to_owned())), env.out);
        }
    }
}

impl OffsetQueries {
    /// Runs after every input of a ready topic, and before a request for offsets.
    pub(crate) fn adopt_remote_end(&mut self, queue: &mut PublishQueue, log: &mut TopicLog, env: &TopicEnv<'_>) {
        // The queue is ahead of the log while an add or an adoption is in flight.
        if queue.next_index == log.state().next_index
            && let Some(end) = end_to_adopt(log, env.core)
        {
            queue.next_index = end; // I2
            self.state.or_default().adoption = Some(Adoption { end, write: None, waiting: Vec::new() });
        }
        let adoption = self.state.if_used().and_then(|state| state.adoption.as_mut());
        if let Some(adoption) = adoption.filter(|adoption| adoption.write.is_none()) {
            let value = Bytes::copy_from_slice(&adoption.end.to_be_bytes());
            let change = RecordChange::Put { key: Bytes::from_static(KEY), value };
            adoption.write = log.write_owner_records(Requester::Offsets, env.now, vec![change]).ok();
        }
    }

    /// Takes the result of the adoption's write.
    pub(super) fn complete_adoption(
        &mut self,
        adoption: Adoption,
        done: &Completion,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if let Completion::Cursor { result: Err(error), .. } = done {
            // Only a log that has stopped fails an accepted write. Its next owner adopts the end.
            return adoption
                .fail(&format!("the end of topic {} cannot be stored; try again: {error}", log.name()), env);
        }
        skip_to(adoption.end, log); // I1
        for call in adoption.waiting {
            self.handle(call, log, env);
        }
    }
}

fn end_to_adopt(log: &TopicLog, core: &BrokerContext) -> Option<u64> {
    let (end, namespace) = (origin_offset::lowest_own(log, core), log.name().namespace());
    let is_due = end > 0
        && core.producer_routing(namespace) == Routing::Local
        && core.primary_record(namespace).is_some_and(|record| !record.failed_over)
        // Otherwise no client of this region reads by offset, and a node may not know owner records.
        && core.check_format(EntryFormat::Kafka).is_ok();
    is_due.then_some(end)
}

/// Applies the stored end when the topic becomes ready.
pub(crate) fn restore_end(log: &mut TopicLog) {
    let stored =
        log.ledger().cursors().owner_records(KEY).next().and_then(|(_, value)| (&value[..]).try_get_u64().ok());
    skip_to(stored.unwrap_or(0), log);
}

fn skip_to(end: u64, log: &mut TopicLog) {
    if end > log.state().next_index {
        // A map that starts after the gap would take it for records of this region.
        log.track_offsets();
        log.skip_to_offset(end);
    }
}
