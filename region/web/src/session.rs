//! One client: from its request to its end.
//!
//! **States**  finding (who asks, which partitions, who serves them) → fetching (the request's body, if it matters) → serving (a [`Handler`] does what the client wants) → over.
//!
//! **Invariants**
//! - I1  a client gets one answer: a refusal before it is let in, or [`Effect::Begin`] and later one end.
//! - I2  it waits for no answer longer than [`RESPONSE_TIMEOUT`], whatever has become of the broker's.
//!
//! **Not here**  What each kind of client is served (`socket`, `post`, `stream`, `settle`).

use crate::lookup::{LookupProgress, Placement, TopicLookup};
use crate::reconnect::Reconnects;
use crate::response::{CLOSE_DONE, JsonResponse, WebError};
use crate::route::{Request, RequestParams};
use base::{Effects, Mono, Now, TopicName, earliest};
use broker::event::ClientEvent;
use broker::request::{ClientRequest, Credentials};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

/// The node that a session speaks to first; others have higher numbers.
pub const LOCAL_NODE: usize = 0;

/// So long the broker may take to find the topic, and then to let the client in or to do what it wants.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// What a session wants done.
#[derive(Debug)]
pub enum Effect {
    /// Another node serves some of the topics: from now on it is spoken to under this number, by a [`crate::Relay`].
    Connect {
        node: usize,
        /// `pulsar://host:port`.
        url: String,
    },
    Request {
        node: usize,
        request: ClientRequest,
    },
    /// So many bytes of what this node told are dealt with: `ClientInput::Written`.
    Consumed {
        node: usize,
        bytes: u64,
    },
    /// The client is let in: from now on it is told what [`Session::next_text`] gives.
    Begin,
    /// What came with the request is wanted now: [`Session::handle_body`].
    ReadBody,
    SessionEnd(SessionEnd),
}

/// How a client is let go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionEnd {
    /// It was not let in, or wanted nothing but this.
    Response(JsonResponse),
    /// After [`Effect::Begin`]: what waits is written first. The code is a WebSocket's.
    Close { code: u16, reason: String },
}

/// What a role wants of the broker, whichever node that is.
#[derive(Debug)]
pub(crate) enum HandlerAction {
    Request(ClientRequest),
    /// So many bytes of what this consumer was sent are dealt with.
    Consumed {
        consumer_id: u64,
        bytes: u64,
    },
}

/// The producer or consumer that an ask is about: they are numbered by partition.
fn routing_id(request: &ClientRequest) -> Option<u64> {
    match request {
        ClientRequest::CreateProducer(request) => Some(request.producer_id),
        ClientRequest::Publish(request) => Some(request.producer_id),
        ClientRequest::CloseProducer { producer_id, .. } => Some(*producer_id),
        ClientRequest::Subscribe(request) => Some(request.consumer_id),
        ClientRequest::Flow { consumer_id, .. }
        | ClientRequest::CloseConsumer { consumer_id, .. }
        | ClientRequest::Unsubscribe { consumer_id, .. } => Some(*consumer_id),
        ClientRequest::Ack(request) => Some(request.consumer_id),
        ClientRequest::AckSubscription(request) => Some(request.request_id),
        ClientRequest::Redeliver(request) => Some(request.consumer_id),
        ClientRequest::OrderedNack(request) => Some(request.consumer_id),
        ClientRequest::Seek(request) => Some(request.consumer_id),
        ClientRequest::Authenticate(_)
        | ClientRequest::Pong
        | ClientRequest::GetPartitions { .. }
        | ClientRequest::Lookup { .. }
        | ClientRequest::ListTopics(_) => None,
    }
}

/// What a role wants beside its asks.
#[derive(Debug)]
pub(crate) enum Transition {
    Wait,
    Begin,
    /// This partition is lost, and is to be opened again where it is now.
    Lost(u64),
    /// These topics are wanted too, and are to be opened where they are, under these numbers.
    Open(Vec<(u64, TopicName)>),
    Respond(JsonResponse),
    Done(&'static str),
}

/// What comes of something that a client or the broker said.
pub(crate) type HandlerResult = Result<Transition, WebError>;

/// Serves one kind of client.
pub(crate) trait Handler: Debug + Send {
    /// The broker tells something; what concerns nobody is told to all.
    fn handle_event(&mut self, now: Now, fact: ClientEvent, fx: &mut Effects<HandlerAction>) -> HandlerResult;

