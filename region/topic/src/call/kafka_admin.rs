//! Replies to the admin commands that run as requests for groups or offsets.

use super::reply::{fail, reply};
use api::admin_command::{AdminReply, FailureKind};
use api::event::BrokerError;
use api::group::{GroupError, GroupReply};
use api::group_admin::KafkaReply;
use api::io::AdminId;
use api::offsets::Offsets;
use context::outbox::Outbox;
use groups::Outcome;

pub(super) fn reply_with_offsets(id: AdminId, outcome: Result<Offsets, BrokerError>, out: &mut Outbox) {
    match outcome {
        Ok(Offsets { bounds, found, trailing_gap, skipped, .. }) => {
            let at_time = found.map(|found| found.offset).or(trailing_gap);
            reply(
                out,
                id,
                AdminReply::Kafka(KafkaReply::Offsets { start: bounds.start, end: bounds.end, at_time, skipped }),
            );
        }
        Err((code, reason)) => fail(out, id, code.into(), reason),
    }
}

pub(super) fn reply_for_group(id: AdminId, outcome: Outcome, out: &mut Outbox) {
    let outcome = outcome.and_then(|done| match done {
        GroupReply::Inspected(page) => Ok(AdminReply::Kafka(KafkaReply::Groups(page))),
        GroupReply::Each(items) => items.into_iter().find_map(Result::err).map_or(Ok(AdminReply::Done), Err),
        _ => Ok(AdminReply::Done),
    });
    let (kind, reason) = match outcome {
        Ok(done) => return reply(out, id, done),
        Err(GroupError::NotCoordinator | GroupError::Unavailable) => (
            FailureKind::Unavailable,
            "the group coordinator is loading, moving or on standby; try again, or ask the primary region",
        ),
        Err(GroupError::NotFound) => (FailureKind::NotFound, "the group does not exist"),
        Err(GroupError::UnknownPartition) => (FailureKind::NotFound, "one of the partitions does not exist"),
        Err(GroupError::InvalidGroupId) => (FailureKind::Precondition, "a group's name has 1 to 256 bytes"),
        Err(GroupError::MetadataTooLarge) => (FailureKind::TooMany, "an offset has at most 4 KiB of metadata"),
        Err(GroupError::Full) => {
            (FailureKind::TooMany, "the group or its namespace has its maximum of offsets; delete unused groups")
        }
        Err(_) => (FailureKind::Precondition, "the group has members; stop its consumers first"),
    };
    fail(out, id, kind, reason);
}
