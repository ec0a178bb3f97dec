//! Backup creation.
//!
//! A round snapshots all logs twice (`cut`) and copies entries that no segment has yet. If the region trimmed entries that the
//! backup's subscriptions still needed, another round follows, with newer acknowledgements and less to copy. Stored segments are
//! recorded in a checkpoint (`progress`), from which the next backup resumes if this one fails.

mod left_out;
mod log;
mod reuse;

use super::catalog::{Catalog, etag, tier};
use super::cut::{Cut, LogSnapshot};
use super::manifest::{Contents, Log, Manifest, Schema};
use super::meter::{Meter, OnProgress};
use super::missing::{self, Omission};
use super::names::BackupId;
use super::note;
use super::progress::Progress;
use super::region::{REQUESTS_MAX, Region, in_topic};
use super::settings::topic_of;
use super::store::{Listing, ObjectStore};
use super::transactions::{self, Committed, Snapshots, WAIT, await_outcomes};
use super::{groups, system_topics};
use crate::manifest::Summary;
use crate::options::CreateOptions;
use crate::options::{RegionOptions, Repository};
use base::{NamespaceName, TopicName};
use client::admin::api::entries;
use client::clock;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use object::Tier;
use serde_json::Value;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const ROUNDS_MAX: u32 = 3;
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(30);
/// The checkpoint interval doubles from this up to [`HEARTBEAT_INTERVAL`].
const FIRST_CHECKPOINT: Duration = Duration::from_secs(1);
/// Timeout of each cleanup step after a failure, since the store itself may be down.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(15);

struct BackupJob<'a> {
    options: &'a CreateOptions,
    meter: Meter<'a>,
    region: Region,
    catalog: Catalog,
    id: BackupId,
    next_segment: Cell<u64>,
    progress: RefCell<Progress>,
    /// The checkpoints that this backup's manifest makes obsolete.
    superseded: RefCell<Vec<BackupId>>,
    /// The backups that had finished when this one began.
    finished_before: Vec<BackupId>,
}

/// Makes a backup, or resumes an interrupted one.
///
/// # Errors
/// If the region or the repository fails. Earlier backups stay intact.
pub async fn create(
    repository: &Repository,
    region: &RegionOptions,
    options: &CreateOptions,
    on_progress: OnProgress<'_>,
) -> Result<Summary, Failure> {
    let catalog = Catalog { store: ObjectStore::of(repository)? };
    let region = Region::discover(region, options.tenant.as_ref()).await?;
    let mut random = [0; 4];
    rustix::rand::getrandom(&mut random[..], rustix::rand::GetRandomFlags::empty())
        .map_err(|error| Failure::io("cannot generate an id", error))?;
    let id = BackupId::new(clock::wall_ms(), u32::from_le_bytes(random));
    let progress =
        Progress { region: region.name.clone(), tenant: options.tenant.clone(), ..Progress::default() }.into();
    let superseded = vec![id.clone()].into();
    let finished_before = catalog.ids().await?;
    let meter = Meter::new(on_progress);
    let next_segment = Cell::new(0);
    let job = BackupJob { options, meter, region, catalog, id, next_segment, progress, superseded, finished_before };
    // Before reading any manifest, so that a prune that starts later deletes nothing.
    job.catalog.heartbeat(&job.id).await?;
    let copied = tokio::select! {
        copied = Box::pin(job.copy()) => copied,
        failure = job.send_heartbeats() => Err(failure),
        failure = job.write_checkpoints() => Err(failure),
    };
    let manifest = match copied {
        Ok(manifest) => manifest,
        Err(failure) => return Err(job.abort(failure).await),
    };
    // A failed write may still have succeeded, so the segments are kept.
    let published = job.catalog.publish(&manifest).await;
    if published.is_ok()
        && let Err(failure) = job.catalog.delete_progress(&job.superseded.take()).await
    {
        note(failure.reason());
    }
    if let Err(failure) = job.catalog.delete_heartbeat(&job.id).await {
        note(failure.reason());
    }
    published.map_err(|failure| failure.hint("`meridian backup list` shows whether the backup was made"))?;
    manifest.notes.iter().for_each(|text| note(text));
    if !manifest.contents.encrypted.is_empty() {
        note("the backup contains unencrypted messages that the region encrypts at rest");
    }
    Ok(manifest.into_summary())
}

