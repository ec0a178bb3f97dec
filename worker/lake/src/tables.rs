//! Writes topics to Iceberg tables, maintains those, and reads them (ADR 0033).
//!
//! A [`Writer`] converts messages to rows and commits them together with their [`Positions`]. [`Maintenance`] merges files and
//! deletes unused ones beside it. After an error, the owner drops both and opens the table again. A [`Snapshot`] reads it.
//!
//! **Out of scope**  Subscriptions, placement and the REST catalog (`meridian-worker`); payload formats (`functions::records`).
//!
//! **Tests**  `tests.rs`, and the scenarios in `chaos/live/python/tables`.

mod changes;
mod columns;
mod convert;
mod error;
mod file;
mod history;
mod latest;
mod maintenance;
mod manifests;
mod merge;
mod origin;
mod partitioning;
mod positions;
mod read;
mod settings;
mod snapshot;
mod store;
mod sweep;
mod table;
#[cfg(test)]
mod tests;
mod times;
mod version;
mod warehouse;
mod write;
mod writer;

pub use changes::{Effect, MirrorState, SourceState, Version};
pub(crate) use columns::project;
pub use columns::{Columns, EVENT_TIME, KEY, OFFSET, PARTITION, PUBLISH_TIME, REGION, TIME};
pub use convert::{Converter, ErrorRows};
pub use file::{Bounds, DataFile};
pub use maintenance::Maintenance;
pub use origin::Origin;
pub use positions::Positions;
pub use read::ParquetFile;
pub use settings::{Mode, Period, Settings};
pub use snapshot::{Snapshot, load_columns};
pub use store::{ERRORS_SUFFIX, Location};
pub use table::Totals;
pub use version::MetadataFile;
pub use warehouse::{Uploads, Warehouse};
pub use writer::{Writer, create};
