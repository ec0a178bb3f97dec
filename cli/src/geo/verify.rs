//! `meridian geo verify`: asks all regions of a namespace for proofs of their logs, topic by topic.
//!
//! **Invariants**
//! - V1  topics are told in the order of their names, so that an interrupted run goes on with `--after`.
//! - V2  every topic is looked at, whatever was found before; the last line names the first difference.
//!
//! **Not here**  What to ask and what follows from it (`parity::Check`), the words (`told`).

use super::CommonArgs;
use super::inventory::{self, Task};
use super::policies;
use super::regions::{Regions, named, patiently, read, strings};
use super::scope::{Scope, topic_path};
use super::told::{self, Tally};
use crate::exit::Failure;
use crate::http::{Answer, HttpClient, encode};
use crate::runtime::block_on;
use crate::term;
use base::{NamespaceName, RegionName, TopicName};
use parity::{AckedCheck, AckedVerdict, Ask, Check, DigestPiece, Divergence, Verdict, count};
use serde::de::DeserializeOwned;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::task::JoinSet;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Regions are asked at the addresses with which they are registered (`meridian admin clusters get NAME`). They read \
their logs slowly enough for publishers not to feel it.\n\nExit code 0: equal; 1: not, and the first difference is named.\n\n\
Examples:\n  meridian geo verify --namespace acme/orders\n  meridian geo verify --topic acme/orders/new --region west=https://west:8443"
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
    /// Where a region is, or the context with which it is asked; may be given more than once
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
    /// Go on behind this topic
    #[arg(long, value_name = "TOPIC")]
    after: Option<String>,
    /// Topics that are compared at the same time
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u8).range(1..=64))]
    parallel: u8,
}

/// Topics that are compared at the same time before a namespace moves.
const PARALLEL: usize = 8;
/// Topics that were compared and wait for one before them.
const DONE_MAX: usize = 1_000;

pub(super) type Places = Vec<(RegionName, HttpClient)>;

/// Runs the command.
pub(super) fn run(args: &VerifyArgs) -> Result<(), Failure> {
    let scope = Scope::read(None, args.namespace.as_deref(), args.topic.as_deref())?;
    let after = args.after.as_deref().map(TopicName::parse).transpose().map_err(Failure::usage)?;
    let places = args.region.iter().map(|text| named(text)).collect::<Result<Vec<_>, _>>()?;
    let first = args.common.access()?;
    let tally = block_on(async {
        let mut regions = Regions::find(first, &scope.wider().path(), &places).await?;
        let mut tally = Tally::default();
        for namespace in namespaces(&regions, &scope).await? {
            let policies = policies::read(regions.own()?, &namespace).await?;
            let places = regions.of(&namespace, inventory::regions_of_topics(&policies)).await?;
            if places.len() < 2 {
                continue;
            }
            let mut tasks = inventory::tasks(&places, &namespace, &policies, &scope).await?;
            tasks.retain(|(topic, _)| after.as_ref().is_none_or(|after| topic > after));
            let (parallel, is_json) = (usize::from(args.parallel), args.common.json);
            let tell = |topic: &TopicName, finding: Finding| told::tell(topic, &finding, is_json, &mut tally);
            compare(tasks, parallel, tell).await?; // V2
        }
        Ok(tally)
    })?;
    match tally.first {
        Some(first) => {
            let (equal, different) = (tally.equal, tally.different);
            Err(Failure::refused(format!(
                "{different} of {} not the same, first {first}",
                count(equal + different, "topic")
            )))
        }
        None if tally.equal == 0 => Err(Failure::refused(
            "there is nothing to compare: no topic of a namespace that is replicated; see `meridian admin namespaces get NAME`",
        )),
        None if args.common.json => Ok(()),
        None => term::answer(&format!("{} compared, the same in all regions", count(tally.equal, "topic"))),
    }
}

/// The namespaces that are meant, in order (V1).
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

/// Proves that all regions hold the same of a namespace.
///
/// # Errors
/// With the first difference, or why regions cannot be compared.
pub(super) async fn hold_the_same(
    places: &Places,
    namespace: &NamespaceName,
) -> Result<Result<String, String>, Failure> {
    let policies = match places.first() {
        Some((_, http)) => policies::read(http, namespace).await?,
        None => parity::ReplicationPolicies::default(),
    };
    let tasks = inventory::tasks(places, namespace, &policies, &Scope::Namespace(namespace.clone())).await?;
    let mut tally = Tally::default();
    compare(tasks, PARALLEL, |topic, finding| {
        tally.take(topic, &finding);
        Ok(())
    })
    .await?;
    Ok(match tally.first {
        Some(first) => Err(first),
        None => Ok(format!("{} compared, the same in all regions", count(tally.equal, "topic"))),
    })
}

/// What is proven of one topic: of its log, and of what its replicated subscriptions have acknowledged, where that can be asked.
pub(super) type Proof = (Verdict, Option<AckedVerdict>);

