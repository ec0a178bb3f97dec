//! Follows the metadata, and writes what has changed as a delta when a request needs it. Requests that arrive together share one.
//!
//! **Invariants**
//! - I1  `pending` has every change since the newest checkpoint that this process has not written, except for deletions from the
//!   time before its watch. After a long denial that holds again once it watches anew.
//! - I2  a request succeeds only after every change that was committed before it arrived has been applied and written.
//! - I3  a process adds nothing to a series that is ahead of its metadata. It starts another.

use super::objects::{Access, Fit, Kind, Objects, no_metadata, wall_ms};
use super::records;
use futures_util::FutureExt;
use meta::{WatchClosed, WatchReceiver};
use meta_api::{MetaEvent, MetaRequest, MetaResponse};
use offload::StoreError;
use offload::checkpoint::{DeltaWriter, Image, SERIES_KEY, Series, StateUpdate};
use std::ops::Range;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

const TICK: Duration = Duration::from_secs(1);
/// The longest wait of a state that is not awaited.
const STATES_DELAY: Duration = Duration::from_secs(5);
/// Flushes wait for a delta, so it is repeated as early as they are. The limit doubles with each failure.
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);
/// In a longer denial the changes are no longer kept, because deletions and commits would accumulate.
const DENIAL_KEPT: Duration = Duration::from_secs(600);
const START_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What needs the bucket's metadata to be current.
#[derive(Debug)]
pub(in crate::tiered) enum Demand {
    Flush,
    /// It does not start a series.
    Deletion,
    State(Box<StateUpdate>),
}

#[derive(Debug)]
pub(in crate::tiered) enum Request {
    Now(Demand, oneshot::Sender<Result<(), StoreError>>),
    Later(Box<StateUpdate>),
}

/// What requests need to know without waiting for a write.
#[derive(Debug, Default)]
pub(super) struct Status {
    /// The id of the series that the node follows.
    pub(super) series: Option<u64>,
    /// The revision of the newest change that belongs in the bucket.
    pub(super) last_change: u64,
    /// The problem and its remedy, while the store denies the deltas.
    pub(super) denial: Option<String>,
    /// Why the last write has failed.
    pub(super) error: Option<String>,
    failing_since: Option<Instant>,
}

impl Status {
    pub(super) fn has_failed_for(&self, time: Duration) -> bool {
        self.failing_since.is_some_and(|since| since.elapsed() >= time)
    }
}

#[derive(Debug)]
struct Deltas<'a> {
    writer: DeltaWriter,
    /// The revision at the start of the process, until the bucket has been compared with it (I3).
    started: Option<u64>,
    /// `None` while the region has no series, or after the watch has ended.
    following: Option<(Series, WatchReceiver)>,
    pending: Image,
    /// The numbers of the writes that have failed since the last successful one. The next write has the number `end`.
    failed: Range<u64>,
    /// When the pending states must be written.
    states_due: Option<Instant>,
    status: &'a watch::Sender<Status>,
}

pub(super) async fn run(
    objects: &Objects<impl Access>,
    mut requests: mpsc::Receiver<Request>,
    status: &watch::Sender<Status>,
) {
    while !objects.meta.catch_up().await {
        sleep(START_POLL_INTERVAL).await;
    }
    let mut deltas = Deltas {
        writer: DeltaWriter { node: objects.node, started_ms: wall_ms() },
        started: Some(objects.meta.metrics().revision),
        following: None,
        pending: Image::default(),
        failed: 0..0,
        states_due: None,
        status,
    };
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let mut batch = Vec::new();
        tokio::select! {
            count = requests.recv_many(&mut batch, usize::MAX) => {
                if count == 0 {
                    return;
                }
                Box::pin(deltas.serve(batch, objects)).await;
            }
            events = deltas.next_events() => deltas.apply(events),
            _ = ticks.tick() => {
                // The next tick repeats a failed write, and flushes report the store's failures.
                let is_failing = status.borrow().failing_since.is_some();
                if is_failing || deltas.are_states_due() || objects.meta.status().is_leader {
                    let _ = Box::pin(deltas.write(objects, false)).await;
                }
            }
        }
    }
}

