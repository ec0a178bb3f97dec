//! Work that takes too long for the node's thread. A state machine emits it as an effect, and a thread pool runs it.

use base::{NamespaceName, OwnerId};
use std::any::Any;
use std::fmt;

type Output = Box<dyn Any + Send>;

/// A computation without I/O. Its owner bounds how many it has in flight; they may complete in any order.
pub struct Job {
    owner: OwnerId,
    ctx: u64,
    /// Is charged the CPU time.
    pub namespace: Option<NamespaceName>,
    work: Box<dyn FnOnce() -> Output + Send>,
}

/// The result of a [`Job`], for the topic in slot `owner`.
#[derive(Debug)]
pub struct JobDone {
    pub owner: OwnerId,
    pub ctx: u64,
    /// What the job's function returned.
    pub output: Output,
}

impl Job {
    pub fn new<T: Any + Send>(owner: OwnerId, ctx: u64, work: impl FnOnce() -> T + Send + 'static) -> Self {
        Self { owner, ctx, namespace: None, work: Box::new(move || Box::new(work())) }
    }

    #[must_use]
    pub fn charged_to(self, namespace: NamespaceName) -> Self {
        Self { namespace: Some(namespace), ..self }
    }

    pub fn run(self) -> JobDone {
        JobDone { owner: self.owner, ctx: self.ctx, output: (self.work)() }
    }
}

impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Job").field("owner", &self.owner).field("ctx", &self.ctx).finish_non_exhaustive()
    }
}
