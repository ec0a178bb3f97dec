//! Starts and stops instances until this worker runs those that are placed on it, and samples their use of resources.

use crate::instance::Instance;
use crate::stats::{Counts, InstanceKey, InstanceStats, Report, push};
use crate::usage::Amounts;
use crate::worker::Worker;
use client::clock::now;
use client::task::{Task, lock};
use functions::catalog::Function;
use functions::placement::{Assignment, place};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// An instance may take this long to commit its work when it is stopped.
const GRACE: Duration = Duration::from_secs(3);
/// During a switchover it cannot commit, and the switchover waits for it.
const SWITCHOVER_GRACE: Duration = Duration::from_millis(100);
const EVICTION_TIME: Duration = Duration::from_secs(60);

struct Running {
    function: Arc<Function>,
    regions: Vec<String>,
    stats: Arc<InstanceStats>,
    /// Stops the instance within the given time.
    stop: watch::Sender<Option<Duration>>,
    task: Task,
    evicted_until: Option<Instant>,
    samples: VecDeque<Counts>,
    started: Instant,
    sampled: Instant,
    billed_cpu_ns: u64,
}

pub(crate) struct Scheduler {
    worker: Arc<Worker>,
    running: BTreeMap<InstanceKey, Running>,
    memory_bytes_max: u64,
}

impl Scheduler {
    pub(crate) fn new(worker: Arc<Worker>) -> Self {
        Self { memory_bytes_max: worker.settings.memory_bytes(), worker, running: BTreeMap::new() }
    }

    pub(crate) async fn run(&mut self) {
        let mut changes = self.worker.region.changes.subscribe();
        let mut ticks = tokio::time::interval(SAMPLE_INTERVAL);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let _cleanup = Task::spawn(crate::source_cleanup::follow_namespaces(Arc::clone(&self.worker)));
        changes.mark_changed();
        loop {
            tokio::select! {
                _ = changes.changed() => self.reconcile(),
                _ = ticks.tick() => {
                    self.running.values_mut().for_each(|running| running.sample(&self.worker));
                    self.limit_memory();
                    if self.running.values().any(Running::has_ended) {
                        self.reconcile();
                    }
                }
            }
        }
    }

    fn reconcile(&mut self) {
        let worker = &self.worker;
        let view = worker.region.view();
        let here = Assignment::Worker(worker.identity.id.clone());
        let namespaces: BTreeMap<_, _> = view.namespaces.iter().map(|namespace| (&namespace.name, namespace)).collect();
        let mut wanted = BTreeMap::new();
        let functions = worker.catalogs.functions(&worker.region);
        for (function, assignments) in place(&view, &worker.region.workers(), &worker.denials(), functions) {
            let own = (0..).zip(assignments).filter(|(_, assignment)| *assignment == here);
            wanted.extend(own.map(|(index, _)| ((function.name.clone(), index), Arc::clone(&function))));
        }
        self.running.retain(|key @ (name, index), running| {
            let namespace = namespaces.get(&name.namespace);
            let is_wanted =
                wanted.get(key).is_some_and(|next| next.generation(*index) == running.function.generation(*index))
                    && namespace.is_some_and(|namespace| namespace.clusters == running.regions);
            if !is_wanted {
                running.evicted_until = None;
                running.stop.send_replace(Some(if namespace.is_some_and(|view| view.moving) {
                    SWITCHOVER_GRACE
                } else {
                    GRACE
                }));
            }
            let has_ended = running.has_ended();
            if has_ended {
                running.sample(worker);
                lock(&worker.instances.0).remove(key);
            }
            !has_ended
        });
        for (key, function) in wanted {
            let index = key.1;
            let regions = &namespaces[&function.name.namespace].clusters;
            self.running.entry(key).or_insert_with(|| Running::start(worker, function, index, regions.clone()));
        }
    }

