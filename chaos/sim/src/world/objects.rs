//! The simulated object store of each region, and the end of a run with tiered storage.
//!
//! Requests take a while and overtake each other. During the faults some fail, and a write or deletion that failed may still
//! arrive, also much later. Objects are damaged only before their first verification: nothing could protect them afterwards.
//! The exception is [`lose_object`], after which the rules no longer apply to that store.
//!
//! When all else is checked, the clients stop. The collector must then leave only what ledgers need, and again after an operator
//! has deleted the topics one by one.
//!
//! **Out of scope**  The rules (`check::offload`, `check::journals`).

use super::nemesis::one_of;
use super::{Event, Phase, World, object_class};
use crate::bugs::Bug;
use crate::check::journals::JournalChecker;
use crate::check::offload::{forgotten_object, leftover, logs, unreadable_ledger};
use crate::client::Client;
use crate::history::scale::Path;
use crate::host::ShardRef;
use crate::options::{NAMESPACE, Offload, Options};
use crate::queue::{SECOND, Time};
use admin::Method;
use base::{LedgerId, Position, RequestId, Rng, TopicName};
use bytes::Bytes;
use node::Input;
use offload::{
    Extent, JournalRequest, Location, MemoryStore, StoreError, StoreRequest, StoreResponse, StoreResult, keys,
};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::StorageClass;
use tenancy::keys::Key;

/// Longest delay of a write that was reported as failed; below [`offload::PendingUpload::WRITE_TIMEOUT`].
const LATE: [Time; 3] = [SECOND, 20 * SECOND, 200 * SECOND];
/// Longest delay of a request that hangs; a journal repeats a write sooner.
const HANG: Time = 8 * SECOND;
/// How long requests fail again at the end, when most objects are deleted.
const FAULTY_COLLECTION: Time = 15 * SECOND;
/// Time for the collector, which includes its longest backoff.
const COLLECTED_WITHIN: Time = 200 * SECOND;
/// What a deletion delay adds: the topics are deleted one after the other, and their objects each wait for it and for two scans.
const DELAYS_WITHIN: Time = 300 * SECOND;
/// The same as [`COLLECTED_WITHIN`] if intents must be abandoned, on a clock that may run at half speed.
const ABANDONED_WITHIN: Time = 2200 * SECOND;

pub(super) enum ObjectEvent {
    /// A request reaches the store. `reply`: the shard and the request's id, unless it has had its response.
    Request {
        region: usize,
        reply: Option<(ShardRef, RequestId)>,
        request: StoreRequest,
    },
    Damage {
        region: usize,
        upload: String,
        key: (String, String),
    },
    Outage {
        region: usize,
        until: Time,
    },
    LongOutage,
    ChangeClass {
        region: usize,
        class: StorageClass,
    },
}

#[derive(Default)]
struct Bucket {
    store: MemoryStore,
    down_until: Time,
    /// The names of uploads that have passed a verification.
    verified: BTreeSet<String>,
    /// See [`unreadable_ledger`].
    intact: BTreeMap<LedgerId, (String, u64)>,
    /// The objects, or the records of tiered storage, have changed since the last check.
    has_changed: bool,
    has_lost: bool,
    journals: JournalChecker,
}

pub(super) struct ObjectStores {
    buckets: Vec<Bucket>,
    is_down_until_published: bool,
    rng: Rng,
    hangs: Rng,
}

impl ObjectStores {
    pub(super) fn new(options: &Options, seed: &Rng) -> Self {
        let buckets = (0..options.sites()).map(|_| Bucket::default()).collect();
        Self {
            buckets,
            is_down_until_published: false,
            rng: seed.fork("object store"),
            hangs: seed.fork("hung requests"),
        }
    }

    pub(super) fn is_down(&self, region: usize, now: Time) -> bool {
        self.is_down_until_published || now < self.buckets[region].down_until
    }

    pub(super) fn record_metadata_change(&mut self, region: usize) {
        self.buckets[region].has_changed = true;
    }
}

fn schedule(world: &mut World, within: Time, event: ObjectEvent) {
    let at = world.now + 1 + world.objects.rng.below(within.max(1));
    world.queue.schedule(at, Event::Object(Box::new(event)));
}

pub(super) fn plan_outages(world: &mut World, until: Time) {
    let Some(offload) = world.options.offload else { return };
    for _ in 0..offload.outages {
        let rng = &mut world.objects.rng;
        let region = one_of(world.options.regions, rng);
        let from = world.now + rng.below(until - world.now);
        let outage = ObjectEvent::Outage { region, until: from + rng.below(15 * SECOND) };
        world.queue.schedule(from, Event::Object(Box::new(outage)));
    }
    if offload.has_long_outage {
        schedule(world, (until - world.now) / 2, ObjectEvent::LongOutage);
    }
    if let Some(planned) = offload.class {
        let classes =
            [StorageClass::Disk, StorageClass::Object].into_iter().cycle().skip(planned.starts_on_disks.into());
        for (_, class) in (0..planned.changes).zip(classes) {
            let region = one_of(world.options.regions, &mut world.objects.rng);
            schedule(world, until - world.now, ObjectEvent::ChangeClass { region, class });
        }
    }
}

