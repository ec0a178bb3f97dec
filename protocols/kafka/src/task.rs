//! Work that waits for replies of the node, written as continuations, and the effects that carry its calls.
//!
//! **Invariants**
//! - I1  a task has at most [`CALLS_MAX`] calls in flight, however many topics a request names.

use crate::forwarded::{ForwardedAck, ShareSessionKey};
use api::admin_command::FailureCause;
pub use api::admin_command::Method as AdminMethod;
use api::event::ClientEvent;
use api::remote::RemoteInput;
use api::request::ClientRequest;
use base::Effects;
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

const CALLS_MAX: usize = 128;
/// The index of a connection's session on its own node. Remote sessions have higher ones.
pub const LOCAL: usize = 0;

/// An action for the I/O layer.
#[derive(Debug)]
pub enum Effect {
    /// Registers the connection with the node. Precedes every `Request`.
    Open,
    Request(ClientRequest),
    /// For the remote session with this index, whose events go to `Session::handle_remote_event`.
    Remote(usize, RemoteInput),
    /// The reply goes to `Session::handle_admin_reply`.
    Admin(u64, AdminRequest),
    /// Calls `Session::handle_timer` with this id after this time.
    Timer(u64, Duration),
    /// From now on, forwarded requests with this key go to this connection's `Session::handle_forwarded`.
    RegisterShareSession(ShareSessionKey),
    /// The response goes to `Session::handle_forwarded_response`.
    Forward(u64, Box<ForwardedAck>),
    /// The response to the request that was forwarded to this connection.
    ForwardedResponse(Option<Bytes>),
    /// Returns this many bytes of events to the connection's window.
    Consumed(u64),
    Write(Bytes),
    /// Closes the connection after the earlier writes, for this reason. `None` if the client is idle.
    Close(Option<String>),
}

/// A request to the admin API, which authorizes and audits it like any other.
#[derive(Debug)]
pub struct AdminRequest {
    pub method: AdminMethod,
    pub path: String,
    pub query: String,
    pub body: Bytes,
    pub authorization: Option<String>,
}

#[derive(Debug)]
pub struct AdminReply {
    pub status: u16,
    pub body: Bytes,
    pub cause: FailureCause,
}

pub(crate) enum Call {
    /// Builds the request from its id.
    Node(Box<dyn FnOnce(u64) -> ClientRequest + Send>),
    /// The same for a request that may get no response. Its reply is then [`Reply::Elapsed`].
    NodeWithin(Duration, Box<dyn FnOnce(u64) -> ClientRequest + Send>),
    Admin(AdminRequest),
    Forward(Box<ForwardedAck>),
    Sleep(Duration),
}

pub(crate) enum Reply {
    Node(ClientEvent),
    Admin(AdminReply),
    Forwarded(Option<Bytes>),
    Elapsed,
}

type Then<T> = Box<dyn FnOnce(Vec<Reply>) -> Task<T> + Send>;

/// A value, or calls and what to do with their replies.
pub(crate) enum Task<T> {
    Done(T),
    /// At least one call. The replies have the order of the calls.
    Wait(Vec<Call>, Then<T>),
}

impl<T: Send + 'static> Task<T> {
    pub(crate) fn call(call: Call, read: impl FnOnce(Option<Reply>) -> T + Send + 'static) -> Self {
        Self::Wait(vec![call], Box::new(|mut replies| Self::Done(read(replies.pop()))))
    }

    pub(crate) fn then<U: Send + 'static>(self, next: impl FnOnce(T) -> Task<U> + Send + 'static) -> Task<U> {
        match self {
            Self::Done(value) => next(value),
            Self::Wait(calls, then) => Task::Wait(calls, Box::new(|replies| then(replies).then(next))),
        }
    }

    /// Runs each task after the one before it has finished, and appends their results to `done`.
    pub(crate) fn in_order(mut tasks: std::vec::IntoIter<Self>, mut done: Vec<T>) -> Task<Vec<T>> {
        loop {
            match tasks.next() {
                None => return Task::Done(done),
                Some(Self::Done(value)) => done.push(value),
                Some(waiting) => {
                    return waiting.then(|value| {
                        done.push(value);
                        Self::in_order(tasks, done)
                    });
                }
            }
        }
    }

    pub(crate) fn map<U: Send + 'static>(self, map: impl FnOnce(T) -> U + Send + 'static) -> Task<U> {
        self.then(|value| Task::Done(map(value)))
    }

    /// Runs tasks concurrently, one round of calls at a time.
    pub(crate) fn all(tasks: impl IntoIterator<Item = Self>) -> Task<Vec<T>> {
        let mut all_calls = Vec::new();
        let split = |task| match task {
            Self::Done(value) => Ok(value),
            Self::Wait(calls, then) => {
                let count = calls.len();
                all_calls.extend(calls);
                Err((count, then))
            }
        };
        let parts: Vec<_> = tasks.into_iter().map(split).collect();
        if all_calls.is_empty() {
            return Task::Done(parts.into_iter().flatten().collect());
        }
        let resume = |replies: Vec<Reply>| {
            let mut replies = replies.into_iter();
            let mut resume = |(count, then): (usize, Then<T>)| then(replies.by_ref().take(count).collect());
            Self::all(parts.into_iter().map(|part| part.map_or_else(&mut resume, Self::Done)).collect::<Vec<_>>())
        };
        Task::Wait(all_calls, Box::new(resume))
    }
}

