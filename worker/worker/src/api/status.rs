//! Lists, status, stats and logs, in Pulsar's JSON.

use super::http::{Reply, Request, Response, no_function, no_route};
use super::reports::{Observed, observe};
use crate::stats::{Counts, Report};
use crate::worker::Worker;
use base::NamespaceName;
use functions::name::FunctionName;
use functions::spec::{Runtime, Source};
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};

pub(super) async fn list(worker: &Worker, request: &Request, namespace: &NamespaceName, kind: &str) -> Reply {
    let catalog = worker.catalogs.current(&worker.region, namespace).await?;
    let items: Value = if request.flag("details") {
        let all = observe(worker, &format!("{namespace}/")).await;
        all.iter().filter(|one| one.function.spec.runtime.kind() == kind).map(details).collect()
    } else {
        let all = catalog.iter().flat_map(|catalog| catalog.functions());
        all.filter(|one| one.spec.runtime.kind() == kind).map(|one| one.name.local.clone()).collect()
    };
    Ok(Response::json(&items))
}

pub(super) async fn of_connector(worker: &Worker, name: &FunctionName, instance: Option<u32>) -> Reply {
    let Observed { function, reports, denial, .. } =
        observe(worker, &name.to_string()).await.pop().ok_or_else(|| no_function(name))?;
    let render = |report| connector_status(function.spec.runtime, report);
    if let Some(one) = reports.iter().find(|report| Some(report.instance) == instance) {
        return Ok(Response::json(&render(one)));
    }
    let instances: Value =
        reports.iter().map(|one| json!({"instanceId": one.instance, "status": render(one)})).collect();
    Ok(Response::json(&json!({
        "numInstances": reports.len(),
        "numRunning": running(&reports),
        "owner": function.owner_role(),
        "ownerError": denial,
        "guarantee": function.record.guarantee,
        "instances": instances,
    })))
}

pub(super) async fn of_function(worker: &Worker, name: &FunctionName, instance: Option<u32>, view: &str) -> Reply {
    let Observed { function, mut reports, denial, .. } =
        observe(worker, &name.to_string()).await.pop().ok_or_else(|| no_function(name))?;
    reports.retain(|report| instance.is_none_or(|wanted| wanted == report.instance));
    let each = |field: &str, render: fn(&Report) -> Value| -> Value {
        reports.iter().map(|report| json!({"instanceId": report.instance, field: render(report)})).collect()
    };
    Ok(Response::json(&match (view, instance.and_then(|_| reports.first())) {
        ("status", Some(one)) => status(one),
        ("status", None) => json!({
            "numInstances": reports.len(),
            "numRunning": running(&reports),
            "owner": function.owner_role(),
            "ownerError": denial,
            "instances": each("status", status),
        }),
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

fn errors(list: &VecDeque<(u64, String)>) -> Value {
    list.iter().map(|(time, text)| json!({"exceptionString": text, "timestampMs": time})).collect()
}

fn connector_status(runtime: Runtime, report: &Report) -> Value {
    let [received, written, count, latest] = match runtime {
        Runtime::Source => ["numReceivedFromSource", "numWritten", "numSourceExceptions", "latestSourceExceptions"],
        _ => ["numReadFromPulsar", "numWrittenToSink", "numSinkExceptions", "latestSinkExceptions"],
    };
    json!({
        "running": report.running,
        "error": report.error,
        "activity": report.activity,
        "numRestarts": report.restarts,
        received: report.total.received,
        written: report.total.processed,
        "numDeadLetters": report.dead_letters,
        "lagMessages": report.lag_messages,
        "lagBytes": report.lag_bytes,
        "gap": report.has_gap,
        count: report.total.user_errors,
        latest: errors(&report.user_errors),
        "numSystemExceptions": report.total.system_errors,
        "latestSystemExceptions": errors(&report.system_errors),
        "lastReceivedTime": report.last_invocation_ms,
        "workerId": report.worker,
    })
}

fn status(report: &Report) -> Value {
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
    let spec = &function.spec;
    let total = sum(reports, |report| report.total);
    let sources = |are_patterns: bool| -> Value {
        let matching = spec.inputs.iter().filter(|input| matches!(input.source, Source::Pattern(_)) == are_patterns);
        matching.map(|input| input.source.to_string()).collect()
    };
    let mut details = json!({
        "name": function.name.local,
        "owner": function.owner_role(),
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
    });
    if spec.runtime.is_connector() {
        let lag = |pick: fn(&Report) -> Option<u64>| reports.iter().filter_map(pick).reduce(u64::saturating_add).into();
        details["lagMessages"] = lag(|report| report.lag_messages);
        details["lagBytes"] = lag(|report| report.lag_bytes);
        details["type"] = json!(spec.builtin);
        details["guarantee"] = json!(function.record.guarantee);
        details["activity"] = json!(reports.iter().map(|report| &report.activity).find(|text| !text.is_empty()));
    }
    if spec.runtime == Runtime::Source {
        details["subscription"] = Value::Null;
        details["output"] =
            spec.output.as_ref().map_or_else(|| format!("persistent://{}", function.name), ToString::to_string).into();
    }
    details
}
