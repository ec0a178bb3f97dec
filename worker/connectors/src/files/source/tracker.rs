//! Matches the files of the directory with positions, through renames, copies and truncations.

use super::csv::Assumptions;
use super::position::{Position, is_prefix};
use crate::files::directory::{Directory, Entry};
use crate::framework::{Error, Positions};
use regex::Regex;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use tokio::time::Instant;

const FILES_MAX: usize = 10_000;
/// A scan can miss a file that is being renamed.
const MISSES_MAX: u32 = 3;
/// The positions of other names that a new file is compared with.
const CANDIDATES_MAX: usize = 16;

pub(super) struct Tracked {
    number: u64,
    pub(super) position: Position,
    /// `None` if no file is known to have the position.
    pub(super) entry: Option<Entry>,
    pub(super) changed_at: Instant,
    /// Set after a read without progress, to whether the time-out of the last line had passed.
    pub(super) stalled: Option<bool>,
    pub(super) has_failed: bool,
    /// Those that have been reported.
    pub(super) assumptions: Assumptions,
    misses: u32,
}

impl Tracked {
    fn new(number: u64, position: Position) -> Self {
        Self {
            number,
            position,
            entry: None,
            changed_at: Instant::now(),
            stalled: None,
            has_failed: false,
            assumptions: Assumptions::new(),
            misses: 0,
        }
    }

    pub(super) fn unread(&self) -> u64 {
        self.entry.as_ref().map_or(0, |entry| entry.size.saturating_sub(self.position.offset))
    }

    /// Whether the name is that of a transfer, which can pause anywhere and renames the file at its end.
    pub(super) fn is_downloading(&self) -> bool {
        [".crdownload", ".filepart", ".part", ".tmp"].iter().any(|suffix| self.position.name.ends_with(suffix))
    }

    pub(super) fn saved(&self) -> (String, Option<String>) {
        (self.number.to_string(), Some(serde_json::json!(self.position).to_string()))
    }
}

pub(super) struct Tracker {
    pub(super) directory: Arc<Directory>,
    filter: Regex,
    /// In the order of their numbers.
    files: Vec<Tracked>,
    /// Positions to commit.
    pub(super) changes: Vec<(String, Option<String>)>,
    pub(super) warnings: Vec<String>,
    /// The inodes that the last scan could not read.
    unreadable: BTreeSet<u64>,
    /// Until then no position is removed, because the volume may not be mounted yet.
    has_seen_files: bool,
}

/// `app.log` for `app.log.1` and `app.log-2025-01-31`.
fn rotated_from(name: &str) -> Option<&str> {
    let stem = name.trim_end_matches(|last: char| last.is_ascii_digit() || ".-_".contains(last)).len();
    name[stem..].find(['.', '-', '_']).map(|separator| &name[..stem + separator])
}

impl Tracker {
    pub(super) fn new(directory: Arc<Directory>, filter: Regex, positions: &Positions) -> Result<Self, Error> {
        let files = positions.iter().map(|(key, json)| {
            let parsed = key.parse().ok().filter(|number: &u64| *number < 1 << 62).zip(serde_json::from_str(json).ok());
            let (number, position) =
                parsed.ok_or_else(|| Error::new(format!("position {key} is not that of a file; remove it")))?;
            Ok(Tracked::new(number, position))
        });
        let mut files = files.collect::<Result<Vec<_>, Error>>()?;
        files.sort_by_key(|file| file.number);
        Ok(Self {
            directory,
            filter,
            files,
            changes: Vec::new(),
            warnings: Vec::new(),
            unreadable: BTreeSet::new(),
            has_seen_files: false,
        })
    }

    /// Those that exist, in the order in which they appeared.
    pub(super) fn files(&mut self) -> Vec<&mut Tracked> {
        self.files.iter_mut().filter(|file| file.misses == 0).collect()
    }

