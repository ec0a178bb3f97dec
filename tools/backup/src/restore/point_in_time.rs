//! Point-in-time restore: a region's state at a time between two backups. No I/O.
//!
//! The earlier backup, plus the later backups' data up to that time. Acknowledgements have no timestamp, so they come from the
//! earlier backup: a message may be redelivered, but none that was unacknowledged at that time is skipped.
//!
//! This selects whole segments; `timeline` then selects their entries.

use super::image::Image;
use super::timeline::{Timeline, gap_end};
use crate::manifest::{Acks, Contents, Log, Manifest, Schema, Segment, Subscription};
use crate::missing::Omission;
use crate::time;
use base::{Position, TopicName};
use std::collections::BTreeSet;

/// `later` is sorted oldest first. `None` if the backups have no topic that old.
pub(super) fn image(base: Option<Manifest>, later: Vec<Manifest>, at_ms: u64) -> Option<Image> {
    let moment = time::format_ms(at_ms);
    let Some(next) = later.first() else {
        let ends = time::format_ms(base.as_ref()?.begun_ms);
        let mut image = Image::of(base?);
        image.report(vec![Omission::general(format!("no backup reaches {moment}: the newest is as of {ends}"))]);
        return Some(image);
    };
    let timeline = Some(Timeline::new(base.as_ref(), &later, at_ms));
    let has_base = base.is_some();
    let first = base.unwrap_or_else(|| without_logs(next));
    let acknowledged = match has_base {
        true => {
            format!(
                "subscriptions are as of {}: messages acknowledged later are redelivered",
                time::format_ms(first.begun_ms)
            )
        }
        false => format!("no backup is older than {moment}: subscriptions begin at the first message"),
    };
    let mut image = Image { flags: format!("--at {moment}"), timeline, ..Image::of(first) };
    image.notes.push(acknowledged);
    for manifest in later {
        image.report(omissions(&image.contents, &manifest.contents, at_ms));
        image.missing.extend(manifest.omissions());
        image.notes.extend(manifest.notes);
        add(&mut image.contents, manifest.contents, at_ms);
    }
    Some(image).filter(|image| has_base || !image.contents.logs.is_empty())
}

/// What happened between two backups and cannot be restored as of that time.
fn omissions(earlier: &Contents, later: &Contents, at_ms: u64) -> Vec<Omission> {
    let mut missing = Vec::new();
    let existed = |log: &&Log| log.created_ms <= at_ms;
    for (name, log) in later.logs.iter().filter(|(_, log)| existed(log)) {
        let before = earlier.logs.get(name).filter(|before| before.created_ms == log.created_ms);
        if gap_end(before, log).is_some() {
            let values =
                if log.compacted { ", so keys can have older values, and deleted keys can be back" } else { "" };
            let text = format!("{name} lacks the messages that were published and trimmed between two backups{values}");
            missing.push(Omission::of(name, text));
        }
        let known = before.map(|before| before.delay_edits.as_slice()).unwrap_or_default();
        if log.delay_edits.iter().any(|edit| known.binary_search(edit).is_err()) {
            let text = format!(
                "delayed messages of {name} were cancelled or rescheduled between two backups, at unknown times"
            );
            missing.push(Omission::of(name, text));
        }
    }
    for name in earlier.logs.keys().filter(|name| later.logs.get(*name).filter(existed).is_none()) {
        let text = format!(
            "{name} is not in the next backup: it lacks the messages that were published after the earlier one"
        );
        missing.push(Omission::of(name, text));
    }
    missing
}

/// The manifest's settings, without the topics whose creation time is known.
fn without_logs(manifest: &Manifest) -> Manifest {
    let mut bare = Manifest { notes: Vec::new(), missing: None, ..manifest.clone() };
    for (name, _) in std::mem::take(&mut bare.contents.logs) {
        bare.contents.settings.topics.remove(&name.partitioned());
        bare.contents.schemas.remove(&name.partitioned());
    }
    bare
}

