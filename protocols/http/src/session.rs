//! The session state machine of one HTTP or WebSocket client.
//!
//! **States**  lookup (authentication, partitions, owners) → awaiting the body (if needed) → serving (by a [`Handler`]) → closed.
//!
//! **Invariants**
//! - I1  a client gets either one response, or [`Effect::Begin`] and later one close.
//! - I2  it waits at most [`RESPONSE_TIMEOUT`] for a response, even if the broker never sends one.
//!
//! **Out of scope**  The handlers themselves (`socket`, `post`, `stream`, `ack`).

use crate::handler::{Handler, HandlerAction, HandlerResult, Transition};
use crate::lookup::{LOCAL_NODE, LookupProgress, Placement, Route, TopicLookup};
use crate::reconnect::Reconnects;
use crate::response::{CLOSE_DONE, JsonResponse, WebError};
use crate::route::{Request, RequestParams};
use api::event::ClientEvent;
use api::request::{ClientRequest, Credentials};
use base::{Effects, Mono, Now, TopicName, earliest};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

/// Timeout for the lookup, and again for accepting the client or completing its request.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// An effect of a session.
#[derive(Debug)]
pub enum Effect {
    /// Connects to another node, which has this index from now on.
    Connect {
        node: usize,
        route: Route,
    },
    Request {
        node: usize,
        request: ClientRequest,
    },
    /// This many bytes of the node's events were consumed: `ClientInput::Written`.
    Consumed {
        node: usize,
        bytes: u64,
    },
    /// The client is accepted, and now receives the output of [`Session::next_text`].
    Begin,
    /// Read the request body and pass it to [`Session::handle_body`].
    ReadBody,
    SessionEnd(SessionEnd),
}

/// How a session ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionEnd {
    /// The client was rejected, or its request has a single response.
    Response(JsonResponse),
    /// After [`Effect::Begin`]: flush the output, then close with this WebSocket code.
    Close { code: u16, reason: String },
}

/// The id of the producer or consumer that a request concerns; ids are assigned by partition.
fn routing_id(request: &ClientRequest) -> Option<u64> {
    match request {
        ClientRequest::CreateProducer(request) => Some(request.producer_id),
        ClientRequest::Publish(request) => Some(request.producer_id),
        ClientRequest::CloseProducer { producer_id, .. } => Some(*producer_id),
        ClientRequest::Subscribe(request) => Some(request.consumer_id),
        ClientRequest::Flow { consumer_id, .. }
        | ClientRequest::CloseConsumer { consumer_id, .. }
        | ClientRequest::GetLastMessageId { consumer_id, .. }
        | ClientRequest::GetConsumerStats { consumer_id, .. }
        | ClientRequest::Unsubscribe { consumer_id, .. } => Some(*consumer_id),
        ClientRequest::Ack(request) => Some(request.consumer_id),
        ClientRequest::AckSubscription(request) => Some(request.request_id),
        ClientRequest::Redeliver(request) => Some(request.consumer_id),
        ClientRequest::OrderedNack(request) => Some(request.consumer_id),
        ClientRequest::Seek(request) => Some(request.consumer_id),
        ClientRequest::Authenticate(_)
        | ClientRequest::GetScramVerifiers { .. }
        | ClientRequest::Pong
        | ClientRequest::GetPartitions { .. }
        | ClientRequest::CreateIfMissing { .. }
        | ClientRequest::FindTopic { .. }
        | ClientRequest::GetAuthorizedOperations(_)
        | ClientRequest::Service(_)
        | ClientRequest::Host(_)
        | ClientRequest::Lookup { .. }
        | ClientRequest::LookupInListener { .. }
        | ClientRequest::ListTopics(_)
        | ClientRequest::Connect(_)
        | ClientRequest::RenewCredentials(_)
        | ClientRequest::Ping
        | ClientRequest::ListNamespace(_)
        | ClientRequest::WatchTopics(_)
        | ClientRequest::CloseWatcher { .. }
        | ClientRequest::WatchLayout { .. }
        | ClientRequest::CloseLayout { .. }
        | ClientRequest::GetSchema(_)
        | ClientRequest::Txn(_)
        | ClientRequest::ProducerTxn(_)
        | ClientRequest::ListNodes { .. }
        | ClientRequest::Offsets(_)
        | ClientRequest::Group(_)
        | ClientRequest::RegisterSchema { .. } => None,
    }
}

mod follow;

#[derive(Debug)]
enum Phase {
    Lookup(Box<TopicLookup>),
    /// With the resolved topics.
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
    /// The topic or its partitions, and their owners.
    placement: Placement,
    /// The other nodes with a relay connection.
    connected: BTreeSet<usize>,
    reconnects: Reconnects,
    phase: Phase,
    /// [`Effect::Begin`] was emitted.
    accepted: bool,
    /// The response deadline, until the client is accepted.
    timeout_at: Mono,
}

