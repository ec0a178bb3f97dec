//! The state machines of tiered storage and of the storage class `object` that exist once per node.

mod call;
mod collector;
mod journals;
mod uploader;

pub use collector::{Collector, CollectorEffect, CollectorStats};
pub use journals::{JournalEffect, JournalOptions, Journals, Requester};
pub use uploader::{PART_BYTES, Uploader, UploaderEffect, UploaderStats};
