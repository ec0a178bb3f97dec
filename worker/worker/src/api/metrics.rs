//! The metrics of all functions and connectors of the region, in Prometheus's text format.

use super::http::{Reply, Response};
use super::reports::{Observed, observe};
use crate::stats::Report;
use crate::worker::Worker;
use functions::placement::Assignment;
use functions::spec::{Runtime, Spec};

/// A name, a help text and a value.
type Metric = (&'static str, &'static str, fn(&Report) -> f64);

const METRICS: [Metric; 11] = [
    ("meridian_function_up", "Whether an instance that should run does.", |r| f64::from(r.running)),
    ("pulsar_function_received_total", "Messages received.", |r| r.total.received as f64),
    ("pulsar_function_processed_successfully_total", "Successful invocations.", |r| r.total.processed as f64),
    ("pulsar_function_user_exceptions_total", "Failed invocations.", |r| r.total.user_errors as f64),
    ("pulsar_function_system_exceptions_total", "Failures outside user code.", |r| r.total.system_errors as f64),
    ("pulsar_function_last_invocation", "Time of the last invocation, in Unix milliseconds.", |r| {
        r.last_invocation_ms as f64
    }),
    ("meridian_function_dead_letters_total", "Messages moved to the dead-letter topic.", |r| r.dead_letters as f64),
    ("meridian_function_restarts_total", "Restarts after a failure.", |r| r.restarts as f64),
    ("meridian_function_cpu_seconds_total", "CPU time.", |r| r.cpu_ns as f64 / 1e9),
    ("meridian_function_memory_bytes", "Memory of the code, the state and buffered messages.", |r| {
        r.memory_bytes as f64
    }),
    ("meridian_function_state_bytes", "Size of the state.", |r| r.state_bytes as f64),
];
/// `KIND` stands for `source` and `sink`.
const PULSAR_IO_METRICS: [Metric; 5] = [
    ("pulsar_KIND_received_total", "Messages received.", |r| r.total.received as f64),
    ("pulsar_KIND_written_total", "Messages written.", |r| r.total.processed as f64),
    ("pulsar_KIND_KIND_exceptions_total", "Errors and warnings of the connector.", |r| r.total.user_errors as f64),
    ("pulsar_KIND_system_exceptions_total", "Failures that restarted the connector.", |r| r.total.system_errors as f64),
    ("pulsar_KIND_last_invocation", "Time of the last message, in Unix milliseconds.", |r| r.last_invocation_ms as f64),
];
/// An unknown value is NaN, and is left out.
const CONNECTOR_METRICS: [Metric; 8] = [
    ("meridian_connector_up", "Whether an instance that should run does.", |r| f64::from(r.running)),
    ("meridian_connector_gap", "Whether a connector has stopped because input is missing.", |r| f64::from(r.has_gap)),
    ("meridian_connector_lag_messages", "Messages or entries that wait.", |r| {
        r.lag_messages.map_or(f64::NAN, |n| n as f64)
    }),
    ("meridian_connector_lag_bytes", "Bytes that a source has not read.", |r| {
        r.lag_bytes.map_or(f64::NAN, |n| n as f64)
    }),
    ("meridian_connector_dead_letters_total", "Messages moved to the dead-letter topic.", |r| r.dead_letters as f64),
    ("meridian_connector_restarts_total", "Restarts after a failure.", |r| r.restarts as f64),
    ("meridian_connector_cpu_seconds_total", "CPU time.", |r| r.cpu_ns as f64 / 1e9),
    ("meridian_connector_memory_bytes", "Memory of positions and buffered messages.", |r| r.memory_bytes as f64),
];
const OWNER_DENIED: &str = "meridian_function_owner_denied";
/// Of all tenants together.
const USER_SERIES_MAX: usize = 50_000;

