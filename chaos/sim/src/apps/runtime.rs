//! A deterministic executor for the applications' tasks, and their view of the world.
//!
//! There are no wakers: after any input, the world polls every task in the order of creation. A task acts through [`Effect`]s.

use crate::client::Session;
use crate::history::apps::AppHistory;
use crate::history::operations::{Action, Operations};
use crate::history::scale::Path;
use crate::host::WALL_START_MS;
use crate::queue::{MS, SECOND, Time};
use crate::tcp::SharedStream;
use admin::{HttpId, HttpResponse, Method};
use base::{LedgerId, Rng};
use bytes::Bytes;
use std::cell::{RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

/// Interval at which [`App::wait_for`] evaluates its condition.
const CHECK_INTERVAL: Time = 500 * MS;

/// A fault that begins only while a standby has a ready verdict, and nothing else has failed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Drill {
    /// The primary is cut off, paused or down for longer than an election may take.
    IsolatePrimary,
    /// A region stops, and loses its disks.
    Destroy { region: usize },
}

/// What the applications ask of the world.
pub(crate) enum Effect {
    /// Sessions are numbered in the order of this effect, and are the run's only clients.
    Dial(Session),
    Send {
        session: usize,
        bytes: Vec<Bytes>,
    },
    Close {
        session: usize,
    },
    Http {
        id: HttpId,
        region: usize,
        node: u64,
        method: Method,
        path: String,
        query: String,
        body: Bytes,
    },
    Connect(SharedStream),
    /// An application has written, read or closed.
    SocketChanged(SharedStream),
    /// Breaks one of the open connections.
    BreakConnection,
    /// Freezes the node that owns a topic.
    PauseOwner {
        region: usize,
        topic: String,
        for_time: Time,
    },
    /// Crashes and restarts every node.
    RestartAll,
    /// Starts a planned move of the primary region.
    Switchover {
        to: usize,
    },
    /// Replaces the primary region without its help.
    Failover,
    /// Sets [`Shared::drill_ends_at`] if the drill begins.
    Drill(Drill),
    /// Copies the disks of a region, if it is running.
    Snapshot {
        region: usize,
    },
    /// Starts a destroyed region under its name, on that copy or else on empty disks.
    Rebuild {
        region: usize,
    },
    /// Starts a region with a new name in the place of a destroyed one, and registers it with all voters.
    Replace {
        region: usize,
    },
    /// Crashes and restarts one node.
    Crash {
        region: usize,
        node: u64,
    },
    AdvanceWallClocks {
        by_ms: i64,
    },
    /// Removes an object of the first region's store, or without one damages some of the `stored` entries on all disks. It adds
    /// the entries to [`Shared::destroyed`].
    LoseData {
        stored: Vec<base::Position>,
    },
    /// Requests [`Shared::unlisted_ledgers`].
    FindUnlistedLedgers,
    Trace(String),
}

/// How far the run is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Setup,
    /// The applications are ready for the faults.
    Ready,
    Faults,
    /// No new fault begins.
    Healed,
}

/// The state that the tasks share with the world.
pub(crate) struct Shared {
    /// The entries that [`Effect::LoseData`] has destroyed.
    pub(crate) destroyed: BTreeSet<base::Position>,
    pub(crate) now: Time,
    pub(crate) step: u64,
    pub(crate) stage: Stage,
    /// The newest primary region, if the namespace has one.
    pub(crate) primary: Option<usize>,
    /// The new primary, from a protected namespace's first failover until the two regions are connected.
    pub(crate) taken_over_by: Option<usize>,
    pub(crate) region_names: Vec<&'static str>,
    /// A new region whose addresses the operator has not given to the clients yet.
    pub(crate) unannounced_region: Option<usize>,
    /// The clients must go on working after the planned faults.
    pub(crate) has_drills: bool,
    /// When the election of a drill that has just begun is overdue.
    pub(crate) drill_ends_at: Option<Time>,
    /// When a Kafka transaction was last committed.
    pub(crate) committed_at: Option<Time>,
    /// Workloads that have not finished their setup, that have not ended, and that wait for a restart of all nodes.
    in_setup: usize,
    running: usize,
    awaiting_restart: usize,
    restarts: u64,
    pub(crate) effects: Vec<Effect>,
    /// Pending HTTP requests; a response comes with its step.
    pub(crate) http: BTreeMap<HttpId, Option<(HttpResponse, u64)>>,
    /// Ledgers in the metadata that no topic lists.
    pub(crate) unlisted_ledgers: Option<Vec<LedgerId>>,
    pub(crate) reached: BTreeSet<Path>,
    pub(super) limits_memory: bool,
    pub(super) sessions: usize,
    pub(super) http_requests: u64,
    rng: Rng,
    is_traced: bool,
    /// The earliest deadline of any task.
    deadline: Option<Time>,
    spawned: Vec<Task>,
    /// The new status of the task that is being polled.
    status: Option<String>,
}

