//! `meridian geo verify`: compares log digests from all regions of a namespace, topic by topic.
//!
//! **Invariants**
//! - V1  topics are reported in name order, so that an interrupted run can resume with `--after`.
//! - V2  every topic is checked, even after a difference; the last line names the first difference.
//!
//! **Out of scope**  The comparison protocol (`parity::LogCheck`), output (`verify_report`).

use super::CommonArgs;
use super::inventory::{self, Task};
use super::policies;
use super::regions::{Regions, parse_region_arg, read, send_with_retry, strings};
use super::scope::{Scope, topic_path};
use super::verify_report::{self, VerifyTally};
use crate::exit::Failure;
use crate::http::{HttpClient, HttpResponse, encode};
use crate::runtime::block_on;
use crate::term;
use base::{NamespaceName, RegionName, TopicName};
use parity::{AckCheck, AckCheckResult, DigestPage, DigestQuery, Divergence, LogCheck, LogCheckResult, pluralize};
use serde::de::DeserializeOwned;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::task::JoinSet;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Regions are contacted at their registered addresses (`meridian admin clusters get NAME`). They read their \
         logs slowly enough not to affect publishers.\n\nExit code 0: equal; 1: not, and the first difference is \
         named.\n\nExamples:\n  meridian geo verify --namespace acme/orders\n  meridian geo verify --topic \
         acme/orders/new --region west=https://west:8443"
)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// Only topics of this namespace [default: every replicated one]
    #[arg(long, value_name = "TENANT/NAMESPACE", conflicts_with = "topic")]
    namespace: Option<String>,
    /// Only this topic, with its partitions
    #[arg(long, value_name = "TOPIC")]
    topic: Option<String>,
    /// Address or context of a region; may be repeated
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
    /// Resume after this topic
    #[arg(long, value_name = "TOPIC")]
    after: Option<String>,
    /// Topics that are compared at the same time
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u8).range(1..=64))]
    parallel: u8,
}

/// Topics that are compared at the same time before a namespace moves.
const PARALLEL: usize = 8;
/// Maximum finished results buffered behind an unfinished topic.
const DONE_MAX: usize = 1_000;

pub(super) type RegionClients = Vec<(RegionName, HttpClient)>;

/// Runs the command.
pub(super) fn run(args: &VerifyArgs) -> Result<(), Failure> {
    let scope = Scope::read(None, args.namespace.as_deref(), args.topic.as_deref())?;
    let after = args.after.as_deref().map(TopicName::parse).transpose().map_err(Failure::usage)?;
    let clients = args.region.iter().map(|text| parse_region_arg(text)).collect::<Result<Vec<_>, _>>()?;
    let first = args.common.access()?;
    let tally = block_on(async {
        let mut regions = Regions::find(first, &scope.wider().path(), &clients).await?;
        let mut tally = VerifyTally::default();
        for namespace in namespaces(&regions, &scope).await? {
            let policies = policies::read(regions.own()?, &namespace).await?;
            let clients = regions.of(&namespace, inventory::regions_of_topics(&policies)).await?;
            if clients.len() < 2 {
                continue;
            }
            let mut tasks = inventory::tasks(&clients, &namespace, &policies, &scope).await?;
            tasks.retain(|(topic, _)| after.as_ref().is_none_or(|after| topic > after));
            let (parallel, is_json) = (usize::from(args.parallel), args.common.json);
            let on_result = |topic: &TopicName, finding: TopicOutcome| {
                verify_report::print_result(topic, &finding, is_json, &mut tally)
            };
            compare(tasks, parallel, on_result).await?; // V2
        }
        Ok(tally)
    })?;
    match tally.first {
        Some(first) => {
            let (equal, different) = (tally.equal, tally.different);
            Err(Failure::refused(format!(
                "{different} of {} not the same, first {first}",
                pluralize(equal + different, "topic")
            )))
        }
        None if tally.equal == 0 => Err(Failure::refused(
            "there is nothing to compare: no topic of a namespace that is replicated; see `meridian admin namespaces get NAME`",
        )),
        None if args.common.json => Ok(()),
        None => term::output(&format!("{} compared, the same in all regions", pluralize(tally.equal, "topic"))),
    }
}

/// The namespaces in the scope, in order (V1).
pub(super) async fn namespaces(regions: &Regions, scope: &Scope) -> Result<BTreeSet<NamespaceName>, Failure> {
    let tenants = match scope {
        Scope::Namespace(namespace) => return Ok([namespace.clone()].into()),
        Scope::Topic(topic) => return Ok([topic.namespace().clone()].into()),
        Scope::Tenant(tenant) => vec![tenant.to_string()],
        Scope::All => strings(&read(regions.own()?, "/admin/v2/tenants").await?),
    };
    let mut all = BTreeSet::new();
    for tenant in tenants {
        let listed = read(regions.own()?, &format!("/admin/v2/namespaces/{}", encode(&tenant))).await?;
        for name in strings(&listed) {
            all.insert(NamespaceName::parse(&name).map_err(Failure::refused)?);
        }
    }
    Ok(all)
}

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

/// The comparison of a topic's log and, where supported, of its replicated subscriptions' acknowledgements.
pub(super) type Comparison = (LogCheckResult, Option<AckCheckResult>);

/// The result for one topic.
pub(super) enum TopicOutcome {
    Compared(Box<Comparison>),
    /// The topic cannot be compared: the difference and its remedy.
    Diverged(String, String),
}

/// Compares topics concurrently and reports them in order (V1).
async fn compare(
    tasks: Vec<(TopicName, Task)>,
    parallel: usize,
    mut on_result: impl FnMut(&TopicName, TopicOutcome) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (mut running, mut done) = (JoinSet::new(), BTreeMap::new());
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
                404 if response.reason().contains("no such path") => return Ok(None),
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
    if response.status == 404 && !response.reason().contains("no such path") {
        return Ok((request.region, None));
    }
    let digest: DigestPage = parse_response(&name, &topic, &response)?;
    if digest.rest_ms > 0 {
        tokio::time::sleep(Duration::from_millis(digest.rest_ms)).await;
    }
    Ok((request.region, Some(digest)))
}