    /// The client says something.
    fn handle_message(&mut self, _now: Now, _message: &[u8], _fx: &mut Effects<HandlerAction>) -> HandlerResult {
        Ok(Transition::Wait)
    }

    /// The client takes more; it has taken all that it was given before.
    fn next_text(&mut self, _now: Now, _fx: &mut Effects<HandlerAction>) -> Option<String> {
        None
    }

    /// Whether something waits for the client.
    fn has_text(&self) -> bool {
        false
    }

    /// Whether the client may say more.
    fn may_read(&self) -> bool {
        true
    }

    /// The client has left: it takes no more messages.
    fn handle_disconnect(&mut self) {}

    /// Whether the broker has been asked for everything that the client wanted.
    fn is_drained(&self) -> bool {
        true
    }

    /// Whether it goes on when a topic moves.
    fn can_reconnect(&self) -> bool {
        false
    }

    /// Nothing more comes from this partition, until it is opened again.
    fn handle_lost(&mut self, _lane: u64, _fx: &mut Effects<HandlerAction>) {}

    fn reopen(&mut self, _lane: u64, _fx: &mut Effects<HandlerAction>) {}

    fn next_deadline(&self) -> Option<Mono> {
        None
    }

    fn on_deadline(&mut self, _now: Now, _fx: &mut Effects<HandlerAction>) -> HandlerResult {
        Ok(Transition::Wait)
    }

    /// The broker says nothing more, for this reason: what the client is answered.
    fn abort(&mut self, error: WebError) -> HandlerResult {
        Err(error)
    }
}

mod follow;

#[derive(Debug)]
enum Phase {
    Lookup(Box<TopicLookup>),
    /// On these topics.
    AwaitingBody(Vec<TopicName>),
    Serving(Box<dyn Handler>),
    Closed,
}

/// One client's session.
#[derive(Debug)]
pub struct Session {
    params: Option<RequestParams>,
    content_type: Option<String>,
    credentials: Credentials,
    /// The topic, or its partitions, and who serves them.
    placement: Placement,
    /// Other nodes that are spoken to.
    connected: BTreeSet<usize>,
    reconnects: Reconnects,
    phase: Phase,
    /// It was let in.
    accepted: bool,
    /// Until then: when it is told that no answer comes.
    timeout_at: Mono,
}

impl Session {
    /// Begins with the credentials of the request.
    pub fn open(now: Now, request: &Request, params: RequestParams, fx: &mut Effects<Effect>) -> Self {
        let (credentials, content_type) = (request.credentials(), request.content_type.clone());
        fx.push(Effect::Request {
            node: LOCAL_NODE,
            request: ClientRequest::Authenticate(Box::new(credentials.clone())),
        });
        let phase = Phase::Lookup(Box::new(TopicLookup::new(request, &credentials, &params)));
        Self {
            params: Some(params),
            content_type,
            credentials,
            placement: Placement::default(),
            connected: BTreeSet::new(),
            reconnects: Reconnects::default(),
            phase,
            accepted: false,
            timeout_at: now.mono + RESPONSE_TIMEOUT,
        }
    }

    /// Takes the body of the request.
    pub fn handle_body(&mut self, now: Now, body: Bytes, fx: &mut Effects<Effect>) {
        if let (Phase::AwaitingBody(topics), Some(params)) = (&mut self.phase, &mut self.params) {
            let topics = std::mem::take(topics);
            let outcome = params.set_body(body, self.content_type.as_deref());
            let outcome = outcome.and_then(|()| self.serve(now, &topics, fx));
            self.conclude(outcome, fx);
        }
    }

