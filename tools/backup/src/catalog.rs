//! Backup repository layout: `backups/ID` is a manifest, `pieces/ID/N` a segment, `running/ID` the heartbeat of a running backup,
//! `progress/ID` the checkpoint of an unfinished one, `pieces/ID/N.index` a segment's index. Other files are ignored.

use super::index::{self, Row};
use super::manifest::{Contents, Manifest, Segment};
use super::names::BackupId;
use super::progress::Progress;
use super::store::{Listing, ObjectStore, Unreadable};
use super::{first_lines, note, segment};
use base::{Position, TopicName};
use bytes::Bytes;
use client::clock;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use object::Tier;

/// Maximum concurrent small requests to the store.
const REQUESTS_MAX: usize = 16;

#[derive(Debug)]
pub(super) struct Catalog {
    pub(super) store: ObjectStore,
}

/// The outer error is a failure of the store; the inner one describes a missing or invalid file.
pub(super) type Checked<T> = Result<Result<T, String>, Failure>;

impl Catalog {
    /// The finished backups, the oldest first.
    pub(super) async fn ids(&self) -> Result<Vec<BackupId>, Failure> {
        self.ids_in("backups").await
    }

    /// Like `ids`, but fails if there is no backup.
    pub(super) async fn nonempty_ids(&self) -> Result<Vec<BackupId>, Failure> {
        let ids = self.ids().await?;
        if ids.is_empty() {
            let is_empty = self.ids_in("running").await?.is_empty() && self.checkpoints().await?.is_empty();
            let half = if is_empty { "" } else { ", only one that has not finished" };
            let place = &self.store;
            return Err(Failure::refused(format!(
                "there is no backup in {place}{half}: `meridian backup --to` makes one"
            )));
        }
        Ok(ids)
    }

    async fn ids_in(&self, prefix: &str) -> Result<Vec<BackupId>, Failure> {
        let listing = self.store.list(prefix).await?;
        Ok(listing.keys().filter_map(|key| BackupId::parse(key.split_once('/')?.1).ok()).collect())
    }

    pub(super) async fn manifest(&self, id: &BackupId) -> Checked<Manifest> {
        let read = match self.store.get(&format!("backups/{id}")).await? {
            Ok(file) => Manifest::decode(&file),
            Err(Unreadable::Missing) => Err("is not there: the backup was pruned, or has never finished".to_owned()),
            Err(archived) => Err(archived.to_string()),
        };
        let read =
            read.and_then(|read| if read.id == *id { Ok(read) } else { Err(format!("belongs to backup {}", read.id)) });
        Ok(read.map_err(|problem| format!("the manifest {}/backups/{id} {problem}", self.store)))
    }

    /// Commits a backup by writing its manifest.
    pub(super) async fn publish(&self, manifest: &Manifest) -> Result<(), Failure> {
        self.store.put(&format!("backups/{}", manifest.id), manifest.encode().into()).await
    }

    pub(super) async fn entries(&self, topic: &TopicName, segment: &Segment) -> Checked<Vec<(Position, Bytes)>> {
        let file = self.store.get(&segment.key()).await?.map_err(|unreadable| unreadable.to_string());
        Ok(file
            .and_then(|file| segment::entries(segment, file))
            .map_err(|problem| self.describe_problem(topic, segment, &problem)))
    }

    /// No rows if the segment has no index.
    pub(super) async fn index(&self, topic: &TopicName, segment: &Segment) -> Checked<Vec<Row>> {
        let Some(info) = &segment.index else { return Ok(Ok(Vec::new())) };
        let file = self.store.get(&segment.index_key()).await?.map_err(|unreadable| unreadable.to_string());
        let rows = file
            .and_then(|file| index::rows(info, &file).ok_or_else(|| "is damaged: its checksum is wrong".to_owned()));
        Ok(rows.map_err(|problem| format!("the index of {}", self.describe_problem(topic, segment, &problem))))
    }

    /// Like `entries`, and checks the index too.
    pub(super) async fn check(&self, topic: &TopicName, segment: &Segment) -> Checked<Vec<(Position, Bytes)>> {
        let index = self.index(topic, segment).await?.map(drop);
        Ok(self.entries(topic, segment).await?.and_then(|entries| index.map(|()| entries)))
    }