impl<T: Send + 'static, E: Send + 'static> Task<Result<T, E>> {
    pub(crate) fn and_then<U: Send + 'static>(
        self,
        next: impl FnOnce(T) -> Task<Result<U, E>> + Send + 'static,
    ) -> Task<Result<U, E>> {
        self.then(|result| result.map_or_else(|error| Task::Done(Err(error)), next))
    }
}

struct Running<T> {
    /// The session that gets each [`Call::Node`].
    session: usize,
    unsent: VecDeque<Call>,
    /// One slot for each call that was sent.
    replies: Vec<Option<Reply>>,
    missing: usize,
    then: Then<T>,
}

/// The waiting tasks of one component.
pub(crate) struct Tasks<T> {
    running: BTreeMap<u64, Running<T>>,
    /// Call id → the task and the call's index in it.
    calls: BTreeMap<u64, (u64, usize)>,
    pub finished: VecDeque<T>,
}

impl<T> Default for Tasks<T> {
    fn default() -> Self {
        Self { running: BTreeMap::new(), calls: BTreeMap::new(), finished: VecDeque::new() }
    }
}

/// A session's effects, and its counter for the ids of calls, producers and consumers.
#[derive(Default)]
pub(crate) struct Output {
    pub effects: Effects<Effect>,
    last_id: u64,
}

impl Output {
    pub(crate) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    pub(crate) fn request(&mut self, request: ClientRequest) {
        self.effects.push(Effect::Request(request));
    }

    pub(crate) fn request_on(&mut self, session: usize, request: ClientRequest) {
        match session {
            LOCAL => self.request(request),
            _ => self.effects.push(Effect::Remote(session, RemoteInput::Request(request))),
        }
    }

    pub(crate) fn consumed_on(&mut self, session: usize, bytes: u64) {
        self.effects.push(match session {
            LOCAL => Effect::Consumed(bytes),
            _ => Effect::Remote(session, RemoteInput::Consumed(bytes)),
        });
    }
}

impl<T> Tasks<T> {
    pub(crate) fn start(&mut self, task: Task<T>, out: &mut Output) {
        self.start_on(LOCAL, task, out);
    }

    pub(crate) fn start_on(&mut self, session: usize, task: Task<T>, out: &mut Output) {
        match task {
            Task::Done(value) => self.finished.push_back(value),
            Task::Wait(calls, then) => {
                let id = out.next_id();
                let missing = calls.len();
                self.running.insert(id, Running { session, unsent: calls.into(), replies: Vec::new(), missing, then });
                (0..missing.min(CALLS_MAX)).for_each(|_| self.send_next(id, out)); // I1
            }
        }
    }

    /// Drops the tasks of a session that has ended.
    pub(crate) fn cancel(&mut self, session: usize) {
        self.running.retain(|_, task| task.session != session);
        self.calls.retain(|_, (id, _)| self.running.contains_key(id));
    }

    pub(crate) fn awaits(&self, call_id: u64) -> bool {
        self.calls.contains_key(&call_id)
    }

    pub(crate) fn handle_reply(&mut self, call_id: u64, reply: Reply, out: &mut Output) {
        let Some((id, index)) = self.calls.remove(&call_id) else { return };
        let Some(task) = self.running.get_mut(&id) else { return };
        task.replies[index] = Some(reply);
        task.missing -= 1;
        if task.missing > 0 {
            self.send_next(id, out);
        } else if let Some(task) = self.running.remove(&id) {
            self.start_on(task.session, (task.then)(task.replies.into_iter().flatten().collect()), out);
        }
    }

    fn send_next(&mut self, id: u64, out: &mut Output) {
        let Some(task) = self.running.get_mut(&id) else { return };
        let Some(call) = task.unsent.pop_front() else { return };
        let call_id = out.next_id();
        self.calls.insert(call_id, (id, task.replies.len()));
        task.replies.push(None);
        if let Call::NodeWithin(time, _) = call {
            out.effects.push(Effect::Timer(call_id, time));
        }
        out.effects.push(match call {
            Call::Node(request) if task.session != LOCAL => {
                Effect::Remote(task.session, RemoteInput::Request(request(call_id)))
            }
            Call::Node(request) | Call::NodeWithin(_, request) => Effect::Request(request(call_id)),
            Call::Admin(request) => Effect::Admin(call_id, request),
            Call::Forward(request) => Effect::Forward(call_id, request),
            Call::Sleep(time) => Effect::Timer(call_id, time),
        });
    }
}
