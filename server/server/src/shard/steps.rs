//! Step timing on the node thread: exports the longest step, and logs slow ones with their tenant.
//!
//! A step is one input, one round of deadlines or one round of effects; no other tenant is served while it runs. Steps are timed
//! with the clock readings that the shard takes anyway. Only for a step that seems long is the thread's CPU time read, so that
//! time spent preempted is not blamed on a tenant.
//!
//! **Invariants**
//! - I1  short steps read the CPU time at most once per [`SAMPLE_EVERY`], however many there are.
//! - I2  at most [`LINES_MAX`] slow steps are logged per [`WINDOW`]; all are counted.

use crate::metrics::ShardMetrics;
use crate::node_handle::ShardInput;
use api::io::{ClientInput, ConnId};
use base::{Mono, TopicName};
use broker::Broker;
use context::scheduling::SchedulingClass;
use node::{Input, RelayInput};
use std::sync::Arc;
use std::time::Duration;

/// A step that uses more CPU time than this is counted and logged.
const SLOW: Duration = Duration::from_millis(50);
/// The CPU time of a preempted step is overestimated by at most this much.
const SAMPLE_EVERY: Duration = context::limits::cpu::LONG_STEP;
/// The gauge covers the current window and the one before it.
const WINDOW: Duration = Duration::from_secs(60);
const LINES_MAX: u32 = 10;
/// Characters of a request path that are logged.
const PATH_CHARS_MAX: usize = 200;

/// What a step handles.
#[derive(Debug, Default)]
pub(super) struct Step {
    kind: &'static str,
    source: Source,
}

#[derive(Debug, Default)]
enum Source {
    #[default]
    Node,
    /// Its tenant is looked up only if the step is slow.
    Connection(ConnId),
    /// For a connection that the step removes.
    Tenant(SchedulingClass),
    Request(String),
}

impl Step {
    pub(super) fn internal(kind: &'static str) -> Self {
        Self { kind, source: Source::Node }
    }

    pub(super) fn written(conn: ConnId) -> Self {
        Self { kind: "dispatch", source: Source::Connection(conn) }
    }

    pub(super) fn of(input: &ShardInput, broker: &Broker) -> Self {
        let (kind, source) = match input {
            ShardInput::Frames { conn, .. }
            | ShardInput::Requests { conn, .. }
            | ShardInput::Node(Input::Relay(RelayInput::Serve { conn }))
            | ShardInput::Node(Input::Client(ClientInput::Frames { conn, .. } | ClientInput::Requests { conn, .. })) => {
                ("commands", Source::Connection(*conn))
            }
            ShardInput::Node(Input::Client(ClientInput::Written { conn, .. })) => return Self::written(*conn),
            ShardInput::ConnClosed { conn } => ("disconnect", Source::Tenant(broker.share_of_connection(*conn).class)),
            ShardInput::ConnOpened { .. } | ShardInput::ApiClientOpened { .. } | ShardInput::RemoteOpened { .. } => {
                ("connect", Source::Node)
            }
            ShardInput::Http { request, .. } => {
                ("admin", Source::Request(request.path.chars().take(PATH_CHARS_MAX).collect()))
            }
            ShardInput::Node(Input::Disk(_)) => ("storage", Source::Node),
            ShardInput::Node(Input::Meta { .. } | Input::MetaEvents(_)) => ("metadata", Source::Node),
            ShardInput::Region(..) | ShardInput::Node(Input::Lane { .. }) => ("replication", Source::Node),
            ShardInput::Peer(..) | ShardInput::Mailbox | ShardInput::Node(Input::Shard { .. }) => {
                ("peer", Source::Node)
            }
            ShardInput::Node(_) | ShardInput::FindAddress { .. } | ShardInput::JobDone(..) | ShardInput::Shutdown => {
                ("other", Source::Node)
            }
        };
        Self { kind, source }
    }
}

/// A slow step that is to be logged.
#[derive(Debug)]
pub(super) struct SlowStep {
    step: Step,
    cpu: Duration,
}

impl SlowStep {
    /// `topic` is the largest one that the step touched.
    pub(super) fn log(&self, broker: &Broker, topic: Option<&TopicName>) {
        let (class, path) = match &self.step.source {
            Source::Node => (None, None),
            Source::Connection(conn) => (Some(broker.share_of_connection(*conn).class), None),
            Source::Tenant(class) => (Some(*class), None),
            Source::Request(path) => (None, Some(path.as_str())),
        };
        let tenant = topic.map(TopicName::tenant).or_else(|| broker.tenant_of(class?));
        tracing::warn!(
            kind = self.step.kind,
            tenant = tenant.map(tracing::field::display),
            topic = topic.map(tracing::field::display),
            path,
            cpu_ms = u64::try_from(self.cpu.as_millis()).unwrap_or(u64::MAX),
            "slow step on the node thread: all tenants waited for it"
        );
    }
}

/// Times consecutive steps and exports the results.
pub(super) struct StepMonitor {
    metrics: Arc<ShardMetrics>,
    /// If it returns `None`, elapsed time is used.
    cpu_time: fn() -> Option<Duration>,
    /// The last reading of the CPU time.
    sample: Option<Duration>,
    sample_due: Mono,
    running: Option<(Mono, Step)>,
    /// The connection and the CPU time of the last step, until they are taken.
    pub(super) ended: Option<(Option<ConnId>, Duration)>,
    window_end: Mono,
    /// The longest step of the previous window.
    longest_before: Duration,
    /// The longest step of the current window.
    longest: Duration,
    /// Slow steps logged in the current window.
    lines: u32,
    slow_total: u32,
}