/// The result for one topic.
pub(super) enum Finding {
    Compared(Box<Proof>),
    /// The topic cannot be compared: the difference and its remedy.
    Diverged(String, String),
}

/// Compares some topics at a time and tells of them in order (V1).
async fn compare(
    tasks: Vec<(TopicName, Task)>,
    parallel: usize,
    mut tell: impl FnMut(&TopicName, Finding) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (mut under_way, mut done) = (JoinSet::new(), BTreeMap::new());
    let mut waiting = tasks.into_iter().enumerate();
    for turn in 0..waiting.len() {
        while !done.contains_key(&turn) {
            // What is done waits for one that takes long, but not in any number.
            while under_way.len() < parallel
                && done.len() < DONE_MAX
                && let Some((index, (topic, task))) = waiting.next()
            {
                under_way.spawn(async move { (index, examine(&topic, task).await, topic) });
            }
            let Some(next) = under_way.join_next().await else { break };
            let (index, finding, topic) = next.map_err(|error| Failure::io("comparing", error))?;
            done.insert(index, (topic, finding));
        }
        if let Some((topic, finding)) = done.remove(&turn) {
            tell(&topic, finding?)?;
        }
    }
    Ok(())
}

async fn examine(topic: &TopicName, task: Task) -> Result<Finding, Failure> {
    let divergence = match &task {
        Task::Compare(places) => {
            let proof = (prove_log(places, topic).await?, prove_acked(places, topic).await?);
            return Ok(Finding::Compared(Box::new(proof)));
        }
        Task::Conflict { partitioned, plain } if partitioned == plain => Divergence::BothKinds { region: plain },
        Task::Conflict { partitioned, plain } => Divergence::Partitioning { partitioned, plain },
    };
    Ok(Finding::Diverged(format!("{topic}: {divergence}"), divergence.remedy(topic)))
}

/// Asks the regions until it is clear whether they have the same of a topic.
async fn prove_log(places: &Places, topic: &TopicName) -> Result<Verdict, Failure> {
    let mut check = Check::new(places.iter().map(|(name, _)| name.clone()).collect());
    loop {
        if let Some(verdict) = check.verdict() {
            return Ok(verdict.clone());
        }
        let mut asked = JoinSet::new();
        for ask in check.asks() {
            if let Some((name, http)) = places.get(ask.region).cloned() {
                asked.spawn(ask_region(name, http, topic.clone(), ask));
            }
        }
        while let Some(answer) = asked.join_next().await {
            let (region, piece) = answer.map_err(|error| Failure::io(format!("comparing {topic}"), error))??;
            check.take(region, piece);
        }
    }
}

/// The same of what replicated subscriptions have acknowledged; `None` when a region is of a version that does not tell.
async fn prove_acked(places: &Places, topic: &TopicName) -> Result<Option<AckedVerdict>, Failure> {
    let mut check = AckedCheck::new(places.iter().map(|(name, _)| name.clone()).collect());
    let path = format!("/admin/v2/meridian/geo/acked/{}", topic_path(topic));
    loop {
        if let Some(verdict) = check.verdict() {
            return Ok(Some(verdict.clone()));
        }
        tokio::time::sleep(Duration::from_millis(check.rest_ms())).await;
        for question in check.asks() {
            let Some((name, http)) = places.get(question.region) else { continue };
            let answer = patiently(http, "POST", &path, Some(&json!(question.ask))).await?;
            let answer = match answer.status {
                404 if answer.reason().contains("no such path") => return Ok(None),
                404 => None,
                _ => Some(understand(name, topic, &answer)?),
            };
            check.take(question.region, answer);
        }
    }
}

/// What a region has answered.
fn understand<T: DeserializeOwned>(name: &RegionName, topic: &TopicName, answer: &Answer) -> Result<T, Failure> {
    if !answer.is_success() {
        return Err(Failure::refused(format!("region {name}, topic {topic}: {}", answer.reason())));
    }
    serde_json::from_slice(&answer.body)
        .map_err(|error| Failure::refused(format!("region {name} answers as no Meridian of this version: {error}")))
}

/// One question, and the rest that the region wants after it. `None`: it has no such topic.
async fn ask_region(
    name: RegionName,
    http: HttpClient,
    topic: TopicName,
    ask: Ask,
) -> Result<(usize, Option<DigestPiece>), Failure> {
    let path = format!("/admin/v2/meridian/geo/digest/{}", topic_path(&topic));
    let answer = patiently(&http, "POST", &path, Some(&json!(ask.ask))).await?;
    if answer.status == 404 && !answer.reason().contains("no such path") {
        return Ok((ask.region, None));
    }
    let piece: DigestPiece = understand(&name, &topic, &answer)?;
    if piece.rest_ms > 0 {
        tokio::time::sleep(Duration::from_millis(piece.rest_ms)).await;
    }
    Ok((ask.region, Some(piece)))
}
