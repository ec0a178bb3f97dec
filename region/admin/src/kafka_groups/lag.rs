//! Joins the offsets of groups with those of their partitions, whose owners are each asked once.

use super::{kafka_command, log_of, partition_count};
use crate::handler::commands::command;
use crate::handler::forwarding::best_effort;
use crate::handler::step::{Context, Next};
use api::admin_command::{AdminReply, TopicOp};
use api::group_admin::{GroupReport, GroupStatus, KafkaOp, KafkaReply, PartitionReport};
use base::{NamespaceName, TopicName};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

/// Partitions of one share group that are looked at. The next one has an error, so that the group gets no lag that is too low.
const SHARED_MAX: usize = 50_000;

/// Each includes those before it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    Commits,
    Lag,
    Transactions,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Query {
    Bounds,
    Backlog,
    Transactions,
}

#[derive(Default)]
pub(crate) struct Survey {
    /// Each with the logs of its partitions.
    groups: Vec<(NamespaceName, GroupReport, Vec<TopicName>)>,
    queries: BTreeSet<(TopicName, Query)>,
}

/// The existing partitions in which a group has an offset, an assignment or a subscription, with their logs.
pub(crate) fn partitions(
    context: &Context<'_>,
    namespace: &NamespaceName,
    group: &GroupStatus,
) -> Vec<(TopicName, PartitionReport)> {
    let mut all: BTreeMap<(&str, i32), PartitionReport> = BTreeMap::new();
    let shared = group.shared_topics.iter().flatten();
    let mut shared = shared
        .flat_map(|topic| (0..partition_count(context, namespace, topic)).map(move |index| (topic.as_str(), index)));
    all.extend(shared.by_ref().take(SHARED_MAX).map(|key| (key, PartitionReport::default())));
    if let Some(first_omitted) = shared.next() {
        let error = format!(
            "share group {} reads more than {SHARED_MAX} partitions, and those after this one are not shown; \
             see their backlogs with `meridian topic describe`",
            group.name
        );
        all.insert(first_omitted, PartitionReport { error: Some(error), ..PartitionReport::default() });
    }
    for one in &group.offsets {
        let row = all.entry((&one.topic, one.partition)).or_default();
        row.offset = Some(one.offset);
        row.committed_at = Some(one.committed_at);
        row.metadata.clone_from(&one.metadata);
    }
    for member in group.members.iter().filter(|_| group.shared_topics.is_none()) {
        for (topic, indexes) in &member.assignment {
            indexes
                .iter()
                .for_each(|index| all.entry((topic, *index)).or_default().member_id = Some(member.member_id.clone()));
        }
    }
    let existing = all.into_iter().filter_map(|((topic, partition), row)| {
        Some((
            log_of(context, namespace, topic, partition)?,
            PartitionReport { topic: topic.to_owned(), partition, ..row },
        ))
    });
    existing.collect()
}

impl Survey {
    /// Adds a group with the partitions whose log `is_allowed` for it.
    pub(crate) fn add(
        &mut self,
        context: &Context<'_>,
        namespace: &NamespaceName,
        group: GroupStatus,
        is_allowed: impl Fn(&TopicName, &str) -> bool,
    ) {
        let shown = partitions(context, namespace, &group).into_iter().filter(|(log, _)| is_allowed(log, &group.name));
        let (logs, partitions): (Vec<_>, Vec<_>) = shown.unzip();
        // A command would create the log of a partition that was never used.
        for log in logs.iter().filter(|log| context.directory().has_topic(log)) {
            let queries = [Query::Bounds, Query::Transactions]
                .into_iter()
                .chain(group.shared_topics.as_ref().map(|_| Query::Backlog));
            self.queries.extend(queries.map(|query| (log.clone(), query)));
        }
        let GroupStatus { name, kind, state, protocol_type, assignor, member_count, mut members, .. } = group;
        let topics: BTreeSet<&String> = partitions.iter().map(|one| &one.topic).collect();
        members.iter_mut().for_each(|member| member.assignment.retain(|topic, _| topics.contains(topic)));
        let report =
            GroupReport { name, kind, state, protocol_type, assignor, member_count, lag: None, members, partitions };
        self.groups.push((namespace.clone(), report, logs));
    }

