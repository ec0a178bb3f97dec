//! The SQL metrics of all workers, in Prometheus's text format.

use super::accounts::Stats;
use crate::region::Region;
use functions::placement::WorkerView;
use std::collections::BTreeMap;
use std::time::Duration;

const PEER_TIMEOUT: Duration = Duration::from_secs(3);

/// A name, a help text and a value.
type Metric = (&'static str, &'static str, fn(&Stats) -> f64);

const METRICS: [Metric; 4] = [
    ("meridian_sql_query_seconds_total", "Duration of finished queries.", |stats| stats.seconds),
    ("meridian_sql_cpu_seconds_total", "CPU time of finished queries.", |stats| stats.cpu_seconds),
    ("meridian_sql_running_queries", "Queries that have a process.", |stats| stats.running as f64),
    ("meridian_sql_memory_bytes", "Memory of running queries.", |stats| stats.memory_bytes as f64),
];

/// Workers that do not respond are left out.
pub(crate) async fn render(region: &Region, only: Option<(&str, u64)>) -> String {
    let fetch = |WorkerView { id, .. }| async move {
        let path = format!("/admin/v2/worker/peers/{id}/sql");
        let cluster = region.view().region.clone();
        let response = tokio::time::timeout(PEER_TIMEOUT, region.call("GET", &path, None)).await.ok()?.ok()?;
        let mut tenants: BTreeMap<String, Stats> = serde_json::from_slice(&response.body).ok()?;
        tenants.retain(|name, stats| only.is_none_or(|only| only == (name.as_str(), stats.tenant_created_ms)));
        let labeled = |(tenant, stats)| (format!(r#"cluster="{cluster}",worker="{id}",tenant="{tenant}""#), stats);
        Some(tenants.into_iter().map(labeled).collect::<Vec<_>>())
    };
    let workers = futures_util::future::join_all(region.workers().into_iter().map(fetch)).await;
    let series: Vec<_> = workers.into_iter().flatten().flatten().collect();
    let head = |name: &str, help: &str| {
        format!("# HELP {name} {help}\n# TYPE {name} {}\n", if name.ends_with("_total") { "counter" } else { "gauge" })
    };
    let name = "meridian_sql_queries_total";
    let mut text = head(name, "Finished queries, by outcome.");
    for (labels, stats) in &series {
        text.extend(
            stats.outcomes.iter().map(|(outcome, count)| format!("{name}{{{labels},outcome=\"{outcome}\"}} {count}\n")),
        );
    }
    for (name, help, value) in METRICS {
        text += &head(name, help);
        text.extend(series.iter().map(|(labels, stats)| format!("{name}{{{labels}}} {}\n", value(stats))));
    }
    text
}
