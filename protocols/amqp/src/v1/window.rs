//! A session's flow control, and the numbers of its transfers and deliveries. All of them wrap around.

use crate::v1::codec::descriptor::{BEGIN, FLOW, TRANSFER};
use crate::v1::codec::encode::{Composite, Encode, NULL};
use crate::v1::codec::performative::{Begin, Flow};
use crate::v1::context::Context;
use crate::v1::limits::HANDLE_MAX;
use std::collections::{BTreeMap, VecDeque};

/// The server's windows never close: link credit and TCP slow a publisher down.
const FRAMES: u32 = 1 << 30;

pub(crate) struct LinkFlow {
    pub(crate) handle: u32,
    pub(crate) delivery_count: u32,
    pub(crate) credit: u32,
    pub(crate) drain: bool,
}

#[derive(Default)]
pub(crate) struct Window {
    /// The session's channel number.
    pub(crate) session: u16,
    next_incoming_id: u32,
    next_outgoing_id: u32,
    /// The transfer frames that the client still takes.
    frames_left: u32,
    next_delivery_id: u32,
    /// The handles of the links that wait for the window, and then for the socket.
    pub(crate) blocked: VecDeque<u32>,
    /// The handle for each id of an unsettled delivery to the client.
    pub(crate) unsettled: BTreeMap<u32, u32>,
}

impl Window {
    pub(crate) fn begin(session: u16, begin: &Begin, context: &mut Context<'_>) -> Self {
        context.send(session, BEGIN, &[&session, &0u32, &FRAMES, &FRAMES, &HANDLE_MAX]);
        Self {
            session,
            next_incoming_id: begin.next_outgoing_id,
            frames_left: begin.incoming_window,
            ..Self::default()
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.frames_left > 0
    }

    pub(crate) fn on_flow(&mut self, flow: &Flow) {
        let in_flight = self.next_outgoing_id.wrapping_sub(flow.next_incoming_id);
        self.frames_left = flow.incoming_window.saturating_sub(in_flight);
    }

    pub(crate) fn on_transfer(&mut self, context: &mut Context<'_>) {
        self.next_incoming_id = self.next_incoming_id.wrapping_add(1);
        if self.next_incoming_id.is_multiple_of(FRAMES / 2) {
            self.send_flow(None, context);
        }
    }

    pub(crate) fn send_flow(&self, link: Option<&LinkFlow>, context: &mut Context<'_>) {
        let mut fields: Vec<&dyn Encode> = vec![&self.next_incoming_id, &FRAMES, &self.next_outgoing_id, &FRAMES];
        if let Some(link) = link {
            fields.extend_from_slice(&[&link.handle, &link.delivery_count, &link.credit, NULL, &link.drain]);
        }
        context.send(self.session, FLOW, &fields);
    }

    pub(crate) fn new_delivery_id(&mut self) -> u32 {
        let id = self.next_delivery_id;
        self.next_delivery_id = id.wrapping_add(1);
        id
    }

    /// The window must be open.
    pub(crate) fn send_transfer(&mut self, fields: &[&dyn Encode], payload: &[u8], context: &mut Context<'_>) {
        self.frames_left -= 1;
        self.next_outgoing_id = self.next_outgoing_id.wrapping_add(1);
        context.send_with_payload(self.session, &Composite(TRANSFER, fields), payload);
    }

    /// The last id of a range that has been assigned.
    pub(crate) fn last_delivered(&self, first: u32, last: u32) -> Option<u32> {
        let assigned = self.next_delivery_id.wrapping_sub(first).checked_sub(1).filter(|span| *span <= u32::MAX / 2)?;
        Some(first.wrapping_add(assigned.min(last.wrapping_sub(first))))
    }

    /// Removes the first unsettled delivery in a range, and returns its id and handle.
    pub(crate) fn pop_unsettled(&mut self, first: u32, last: u32) -> Option<(u32, u32)> {
        let (&id, _) = self.unsettled.range(first..).next().or_else(|| self.unsettled.first_key_value())?;
        (id.wrapping_sub(first) <= last.wrapping_sub(first)).then(|| self.unsettled.remove_entry(&id))?
    }
}