    pub(super) fn scan(&mut self) -> io::Result<()> {
        let by_inode: BTreeMap<_, _> = self.files.iter().map(|file| file.position.inode).zip(0..).collect();
        // The oldest wins: after a truncation, it is the one that a copy continues.
        let by_name: BTreeMap<_, _> =
            self.files.iter().enumerate().rev().map(|(index, file)| (file.position.name.clone(), index)).collect();
        self.files.iter_mut().for_each(|file| file.misses = if self.has_seen_files { file.misses + 1 } else { 1 });
        let reported = std::mem::take(&mut self.unreadable);
        let mut unknown = Vec::new();
        let mut inodes = BTreeSet::new();
        for entry in self.directory.list()? {
            self.has_seen_files = true;
            if self.is_continued_backup(&entry) {
                continue;
            }
            match by_inode.get(&entry.inode).filter(|index| self.is_same(**index, &entry)) {
                Some(index) => self.assign(*index, entry),
                None if entry.size > 0 && self.is_selected(&entry) && inodes.insert(entry.inode) => unknown.push(entry),
                None => {}
            }
        }
        let missing: Vec<_> =
            (0..self.files.len()).rev().filter(|at| self.files[*at].misses > 0).take(CANDIDATES_MAX).collect();
        for entry in unknown {
            let name = entry.name.to_string_lossy();
            let original = rotated_from(&name).and_then(|name| by_name.get(name)).copied();
            let candidates = by_name.get(&*name).into_iter().chain(&original).chain(&missing).copied();
            match self.recognize(&entry, original, candidates) {
                Ok(Some(index)) => self.assign(index, entry),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => {
                    // It may be a copy whose owner is not set yet, so its position must stay.
                    for index in by_name.get(&*name).into_iter().chain(&original) {
                        self.files[*index].misses = self.files[*index].misses.min(1);
                    }
                    self.unreadable.insert(entry.inode);
                    self.warnings
                        .extend((!reported.contains(&entry.inode)).then(|| format!("cannot read {name}: {error}")));
                }
                _ if original.is_some_and(|index| self.is_being_rotated(index, &entry)) => {}
                _ => {
                    self.files
                        .push(Tracked::new(self.files.last().map_or(1, |last| last.number + 1), Position::default()));
                    self.assign(self.files.len() - 1, entry);
                }
            }
        }
        let forgotten = self.files.extract_if(.., |file| file.misses >= MISSES_MAX);
        self.changes.extend(forgotten.map(|file| (file.number.to_string(), None)));
        if self.files().len() > FILES_MAX {
            return Err(io::Error::other(format!("more than {FILES_MAX} files match fileFilter; remove old ones")));
        }
        Ok(())
    }

    fn is_selected(&self, entry: &Entry) -> bool {
        let name = entry.name.to_string_lossy();
        self.filter.is_match(&name) || rotated_from(&name).is_some_and(|name| self.filter.is_match(name))
    }

    /// Whether an editor has renamed a file to `NAME~` and saved a longer version, which then takes its position.
    fn is_continued_backup(&self, entry: &Entry) -> bool {
        let Some(name) = entry.name.to_str().and_then(|name| name.strip_suffix('~')) else { return false };
        let compare = |saved| is_prefix(&self.directory.open(&entry.name)?, &saved);
        self.filter.is_match(name) && self.directory.open(name).and_then(compare).unwrap_or(false)
    }

    /// Inodes are reused, and files are truncated. An unreadable file keeps its position.
    fn is_same(&self, index: usize, entry: &Entry) -> bool {
        let Tracked { entry: known, position, .. } = &self.files[index];
        if position.offset == 0 {
            return self.is_selected(entry);
        }
        known.as_ref() == Some(entry)
            || self.directory.open(&entry.name).and_then(|file| position.is_in(&file)).unwrap_or(true)
    }

    /// Finds the position of a missing file whose content a new one has.
    fn recognize(
        &mut self,
        entry: &Entry,
        original: Option<usize>,
        candidates: impl Iterator<Item = usize>,
    ) -> io::Result<Option<usize>> {
        let file = self.directory.open(&entry.name)?;
        for index in candidates {
            let Tracked { misses: 1.., position: position @ Position { offset: 1.., .. }, .. } = &mut self.files[index]
            else {
                continue;
            };
            if position.is_in(&file)? || (Some(index) == original && position.move_to_end_of(&file)?) {
                return Ok(Some(index));
            }
        }
        Ok(None)
    }

    /// Whether `copy` is a copy of a file that is not truncated yet, or was truncated during this scan.
    fn is_being_rotated(&self, index: usize, copy: &Entry) -> bool {
        let Tracked { misses: 0, entry: Some(entry), position, .. } = &self.files[index] else { return false };
        let compare =
            |original| Ok(is_prefix(&self.directory.open(&copy.name)?, &original)? || !position.is_in(&original)?);
        self.directory.open(&entry.name).and_then(compare).unwrap_or(false)
    }

    fn assign(&mut self, index: usize, entry: Entry) {
        let file = &mut self.files[index];
        // A second hard link changes nothing.
        if (std::mem::take(&mut file.misses) == 0 && file.entry.is_some()) || file.entry.as_ref() == Some(&entry) {
            return;
        }
        let name = entry.name.to_string_lossy();
        if file.position.inode != entry.inode || file.position.name != name {
            file.position.inode = entry.inode;
            file.position.name = name.into_owned();
            self.changes.push(file.saved());
        }
        file.entry = Some(entry);
        file.changed_at = Instant::now();
        file.stalled = None;
    }
}
