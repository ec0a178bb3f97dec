//! A new subscription gets the newest retained message of each topic, unless that was deleted or has expired.

use super::run::{Run, is_ordered};
use crate::history::apps::mqtt::{Message, Snapshot, matches};
use crate::history::operations::Action;
use crate::queue::{MS, SECOND, Time};
use std::collections::BTreeMap;

pub(super) fn check_snapshots(run: &Run<'_>) -> Vec<String> {
    let mut by_topic: BTreeMap<&str, Vec<&Message>> = BTreeMap::new();
    for message in run.history.messages.iter().filter(|message| message.retain) {
        by_topic.entry(&message.topic).or_default().push(message);
    }
    let mut found = Vec::new();
    for snapshot in run.history.snapshots.iter().filter(|snapshot| is_ordered(&snapshot.request)) {
        for (topic, writes) in by_topic.iter().filter(|(topic, _)| matches(&snapshot.filter, topic)) {
            let number = snapshot.messages.get(*topic);
            let value = number.map(|number| &run.history.messages[*number]);
            if let Some(problem) = find_problem(run, snapshot, writes, value) {
                found.push(format!("'{topic}' retains message {number:?} for {:?}, {problem}", snapshot.request));
            }
        }
    }
    found
}

/// `writes` are all retained messages of one topic, and `value` is the one in the snapshot.
fn find_problem(run: &Run<'_>, snapshot: &Snapshot, writes: &[&Message], value: Option<&Message>) -> Option<String> {
    let asked = snapshot.request.sent;
    let region = run.durable(&snapshot.request)?.region;
    let is_visible = |write: &&Message| {
        run.durable(&write.publish).is_some_and(|stored| {
            stored.at <= asked && (run.is_same_service(stored.region, region) || run.is_replicated(stored, asked.step))
        })
    };
    let visible: Vec<&Message> = writes.iter().copied().filter(is_visible).collect();
    let successor = |old: &Message| visible.iter().find(|new| replaces(run, new, old, region));
    if let Some(value) = value {
        let lifetime = value.publish.confirmed.zip(value.expiry_s);
        if lifetime.is_some_and(|(stored, seconds)| stored.at.time + Time::from(seconds) * SECOND < asked.time) {
            return Some("although it has expired".to_owned());
        }
        if may_have_returned(run, value, writes, region) {
            return None;
        }
        return successor(value).map(|new| format!("although it was replaced by {new:?}"));
    }
    // A message that replaces the value after SUBSCRIBE arrives as a live message instead.
    let explains_absence = |write: &&Message| {
        let is_concurrent = !is_visible(write);
        write.publish.sent <= snapshot.finished
            && (is_concurrent || write.payload_bytes == 0 || write.expiry_s.is_some())
            && successor(write).is_none()
    };
    let last = visible.last().filter(|_| !writes.iter().any(explains_absence))?;
    Some(format!("although nothing has deleted {last:?}"))
}

/// Known fault: a namespace with one region remembers no deletions, so a region that is added can bring an older message back.
fn may_have_returned(run: &Run<'_>, value: &Message, writes: &[&Message], region: usize) -> bool {
    !run.history.is_strict
        && run.operations.list.iter().any(|operation| matches!(operation.action, Action::RemoveRegion { .. }))
        && value.publish.confirmed.is_some_and(|stored| stored.region != region)
        && writes.iter().any(|write| write.payload_bytes == 0 || write.expiry_s.is_some())
}

/// Messages of the reader's own region are ordered by its log, and all others by their publish times in milliseconds.
fn replaces(run: &Run<'_>, new: &Message, old: &Message, region: usize) -> bool {
    let (Some(first), Some(second)) = (old.publish.confirmed, new.publish.confirmed) else { return false };
    let are_local = !run.history.has_primary && first.region == region && second.region == region;
    (are_local || run.history.has_true_clocks) && first.at.time + MS <= new.publish.sent.time
}
