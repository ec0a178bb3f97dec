//! `meridian restore --verify`: read-only, byte-by-byte comparison of a region with a backup.
//!
//! Compaction and backlogs are read from other routes than the one that a backup parses, so that one mistake cannot be in both.
//! For the same reason, backlogs and settings are also compared with what the original server reported.

use super::claim::MARK;
use super::entry_stream::EntryStream;
use super::ordinals::PositionMap;
use super::schemas::Versions;
use super::surplus::unset_surplus;
use super::{Restorer, schemas};
use crate::compacted::{CompactedReader, live_part};
use crate::cut::LogSnapshot;
use crate::groups::{self, Commits};
use crate::manifest::{Log, Segment};
use crate::options::Existing;
use crate::reader::Reader;
use crate::region::{Region, has_compaction, in_topic, path_of, subscriptions};
use crate::settings::Settings;
use crate::{first_lines, note};
use base::TopicName;
use bytes::Bytes;
use client::admin::manifest::setup;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};

/// The result for one log.
#[derive(Debug, Default)]
struct LogComparison {
    differences: Vec<String>,
    messages: u64,
    /// Leading entries that the region has trimmed.
    trimmed: u64,
    /// Those of `messages` that only the compacted log has.
    values: u64,
}

/// Returns the number of identical messages.
///
/// # Errors
/// The differences.
pub(super) async fn all(
    restoring: &Restorer<'_>,
    found: &Settings,
    existing: Option<Existing>,
) -> Result<u64, Failure> {
    let Restorer { region, contents, .. } = restoring;
    let mut wanted = contents.settings.clone();
    let is_marked =
        |name: &&_| found.namespaces.get(*name).is_some_and(|namespace| namespace.properties.contains_key(MARK));
    if let Some(name) = wanted.namespaces.keys().find(is_marked) {
        return Err(Failure::refused(format!("a restore is unfinished in {name}: run it again, and verify then")));
    }
    unset_surplus(&mut wanted, found, existing);
    if existing == Some(Existing::Keep) {
        wanted = Settings { topics: wanted.topics, ..Settings::default() };
    }
    let mut differences = setup::differences(&region.api, &wanted.file()).await?;
    differences.extend(crate::raw_settings::differences(&contents.settings, found, existing));
    for file in restoring.amqp_files() {
        differences.extend(setup::differences(&region.api, &file).await?);
    }
    for tenant in &contents.encrypted {
        if !region.is_encrypted(tenant).await? {
            differences.push(format!("tenant {tenant} is not encrypted at rest"));
        }
    }
    differences.extend(crate::acls::restore(region, &contents.acls, true).await?);
    crate::users::restore(region, &contents.users, true, |text| differences.push(text)).await?;
    differences.extend(crate::registries::restore(region, &contents.registries, true).await?);
    let versions = restoring.versions(schemas::find).await?;
    for (topic, schemas) in &contents.schemas {
        let missing = schemas
            .iter()
            .filter(|schema| versions.get(topic).is_none_or(|found| !found.contains_key(&schema.version)));
        differences
            .extend(missing.map(|schema| format!("{topic}: the schema of version {} is missing", schema.version)));
    }
    let with_groups = contents.logs.iter().filter(|(_, log)| !log.groups.is_empty()).map(|(topic, _)| topic);
    let commits = groups::read(region, with_groups.collect()).await?;
    let comparisons = stream::iter(&contents.logs).map(async |(topic, own)| {
        let versions = versions.get(&topic.partitioned());
        let commits = commits.get(topic);
        let comparison = Box::pin(log(restoring, topic, own, versions, commits)).await;
        Ok::<_, Failure>((topic, comparison.map_err(in_topic(topic))?))
    });
    let comparisons: Vec<(&TopicName, LogComparison)> = comparisons.buffered(region.jobs).try_collect().await?;
    for (topic, comparison) in &comparisons {
        differences.extend(comparison.differences.iter().map(|how| format!("{topic}: {how}")));
        if comparison.trimmed > 0 {
            let scope = match comparison.values {
                0 => "trimmed entries are not compared",
                _ => "of those, only the values in its compacted log are compared",
            };
            note(&format!(
                "{topic} no longer has its first {}: {scope}",
                parity::pluralize(comparison.trimmed, "entry")
            ));
        }
    }
    if differences.is_empty() {
        return Ok(comparisons.iter().map(|(_, comparison)| comparison.messages).sum());
    }
    let cause = "This includes changes made by clients and policies since the restore";
    Err(Failure::refused(format!("the region differs from the backup:\n{}{cause}", first_lines(&differences))))
}