    /// While the instances take more than the worker's memory, stops the largest one of the tenant that takes most.
    fn limit_memory(&mut self) {
        let mut tenants = BTreeMap::<_, (u64, Vec<_>)>::new();
        for ((name, _), running) in self.running.iter_mut().filter(|(_, running)| running.evicted_until.is_none()) {
            let (total, instances) = tenants.entry(name.namespace.tenant()).or_default();
            let bytes = running.stats.report().memory_bytes;
            *total += bytes;
            instances.push((bytes, running));
        }
        while tenants.values().map(|(total, _)| total).sum::<u64>() > self.memory_bytes_max {
            let Some((total, instances)) = tenants.values_mut().max_by_key(|(total, _)| *total) else { return };
            instances.sort_by_key(|(bytes, _)| *bytes);
            let Some((bytes, largest)) = instances.pop() else { return };
            *total -= bytes;
            largest.stop.send_replace(Some(Duration::ZERO));
            largest.evicted_until = Some(now() + EVICTION_TIME);
            let reason =
                "stopped for a minute, because the worker is out of memory; add workers, or raise their --memory";
            tracing::warn!(function = %largest.function.name, "{reason}");
            largest.stats.report().record_system_error(reason);
        }
    }

    pub(crate) async fn stop_all(mut self) {
        self.running.values().for_each(|running| _ = running.stop.send_replace(Some(GRACE)));
        for running in self.running.values_mut() {
            running.task.join().await;
            running.sample(&self.worker);
        }
    }
}

impl Running {
    fn start(worker: &Arc<Worker>, function: Arc<Function>, index: u32, regions: Vec<String>) -> Self {
        let stats = Arc::new(InstanceStats::default());
        let (stop, stop_signal) = watch::channel(None);
        *stats.report() = Report {
            function: function.name.to_string(),
            instance: index,
            generation: function.generation(index),
            worker: worker.identity.id.clone(),
            error: "starting".to_owned(),
            ..Report::default()
        };
        lock(&worker.instances.0).insert((function.name.clone(), index), Arc::clone(&stats));
        let instance = Instance {
            worker: Arc::clone(worker),
            slots: worker.slots.of(function.name.namespace.tenant()),
            function: Arc::clone(&function),
            index,
            regions: regions.clone(),
            stats: Arc::clone(&stats),
            stop: stop_signal,
        };
        let changes = worker.region.changes.clone();
        let task = Task::spawn(async move {
            crate::instance::run(instance).await;
            changes.send_replace(());
        });
        let samples = [Counts::default()].into();
        Self {
            function,
            regions,
            stats,
            stop,
            task,
            evicted_until: None,
            samples,
            started: now(),
            sampled: now(),
            billed_cpu_ns: 0,
        }
    }

    fn has_ended(&self) -> bool {
        self.stop.is_closed() && self.evicted_until.is_none_or(|until| until < now())
    }

    fn sample(&mut self, worker: &Worker) {
        // An instance reports nothing while it loads its state.
        let state = lock(&self.stats.state).upgrade();
        let loaded_bytes = state.map_or(0, |follower| follower.rows.lock().bytes());
        let mut report = self.stats.report();
        report.memory_bytes = report.memory_bytes.max(loaded_bytes);
        let total = report.total;
        let elapsed = std::mem::replace(&mut self.sampled, now()).elapsed();
        let since = |seconds: usize| {
            total.combine(self.samples[self.samples.len().saturating_sub(seconds)], u64::saturating_sub)
        };
        report.last_minute = since(60);
        report.rate = since(5).received as f64 / 5.0;
        let amounts = Amounts {
            invocations: since(1).processed.saturating_add(since(1).user_errors),
            cpu_ns: report.cpu_ns - std::mem::replace(&mut self.billed_cpu_ns, report.cpu_ns),
            memory_kib_ms: (report.memory_bytes >> 10) * elapsed.as_millis() as u64,
        };
        worker.usage.add(&self.function.name.namespace, self.started, amounts);
        push(&mut self.samples, total, 60);
    }
}
