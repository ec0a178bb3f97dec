//! Listing, verifying and pruning backups: operations that need no region.

use super::catalog::{Catalog, writer_of};
use super::manifest::{Manifest, Segment, Size};
use super::names::BackupId;
use super::store::ObjectStore;
use super::{note, time};
use crate::manifest::Summary;
use crate::options::{PruneOptions, Repository};
use base::{TenantName, TopicName};
use client::clock;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum concurrent segment reads.
const READS_MAX: usize = 8;

/// The inputs of the pruning decision.
#[derive(Debug)]
struct BackupAge {
    id: BackupId,
    tenant: Option<TenantName>,
    begun_ms: u64,
}

/// The backups of a repository.
#[derive(Clone, Debug)]
pub struct BackupList {
    /// The repository's name.
    pub location: String,
    /// Finished backups first, oldest first.
    pub backups: Vec<(BackupId, BackupState)>,
}

#[derive(Clone, Debug)]
pub enum BackupState {
    Finished(Box<Summary>),
    /// Its manifest cannot be read, for this reason.
    Damaged(String),
    /// It failed, and left a checkpoint from which the next backup resumes.
    Interrupted,
    /// Running or killed.
    Unfinished {
        heartbeat_ms: u64,
    },
}

/// What a prune deleted, or would delete.
#[derive(Clone, Debug)]
pub struct PruneReport {
    pub backups: Vec<BackupId>,
    pub files: usize,
    pub bytes: u64,
    /// Number of remaining backups.
    pub kept: usize,
}

pub(super) fn catalog(repository: &Repository) -> Result<Catalog, Failure> {
    Ok(Catalog { store: ObjectStore::of(repository)? })
}

/// Lists all backups, including damaged and unfinished ones.
///
/// # Errors
/// If the repository cannot be read.
pub async fn list(repository: &Repository) -> Result<BackupList, Failure> {
    let catalog = catalog(repository)?;
    let ids = catalog.ids().await?;
    let mut backups = Vec::new();
    for id in &ids {
        let state = match catalog.manifest(id).await? {
            Ok(manifest) => BackupState::Finished(Box::new(manifest.into_summary())),
            Err(problem) => BackupState::Damaged(problem),
        };
        backups.push((id.clone(), state));
    }
    let unfinished = catalog.unfinished().await?;
    let has_stopped = |id: &BackupId| !ids.contains(id) && unfinished.iter().all(|(other, _)| other != id);
    let interrupted = catalog.checkpoints().await?.into_iter().filter(has_stopped);
    backups.extend(interrupted.map(|id| (id, BackupState::Interrupted)));
    let running = unfinished.into_iter().filter(|(id, _)| !ids.contains(id));
    backups.extend(running.map(|(id, heartbeat_ms)| (id, BackupState::Unfinished { heartbeat_ms })));
    Ok(BackupList { location: catalog.store.to_string(), backups })
}

/// Reads one backup or all, and checks every checksum. `on_result` receives each backup's size and problems.
///
/// # Errors
/// If a backup is damaged, after all have been checked; if the repository cannot be read, or `on_result` fails.
pub async fn verify(
    repository: &Repository,
    backup: Option<&BackupId>,
    mut on_result: impl FnMut(&BackupId, Size, &[String]) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let catalog = catalog(repository)?;
    let ids = match backup {
        Some(id) => vec![id.clone()],
        None => catalog.nonempty_ids().await?,
    };
    // A segment shared by several backups is read once.
    let mut results = BTreeMap::<(String, u32), Option<String>>::new();
    let mut broken = 0;
    let mark = |segment: &Segment| (segment.key(), segment.crc32c);
    for id in &ids {
        let (problems, size): (Vec<String>, _) = match catalog.manifest(id).await? {
            Ok(manifest) => {
                let new = manifest.contents.pieces().filter(|(_, segment)| !results.contains_key(&mark(segment)));
                let read = stream::iter(new).map(async |(topic, segment)| {
                    Ok::<_, Failure>((mark(segment), verify_segment(&catalog, topic, segment).await?))
                });
                let read: Vec<_> = read.buffer_unordered(READS_MAX).try_collect().await?;
                results.extend(read);
                let problems =
                    manifest.contents.pieces().filter_map(|(_, segment)| results.get(&mark(segment))?.clone());
                (problems.collect(), manifest.contents.size())
            }
            Err(problem) => (vec![problem], Size::default()),
        };
        broken += usize::from(!problems.is_empty());
        on_result(id, size, &problems)?;
    }
    if broken == 0 {
        return Ok(());
    }
    let remedy = "make a new one with `meridian backup --full`; their intact parts can be restored with --only";
    Err(Failure::refused(format!("damage found in {broken} of {}: {remedy}", parity::pluralize(ids.len(), "backup"))))
}

/// Also checks the producers' message checksums, which cover the whole path from producer to segment.
async fn verify_segment(catalog: &Catalog, topic: &TopicName, segment: &Segment) -> Result<Option<String>, Failure> {
    Ok(match catalog.check(topic, segment).await? {
        Ok(bodies) => {
            let error = bodies.iter().find_map(|(_, body)| wire::payload::verify_checksum(body).err());
            error.map(|error| catalog.describe_problem(topic, segment, &format!("holds a damaged message: {error}")))
        }
        Err(problem) => Some(problem),
    })
}

