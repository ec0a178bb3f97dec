//! The position of a partition's last message that no open transaction hides.

use crate::context::Context;
use crate::handle::Handle;
use api::request::ClientRequest;
use base::{Mono, Position};
use std::time::Duration;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct End {
    pub position: Option<Position>,
    /// The subscription's mark-delete position at that time.
    pub acknowledged: Option<Position>,
    /// Retries keep this id, so that a slow response still counts.
    request: Option<u64>,
    request_at: Mono,
}

impl End {
    pub(super) fn refresh(&mut self, handle: &mut Handle) {
        self.request = Some(handle.ids.next());
        self.request_at = Mono(0);
    }

    pub(super) fn is_fresh(&self) -> bool {
        self.request.is_none()
    }

    pub(super) fn poll(&mut self, handle: &Handle, cx: &mut Context) {
        if let Some(request_id) = self.request.filter(|_| cx.is_due(self.request_at)) {
            self.request_at = cx.wake_after(RETRY_INTERVAL);
            cx.request(handle.session, ClientRequest::GetLastMessageId { request_id, consumer_id: handle.id });
        }
    }

    /// Takes every response with the last message id.
    pub(super) fn record(&mut self, request_id: u64, position: Position) {
        self.request.take_if(|own| *own == request_id);
        self.position = Some(position);
    }
}