impl StepMonitor {
    pub(super) fn new(metrics: Arc<ShardMetrics>, cpu_time: fn() -> Option<Duration>) -> Self {
        Self {
            metrics,
            cpu_time,
            sample: None,
            sample_due: Mono(0),
            running: None,
            ended: None,
            window_end: Mono(0),
            longest_before: Duration::ZERO,
            longest: Duration::ZERO,
            lines: 0,
            slow_total: 0,
        }
    }

    /// Ends the running step, if any, and starts `next`. Returns the ended step if it is to be logged.
    pub(super) fn switch(&mut self, now: Mono, next: Option<Step>) -> Option<SlowStep> {
        if now >= self.window_end {
            self.begin_window(now);
        }
        let sample_before = self.sample;
        if now >= self.sample_due {
            self.sample = (self.cpu_time)();
            self.sample_due = now + SAMPLE_EVERY; // I1
        }

        let ended = self.running.take();
        self.running = next.map(|step| (now, step));
        let (start, step) = ended?;

        let elapsed = now.since(start);
        let cpu = match (sample_before, self.sample) {
            // A step this long has outlasted the sampling interval, so the sample is fresh.
            (Some(before), Some(after)) if elapsed >= SAMPLE_EVERY => elapsed.min(after.saturating_sub(before)),
            _ => elapsed,
        };
        let conn = if let Source::Connection(conn) = step.source { Some(conn) } else { None };
        self.ended = Some((conn, cpu));

        let is_slow = cpu > SLOW;
        if is_slow {
            self.slow_total = self.slow_total.saturating_add(1);
        }
        if is_slow || cpu > self.longest {
            self.longest = self.longest.max(cpu);
            self.export();
        }
        if !is_slow || self.lines >= LINES_MAX {
            return None; // I2
        }
        self.lines += 1;
        Some(SlowStep { step, cpu })
    }

    fn begin_window(&mut self, now: Mono) {
        let has_skipped_a_window = now >= self.window_end + WINDOW;
        self.longest_before = if has_skipped_a_window { Duration::ZERO } else { self.longest };
        self.longest = Duration::ZERO;
        self.window_end = now + WINDOW;
        self.lines = 0;
        self.export();
    }

    fn export(&self) {
        self.metrics.longest_step_seconds.set(self.longest_before.max(self.longest).as_secs_f64());
        self.metrics.slow_steps.set(f64::from(self.slow_total));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cpu::thread_cpu_time;
    use crate::metrics::ServerMetrics;
    use base::RegionName;
    use std::cell::Cell;

    thread_local! {
        static CPU: Cell<Duration> = const { Cell::new(Duration::ZERO) };
        static READS: Cell<u32> = const { Cell::new(0) };
    }

    struct Fixture {
        monitor: StepMonitor,
        metrics: ServerMetrics,
        now: Mono,
    }

    impl Fixture {
        fn new() -> Self {
            let cpu_time = || {
                READS.set(READS.get() + 1);
                Some(CPU.get())
            };
            let metrics = ServerMetrics::new(&RegionName::parse("east").unwrap());
            let [_, shard, _] = [(); 3].map(|()| metrics.add_shard());
            Self { monitor: StepMonitor::new(shard, cpu_time), metrics, now: Mono(1) }
        }

        fn run(&mut self, elapsed_us: u64, cpu_us: u64) -> Option<SlowStep> {
            assert!(self.monitor.switch(self.now, Some(Step::internal("timers"))).is_none());
            self.now = self.now + Duration::from_micros(elapsed_us);
            CPU.set(CPU.get() + Duration::from_micros(cpu_us));
            self.monitor.switch(self.now, None)
        }

        /// The longest step in seconds and the number of slow steps.
        fn exported(&self) -> Vec<String> {
            let text = self.metrics.text();
            let steps = text.lines().filter(|line| line.contains("_step"));
            steps.filter_map(|line| Some(line.split_once("} ")?.1.to_owned())).collect()
        }
    }

    #[test]
    fn a_step_is_slow_by_its_cpu_time_and_not_because_it_was_preempted() {
        let mut fixture = Fixture::new();
        assert!(fixture.run(900_000, 20_000).is_none());
        assert_eq!(fixture.exported(), ["0.02", "0"]);
        let slow = fixture.run(900_000, 70_000).unwrap();
        assert_eq!((slow.step.kind, slow.cpu), ("timers", Duration::from_millis(70)));
        assert_eq!(fixture.exported(), ["0.07", "1"]);
    }

    #[test]
    fn the_longest_step_is_exported_for_at_least_a_window_and_then_forgotten() {
        let mut fixture = Fixture::new();
        fixture.run(30_000, 30_000);
        for expected in ["0.03", "0.001"] {
            fixture.now = fixture.now + WINDOW;
            fixture.run(1_000, 1_000);
            assert_eq!(fixture.exported(), [expected, "0"]);
        }
    }

    #[test]
    fn short_steps_rarely_read_the_cpu_time() {
        let mut fixture = Fixture::new();
        assert!((0..10_000).all(|_| fixture.run(10, 10).is_none()));
        assert_eq!(READS.get(), 21, "StepMonitor I1: one reading per 5 ms");
    }

    #[test]
    fn many_slow_steps_are_all_counted_and_few_are_logged() {
        let mut fixture = Fixture::new();
        let logged = (0..100).filter_map(|_| fixture.run(60_000, 60_000)).count();
        assert_eq!((logged, fixture.exported()[1].as_str()), (LINES_MAX as usize, "100"), "StepMonitor I2");
        fixture.now = fixture.now + WINDOW;
        assert!(fixture.run(60_000, 60_000).is_some());
    }

    #[test]
    fn the_cpu_time_of_this_thread_grows_while_it_works() {
        let start = thread_cpu_time().unwrap();
        assert!((0..10_000_000).any(|_| thread_cpu_time().unwrap() > start));
    }
}
