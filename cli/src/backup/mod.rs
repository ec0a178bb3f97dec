//! `meridian backup` and `meridian restore`: a region or a tenant in a folder or a bucket, and back.
//!
//! **What**  A *backup* is a `manifest` and the `piece`s that it names, in a `place`; the `catalog` knows the backups of a place.
//! `take` makes one: `region` and `reader` ask the servers as any client does, `cut` decides what is copied. `upkeep` lists,
//! verifies and prunes; `progress` lets a backup resume an interrupted one. `restore` goes the other way.
//!
//! A manifest is written after all of its pieces, and deleted before any of them. No name of a user is part of a path: keys are
//! made of ids and numbers. A backup leaves nothing in the region, however it ends.
//!
//! **Tests**  beside the pure parts; `chaos/live/python/backup_restore.py` and the scenarios beside it.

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

/// Tells the user what a result does not show.
fn note(text: &str) {
    term::error_line(&escape_controls(&format!("meridian: note: {text}")));
}

/// The first lines of many.
fn first_lines(lines: &[String]) -> String {
    const SHOWN_MAX: usize = 20;
    let shown: String = lines.iter().take(SHOWN_MAX).map(|line| format!("  {line:.1000}\n")).collect();
    match lines.len().saturating_sub(SHOWN_MAX) {
        0 => shown,
        more => format!("{shown}  and {more} more\n"),
    }
}