    /// A node tells something.
    pub fn handle_event(&mut self, now: Now, node: usize, event: ClientEvent, fx: &mut Effects<Effect>) {
        let (bytes, is_entry) = (event.bytes(), matches!(event, ClientEvent::Entry(_)));
        if event == ClientEvent::Ping {
            fx.push(Effect::Request { node, request: ClientRequest::Pong });
        }
        let mut actions = Effects::new();
        let is_reconnect = self.is_reconnect_event(now, &event);
        let outcome = match &mut self.phase {
            _ if is_reconnect => self.handle_new_owner(now, event, fx),
            Phase::AwaitingBody(_) | Phase::Closed => Ok(Transition::Wait),
            Phase::Serving(handler) => handler.handle_event(now, event, &mut actions),
            Phase::Lookup(lookup) => match lookup.handle_event(now.mono, event, &mut actions) {
                Ok(LookupProgress::Pending) => Ok(Transition::Wait),
                Ok(LookupProgress::Redirect(location)) => Ok(Transition::Respond(JsonResponse::redirect(location))),
                Ok(LookupProgress::Resolved(placement)) => self.handle_resolved(now, placement, fx),
                Err(error) => Err(error),
            },
        };
        self.dispatch(actions, fx);
        match &outcome {
            Ok(Transition::Lost(id)) => self.reconnects.mark_lost(now.mono, *id),
            Ok(Transition::Open(topics)) => {
                topics.iter().for_each(|(id, _)| self.reconnects.mark_lost(now.mono, *id));
                self.placement.topics.extend(topics.iter().cloned());
            }
            _ => (),
        }
        // An entry is held until its messages are taken.
        if !is_entry || matches!(self.phase, Phase::Closed) {
            fx.push(Effect::Consumed { node, bytes });
        }
        self.conclude(outcome, fx);
    }

    /// It is known who serves the topics.
    fn handle_resolved(&mut self, now: Now, placement: Placement, fx: &mut Effects<Effect>) -> HandlerResult {
        self.placement = placement;
        let topics: Vec<TopicName> = self.placement.topics.values().cloned().collect();
        if self.params.as_ref().is_some_and(RequestParams::has_body) {
            self.phase = Phase::AwaitingBody(topics);
            fx.push(Effect::ReadBody);
            return Ok(Transition::Wait);
        }
        self.serve(now, &topics, fx)
    }

    /// Before another node is asked for the first time.
    fn connect(&mut self, node: usize, fx: &mut Effects<Effect>) {
        if node == LOCAL_NODE || !self.connected.insert(node) {
            return;
        }
        fx.push(Effect::Connect { node, url: self.placement.remote_urls[node - LOCAL_NODE - 1].clone() });
        fx.push(Effect::Request { node, request: ClientRequest::Authenticate(Box::new(self.credentials.clone())) });
    }

    fn serve(&mut self, now: Now, topics: &[TopicName], fx: &mut Effects<Effect>) -> HandlerResult {
        let Some(params) = self.params.take() else { return Ok(Transition::Wait) };
        let mut actions = Effects::new();
        let (handler, next) = params.open_handler(now, topics, &mut actions)?;
        self.phase = Phase::Serving(handler);
        self.timeout_at = now.mono + RESPONSE_TIMEOUT;
        self.dispatch(actions, fx);
        Ok(next)
    }

    /// Has each node do what it is to do.
    fn dispatch(&mut self, mut actions: Effects<HandlerAction>, fx: &mut Effects<Effect>) {
        for action in actions.drain() {
            match action {
                HandlerAction::Request(request) => {
                    let node = self.node_index(routing_id(&request));
                    self.connect(node, fx);
                    fx.push(Effect::Request { node, request });
                }
                HandlerAction::Consumed { consumer_id, bytes } => {
                    fx.push(Effect::Consumed { node: self.node_index(Some(consumer_id)), bytes });
                }
            }
        }
    }

    /// The node of a producer or consumer.
    fn node_index(&self, id: Option<u64>) -> usize {
        id.and_then(|id| self.placement.owners.get(&id).copied()).unwrap_or(LOCAL_NODE)
    }

    /// The client says something over its WebSocket.
    pub fn handle_message(&mut self, now: Now, message: &[u8], fx: &mut Effects<Effect>) {
        if let Phase::Serving(handler) = &mut self.phase {
            let mut actions = Effects::new();
            let outcome = handler.handle_message(now, message, &mut actions);
            self.dispatch(actions, fx);
            self.conclude(outcome, fx);
        }
    }

