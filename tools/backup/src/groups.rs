//! The committed offsets of Kafka's groups, and the first offsets of partitions. A restore cannot always keep offsets, so a backup
//! stores each as a position, and a restore looks up the offset of the record there.
//!
//! **Invariants**
//! - I1  where the log changes during the backup, a position errs towards repeating records.
//!
//! **Tests**  `chaos/live/python/kafka/group_backup.py`.

use crate::manifest::{GroupPosition, Log, Segment};
use crate::region::Region;
use api::group_admin::{GroupReport, RecordPosition};
use base::{Domain, NamespaceName, Position, TopicName};
use client::exit::Failure;
use client::http::encode;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The offset and metadata of each group in one log.
pub(super) type Commits = BTreeMap<String, (u64, String)>;

fn path_of(namespace: &NamespaceName) -> String {
    format!("/admin/v2/kafka/{}/{}", encode(namespace.tenant().as_str()), encode(namespace.local()))
}

/// The route that marks a log as a copy, and raises its bounds.
pub fn bounds_path(log: &TopicName) -> String {
    format!("{}/topics/{}/offsets", path_of(log.namespace()), encode(log.local()))
}

fn unexpected(error: impl std::fmt::Display) -> Failure {
    Failure::refused(format!("unexpected server response about Kafka's groups: {error}"))
}

/// The commits in these logs. A server without the route has none.
pub(super) async fn read(region: &Region, logs: BTreeSet<&TopicName>) -> Result<BTreeMap<TopicName, Commits>, Failure> {
    let mut all: BTreeMap<_, Commits> = BTreeMap::new();
    for namespace in logs.iter().map(|log| log.namespace()).collect::<BTreeSet<_>>() {
        let query = format!("{}/groups?lag=false&", path_of(namespace));
        for group in region.api.all_groups(&query, region.api.find(&query).await?).await? {
            let GroupReport { name, partitions, .. } = serde_json::from_value(group).map_err(unexpected)?;
            for row in partitions {
                let topic = TopicName::new(Domain::Persistent, namespace.clone(), &row.topic).map_err(unexpected)?;
                let log =
                    if logs.contains(&topic) { topic } else { topic.with_partition(row.partition.cast_unsigned()) };
                if let Some(Ok(offset)) = row.offset.map(u64::try_from) {
                    all.entry(log).or_default().insert(name.clone(), (offset, row.metadata));
                }
            }
        }
    }
    Ok(all)
}

/// Call it after the log is copied to `segments` (I1).
pub(super) async fn locate(
    region: &Region,
    log: &TopicName,
    commits: &Commits,
    segments: &[Segment],
) -> Result<BTreeMap<String, GroupPosition>, Failure> {
    let mut found: BTreeMap<u64, RecordPosition> = BTreeMap::new();
    for offset in commits.values().map(|(offset, _)| offset).collect::<BTreeSet<_>>() {
        let path = format!("{}/{offset}", bounds_path(log));
        let at: Option<RecordPosition> = serde_json::from_value(region.api.find(&path).await?).map_err(unexpected)?;
        found.extend(at.map(|at| (*offset, at)));
    }
    let position = |(name, (offset, metadata)): (&String, &(u64, String))| {
        let RecordPosition { entry, skip, skip_live, .. } = *found.get(offset)?;
        let is_sparse = segments.get(segments.partition_point(|one| one.end() < entry)).is_some_and(Segment::is_sparse);
        Some((
            name.clone(),
            GroupPosition {
                entry,
                skip: if is_sparse { skip_live } else { skip },
                metadata: metadata.clone(),
                offset: Some(*offset),
            },
        ))
    };
    Ok(commits.iter().filter_map(position).collect())
}

