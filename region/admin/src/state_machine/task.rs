//! A request in progress, and what it waits for.

use crate::handler::step::{Then, Until};
use crate::{HttpId, HttpRequest};
use api::admin_command::{AdminCommand, AdminReply};
use base::Mono;
use context::BrokerContext;
use meta_api::MetaResponse;
use offload::StoreResult;
use std::collections::VecDeque;

pub(super) struct Task {
    pub http: HttpId,
    pub deadline: Mono,
    pub state: State,
}

pub(super) enum State {
    /// Queued for the thread pool, or running there.
    Job,
    Authentication {
        request: Box<HttpRequest>,
    },
    Meta {
        then: Then<MetaResponse>,
        reserved: Vec<tenancy::accounts::Charge>,
    },
    Store {
        then: Then<StoreResult>,
    },
    Broker {
        queue: VecDeque<(usize, AdminCommand)>,
        replies: Vec<Option<AdminReply>>,
        open: usize,
        /// Bytes received from other nodes so far.
        gathered: usize,
        /// If present, the task has a fixed deadline, and then continues without the missing replies.
        best_effort: Option<Batch>,
        then: Then<Vec<AdminReply>>,
    },
    Wait {
        until: Until,
        then: Then<()>,
    },
    /// Resumes at the next deadline, which is immediate.
    Yield {
        then: Then<()>,
    },
    /// Like `Yield`, but not counted against [`YIELDED_MAX`].
    Queue {
        then: Then<()>,
    },
}

/// The commands that a task has sent since it last yielded.
#[derive(Default)]
pub(super) struct Batch {
    pub sent: usize,
    /// When the task yielded, because the batch is full.
    pub yielded_at: Option<Mono>,
}

impl Task {
    pub(super) fn is_yielded(&self) -> bool {
        matches!(self.state, State::Yield { .. } | State::Queue { .. }) || self.batch_yielded_at().is_some()
    }

    pub(super) fn due_at(&self) -> Mono {
        self.batch_yielded_at().unwrap_or(self.deadline)
    }

    fn batch_yielded_at(&self) -> Option<Mono> {
        if let State::Broker { best_effort: Some(batch), .. } = &self.state { batch.yielded_at } else { None }
    }

    pub(super) fn holds_data(&self) -> bool {
        matches!(self.state, State::Yield { .. })
    }

    pub(super) fn is_visible(&self, core: &BrokerContext) -> bool {
        matches!(&self.state, State::Wait { until, .. } if until(core))
    }
}
