//! One subscription in several regions: what is acknowledged in one counts in all.
//!
//! **What**  An entry has one name everywhere: the position at which its origin region stored it. [`OriginIndex`] knows where a
//! copy of the topic has the entries of other regions. [`AckedSet`] is a set of acknowledged entries, by their names or by
//! their places in one copy; sets merge by union, so it does not matter in which order, how often and by which way they
//! arrive. [`ReplicatedCursor`] tells other regions what is new, and keeps what was told until the entries are here. A seek
//! begins a new [`Epoch`]: what is told of an older one is void. So does deleting a subscription and creating it again.
//! [`Forwarder`] has a subscription created in the primary region for a client of a standby region.
//!
//! **Promises**  Both are what `tests/merge.rs` checks.
//! - An entry counts as acknowledged only if it was acknowledged somewhere in the present epoch, or lies before the place
//!   where that epoch began. So nothing is lost: what a region cannot name exactly it does not tell.
//! - Once regions are connected and nothing new is acknowledged, all of them hold the same set.
//!
//! **Not here**  Cursors and their durability (`managed`), links and frames (`link`, `wire`), who is told (`broker`).
//!
//! **Tests**  `tests/merge.rs`: regions that lose, double and reorder what they tell each other, restart and seek, against a
//! plain set of acknowledged messages.

mod ack_sender;
mod acked;
mod announce;
mod control;
mod epoch;
mod forward;
mod frame;
mod ids;
mod inbox;
mod origin_index;
mod position_sync;
mod replicated_cursor;
mod varint;
mod verify;

pub use ack_sender::ACK_SYNC_INTERVAL;
pub use acked::{AckedSet, UnackedBits};
pub use announce::{Announcement, Announcer};
pub use control::{ControlFrame, CreateStatus, InitialPosition, NewSubscription};
pub use epoch::{Epoch, EpochState};
pub use forward::{ForwardActions, Forwarder};
pub use frame::{AckSync, AckSyncReply, FrameError};
pub use ids::{IdClaim, IdMapping, IdRange, decode_id};
pub use origin_index::{OriginIndex, OriginLookup};
pub use position_sync::{PositionMap, PositionMapAck, PositionSender, is_position_frame};
pub use replicated_cursor::{CursorView, ReplicatedCursor, SyncAction, first_after};
pub use verify::AckDiff;