/// Like [`locate`], for the first offset that a deletion of records has left.
pub(super) async fn locate_start(
    region: &Region,
    log: &TopicName,
    offset: u64,
    segments: &[Segment],
) -> Result<Option<GroupPosition>, Failure> {
    let commits = (offset > 0).then(|| (String::new(), (offset, String::new()))).into_iter().collect();
    Ok(locate(region, log, &commits, segments)
        .await?
        .into_values()
        .next()
        .map(|at| GroupPosition { offset: None, ..at }))
}

/// A note on each group that a restore moves up to the first offset of the log.
pub(super) fn before_start(topic: &TopicName, log: &Log) -> Vec<String> {
    let start = log.offsets.map_or(0, |offsets| offsets.start);
    let note = |(group, at): (&String, &GroupPosition)| {
        let offset = at.offset.filter(|offset| *offset < start)?;
        Some(format!(
            "group {group} was at the deleted offset {offset} of {topic}: it continues at the first record, regardless of \
             auto.offset.reset"
        ))
    };
    log.groups.iter().filter_map(note).collect()
}

/// Deletes the records before an offset of a restored log.
pub(super) async fn delete_before(region: &Region, log: &TopicName, offset: u64) -> Result<(), Failure> {
    let path = format!("{}/{offset}", bounds_path(log));
    region.change("DELETE", &path, None).await.map(drop)
}

/// Turns positions into the offsets of a restored log, while its entries pass.
pub(super) struct Translator<'a> {
    /// The groups that have read all entries so far, the furthest first.
    ahead: Vec<(&'a String, &'a GroupPosition)>,
    found: Commits,
    /// The first offset of the log, and its end so far.
    bounds: Range<u64>,
}

impl<'a> Translator<'a> {
    pub(super) fn new(groups: &'a BTreeMap<String, GroupPosition>, bounds: Range<u64>) -> Self {
        let mut ahead: Vec<_> = groups.iter().collect();
        ahead.sort_by_key(|(_, at)| std::cmp::Reverse((at.entry, at.skip)));
        Self { ahead, found: Commits::new(), bounds }
    }

    /// Takes the offsets of the next entry, which in the backup follows `skipped` records of `entry`.
    pub(super) fn push(&mut self, entry: Position, skipped: u32, offsets: &Range<u64>) {
        let end = (entry, u64::from(skipped) + offsets.end - offsets.start);
        while let Some((name, at)) = self.ahead.pop_if(|(_, at)| (at.entry, u64::from(at.skip)) < end) {
            let skip = if at.entry == entry { at.skip.saturating_sub(skipped) } else { 0 };
            let offset = self.bounds.start.max(offsets.start + u64::from(skip));
            self.found.insert(name.clone(), (offset, at.metadata.clone()));
        }
        self.bounds.end = self.bounds.end.max(offsets.end);
    }

    pub(super) fn finish(self) -> Commits {
        let at_end = self.ahead.into_iter().map(|(name, at)| (name.clone(), (self.bounds.end, at.metadata.clone())));
        at_end.chain(self.found).collect()
    }
}

/// Commits in a restored log, and describes the commits that were refused because their group has members.
pub(super) async fn commit(region: &Region, log: &TopicName, commits: Commits) -> Result<Vec<String>, Failure> {
    let topic = log.partitioned();
    let partition = log.partition().unwrap_or(0);
    let mut refused = Vec::new();
    for (group, (offset, metadata)) in commits {
        let body = json!({ "offsets": [{ "topic": topic.local(), "partition": partition, "offset": offset, "metadata": metadata }] });
        let path = format!("{}/groups/{}/offsets", path_of(log.namespace()), encode(&group));
        let response = region.api.request("POST", &path, Some(&body)).await?;
        let problem = || format!("group {group} was not set to offset {offset} of {log}: {}", response.reason());
        match response.status {
            200..300 => (),
            412 => refused.push(problem()),
            404 | 503 => return Err(Failure::unreachable(problem())),
            _ => return Err(Failure::refused(problem())),
        }
    }
    Ok(refused)
}
