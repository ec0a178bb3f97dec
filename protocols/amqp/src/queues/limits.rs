//! The fixed limits of a virtual host; the others are [`ObjectLimit`]s. `docs/reference/amqp-queues.md` lists them.

use service::ObjectLimit;
use std::time::Duration;

/// Levels of arrays and tables in one value. The codecs refuse deeper ones.
pub(crate) const VALUE_DEPTH_MAX: usize = 32;
pub(crate) const NAME_BYTES_MAX: usize = 255;

pub(crate) const EXCLUSIVE_QUEUES_PER_CLIENT_MAX: usize = 2_000;
pub(crate) const BINDING_ARGUMENT_BYTES_MAX: usize = 16 << 10;
/// The limits that are settings and have a list in a file of definitions, under the names of those lists.
pub const LIST_LIMITS: [(&str, ObjectLimit); 4] = [
    ("queues", ObjectLimit::AmqpQueues),
    ("exchanges", ObjectLimit::AmqpExchanges),
    ("bindings", ObjectLimit::AmqpBindings),
    ("policies", ObjectLimit::AmqpPolicies),
];
pub(crate) const CONSUMERS_PER_CLIENT_MAX: usize = 20_000;
/// For a tenant that is out of memory.
pub(crate) const CONSUMERS_PER_CLIENT_MIN: usize = 100;
/// The text of all selectors of consumers, and again of subscriptions.
pub(crate) const SELECTOR_BYTES_MAX: usize = 1 << 20;
pub(crate) const REQUESTS_PER_QUEUE_MAX: usize = 20_000;
/// Bindings, trie nodes and header comparisons for one message.
pub(crate) const ROUTING_STEPS_MAX: usize = 500_000;

/// Message bodies in memory.
pub(crate) const CACHE_BYTES_MAX: usize = if cfg!(test) { 256 << 10 } else { 128 << 20 };
/// For a tenant that is near its memory limit: room for several reloads.
pub(crate) const CACHE_BYTES_MIN: usize = CACHE_BYTES_MAX / 32;
pub(crate) const READ_AHEAD_MESSAGES: usize = if cfg!(test) { 20 } else { 2_000 };
pub(crate) const READ_AHEAD_BYTES: u64 = 2 << 20;
/// The memory of all windows, beyond which a queue reads only what it needs or is about to use.
pub(crate) const READ_AHEAD_BUDGET_BYTES: usize = if cfg!(test) { 1 << 20 } else { 64 << 20 };
/// A window of up to this many messages does not count against that budget, and stays when its queue is idle.
pub(crate) const SMALL_WINDOW_MESSAGES: usize = 4;
/// Beyond this many entries in all windows, no queue reads further than its read-ahead.
pub(crate) const INDEXED_ENTRIES_MAX: usize = if cfg!(test) { 10_000 } else { 1_000_000 };
/// Beyond this many, only a queue with an empty window reads.
pub(crate) const WINDOW_ENTRIES_MAX: usize = INDEXED_ENTRIES_MAX / 4 * 5;
pub(crate) const DELIVERY_COUNTS_MAX: usize = if cfg!(test) { 100 } else { 100_000 };
/// A queue stops reading while this many of its messages wait to be dead-lettered.
pub(crate) const DEAD_LETTERS_MAX: usize = 10_000;

pub(crate) const UNSETTLED_PER_CLIENT_MAX: usize = 200_000;
/// Beyond it, each client is limited to [`UNSETTLED_PER_CLIENT_MIN`].
pub(crate) const UNSETTLED_MAX: usize = 1_000_000;
pub(crate) const UNSETTLED_PER_CLIENT_MIN: usize = 100;

/// Messages that are routed but not yet durable. Publishers wait at half of it.
pub(crate) const PENDING_BYTES_MAX: usize = 512 << 20;
/// The same for one client, or for the dead letters of one queue.
pub(crate) const PENDING_BYTES_PER_SOURCE_MAX: usize = 8 << 20;
/// The same for due `x-delay` messages, without and with those that wait for blocked queues.
pub(crate) const DUE_BYTES_MAX: usize = 2 << 20;
pub(crate) const STALLED_DUE_BYTES_MAX: usize = 128 << 20;
/// Copies of those messages that are being written to topics.
pub(crate) const WRITING_BYTES_MAX: usize = 128 << 20;
pub(crate) const WRITING_BYTES_PER_QUEUE_MAX: usize = 16 << 20;

/// How long a request or a deletion waits for publishes that a quota may be holding back.
pub(crate) const PUBLISH_WAIT: Duration = Duration::from_secs(5);
/// A message with more bytes of properties has only text headers, because parsed JSON is many times larger.
pub(crate) const TYPED_PROPERTY_BYTES_MAX: usize = 1 << 20;

/// The work of one turn, in units of about a microsecond.
pub(crate) const TURN_WORK: usize = 4_000;
/// The messages that a queue writes or discards before the next queue runs.
pub(crate) const STEP_MESSAGES: usize = 64;
/// The bindings that one turn removes, by their memory.
pub(crate) const TEARDOWN_BYTES_PER_TURN: usize = if cfg!(test) { 16 << 10 } else { 1 << 20 };
