//! The consumers and admin requests that wait until the standbys have their subscription (`data_path::subscribers`).

use crate::subscriptions::creation::CreationWaiter;
use api::client::ConsumerKey;
use api::event::ErrorCode;
use base::Mono;
use context::outbox::Outbox;
use managed::CursorId;

#[derive(Debug)]
pub(crate) struct Waiting {
    pub(crate) cursor: CursorId,
    pub(crate) since: Mono,
    pub(crate) request: CreationWaiter,
}

/// The requests that wait for the standbys, in arrival order.
#[derive(Debug, Default)]
pub(crate) struct Subscribers {
    pub(crate) waiting: Vec<Waiting>,
    pub(crate) check_at: Option<Mono>,
}

impl Subscribers {
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.check_at
    }

    pub(crate) fn forget(&mut self, key: ConsumerKey) {
        self.waiting.retain(|waiting| !waiting.request.is_consumer(key));
    }

    pub(crate) fn reject_all(&mut self, reason: &str, out: &mut Outbox) {
        for waiting in std::mem::take(self).waiting {
            waiting.request.reject(ErrorCode::NotReady, reason, out);
        }
    }
}
