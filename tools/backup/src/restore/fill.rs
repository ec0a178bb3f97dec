//! Restore of one log: entries, with a compaction at the original horizon, then subscriptions and termination.
//!
//! It first reads back what the topic already has, so it can be rerun at any point.

use super::Restorer;
use super::compare::read_back;
use super::entry_stream::EntryStream;
use super::ordinals::{OrdinalAcks, PositionMap};
use super::schemas::Versions;
use super::writer::Writer;
use crate::cut::LogSnapshot;
use crate::manifest::{Log, Subscription};
use crate::reader::join;
use crate::region::{REQUESTS_MAX, Region, classify_error, path_of};
use api::log_command::SEQUENCE_IDS_MAX;
use base::{Position, SubscriptionName, TopicName};
use client::admin::request::argument;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::commands;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{CommandSubscribe, MessageIdData};

const COMPACTION_POLL: Duration = Duration::from_millis(50);

/// Returns the number of messages that all attempts together have published. `existing` is the number that the topic had before
/// them; the first attempt to read the topic sets it.
pub(super) async fn log(
    restoring: &Restorer<'_>,
    topic: &TopicName,
    log: &Log,
    versions: Option<&Versions>,
    existing: &mut Option<u64>,
) -> Result<u64, Failure> {
    let region = &restoring.region;
    let path = path_of(topic);
    let found = region.snapshot(topic).await?;
    if found.is_none() {
        region.change("PUT", &path, Some(&json!(log.properties))).await?;
    }
    // The settings have the properties of topics, but not those of single partitions.
    if topic.partition().is_some() && found.is_some() && !log.properties.is_empty() {
        region.change("PUT", &format!("{path}/properties"), Some(&json!(log.properties))).await?;
    }
    let found = match found {
        Some(found) => found,
        None => snapshot(region, topic).await?,
    };
    let is_terminated = found.terminated;
    let mut walk = EntryStream::new(restoring, topic, log, versions, &found);
    // Stays open until the end, which keeps other producers out.
    let mut writer = if is_terminated || log.pieces.is_empty() {
        None
    } else {
        Some(writer(region, topic, walk.original.is_some()).await?)
    };
    let (positions, sent) = entries(region, topic, log, &mut walk, writer.as_mut(), existing).await?;
    let filled = snapshot(region, topic).await?;
    if filled.entries() != positions.ordinals.end {
        return Err(foreign("another client has published to it, or has truncated it"));
    }
    // This also makes the server recognize the message ids of the original.
    let bounds = walk.bounds().unwrap_or_default();
    if filled.offsets.is_some() && (bounds.end > 0 || filled.end().max(log.trimmed) > Some(Position::EARLIEST)) {
        region.change("PUT", &crate::groups::bounds_path(topic), Some(&json!(bounds))).await?;
    }
    walk.change(&found).iter().for_each(|text| restoring.report_change(text));
    let cancelled = log.delay_edits.iter().filter(|(_, due_ms)| due_ms.is_none());
    cancel(region, topic, cancelled.filter_map(|(at, _)| positions.position(walk.positions.ordinal(*at)?))).await?;
    if let Some(reason) = raise_sequence_ids(region, topic, &filled.forgotten(&log.sequence_ids)).await? {
        restoring.report(format!("deduplication lacks the producers of {topic} whose messages were trimmed: {reason}"));
    }
    for (name, subscription) in &log.subscriptions {
        let marks = walk.positions.marks(&subscription.acknowledged, 0);
        if marks != OrdinalAcks::default()
            && filled.cursors.get(name.as_str()).is_some_and(|acks| positions.marks(acks, 0) == marks)
        {
            continue;
        }
        create(region, topic, name, subscription).await?;
        acknowledge(region, topic, name, &positions, marks)
            .await
            .map_err(|failure| failure.map_reason(|message| format!("{name}: {message}")))?;
    }
    for problem in crate::groups::commit(region, topic, walk.groups.finish()).await? {
        crate::note(&problem);
        restoring.unset_offsets.borrow_mut().insert(problem);
    }
    if log.compacted && !filled.is_compacted() {
        compact(region, topic).await?;
    }
    if log.terminated && !is_terminated {
        region.change("POST", &format!("{path}/terminate"), None).await?;
    }
    Ok(sent)
}

/// Raises the first offset. That lets the region trim, so it follows the filling of all logs.
pub(super) async fn start(restoring: &Restorer<'_>, topic: &TopicName, log: &Log) -> Result<(), Failure> {
    let Some(start) = &log.start else { return Ok(()) };
    let mut walk = EntryStream::new(restoring, topic, log, None, &snapshot(&restoring.region, topic).await?);
    while walk.next().await?.is_some() && !walk.is_after(start.entry) {}
    if walk.start_offset == 0 {
        return Ok(());
    }
    crate::groups::delete_before(&restoring.region, topic, walk.start_offset).await
}

/// Returns the reason if the server is of an earlier version, or refuses.
async fn raise_sequence_ids(
    region: &Region,
    topic: &TopicName,
    ids: &[(&String, &u64)],
) -> Result<Option<String>, Failure> {
    for batch in ids.chunks(SEQUENCE_IDS_MAX) {
        let body = json!(batch.iter().copied().collect::<BTreeMap<_, _>>());
        match region.api.request("POST", &format!("{}/sequenceIds", path_of(topic)), Some(&body)).await? {
            response if response.is_success() => (),
            response if response.status == 503 => return Err(Failure::unreachable(response.reason())),
            response => return Ok(Some(response.reason())),
        }
    }
    Ok(None)
}