impl BackupJob<'_> {
    async fn send_heartbeats(&self) -> Failure {
        loop {
            tokio::time::sleep(HEARTBEAT_INTERVAL).await;
            if let Err(failure) = self.catalog.heartbeat(&self.id).await {
                return failure;
            }
        }
    }

    /// Returns only when a checkpoint cannot be written.
    async fn write_checkpoints(&self) -> Failure {
        let mut pause = FIRST_CHECKPOINT;
        let mut saved = 0;
        loop {
            tokio::time::sleep(pause).await;
            let revision = self.progress.borrow().revision;
            if revision != saved {
                if let Err(failure) = self.save_progress().await {
                    return failure;
                }
                pause = HEARTBEAT_INTERVAL.min(pause * 2);
                saved = revision;
            }
        }
    }

    async fn save_progress(&self) -> Result<(), Failure> {
        let file = self.progress.borrow().encode();
        self.catalog.save_progress(&self.id, file).await
    }

    /// Keeps the segments for the next backup, unless the disk is full.
    async fn abort(&self, failure: Failure) -> Failure {
        let mut failure = failure.hint("No backup was made; the earlier ones are as they were");
        if self.catalog.store.is_full() {
            drop(self.delete_segments().await);
        } else if self.progress.borrow().revision > 0 {
            drop(tokio::time::timeout(CLEANUP_TIMEOUT, self.save_progress()).await);
            failure = failure.hint("What was copied is kept: run the backup again, without --full, to resume it");
        }
        drop(tokio::time::timeout(CLEANUP_TIMEOUT, self.catalog.delete_heartbeat(&self.id)).await);
        failure
    }

    /// An overlapping backup may have resumed from this one's checkpoint; then the segments are left for a prune.
    async fn delete_segments(&self) -> Result<(), Failure> {
        let had_checkpoint = self.progress.borrow().revision > 0;
        self.catalog.delete_progress(std::slice::from_ref(&self.id)).await?;
        let others = self.catalog.all_ids().await?;
        if had_checkpoint && others.iter().any(|id| *id != self.id && !self.finished_before.contains(id)) {
            return Ok(());
        }
        self.catalog.delete_all(self.catalog.store.list(&format!("pieces/{}", self.id)).await?.keys()).await
    }

    /// All steps except writing the manifest.
    async fn copy(&self) -> Result<Manifest, Failure> {
        let mut before = self.base().await?;
        // Before the first pass, so that the region has no more time to trim what is to be copied.
        let damaged = Box::pin(self.find_damage(&mut before)).await?;
        let mut round = 1;
        loop {
            let (mut manifest, trimmed_early) = self.round(&before, &damaged).await?;
            if trimmed_early.is_empty() || round == ROUNDS_MAX {
                let mut missing = manifest.missing.take().unwrap_or_default();
                missing.extend(trimmed_early.iter().map(|topic| {
                    let cause = "by then they were acknowledged, expired or deleted";
                    Omission::of(topic, format!("{topic} trimmed messages before they were copied: {cause}"))
                }));
                missing.extend(Box::pin(self.add_logs_without_messages(&mut manifest.contents)).await?);
                missing.extend(Box::pin(self.fenced_namespaces(&manifest.contents.settings)).await?);
                manifest.notes.extend(missing::texts(&missing));
                manifest.notes.extend(Box::pin(self.region_notes(&manifest.contents.settings)).await?);
                manifest.notes.extend(crate::users::revocation_notes(&manifest.contents.users));
                manifest.contents.defaults = self.region.defaults().await?;
                manifest.missing = Some(missing);
                let stored = self.catalog.check_presence(&manifest.contents, |_| false).await?;
                let segments = manifest.contents.logs.values_mut().flat_map(|log| &mut log.pieces);
                segments.filter(|own| own.backup == self.id).for_each(|own| own.etag = etag(own, &stored));
                return Ok(manifest);
            }
            before = manifest.contents.logs;
            round += 1;
        }
    }

    /// The logs whose segments may be reused: those of the last backup and of later interrupted ones.
    async fn base(&self) -> Result<BTreeMap<TopicName, Log>, Failure> {
        let (last_id, mut logs) =
            self.last().await?.map(|last| (Some(last.id), last.contents.logs)).unwrap_or_default();
        for id in self.catalog.checkpoints().await? {
            let is_same = |other: &Progress| other.region == self.region.name && other.tenant == self.options.tenant;
            let Some(progress) = self.catalog.progress(&id).await?.filter(is_same) else { continue };
            if !self.options.full && Some(&id) > last_id.as_ref() {
                note(&format!("resuming from the segments of the unfinished backup {id}"));
                logs.extend(progress.logs);
            }
            self.superseded.borrow_mut().push(id);
        }
        Ok(if self.options.full { BTreeMap::new() } else { logs })
    }

    /// The newest backup with the same scope.
    async fn last(&self) -> Result<Option<Manifest>, Failure> {
        for id in self.catalog.ids().await?.iter().rev() {
            match self.catalog.manifest(id).await? {
                Ok(other) if other.region != self.region.name => {
                    let place = &self.catalog.store;
                    let own = &self.region.name;
                    let message =
                        format!("{place} holds backups of region {}: give {own} its own repository", other.region);
                    return Err(Failure::refused(message));
                }
                Ok(last) if last.tenant == self.options.tenant => return Ok(Some(last)),
                Ok(_) => (),
                Err(problem) => note(&problem),
            }
        }
        Ok(None)
    }

    /// Cuts each further MQTT shard again after its parent, which deletes the sessions that a new shard has copied.
    async fn cut_mqtt_shards(&self, logs: &mut Snapshots) -> Result<(), Failure> {
        let mut index = 0;
        loop {
            let previous = logs.keys().filter(|name| system_topics::mqtt_shard(name) == Some(index));
            let namespaces: BTreeSet<_> = previous.map(|name| name.namespace().clone()).collect();
            if namespaces.is_empty() {
                return Ok(());
            }
            index += 1;
            let mut names = self.logs().await?.0;
            names
                .retain(|name| system_topics::mqtt_shard(name) == Some(index) && namespaces.contains(name.namespace()));
            logs.extend(self.snapshots(names).await?);
        }
    }

    /// Also returns the topics that were trimmed before they were copied.
    async fn round(
        &self,
        before: &BTreeMap<TopicName, Log>,
        damaged: &BTreeSet<String>,
    ) -> Result<(Manifest, Vec<TopicName>), Failure> {
        let mut stored = self.catalog.store.list("pieces").await?;
        stored.retain(|key, _| !damaged.contains(key));
        note_archived(before, &stored);
        let begun_ms = clock::wall_ms();
        let mut first = self.snapshots(self.logs().await?.0).await?;
        // Before the ends of the logs, so that the backup has whatever a group wrote for the records that it has passed.
        let commits = groups::read(&self.region, first.keys().collect()).await?;
        let created: BTreeMap<_, _> = first.iter().map(|(name, log)| (name.clone(), log.created_ms)).collect();
        // Before the other logs are listed and cut, so that a source's positions are not ahead of its messages.
        let states = self.logs().await?.0.into_iter().filter(system_topics::is_state).collect();
        let mut states = self.snapshots(states).await?;
        let mut missing = Box::pin(await_outcomes(&self.region, &mut states, WAIT)).await.map_err(unreadable)?;
        // Listed before the settings are read, so that each log has its topic in them.
        let (mut names, denied, without_catalog) = self.logs().await?;
        let (settings, file) = self.region.settings(self.options.tenant.as_ref().map(|tenant| vec![tenant])).await?;
        if let Some(tenant) = self.options.tenant.as_ref().filter(|tenant| !settings.tenants.contains_key(tenant)) {
            return Err(Failure::refused(format!("Tenant does not exist: {tenant}")));
        }
        names.retain(|name| settings.namespaces.contains_key(name.namespace()));
        let (of_states, others): (Vec<_>, Vec<_>) = names.into_iter().partition(system_topics::is_state);
        let mut second = self.snapshots(others).await?;
        Box::pin(self.cut_mqtt_shards(&mut second)).await?;
        let cut_ms = clock::wall_ms();

        missing.extend(Box::pin(await_outcomes(&self.region, &mut second, WAIT)).await.map_err(unreadable)?);
        second.extend(of_states.iter().filter_map(|name| states.remove_entry(name)));
        let partial = Box::pin(self.partial_transactions(&first, &second, &mut missing)).await?;
        let notes = self.notes(&second);
        let cuts: Vec<(TopicName, Cut)> =
            second.into_iter().map(|(name, snapshot)| (name.clone(), Cut::of(first.remove(&name), snapshot))).collect();
        self.meter.start(cuts.iter().map(|(_, cut)| cut.shape.entries()).sum());
        let copies = stream::iter(&cuts).map(async |(name, cut)| {
            let mut log = Box::pin(self.log(name, cut, before.get(name), &stored)).await.map_err(in_topic(name))?;
            if let Some(own) = commits.get(name).filter(|_| created.get(name) == Some(&log.created_ms)) {
                log.groups = groups::locate(&self.region, name, own, &log.pieces).await.map_err(in_topic(name))?;
            }
            Ok::<_, Failure>((name.clone(), log))
        });
        let logs: BTreeMap<_, _> = copies.buffer_unordered(self.region.jobs).try_collect().await?;
        let is_overtaken = |(name, cut): &&(TopicName, Cut)| logs.get(name).is_some_and(|log| cut.lost_backlog(log));
        let trimmed_early = cuts.iter().filter(is_overtaken).map(|(name, _)| name.clone()).collect();

        let mut contents = Contents { settings, logs, ..Contents::default() };
        missing.extend(transactions::exclude(&partial, &mut contents.logs));
        for (name, cut) in &cuts {
            contents.logs.entry(name.clone()).and_modify(|log| cut.record_backlogs(log));
        }
        missing.extend(Box::pin(self.add_amqp_definitions(denied, &mut contents)).await);
        for (_, log) in contents.logs.iter_mut().filter(|(topic, _)| without_catalog.contains(topic.namespace())) {
            log.subscriptions.retain(|name, _| !tenancy::is_table_subscription(name.as_str()));
        }
        contents.users = Box::pin(crate::users::read(&self.region, contents.settings.tenants.keys())).await?;
        contents.acls = Box::pin(crate::acls::read(&self.region, contents.settings.namespaces.keys())).await?;
        contents.registries = crate::registries::read(&self.region, contents.settings.namespaces.keys()).await?;
        contents.schemas = self.schemas(&contents, &file).await?;
        for tenant in contents.settings.tenants.keys() {
            if self.region.is_encrypted(tenant).await? {
                contents.encrypted.insert(tenant.clone());
            }
        }
        let id = self.id.clone();
        let region = self.region.name.clone();
        let tenant = self.options.tenant.clone();
        Ok((Manifest { id, region, tenant, begun_ms, cut_ms, notes, missing: Some(missing), contents }, trimmed_early))
    }

    fn notes(&self, snapshots: &Snapshots) -> Vec<String> {
        let without =
            |part| format!("of {part} only the settings are kept, and the subscriptions without their positions");
        let mut notes: Vec<String> = self.options.without.iter().map(without).collect();
        if snapshots.values().any(|snapshot| !snapshot.has_all_acks) {
            let cause = "a server of an earlier version reported no acknowledgements after a hole";
            notes.push(format!("{cause}: those messages are redelivered"));
        }
        notes
    }

    /// The entries in `second` of the transactions that have further entries after it. `missing` has the waits that timed out.
    async fn partial_transactions(
        &self,
        first: &Snapshots,
        second: &Snapshots,
        missing: &mut Vec<Omission>,
    ) -> Result<Committed, Failure> {
        let inside = transactions::committed_between(&self.region, first, second).await.map_err(unreadable)?;
        if inside.is_empty() {
            return Ok(inside);
        }
        // These transactions have ended, so this pass has all of their entries.
        let mut third = self.snapshots(self.logs().await?.0).await?;
        let wait = if missing.is_empty() { WAIT } else { Duration::ZERO };
        if let Some(held) = await_outcomes(&self.region, &mut third, wait).await.map_err(unreadable)?.pop() {
            let topic = held.topic.map(|topic| topic.to_string()).unwrap_or_default();
            missing.push(transactions::may_be_partial(&format!("another one stays open on {topic}")));
        }
        let tail = transactions::committed_between(&self.region, second, &third).await.map_err(unreadable)?;
        Ok(transactions::continued_in(inside, &tail))
    }

    /// Also returns the logs that the caller may not read, and the namespaces whose worker catalog is left out.
    async fn logs(&self) -> Result<(Vec<TopicName>, Vec<Omission>, BTreeSet<NamespaceName>), Failure> {
        let mut names = self.region.logs(self.options.tenant.as_ref()).await?;
        let with_catalog = system_topics::with_catalog(&names);
        names.retain(|name| !self.options.without.iter().any(|part| part.covers(name)));
        let mut denied = Vec::new();
        if self.region.denies_system_topics(&names).await? {
            denied = system_topics::omissions(&names, "only a super user can back them up");
            names.retain(|name| !system_topics::contains(name));
        }
        let without_catalog = &with_catalog - &system_topics::with_catalog(&names);
        Ok((names, denied, without_catalog))
    }

    async fn snapshots(&self, names: Vec<TopicName>) -> Result<Snapshots, Failure> {
        let shapes = stream::iter(&names).map(|name| self.region.snapshot(name)).buffered(REQUESTS_MAX);
        let shapes: Vec<Option<LogSnapshot>> = shapes.try_collect().await.map_err(unreadable)?;
        Ok(names.into_iter().zip(shapes).filter_map(|(name, snapshot)| Some((name, snapshot?))).collect())
    }

    /// Active schemas, and deleted ones that messages refer to. `file` shows which topics have schemas.
    async fn schemas(&self, contents: &Contents, file: &Value) -> Result<BTreeMap<TopicName, Vec<Schema>>, Failure> {
        let mut named = contents.referenced_versions();
        for name in contents.settings.namespaces.keys() {
            let topics = entries(&file["tenants"][name.tenant().as_str()]["namespaces"][name.local()]["topics"]);
            for (key, _) in topics.filter(|(_, topic)| !topic["schemas"].is_null()) {
                named.extend(
                    topic_of(name, key)
                        .filter(|topic| !named.contains_key(topic))
                        .map(|topic| (topic, BTreeSet::new())),
                );
            }
        }
        let read = stream::iter(named).map(async |(topic, mut versions)| {
            let mut schemas = self.region.schemas(&topic).await?;
            versions.retain(|version| schemas.iter().all(|schema| schema.version != *version));
            for version in versions {
                schemas.extend(self.region.schema(&topic, version).await?);
            }
            schemas.sort_by_key(|schema| schema.version);
            Ok((topic, schemas))
        });
        read.buffer_unordered(REQUESTS_MAX).try_collect().await
    }
}

fn note_archived(before: &BTreeMap<TopicName, Log>, stored: &Listing) {
    let archived = before.values().flat_map(|log| &log.pieces).filter(|segment| tier(segment, stored) == Tier::Archive);
    if let count @ 1.. = archived.count() {
        note(&format!(
            "the last backup has {} in an archive storage class: those messages are copied again",
            parity::pluralize(count, "segment")
        ));
    }
}

fn unreadable(failure: Failure) -> Failure {
    failure.hint("--without leaves the messages of a topic, a namespace or a tenant out")
}
