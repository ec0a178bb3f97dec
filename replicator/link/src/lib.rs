//! Replication link: forwards one topic to one remote region, exactly once and in order.
//!
//! Two pure state machines and a watermark. [`LinkSender`] runs with the topic in its origin region: it reads the log, sends
//! entries within a byte window, and advances the durable link cursor over what the remote has made durable. [`LinkReceiver`]
//! runs with the remote replica: it stores only the exact successor of its watermark. [`OriginTracker`] derives that watermark
//! from the replica's own log, so the two can never disagree.
//!
//! **Why exact successors**  A high-water mark alone says "older than this is a duplicate", which turns a hole into a silent
//! loss. Here every entry carries the position of the one forwarded before it; the receiver accepts an entry only directly after
//! that one, acknowledges duplicates, and requests a rewind otherwise.
//!
//! Regions without a direct connection reach each other through others: [`RelayRouter`] routes their frames.
//!
//! **Out of scope**  QUIC (`quic`), ledgers and cursors (`managed`), which entries are forwarded (the broker decides, with
//! [`Forward`]), and which node owns the topic.
//!
//! **Tests**  `tests/lossy.rs` (lossy, reordering, duplicating channel, crashes on both sides, thousands of seeds),
//! `tests/remote_loss.rs` (the remote replica loses data or is replaced), `tests/seeded_bugs.rs` (each seeded bug is caught).

mod alarm;
mod backfill;
pub mod copy;
pub mod cursors;
mod effect;
mod formats;
mod link_id;
mod options;
mod receiver;
mod relay;
mod relay_cache;
mod resume;
mod routes;
mod sender;
mod tracker;

pub use alarm::LinkAlarm;
pub use backfill::{BackfillRetention, backfill_source};
pub use effect::{Forward, LinkEffect, LinkEntry, LinkLag, LinkPhase, LinkStats, ReadFailed};
pub use formats::announced_formats;
pub use link_id::{ATTEMPT_BITS, LINK_NUMBER_BITS, link_number};
pub use options::{LinkOptions, ReceiverOptions, entry_cost};
pub use receiver::{EntryAction, LinkReceiver, ReceiverEffect};
pub use relay::{HOPS_MAX, RelayEffect, RelayRouter};
pub use resume::{LinkResume, LogView};
pub use routes::{ROUTE_LEN_MAX, Route, RouteTable};
pub use sender::{LinkHealth, LinkSender, LinkTimes, NO_CONNECTION};
pub use tracker::{EntryOrder, OriginTracker, TrackerError};
