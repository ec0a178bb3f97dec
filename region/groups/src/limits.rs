//! The bounds and time-outs of a coordinator.

use std::ops::RangeInclusive;
use std::time::Duration;

/// Kafka's default bounds: 6 seconds to 30 minutes.
pub const SESSION_TIMEOUT_MS: RangeInclusive<i32> = 6_000..=1_800_000;
/// A shorter rebalance time-out is raised to this.
pub const REBALANCE_TIMEOUT_MIN: Duration = Duration::from_secs(1);
/// The first rebalance of an empty group ends when no member has joined for this long.
pub const INITIAL_REBALANCE_DELAY: Duration = Duration::from_millis(300);
/// A group is deleted when it has had neither a member nor a commit for this long.
pub const OFFSETS_RETENTION: Duration = Duration::from_secs(7 * 24 * 3_600);
/// The longest retention that a commit can ask for: a century.
pub(crate) const OFFSETS_RETENTION_MAX: Duration = Duration::from_secs(36_525 * 86_400);
/// The same for a group without offsets.
pub const EMPTY_RETENTION: Duration = Duration::from_secs(600);

/// With the consumer protocol, the coordinator sets the session time-out. This is Kafka's default.
pub const CONSUMER_SESSION_TIMEOUT: Duration = Duration::from_secs(45);
/// A member learns of a rebalance within this time.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
/// The interval for a member that has not reached its target.
pub const RECONCILING_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(200);
/// How often the topics of a regular expression are listed.
pub const REGEX_REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// Spaces the runs of an assignor by the group's size: about a second for the largest.
pub const ASSIGNED_BYTES_PER_MS: usize = 4_096;

/// The name of a group, an instance or a protocol. A longer client id or host is truncated.
pub const NAME_BYTES_MAX: usize = 256;
/// Assignors of one member.
pub const PROTOCOLS_MAX: usize = 16;
/// Members of one group, including those that have only been given an id.
pub const MEMBERS_MAX: usize = 1_000;
/// One member's metadata, for all of its assignors together.
pub const MEMBER_METADATA_BYTES_MAX: usize = 1 << 20;
/// The metadata and assignments of a group's members. They are written as one entry of the log.
pub const MEMBERSHIP_BYTES_MAX: usize = 4 << 20;
/// The metadata of one offset; Kafka's default.
pub const OFFSET_METADATA_BYTES_MAX: usize = 4_096;
/// A group's offsets, about 12,000 with names of usual length. One commit may write all of them as one entry.
pub const OFFSETS_BYTES_MAX: usize = 2 << 20;
/// Partitions, members or assignments in one request.
pub const ITEMS_MAX: usize = 10_000;

/// The offsets of all open transactions of one namespace. One transaction has at most [`OFFSETS_BYTES_MAX`].
pub const PENDING_BYTES_MAX: usize = 8 << 20;
/// Responses that wait for the log.
pub const WAITING_MAX: usize = 10_000;
/// The size of those responses and of the writes that they wait for.
pub const WAITING_BYTES_MAX: usize = 8 << 20;
