//! Collects the reports of instances from all workers.

use crate::catalog::Catalog;
use crate::stats::Report;
use crate::worker::Worker;
use functions::catalog::Function;
use functions::name::FunctionName;
use functions::placement::{Assignment, WorkerView, place};
use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

pub(super) const PEER_TIMEOUT: Duration = Duration::from_secs(3);
/// Longer than an instance may take to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A function with all its instances, in order.
pub(super) struct Observed {
    pub function: Arc<Function>,
    pub assignments: Vec<Assignment>,
    pub reports: Vec<Report>,
    /// Why this region does not accept its owner.
    pub denial: Option<String>,
}

pub(super) fn placement(worker: &Worker) -> Vec<(Arc<Function>, Vec<Assignment>)> {
    place(&worker.region.view(), &worker.region.workers(), &worker.denials(), worker.catalogs.functions(&worker.region))
}

/// The `own` reports, and those that the other workers return on `route`. Workers that do not respond are left out.
pub(super) async fn from_all_workers<T>(worker: &Worker, route: &str, body: &Value, own: impl Fn() -> T) -> T
where
    T: DeserializeOwned + IntoIterator + FromIterator<T::Item>,
{
    let own = &own;
    let request = |peer: WorkerView| async move {
        if peer.id == worker.identity.id {
            return Some(own());
        }
        let path = format!("/admin/v2/worker/peers/{}/{route}", peer.id);
        let response = timeout(PEER_TIMEOUT, worker.region.call("POST", &path, Some(body))).await.ok()?.ok()?;
        serde_json::from_slice(&response.body).ok()
    };
    join_all(worker.region.workers().into_iter().map(request)).await.into_iter().flatten().flatten().collect()
}

async fn collect(worker: &Worker, selector: &str) -> Vec<Report> {
    from_all_workers(worker, "reports", &selector.into(), || worker.instances.reports(selector)).await
}

/// The selected functions, by name.
pub(super) async fn observe(worker: &Worker, selector: &str) -> Vec<Observed> {
    let reports = collect(worker, selector).await.into_iter();
    let key =
        |report: &Report| (report.function.clone(), report.generation.clone(), report.instance, report.worker.clone());
    let mut reports: BTreeMap<_, _> = reports.map(|report| (key(&report), report)).collect();
    let mut placed = placement(worker);
    placed.retain(|(function, _)| crate::stats::selects(selector, &function.name.to_string()));
    placed.sort_by(|(a, _), (b, _)| a.name.cmp(&b.name));
    let observe = |(function, assignments): (Arc<Function>, Vec<Assignment>)| {
        let report_of = |(instance, assignment): (u32, &Assignment)| {
            let (worker, error) = match assignment {
                Assignment::Worker(id) => (id.clone(), format!("waiting for worker {id}")),
                Assignment::Stopped => Default::default(),
                Assignment::Region(region) => (String::new(), format!("it runs in region {region}")),
                Assignment::Blocked(reason) => (String::new(), reason.clone()),
            };
            let generation = function.generation(instance);
            let function = function.name.to_string();
            let absent = Report { function, instance, generation, worker, error, ..Report::default() };
            reports.remove(&key(&absent)).unwrap_or(absent)
        };
        let reports = (0..).zip(&assignments).map(report_of).collect();
        Observed { denial: worker.denials().reason(&function), function, assignments, reports }
    };
    placed.into_iter().map(observe).collect()
}

/// Waits until the instances that a change has replaced or stopped are gone, so that they get no message sent after the response.
pub(super) async fn wait_for_old_instances(worker: &Worker, catalog: &Catalog, name: &FunctionName) {
    let is_current = |report: &Report, function: &Function| {
        report.generation == function.generation(report.instance) && !function.record.stopped.contains(&report.instance)
    };
    let wait = async {
        loop {
            let reports = collect(worker, &name.to_string()).await;
            let function = catalog.function(name);
            if reports.iter().all(|report| function.as_ref().is_some_and(|function| is_current(report, function))) {
                return;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    drop(timeout(STOP_TIMEOUT, wait).await);
}