impl Deltas<'_> {
    async fn next_events(&mut self) -> Result<Vec<MetaEvent>, WatchClosed> {
        match &mut self.following {
            Some((_, events)) => events.next().await,
            None => std::future::pending().await,
        }
    }

    fn apply(&mut self, events: Result<Vec<MetaEvent>, WatchClosed>) {
        let Ok(events) = events else {
            self.following = None;
            return;
        };
        for MetaEvent { revision, key, value } in events {
            self.pending.revision = revision;
            if key == SERIES_KEY {
                self.apply_series(value.and_then(|value| serde_json::from_slice(&value).ok()));
            } else {
                self.apply_record(key, revision, value);
            }
        }
    }

    fn apply_series(&mut self, series: Option<Series>) {
        let followed = self.following.as_ref().map(|(followed, _)| followed.id);
        match series.filter(|series| Some(series.id) == followed) {
            Some(series) => self.pending.rebase(series.revision),
            None => self.following = None,
        }
    }

    fn apply_record(&mut self, key: String, version: u64, value: Option<bytes::Bytes>) {
        match value.map(|value| records::saved_form(&key, value)) {
            None => self.pending.put(key, version, None),
            Some(None) => return,
            Some(saved) => self.pending.put(key, version, saved),
        }
        self.status.send_modify(|status| status.last_change = status.last_change.max(version));
    }

    fn add_state(&mut self, update: StateUpdate, delay: Duration) {
        self.pending.apply(update, wall_ms());
        let due = Instant::now() + delay;
        self.states_due = Some(self.states_due.map_or(due, |earlier| earlier.min(due)));
    }

    fn are_states_due(&self) -> bool {
        self.states_due.is_some_and(|due| due <= Instant::now())
    }

    async fn serve(&mut self, batch: Vec<Request>, objects: &Objects<impl Access>) {
        let mut replies = Vec::new();
        let mut has_flush = false;
        for request in batch {
            match request {
                Request::Later(update) => self.add_state(*update, STATES_DELAY),
                Request::Now(demand, reply) => {
                    match demand {
                        Demand::Flush => has_flush = true,
                        Demand::Deletion => (),
                        Demand::State(update) => self.add_state(*update, Duration::ZERO),
                    }
                    replies.push(reply);
                }
            }
        }
        if !replies.is_empty() {
            let result = self.write(objects, has_flush).await;
            for reply in replies {
                // The request may have failed for another reason.
                let _ = reply.send(result.clone());
            }
        }
    }

    async fn write(&mut self, objects: &Objects<impl Access>, has_flush: bool) -> Result<(), StoreError> {
        let began = Instant::now();
        let result = self.write_changes(objects, has_flush).await;
        let denial = result.as_ref().err().filter(|error| error.is_denied()).map(describe_denial);
        match (&self.status.borrow().denial, &denial) {
            (None, Some(denial)) => tracing::warn!("tiered storage: {denial}"),
            (Some(_), None) if result.is_ok() => {
                tracing::info!("tiered storage: the metadata is saved in the bucket again")
            }
            _ => (),
        }
        self.status.send_modify(|status| {
            status.failing_since = result.is_err().then(|| status.failing_since.unwrap_or(began));
            status.error = result.as_ref().err().map(ToString::to_string);
            if denial.is_some() || result.is_ok() {
                status.denial = denial;
            }
        });
        result
    }

    async fn write_changes(&mut self, objects: &Objects<impl Access>, has_flush: bool) -> Result<(), StoreError> {
        let Some(mut series) = self.catch_up(objects, has_flush).await? else { return Ok(()) };
        if self.status.borrow().denial.is_some() {
            if self.status.borrow().has_failed_for(DENIAL_KEPT) {
                self.pending.forget_changes();
            }
            // An empty delta shows whether the denial lasts, without the cost of all the pending changes.
            self.put(objects, &series, Image::default()).await?;
            series = self.follow(objects).await?; // I1
        }
        if !self.pending.has_records() && !self.are_states_due() {
            return Ok(());
        }
        let mut delta = self.pending.clone();
        delta.add_numbers(self.writer, self.failed.start..self.failed.end + 1);
        let written = self.put(objects, &series, delta).await;
        self.failed.end += 1;
        written?;
        self.failed.start = self.failed.end;
        let Image { base, revision, .. } = std::mem::take(&mut self.pending);
        self.pending.base = base;
        self.pending.revision = revision;
        self.states_due = None;
        Ok(())
    }

    async fn put(&self, objects: &Objects<impl Access>, series: &Series, delta: Image) -> Result<(), StoreError> {
        let limit = WRITE_TIMEOUT * (1 << (self.failed.end - self.failed.start).min(7));
        let written = timeout(limit, objects.put(series, Kind::Delta, self.failed.end, delta)).await;
        written.map_err(|_| too_slow())?
    }

    /// Applies all committed changes (I2). `None` if the region has no series, and needs none.
    async fn catch_up(
        &mut self,
        objects: &Objects<impl Access>,
        has_flush: bool,
    ) -> Result<Option<Series>, StoreError> {
        if let Some((_, events)) = &self.following {
            if !objects.meta.catch_up().await {
                return Err(no_metadata());
            }
            for _ in 0..events.queued() {
                let events = self.next_events().await;
                self.apply(events);
            }
            // A watch that has ended reports that only after its last event.
            if let Some(events) = tokio::task::unconstrained(self.next_events()).now_or_never() {
                self.apply(events);
            }
        }
        if let Some((series, _)) = &self.following {
            return Ok(Some(*series));
        }
        if objects.series().await?.is_none() {
            if !has_flush && !self.pending.has_states() && !has_journals(objects).await? {
                return Ok(None);
            }
            objects.start_series(None).await?;
        }
        self.follow(objects).await.map(Some)
    }

    /// I1
    async fn follow(&mut self, objects: &Objects<impl Access>) -> Result<Series, StoreError> {
        let fit = self.check_series(objects).await?;
        let watch = objects.meta.watch_large(&[SERIES_KEY], &records::PREFIXES).await;
        let (watch, items) = watch.map_err(|_| no_metadata())?;
        let stored = watch.items.iter().find(|(key, _)| key == SERIES_KEY).ok_or_else(no_metadata)?;
        let series: Series = serde_json::from_slice(&stored.1.value).map_err(|_| no_metadata())?;
        if self.status.borrow().series != Some(series.id) {
            // The next delta is the writer's first in this series.
            self.failed = 0..0;
        }
        self.pending.base = if fit == Fit::LacksCheckpoint { 0 } else { series.revision };
        self.pending.revision = watch.revision;
        for item in items.read() {
            let (key, stored) = item.map_err(|_| no_metadata())?;
            if stored.version > self.pending.base && key != SERIES_KEY {
                self.apply_record(key, stored.version, Some(stored.value));
            }
        }
        self.status.send_modify(|status| {
            status.series = Some(series.id);
            status.last_change = status.last_change.max(self.pending.base);
        });
        self.following = Some((series, watch.events));
        Ok(series)
    }

    /// Compares the bucket with the metadata, once for each process (I3).
    async fn check_series(&mut self, objects: &Objects<impl Access>) -> Result<Fit, StoreError> {
        let Some(started) = self.started else { return Ok(Fit::Continues) };
        let (series, _) = objects.series().await?.ok_or_else(no_metadata)?;
        let keys = match objects.list(&series).await {
            Ok(keys) => keys,
            Err(error) if error.is_denied() => Vec::new(),
            Err(error) => return Err(error),
        };
        if !objects.meta.catch_up().await {
            return Err(no_metadata());
        }
        let fit = Fit::of(&keys, &series, objects.node, started, objects.meta.metrics().revision);
        if fit == Fit::Forked {
            tracing::warn!(
                "tiered storage: the checkpoints with the ID {} are newer than this region's metadata, as after a start from a \
                 copy of its data directories. They stay as they are, and the region's own get another ID",
                series.id
            );
            while let Some(current) = objects.series().await?.filter(|(current, _)| current.id == series.id) {
                objects.start_series(Some(current)).await?;
            }
        }
        self.started = None;
        Ok(fit)
    }
}

fn too_slow() -> StoreError {
    StoreError::unavailable("saving the metadata takes too long: check the store and the network")
}

fn describe_denial(error: &StoreError) -> String {
    format!(
        "the storage class object cannot be restored from the bucket alone, because the store denies access to its metadata: \
         allow the nodes to write, read, list and delete objects under {} in the region's directory ({error})",
        offload::checkpoint::DIRECTORY
    )
}

/// Whether an earlier version has used the storage class `object`.
async fn has_journals(objects: &Objects<impl Access>) -> Result<bool, StoreError> {
    let request = MetaRequest::Range { prefix: offload::keys::FENCES.to_owned(), after: None, limit: 1 };
    let MetaResponse::Range { items, .. } = objects.meta.request(request).await else { return Err(no_metadata()) };
    Ok(!items.is_empty())
}