fn add(own: &mut Contents, mut later: Contents, at_ms: u64) {
    later.logs.retain(|_, log| log.created_ms <= at_ms);
    let is_same = |name: &TopicName, log: &Log| own.logs.get(name).is_some_and(|own| own.created_ms == log.created_ms);
    let same: BTreeSet<_> =
        later.logs.iter().filter(|(name, log)| is_same(name, log)).map(|(name, _)| name.partitioned()).collect();
    let all: BTreeSet<_> = later.logs.keys().map(TopicName::partitioned).collect();
    // A topic that shares no log with its later namesake was recreated before the target time.
    own.logs.retain(|name, _| same.contains(&name.partitioned()) || !all.contains(&name.partitioned()));
    for name in &all {
        adopt_settings(own, &later, name, same.contains(name));
    }
    own.encrypted.extend(later.encrypted.into_iter().filter(|tenant| own.settings.tenants.contains_key(tenant)));
    for (name, log) in later.logs {
        let created_ms = log.created_ms;
        let properties = log.properties.clone();
        // A deletion of records may be later. The timeline raises both bounds.
        let offsets = log.offsets.map(|offsets| {
            let start = if log.start.is_none() { offsets.start } else { 0 };
            api::log_command::LogOffsets { start, end: start, ..offsets }
        });
        let new = Log { created_ms, properties, offsets, ..Log::default() };
        let own = own.logs.entry(name).or_insert_with(|| new.clone());
        if own.created_ms != created_ms {
            *own = new;
        }
        continue_log(own, log, at_ms);
    }
    for (name, schemas) in later.schemas.into_iter().filter(|(name, _)| all.contains(name)) {
        let own = own.schemas.entry(name).or_default();
        let more = schemas.into_iter().filter(|schema| own.iter().all(|own| own.version != schema.version));
        let more: Vec<Schema> = more
            .map(|schema| Schema { in_force: schema.in_force && schema.registered_ms <= at_ms, ..schema })
            .collect();
        own.extend(more);
        own.sort_by_key(|schema| schema.version);
    }
    let named = own.referenced_versions();
    for (name, schemas) in &mut own.schemas {
        schemas
            .retain(|schema| schema.in_force || named.get(name).is_some_and(|named| named.contains(&schema.version)));
    }
}

/// A topic that continues keeps its settings and gains any added partitions.
fn adopt_settings(own: &mut Contents, later: &Contents, name: &TopicName, continues: bool) {
    let settings = &mut own.settings;
    let theirs = &later.settings;
    if !continues {
        own.schemas.remove(name);
        settings.topics.remove(name);
    }
    if let Some(topic) = theirs.topics.get(name) {
        let own = settings.topics.entry(name.clone()).or_insert_with(|| topic.clone());
        own.partitions = own.partitions.max(topic.partitions);
    }
    if let Some((namespace, tenant)) = theirs.namespaces.get(name.namespace()).zip(theirs.tenants.get(name.tenant())) {
        settings.namespaces.entry(name.namespace().clone()).or_insert_with(|| namespace.clone());
        settings.tenants.entry(name.tenant().clone()).or_insert_with(|| tenant.clone());
    }
    for (group, rates) in &theirs.resource_groups {
        settings.resource_groups.entry(group).or_insert_with(|| rates.clone());
    }
}