/// The series of all tenants, or of the one with this name and creation time.
pub(super) async fn render(worker: &Worker, tenant: Option<(&str, u64)>) -> Reply {
    let name = tenant.map(|(name, _)| name);
    let (functions, tables, sql) = tokio::join!(
        Box::pin(of_functions(worker, name)),
        Box::pin(super::tables::metrics(worker, name)),
        Box::pin(crate::sql::metrics(&worker.region, tenant)),
    );
    Ok(Response::new("text/plain; version=0.0.4; charset=utf-8", format!("{functions}{tables}{sql}")))
}

async fn of_functions(worker: &Worker, tenant: Option<&str>) -> String {
    let selector = tenant.map(|name| format!("{name}/")).unwrap_or_default();
    let cluster = format!("cluster=\"{}\"", worker.region.view().region);
    let [mut instances, mut sources, mut sinks] = [const { Vec::new() }; 3];
    let mut owners = String::new();
    for Observed { function, assignments, reports, denial } in observe(worker, &selector).await {
        // None of these names can have a quote or a backslash.
        let fqfn = &function.name;
        let namespace = &function.name.namespace;
        let name = &function.name.local;
        let mut labels =
            format!(r#"{cluster},tenant="{}",namespace="{namespace}",name="{name}",fqfn="{fqfn}""#, namespace.tenant());
        if !function.is_stopped() {
            owners += &format!("{OWNER_DENIED}{{{labels}}} {}\n", u8::from(denial.is_some()));
        }
        let Spec { runtime, builtin, .. } = &function.spec;
        if runtime.is_connector() {
            labels += &format!(r#",kind="{}",type="{builtin}""#, runtime.kind());
        }
        let list = match runtime {
            Runtime::Source => &mut sources,
            Runtime::Sink => &mut sinks,
            _ => &mut instances,
        };
        let expected = reports
            .into_iter()
            .zip(assignments)
            .filter(|(_, at)| matches!(at, Assignment::Worker(_) | Assignment::Blocked(_)));
        list.extend(expected.map(|(report, _)| (format!("{labels},instance_id=\"{}\"", report.instance), report)));
    }
    let head = |name: &str, kind: &str, help: &str| format!("# HELP {name} {help}\n# TYPE {name} {kind}\n");
    let mut text = head("meridian_workers", "gauge", "Live workers.");
    text += &format!("meridian_workers{{{cluster}}} {}\n", worker.region.workers().len());
    text += &head(OWNER_DENIED, "gauge", "Whether the owner of a function or connector has lost its permission.");
    text += &owners;
    let mut add = |metrics: &[Metric], kind: &str, instances: &[(String, Report)]| {
        for (name, help, value) in metrics {
            let name = name.replace("KIND", kind);
            text += &head(&name, if name.ends_with("_total") { "counter" } else { "gauge" }, help);
            let known = instances.iter().filter(|(_, report)| !value(report).is_nan());
            text.extend(known.map(|(labels, report)| format!("{name}{{{labels}}} {}\n", value(report))));
        }
    };
    add(&PULSAR_IO_METRICS, "source", &sources);
    add(&PULSAR_IO_METRICS, "sink", &sinks);
    sources.append(&mut sinks);
    add(&CONNECTOR_METRICS, "", &sources);
    add(&METRICS, "", &instances);
    let name = "pulsar_function_process_latency_ms";
    text += &head(name, "summary", "Duration of successful invocations.");
    for (labels, Report { total, .. }) in &instances {
        text += &format!(
            "{name}_sum{{{labels}}} {}\n{name}_count{{{labels}}} {}\n",
            total.latency_ns as f64 / 1e6,
            total.processed
        );
    }
    text += &head("meridian_function_user_metric", "gauge", "The last value that the function recorded.");
    let series =
        instances.iter().flat_map(|(labels, report)| report.metrics.iter().map(move |metric| (labels, metric)));
    for (labels, (metric, value)) in series.take(USER_SERIES_MAX) {
        let metric = metric.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
        text += &format!("meridian_function_user_metric{{{labels},metric=\"{metric}\"}} {value}\n");
    }
    text
}