pub(super) fn send(world: &mut World, by: ShardRef, id: RequestId, request: StoreRequest) {
    let Some(offload) = world.options.offload else { unreachable!("no store is configured, but got {request:?}") };
    if let StoreRequest::Journal(request) = &request {
        object_class::record_request(world, by, request);
    }
    let region = world.hosts[by.host].region;
    let reply = Some((by, id));
    let hangs = offload.class.is_some()
        && matches!(world.phase, Phase::Faults { .. })
        && world.objects.hangs.percent(offload.errors / 10);
    schedule(world, if hangs { HANG } else { offload.delay }, ObjectEvent::Request { region, reply, request });
}

pub(super) fn handle(world: &mut World, event: ObjectEvent) {
    let Some(offload) = world.options.offload else { return };
    match event {
        ObjectEvent::Request { region, reply: None, request } => {
            world.trace.record(world.now, format_args!("store {region}: late {}", describe_request(&request)));
            world
                .history
                .scale
                .reached
                .extend(matches!(request, StoreRequest::Journal(_)).then_some(Path::LateJournalWrite));
            drop(execute(world, offload, region, &request));
        }
        ObjectEvent::Request { region, reply: Some((to, id)), request } => {
            let result = serve(world, offload, region, request);
            let at = world.now + 1 + world.objects.rng.below(offload.delay);
            world.feed_at(at, to, Input::Store { id, result });
        }
        ObjectEvent::Damage { region, upload, key } if !world.objects.buckets[region].verified.contains(&upload) => {
            world.trace.record(world.now, format_args!("store {region}: {} is damaged", key.1));
            let objects = &mut world.objects.buckets[region].store.objects;
            let rng = &mut world.objects.rng;
            if let Some(object) = objects.remove(&key).filter(|_| rng.percent(70)) {
                let mut bytes = object.to_vec();
                let at = one_of(object.len() / 2, rng);
                if rng.percent(50) {
                    bytes[at] ^= 1
                } else {
                    bytes.truncate(at)
                }
                objects.insert(key, bytes.into());
            }
        }
        ObjectEvent::Damage { .. } => (),
        ObjectEvent::Outage { region, until } => world.objects.buckets[region].down_until = until,
        ObjectEvent::ChangeClass { region, class } => object_class::change(world, region, class),
        ObjectEvent::LongOutage => world.objects.is_down_until_published = true,
    }
}

fn serve(world: &mut World, offload: Offload, region: usize, request: StoreRequest) -> StoreResult {
    let is_faulty = match world.phase {
        Phase::Faults { .. } => true,
        Phase::Collecting { since, .. } => world.now < since + FAULTY_COLLECTION,
        _ => false,
    };
    let fails = is_faulty && world.objects.rng.percent(offload.errors);
    if !fails && !world.objects.is_down(region, world.now) {
        return execute(world, offload, region, &request);
    }
    if world.injector.is(Bug::FailedDeletionIgnored) && matches!(request, StoreRequest::Delete(_)) {
        return Ok(StoreResponse::Done);
    }
    let rng = &mut world.objects.rng;
    if fails && !request.is_read() && !matches!(request, StoreRequest::Verify(_)) && rng.percent(60) {
        let within = rng.pick(&LATE).copied().unwrap_or(SECOND);
        schedule(world, within, ObjectEvent::Request { region, reply: None, request });
    }
    Err(StoreError::unavailable("the object store does not respond"))
}

