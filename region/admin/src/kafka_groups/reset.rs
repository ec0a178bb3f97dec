//! Sets the committed offsets of a group without members. As in Kafka's tool, an offset outside the log becomes its nearest end.

use super::{check_group, kafka_command, log_of, not_found, partition_count, require_empty, with_group};
use crate::handler::call::Call;
use crate::handler::commands::failure_of;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use api::admin_command::AdminReply;
use api::group_admin::{GroupOffset, GroupStatus, KafkaOp, KafkaReply};
use serde::Deserialize;
use serde_json::json as object;
use std::collections::{BTreeMap, BTreeSet};
use wire::stored::EntryFormat;

const PARTITIONS_MAX: usize = 10_000;

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Reset {
    /// By default, the partitions in which the group has an offset.
    topic: Option<String>,
    partitions: Option<BTreeSet<i32>>,
    to_earliest: bool,
    to_latest: bool,
    to_offset: Option<i64>,
    to_time: Option<u64>,
    shift_by: Option<i64>,
    offsets: Option<Vec<GroupOffset>>,
    dry_run: bool,
}

pub(crate) fn reset(context: &Context<'_>, call: Call) -> Next {
    // A misspelled `dryRun` or `topic` must not move offsets.
    let call = Call { is_strict: true, ..call };
    let mut reset: Reset = call.required("reset of offsets")?;
    reset.validate()?;
    if context.core.check_format(EntryFormat::Kafka).is_err() {
        return Err(ApiError::new(412, "a node of this region does not know Kafka's groups; upgrade every node"));
    }
    with_group(context, call, move |context, call, group| {
        let namespace = call.namespace()?;
        let name = call.param("group").to_owned();
        let current = current_offsets(&call, &reset, group)?;
        let mut offsets = reset.select(&current, |topic| partition_count(context, &namespace, topic))?;
        let ask = |GroupOffset { topic, partition, .. }: &GroupOffset| {
            let missing = || {
                ApiError::new(404, format!("partition {partition} of topic {topic:.256} does not exist in {namespace}"))
            };
            let log = log_of(context, &namespace, topic, *partition).ok_or_else(missing)?;
            check_group(context, &call, &log, &name)?;
            Ok(kafka_command(log, KafkaOp::Offsets { time_ms: reset.to_time }))
        };
        let commands = offsets.iter().map(ask).collect::<Result<_, ApiError>>()?;
        Step::commands(commands, move |_, replies| {
            let mut shown = Vec::new();
            for (one, reply) in offsets.iter_mut().zip(replies) {
                let previous = current.get(&(one.topic.clone(), one.partition)).copied();
                one.offset = reset.target(one, previous, reply)?;
                shown.push(object!({ "topic": one.topic, "partition": one.partition, "previous": previous, "offset": one.offset }));
            }
            let done = Ok(Step::Reply(json(&shown)));
            if reset.dry_run {
                return done;
            }
            Step::command(kafka_command(call.group_coordinator()?, KafkaOp::Commit { group: name, offsets }), |_, _| {
                done
            })
        })
    })
}

type Current = BTreeMap<(String, i32), i64>;

fn current_offsets(call: &Call, reset: &Reset, group: Option<GroupStatus>) -> Result<Current, ApiError> {
    let names_topics = reset.topic.is_some() || reset.offsets.is_some();
    let group = group.or_else(|| names_topics.then(GroupStatus::default)).ok_or_else(|| not_found(call))?;
    if group.shared_topics.is_some() {
        let reason = format!(
            "group {} is a share group; move its subscription with `meridian admin topics reset-cursor`",
            group.name
        );
        return Err(ApiError::new(412, reason));
    }
    if !reset.dry_run {
        require_empty(&group)?;
    }
    Ok(group.offsets.into_iter().map(|one| ((one.topic, one.partition), one.offset)).collect())
}

impl Reset {
    fn validate(&self) -> Result<(), ApiError> {
        let given = [
            self.to_earliest,
            self.to_latest,
            self.to_offset.is_some(),
            self.to_time.is_some(),
            self.shift_by.is_some(),
            self.offsets.is_some(),
        ];
        let rule = if given.into_iter().filter(|is_given| *is_given).count() != 1 {
            "give exactly one of toEarliest, toLatest, toOffset, toTime, shiftBy and offsets"
        } else if self.partitions.is_some() && self.topic.is_none() {
            "partitions need a topic"
        } else if self.offsets.is_some() && self.topic.is_some() {
            "offsets name their own topics; leave out topic"
        } else {
            return Ok(());
        };
        Err(ApiError::new(400, rule))
    }

    fn select(&mut self, current: &Current, count: impl Fn(&str) -> i32) -> Result<Vec<GroupOffset>, ApiError> {
        let offset = self.to_offset.unwrap_or(0);
        let one = |topic: &str, partition| GroupOffset {
            topic: format!("{topic:.1025}"),
            partition,
            offset,
            ..GroupOffset::default()
        };
        let chosen: Vec<_> = match (self.offsets.take(), &self.topic, &self.partitions) {
            (Some(offsets), ..) => offsets,
            (None, Some(topic), Some(indexes)) => {
                indexes.iter().take(PARTITIONS_MAX + 1).map(|index| one(topic, *index)).collect()
            }
            (None, Some(topic), None) => {
                (0..count(topic).max(1)).take(PARTITIONS_MAX + 1).map(|index| one(topic, index)).collect()
            }
            (None, None, _) => current.keys().map(|(topic, index)| one(topic, *index)).collect(),
        };
        match chosen.len() {
            1..=PARTITIONS_MAX => Ok(chosen),
            _ => Err(ApiError::new(
                412,
                format!("a reset takes 1 to {PARTITIONS_MAX} partitions; name a topic and its partitions"),
            )),
        }
    }

    fn target(&self, one: &GroupOffset, previous: Option<i64>, reply: AdminReply) -> Result<i64, ApiError> {
        let [start, end, at_time] = match reply {
            AdminReply::Kafka(KafkaReply::Offsets { start, end, at_time, .. }) => {
                [start, end, at_time.unwrap_or(end)].map(u64::cast_signed)
            }
            other => return Err(failure_of(other)),
        };
        let wanted = match (self.shift_by, previous) {
            (Some(shift), Some(previous)) => previous.saturating_add(shift),
            (Some(_), None) => {
                let reason = format!(
                    "the group has no offset to shift in partition {} of topic {}; set one",
                    one.partition, one.topic
                );
                return Err(ApiError::new(412, reason));
            }
            (None, _) if self.to_earliest => start,
            (None, _) if self.to_latest => end,
            (None, _) if self.to_time.is_some() => at_time,
            (None, _) => one.offset,
        };
        Ok(wanted.max(start).min(end))
    }
}
