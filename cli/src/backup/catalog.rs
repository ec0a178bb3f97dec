//! The backups of a place: `backups/ID` is a manifest, `pieces/ID/N` a piece, `running/ID` the sign of life of one under way.
//! Files of other names are somebody else's.

use super::manifest::{Contents, Manifest, Piece};
use super::names::BackupId;
use super::place::{Listing, Place};
use super::{piece, some_of};
use crate::clock;
use crate::exit::Failure;
use base::TopicName;
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};

/// Requests to the place that are under way at once, where each is small.
const REQUESTS_MAX: usize = 16;

#[derive(Debug)]
pub(super) struct Catalog {
    pub(super) place: Place,
}

/// What is read, or what is wrong with it. A place that fails says nothing about that.
pub(super) type Checked<T> = Result<Result<T, String>, Failure>;

impl Catalog {
    /// The finished backups, the oldest first.
    pub(super) async fn ids(&self) -> Result<Vec<BackupId>, Failure> {
        self.ids_in("backups").await
    }

    /// The same where there has to be one.
    pub(super) async fn some_ids(&self) -> Result<Vec<BackupId>, Failure> {
        let ids = self.ids().await?;
        if ids.is_empty() {
            let half = if self.ids_in("running").await?.is_empty() { "" } else { ", only one that has not finished" };
            let place = &self.place;
            return Err(Failure::refused(format!(
                "there is no backup in {place}{half}: `meridian backup --to` makes one"
            )));
        }
        Ok(ids)
    }

    async fn ids_in(&self, folder: &str) -> Result<Vec<BackupId>, Failure> {
        let listing = self.place.list(folder).await?;
        Ok(listing.keys().filter_map(|key| BackupId::parse(key.split_once('/')?.1).ok()).collect())
    }

    pub(super) async fn manifest(&self, id: &BackupId) -> Checked<Manifest> {
        let read = match self.place.get(&format!("backups/{id}")).await? {
            Some(file) => Manifest::decode(&file),
            None => Err("is not there: the backup was pruned, or has never finished".to_owned()),
        };
        let read = read.and_then(|read| if read.id == *id { Ok(read) } else { Err(format!("is that of {}", read.id)) });
        Ok(read.map_err(|fault| format!("the manifest {}/backups/{id} {fault}", self.place)))
    }

    /// Makes a backup exist.
    pub(super) async fn publish(&self, manifest: &Manifest) -> Result<(), Failure> {
        self.place.put(&format!("backups/{}", manifest.id), manifest.encode().into()).await
    }

    pub(super) async fn entries(&self, topic: &TopicName, piece: &Piece) -> Checked<Vec<Bytes>> {
        let file = self.place.get(&piece.key()).await?.ok_or_else(|| "is missing".to_owned());
        Ok(file.and_then(|file| piece::entries(piece, file)).map_err(|fault| self.fault(topic, piece, &fault)))
    }

    /// Looks at names and sizes only.
    ///
    /// # Errors
    /// The pieces that are missing or cut.
    pub(super) async fn check_presence(&self, contents: &Contents) -> Result<(), Failure> {
        let listing = self.place.list("pieces").await?;
        let lacking = contents.pieces().filter(|(_, piece)| !is_there(piece, &listing));
        let faults: Vec<String> = lacking.map(|(topic, piece)| self.fault(topic, piece, "is missing or cut")).collect();
        if faults.is_empty() {
            Ok(())
        } else {
            Err(Failure::refused(format!("pieces are lacking:\n{}", some_of(&faults).trim_end())))
        }
    }

    pub(super) fn fault(&self, topic: &TopicName, piece: &Piece, fault: &str) -> String {
        format!("{}/{} with {} messages of {topic} {fault}", self.place, piece.key(), piece.messages)
    }

    /// Says that a backup is under way.
    pub(super) async fn show_life(&self, id: &BackupId) -> Result<(), Failure> {
        self.place.put(&format!("running/{id}"), clock::wall_ms().to_string().into()).await
    }

    pub(super) async fn end_life(&self, id: &BackupId) -> Result<(), Failure> {
        self.place.delete(&format!("running/{id}")).await
    }

    /// The backups that have begun and not ended, each with its last sign of life.
    pub(super) async fn unfinished(&self) -> Result<Vec<(BackupId, u64)>, Failure> {
        let mut found = Vec::new();
        for id in self.ids_in("running").await? {
            if let Some(file) = self.place.get(&format!("running/{id}")).await? {
                found.push((id, String::from_utf8_lossy(&file).parse().unwrap_or(0)));
            }
        }
        Ok(found)
    }

    pub(super) async fn delete_all(&self, keys: impl Iterator<Item = &String>) -> Result<(), Failure> {
        stream::iter(keys).map(Ok).try_for_each_concurrent(REQUESTS_MAX, |key| self.place.delete(key)).await
    }
}

pub(super) fn is_there(piece: &Piece, listing: &Listing) -> bool {
    listing.get(&piece.key()) == Some(&u64::from(piece.bytes))
}

/// The backup that has written a file, or has begun to.
pub(super) fn writer_of(key: &str) -> Option<BackupId> {
    match key.strip_suffix(".part").unwrap_or(key).split('/').collect::<Vec<_>>()[..] {
        ["backups" | "running", id] => BackupId::parse(id).ok(),
        ["pieces", id, number] if number.parse::<u64>().is_ok() => BackupId::parse(id).ok(),
        _ => None,
    }
}
