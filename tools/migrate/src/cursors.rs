//! Mirrors the subscriptions or groups of one partition to the target.
//!
//! A cursor moves back only if this run has seen it move back in the source: consumers may have used the target in between.

use crate::endpoint::{namespace_path, subscription_path};
use crate::source::{Context, Cursor};
use crate::spans::positions_after;
use crate::target_log::TargetLog;
use backup::shared::path_of;
use client::exit::Failure;
use client::http::encode;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::Range;

/// A cursor in the target's units.
#[derive(Debug, Default, PartialEq)]
struct Translated {
    next: u64,
    acknowledged: Vec<Range<u64>>,
    metadata: Value,
}

impl Translated {
    /// The part of `range` from its first unacknowledged unit on.
    fn rest_of(&self, range: &Range<u64>) -> Range<u64> {
        let earlier = self.acknowledged[..self.acknowledged.partition_point(|own| own.start <= range.start)].last();
        earlier.map_or(0, |own| own.end).max(range.start)..range.end
    }

    /// Whether it lacks an acknowledgement that `other` has.
    fn is_behind(&self, other: &Self) -> bool {
        let lacks = |range: &Range<u64>| !self.rest_of(&(range.start.max(self.next)..range.end)).is_empty();
        other.next > self.next || other.acknowledged.iter().any(lacks)
    }
}

#[derive(Default)]
pub(crate) struct Mirror {
    /// The ordinals of entries count from this one.
    first_entry: Option<base::Position>,
    written: BTreeMap<String, Translated>,
}

impl Mirror {
    pub(crate) async fn update(
        &mut self,
        context: &Context<'_>,
        log: &mut TargetLog<'_>,
        cursors: &BTreeMap<String, Cursor>,
    ) -> Result<(), Failure> {
        if std::mem::replace(&mut self.first_entry, log.spans.position(0)) != self.first_entry {
            self.written.clear();
        }
        for (name, cursor) in cursors {
            let next = if context.is_kafka() {
                log.group_offset(cursor.next).await?
            } else {
                log.translate(cursor.next).await?
            };
            if log.offsets.is_some() && next.cast_signed() > cursor.next.entry.0 {
                context.warn(format!(
                    "group {name} is at a deleted offset of {}: it continues at the first record, regardless of auto.offset.reset",
                    log.topic.partitioned()
                ));
            }
            let mut now = Translated { next, acknowledged: Vec::new(), metadata: cursor.metadata.clone() };
            for range in &cursor.acknowledged {
                now.acknowledged.push(log.translate(range.start).await?..log.translate(range.end).await?);
            }
            let before = self.written.get(name);
            if before == Some(&now) {
                continue;
            }
            let obstacle = match context.is_kafka() {
                true => commit(log, name, before, &now).await?,
                false => Box::pin(acknowledge(log, name, before, &now)).await?,
            };
            match obstacle {
                Some(obstacle) => {
                    context.warn(format!("{name} keeps its position in {}: {obstacle}", log.topic.partitioned()))
                }
                None => _ = self.written.insert(name.clone(), now),
            }
        }
        Ok(())
    }
}

const IN_USE: &str = "it has consumers in the target";
const AHEAD: &str = "it is further in the target than in the source; to copy it again, delete it in the target";

/// Returns why the group was left as it is.
async fn commit(
    log: &TargetLog<'_>,
    group: &str,
    before: Option<&Translated>,
    now: &Translated,
) -> Result<Option<&'static str>, Failure> {
    let path = format!("{}/groups/{}/offsets", namespace_path("/admin/v2/kafka", log.topic.namespace()), encode(group));
    let topic = log.topic.partitioned();
    let partition = log.topic.partition().unwrap_or(0);
    let offset =
        json!({ "topic": topic.local(), "partition": partition, "offset": now.next, "metadata": now.metadata });
    let body = |is_dry_run: bool| Some(json!({ "offsets": [offset], "dryRun": is_dry_run }));
    if !before.is_some_and(|before| now.is_behind(before)) {
        // A dry run asks one partition, whereas describing the group would ask all of its partitions.
        let stored = log.target.request("POST", &path, body(true), &[412]).await?.json();
        if stored[0]["previous"].as_u64() > Some(now.next) {
            return Ok(Some(AHEAD));
        }
    }
    let response = log.target.request("POST", &path, body(false), &[412]).await?;
    Ok((response.status == 412).then_some(IN_USE))
}

/// Returns why the subscription was left as it is.
async fn acknowledge(
    log: &TargetLog<'_>,
    name: &str,
    before: Option<&Translated>,
    now: &Translated,
) -> Result<Option<&'static str>, Failure> {
    let TargetLog { target, topic, spans, .. } = log;
    let stats = target.find(&format!("{}/stats?excludePublishers=true", path_of(topic))).await?;
    let stored = &stats["subscriptions"][name];
    let path = subscription_path(topic, name);
    if stored["consumers"].get(0).is_some() {
        return Ok(Some(IN_USE));
    }
    let mut known = &Translated::default();
    match before {
        _ if stored.is_null() => target.create_subscription(topic, name, &now.metadata).await?,
        Some(before) if now.is_behind(before) => {
            let earliest = json!({ "ledgerId": -1, "entryId": -1 });
            target.request("POST", &format!("{path}/resetcursor"), Some(earliest), &[]).await?;
        }
        Some(before) => known = before,
        None => {
            let internal = target.get(&format!("{}/internalStats", path_of(topic))).await?;
            let next = positions_after(&internal["cursors"][name]["markDeletePosition"]).next();
            let wanted = now
                .acknowledged
                .iter()
                .fold(now.next, |end, range| if range.start <= end { range.end.max(end) } else { end });
            if next.is_some_and(|next| spans.ordinal(next) > wanted) {
                return Ok(Some(AHEAD));
            }
        }
    }
    if !stored.is_null() && now.metadata.is_object() && stored["subscriptionProperties"] != now.metadata {
        target.request("PUT", &format!("{path}/properties"), Some(now.metadata.clone()), &[]).await?;
    }
    let mut single =
        now.acknowledged.iter().flat_map(|range| known.rest_of(range)).filter_map(|one| spans.position(one));
    target.acknowledge(topic, name, now.next.checked_sub(1).and_then(|last| spans.position(last)), &mut single).await?;
    Ok(None)
}