/// Deletes old backups, and the segments that no other backup needs.
///
/// Takes no lock. Only files listed before the check for running backups can be deleted, and a backup that starts after that
/// check builds on the newest backup, which is kept. It could also resume from a checkpoint, so checkpoints are deleted first and
/// the check is repeated.
///
/// # Errors
/// With exit code 75 while a backup runs; if a manifest is damaged, or the repository fails.
pub async fn prune(repository: &Repository, options: &PruneOptions) -> Result<PruneReport, Failure> {
    let catalog = catalog(repository)?;
    let now_ms = clock::wall_ms();
    let mut files = catalog.store.list("pieces").await?;
    files.extend(catalog.store.list("backups").await?);
    files.extend(catalog.store.list("running").await?);
    files.extend(catalog.store.list("progress").await?);
    refuse_while_running(&catalog, now_ms, options).await?;
    let read = async |id: &BackupId| {
        let remedy = "which segments it needs is not known: delete that file, or repair it. Nothing was deleted";
        catalog.manifest(id).await?.map_err(|problem| Failure::refused(problem).hint(remedy))
    };
    let mut ages = Vec::new();
    for id in catalog.ids().await?.iter().filter(|id| files.contains_key(&format!("backups/{id}"))) {
        let Manifest { id, tenant, begun_ms, .. } = read(id).await?;
        ages.push(BackupAge { id, tenant, begun_ms });
    }
    if !options.dry_run {
        delete_checkpoints(&catalog, now_ms, options).await?;
    }
    let ids = catalog.ids().await?;
    let since_ms = now_ms.saturating_sub(u64::try_from(options.keep_within.as_millis()).unwrap_or(u64::MAX));
    let old = outdated(&ages, options.keep, since_ms);
    for id in ids.iter().filter(|id| !old.contains(id)) {
        files.remove(&format!("backups/{id}"));
        for (_, segment) in read(id).await?.contents.pieces() {
            segment.keys().for_each(|key| drop(files.remove(&key)));
        }
    }
    files.retain(|key, _| writer_of(key).is_some());
    if !options.dry_run {
        catalog.delete_all(files.keys().filter(|key| key.starts_with("backups/"))).await?;
        catalog.delete_all(files.keys().filter(|key| !key.starts_with("backups/"))).await?;
    }
    if catalog.store.is_versioned() && !files.is_empty() {
        note(
            "the bucket is versioned: deleted files stay, and are billed, until a lifecycle rule expires noncurrent versions",
        );
    }
    Ok(PruneReport {
        files: files.len(),
        bytes: files.values().map(|stored| stored.bytes).sum(),
        kept: ids.iter().filter(|id| !old.contains(id)).count(),
        backups: old.into_iter().cloned().collect(),
    })
}

async fn refuse_while_running(catalog: &Catalog, now_ms: u64, options: &PruneOptions) -> Result<(), Failure> {
    let is_alive =
        |(_, alive_ms): &(BackupId, u64)| u128::from(now_ms.saturating_sub(*alive_ms)) < options.dead_after.as_millis();
    let Some((id, alive_ms)) = catalog.unfinished().await?.into_iter().find(is_alive) else { return Ok(()) };
    let message = format!(
        "backup {id} was running at {}: prune when it has ended. If it was killed, wait, or pass --dead-after 0s",
        time::format_ms(alive_ms)
    );
    Err(Failure::with_code(75, message))
}

/// A backup that read a checkpoint before its deletion is still running, has left a checkpoint of its own, or has a manifest.
async fn delete_checkpoints(catalog: &Catalog, now_ms: u64, options: &PruneOptions) -> Result<(), Failure> {
    catalog.delete_progress(&catalog.checkpoints().await?).await?;
    refuse_while_running(catalog, now_ms, options).await?;
    match catalog.checkpoints().await?.first() {
        Some(id) => Err(Failure::with_code(75, format!("backup {id} ran during the prune: prune again"))),
        None => Ok(()),
    }
}

/// The backups that are neither among the `keep` newest of their scope nor newer than `since_ms`. `ages` is oldest first.
fn outdated(ages: &[BackupAge], keep: u32, since_ms: u64) -> BTreeSet<&BackupId> {
    let mut newer = BTreeMap::<_, u32>::new();
    let old = ages.iter().rev().filter(|age| {
        let count = newer.entry(&age.tenant).or_default();
        *count += 1;
        *count > keep && age.begun_ms < since_ms
    });
    old.map(|age| &age.id).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prune_keeps_recent_backups_and_the_newest_of_each_scope() {
        let ages = [(1, "acme"), (2, ""), (3, ""), (4, ""), (5, "")].map(|(begun_ms, name)| BackupAge {
            id: BackupId::new(begun_ms, 0),
            tenant: TenantName::parse(name).ok(),
            begun_ms,
        });
        assert_eq!(outdated(&ages, 2, 9), [&ages[1].id, &ages[2].id].into());
        assert_eq!(outdated(&ages, 1, 3), [&ages[1].id].into());
    }

    #[test]
    fn files_of_others_have_no_writer() {
        let id = BackupId::new(0, 0);
        for key in [format!("pieces/{id}/7"), format!("pieces/{id}/7.part"), format!("backups/{id}.part")] {
            assert_eq!(writer_of(&key), Some(id.clone()), "{key}");
        }
        for key in ["backups/photos.tar", "pieces/mine/7", &format!("pieces/{id}/notes"), &format!("backups/{id}.copy")]
        {
            assert_eq!(writer_of(key), None, "{key}");
        }
    }
}
