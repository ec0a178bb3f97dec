//! Checks of users and ACLs. A node has its own changes at once. The workload ends when all regions agree, and have all changes.
//!
//! A confirmed change *replaces* those that its region had confirmed or listed before. With true clocks, that of an ACL also
//! replaces the earlier ones of other regions.
//!
//! **Invariants** checked
//! - A6  a listed secret or ACL comes from a change that is not replaced: deletions and rotations last.
//! - A7  a confirmed user or ACL, such as a denial, is missing only after a deletion that is not replaced.
//! - A8  a secret or ACL that a node has stopped listing does not return, unless it was created again.

use crate::history::apps::AppHistory;
use crate::history::apps::access::{AccessHistory, Change, Listing, Subject, Written};

fn is_confirmed_before(change: &Change, step: u64) -> bool {
    change.confirmed_step.is_some_and(|confirmed| confirmed <= step)
}

/// The changes up to a step that have written this.
fn writers<'a>(history: &'a AccessHistory, subject: &Subject, written: &Written, step: u64) -> Vec<&'a Change> {
    let has_written = |one: &&Change| one.subject == *subject && one.written == *written && one.request_step <= step;
    history.changes.iter().filter(has_written).collect()
}

fn replaces(history: &AccessHistory, later: &Change, earlier: &Change) -> bool {
    let is_ordered =
        later.region == earlier.region || history.has_true_clocks && matches!(later.subject, Subject::Acl { .. });
    let shows_earlier = |listing: &Listing| {
        let Written::Value(value) = &earlier.written else { return false };
        listing.region == later.region
            && (earlier.request_step..later.request_step).contains(&listing.step)
            && listing.values.contains(&(earlier.subject.clone(), value.clone()))
            && writers(history, &earlier.subject, &earlier.written, listing.step).len() == 1
    };
    later.subject == earlier.subject
        && later.request_step > earlier.request_step
        && (is_ordered && is_confirmed_before(earlier, later.request_step)
            || history.listings.iter().any(shows_earlier))
}

/// Checks A6 and A7 for a listing whose node has the confirmed changes that `has_arrived` selects.
pub(crate) fn wrong_access(
    history: &AccessHistory,
    listing: &Listing,
    has_arrived: impl Fn(&Change) -> bool,
) -> Option<String> {
    let arrived: Vec<&Change> = history
        .changes
        .iter()
        .filter(|one| is_confirmed_before(one, listing.request_step) && has_arrived(one))
        .collect();
    let is_replaced = |earlier: &&Change| arrived.iter().any(|later| replaces(history, later, earlier));
    let region = listing.region;
    let step = listing.step;
    for (subject, value) in &listing.values {
        let mut sources = writers(history, subject, &Written::Value(value.clone()), step);
        if sources.is_empty() {
            sources = writers(history, subject, &Written::UnknownSecret, step);
        }
        if sources.iter().all(is_replaced) {
            return Some(format!(
                "A6: region {region} has {subject:?} ({value}) in step {step}; replaced: {sources:?}"
            ));
        }
    }
    let lost = arrived.iter().rfind(|change| {
        listing.values.iter().all(|(subject, _)| *subject != change.subject)
            && writers(history, &change.subject, &Written::Deletion, step).iter().all(is_replaced)
    })?;
    Some(format!("A7: region {region} lacks {lost:?} in step {step}"))
}

fn returned(history: &AccessHistory, listing: &Listing, earlier: &[Listing]) -> Option<String> {
    let region = listing.region;
    let step = listing.step;
    let value = listing.values.iter().find(|value| {
        let was_listed = earlier.iter().filter(|one| one.region == region).map(|one| one.values.contains(*value));
        was_listed.skip_while(|is_listed| !is_listed).any(|is_listed| !is_listed)
            && writers(history, &value.0, &Written::Value(value.1.clone()), step).len() < 2
    })?;
    Some(format!("A8: {value:?} is back in region {region} in step {step}"))
}

pub(super) fn check_listings(history: &AppHistory) -> Vec<String> {
    let history = &history.access;
    let wrong = history.listings.iter().enumerate().filter_map(|(index, listing)| {
        wrong_access(history, listing, |change| change.region == listing.region && change.is_on_first_node)
            .or_else(|| returned(history, listing, &history.listings[..index]))
    });
    wrong.collect()
}