async fn cancel(region: &Region, topic: &TopicName, ids: impl Iterator<Item = Position>) -> Result<(), Failure> {
    let cancel =
        async |id| region.change("DELETE", &format!("{}/delayedMessages/{id}", path_of(topic)), None).await.map(drop);
    stream::iter(ids).map(cancel).buffer_unordered(REQUESTS_MAX).try_collect().await
}

async fn snapshot(region: &Region, topic: &TopicName) -> Result<LogSnapshot, Failure> {
    region.snapshot(topic).await?.ok_or_else(|| Failure::unreachable("it was created, and is not found"))
}

fn foreign(how: &str) -> Failure {
    Failure::refused(format!("{how}: stop its clients and delete it"))
}

async fn writer(region: &Region, topic: &TopicName, keeps_offsets: bool) -> Result<Writer, Failure> {
    let writer = Writer::open(region, topic, region.deduplicates(topic).await?, keeps_offsets).await?;
    // Messages from an interrupted run may still be in flight to the disk.
    let stats = region.api.find(&format!("{}/internalStats", path_of(topic))).await?;
    if stats["pendingAddEntriesCount"].as_u64().is_some_and(|pending| pending > 0) {
        return Err(Failure::unreachable("messages of another producer are being stored"));
    }
    Ok(writer)
}

/// Publishes the missing entries. Returns the positions of all entries and the number of messages beyond `existing`.
async fn entries(
    region: &Region,
    topic: &TopicName,
    log: &Log,
    walk: &mut EntryStream<'_>,
    mut writer: Option<&mut Writer>,
    existing: &mut Option<u64>,
) -> Result<(PositionMap, u64), Failure> {
    let shape = snapshot(region, topic).await?;
    if shape.trimmed.is_some() {
        return Err(foreign("it has lost its first messages while it was restored"));
    }
    let mut stored = 0_u64;
    let seen = |body: &_, messages: u32| {
        stored += u64::from(messages);
        if let Some(writer) = &mut writer {
            writer.record(body);
        }
    };
    let positions = read_back(region, topic, &shape, walk, seen).await?.map_err(|how| foreign(&how))?;
    let mut sent = stored.saturating_sub(*existing.get_or_insert(stored));
    let Some(writer) = writer else {
        return if walk.next().await?.is_some() {
            Err(foreign("it was terminated too early"))
        } else {
            Ok((positions, sent))
        };
    };
    writer.positions = positions;
    writer.end = writer.end.and(Some(walk.offsets.end));
    let mut horizon = log.horizon.filter(|_| !shape.is_compacted());
    while let Some(body) = walk.next().await? {
        // A later run would remove tombstones and keyless messages that the readers of the compacted log have yet to get.
        if horizon.take_if(|horizon| walk.is_after(*horizon)).is_some() {
            writer.drain().await?;
            compact(region, topic).await?;
        }
        writer.send(&body, &walk.offsets).await?;
        sent += u64::from(walk.messages);
    }
    writer.drain().await?;
    Ok((std::mem::take(&mut writer.positions), sent))
}

/// Creates or resets the subscription at the first message.
async fn create(
    region: &Region,
    topic: &TopicName,
    name: &SubscriptionName,
    wanted: &Subscription,
) -> Result<(), Failure> {
    let path = format!("{}/subscription/{}", path_of(topic), argument("sub", name.as_str()).map_err(Failure::refused)?);
    let start = json!({ "ledgerId": -1, "entryId": -1, "properties": wanted.properties });
    if region.change("PUT", &format!("{path}?replicated={}", wanted.replicated), Some(&start)).await?.is_none() {
        region.change("POST", &format!("{path}/resetcursor"), Some(&json!({ "ledgerId": -1, "entryId": -1 }))).await?;
        region.change("PUT", &format!("{path}/properties"), Some(&json!(wanted.properties))).await?;
    }
    Ok(())
}

/// Uses a consumer that sends no permits.
async fn acknowledge(
    region: &Region,
    topic: &TopicName,
    name: &SubscriptionName,
    positions: &PositionMap,
    marks: OrdinalAcks,
) -> Result<(), Failure> {
    if marks == OrdinalAcks::default() {
        return Ok(());
    }
    let command =
        CommandSubscribe { topic: topic.to_string(), subscription: name.to_string(), ..CommandSubscribe::default() };
    let consumer = join(&region.connect(topic).await?, command).await?;
    let id = |ordinal, ack_set| Some(MessageIdData { ack_set, ..commands::message_id(positions.position(ordinal)?) });
    let last = marks.below.checked_sub(1).and_then(|last| id(last, Vec::new()));
    consumer.ack(AckType::Cumulative, last).await.map_err(classify_error)?;
    let whole = marks.ranges.into_iter().flatten().map(|ordinal| (ordinal, Vec::new()));
    let ids = whole.chain(marks.batches).filter_map(|(ordinal, left)| id(ordinal, left));
    consumer.ack(AckType::Individual, ids).await.map_err(classify_error)
}

/// Waits for completion: only compaction protects the newest values from retention.
async fn compact(region: &Region, topic: &TopicName) -> Result<(), Failure> {
    let path = format!("{}/compaction", path_of(topic));
    region.change("PUT", &path, None).await?;
    loop {
        let response = region.api.find(&path).await?;
        match response["status"].as_str() {
            Some("RUNNING") => tokio::time::sleep(COMPACTION_POLL).await,
            Some("SUCCESS") => return Ok(()),
            Some("ERROR") => return Err(Failure::refused(format!("its compaction failed: {}", response["lastError"]))),
            _ => return Err(Failure::unreachable("its compaction was interrupted")),
        }
    }
}
