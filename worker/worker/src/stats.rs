//! The status and the counters of this worker's instances.

use crate::follower::Follower;
use client::clock::wall_ms;
use client::task::lock;
use connectors::framework::Source;
use functions::host::{Level, shortened};
use functions::name::FunctionName;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, Weak};

const ERRORS_KEPT: usize = 10;
const LOG_LINES_KEPT: usize = 100;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Counts {
    pub received: u64,
    pub processed: u64,
    pub user_errors: u64,
    pub system_errors: u64,
    /// The sum over successful invocations.
    pub latency_ns: u64,
}

impl Counts {
    pub(crate) fn combine(self, other: Self, operator: fn(u64, u64) -> u64) -> Self {
        Self {
            received: operator(self.received, other.received),
            processed: operator(self.processed, other.processed),
            user_errors: operator(self.user_errors, other.user_errors),
            system_errors: operator(self.system_errors, other.system_errors),
            latency_ns: operator(self.latency_ns, other.latency_ns),
        }
    }

    pub(crate) fn average_latency_ms(self) -> Option<f64> {
        (self.processed > 0).then(|| self.latency_ns as f64 / 1e6 / self.processed as f64)
    }
}

/// An instance since it started on its worker. Workers exchange it as JSON.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Report {
    pub function: String,
    pub instance: u32,
    pub generation: String,
    pub worker: String,
    pub running: bool,
    pub error: String,
    pub restarts: u64,
    pub total: Counts,
    pub last_minute: Counts,
    /// Messages per second, over the last five.
    pub rate: f64,
    pub dead_letters: u64,
    pub last_invocation_ms: u64,
    pub cpu_ns: u64,
    pub memory_bytes: u64,
    pub state_bytes: u64,
    /// With their times, oldest first.
    pub user_errors: VecDeque<(u64, String)>,
    pub system_errors: VecDeque<(u64, String)>,
    pub logs: VecDeque<(u64, String, String)>,
    pub metrics: BTreeMap<String, f64>,
    /// Of a connector.
    pub activity: String,
    pub lag_messages: Option<u64>,
    pub lag_bytes: Option<u64>,
    pub has_gap: bool,
}

impl Report {
    pub(crate) fn record_user_error(&mut self, text: &str) {
        self.total.user_errors += 1;
        push(&mut self.user_errors, (wall_ms(), shortened(text).to_owned()), ERRORS_KEPT);
    }

    /// The instance has stopped, and will start again.
    pub(crate) fn record_system_error(&mut self, text: &str) {
        self.running = false;
        self.error = shortened(text).to_owned();
        self.total.system_errors += 1;
        self.restarts += 1;
        self.activity.clear();
        push(&mut self.system_errors, (wall_ms(), self.error.clone()), ERRORS_KEPT);
    }

    pub(crate) fn record_log(&mut self, level: Level, text: &str) {
        push(&mut self.logs, (wall_ms(), level.as_str().to_owned(), shortened(text).to_owned()), LOG_LINES_KEPT);
    }

    /// Without the texts that only the view of one function shows.
    fn summary(&mut self) -> Self {
        let logs = std::mem::take(&mut self.logs);
        let system_errors = std::mem::take(&mut self.system_errors);
        let summary = Self { user_errors: self.user_errors.back().cloned().into_iter().collect(), ..self.clone() };
        self.logs = logs;
        self.system_errors = system_errors;
        summary
    }
}

pub(crate) fn push<T>(items: &mut VecDeque<T>, item: T, kept: usize) {
    items.drain(..(items.len() + 1).saturating_sub(kept));
    items.push_back(item);
}

/// What other tasks see of an instance.
#[derive(Default)]
pub(crate) struct InstanceStats {
    report: Mutex<Report>,
    /// Serves queries of the state, while the instance has it loaded.
    pub state: Mutex<Weak<Follower>>,
    /// Takes webhooks, while the instance runs a source.
    pub source: Mutex<Option<Weak<dyn Source>>>,
}

impl InstanceStats {
    pub(crate) fn report(&self) -> MutexGuard<'_, Report> {
        lock(&self.report)
    }
}

pub(crate) type InstanceKey = (FunctionName, u32);

#[derive(Default)]
pub(crate) struct Registry(pub Mutex<BTreeMap<InstanceKey, Arc<InstanceStats>>>);

impl Registry {
    pub(crate) fn reports(&self, selector: &str) -> Vec<Report> {
        let select = |stats: &Arc<InstanceStats>| match stats.report() {
            report if report.function == selector => Some(report.clone()),
            mut report => selects(selector, &report.function).then(|| report.summary()),
        };
        lock(&self.0).values().filter_map(select).collect()
    }

    pub(crate) fn source(&self, name: &FunctionName) -> Option<Arc<dyn Source>> {
        lock(&lock(&self.0).get(&(name.clone(), 0))?.source).as_ref()?.upgrade()
    }

    pub(crate) fn state(&self, name: &FunctionName, function_id: &str) -> Option<Arc<Follower>> {
        let instances = lock(&self.0);
        let of_function = instances.range((name.clone(), 0)..=(name.clone(), u32::MAX)).map(|(_, stats)| stats);
        of_function
            .filter(|stats| stats.report().generation.starts_with(function_id))
            .find_map(|stats| lock(&stats.state).upgrade())
    }
}

/// A selector is the full name of a function, or a prefix that is empty or ends with a slash.
pub(crate) fn selects(selector: &str, function: &str) -> bool {
    selector.is_empty() || selector == function || (selector.ends_with('/') && function.starts_with(selector))
}
