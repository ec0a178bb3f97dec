//! The course of a migration: the plan, the rounds, and the finish.

use crate::endpoint::RETRY_TIMEOUT;
use crate::lock::{Locks, is_busy};
use crate::partition::{Partition, Step};
use crate::report::{Observer, Plan, State, Status};
use crate::settings::{Settings, Stage};
use crate::source::{Context, Source};
use base::{Backoff, NamespaceName, TopicName};
use client::admin::api::REQUESTS_MAX;
use client::clock;
use client::exit::Failure;
use futures_util::{StreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

const ROUND_PAUSE: Duration = Duration::from_millis(500);
const BACKOFF: Backoff = Backoff::from_millis(250, 500);
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);
/// The source counts as idle after this long without a change. Kafka's consumers commit every five seconds by default.
const IDLE_AFTER: Duration = Duration::from_secs(5);
const PAUSE_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Migration<'a> {
    context: &'a Context<'a>,
    source: &'a dyn Source,
    /// Read from the source, and not applied yet.
    unapplied: Vec<Settings>,
    applied: BTreeMap<NamespaceName, Settings>,
    partitions: BTreeMap<TopicName, Partition<'a>>,
    locks: Locks,
    /// When all settings were last read.
    surveyed: Instant,
}

impl<'a> Migration<'a> {
    pub(crate) fn new(context: &'a Context<'a>, source: &'a dyn Source) -> Self {
        let (unapplied, applied, partitions, locks) = Default::default();
        Self { context, source, unapplied, applied, partitions, locks, surveyed: clock::now() }
    }

    pub(crate) async fn run(mut self, observer: &dyn Observer) -> Result<Option<Status>, Failure> {
        if !observer.approve(&self.plan().await?)? {
            return Ok(None);
        }
        let status = &self.context.status;
        let mut work = Box::pin(self.execute());
        loop {
            match tokio::time::timeout(PROGRESS_INTERVAL, &mut work).await {
                Ok(done) => return done.map(|()| Some(status.take())),
                Err(_) => observer.progress(&status.borrow()),
            }
        }
    }

    async fn plan(&mut self) -> Result<Plan, Failure> {
        self.context.target.check().await?;
        let response =
            self.context.target.request("GET", "/admin/v2/meridian/geo/status?topics=0", None, &[404]).await?;
        if !response.is_success() {
            return Err(Failure::usage("the target is not Meridian; check --admin-url"));
        }
        self.survey(true).await?;
        self.for_all(Step::Plan).await?;
        let cursors = self
            .partitions
            .iter()
            .flat_map(|(topic, one)| one.seen.cursors.keys().map(|name| (topic.partitioned(), name)));
        let mut plan = Plan { subscriptions: cursors.collect::<BTreeSet<_>>().len(), ..Plan::default() };
        for settings in &self.unapplied {
            plan.topics += settings.topics.len();
            plan.changes.extend(settings.steps(self.context, Stage::Final).await?.iter().map(ToString::to_string));
        }
        // The namespaces of a tenant each plan its creation.
        let mut listed = BTreeSet::new();
        plan.changes.retain(|change| listed.insert(change.clone()));
        if plan.topics == 0 && !self.context.options.filter.topics.is_empty() {
            return Err(Failure::usage(
                "--topic matches no topic of the source; it must match a whole name, as 'orders.*' does",
            ));
        }
        let mut status = self.context.status.borrow_mut();
        let warnings = std::mem::take(&mut status.warnings);
        Ok(Plan { namespaces: self.unapplied.len(), partitions: status.partitions, lag: status.lag, warnings, ..plan })
    }

    async fn execute(&mut self) -> Result<(), Failure> {
        let catch = |kind| signal(kind).map_err(|error| Failure::io("cannot catch signals", error));
        let mut interrupt = catch(SignalKind::interrupt())?;
        let mut terminate = catch(SignalKind::terminate())?;
        let mut stop = async || tokio::select! { _ = interrupt.recv() => (), _ = terminate.recv() => () };
        if !self.context.options.once {
            tokio::select! { failure = Box::pin(self.follow()) => return Err(failure), () = stop() => () }
            if self.context.status.borrow().state != State::Ready {
                // A pause also succeeds while the target is down.
                _ = tokio::time::timeout(PAUSE_TIMEOUT, Box::pin(self.for_all(Step::Pause))).await;
                return Ok(());
            }
        }
        tokio::select! {
            done = Box::pin(self.finish()) => done,
            () = stop() => Err(Failure::refused("interrupted; run the command with --once to finish")),
        }
    }

    /// Retries every error, once the first settings are applied.
    async fn follow(&mut self) -> Failure {
        let mut active = clock::now();
        loop {
            // Settings are read again before the user is told to switch.
            let is_idle = active.elapsed() >= IDLE_AFTER;
            let is_synced = match self.round(is_idle && self.surveyed < active).await {
                Err(failure) if is_busy(&failure) || (self.applied.is_empty() && !failure.is_unreachable()) => {
                    return failure;
                }
                outcome => outcome.unwrap_or(false),
            };
            let is_active = !is_synced || self.context.status.borrow().source_active;
            if is_active {
                active = clock::now();
            }
            self.context.status.borrow_mut().state = match (is_synced, is_idle && !is_active) {
                (false, _) => State::Copying,
                (true, false) => State::Following,
                (true, true) => State::Ready,
            };
            sleep(ROUND_PAUSE).await;
        }
    }

