//! A Java instance. Pulsar's runtime consumes and publishes by itself; the worker serves its state and collects its status.

use super::Instance;
use super::store::Store;
use client::error::ClientError;
use client::pulsar::Client;

use crate::region::Access;
use crate::stats::Counts;
use client::task::Task;
use functions::abi;
use functions::host::Host;
use futures_util::FutureExt;
use runtimes::process::{Broker, JavaEvent, JavaInstance, JavaStatus};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The calls that share one write.
const CALLS_MAX: usize = 64;
/// User code can read the JVM's token, which therefore opens no state topic: the worker trusts the rows there.
const NO_STATE: &str = "0000000000000000";
/// A lease lasts 10 s, and so outlasts two requests that get no response.
const LEASE_RENEWAL: Duration = Duration::from_secs(1);
const LEASE_TIMEOUT: Duration = Duration::from_secs(3);

type Reply = Result<Option<Vec<u8>>, String>;

pub(super) async fn run(instance: &Instance, client: &Client) -> Result<(), ClientError> {
    let worker = &instance.worker;
    let file = instance.code().await?;
    let mut host = Host::new(instance.info().await?);
    let broker = Broker {
        region: worker.region.view().region.clone(),
        service_url: worker.region.config.service.to_string(),
        token: worker.region.lease(&instance.function.name, NO_STATE, Access::of(&instance.function)).await?,
        trust_certs: worker.settings.tls_trust_certs.as_ref().map(Into::into),
    };
    let mut store = Some(open_store(instance, client, &mut host).await?);
    let mut starting = instance.slots.starting.acquire().await.ok();
    let (runtime, launch) = instance.process(&file)?;
    let mut java = runtime.start_java(&launch, &host.info, &broker).await?;
    let renewal = broker.token.is_some().then(|| renew_lease(instance, &java));
    let earlier = instance.stats.report().total;
    let mut counted_cpu_ns = 0;
    loop {
        let mut event = tokio::select! {
            _ = instance.stopped() => break,
            event = java.next_event() => Some(event),
        };
        let mut calls = Vec::new();
        while let Some(next) = event {
            match next {
                JavaEvent::Call(request) => calls.push(request),
                JavaEvent::Log(level, text) => instance.stats.report().record_log(level, &text),
                JavaEvent::Exited(reason) => return Err(reason.into()),
                JavaEvent::Status(status) => {
                    starting.take();
                    record_status(instance, status, earlier);
                }
            }
            event = if (1..CALLS_MAX).contains(&calls.len()) { java.next_event().now_or_never() } else { None };
        }
        record_usage(instance, &java, &host, &mut counted_cpu_ns);
        if !calls.is_empty() {
            let replies = execute(instance, client, &mut store, &mut host, &calls).await;
            for reply in replies.unwrap_or_else(|error| vec![Err(error.to_string()); calls.len()]) {
                java.respond(reply).await;
            }
        }
    }
    drop(renewal);
    java.stop().await;
    Ok(())
}

/// A task of its own, which neither the state's writes nor the instance's CPU limit delay.
fn renew_lease(instance: &Instance, java: &JavaInstance) -> Task {
    let worker = Arc::clone(&instance.worker);
    let function = Arc::clone(&instance.function);
    let write = java.token_writer();
    Task::spawn(async move {
        loop {
            let lease =
                timeout(LEASE_TIMEOUT, worker.region.lease(&function.name, NO_STATE, Access::of(&function))).await;
            if let Ok(Ok(Some(token))) = lease
                && let Err(error) = write(&token)
            {
                tracing::warn!(function = %function.name, "cannot renew its token: {error}");
            }
            sleep(LEASE_RENEWAL).await;
        }
    })
}

async fn open_store(instance: &Instance, client: &Client, host: &mut Host) -> Result<Store, ClientError> {
    let (store, state) = Box::pin(Store::open(instance, client)).await?;
    host.state = state;
    Ok(store)
}

/// After an error, `kept` is empty, and the next calls load the state again. The JVM keeps running.
async fn execute(
    instance: &Instance,
    client: &Client,
    kept: &mut Option<Store>,
    host: &mut Host,
    calls: &[Vec<u8>],
) -> Result<Vec<Reply>, ClientError> {
    let mut store = match kept.take().filter(|store| store.follower.is_open()) {
        Some(store) => store,
        None => open_store(instance, client, host).await?,
    };
    if instance.spec().parallelism > 1 {
        store.follower.catch_up().await?;
    }
    let replies = calls.iter().map(|request| abi::call(host, request)).collect();
    host.accept();
    store.writer.write(host.state.take_changes(), &store.follower).await?;
    *kept = Some(store);
    Ok(replies)
}

/// `earlier` has the counts of previous JVMs.
fn record_status(instance: &Instance, status: JavaStatus, earlier: Counts) {
    // User code can send any numbers, and sums of them must not overflow.
    let [received, processed, user_errors, system_errors] =
        [status.received, status.processed, status.user_errors, status.system_errors].map(|count| count.min(1 << 44));
    let latency_ns = (status.average_latency_ms * 1e6 * processed as f64) as u64;
    let mut report = instance.stats.report();
    report.running = true;
    report.error = String::new();
    report.total =
        earlier.combine(Counts { received, processed, user_errors, system_errors, latency_ns }, u64::saturating_add);
    report.last_invocation_ms = status.last_invocation_ms;
    report.metrics = status.metrics;
    report.user_errors = status.latest_user_errors.into();
    if !status.latest_system_errors.is_empty() {
        report.system_errors = status.latest_system_errors.into();
    }
}

fn record_usage(instance: &Instance, java: &JavaInstance, host: &Host, counted_cpu_ns: &mut u64) {
    let usage = java.usage();
    let state_bytes = host.state.bytes();
    let mut report = instance.stats.report();
    let more = (usage.cpu.as_nanos() as u64).saturating_sub(*counted_cpu_ns);
    *counted_cpu_ns += more;
    report.cpu_ns += more;
    report.state_bytes = state_bytes;
    report.memory_bytes = usage.memory_bytes + state_bytes;
}
