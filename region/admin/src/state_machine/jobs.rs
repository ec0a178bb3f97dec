//! The queue for steps that run in the thread pool. A tenant has one running at a time, which borrows the schema registry of its
//! namespace.

use crate::handler::step::{Context, Prepare, Then};
use crate::registry::Registry;
use api::job::{Job, JobDone};
use base::{NamespaceName, OwnerId};
use std::collections::{BTreeMap, VecDeque};

const RUNNING_MAX: usize = 4;
/// More than the largest registry takes.
const CACHE_BYTES_MAX: usize = 128 << 20;

/// The registries that were used last. One that is missing is replayed from its records.
#[derive(Default)]
pub(super) struct RegistryCache {
    /// Each with the number of the task that used it last.
    pub(super) by_namespace: BTreeMap<NamespaceName, (u64, Registry)>,
    by_task: BTreeMap<u64, NamespaceName>,
    bytes: usize,
}

impl RegistryCache {
    fn take(&mut self, namespace: &NamespaceName) -> Option<Registry> {
        let (task, registry) = self.by_namespace.remove(namespace)?;
        self.by_task.remove(&task);
        self.bytes -= registry.bytes();
        Some(registry)
    }

    fn put(&mut self, task: u64, namespace: NamespaceName, registry: Registry) {
        while self.bytes + registry.bytes() > CACHE_BYTES_MAX
            && let Some((_, oldest)) = self.by_task.pop_first()
        {
            self.take(&oldest);
        }
        self.bytes += registry.bytes();
        self.by_task.insert(task, namespace.clone());
        self.by_namespace.insert(namespace, (task, registry));
    }
}

#[derive(Default)]
pub(super) struct Jobs {
    /// With the number of each one's task.
    waiting: VecDeque<(u64, NamespaceName, Prepare)>,
    running: BTreeMap<u64, NamespaceName>,
    pub(super) registries: RegistryCache,
}

impl Jobs {
    pub(super) fn push(&mut self, task: u64, namespace: NamespaceName, prepare: Prepare) {
        self.waiting.push_back((task, namespace, prepare));
    }

    /// Starts the oldest job that may run, and forgets those whose task has timed out.
    pub(super) fn start(&mut self, context: &Context<'_>, owner: OwnerId, exists: impl Fn(u64) -> bool) -> Option<Job> {
        self.waiting.retain(|(task, ..)| exists(*task));
        let may_run =
            |tenant| self.running.len() < RUNNING_MAX && self.running.values().all(|other| other.tenant() != tenant);
        let index = self.waiting.iter().position(|(_, namespace, _)| may_run(namespace.tenant()))?;
        let (task, namespace, prepare) = self.waiting.remove(index)?;
        let mut registry = self.registries.take(&namespace).unwrap_or_default();
        let work = prepare(context, &registry);
        self.running.insert(task, namespace.clone());
        Some(Job::new(owner, task, move || (work(&mut registry), registry)).charged_to(namespace))
    }

    /// Returns the continuation of the job's task.
    pub(super) fn finish(&mut self, done: JobDone) -> Option<Then<()>> {
        let Some(namespace) = self.running.remove(&done.ctx) else {
            // A `Step::Read` is not queued here.
            return done.output.downcast::<Then<()>>().ok().map(|then| *then);
        };
        let (then, registry) = *done.output.downcast::<(Then<()>, Registry)>().ok()?;
        self.registries.put(done.ctx, namespace, registry);
        Some(then)
    }
}
