//! Types shared by all Meridian crates: ids, names, time, randomness, effects and collections.
//!
//! Plain data and small pure algorithms. This crate reads no clock, file, socket or entropy: time is passed in as [`Now`],
//! randomness as [`Rng`], and state machines return the I/O they need as data in [`Effects`].
//!
//! **Out of scope**  The Pulsar protocol (`wire`), storage and policies.

mod backoff;
mod checksum;
mod effects;
mod entry;
mod error;
pub mod error_text;
mod ids;
mod interval;
pub mod json;
pub mod lazy_box;
mod log;
mod loss;
mod map;
mod names;
mod packed_map;
mod position;
mod queue;
mod rng;
pub mod seeded;
mod small_map;
pub mod storage_stats;
mod time;
pub mod timers;
mod traffic;
pub mod varint;

pub use backoff::Backoff;
pub use effects::{Effects, OwnerId, RequestId};
pub use entry::{Entry, EntryData};
pub use error::ErrorClass;
pub use ids::{Epoch, LEDGER_COUNTER_BITS, LedgerId, NodeId, RegionId, SHARDS_MAX, Tenure, TxnId};
pub use interval::IntervalSet;
pub use log::LogRecord;
pub use loss::{Loss, LossKind};
pub use map::{FixedMap, FixedSet};
pub use names::{Domain, NameError, NamespaceName, RegionName, SubscriptionName, TenantName, TopicName};
pub use packed_map::PackedMap;
pub use position::{EntryId, Position};
pub use queue::release_if_empty;
pub use rng::Rng;
pub use small_map::SmallMap;
pub use time::{Mono, Now, earliest};
pub use traffic::TrafficMeter;
