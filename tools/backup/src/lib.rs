//! Backup and restore of a region or a tenant, to and from a directory or an S3 bucket. Each operation takes `options` and
//! returns a report; remarks along the way are `client::notice`s. Nothing is printed.
//!
//! A *backup* is a `manifest` and the `segment`s that it lists, in a `store`; the `catalog` lists a store's backups. `create`
//! makes one: `region` and `reader` act as ordinary clients, and `cut` decides what is copied. `maintenance` lists, verifies and
//! prunes; `progress` lets a backup resume an interrupted one. `restore` restores one. `offloaded` restores from tiered storage
//! instead.
//!
//! A manifest is written after all of its segments and deleted before any of them. Keys consist of ids and numbers, never of
//! user-chosen names. A backup leaves nothing behind in the region, even if it fails.
//!
//! **Tests**  unit tests beside the pure parts; `chaos/live/python/backup_restore.py` and the scenarios beside it.

mod acls;
mod catalog;
mod compacted;
mod create;
mod cut;
mod groups;
mod index;
mod maintenance;
mod manifest;
mod meter;
mod missing;
mod names;
mod offloaded;
mod options;
mod progress;
mod raw_settings;
mod reader;
mod region;
mod registries;
mod restore;
#[cfg(test)]
mod samples;
mod segment;
mod settings;
mod snapshot;
mod store;
mod system_topics;
mod time;
mod transactions;
mod users;

pub use create::create;
pub use maintenance::{BackupList, BackupState, PruneReport, list, prune, verify};
pub use manifest::{Size, Summary};
pub use meter::OnProgress;
pub use names::{BackupId, Selector};
pub use offloaded::{OffloadRestoreReport, RestoredTopic, restore_offloaded};
pub use options::{
    CreateOptions, Existing, OffloadRestoreOptions, PruneOptions, RegionOptions, Repository, RestoreOptions, S3Options,
};
pub use restore::{RestoreOutcome, RestoreReport, restore};
pub use time::{format_ms, parse_time};

/// The parts of the Pulsar client that `migrate` uses too.
pub mod shared {
    pub use crate::compacted::live_part;
    pub use crate::groups::bounds_path;
    pub use crate::reader::join;
    pub use crate::region::{classify_error, path_of, schemas_of};
}

use client::notice::Notice;

fn note(text: &str) {
    Notice::Note(text).emit();
}

/// The first lines of a list, and a count of the rest.
pub fn first_lines(lines: &[String]) -> String {
    const SHOWN_MAX: usize = 20;
    let shown: String = lines.iter().take(SHOWN_MAX).map(|line| format!("  {line:.1000}\n")).collect();
    match lines.len().saturating_sub(SHOWN_MAX) {
        0 => shown,
        more => format!("{shown}  and {more} more\n"),
    }
}