    async fn finish(&mut self) -> Result<(), Failure> {
        let mut progress = (clock::now(), u64::MAX);
        let mut failures = 0;
        loop {
            let Err(failure) = self.try_finish().await else { return Ok(()) };
            let lag = self.context.status.borrow().lag;
            if lag < progress.1 {
                progress = (clock::now(), lag);
            }
            if !failure.is_unreachable() || progress.0.elapsed() > RETRY_TIMEOUT {
                return Err(failure);
            }
            sleep(BACKOFF.record_failure(&mut failures)).await;
        }
    }

    async fn try_finish(&mut self) -> Result<(), Failure> {
        self.partitions.values_mut().for_each(|one| one.is_synced = false);
        while !self.round(false).await? {}
        // One more round copies what has changed meanwhile.
        while !self.round(!self.context.options.once || self.surveyed.elapsed() > IDLE_AFTER).await? {}
        self.for_all(Step::Finish).await?;
        for settings in self.applied.values() {
            settings.apply(self.context, Stage::Final).await?;
        }
        self.locks.release(&self.context.target).await;
        self.context.status.borrow_mut().state = State::Finished;
        Ok(())
    }

    /// Returns whether every partition has reached the end that it had at the start.
    async fn round(&mut self, rereads_settings: bool) -> Result<bool, Failure> {
        let round = async {
            if self.unapplied.is_empty() {
                self.survey(rereads_settings).await?;
            }
            self.apply().await?;
            // One partition's failure does not hold up the others.
            let observed = self.for_all(Step::Observe).await;
            observed.and(self.for_all(Step::Copy).await)
        };
        let outcome = Box::pin(round).await;
        let is_active = |one: &Partition<'_>| one.has_changed || one.seen.has_clients || one.seen.has_open_transaction;
        let mut status = self.context.status.borrow_mut();
        status.errors = outcome.as_ref().err().map_or("", Failure::reason).lines().map(str::to_owned).collect();
        status.source_active = self.partitions.values().any(is_active);
        outcome.map(|()| self.partitions.values().all(|one| one.is_synced))
    }

    /// Lists the source, and reads the settings of all topics, or of those that are new or have more partitions.
    async fn survey(&mut self, reads_all: bool) -> Result<(), Failure> {
        let listing = self.source.list().await?;
        let mut unapplied = Vec::new();
        let mut names = BTreeSet::new();
        for (namespace, topics) in &listing {
            let known = self.applied.get(namespace).filter(|_| !reads_all);
            let is_known = |topic, count: u32| {
                known.and_then(|known| known.topics.get(topic)).is_some_and(|one| one["partitions"] == count)
            };
            let changed: Vec<_> = topics.iter().filter(|(topic, count)| !is_known(*topic, **count)).collect();
            if known.is_none() || !changed.is_empty() {
                unapplied.push(Settings::read(self.context, self.source, namespace, changed).await?);
            }
            for (topic, count) in topics.iter().filter(|(topic, _)| topic.is_persistent()) {
                names.extend(
                    (0..*count).map(|index| topic.with_partition(index)).chain((*count == 0).then(|| topic.clone())),
                );
            }
        }
        for (name, _) in self.partitions.extract_if(.., |name, _| !names.contains(name)) {
            self.context.warn(format!("{} was deleted in the source, and stays in the target", name.partitioned()));
        }
        for name in names {
            self.partitions.entry(name.clone()).or_insert_with(|| Partition::new(self.context, self.source, name));
        }
        self.unapplied = unapplied;
        if reads_all {
            self.surveyed = clock::now();
        }
        Ok(())
    }

    async fn apply(&mut self) -> Result<(), Failure> {
        for settings in self.unapplied.iter().filter(|settings| !self.applied.contains_key(&settings.name)) {
            settings.apply(self.context, Stage::Empty).await?;
        }
        for settings in self.applied.values().chain(&self.unapplied) {
            self.locks.acquire(&self.context.target, &settings.name).await?;
        }
        let switched = self.partitions.iter().filter(|(_, one)| one.log.has_foreign_entries());
        let switched: BTreeSet<_> = switched.map(|(name, _)| name.partitioned()).collect();
        for settings in &mut self.unapplied {
            settings.switched = settings.topics.keys().filter(|name| switched.contains(*name)).cloned().collect();
            settings.apply(self.context, Stage::Suspended).await?;
            self.source.copy_schemas(&settings.topics.keys().cloned().collect::<Vec<_>>()).await?;
        }
        for mut settings in self.unapplied.drain(..) {
            for (name, topic) in self.applied.remove(&settings.name).into_iter().flat_map(|known| known.topics) {
                settings.topics.entry(name).or_insert(topic);
            }
            self.applied.insert(settings.name.clone(), settings);
        }
        Ok(())
    }

    /// Runs a step for every partition. The error lists the failures, and is transient only if all are.
    async fn for_all(&mut self, step: Step) -> Result<(), Failure> {
        let jobs = if step == Step::Observe { REQUESTS_MAX } else { self.context.options.jobs };
        let outcomes: Vec<_> =
            stream::iter(self.partitions.values_mut()).map(|one| one.run(step)).buffer_unordered(jobs).collect().await;
        let mut status = self.context.status.borrow_mut();
        status.partitions = self.partitions.len();
        status.lag = self.partitions.values().map(Partition::lag).fold(0, u64::saturating_add);
        let mut failures: Vec<_> = outcomes.into_iter().filter_map(Result::err).collect();
        failures.sort_by_cached_key(|failure| (failure.is_unreachable(), failure.to_string()));
        let reasons = backup::first_lines(&failures.iter().map(Failure::to_string).collect::<Vec<_>>());
        failures.into_iter().next().map_or(Ok(()), |first| Err(first.map_reason(|_| reasons.trim().to_owned())))
    }
}
