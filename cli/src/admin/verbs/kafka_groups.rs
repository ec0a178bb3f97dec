//! Verbs for the groups of Kafka consumers.

use super::flags::ON;
use super::{Action, Verb};
use crate::admin::field::key;
use client::admin::value::Kind::{Ago, Number, Numbers, Text};

pub(super) fn all() -> Vec<Verb> {
    let reset = [
        key("--to-earliest", "toEarliest", ON, "To the first record").either(),
        key("--to-latest", "toLatest", ON, "To the end").either(),
        key("--to-offset", "toOffset", Number, "To this offset").either(),
        key("--to-time --to-datetime", "toTime", Ago, "To the first record since this date, or this long ago").either(),
        key("--shift-by", "shiftBy", Number, "Forward by this many offsets, or back if negative").either(),
        key("--topic -t", "topic", Text, "The topic's name in Kafka; by default, all that have an offset"),
        key("--partitions -p", "partitions", Numbers, "Only these partitions of the topic"),
        key("--dry-run", "dryRun", ON, "Print the new offsets without committing them"),
    ];
    verbs! {
        "list" GET "kafka/{ns}/groups" [] Client "The groups of a namespace"
            -> "The type, state, members, lag and topics of each" => Action::ListGroups;
        "describe" GET "kafka/{ns}/groups/{group}" [] Consumer "A group's members, and its lag in each partition"
            -> "Tables of the group, its partitions and its members" => Action::DescribeGroup;
        "reset-offsets" POST "kafka/{ns}/groups/{group}/offsets" reset Consumer "Set the offsets of a group without members"
            "--topic new --to-time 1h" -> "The previous and the new offset of each partition" => Action::ResetOffsets;
        "delete" DELETE "kafka/{ns}/groups/{group}" [] Consumer "Delete a group without members, and its offsets";
    }
}