struct Task {
    /// The history of its workload.
    history: Rc<RefCell<AppHistory>>,
    name: String,
    /// Its last problem, for the report of a run that does not finish.
    status: String,
    status_step: u64,
    future: Pin<Box<dyn Future<Output = ()>>>,
}

/// Tells when a task has ended.
pub(super) struct TaskHandle(Rc<()>);

/// A task's handle to the world.
#[derive(Clone)]
pub(crate) struct App {
    shared: Rc<RefCell<Shared>>,
    /// Each workload has its own.
    history: Rc<RefCell<AppHistory>>,
    operations: Rc<RefCell<Operations>>,
}

impl App {
    pub(crate) fn shared(&self) -> RefMut<'_, Shared> {
        self.shared.borrow_mut()
    }

    pub(crate) fn history(&self) -> RefMut<'_, AppHistory> {
        self.history.borrow_mut()
    }

    pub(crate) fn operations(&self) -> RefMut<'_, Operations> {
        self.operations.borrow_mut()
    }

    /// Records the start of an operator's action, and returns its index.
    pub(super) fn begin_operation(&self, action: Action) -> usize {
        self.operations().begin(action, self.step(), self.now())
    }

    pub(super) fn end_operation(&self, index: usize) {
        self.operations().list[index].end(self.step(), self.now());
    }

    /// Pauses the owner of a topic for long enough to be replaced, unless the faults have ended.
    pub(super) fn pause_owner(&self, region: usize, topic: &str) {
        if self.is_healed() {
            return;
        }
        let app = self.clone();
        let for_time = self.range(3 * SECOND, 7 * SECOND);
        let operation = self.begin_operation(Action::Pause { region });
        self.emit(Effect::PauseOwner { region, topic: topic.to_owned(), for_time });
        self.spawn("pause", async move {
            app.sleep(for_time).await;
            app.end_operation(operation);
        });
    }

    /// The primary region, as a DNS name that follows it would tell.
    pub(crate) fn primary(&self) -> Option<usize> {
        self.shared().primary
    }

    /// The region to connect to: the primary, if there is one.
    pub(super) fn region_or(&self, default: usize) -> usize {
        self.primary().unwrap_or(default)
    }

    /// The region that serves what this workload addresses to `region`.
    pub(super) fn route(&self, region: usize) -> usize {
        if self.history().has_one_log { self.region_or(region) } else { region }
    }

    pub(super) fn name_of(&self, region: usize) -> &'static str {
        self.shared().region_names[region]
    }

    pub(super) fn now(&self) -> Time {
        self.shared().now
    }

    pub(super) fn step(&self) -> u64 {
        self.shared().step
    }

    /// The true wall clock.
    pub(super) fn wall_ms(&self) -> u64 {
        WALL_START_MS + self.now() / MS
    }

    pub(super) fn is_healed(&self) -> bool {
        self.shared().stage == Stage::Healed
    }

    pub(super) fn range(&self, low: u64, high: u64) -> u64 {
        self.shared().rng.range(low, high)
    }

    pub(super) fn index(&self, count: usize) -> usize {
        usize::try_from(self.shared().rng.below(count as u64)).unwrap_or(0)
    }

    pub(super) fn percent(&self, percent: u64) -> bool {
        self.shared().rng.percent(percent)
    }

    pub(super) fn emit(&self, effect: Effect) {
        self.shared().effects.push(effect);
    }

    pub(super) fn trace(&self, text: fmt::Arguments<'_>) {
        if self.shared().is_traced {
            self.emit(Effect::Trace(text.to_string()));
        }
    }

    /// Records a refusal for lack of memory. Returns false if the run has no such quota.
    pub(super) fn accept_refusal(&self, path: Path) -> bool {
        let mut shared = self.shared();
        shared.reached.insert(path);
        shared.limits_memory
    }

    /// Records why the current task makes no progress.
    pub(super) fn set_status(&self, status: String) {
        self.trace(format_args!("{status}"));
        self.shared().status = Some(status);
    }

    pub(super) fn spawn(&self, name: impl Into<String>, future: impl Future<Output = ()> + 'static) -> TaskHandle {
        let handle = Rc::new(());
        let alive = Rc::clone(&handle);
        let future = Box::pin(async move {
            future.await;
            drop(alive);
        });
        self.shared().spawned.push(Task {
            history: Rc::clone(&self.history),
            name: name.into(),
            status: String::new(),
            status_step: 0,
            future,
        });
        TaskHandle(handle)
    }

    pub(super) async fn join(&self, tasks: Vec<TaskHandle>) {
        self.until(Time::MAX, || tasks.iter().all(|task| Rc::strong_count(&task.0) == 1).then_some(())).await;
    }

    /// Waits until `ready`, which must be cheap, returns a value; `None` at the deadline.
    pub(super) async fn until<T>(&self, deadline: Time, mut ready: impl FnMut() -> Option<T>) -> Option<T> {
        poll_fn(|_| {
            let value = ready();
            let mut shared = self.shared();
            if value.is_some() || shared.now >= deadline {
                return Poll::Ready(value);
            }
            shared.deadline = Some(shared.deadline.map_or(deadline, |earliest| earliest.min(deadline)));
            Poll::Pending
        })
        .await
    }

    pub(super) async fn sleep(&self, time: Time) {
        self.until(self.now() + time, || None::<()>).await;
    }

    /// Sleeps for a random time.
    pub(super) async fn pause(&self, longest: Time) {
        self.sleep(self.range(1, longest)).await;
    }

    /// Ends this workload's setup, and waits for the faults to begin.
    pub(super) async fn begin_faults(&self) {
        self.shared().in_setup -= 1;
        if self.shared().in_setup == 0 {
            self.shared().stage = Stage::Ready;
        }
        self.until(Time::MAX, || (self.shared().stage > Stage::Ready).then_some(())).await;
    }

    pub(super) async fn wait_for_healing(&self) {
        self.until(Time::MAX, || self.is_healed().then_some(())).await;
    }

    /// Crashes and restarts every node, as soon as each other workload has ended or has called this too.
    pub(super) async fn restart_all(&self) {
        let restarts = self.shared().restarts;
        self.shared().awaiting_restart += 1;
        let has_restarted = || {
            let mut shared = self.shared();
            if shared.awaiting_restart == shared.running {
                shared.awaiting_restart = 0;
                shared.restarts += 1;
                shared.effects.push(Effect::RestartAll);
            }
            (shared.restarts > restarts).then_some(())
        };
        self.until(Time::MAX, has_restarted).await;
    }

    /// Waits until all other workloads have ended.
    pub(super) async fn wait_for_other_workloads(&self) {
        self.shared().running -= 1;
        self.until(Time::MAX, || (self.shared().running == 0).then_some(())).await;
        self.shared().running += 1;
    }

    /// Waits until `missing` finds nothing.
    pub(super) async fn wait_for(&self, mut missing: impl AsyncFnMut() -> Option<String>) {
        while let Some(text) = missing().await {
            self.set_status(text);
            self.sleep(CHECK_INTERVAL).await;
        }
        // A run that another workload keeps from ending must not report this wait as a cause.
        self.shared().status = Some(String::new());
    }

    /// Waits until every ledger belongs to a topic.
    pub(super) async fn wait_for_no_unlisted_ledger(&self) {
        let unlisted = async || {
            self.emit(Effect::FindUnlistedLedgers);
            let ledgers = self.until(Time::MAX, || self.shared().unlisted_ledgers.take()).await?;
            (!ledgers.is_empty()).then(|| format!("no topic lists the ledgers {ledgers:?}"))
        };
        self.wait_for(unlisted).await;
    }
}

