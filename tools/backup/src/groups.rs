//! The committed offsets of Kafka's groups, and the first offsets of partitions. A restored log lacks trimmed, compacted and aborted
//! records, so a backup stores each offset as a position, and a restore counts the records before it.
//!
//! **Invariants**
//! - I1  where the log changes during the backup, a position errs towards repeating records.
//!
//! **Tests**  `chaos/live/python/kafka/group_backup.py`.

use crate::manifest::{GroupPosition, Segment};
use crate::region::Region;
use api::group_admin::{GroupReport, RecordPosition};
use base::{Domain, NamespaceName, Position, TopicName};
use client::http::encode;
use exit::Failure;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// The offset and metadata of each group in one log.
pub(super) type Commits = BTreeMap<String, (u64, String)>;

fn path_of(namespace: &NamespaceName) -> String {
    format!("/admin/v2/kafka/{}/{}", encode(namespace.tenant().as_str()), encode(namespace.local()))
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
        let path = format!("{}/topics/{}/offsets/{offset}", path_of(log.namespace()), encode(log.local()));
        let at: Option<RecordPosition> = serde_json::from_value(region.api.find(&path).await?).map_err(unexpected)?;
        found.extend(at.map(|at| (*offset, at)));
    }
    let position = |(name, (offset, metadata)): (&String, &(u64, String))| {
        let RecordPosition { entry, skip, skip_live } = *found.get(offset)?;
        let is_sparse = segments.get(segments.partition_point(|one| one.end() < entry)).is_some_and(Segment::is_sparse);
        Some((
            name.clone(),
            GroupPosition { entry, skip: if is_sparse { skip_live } else { skip }, metadata: metadata.clone() },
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
    Ok(locate(region, log, &commits, segments).await?.into_values().next())
}

/// Deletes the records before an offset of a restored log.
pub(super) async fn delete_before(region: &Region, log: &TopicName, offset: u64) -> Result<(), Failure> {
    let path = format!("{}/topics/{}/offsets/{offset}", path_of(log.namespace()), encode(log.local()));
    region.change("DELETE", &path, None).await.map(drop)
}

/// Turns positions into the offsets of a restored log, while its entries pass.
pub(super) struct Translator<'a> {
    /// The groups that have read all entries so far, the furthest first.
    ahead: Vec<(&'a String, &'a GroupPosition)>,
    found: Commits,
    next_offset: u64,
}

impl<'a> Translator<'a> {
    pub(super) fn new(groups: &'a BTreeMap<String, GroupPosition>) -> Self {
        let mut ahead: Vec<_> = groups.iter().collect();
        ahead.sort_by_key(|(_, at)| std::cmp::Reverse(at.entry));
        Self { ahead, found: Commits::new(), next_offset: 0 }
    }

    /// Takes the next entry, with its position in the backup.
    pub(super) fn push(&mut self, entry: Position, records: u32) {
        while let Some((name, at)) = self.ahead.pop_if(|(_, at)| at.entry <= entry) {
            let skip = if at.entry == entry { at.skip.min(records) } else { 0 };
            self.found.insert(name.clone(), (self.next_offset + u64::from(skip), at.metadata.clone()));
        }
        self.next_offset += u64::from(records);
    }

    pub(super) fn finish(self) -> Commits {
        let at_end = self.ahead.into_iter().map(|(name, at)| (name.clone(), (self.next_offset, at.metadata.clone())));
        at_end.chain(self.found).collect()
    }
}

/// Commits in a restored log, and describes the commits that were refused because their group has members.
pub(super) async fn commit(region: &Region, log: &TopicName, commits: Commits) -> Result<Vec<String>, Failure> {
    let (topic, partition, mut refused) = (log.partitioned(), log.partition().unwrap_or(0), Vec::new());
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
