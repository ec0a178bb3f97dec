//! The queue for steps that run in the thread pool. A tenant has one running at a time.

use crate::handler::step::{Context, Prepare, Then};
use api::job::{Job, JobDone};
use base::{OwnerId, TenantName};
use std::collections::{BTreeMap, VecDeque};

const RUNNING_MAX: usize = 4;

#[derive(Default)]
pub(super) struct Jobs {
    /// With the number of each one's task.
    waiting: VecDeque<(u64, TenantName, Prepare)>,
    running: BTreeMap<u64, TenantName>,
}

impl Jobs {
    pub(super) fn push(&mut self, task: u64, tenant: TenantName, prepare: Prepare) {
        self.waiting.push_back((task, tenant, prepare));
    }

    /// Starts the oldest job that may run, and forgets those whose task has timed out.
    pub(super) fn start(&mut self, context: &Context<'_>, owner: OwnerId, exists: impl Fn(u64) -> bool) -> Option<Job> {
        self.waiting.retain(|(task, ..)| exists(*task));
        let may_run = |tenant| self.running.len() < RUNNING_MAX && self.running.values().all(|other| other != tenant);
        let index = self.waiting.iter().position(|(_, tenant, _)| may_run(tenant))?;
        let (task, tenant, prepare) = self.waiting.remove(index)?;
        self.running.insert(task, tenant);
        Some(Job::new(owner, task, prepare(context)))
    }

    /// Returns the continuation of the job's task.
    pub(super) fn finish(&mut self, done: JobDone) -> Option<Then<()>> {
        self.running.remove(&done.ctx)?;
        done.output.downcast().ok().map(|then| *then)
    }
}
