//! Messages that the service wants again, which the broker redelivers.
//!
//! An entry never comes if an operator has skipped it, or another consumer of the subscription has taken it. It is then forgotten
//! without an acknowledgement, so at worst it arrives later as a new message.

use super::held::Held;
use super::unpack::Chunks;
use crate::context::Context;
use crate::handle::Handle;
use api::request::{ClientRequest, RedeliverRequest, Redelivery};
use base::{Mono, Position};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const RETRY_INTERVAL: Duration = Duration::from_millis(200);
const RETRIES_MAX: u32 = 50;

#[derive(Default)]
pub(super) struct Reloads {
    /// The batch indexes that are wanted of each entry.
    pub wanted: BTreeMap<Position, BTreeSet<u32>>,
    pub chunks: Chunks,
    /// The subscription's mark-delete position.
    pub acknowledged: Option<Position>,
    /// A new entry has come first, so more permits would only read further.
    pub is_overtaken: bool,
    /// The wanted entries and their chunks that have not come yet.
    expected: BTreeSet<Position>,
    unsent: Vec<Position>,
    retry_at: Option<Mono>,
    retries: u32,
}

impl Reloads {
    pub(super) fn add(&mut self, position: Position, index: u32, held: &Held) {
        if !self.wanted.contains_key(&position) {
            for &part in held.chunks_of(position).iter().chain([&position]) {
                let is_new = self.expected.insert(part);
                if is_new {
                    self.unsent.push(part);
                }
            }
        }
        self.wanted.entry(position).or_default().insert(index);
    }

    /// Records the redelivery of an entry, and returns whether it is needed.
    pub(super) fn take(&mut self, position: Position) -> bool {
        self.retry_at = None;
        self.retries = 0;
        self.is_overtaken = false;
        self.expected.remove(&position)
    }

    pub(super) fn permits(&self) -> u64 {
        if self.is_overtaken { 0 } else { self.expected.len() as u64 }
    }

    /// Returns the messages that are gone.
    pub(super) fn poll(
        &mut self,
        handle: &mut Handle,
        held: &mut Held,
        cx: &mut Context,
    ) -> Vec<(Position, BTreeSet<u32>)> {
        if self.wanted.is_empty() {
            *self = Self { acknowledged: self.acknowledged, ..Self::default() };
            return Vec::new();
        }
        if cx.is_due(*self.retry_at.get_or_insert(cx.now.mono + RETRY_INTERVAL)) {
            self.retry_at = Some(cx.wake_after(RETRY_INTERVAL));
            self.retries += 1;
            self.is_overtaken = false;
            let request_id = handle.ids.next();
            let consumer_id = handle.id;
            cx.request(handle.session, ClientRequest::GetLastMessageId { request_id, consumer_id });
        }
        if !self.unsent.is_empty() {
            let entries = Redelivery::Only(std::mem::take(&mut self.unsent));
            let request = RedeliverRequest { consumer_id: handle.id, entries, epoch: None };
            cx.request(handle.session, ClientRequest::Redeliver(request));
            self.is_overtaken = false;
        }
        let is_late = self.retries >= RETRIES_MAX;
        let is_gone = |at: &Position, _: &mut _| is_late || Some(*at) <= self.acknowledged || !held.contains(*at);
        let gone: Vec<_> = self.wanted.extract_if(.., is_gone).collect();
        for (position, _) in &gone {
            self.expected.remove(position);
            held.forget(*position);
        }
        gone
    }
}
