//! The delayed-delivery index of a topic: which entries are not due yet, and when they will be.
//!
//! [`DelayIndex`] is the part that dispatchers use. It marks the *held* entries, which they skip without reading, and reports the
//! entries that were *released* because they are due. [`DelayStore`] releases them on time, moves the (due time, position) records
//! from memory to sorted runs in attached ledgers, and saves a snapshot from which the next owner continues.
//!
//! The log stays the source of truth: a dispatcher checks the delivery time of every entry that it reads, and holds one that is not
//! due. An index that is incomplete or lost therefore costs reads, but never makes a message early or loses it. Only cancellations
//! and reschedules cannot be rebuilt.
//!
//! **Tests**  `tests.rs`: random operations against a reference model, with crashes between any two effects.

mod budget;
mod index;
mod io;
mod listing;
mod load;
mod positions;
mod record;
mod rewrite;
mod run_set;
mod save;
mod snapshot;
mod source;
mod store;
mod sync;
#[cfg(test)]
mod tests;

pub use budget::MemoryBudget;
pub use index::{DelayIndex, Edit, RESCHEDULED_MAX, Released, Reschedule};
pub use io::Token;
pub use listing::Page;
pub use positions::PositionSet;
pub use record::Record;
pub use store::{DelayStore, StoreEvent};
pub use sync::{EditFrame, EditSender};