fn execute(world: &mut World, offload: Offload, region: usize, request: &StoreRequest) -> StoreResult {
    let bucket = &mut world.objects.buckets[region];
    let seen = &mut world.history.offload;
    let skips = world.injector.is(Bug::VerificationSkipped) && matches!(request, StoreRequest::Verify(_));
    let result = if skips { Ok(StoreResponse::Done) } else { bucket.store.execute(request) };
    match request {
        StoreRequest::Read(_) | StoreRequest::Search(_) => seen.reads += u64::from(result.is_ok()),
        StoreRequest::Verify(location) if result.is_ok() => drop(bucket.verified.insert(location.upload.name.clone())),
        StoreRequest::Verify(_) => seen.damaged += 1,
        StoreRequest::Journal(_) => bucket.has_changed |= !request.is_read(),
        StoreRequest::ReadStamp(_)
        | StoreRequest::WriteStamp(_)
        | StoreRequest::SaveState(_)
        | StoreRequest::SaveMetadata => (),
        StoreRequest::Write { upload, .. } | StoreRequest::Delete(upload) | StoreRequest::MarkLive { upload, .. } => {
            seen.deletions += u64::from(matches!(request, StoreRequest::Delete(_)));
            bucket.intact.retain(|_, (name, _)| *name != upload.name);
            bucket.has_changed = true;
        }
    }
    if let StoreRequest::Write { upload, part, .. } = request
        && matches!(world.phase, Phase::Faults { .. })
        && world.objects.rng.percent(offload.damage)
    {
        let key = (upload.bucket.clone(), upload.key(*part));
        let upload = upload.name.clone();
        schedule(world, offload.deletion_lag + offload.delay, ObjectEvent::Damage { region, upload, key });
    }
    result
}

/// Removes an object of a run or of an offloaded ledger. Returns the entries that need it.
pub(super) fn lose_object(world: &mut World, region: usize) -> Vec<Position> {
    let meta = world.regions[region].metadata();
    let bucket = &mut world.objects.buckets[region];
    let mut needed: BTreeMap<(String, String), Vec<(LedgerId, Extent)>> = BTreeMap::new();
    for record in meta.iter_prefix(keys::RUNS).filter_map(|(_, stored)| serde_json::from_slice(&stored.value).ok()) {
        if let Ok(StoreResponse::Run(run)) = bucket.store.execute(&StoreRequest::Journal(JournalRequest::Load(record)))
        {
            let extents = run.directory.rows.iter().map(|row| (row.ledger, row.extent));
            needed.insert((run.record.upload.bucket.clone(), run.record.object_key()), extents.collect());
        }
    }
    let locations =
        meta.iter_prefix(keys::LOCATIONS).filter_map(|(_, stored)| serde_json::from_slice(&stored.value).ok());
    for Location { ledger, upload, extents, .. } in locations {
        needed.entry((upload.bucket.clone(), upload.key(0))).or_default().push((ledger, extents[0]));
    }
    let index = one_of(needed.len().max(1), &mut world.objects.rng);
    let Some((key, extents)) = needed.into_iter().nth(index) else { return Vec::new() };
    world.trace.record(world.now, format_args!("store {region}: {} is lost, with {extents:?}", key.1));
    bucket.store.objects.remove(&key);
    bucket.has_lost = true;
    let entries = |(ledger, extent): (LedgerId, Extent)| {
        (extent.first_entry..extent.end_entry()).map(move |entry| Position::new(ledger, entry.cast_signed()))
    };
    extents.into_iter().flat_map(entries).collect()
}

/// Checks the rules that always hold, and ends the long outage.
pub(super) fn poll(world: &mut World) {
    if world.options.offload.is_none() {
        return;
    }
    for (region, bucket) in world.regions.iter().zip(&mut world.objects.buckets) {
        if std::mem::take(&mut bucket.has_changed) && !bucket.has_lost && world.history.offload.violation.is_none() {
            let Bucket { store, intact, journals, .. } = bucket;
            let history = &mut world.history;
            let found = world.options.object_class().and_then(|class| {
                journals
                    .check(region, store, &history.acked)
                    .or_else(|| journals.receipt_beyond_end(&history.acked))
                    .or_else(|| {
                        object_class::ledger_outside_journals(class, region, journals, &mut history.scale.reached)
                    })
                    .or_else(|| object_class::journal_ledger_on_disk(&world.hosts, journals))
            });
            let found = found.or_else(|| unreadable_ledger(region.metadata(), store, intact));
            let found = found.or_else(|| forgotten_object(region.metadata(), store, journals));
            world.history.offload.violation = found.map(|text| format!("{text}, at {} ms", world.now / 1_000_000));
        }
    }
    if world.history.offload.violation.is_some() {
        world.phase = Phase::Over;
    }
    let is_done = |(index, client): (usize, &Client)| match client {
        Client::Producer(producer) => producer.is_done() || world.is_gone(index),
        Client::Consumer(_) | Client::Session(_) => true,
    };
    if world.objects.is_down_until_published && world.clients.iter().enumerate().all(is_done) {
        world.trace.record(world.now, format_args!("the object store returns"));
        world.objects.is_down_until_published = false;
    }
}

