//! Runs the tasks of each process (`node::tasks`) as the server's thread pools do, and moves the bytes of their sockets.
//!
//! A task that is woken runs after a random delay, and its calls reach its shard after another. Tasks pause and die with their
//! process.

mod host;
mod http;
mod kafka;
mod listeners;
mod service;
pub(super) mod sockets;

use super::{Event, World};
use crate::host::{ShardRef, render_body};
use crate::queue::{MS, Time};
use crate::tcp::{Direction, SharedStream};
use admin::{HttpId, HttpResponse};
use api::io::ConnId;
use base::{Mono, Now, Rng};
use node::Input;
use node::tasks::kafka::{RequestMemoryPool, ShareSessions};
use node::tasks::{Inbox, InboxItem, Inboxes, ShardCall};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Poll, Wake, Waker};

pub(super) use host::start as start_host;

/// The usual longest wait for a thread, and that of one wait in a hundred.
const DELAY: Time = MS / 2;
const LONG_DELAY: Time = 20 * MS;
/// Above the ids of all other HTTP requests.
const FIRST_HTTP_ID: u64 = 1 << 50;

/// The task of a connection has the id of its socket.
type TaskId = usize;

pub(super) enum TaskEvent {
    Run(TaskId),
    Timer(TaskId),
    Calls { to: ShardRef, calls: Vec<ShardCall> },
    Connect(SharedStream),
    Deliver(SharedStream, Direction),
}

/// The I/O around one state machine.
trait Driver {
    /// Does all that is possible now. Returns `None` when the task has ended.
    fn run(self: Box<Self>, turn: &mut Turn<'_>) -> Option<Box<dyn Driver>>;

    fn next_deadline(&self) -> Option<Mono>;
}

struct Task {
    shard: ShardRef,
    /// `None` while it runs.
    driver: Option<Box<dyn Driver>>,
    stream: Option<SharedStream>,
    waker: Waker,
    is_scheduled: bool,
    /// The earliest timer that is scheduled.
    timer: Option<Time>,
}

struct TaskWaker {
    id: TaskId,
    woken: Arc<Mutex<Vec<TaskId>>>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.woken.lock().unwrap_or_else(PoisonError::into_inner).push(self.id);
    }
}

/// What the tasks of one shard share.
#[derive(Default)]
struct ShardState {
    inboxes: Inboxes,
    /// When the last call arrives.
    channel_free_at: Time,
    hosts: BTreeMap<ConnId, host::HostChannel>,
    share_sessions: ShareSessions,
    /// That of shard 0 serves the whole process.
    request_memory: RequestMemoryPool,
}

pub(super) struct Tasks {
    running: BTreeMap<TaskId, Task>,
    last_id: TaskId,
    woken: Arc<Mutex<Vec<TaskId>>>,
    shards: BTreeMap<ShardRef, ShardState>,
    /// The caller's inbox, and its own id for the request.
    admin_requests: BTreeMap<HttpId, (Arc<Inbox>, u64)>,
    last_http_id: u64,
    rng: Rng,
}

impl Tasks {
    pub(super) fn new(seed: &Rng) -> Self {
        let (running, woken, shards, admin_requests) = Default::default();
        Self {
            running,
            last_id: 0,
            woken,
            shards,
            admin_requests,
            last_http_id: FIRST_HTTP_ID,
            rng: seed.fork("tasks"),
        }
    }

    pub(super) fn inboxes(&mut self, shard: ShardRef) -> &mut Inboxes {
        &mut self.shard(shard).inboxes
    }

    pub(super) fn on_http_response(&mut self, id: HttpId, response: &HttpResponse) {
        if let Some((inbox, id)) = self.admin_requests.remove(&id) {
            inbox.push(InboxItem::AdminResponse {
                id,
                status: response.status,
                body: render_body(response.body.clone()),
                cause: response.cause,
            });
        }
    }

    /// A paused process runs again.
    pub(super) fn resume(&self, host: usize) {
        self.running.values().filter(|task| task.shard.host == host).for_each(|task| task.waker.wake_by_ref());
    }

    /// How long a thread takes to get to its next input.
    pub(super) fn draw_delay(&mut self) -> Time {
        let longest = if self.rng.percent(1) { LONG_DELAY } else { DELAY };
        self.rng.range(1, longest)
    }

    fn shard(&mut self, shard: ShardRef) -> &mut ShardState {
        self.shards.entry(shard).or_default()
    }

    fn next_id(&mut self) -> TaskId {
        self.last_id += 1;
        self.last_id
    }

    fn spawn(&mut self, id: TaskId, shard: ShardRef, stream: Option<SharedStream>, driver: Box<dyn Driver>) {
        let waker = Waker::from(Arc::new(TaskWaker { id, woken: Arc::clone(&self.woken) }));
        self.running.insert(id, Task { shard, driver: Some(driver), stream, waker, is_scheduled: false, timer: None });
        self.wake(id);
    }

    fn wake(&self, id: TaskId) {
        if let Some(task) = self.running.get(&id).filter(|task| !task.is_scheduled) {
            task.waker.wake_by_ref();
        }
    }
}

/// A running task's view of the world.
struct Turn<'a> {
    world: &'a mut World,
    id: TaskId,
    shard: ShardRef,
    now: Now,
    waker: Waker,
}

