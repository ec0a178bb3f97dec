//! The routes that enable, disable and observe the table of a topic, and the metrics of all tables.

use super::http::{Reply, Request, Response, no_route};
use super::reports::{PEER_TIMEOUT, from_all_workers, observe};
use crate::error::ApiError;
use crate::table_reports::TableReport;
use crate::tables::lifecycle::{self, no_table};
use crate::tables::record::Table;
use crate::tables::{mirror, topic};
use crate::worker::Worker;
use base::{Domain, NamespaceName, TopicName};
use functions::placement::Assignment;
use lake::tables::Mode;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The end of a name, a help text and a value.
type Metric = (&'static str, &'static str, fn(&TableReport) -> f64);

const METRICS: [Metric; 10] = [
    ("up", "Whether a table that this region should write is written.", |r| f64::from(r.running)),
    ("maintenance_up", "Whether files are merged and deleted.", |r| f64::from(r.maintenance_errors == [None, None])),
    ("rows", "Rows of the current snapshot.", |r| r.totals[0].rows as f64),
    ("error_rows", "Rows of the error table.", |r| r.totals[1].rows as f64),
    ("files", "Files of the current snapshot.", |r| r.totals[0].files as f64),
    ("bytes", "Size of those files.", |r| r.totals[0].bytes as f64),
    ("last_commit_timestamp_seconds", "Time of the current snapshot.", |r| {
        r.totals[0].last_commit_ms.unwrap_or(0) as f64 / 1e3
    }),
    ("failures_total", "Restarts after a failure.", |r| r.failures as f64),
    ("cpu_seconds_total", "CPU time.", |r| r.cpu_ns as f64 / 1e9),
    ("memory_bytes", "Buffered messages and rows, and cached keys.", |r| r.memory_bytes as f64),
];

pub(super) async fn handle(worker: &Worker, request: &Request, namespace: NamespaceName, local: &str) -> Reply {
    let name = TopicName::new(Domain::Persistent, namespace, local).map_err(ApiError::invalid)?;
    if let "PUT" | "POST" = request.method.as_str() {
        let changes: Option<Map<_, _>> = if request.body.trim_ascii().is_empty() { None } else { request.json()? };
        let is_operator = request.is_operator != Some(false);
        let table = Box::pin(lifecycle::enable(worker, &name, Some(&changes.unwrap_or_default()), is_operator)).await?;
        let is_replicated = worker.region.namespace(name.namespace()).is_some_and(|view| view.clusters.len() > 1);
        let directory =
            table.record.location.warehouse.directory().filter(|_| is_replicated || worker.region.workers().len() > 1);
        let warning = directory.map(|path| {
            format!("all workers of all regions must share the directory {path}; otherwise give --tables a bucket")
        });
        let location = table.location(&worker.settings);
        let columns = timeout(PEER_TIMEOUT, Box::pin(lake::tables::load_columns(&location))).await;
        // The status reports a store that fails.
        let mut warnings = columns.ok().and_then(Result::ok).map(|columns| columns.warnings()).unwrap_or_default();
        warnings.extend(warning);
        return Ok(Response { warnings, ..Response::json(&status(worker, &table).await) });
    }
    let catalog =
        Box::pin(worker.catalogs.current(&worker.region, name.namespace())).await?.ok_or_else(|| no_table(&name))?;
    match request.method.as_str() {
        "GET" => {
            Ok(Response::json(&status(worker, &Table::find(&catalog, &name).ok_or_else(|| no_table(&name))?).await))
        }
        "DELETE" => {
            let purge = request.parameter("purge").map_or(Ok(false), |text| text.to_lowercase().parse());
            let purge = purge.map_err(|_| ApiError::invalid("purge must be true or false"))?;
            let mut failure = None;
            for disabled in Box::pin(lifecycle::disable(worker, &catalog, &name, purge)).await? {
                let stopped = async {
                    while !collect(worker, Some(&disabled.id)).await.is_empty() {
                        sleep(Duration::from_millis(20)).await;
                    }
                };
                drop(timeout(PEER_TIMEOUT, stopped).await);
                failure = Box::pin(disabled.clean_up(&worker.region, &catalog)).await.err().or(failure);
            }
            let warning = failure
                .map(|error| format!("the table is disabled, and its cleanup will be retried: {}", error.reason));
            Ok(Response { warnings: warning.into_iter().collect(), ..Response::done() })
        }
        _ => Err(no_route(request)),
    }
}