    /// Checks names and sizes, and reads one byte of each segment in a tier that `probes` selects. Returns the listing.
    ///
    /// # Errors
    /// Lists the segments that are missing, truncated or archived.
    pub(super) async fn check_presence(
        &self,
        contents: &Contents,
        probes: fn(Tier) -> bool,
    ) -> Result<Listing, Failure> {
        let listing = self.store.list("pieces").await?;
        let missing = contents.pieces().filter(|(_, segment)| !is_present(segment, &listing));
        let problems: Vec<String> =
            missing.map(|(topic, segment)| self.describe_problem(topic, segment, "is missing or truncated")).collect();
        if !problems.is_empty() {
            return Err(Failure::refused(format!("segments are missing:\n{}", first_lines(&problems).trim_end())));
        }
        let to_probe = contents.pieces().filter(|(_, segment)| probes(tier(segment, &listing)));
        let probed = stream::iter(to_probe).map(async |(topic, segment)| {
            let is_archived = self.store.is_archived(&segment.key()).await?;
            Ok::<_, Failure>(
                is_archived.then(|| self.describe_problem(topic, segment, &Unreadable::Archived.to_string())),
            )
        });
        let probed: Vec<Option<String>> = probed.buffered(REQUESTS_MAX).try_collect().await?;
        let problems: Vec<String> = probed.into_iter().flatten().collect();
        if problems.is_empty() {
            Ok(listing)
        } else {
            Err(Failure::refused(format!("segments are archived:\n{}", first_lines(&problems).trim_end())))
        }
    }

    pub(super) fn describe_problem(&self, topic: &TopicName, segment: &Segment, problem: &str) -> String {
        format!(
            "{}/{} with {} of {topic} {problem}",
            self.store,
            segment.key(),
            parity::pluralize(segment.messages, "message")
        )
    }

    /// Records that a backup is still running.
    pub(super) async fn heartbeat(&self, id: &BackupId) -> Result<(), Failure> {
        self.store.put(&format!("running/{id}"), clock::wall_ms().to_string().into()).await
    }

    pub(super) async fn delete_heartbeat(&self, id: &BackupId) -> Result<(), Failure> {
        self.store.delete(&format!("running/{id}")).await
    }

    /// The unfinished backups, each with the time of its last heartbeat.
    pub(super) async fn unfinished(&self) -> Result<Vec<(BackupId, u64)>, Failure> {
        let mut found = Vec::new();
        for id in self.ids_in("running").await? {
            if let Ok(file) = self.store.get(&format!("running/{id}")).await? {
                found.push((id, String::from_utf8_lossy(&file).parse().unwrap_or(0)));
            }
        }
        Ok(found)
    }

    /// The backups that have a checkpoint, the oldest first.
    pub(super) async fn checkpoints(&self) -> Result<Vec<BackupId>, Failure> {
        self.ids_in("progress").await
    }

    /// `None` if the checkpoint is missing or unusable, which only costs copying its segments again.
    pub(super) async fn progress(&self, id: &BackupId) -> Result<Option<Progress>, Failure> {
        let Ok(file) = self.store.get(&format!("progress/{id}")).await? else { return Ok(None) };
        let ignore =
            |problem: &String| note(&format!("the checkpoint {}/progress/{id} is ignored: it {problem}", self.store));
        Ok(Progress::decode(&file).inspect_err(ignore).ok())
    }

    pub(super) async fn save_progress(&self, id: &BackupId, file: Vec<u8>) -> Result<(), Failure> {
        self.store.put(&format!("progress/{id}"), file.into()).await
    }

    /// Deletes the checkpoints of these backups. The listing waits for a write that was abandoned.
    pub(super) async fn delete_progress(&self, ids: &[BackupId]) -> Result<(), Failure> {
        let listing = self.store.list("progress").await?;
        self.delete_all(listing.keys().filter(|key| writer_of(key).is_some_and(|id| ids.contains(&id)))).await
    }

    /// All backups that are running, interrupted or finished. They are listed in the order in which a backup passes through
    /// these states, so that none is missed.
    pub(super) async fn all_ids(&self) -> Result<Vec<BackupId>, Failure> {
        Ok([self.ids_in("running").await?, self.checkpoints().await?, self.ids().await?].concat())
    }

    pub(super) async fn delete_all(&self, keys: impl Iterator<Item = &String>) -> Result<(), Failure> {
        stream::iter(keys).map(Ok).try_for_each_concurrent(REQUESTS_MAX, |key| self.store.delete(key)).await
    }
}

pub(super) fn is_present(segment: &Segment, listing: &Listing) -> bool {
    listing.get(&segment.key()).is_some_and(|stored| stored.bytes == u64::from(segment.bytes))
}

pub(super) fn tier(segment: &Segment, listing: &Listing) -> Tier {
    listing.get(&segment.key()).map(|stored| stored.tier).unwrap_or_default()
}

/// The ETags of a segment's files; `None` if one is missing or archived, or the store has none.
pub(super) fn etag(segment: &Segment, listing: &Listing) -> Option<String> {
    segment.keys().map(|key| listing.get(&key).filter(|stored| stored.tier != Tier::Archive)?.etag.as_deref()).collect()
}

/// The backup that wrote, or started to write, a file.
pub(super) fn writer_of(key: &str) -> Option<BackupId> {
    match key.strip_suffix(".part").unwrap_or(key).split('/').collect::<Vec<_>>()[..] {
        ["backups" | "running" | "progress", id] => BackupId::parse(id).ok(),
        ["pieces", id, number] if number.trim_end_matches(index::SUFFIX).parse::<u64>().is_ok() => {
            BackupId::parse(id).ok()
        }
        _ => None,
    }
}