impl Turn<'_> {
    /// If the inbox is empty, its next item wakes the task.
    fn next_item(&self, inbox: &Inbox) -> Option<InboxItem> {
        if let Poll::Ready(item) = inbox.poll_next(&self.waker) { Some(item) } else { None }
    }

    fn call(&mut self, calls: impl IntoIterator<Item = ShardCall>) {
        self.call_shard(self.shard.shard, calls.into_iter().collect());
    }

    fn call_shard(&mut self, shard: usize, calls: Vec<ShardCall>) {
        if !calls.is_empty() {
            let to = ShardRef { shard, ..self.shard };
            let at = self.world.now + self.world.tasks.draw_delay();
            let free_at = &mut self.world.tasks.shard(to).channel_free_at;
            *free_at = at.max(*free_at);
            self.world.queue.schedule(*free_at, Event::Task(TaskEvent::Calls { to, calls }));
        }
    }

    fn trace(&mut self, text: std::fmt::Arguments<'_>) {
        self.world.trace.record(self.world.now, format_args!("{} task {}: {text}", self.shard, self.id));
    }
}

pub(super) fn handle(world: &mut World, event: TaskEvent) {
    match event {
        TaskEvent::Run(id) => run(world, id),
        TaskEvent::Timer(id) => {
            let task = world.tasks.running.get_mut(&id);
            if task.is_some_and(|task| task.timer.take_if(|timer| *timer <= world.now).is_some()) {
                world.tasks.wake(id);
            }
        }
        TaskEvent::Calls { to, calls } => calls.into_iter().for_each(|call| deliver_call(world, to, call)),
        TaskEvent::Connect(stream) => listeners::accept(world, &stream),
        TaskEvent::Deliver(stream, direction) => sockets::deliver(world, &stream, direction),
    }
}

/// Schedules the tasks that the last event has woken.
pub(super) fn schedule_woken(world: &mut World) {
    let tasks = &mut world.tasks;
    let woken = std::mem::take(&mut *tasks.woken.lock().unwrap_or_else(PoisonError::into_inner));
    for id in woken {
        if tasks.running.get_mut(&id).is_some_and(|task| !std::mem::replace(&mut task.is_scheduled, true)) {
            // An idle thread starts at once, and so can run between two consecutive steps of a shard.
            let delay = tasks.draw_delay().saturating_sub(DELAY / 3);
            world.queue.schedule(world.now + delay, Event::Task(TaskEvent::Run(id)));
        }
    }
}

/// Ends the tasks of a process that has crashed.
pub(super) fn crash(world: &mut World, host: usize) {
    let own = world.tasks.running.values().filter(|task| task.shard.host == host);
    for stream in own.filter_map(|task| task.stream.clone()).collect::<Vec<_>>() {
        sockets::reset(world, &stream);
    }
    world.tasks.running.retain(|_, task| task.shard.host != host);
    world.tasks.shards.retain(|shard, _| shard.host != host);
}

/// The clocks and the message size limit of a shard's process, unless it has exited.
fn environment(world: &mut World, shard: ShardRef) -> Option<(Now, u32)> {
    let host = &mut world.hosts[shard.host];
    let process = host.process_of(shard)?;
    let started = process.started;
    let bytes_max = process.shards[0].node.broker().core().options.message_bytes_max;
    Some((host.clocks(started, world.now), bytes_max))
}

fn run(world: &mut World, id: TaskId) {
    let Some(task) = world.tasks.running.get_mut(&id) else { return };
    task.is_scheduled = false;
    let shard = task.shard;
    let waker = task.waker.clone();
    let stream = task.stream.clone();
    let host = &mut world.hosts[shard.host];
    let Some(started) = host.process_of(shard).filter(|process| !process.frozen).map(|process| process.started) else {
        return;
    };
    let now = host.clocks(started, world.now);
    let driver = task.driver.take().and_then(|driver| driver.run(&mut Turn { world, id, shard, now, waker }));
    if let Some(stream) = stream {
        if driver.is_none() {
            stream.borrow_mut().to_client.shut();
        }
        sockets::transmit(world, &stream);
    }
    let (Some(driver), Some(task)) = (driver, world.tasks.running.get_mut(&id)) else {
        world.tasks.running.remove(&id);
        return;
    };
    let due = driver.next_deadline().map(|deadline| world.hosts[shard.host].due(started, deadline).max(world.now));
    task.driver = Some(driver);
    if let Some(at) = due.filter(|at| task.timer.is_none_or(|timer| *at < timer)) {
        task.timer = Some(at);
        world.queue.schedule(at, Event::Task(TaskEvent::Timer(id)));
    }
}

fn deliver_call(world: &mut World, to: ShardRef, call: ShardCall) {
    let tasks = &mut world.tasks;
    let input = match call {
        ShardCall::Open { conn, info, inbox } => tasks.inboxes(to).open(conn, info, inbox),
        ShardCall::OpenRemote { id, owner } => tasks.inboxes(to).open_remote(id, owner),
        ShardCall::Close { conn } => tasks.inboxes(to).close(conn),
        ShardCall::Requests { conn, requests } => {
            return ShardCall::for_each_input(conn, requests, |input| world.feed(to, input));
        }
        ShardCall::Admin { id, request, inbox } => {
            tasks.last_http_id += 1;
            tasks.admin_requests.insert(HttpId(tasks.last_http_id), (inbox, id));
            Input::Http { id: HttpId(tasks.last_http_id), request: *request }
        }
        ShardCall::Input(input) => input,
    };
    world.feed(to, input);
}

/// A connection that a listener has accepted.
struct Accepted {
    stream: SharedStream,
    shard: ShardRef,
    conn: ConnId,
    info: api::client::ConnInfo,
    now: Now,
    message_bytes_max: u32,
}
