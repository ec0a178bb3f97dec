//! `meridian backup` and `meridian restore`: a region or a tenant, to and from a directory or an S3 bucket.
//!
//! A *backup* is a `manifest` and the `segment`s that it lists, in a `store`; the `catalog` lists a store's backups. `create`
//! makes one: `region` and `reader` act as ordinary clients, and `cut` decides what is copied. `maintenance` lists, verifies and
//! prunes; `progress` lets a backup resume an interrupted one. `restore` restores one.
//!
//! A manifest is written after all of its segments and deleted before any of them. Keys consist of ids and numbers, never of
//! user-chosen names. A backup leaves nothing behind in the region, even if it fails.
//!
//! **Tests**  unit tests beside the pure parts; `chaos/live/python/backup_restore.py` and the scenarios beside it.

mod args;
mod catalog;
mod create;
mod cut;
mod maintenance;
mod manifest;
mod names;
mod progress;
mod reader;
mod region;
mod restore;
#[cfg(test)]
mod samples;
mod segment;
mod settings;
mod store;
mod time;

pub(crate) use args::{BackupArgs, RestoreArgs};

use crate::admin::escape_controls;
use crate::exit::Failure;
use crate::runtime::block_on;
use crate::term;
use args::BackupCommand;

/// Runs `meridian backup`.
pub(crate) fn run(args: &BackupArgs) -> Result<(), Failure> {
    let done = match &args.command {
        None => block_on(Box::pin(create::run(&args.create))),
        Some(BackupCommand::List(args)) => block_on(maintenance::list(args)),
        Some(BackupCommand::Verify(args)) => block_on(maintenance::verify(args)),
        Some(BackupCommand::Prune(args)) => block_on(maintenance::prune(args)),
    };
    done.map_err(|failure| failure.map_reason(escape_controls))
}

/// Runs `meridian restore`.
pub(crate) fn restore(args: &RestoreArgs) -> Result<(), Failure> {
    block_on(Box::pin(restore::run(args))).map_err(|failure| failure.map_reason(escape_controls))
}

/// Prints a note to standard error.
fn note(text: &str) {
    term::error_line(&escape_controls(&format!("meridian: note: {text}")));
}

/// The first lines of a list, and a count of the rest.
fn first_lines(lines: &[String]) -> String {
    const SHOWN_MAX: usize = 20;
    let shown: String = lines.iter().take(SHOWN_MAX).map(|line| format!("  {line:.1000}\n")).collect();
    match lines.len().saturating_sub(SHOWN_MAX) {
        0 => shown,
        more => format!("{shown}  and {more} more\n"),
    }
}
