//! Checks of operators' actions. That they do no harm to clients is checked by the workloads that run meanwhile.
//!
//! A node without a metadata leader responds from its own view (ADR 0003), so the operator reads until A1 and A2 hold.
//!
//! **Invariants** checked
//! - A1  a policy ends with a value that was written, and that no later confirmed write in the same region has replaced.
//! - A2  a confirmed split leaves a boundary inside its bundle, and keeps the bundle's own boundaries.
//! - A3  a recreated topic has exactly the messages published since, also those that reuse sequence ids. An added region has all
//!   retained messages. A removed region keeps its messages, and gets no new ones.
//! - A4  a restored topic is a prefix of the original's visible messages, with all that had a receipt when the backup started.
//! - A5  a restored subscription delivers what was not acknowledged, and nothing whose acknowledgement preceded the backup.

use crate::history::apps::admin::{PolicyWrite, Restore};
use crate::history::apps::{AppHistory, MessageNumber};
use serde_json::Value;

/// Whether `found` has every field of `written`; the server adds defaults.
fn has_value(found: &Value, written: &Value) -> bool {
    match written.as_object() {
        Some(fields) => fields.iter().all(|(name, value)| found[name] == *value),
        None => found == written,
    }
}

fn replaces(later: &PolicyWrite, earlier: &PolicyWrite) -> bool {
    later.region == earlier.region
        && later.confirmed_step.is_some()
        && earlier.confirmed_step.is_some_and(|step| step < later.request_step)
}

pub(crate) fn check_policies(history: &AppHistory) -> Vec<String> {
    let wrong = history.admin.final_policies.iter().filter_map(|(policy, found)| {
        let writes: Vec<&PolicyWrite> =
            history.admin.policy_writes.iter().filter(|write| write.policy == *policy).collect();
        let mut newest = writes.iter().filter(|write| !writes.iter().any(|later| replaces(later, write)));
        let may_be_unchanged = writes.iter().all(|write| write.confirmed_step.is_none());
        let is_valid = may_be_unchanged || newest.any(|write| has_value(found, &write.value));
        (!is_valid).then(|| format!("A1: {policy:?} is {found} after {writes:?}"))
    });
    wrong.collect()
}

pub(crate) fn check_splits(history: &AppHistory) -> Vec<String> {
    let undone = history.admin.splits.iter().filter_map(|split| {
        let boundaries = history.admin.final_boundaries.get(split.region)?;
        let index = |wanted| boundaries.iter().position(|boundary| boundary == wanted);
        let is_split = index(&split.lower).zip(index(&split.upper)).is_some_and(|(lower, upper)| upper > lower + 1);
        (!is_split).then(|| format!("A2: the boundaries are {boundaries:?} after {split:?}"))
    });
    undone.collect()
}

pub(super) fn check_topic_reads(history: &AppHistory) -> Vec<String> {
    let wrong = history.admin.topic_reads.iter().filter(|read| read.found != read.expected);
    wrong.map(|read| format!("A3: {read:?}")).collect()
}

pub(super) fn check_restores(history: &AppHistory) -> Vec<String> {
    // The outcome of a transaction may be unknown until the workload ends.
    let restores = history.admin.restores.iter().filter(|_| history.is_finished);
    restores.filter_map(|restore| wrong_log(history, restore).or_else(|| wrong_backlog(history, restore))).collect()
}

/// The workload has one producer, so the order of the log is that of the message numbers.
fn wrong_log(history: &AppHistory, restore: &Restore) -> Option<String> {
    let visible: Vec<MessageNumber> =
        (0..history.messages.len()).filter(|number| history.is_visible(&history.messages[*number])).collect();
    let Some(later) = visible.strip_prefix(restore.log.as_slice()) else {
        return Some(format!("A4: {restore:?} is not a prefix of {visible:?}"));
    };
    let next = *later.first()?;
    (history.messages[next].receipt?.step < restore.start_step)
        .then(|| format!("A4: message {next} is not in {restore:?}"))
}

fn wrong_backlog(history: &AppHistory, restore: &Restore) -> Option<String> {
    restore.log.iter().find_map(|message| {
        let mut acks = history.admin.acks.iter().filter(|ack| ack.message == *message);
        if restore.backlog.contains(message) {
            let ack = acks.find(|ack| ack.confirmed_step.is_some_and(|step| step < restore.start_step))?;
            return Some(format!("A5: {ack:?} is lost in {restore:?}"));
        }
        let is_skipped = acks.all(|ack| ack.request_step > restore.cut_step);
        is_skipped.then(|| format!("A5: the unacknowledged message {message} is not in the backlog of {restore:?}"))
    })
}
