//! The ownership of partitions, committed offsets, and the acknowledgements of share groups.

use super::evidence::Evidence;
use crate::history::apps::kafka::Commit;

/// A member cannot commit for a partition that has been assigned to another member since it got it.
pub(super) fn check_single_owner(evidence: &Evidence<'_>) -> Vec<String> {
    let conflicts = evidence.history.commits.iter().filter_map(|commit| {
        let own = &commit.assignment;
        let accepted = commit.accepted?;
        let other = evidence.history.assignments.iter().find(|other| {
            evidence.is_ordered(own.trip, other.trip)
                && evidence.is_ordered(other.trip, accepted)
                && (&other.group, &other.partition) == (&own.group, &own.partition)
                && other.member != own.member
        })?;
        Some(format!("{commit:?} was accepted after {other:?}"))
    });
    conflicts.collect()
}

/// After a failback, a member must join again before it can commit, unless the regions have the same offsets.
pub(super) fn check_members_rejoin(evidence: &Evidence<'_>) -> Vec<String> {
    let Some(failback) = evidence.history.failback.filter(|_| !evidence.history.has_copies) else { return Vec::new() };
    let kept = evidence.history.commits.iter().filter(|commit| {
        let is_after = commit.accepted.is_some_and(|trip| trip.region == failback.to && trip.sent > failback.step);
        is_after && commit.assignment.trip.region != failback.to
    });
    kept.map(|commit| format!("a member kept its partition through {failback:?}: {commit:?}")).collect()
}

/// OffsetFetch returns no commit that a later one had replaced.
pub(super) fn check_commits_kept(evidence: &Evidence<'_>) -> Vec<String> {
    let history = evidence.history;
    let applied = |commit: &Commit| {
        commit.accepted.filter(|_| commit.txn.is_none_or(|txn| history.transactions[txn].is_committed))
    };
    let stale = history.fetched_offsets.iter().filter_map(|fetched| {
        let returned = match fetched.commit {
            Some(number) => Some(history.commits[number].accepted?),
            None => None,
        };
        let is_newer = |trip| returned.is_none_or(|returned| evidence.is_ordered(returned, trip));
        let lost = history.commits.iter().find(|commit| {
            (&commit.assignment.group, &commit.assignment.partition) == (&fetched.group, &fetched.partition)
                && applied(commit).is_some_and(|trip| is_newer(trip) && evidence.is_ordered(trip, fetched.trip))
        })?;
        Some(format!("{fetched:?} lacks {lost:?}"))
    });
    stale.collect()
}

/// Where no translation is needed, a fetched offset leads to the same record as the committed one.
pub(super) fn check_committed_values(evidence: &Evidence<'_>) -> Vec<String> {
    if evidence.has_failover {
        return Vec::new();
    }
    let changed = evidence.history.fetched_offsets.iter().filter_map(|fetched| {
        let commit = &evidence.history.commits[fetched.commit?];
        let is_same_log = evidence.log_id(commit.assignment.trip.region) == evidence.log_id(fetched.trip.region);
        let next_record = |offset: i64| evidence.log(fetched.trip.region, &fetched.partition).range(offset..).next();
        let differs = is_same_log && next_record(commit.offset) != next_record(fetched.offset);
        differs.then(|| format!("{fetched:?} differs from {commit:?}"))
    });
    changed.collect()
}

/// In any region, the group has processed every record before its committed offset.
pub(super) fn check_nothing_skipped(evidence: &Evidence<'_>) -> Vec<String> {
    let skipping = evidence.history.fetched_offsets.iter().filter_map(|fetched| {
        let processed = &evidence.history.readers[&fetched.group].processed;
        let mut before = evidence.log(fetched.trip.region, &fetched.partition).range(..fetched.offset);
        let (offset, number) =
            before.find(|(_, number)| processed.get(number).is_none_or(|step| *step > fetched.trip.received))?;
        Some(format!("{fetched:?} skips record {number} at offset {offset}"))
    });
    skipping.collect()
}

/// A region does not deliver a record again once it has confirmed that the share group accepted or rejected it.
pub(super) fn check_share_acknowledgements(evidence: &Evidence<'_>) -> Vec<String> {
    let acquisitions = &evidence.history.acquisitions;
    let repeated = acquisitions.iter().filter_map(|first| {
        let finished = first.finished?;
        let again = acquisitions.iter().find(|again| {
            (again.record, again.offset, again.trip.region) == (first.record, first.offset, finished.region)
                && finished.precedes(again.trip)
        })?;
        Some(format!("{again:?} follows {first:?}"))
    });
    repeated.collect()
}
