//! Replicated subscriptions: an acknowledgement in one region applies in all regions.
//!
//! An entry is identified everywhere by its *origin position*, where its origin region stored it. [`OriginIndex`] maps origin
//! positions to *local positions* in one replica of the topic. [`AckedSet`] is a set of acknowledged entries, by either kind of
//! position; sets merge by union, so order, duplicates and route do not matter. [`ReplicatedCursor`] sends new acks to other
//! regions and buffers received ones until their entries arrive. A seek starts a new [`Epoch`], as does deleting and recreating a
//! subscription; acks of an older epoch are ignored. [`Forwarder`] creates a subscription in the primary region for a client of a
//! standby region.
//!
//! **Guarantees**  `tests/cursors/merge.rs` checks both.
//! - An entry counts as acknowledged only if some region acknowledged it in the current epoch, or it precedes the start of
//!   that epoch. So nothing is lost: a region does not send an ack whose origin position it does not know exactly.
//! - Once regions are connected and nothing new is acknowledged, all of them hold the same set.
//!
//! **Out of scope**  Cursors and their durability (`managed`), links and frames (`link`, `wire`), choosing peers (`broker`).
//!
//! **Tests**  `tests/cursors/merge.rs`: regions that lose, duplicate and reorder frames, restart and seek, compared with a plain set of
//! acknowledged messages.

mod ack_sender;
mod acked;
mod announce;
mod control;
mod epoch;
mod extent;
mod forward;
mod frame;
mod ids;
mod inbox;
mod offset_map;
mod origin_index;
mod position_sync;
mod replicated_cursor;
mod varint;
mod verify;
mod view;

pub use ack_sender::ACK_SYNC_INTERVAL;
pub use acked::{AckedSet, UnackedBits};
pub use announce::{Announcement, Announcer};
pub use control::{ControlFrame, CreateStatus, InitialPosition, NewSubscription};
pub use epoch::{Epoch, EpochState};
pub use forward::{ForwardActions, Forwarder};
pub use frame::{AckSync, AckSyncReply, FrameError};
pub use ids::{IdClaim, IdMapping, IdRange, decode_id};
pub use offset_map::{OffsetLayout, OffsetMap};
pub use origin_index::{OriginIndex, OriginLookup};
pub use position_sync::{PositionMap, PositionMapAck, PositionSender, is_position_frame};
pub use replicated_cursor::{ReplicatedCursor, SyncAction};
pub use verify::AckDiff;
pub use view::{CursorView, first_after};
