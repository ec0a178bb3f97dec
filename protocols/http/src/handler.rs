//! The interface between a session and the handler that serves one kind of client.

use crate::response::{JsonResponse, WebError};
use api::event::ClientEvent;
use api::request::ClientRequest;
use base::{Effects, Mono, Now, TopicName};
use std::fmt::Debug;

/// A handler's action for the broker, which the session routes to the right node.
#[derive(Debug)]
pub(crate) enum HandlerAction {
    Request(ClientRequest),
    /// This many bytes sent to this consumer were consumed.
    Consumed {
        consumer_id: u64,
        bytes: u64,
    },
}

/// A handler's requested change to the session.
#[derive(Debug)]
pub(crate) enum Transition {
    Wait,
    Begin,
    /// This partition is lost and must be reopened at its new owner.
    Lost(u64),
    /// Open these additional topics at their owners, under these ids.
    Open(Vec<(u64, TopicName)>),
    Respond(JsonResponse),
    Done(&'static str),
}

/// The result of handling a client message or a broker event.
pub(crate) type HandlerResult = Result<Transition, WebError>;

/// Serves one kind of client.
pub(crate) trait Handler: Debug + Send {
    /// Handles a broker event; those that concern no particular handler reach all of them.
    fn handle_event(&mut self, now: Now, fact: ClientEvent, fx: &mut Effects<HandlerAction>) -> HandlerResult;

    /// Handles a message from the client.
    fn handle_message(&mut self, _now: Now, _message: &[u8], _fx: &mut Effects<HandlerAction>) -> HandlerResult {
        Ok(Transition::Wait)
    }

    /// The next output for the client, which has consumed all earlier output.
    fn next_text(&mut self, _now: Now, _fx: &mut Effects<HandlerAction>) -> Option<String> {
        None
    }

    /// Whether there is output for the client.
    fn has_text(&self) -> bool {
        false
    }

    /// Whether more client messages may be read.
    fn may_read(&self) -> bool {
        true
    }

    /// The client has disconnected, so delivery stops.
    fn handle_disconnect(&mut self) {}

    /// Whether all of the client's requests have been sent to the broker.
    fn is_drained(&self) -> bool {
        true
    }

    /// Whether the handler survives a topic move.
    fn can_reconnect(&self) -> bool {
        false
    }

    /// The partition is unavailable until it is reopened.
    fn handle_lost(&mut self, _lane: u64, _fx: &mut Effects<HandlerAction>) {}

    fn reopen(&mut self, _lane: u64, _fx: &mut Effects<HandlerAction>) {}

    fn next_deadline(&self) -> Option<Mono> {
        None
    }

    fn on_deadline(&mut self, _now: Now, _fx: &mut Effects<HandlerAction>) -> HandlerResult {
        Ok(Transition::Wait)
    }

    /// The broker will not respond any more; returns the outcome for the client.
    fn abort(&mut self, error: WebError) -> HandlerResult {
        Err(error)
    }
}
