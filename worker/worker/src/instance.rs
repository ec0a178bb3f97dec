//! One instance of a function, a source or a sink.
//!
//! An instance is a series of *sessions*. A session has its own connections, and ends at the first error. The next one starts
//! from the subscription and the state as the region has them, so recovery is the same after any failure, and on any worker.

mod commit;
mod context;
mod destinations;
mod inputs;
mod java;
mod outbox;
mod retries;
mod router;
mod runner;
mod session;
mod sink;
mod source;
mod span;
mod standby;
mod store;

pub(crate) use context::Instance;
pub(crate) use inputs::{create_subscriptions, partitions_of};

use base::Backoff;
use client::error::ClientError;
use functions::spec::Runtime;
use runner::Runner;
use session::Session;
use std::time::Duration;

const RESTART_BACKOFF: Backoff = Backoff::from_millis(100, 5_000);
/// The end of a session of this length is not a repeated failure.
const HEALTHY_TIME: Duration = Duration::from_secs(10);

/// Runs until the instance is stopped.
pub(crate) async fn run(instance: Instance) {
    let record = |used: Duration| instance.stats.report().cpu_ns += used.as_nanos() as u64;
    let work = crate::cpu::limit(
        Box::pin(restart_sessions(&instance)),
        instance.spec().limits.cpu_millis,
        &instance.slots,
        record,
    );
    tokio::select! {
        () = work => (),
        () = async { tokio::time::sleep(instance.stopped().await).await } => (),
    }
    let mut report = instance.stats.report();
    report.running = false;
    report.memory_bytes = 0;
}

async fn restart_sessions(instance: &Instance) {
    let mut runner = None;
    let mut pace = commit::Pace::default();
    let mut failures = 0;
    loop {
        let started = client::clock::now();
        let commits = pace.commits;
        let Err(error) = Box::pin(run_session(instance, &mut runner, &mut pace)).await else { return };
        tracing::debug!(function = %instance.function.name, instance = instance.index, "restarting: {error}");
        instance.stats.report().record_system_error(&error.to_string());
        let was_healthy = started.elapsed() > HEALTHY_TIME || pace.commits > commits;
        if was_healthy {
            failures = 0;
        }
        if tokio::time::timeout(RESTART_BACKOFF.record_failure(&mut failures), instance.stopped()).await.is_ok() {
            return;
        }
    }
}

async fn run_session<'a>(
    instance: &'a Instance,
    runner: &mut Option<Runner<'a>>,
    pace: &mut commit::Pace,
) -> Result<(), ClientError> {
    instance
        .worker
        .settings
        .check_grants(instance.function.name.namespace.tenant().as_str(), &instance.spec().limits)?;
    let login = instance.log_in().await?;
    let session = async {
        match instance.spec().runtime {
            Runtime::Java => return Box::pin(java::run(instance, &login.client)).await,
            Runtime::Source => return Box::pin(source::run(instance, &login.client, pace)).await,
            Runtime::Sink => return Box::pin(sink::run(instance, &login, pace)).await,
            Runtime::Wasm | Runtime::Python => (),
        }
        let runner = match runner {
            Some(runner) => runner,
            None => {
                let started = Box::pin(Runner::start(instance)).await?;
                Box::pin(inputs::skip_backlog_if_wanted(instance, &login)).await?;
                runner.insert(started)
            }
        };
        let session = Box::pin(Session::open(instance, &login.client, runner, pace)).await?;
        Box::pin(session.run()).await
    };
    tokio::select! {
        result = session => result,
        never = instance.renew_token(|token| login.client.set_token(token)) => match never {},
    }
}
