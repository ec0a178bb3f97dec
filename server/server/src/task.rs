//! Named tasks: the only place that spawns.

use std::future::Future;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tracing::Instrument;

/// Runs a future on the socket pool under a name that its log lines carry. When the pool ends, so does the task.
pub(crate) fn spawn(pool: &Handle, name: &'static str, future: impl Future<Output = ()> + Send + 'static) {
    pool.spawn(future.instrument(tracing::info_span!("task", name)));
}

/// For tasks that are so many that the memory of their spans matters.
pub(crate) fn spawn_unnamed(pool: &Handle, future: impl Future<Output = ()> + Send + 'static) {
    pool.spawn(future);
}

/// Spawns a named task into `set` on another runtime; the caller joins it, or aborts it by dropping `set`.
pub(crate) fn spawn_in_set<T: Send + 'static>(
    set: &mut JoinSet<T>,
    runtime: &Handle,
    name: &'static str,
    future: impl Future<Output = T> + Send + 'static,
) {
    set.spawn_on(future.instrument(tracing::info_span!("task", name)), runtime);
}

/// Runs long work on a blocking thread; `None` if the server shuts down first.
pub(crate) async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    tokio::task::spawn_blocking(work).await.ok()
}
