//! What the uploader's procedures share: tasks, effects and request ids.

use crate::call::MetaSender;
use base::{Effects, LedgerId, Mono, NodeId, Now, OwnerId, RequestId};
use ledger::RequestIds;
use meta_api::MetaRequest;
use offload::{Job, Location, OffloadResult, StoreError, StoreRequest};
use wire::bookie::BookieRequest;

/// An effect of the [`crate::Uploader`].
#[derive(Clone, Debug, PartialEq)]
pub enum UploaderEffect {
    Bookie {
        to: NodeId,
        request: BookieRequest,
    },
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    Store {
        id: RequestId,
        request: StoreRequest,
    },
    /// The response to a log's request.
    Respond {
        id: RequestId,
        result: OffloadResult,
    },
    Alarm {
        text: String,
    },
}

/// A ledger to upload.
#[derive(Debug)]
pub(super) struct Task {
    pub(super) job: Job,
    /// Its damaged location, with the metadata version.
    pub(super) replaces: Option<(Location, u64)>,
    /// It is much larger than its description says, which a recovery only estimates.
    pub(super) is_underestimated: bool,
}

impl Task {
    pub(super) fn new(job: Job) -> Self {
        Self { job, replaces: None, is_underestimated: false }
    }

    pub(super) fn ledger(&self) -> LedgerId {
        self.job.description.ledger
    }
}

/// What a procedure reports to the uploader.
#[derive(Debug)]
pub(super) enum Outcome {
    Done(LedgerId, OffloadResult),
    Committed {
        bucket: String,
        ledgers: u64,
        bytes: u64,
    },
    /// The task is to be queued again.
    Again(Task),
    /// Likewise, after a failed verification.
    Damaged(Task, String),
    WriteFailed {
        bucket: String,
        error: StoreError,
    },
}

/// Request ids: machine 0 for the uploader's own requests, and one machine for each ledger reader.
#[derive(Debug)]
pub(super) struct Ids {
    owner: OwnerId,
    pub(super) node: NodeId,
    own: RequestIds,
    readers: u32,
}

impl Ids {
    pub(super) fn new(owner: OwnerId, node: NodeId) -> Self {
        Self { owner, node, own: RequestIds::new(owner, 0), readers: 0 }
    }

    pub(super) fn for_reader(&mut self) -> RequestIds {
        self.readers = self.readers % 0x00ff_ffff + 1;
        RequestIds::new(self.owner, self.readers)
    }
}

pub(super) struct Env<'a> {
    pub(super) now: Now,
    pub(super) ids: &'a mut Ids,
    pub(super) fx: &'a mut Effects<UploaderEffect>,
    pub(super) outcomes: Vec<Outcome>,
}

impl Env<'_> {
    pub(super) fn store(&mut self, request: StoreRequest) -> RequestId {
        let id = self.ids.own.allocate();
        self.fx.push(UploaderEffect::Store { id, request });
        id
    }

    pub(super) fn fail(&mut self, task: &Task, error: StoreError) {
        self.outcomes.push(Outcome::Done(task.ledger(), Err(error)));
    }
}

impl MetaSender for Env<'_> {
    fn now(&self) -> Mono {
        self.now.mono
    }

    fn send_meta(&mut self, request: MetaRequest) -> RequestId {
        let id = self.ids.own.allocate();
        self.fx.push(UploaderEffect::Meta { id, request });
        id
    }
}