/// Starts over if the log is trimmed meanwhile.
async fn log(
    restoring: &Restorer<'_>,
    topic: &TopicName,
    log: &Log,
    versions: Option<&Versions>,
    commits: Option<&Commits>,
) -> Result<LogComparison, Failure> {
    let region = &restoring.region;
    loop {
        let Some(snapshot) = region.snapshot(topic).await? else {
            return Ok(LogComparison { differences: vec!["it does not exist".to_owned()], ..LogComparison::default() });
        };
        // A service writes and acknowledges as soon as the restore has finished. Tiered storage may have filled an empty log.
        if tenancy::ServiceTopic::of(topic).is_some() || log.lacks_messages {
            return Ok(LogComparison::default());
        }
        let walk = || EntryStream::new(restoring, topic, log, versions, &snapshot);
        let mut comparison = compare_log(region, topic, (&snapshot, commits), log, walk()).await?;
        Box::pin(compare_values(region, topic, &snapshot, walk(), &mut comparison)).await?;
        if comparison.differences.is_empty()
            || region.snapshot(topic).await?.is_none_or(|now| now.trimmed == snapshot.trimmed)
        {
            return Ok(comparison);
        }
    }
}

async fn compare_log(
    region: &Region,
    topic: &TopicName,
    (snapshot, commits): (&LogSnapshot, Option<&Commits>),
    log: &Log,
    mut walk: EntryStream<'_>,
) -> Result<LogComparison, Failure> {
    let mut comparison = LogComparison::default();
    let positions =
        match read_back(region, topic, snapshot, &mut walk, |_, messages| comparison.messages += u64::from(messages))
            .await?
        {
            Ok(positions) => positions,
            Err(how) => return Ok(LogComparison { differences: vec![how], ..comparison }),
        };
    if walk.next().await?.is_some() {
        comparison.differences.push(format!(
            "it ends after {}, and the backup has more",
            parity::pluralize(positions.ordinals.end, "entry")
        ));
    }
    comparison.trimmed = positions.ordinals.start;
    let mut infos = subscriptions(&region.api, topic).await?;
    let stats =
        region.api.find(&format!("{}/stats?excludePublishers=true&excludeConsumers=true", path_of(topic))).await?;
    for (name, wanted) in &log.subscriptions {
        let marks = walk.positions.marks(&wanted.acknowledged, 0);
        let backlog = stats["subscriptions"][name.as_str()]["msgBacklog"].as_u64().unwrap_or(0);
        let how = match snapshot.cursors.get(name.as_str()).zip(infos.remove(name)) {
            None => "is missing",
            Some((acks, _)) if positions.marks(acks, positions.ordinals.start) != marks => {
                "has acknowledged other messages"
            }
            Some(_) if backlog + marks.count() < positions.ordinals.end => "has a smaller backlog",
            Some(_)
                if wanted.backlog.is_some_and(|(lowest, highest)| {
                    !(lowest..=highest.saturating_add(walk.positions.added())).contains(&backlog)
                }) =>
            {
                "has another backlog than the original server counted"
            }
            Some((_, infos)) if infos != (wanted.properties.clone(), wanted.replicated) => "has other properties",
            Some(_) => continue,
        };
        comparison.differences.push(format!("subscription {name} {how}"));
    }
    comparison.differences.extend(infos.keys().map(|name| format!("subscription {name} is not in the backup")));
    comparison.differences.extend(compare_record(topic, snapshot, log));
    if log.compacted && !has_compaction(&region.api, topic).await? {
        comparison.differences.push("it is not compacted".to_owned());
    }
    // Tombstones after the horizon could have removed all values.
    let has_values = log.pieces.iter().any(Segment::is_sparse) && log.pieces.last().map(Segment::end) <= log.horizon;
    if has_values && snapshot.compaction.is_some_and(|compaction| compaction.entries == 0) {
        comparison.differences.push("its compacted log has no values".to_owned());
    }
    if let Some((producer, id)) = snapshot.forgotten(&log.sequence_ids).first()
        && region.deduplicates(topic).await?
    {
        comparison.differences.push(format!("deduplication does not know sequence ID {id} of producer {producer}"));
    }
    let cancelled = log.delay_edits.iter().filter(|(_, due_ms)| due_ms.is_none());
    let cancelled = cancelled.filter_map(|(at, _)| positions.position(walk.positions.ordinal(*at)?));
    let uncancelled = cancelled.filter(|at| snapshot.delay_edits.get(at) != Some(&None));
    comparison.differences.extend(uncancelled.map(|at| format!("its delayed message {at} is not cancelled")));
    comparison.differences.extend(compare_offsets(snapshot, commits, walk));
    Ok(comparison)
}