impl Session {
    /// Starts a session by authenticating with the request's credentials.
    pub fn open(now: Now, request: &Request, params: RequestParams, fx: &mut Effects<Effect>) -> Self {
        let credentials = request.credentials();
        let content_type = request.content_type.clone();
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

    /// Handles the request body.
    pub fn handle_body(&mut self, now: Now, body: Bytes, fx: &mut Effects<Effect>) {
        if let (Phase::AwaitingBody(topics), Some(params)) = (&mut self.phase, &mut self.params) {
            let topics = std::mem::take(topics);
            let outcome = params.set_body(body, self.content_type.as_deref());
            let outcome = outcome.and_then(|()| self.serve(now, &topics, fx));
            self.conclude(outcome, fx);
        }
    }

    /// Handles an event from a node.
    pub fn handle_event(&mut self, now: Now, node: usize, event: ClientEvent, fx: &mut Effects<Effect>) {
        let bytes = event.bytes();
        let is_entry = matches!(event, ClientEvent::Entry(_));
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
                topics.iter().for_each(|(id, _)| self.reconnects.add_new(now.mono, *id));
                self.placement.topics.extend(topics.iter().cloned());
            }
            _ => (),
        }
        // An entry counts against the window until its messages are consumed.
        if !is_entry || matches!(self.phase, Phase::Closed) {
            fx.push(Effect::Consumed { node, bytes });
        }
        self.conclude(outcome, fx);
    }

    /// Continues once the topics' owners are known.
    fn handle_resolved(&mut self, now: Now, placement: Placement, fx: &mut Effects<Effect>) -> HandlerResult {
        self.params.iter_mut().for_each(|params| params.adapt_to_topic(placement.is_kafka));
        self.placement = placement;
        let topics: Vec<TopicName> = self.placement.topics.values().cloned().collect();
        if self.params.as_ref().is_some_and(RequestParams::has_body) {
            self.phase = Phase::AwaitingBody(topics);
            fx.push(Effect::ReadBody);
            return Ok(Transition::Wait);
        }
        self.serve(now, &topics, fx)
    }

    /// Connects to another node, before the first request to it.
    fn connect(&mut self, node: usize, fx: &mut Effects<Effect>) {
        if node == LOCAL_NODE || !self.connected.insert(node) {
            return;
        }
        let Some(route) = self.placement.routes[node - LOCAL_NODE - 1].clone() else { return };
        let needs_login = matches!(route, Route::Legacy(_));
        fx.push(Effect::Connect { node, route });
        if needs_login {
            fx.push(Effect::Request { node, request: ClientRequest::Authenticate(Box::new(self.credentials.clone())) });
        }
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

    /// Routes a handler's actions to their nodes.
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

    /// Handles a WebSocket message from the client.
    pub fn handle_message(&mut self, now: Now, message: &[u8], fx: &mut Effects<Effect>) {
        if let Phase::Serving(handler) = &mut self.phase {
            let mut actions = Effects::new();
            let outcome = handler.handle_message(now, message, &mut actions);
            self.dispatch(actions, fx);
            self.conclude(outcome, fx);
        }
    }

    /// Whether more client messages may be read.
    pub fn may_read(&self) -> bool {
        match &self.phase {
            Phase::Serving(handler) => handler.may_read(),
            Phase::Lookup(_) | Phase::AwaitingBody(_) | Phase::Closed => false,
        }
    }

    /// The client has disconnected. The caller keeps passing its earlier messages until [`Session::is_drained`].
    pub fn handle_disconnect(&mut self) {
        if let Phase::Serving(handler) = &mut self.phase {
            handler.handle_disconnect();
        }
    }

    /// Whether all of the client's requests have been sent to the broker.
    pub fn is_drained(&self) -> bool {
        !matches!(&self.phase, Phase::Serving(handler) if !handler.is_drained())
    }

    /// The next message for the client, which has consumed all earlier ones.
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
        let timeout_at = (!self.accepted).then_some(self.timeout_at);
        match &self.phase {
            Phase::Serving(handler) => {
                earliest(timeout_at, earliest(handler.next_deadline(), self.reconnects.next_deadline()))
            }
            Phase::Lookup(lookup) => earliest(timeout_at, lookup.next_deadline()),
            // The HTTP layer has its own timeout for the body.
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

    /// Ends the session because the broker closed the connection or cannot continue.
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
                assert!(!self.accepted, "session I1: a client is accepted once");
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