    pub(crate) fn run(
        self,
        context: &Context<'_>,
        detail: Detail,
        time: Duration,
        then: impl FnOnce(&Context<'_>, Vec<(NamespaceName, GroupReport)>) -> Next + Send + 'static,
    ) -> Next {
        let Self { groups, mut queries } = self;
        if detail == Detail::Commits || groups.is_empty() {
            return then(context, groups.into_iter().map(|(namespace, group, _)| (namespace, group)).collect());
        }
        queries.retain(|(_, query)| *query != Query::Transactions || detail == Detail::Transactions);
        let commands = queries.iter().map(|(log, query)| match query {
            Query::Bounds => kafka_command(log.clone(), KafkaOp::Offsets { time_ms: None }),
            Query::Backlog => command(log.clone(), TopicOp::Stats),
            Query::Transactions => command(log.clone(), TopicOp::Transactions),
        });
        best_effort(context.core, commands.collect(), time, |context, replies| {
            let mut by_log: BTreeMap<TopicName, Vec<AdminReply>> = BTreeMap::new();
            queries.into_iter().zip(replies).for_each(|((log, _), reply)| by_log.entry(log).or_default().push(reply));
            let unused =
                vec![AdminReply::Kafka(KafkaReply::Offsets { start: 0, end: 0, at_time: None, skipped: Vec::new() })];
            let finish = |(namespace, mut group, logs): (_, GroupReport, Vec<TopicName>)| {
                for (row, log) in group.partitions.iter_mut().zip(logs) {
                    by_log.get(&log).unwrap_or(&unused).iter().for_each(|reply| apply(row, &group.name, reply));
                }
                let is_complete = group.partitions.iter().all(|row| row.error.is_none());
                group.lag = group
                    .partitions
                    .iter()
                    .filter_map(|row| row.lag)
                    .reduce(u64::saturating_add)
                    .filter(|_| is_complete);
                (namespace, group)
            };
            then(context, groups.into_iter().map(finish).collect())
        })
    }
}

fn count_offsets(unread: Range<u64>, skipped: &[Range<u64>]) -> u64 {
    let overlap = |gap: &Range<u64>| gap.end.min(unread.end).saturating_sub(gap.start.max(unread.start));
    unread.end.saturating_sub(unread.start).saturating_sub(skipped.iter().map(overlap).sum())
}

fn apply(row: &mut PartitionReport, group: &str, reply: &AdminReply) {
    match reply {
        // Without a time, the owner reports where a gap at the end of the log starts.
        AdminReply::Kafka(KafkaReply::Offsets { start, end, at_time: gap, skipped }) => {
            row.start_offset = Some(*start);
            row.end_offset = Some(*end);
            let committed = row.offset.and_then(|offset| u64::try_from(offset).ok());
            row.lag = committed.map(|offset| count_offsets(offset.max(*start)..gap.unwrap_or(*end), skipped));
        }
        AdminReply::Stats(stats) if row.offset.is_none() => {
            row.lag = stats.subscriptions.get(group).map(|own| own.backlog.msg_backlog);
        }
        AdminReply::Participant(stats) => {
            row.open_transactions = Some(stats.open.iter().filter(|txn| txn.first.is_some()).count())
        }
        AdminReply::Failed(failure) => row.error = Some(failure.reason.clone()),
        _ => (),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gaps_of_failovers_are_no_lag() {
        let skipped = [1_000..2_000, 5..100];
        let lags = [0..2_003, 5..100, 50..102, 2_001..2_003].map(|unread| count_offsets(unread, &skipped));
        assert_eq!(lags, [908, 0, 2, 2]);
    }
}