/// By the IDs of the tables. Workers that do not respond are left out.
async fn collect(worker: &Worker, id: Option<&str>) -> BTreeMap<String, TableReport> {
    from_all_workers(worker, "tables", &json!([id]), || worker.tables.select(id)).await
}

pub(super) fn own_reports(worker: &Worker, request: &Request) -> Reply {
    let [id]: [Option<String>; 1] = request.json()?;
    Ok(Response::json(&worker.tables.select(id.as_deref())))
}

/// Why a mirror gets no changes.
pub(super) async fn source_warning(worker: &Worker, topic: &TopicName) -> Option<String> {
    let mut sources = worker.catalogs.functions(&worker.region);
    sources.retain(|one| one.name.namespace == *topic.namespace() && mirror::has_topic(&one.record.config, topic));
    let Some(source) = sources.pop() else { return Some("the mirror has no source, and no longer changes".to_owned()) };
    let report = observe(worker, &source.name.to_string()).await.pop()?.reports.pop()?;
    // The error itself needs the permission `sources`.
    (!report.running || !report.error.is_empty())
        .then(|| format!("source {} is stopped or fails, so rows may be outdated; see its status", source.name))
}

async fn status(worker: &Worker, table: &Table) -> Value {
    let Table { topic, record, .. } = table;
    let mut report = collect(worker, Some(&record.id)).await.remove(&record.id).unwrap_or_default();
    if record.settings.mode == Mode::Mirror && report.running {
        report.warnings.extend(Box::pin(source_warning(worker, topic)).await);
    }
    let (state, error, writer) = match table.place(&worker.region) {
        Assignment::Worker(id) if report.running => {
            ("running", report.maintenance_errors.into_iter().flatten().next(), Some(id))
        }
        Assignment::Worker(id) => (if report.error.is_some() { "failing" } else { "starting" }, report.error, Some(id)),
        Assignment::Region(region) => ("standby", Some(format!("region {region} writes it")), None),
        Assignment::Blocked(reason) => ("blocked", Some(reason), None),
        Assignment::Stopped => ("blocked", None, None),
    };
    let [totals, errors] = report.totals;
    let backlog = topic::backlog(&worker.region, topic, &record.id).await;
    json!({
        "topic": topic,
        "table": format!("{}.{}.{}", topic.tenant(), topic.namespace().local(), topic.local()),
        "location": record.location.url(),
        "settings": record.settings,
        "state": state,
        "error": error,
        "warnings": report.warnings,
        "worker": writer,
        "rows": totals.rows,
        "errorRows": errors.rows,
        "files": totals.files,
        "bytes": totals.bytes,
        "snapshots": totals.snapshots,
        "lastCommitMs": totals.last_commit_ms,
        "backlog": backlog,
    })
}

/// In Prometheus's text format.
pub(super) async fn metrics(worker: &Worker, tenant: Option<&str>) -> String {
    let region = &worker.region;
    let mut reports = collect(worker, None).await;
    let mut series = Vec::new();
    let mut catalogs = worker.catalogs.all(region);
    catalogs.retain(|catalog| tenant.is_none_or(|name| catalog.namespace.tenant().as_str() == name));
    for table in catalogs.iter().flat_map(|catalog| Table::all(catalog)) {
        if !matches!(table.place(region), Assignment::Region(_)) {
            let tenant = table.topic.tenant();
            let namespace = table.topic.namespace();
            let topic = table.topic.to_string().replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
            let labels = format!(
                r#"cluster="{}",tenant="{tenant}",namespace="{namespace}",topic="{topic}""#,
                region.view().region
            );
            series.push((labels, reports.remove(&table.record.id).unwrap_or_default()));
        }
    }
    let mut text = String::new();
    for (name, help, value) in METRICS {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        let name = format!("meridian_table_{name}");
        text += &format!("# HELP {name} {help}\n# TYPE {name} {kind}\n");
        text.extend(series.iter().map(|(labels, report)| format!("{name}{{{labels}}} {}\n", value(report))));
    }
    text
}
