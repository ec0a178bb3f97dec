//! Restores a lost region's topics from the objects that it has offloaded. Nothing is copied: the region reads them where they are.
//!
//! `source` reads the objects' directories, `plan` orders their ledgers, and the region checks every topic before anything is
//! created. The region remembers what it has attached, so the client keeps no state.

mod plan;
mod source;

use crate::meter::{Meter, OnProgress};
use crate::options::{OffloadRestoreOptions, RegionOptions, Repository};
use crate::region::{Region, batches, path_of, with_retry};
use base::{NamespaceName, TopicName};
use client::exit::Failure;
use client::http::encode;
use futures_util::{StreamExt, TryStreamExt, stream};
use plan::{Ledger, Plan, Planner};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Limits of one request.
const BATCH_LEDGERS: usize = 200;
const BATCH_BYTES: usize = 512 << 10;

/// What a restore from offloaded objects has done, or would do.
#[derive(Debug, Serialize)]
pub struct OffloadRestoreReport {
    /// The `PREFIX/REGION` of each store, separated by commas.
    pub source: String,
    pub topics: Vec<RestoredTopic>,
    /// What is left out or missing for an ordinary reason.
    pub notes: Vec<String>,
    /// The notes about messages that the source had, and that are not restored.
    pub missing: Vec<String>,
    /// Damaged objects, and topics that the region refuses.
    pub problems: Vec<String>,
}

/// The history of one topic or partition.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RestoredTopic {
    pub topic: TopicName,
    pub ledgers: usize,
    pub entries: u64,
    pub bytes: u64,
    /// When its last ledger was closed, in Unix milliseconds.
    pub until_ms: u64,
    /// The ledgers that the region did not have before.
    pub new_ledgers: u64,
    /// Whether their messages have the ids that they had in the source.
    pub keeps_ids: bool,
    /// Whether the topic's retention was too short for them.
    pub would_trim: bool,
}

/// Attaches the offloaded history in `stores` to the region.
///
/// # Errors
/// If the store or the region cannot be used. What concerns single objects or topics is in the report.
pub async fn restore_offloaded(
    stores: &[Repository],
    region: &RegionOptions,
    options: &OffloadRestoreOptions,
    report: OnProgress<'_>,
) -> Result<OffloadRestoreReport, Failure> {
    let buckets = stores.iter().map(source::Source::open).collect::<Result<Vec<_>, _>>()?;
    let region = Region::discover(region, None).await?;
    let mut planner = Planner::default();
    let mut sources = Vec::new();
    for bucket in &buckets {
        sources.push(bucket.scan(&mut planner, options, &Meter::new(report)).await?);
    }
    let source = sources.join(", ");
    let Plan { topics, notes, missing, problems } = planner.finish(options);
    if topics.is_empty() && problems.is_empty() {
        return Err(Failure::refused(format!("{source} has no ledgers that match the flags")));
    }
    crate::note(
        "tiered storage lacks the newest ledgers, subscriptions, policies, permissions, schemas, compacted logs, deletions of \
         records, and changes to delayed messages: they are not restored",
    );
    let mut report = OffloadRestoreReport { source, topics: Vec::new(), notes, missing, problems };
    let restore = Restore { region, options };
    report.topics = restore.send_all(topics.iter(), true, &mut report.problems).await?;
    if options.take_ownership && report.topics.iter().any(|topic| topic.new_ledgers < topic.ledgers as u64) {
        report.notes.push("--take-ownership does not change ledgers that were attached before".to_owned());
    }
    if options.dry_run {
        return Ok(report);
    }
    let (checked, mut done): (Vec<_>, Vec<_>) = report.topics.into_iter().partition(|topic| topic.new_ledgers > 0);
    restore.prepare(&checked, &topics, &mut report.notes).await?;
    let wanted = checked.iter().filter_map(|checked| topics.get_key_value(&checked.topic));
    let short: BTreeSet<_> = checked.iter().filter(|checked| checked.would_trim).map(|one| &one.topic).collect();
    let attached = restore.send_all(wanted, false, &mut report.problems).await?;
    done.extend(attached.into_iter().map(|one| RestoredTopic { would_trim: short.contains(&one.topic), ..one }));
    done.sort_by(|a, b| a.topic.cmp(&b.topic));
    Ok(OffloadRestoreReport { topics: done, ..report })
}

struct Restore<'a> {
    region: Region,
    options: &'a OffloadRestoreOptions,
}

