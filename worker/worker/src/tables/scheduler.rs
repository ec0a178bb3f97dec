//! Starts and stops tables until this worker writes those that are placed on it. A table can be stopped at any point.

use super::context::{Context, TenantBudget};
use super::record::Table;
use super::{files, lifecycle, session};
use crate::catalog::Catalog;
use crate::usage::Amounts;
use crate::worker::Worker;
use base::{Backoff, TenantName};
use client::clock::now;
use client::task::{Task, lock};
use functions::placement::Assignment;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
const BACKOFF: Backoff = Backoff::from_millis(100, 5_000);
/// A session that lasts this long resets the backoff.
const HEALTHY_TIME: Duration = Duration::from_secs(10);
/// One table runs on one thread at a time.
const CPU_MILLIS: u32 = 1000;

pub(crate) async fn run(worker: Arc<Worker>) {
    tokio::join!(
        Box::pin(schedule(Arc::clone(&worker))),
        Box::pin(files::delete_regularly(&worker)),
        Box::pin(files::measure_idle_regularly(&worker)),
    );
}

async fn schedule(worker: Arc<Worker>) {
    let region = &worker.region;
    let here = Assignment::Worker(worker.identity.id.clone());
    let mut changes = region.changes.subscribe();
    let mut cleanups = BTreeMap::new();
    let mut running = BTreeMap::<String, (Arc<Context>, Task)>::new();
    let mut budgets = BTreeMap::<TenantName, Arc<TenantBudget>>::new();
    loop {
        let catalogs = worker.catalogs.all(region);
        let mut previous = std::mem::take(&mut running);
        for table in catalogs.iter().flat_map(|catalog| Table::all(catalog)).filter(|table| table.place(region) == here)
        {
            let name = table.topic.to_string();
            let entry = previous.remove(&name).filter(|(context, _)| context.table == table).unwrap_or_else(|| {
                let budget = Arc::clone(budgets.entry(table.topic.tenant().clone()).or_default());
                let context = Arc::new(Context { worker: Arc::clone(&worker), table, report: Arc::default(), budget });
                (Arc::clone(&context), Task::spawn(run_metered(context)))
            });
            running.insert(name, entry);
        }
        drop(previous);
        budgets.retain(|_, budget| Arc::strong_count(budget) > 1);
        *lock(&worker.tables.0) =
            running.values().map(|(one, _)| (one.table.record.id.clone(), Arc::clone(&one.report))).collect();
        let is_first = region.workers().first().is_some_and(|first| first.id == worker.identity.id);
        let cleanup = |catalog: Arc<Catalog>| {
            let identity = Arc::as_ptr(&catalog).addr();
            (
                identity,
                cleanups
                    .remove(&identity)
                    .unwrap_or_else(|| Task::spawn(lifecycle::maintain_catalog(Arc::clone(&worker), catalog))),
            )
        };
        cleanups = catalogs.into_iter().filter(|_| is_first).map(cleanup).collect();
        drop(changes.changed().await);
    }
}

async fn run_metered(context: Arc<Context>) {
    let worker = &context.worker;
    let namespace = context.table.topic.namespace();
    let record_cpu = |used: Duration| lock(&context.report).cpu_ns += used.as_nanos() as u64;
    let bill = async {
        let started = now();
        let mut billed_ns = 0;
        loop {
            tokio::time::sleep(SAMPLE_INTERVAL).await;
            let report = lock(&context.report);
            let cpu_ns = report.cpu_ns - std::mem::replace(&mut billed_ns, report.cpu_ns);
            let memory_kib_ms = (report.memory_bytes as u64 >> 10) * SAMPLE_INTERVAL.as_millis() as u64;
            worker.usage.add(namespace, started, Amounts { cpu_ns, memory_kib_ms, ..Amounts::default() });
        }
    };
    let slots = worker.slots.of(namespace.tenant());
    tokio::select! {
        () = crate::cpu::limit(Box::pin(run_sessions(&context)), CPU_MILLIS, &slots, record_cpu) => (),
        () = bill => (),
    }
}

async fn run_sessions(context: &Context) {
    let mut failures = 0;
    loop {
        let started = now();
        let result = Box::pin(session::run(context)).await;
        context.set_memory(0);
        if let Err(error) = result {
            let mut report = lock(&context.report);
            let error = error.to_string();
            if report.error.as_ref() != Some(&error) {
                tracing::warn!(topic = %context.table.topic, "cannot write a table; trying again: {error}");
            }
            report.running = false;
            report.error = Some(error);
            report.failures += 1;
        }
        if started.elapsed() > HEALTHY_TIME {
            failures = 0;
        }
        tokio::time::sleep(BACKOFF.record_failure(&mut failures)).await;
    }
}