    /// Whether more may be read of what the client says.
    pub fn may_read(&self) -> bool {
        match &self.phase {
            Phase::Serving(handler) => handler.may_read(),
            Phase::Lookup(_) | Phase::AwaitingBody(_) | Phase::Closed => false,
        }
    }

    /// The client has left. What it said before still counts: whoever reads that goes on until [`Session::is_drained`].
    pub fn handle_disconnect(&mut self) {
        if let Phase::Serving(handler) = &mut self.phase {
            handler.handle_disconnect();
        }
    }

    /// Whether everything that the client has said is on its way to the broker.
    pub fn is_drained(&self) -> bool {
        !matches!(&self.phase, Phase::Serving(handler) if !handler.is_drained())
    }

    /// The next message for the client, which has taken all of the earlier ones.
    pub fn next_text(&mut self, now: Now, fx: &mut Effects<Effect>) -> Option<String> {
        let Phase::Serving(handler) = &mut self.phase else { return None };
        let mut actions = Effects::new();
        let text = if self.accepted { handler.next_text(now, &mut actions) } else { None };
        self.dispatch(actions, fx);
        text
    }

    /// Whether [`Session::next_text`] has something.
    pub fn has_text(&self) -> bool {
        matches!(&self.phase, Phase::Serving(handler) if self.accepted && handler.has_text())
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let timeout_at = Some(self.timeout_at).filter(|_| !self.accepted);
        match &self.phase {
            Phase::Serving(handler) => {
                earliest(timeout_at, earliest(handler.next_deadline(), self.reconnects.next_deadline()))
            }
            Phase::Lookup(lookup) => earliest(timeout_at, lookup.next_deadline()),
            // The listener waits for the body as long as it likes.
            Phase::AwaitingBody(_) | Phase::Closed => None,
        }
    }

    pub fn on_deadline(&mut self, now: Now, fx: &mut Effects<Effect>) {
        if !self.accepted && self.timeout_at <= now.mono && !matches!(self.phase, Phase::AwaitingBody(_)) {
            return self.abort(&format!("no answer within {} s", RESPONSE_TIMEOUT.as_secs()), fx); // I2
        }
        self.look_up_lost(now, fx);
        let mut actions = Effects::new();
        let outcome = match &mut self.phase {
            Phase::Serving(handler) => handler.on_deadline(now, &mut actions),
            Phase::Lookup(lookup) => {
                lookup.on_deadline(now.mono, &mut actions);
                Ok(Transition::Wait)
            }
            Phase::AwaitingBody(_) | Phase::Closed => return,
        };
        self.dispatch(actions, fx);
        self.conclude(outcome, fx);
    }

    /// The broker ended the connection, or cannot go on with it.
    pub fn abort(&mut self, reason: &str, fx: &mut Effects<Effect>) {
        let error = WebError::new(503, reason);
        let outcome = match &mut self.phase {
            Phase::Serving(handler) => handler.abort(error),
            Phase::Lookup(_) | Phase::AwaitingBody(_) | Phase::Closed => Err(error),
        };
        self.conclude(outcome, fx);
    }

    fn conclude(&mut self, outcome: HandlerResult, fx: &mut Effects<Effect>) {
        if matches!(self.phase, Phase::Closed) {
            return; // I1
        }
        let end = match outcome {
            Ok(Transition::Wait | Transition::Lost(_) | Transition::Open(_)) => return,
            Ok(Transition::Begin) => {
                assert!(!self.accepted, "session I1: a client is let in once");
                self.accepted = true;
                return fx.push(Effect::Begin);
            }
            Ok(Transition::Respond(response)) => SessionEnd::Response(response),
            Ok(Transition::Done(reason)) => SessionEnd::Close { code: CLOSE_DONE, reason: reason.to_owned() },
            Err(error) if self.accepted => SessionEnd::Close { code: error.close_code(), reason: error.reason },
            Err(error) => SessionEnd::Response(error.into()),
        };
        self.phase = Phase::Closed;
        fx.push(Effect::SessionEnd(end));
    }
}