/// The tasks of a run.
pub(crate) struct Runtime {
    pub(crate) app: App,
    tasks: Vec<Task>,
    workloads: Vec<App>,
    /// The remaining tasks of a workload are dropped when it ends.
    pub(super) stops_finished: bool,
}

impl Runtime {
    pub(super) fn new(rng: Rng, is_traced: bool) -> Self {
        let shared = Shared {
            taken_over_by: None,
            region_names: Vec::new(),
            unannounced_region: None,
            has_drills: false,
            drill_ends_at: None,
            committed_at: None,
            now: 0,
            step: 0,
            stage: Stage::Setup,
            primary: None,
            in_setup: 0,
            running: 0,
            awaiting_restart: 0,
            restarts: 0,
            effects: Vec::new(),
            http: BTreeMap::new(),
            unlisted_ledgers: None,
            destroyed: BTreeSet::new(),
            reached: BTreeSet::new(),
            limits_memory: false,
            sessions: 0,
            http_requests: 0,
            rng,
            is_traced,
            deadline: None,
            spawned: Vec::new(),
            status: None,
        };
        Self {
            app: App { shared: Rc::new(RefCell::new(shared)), history: Rc::default(), operations: Rc::default() },
            tasks: Vec::new(),
            workloads: Vec::new(),
            stops_finished: false,
        }
    }

