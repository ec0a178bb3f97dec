//! Compares topics across regions: the digests of their logs, and the acknowledgements of replicated subscriptions.
//!
//! **Invariants**
//! - V1  topics are reported in the order given, so that an interrupted run can resume after the last one.
//!
//! **Out of scope**  The comparison protocol (`parity::LogCheck`).

use crate::exit::Failure;
use crate::geo::difference::{TopicOutcome, VerifyTally};
use crate::geo::inventory::Task;
use crate::geo::regions::{RegionClients, send_with_retry};
use crate::geo::scope::Scope;
use crate::geo::{inventory, policies};
use crate::http::{HttpClient, HttpResponse};
use crate::node::topic_path;
use base::{NamespaceName, RegionName, TopicName};
use parity::{AckCheck, AckCheckResult, DigestPage, DigestQuery, Divergence, LogCheck, LogCheckResult, pluralize};
use serde::de::DeserializeOwned;
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::task::JoinSet;

/// Topics that are compared at the same time before a namespace moves.
const PARALLEL: usize = 8;

/// Maximum finished results buffered behind an unfinished topic.
const DONE_MAX: usize = 1_000;

/// Verifies that all regions have the same data for a namespace; the inner error is the first difference.
///
/// # Errors
/// If the regions cannot be compared.
pub(super) async fn verify_namespace(
    clients: &RegionClients,
    namespace: &NamespaceName,
) -> Result<Result<String, String>, Failure> {
    let policies = match clients.first() {
        Some((_, http)) => policies::read(http, namespace).await?,
        None => parity::ReplicationPolicies::default(),
    };
    let tasks = inventory::tasks(clients, namespace, &policies, &Scope::Namespace(namespace.clone())).await?;
    let mut tally = VerifyTally::default();
    compare(tasks, PARALLEL, |topic, finding| {
        tally.record(topic, &finding);
        Ok(())
    })
    .await?;
    Ok(match tally.first {
        Some(first) => Err(first),
        None => Ok(format!("{} compared, the same in all regions", pluralize(tally.equal, "topic"))),
    })
}

/// Compares topics concurrently and reports them in order (V1).
pub async fn compare(
    tasks: Vec<(TopicName, Task)>,
    parallel: usize,
    mut on_result: impl FnMut(&TopicName, TopicOutcome) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut running = JoinSet::new();
    let mut done = BTreeMap::new();
    let mut queued = tasks.into_iter().enumerate();
    for turn in 0..queued.len() {
        while !done.contains_key(&turn) {
            // Bound the results that queue up behind a slow topic.
            while running.len() < parallel
                && done.len() < DONE_MAX
                && let Some((index, (topic, task))) = queued.next()
            {
                running.spawn(async move { (index, examine(&topic, task).await, topic) });
            }
            let Some(next) = running.join_next().await else { break };
            let (index, finding, topic) = next.map_err(|error| Failure::io("comparing", error))?;
            done.insert(index, (topic, finding));
        }
        if let Some((topic, finding)) = done.remove(&turn) {
            on_result(&topic, finding?)?;
        }
    }
    Ok(())
}

async fn examine(topic: &TopicName, task: Task) -> Result<TopicOutcome, Failure> {
    let divergence = match &task {
        Task::Compare(clients) => {
            let comparison = (compare_logs(clients, topic).await?, compare_acks(clients, topic).await?);
            return Ok(TopicOutcome::Compared(Box::new(comparison)));
        }
        Task::Conflict { partitioned, plain } if partitioned == plain => Divergence::BothKinds { region: plain },
        Task::Conflict { partitioned, plain } => Divergence::Partitioning { partitioned, plain },
    };
    Ok(TopicOutcome::Diverged(format!("{topic}: {divergence}"), divergence.remedy(topic)))
}

/// Requests digests until it is clear whether the regions' logs are equal.
async fn compare_logs(clients: &RegionClients, topic: &TopicName) -> Result<LogCheckResult, Failure> {
    let mut check = LogCheck::new(clients.iter().map(|(name, _)| name.clone()).collect());
    loop {
        if let Some(verdict) = check.result() {
            return Ok(verdict.clone());
        }
        let mut tasks = JoinSet::new();
        for request in check.requests() {
            if let Some((name, http)) = clients.get(request.region).cloned() {
                tasks.spawn(fetch_digest(name, http, topic.clone(), request));
            }
        }
        while let Some(response) = tasks.join_next().await {
            let (region, digest) = response.map_err(|error| Failure::io(format!("comparing {topic}"), error))??;
            check.handle_response(region, digest);
        }
    }
}

/// Compares replicated subscriptions' acknowledgements; `None` if a region's version does not support it.
async fn compare_acks(clients: &RegionClients, topic: &TopicName) -> Result<Option<AckCheckResult>, Failure> {
    let mut check = AckCheck::new(clients.iter().map(|(name, _)| name.clone()).collect());
    let path = format!("/admin/v2/meridian/geo/acked/{}", topic_path(topic));
    loop {
        if let Some(verdict) = check.result() {
            return Ok(Some(verdict.clone()));
        }
        tokio::time::sleep(Duration::from_millis(check.delay_ms())).await;
        for query in check.requests() {
            let Some((name, http)) = clients.get(query.region) else { continue };
            let response = send_with_retry(http, "POST", &path, Some(&json!(query.request))).await?;
            let response = match response.status {
                404 if response.is_unknown_path() => return Ok(None),
                404 => None,
                _ => Some(parse_response(name, topic, &response)?),
            };
            check.handle_response(query.region, response);
        }
    }
}

fn parse_response<T: DeserializeOwned>(
    name: &RegionName,
    topic: &TopicName,
    response: &HttpResponse,
) -> Result<T, Failure> {
    if !response.is_success() {
        return Err(Failure::refused(format!("region {name}, topic {topic}: {}", response.reason())));
    }
    serde_json::from_slice(&response.body).map_err(|error| {
        Failure::refused(format!("region {name} sent a response that this version cannot parse: {error}"))
    })
}

/// Sends one request, then pauses as long as the region asks. `None` if it has no such topic.
async fn fetch_digest(
    name: RegionName,
    http: HttpClient,
    topic: TopicName,
    request: DigestQuery,
) -> Result<(usize, Option<DigestPage>), Failure> {
    let path = format!("/admin/v2/meridian/geo/digest/{}", topic_path(&topic));
    let response = send_with_retry(&http, "POST", &path, Some(&json!(request.request))).await?;
    if response.status == 404 && !response.is_unknown_path() {
        return Ok((request.region, None));
    }
    let digest: DigestPage = parse_response(&name, &topic, &response)?;
    if digest.rest_ms > 0 {
        tokio::time::sleep(Duration::from_millis(digest.rest_ms)).await;
    }
    Ok((request.region, Some(digest)))
}