fn continue_log(own: &mut Log, later: Log, at_ms: u64) {
    // The time of the first run is unknown. With this horizon the topic keeps its values, and the restore removes nothing.
    if later.compacted && !own.compacted {
        own.compacted = true;
        own.horizon = Some(Position::EARLIEST);
    }
    // The later backup has the rest of the transactions that the earlier one excludes.
    own.excluded = later.excluded;
    let end = own.pieces.last().map(Segment::end);
    // Like the settings of a new topic, the state of a new delayed message is that of the later backup.
    own.delay_edits.extend(later.delay_edits.into_iter().filter(|(at, _)| Some(*at) > end));
    own.delay_edits.sort_by_key(|(at, _)| *at);
    let first_ms = |segment: &Segment| segment.index.map_or(segment.earliest_ms, |index| index.first_ms);
    own.pieces
        .extend(later.pieces.into_iter().filter(|segment| Some(segment.end()) > end && first_ms(segment) <= at_ms));
    for (_, highest) in own.subscriptions.values_mut().filter_map(|subscription| subscription.backlog.as_mut()) {
        *highest = u64::MAX;
    }
    for (name, subscription) in later.subscriptions {
        own.subscriptions.entry(name).or_insert_with(|| Subscription {
            acknowledged: Acks::default(),
            backlog: None,
            ..subscription
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{log, manifest, segment, topic};
    use base::SubscriptionName;

    fn since(earliest_ms: u64, segment: Segment) -> Segment {
        Segment { earliest_ms, ..segment }
    }

    fn passed(mut log: Log, names: &[&str]) -> Log {
        let acknowledged = Acks { up_to: log.pieces.last().map(Segment::end), ..Acks::default() };
        let subscription = Subscription { acknowledged, ..Subscription::default() };
        log.subscriptions
            .extend(names.iter().map(|name| (SubscriptionName::parse(name).unwrap(), subscription.clone())));
        log
    }

    #[test]
    fn messages_extend_to_the_target_time_with_the_earlier_acks() {
        let trimmed = segment(6, 0, 2);
        let kept = segment(7, 0, 3);
        let around = since(1_400, segment(7, 3, 5));
        let behind = since(1_501, segment(7, 8, 1));
        let base = manifest(1_000, [("t", passed(log(5, [trimmed.clone(), kept.clone()]), &["old"]))]);
        let later = manifest(2_000, [("t", passed(log(5, [kept.clone(), around.clone(), behind]), &["old", "new"]))]);
        let found = image(Some(base), vec![later], 1_500).unwrap().contents.logs.remove(&topic("t")).unwrap();
        assert_eq!(found.pieces, [trimmed, kept.clone(), around]);
        let places: Vec<_> = found.subscriptions.values().map(|one| one.acknowledged.up_to).collect();
        assert_eq!(places, [None, Some(kept.end())], "new, old");
    }

    #[test]
    fn a_topic_that_was_compacted_between_two_backups_keeps_its_values_and_its_gap_is_reported() {
        let base = manifest(1_000, [("t", log(5, [segment(7, 0, 3)]))]);
        for (last, has_gap) in [(segment(7, 0, 3), false), (segment(7, 0, 4), true)] {
            let later = Log { compacted: true, trimmed: Some(last.end()), ..log(5, [segment(8, 0, 1)]) };
            let found = image(Some(base.clone()), vec![manifest(2_000, [("t", later)])], 1_500).unwrap();
            assert!(found.contents.logs[&topic("t")].compacted);
            assert_eq!(found.notes.concat().contains("deleted keys can be back"), has_gap, "{:?}", found.notes);
        }
    }

    #[test]
    fn a_new_message_stays_cancelled_and_changes_at_unknown_times_are_reported() {
        let old = segment(7, 0, 1);
        let new = segment(7, 1, 1);
        let base = manifest(1_000, [("deleted", log(5, [])), ("same", log(5, [])), ("t", log(5, [old.clone()]))]);
        let edited = Log { delay_edits: vec![(old.end(), None), (new.end(), None)], ..log(5, [old, new.clone()]) };
        let found = image(Some(base), vec![manifest(2_000, [("same", log(5, [])), ("t", edited)])], 1_500).unwrap();
        assert_eq!(found.contents.logs[&topic("t")].delay_edits, [(new.end(), None)]);
        let reported: Vec<_> = found.missing.into_iter().map(|omission| omission.topic.unwrap()).collect();
        assert_eq!(reported, [topic("t"), topic("deleted")]);
    }

    #[test]
    fn a_topic_is_the_one_that_had_its_name_at_the_moment() {
        let base = manifest(1_000, [("again", log(5, [segment(7, 0, 1)])), ("deleted", log(5, []))]);
        let later = manifest(2_000, [("again-partition-0", log(1_600, [segment(9, 0, 1)])), ("new", log(1_200, []))]);
        let names = |at_ms| {
            let contents = image(Some(base.clone()), vec![later.clone()], at_ms).unwrap().contents;
            assert_eq!(contents.settings.topics.len(), contents.logs.len());
            contents.logs.keys().map(|name| name.local().to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(names(1_100), ["again", "deleted"]);
        assert_eq!(names(1_700), ["again-partition-0", "deleted", "new"]);
    }

    #[test]
    fn no_acks_before_the_first_backup_and_no_image_before_its_topics() {
        let only = manifest(1_000, [("t", passed(log(500, [segment(7, 0, 1)]), &["s"]))]);
        let found = image(None, vec![only.clone()], 600).unwrap().contents.logs.remove(&topic("t")).unwrap();
        assert_eq!(found.subscriptions.values().collect::<Vec<_>>(), [&Subscription::default()]);
        assert!(image(None, vec![only.clone()], 499).is_none());
        assert_eq!(image(Some(only.clone()), Vec::new(), 9_000).unwrap().contents, only.contents);
    }
}