impl Restore<'_> {
    async fn send_all(
        &self,
        topics: impl Iterator<Item = (&TopicName, &Vec<Ledger>)>,
        is_dry_run: bool,
        problems: &mut Vec<String>,
    ) -> Result<Vec<RestoredTopic>, Failure> {
        let sent = stream::iter(topics).map(|(topic, ledgers)| self.send(topic, ledgers, is_dry_run));
        let results: Vec<_> = sent.buffered(self.region.jobs).try_collect().await?;
        Ok(results.into_iter().filter_map(|result| result.map_err(|reason| problems.push(reason)).ok()).collect())
    }

    /// The inner error is the region's reason for refusing the topic.
    async fn send(
        &self,
        topic: &TopicName,
        ledgers: &[Ledger],
        is_dry_run: bool,
    ) -> Result<Result<RestoredTopic, String>, Failure> {
        let descriptions = || ledgers.iter().map(|ledger| &ledger.description);
        let mut restored = RestoredTopic {
            topic: topic.clone(),
            ledgers: ledgers.len(),
            entries: descriptions().fold(0, |sum, one| one.entries.saturating_add(sum)),
            bytes: descriptions().fold(0, |sum, one| one.bytes.saturating_add(sum)),
            until_ms: descriptions().map(|one| one.closed_ms).max().unwrap_or(0),
            new_ledgers: 0,
            keeps_ids: true,
            would_trim: false,
        };
        let path = format!("{}/restore", path_of(topic));
        let allow_trim = self.options.keep_retention;
        for batch in batches(ledgers, BATCH_LEDGERS, BATCH_BYTES, |ledger| offload::format::to_json(ledger).len()) {
            let body = json!({ "ledgers": batch, "totalBytes": restored.bytes, "dryRun": is_dry_run, "allowTrim": allow_trim });
            let response = with_retry(async || match self.region.api.request("POST", &path, Some(&body)).await? {
                // A node may not yet see a namespace that another node just created.
                response if response.status == 503 || (response.status == 404 && !is_dry_run) => {
                    Err(Failure::unreachable(format!("{topic}: {}", response.reason())))
                }
                response => Ok(response),
            });
            let response = match response.await? {
                response if response.is_success() => response.json(),
                response => return Ok(Err(format!("{topic} is refused: {}", response.reason()))),
            };
            restored.new_ledgers += response["ledgers"].as_u64().unwrap_or(0);
            restored.keeps_ids &= response["keepsIds"] == true;
            restored.would_trim |= response["wouldTrim"] == true;
        }
        Ok(Ok(restored))
    }

    /// Creates the tenants, namespaces and partitioned topics that are missing, and raises retentions that are too short.
    async fn prepare(
        &self,
        topics: &[RestoredTopic],
        plan: &BTreeMap<TopicName, Vec<Ledger>>,
        notes: &mut Vec<String>,
    ) -> Result<(), Failure> {
        let unlimited = json!({ "retentionTimeInMinutes": -1, "retentionSizeInMB": -1 });
        let namespaces: BTreeSet<&NamespaceName> = topics.iter().map(|one| one.topic.namespace()).collect();
        for namespace in namespaces {
            let tenant = encode(namespace.tenant().as_str());
            let info = json!({ "allowedClusters": [self.region.name] });
            if self.change("PUT", &format!("/admin/v2/tenants/{tenant}?skipDefaultQuotas=true"), Some(&info)).await? {
                notes.push(format!("created tenant {}, without admin roles", namespace.tenant()));
            }
            let path = format!("/admin/v2/namespaces/{tenant}/{}", encode(namespace.local()));
            if self.change("PUT", &path, Some(&json!({ "retention_policies": unlimited }))).await? {
                notes.push(format!("created namespace {namespace}, with unlimited retention"));
            }
        }
        let mut wholes = BTreeMap::new();
        for RestoredTopic { topic, would_trim, .. } in topics {
            let partitions = plan.get(topic).map_or(0, |ledgers| ledgers[0].description.topic.partitions);
            let name = if partitions > 0 { topic.partitioned() } else { topic.clone() };
            wholes.entry(name).or_insert((partitions, false)).1 |= *would_trim && !self.options.keep_retention;
        }
        let prepare = async |(topic, (partitions, raises)): (TopicName, (u32, bool))| {
            let path = path_of(&topic);
            if partitions > 0 {
                self.change("PUT", &format!("{path}/partitions"), Some(&json!(partitions))).await?;
            } else if raises {
                self.change("PUT", &path, None).await?;
            }
            if raises {
                self.change("POST", &format!("{path}/retention"), Some(&unlimited)).await?;
            }
            Ok(())
        };
        stream::iter(wholes).map(prepare).buffer_unordered(self.region.jobs).try_collect().await
    }

    /// False if it exists already.
    async fn change(&self, method: &str, path: &str, body: Option<&Value>) -> Result<bool, Failure> {
        Ok(with_retry(async || self.region.change(method, path, body).await).await?.is_some())
    }
}