/// Why merging or offloading has not caught up. The topics of applications need not be loaded, and a wrong clock may postpone an age.
pub(super) fn backlog(world: &World) -> Option<String> {
    let options = &world.options;
    if world.objects.buckets.iter().any(|bucket| bucket.has_lost) {
        return None;
    }
    let unmerged = live_regions(world).find_map(|region| world.objects.buckets[region].journals.unmerged_level());
    if unmerged.is_some() || options.object_class().is_some_and(|class| !class.offloads_all(options)) {
        return unmerged;
    }
    let offload = options.offload.filter(|_| !options.has_apps())?;
    if world.objects.is_down_until_published {
        return Some("O4: producers wait while the object store is down".to_owned());
    }
    if offload.threshold_age.is_some() && options.clock_jumps > 0 {
        return None;
    }
    let logs = live_regions(world).flat_map(|region| logs(world.regions[region].metadata()));
    logs.filter(|(key, ..)| topic_of(key).is_some()).find_map(|(key, record, chain)| {
        let closed = chain.iter().rev().nth(1).filter(|closed| **closed > record.offloaded().stored)?;
        Some(format!("O5: ledger {closed} of {key} is not offloaded"))
    })
}

fn live_regions(world: &World) -> impl Iterator<Item = usize> {
    (0..world.options.regions).filter(|region| !world.lost.contains(region))
}

/// The topic of a log in the clients' namespace.
fn topic_of(key: &str) -> Option<TopicName> {
    let Some(Key::ManagedLedger(topic)) = Key::parse(key) else { return None };
    (topic.tenant().as_str() == NAMESPACE.0).then_some(topic)
}

/// Disconnects the clients for good.
pub(super) fn begin_collecting(world: &mut World) {
    world.trace.record(world.now, format_args!("phase collecting"));
    world.phase = Phase::Collecting { since: world.now, next: world.now };
    for conn in world.conns.keys().copied().collect::<Vec<_>>() {
        world.kill_conn(conn);
    }
}

/// Deletes the next topic whenever the collector has finished.
pub(super) fn poll_collection(world: &mut World, since: Time) {
    let regions: Vec<usize> = live_regions(world).collect();
    let topics = regions.iter().flat_map(|region| logs(world.regions[*region].metadata()));
    let topic = topics.filter_map(|(key, ..)| topic_of(key)).min_by_key(ToString::to_string);
    // Services would create their topics again, so a composed run keeps its topics.
    let topic = topic.filter(|_| world.options.composition.is_none());
    let awaits = topic.is_none() && world.options.offload.is_some_and(|offload| offload.awaits_abandonment);
    // A delay is measured between the wall clocks of two leaders.
    let ignores_delays = !world.options.has_true_clocks();
    let left = regions.iter().find_map(|region| {
        let bucket = &world.objects.buckets[*region];
        leftover(world.regions[*region].metadata(), &bucket.store, &bucket.journals, !awaits, ignores_delays)
            .filter(|_| !bucket.has_lost)
    });
    let is_delayed = world.options.offload.is_some_and(|offload| offload.deletion_delay > 0);
    let limit = if awaits { ABANDONED_WITHIN } else { COLLECTED_WITHIN } + if is_delayed { DELAYS_WITHIN } else { 0 };
    let is_late = world.now - since > limit;
    world.phase = Phase::Collecting { since, next: world.now + if awaits { 10 * SECOND } else { 2 * SECOND } };
    match (left, topic) {
        (None, Some(topic)) if !is_late => {
            let path = format!("/admin/v2/persistent/{}/{}", topic.namespace(), topic.local());
            for region in regions {
                world.admin_request(region, Method::Delete, path.clone(), "force=true".to_owned(), Bytes::new());
            }
        }
        (Some(_), _) if !is_late => (),
        (left, topic) => {
            world.history.offload.violation =
                left.or_else(|| topic.map(|topic| format!("O3: {topic} cannot be deleted")));
            world.phase = Phase::Over;
        }
    }
}

pub(super) fn describe_request(request: &StoreRequest) -> String {
    match request {
        StoreRequest::Write { upload, part, sections } => {
            let ledgers: Vec<_> = sections.iter().map(|section| section.description.ledger.0).collect();
            format!("write {} with ledgers {ledgers:?}", upload.key(*part))
        }
        StoreRequest::Read(read) => {
            format!("read {}:{} from {}", read.location.ledger, read.from, read.location.upload.name)
        }
        StoreRequest::Journal(JournalRequest::Flush(flush)) => {
            let sections =
                flush.sections.iter().map(|section| (section.ledger.0, section.first_entry, section.entries.len()));
            format!("flush {} with {:?}", flush.upload.name, sections.collect::<Vec<_>>())
        }
        StoreRequest::Journal(JournalRequest::Merge(merge)) => {
            format!("merge {} runs into {} without {:?}", merge.runs.len(), merge.upload.name, merge.deleted)
        }
        StoreRequest::SaveState(update) => format!("save the state of {}", update.log),
        other => format!("{other:?}"),
    }
}