    /// Starts a workload with a history of its own.
    pub(super) fn add_workload(&mut self, name: &'static str, run: impl AsyncFnOnce(App) + 'static) {
        let history = Rc::new(RefCell::new(AppHistory { name, ..AppHistory::default() }));
        let app = App { history, ..self.app.clone() };
        app.shared().in_setup += 1;
        app.shared().running += 1;
        self.workloads.push(app.clone());
        app.clone().spawn(name, async move {
            run(app.clone()).await;
            app.history().is_finished = true;
            app.shared().running -= 1;
        });
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.workloads.iter().all(|app| app.history().is_finished)
    }

    pub(crate) fn record_revived_tail(&self, log: &str) {
        for app in &self.workloads {
            app.history().kafka.revived_tails.insert(log.to_owned());
        }
    }

    pub(crate) fn take_histories(&self) -> Vec<AppHistory> {
        self.workloads.iter().map(|app| app.history.take()).collect()
    }

    /// Polls every task, and returns the next deadline.
    pub(crate) fn poll(&mut self) -> Option<Time> {
        let mut context = Context::from_waker(Waker::noop());
        self.app.shared().deadline = None;
        let mut next = 0;
        loop {
            self.tasks.append(&mut self.app.shared().spawned);
            let Some(task) = self.tasks.get_mut(next) else { break };
            let is_stopped = self.stops_finished && task.history.borrow().is_finished;
            let is_done = is_stopped || task.future.as_mut().poll(&mut context).is_ready();
            let step = self.app.step();
            if let Some(status) = self.app.shared().status.take() {
                task.status = status;
                task.status_step = step;
            }
            if is_done {
                self.tasks.remove(next);
            } else {
                next += 1;
            }
        }
        self.app.shared().deadline.filter(|deadline| *deadline != Time::MAX)
    }

    /// The last problem of each task that has had one, the most recent first.
    pub(crate) fn status(&self) -> String {
        let mut troubled: Vec<&Task> = self.tasks.iter().filter(|task| !task.status.is_empty()).collect();
        troubled.sort_by_key(|task| std::cmp::Reverse(task.status_step));
        troubled.iter().map(|task| format!("\n    {}: {}", task.name, task.status)).collect()
    }
}
