//! Lists, status, stats and logs, in Pulsar's JSON.

use super::http::{Reply, Request, Response, no_function, no_route};
use super::reports::{Observed, observe};
use crate::stats::{Counts, Report};
use crate::worker::Worker;
use base::NamespaceName;
use functions::name::FunctionName;
use functions::spec::Source;
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};

pub(super) async fn list(worker: &Worker, request: &Request, namespace: &NamespaceName) -> Reply {
    let catalog = worker.catalogs.current(&worker.region, namespace).await?;
    let items: Value = if request.flag("details") {
        observe(worker, &format!("{namespace}/")).await.iter().map(details).collect()
    } else {
        catalog.iter().flat_map(|catalog| catalog.functions()).map(|function| function.name.local.clone()).collect()
    };
    Ok(Response::json(&items))
}

pub(super) async fn of_function(worker: &Worker, name: &FunctionName, instance: Option<u32>, view: &str) -> Reply {
    let mut reports = observe(worker, &name.to_string()).await.pop().ok_or_else(|| no_function(name))?.reports;
    reports.retain(|report| instance.is_none_or(|wanted| wanted == report.instance));
    let each = |field: &str, render: fn(&Report) -> Value| -> Value {
        reports.iter().map(|report| json!({"instanceId": report.instance, field: render(report)})).collect()
    };
    Ok(Response::json(&match (view, instance.and_then(|_| reports.first())) {
        ("status", Some(one)) => status(one),
        ("status", None) => {
            json!({"numInstances": reports.len(), "numRunning": running(&reports), "instances": each("status", status)})
        }
        ("stats", Some(one)) => instance_stats(one),
        ("stats", None) => with(stats(&reports), "instances", each("metrics", instance_stats)),
        _ => logs(&reports),
    }))
}

pub(super) async fn of_workers(worker: &Worker, request: &Request, path: &[&str]) -> Reply {
    let workers =
        worker.region.workers().into_iter().map(|one| json!({"workerId": one.id, "workerHostname": one.id, "port": 0}));
    let workers: Value = workers.collect();
    let placed = async {
        observe(worker, "").await.into_iter().flat_map(|one| one.reports).filter(|report| !report.worker.is_empty())
    };
    let name = |report: &Report| format!("{}:{}", report.function, report.instance);
    Ok(Response::json(&match path {
        ["cluster"] => workers,
        ["cluster", "leader"] => workers[0].clone(),
        ["functionsmetrics"] => {
            placed.await.map(|report| json!({"name": name(&report), "metrics": instance_stats(&report)})).collect()
        }
        ["assignments"] => {
            let mut by_worker = BTreeMap::<_, Vec<_>>::new();
            placed.await.for_each(|report| by_worker.entry(report.worker.clone()).or_default().push(name(&report)));
            json!(by_worker)
        }
        _ => return Err(no_route(request)),
    }))
}

fn running(reports: &[Report]) -> usize {
    reports.iter().filter(|report| report.running).count()
}

fn sum(reports: &[Report], pick: fn(&Report) -> Counts) -> Counts {
    reports.iter().fold(Counts::default(), |sum, report| sum.combine(pick(report), u64::saturating_add))
}

fn with(mut object: Value, field: &str, value: Value) -> Value {
    object[field] = value;
    object
}

fn status(report: &Report) -> Value {
    let errors = |list: &VecDeque<(u64, String)>| -> Value {
        list.iter().map(|(time, text)| json!({"exceptionString": text, "timestampMs": time})).collect()
    };
    json!({
        "running": report.running,
        "error": report.error,
        "numRestarts": report.restarts,
        "numReceived": report.total.received,
        "numSuccessfullyProcessed": report.total.processed,
        "numUserExceptions": report.total.user_errors,
        "latestUserExceptions": errors(&report.user_errors),
        "numSystemExceptions": report.total.system_errors,
        "latestSystemExceptions": errors(&report.system_errors),
        "averageLatency": report.total.average_latency_ms().unwrap_or(0.0),
        "lastInvocationTime": report.last_invocation_ms,
        "workerId": report.worker,
    })
}

fn stats(reports: &[Report]) -> Value {
    let render = |counts: Counts| {
        json!({
            "receivedTotal": counts.received,
            "processedSuccessfullyTotal": counts.processed,
            "systemExceptionsTotal": counts.system_errors,
            "userExceptionsTotal": counts.user_errors,
            "avgProcessLatency": counts.average_latency_ms(),
        })
    };
    let counts =
        with(render(sum(reports, |report| report.total)), "1min", render(sum(reports, |report| report.last_minute)));
    with(
        counts,
        "lastInvocation",
        reports.iter().map(|report| report.last_invocation_ms).max().filter(|time| *time > 0).into(),
    )
}

fn instance_stats(report: &Report) -> Value {
    with(stats(std::slice::from_ref(report)), "userMetrics", json!(report.metrics))
}

fn logs(reports: &[Report]) -> Value {
    let mut lines: Vec<_> =
        reports.iter().flat_map(|report| report.logs.iter().map(|line| (report.instance, line))).collect();
    lines.sort_by_key(|(_, (time, ..))| *time);
    lines
        .iter()
        .map(|(id, (time, level, text))| json!({"instanceId": id, "time": time, "level": level, "text": text}))
        .collect()
}

fn details(Observed { function, reports, .. }: &Observed) -> Value {
    let (spec, total) = (&function.spec, sum(reports, |report| report.total));
    let sources = |are_patterns: bool| -> Value {
        let matching = spec.inputs.iter().filter(|input| matches!(input.source, Source::Pattern(_)) == are_patterns);
        matching.map(|input| input.source.to_string()).collect()
    };
    json!({
        "name": function.name.local,
        "pipeline": spec.pipeline,
        "runtime": spec.runtime.as_str(),
        "inputs": sources(false),
        "patterns": sources(true),
        "output": spec.output,
        "deadLetterTopic": spec.dead_letters.as_ref().map(|(_, topic)| topic),
        "logTopic": spec.log_topic,
        "subscription": spec.subscription,
        "processingGuarantees": function.record.config["processingGuarantees"],
        "parallelism": spec.parallelism,
        "running": running(reports),
        "stopped": function.record.stopped.len(),
        "received": total.received,
        "processed": total.processed,
        "failed": total.user_errors,
        "deadLettered": reports.iter().map(|report| report.dead_letters).sum::<u64>(),
        "rate": reports.iter().map(|report| report.rate).sum::<f64>(),
        "lastError": reports.iter().filter_map(|report| report.user_errors.back()).max().map(|(_, text)| text),
        "error": reports.iter().map(|report| &report.error).find(|error| !error.is_empty()),
    })
}