/// Checks that the backup has, in the same order, the values that the compacted log keeps of trimmed entries.
async fn compare_values(
    region: &Region,
    topic: &TopicName,
    snapshot: &LogSnapshot,
    mut walk: EntryStream<'_>,
    comparison: &mut LogComparison,
) -> Result<(), Failure> {
    let Some((compaction, trimmed)) = snapshot.compaction.zip(snapshot.trimmed) else { return Ok(()) };
    let mut reader = CompactedReader::new(region, topic, (snapshot.created_ms, compaction), &[]);
    while let Some(entry) = reader.next().await?.filter(|entry| entry.position <= trimmed) {
        loop {
            let Some(own) = walk.next().await? else {
                comparison.differences.push(format!("its compacted entry {} is not in the backup", entry.position));
                return Ok(());
            };
            let is_in_place = walk.original.and(entry.row).is_none_or(|row| row.first_offset == walk.offsets.start);
            if is_in_place && live_part(own, &reader.live).is_ok_and(|own| own == entry.body) {
                break;
            }
        }
        // The walk over the log has counted the entries of the ledgers that remain.
        if !snapshot.ledgers.contains_key(&entry.position.ledger) {
            comparison.values += u64::from(entry.summary.messages());
        }
    }
    comparison.messages += comparison.values;
    Ok(())
}

/// Compares termination and properties.
fn compare_record(topic: &TopicName, snapshot: &LogSnapshot, log: &Log) -> Vec<String> {
    let mut differences = Vec::new();
    if log.terminated != snapshot.terminated {
        differences.push(format!("it is {}terminated", if snapshot.terminated { "" } else { "not " }));
    }
    if topic.partition().is_some() && log.properties.iter().any(|(key, own)| snapshot.properties.get(key) != Some(own))
    {
        differences.push("it has other properties".to_owned());
    }
    differences
}

/// Call it at the end of `walk`.
fn compare_offsets(snapshot: &LogSnapshot, commits: Option<&Commits>, walk: EntryStream<'_>) -> Vec<String> {
    // A deletion extends over a gap to the first offset of the log.
    let first = walk.bounds().filter(|_| walk.start_offset > 0).map_or(0, |bounds| bounds.start);
    let found = snapshot.deleted_before;
    let wanted = walk.start_offset.max(first);
    let start =
        (found != wanted).then(|| format!("its records are deleted before offset {found}, instead of {wanted}"));
    let bounds = walk
        .bounds()
        .zip(snapshot.offsets)
        .filter(|(wanted, found)| found.start < wanted.start || found.end != wanted.end);
    let bounds =
        bounds.map(|(wanted, found)| format!("it has the offsets {:?}, instead of {wanted:?}", found.start..found.end));
    let moved = walk.groups.finish().into_iter().filter(|(name, at)| commits.and_then(|all| all.get(name)) != Some(at));
    start
        .into_iter()
        .chain(bounds)
        .chain(moved.map(|(name, (offset, _))| format!("group {name} is not at offset {offset}")))
        .collect()
}

/// Reads a whole log, which must match `walk`, and returns the entries' positions or the first difference. For a trimmed log,
/// first searches for its start. `seen` gets each entry and its message count.
pub(super) async fn read_back(
    region: &Region,
    topic: &TopicName,
    snapshot: &LogSnapshot,
    walk: &mut EntryStream<'_>,
    mut seen: impl FnMut(&Bytes, u32),
) -> Result<Result<PositionMap, String>, Failure> {
    let mut reader = Reader::new(region, topic, snapshot, snapshot.spans_after(None));
    let mut positions: Option<PositionMap> = None;
    while let Some(entry) = reader.next().await? {
        if snapshot.is_aborted(entry.position) {
            continue;
        }
        let mut own = walk.next().await?;
        // A ledger in the middle is freed once all subscriptions have acknowledged it, which the caller compares.
        let follows_ledger = entry.position.entry.0 == 0 && walk.has_acks();
        let may_follow_gap = if positions.is_none() { snapshot.trimmed.is_some() } else { follows_ledger };
        let is_moved = |walk: &EntryStream<'_>| {
            walk.original.and(entry.row).is_some_and(|row| row.first_offset != walk.offsets.start)
        };
        while may_follow_gap && own.as_ref().is_some_and(|own| *own != entry.body || is_moved(walk)) {
            own = walk.next().await?;
        }
        match own {
            Some(own) if own == entry.body && !is_moved(walk) => seen(&own, walk.messages),
            Some(_) => return Ok(Err(format!("its entry {} is not that of the backup", entry.position))),
            None => return Ok(Err(format!("its entries from {} on are not in the backup", entry.position))),
        }
        let ordinal = walk.positions.ordinals.end - 1;
        let positions = positions.get_or_insert_with(|| PositionMap::beginning_at(ordinal));
        positions.skip_freed(ordinal);
        positions.push(entry.position);
    }
    if positions.is_none() && snapshot.trimmed.is_some() {
        while walk.next().await?.is_some() {}
    }
    Ok(Ok(positions.unwrap_or_else(|| PositionMap::beginning_at(walk.positions.ordinals.end))))
}
