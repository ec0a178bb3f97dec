//! Publishing over plain HTTP: the request carries the messages, and the response their results.
//!
//! The body is JSON in the format of Pulsar's REST producer, or a CloudEvent or any other content as one message.
//!
//! **Invariants**
//! - I1  each message has one result, in request order; a message without a receipt gets an unknown outcome.

mod content;

pub(crate) use content::PostParams;

use crate::handler::{Handler, HandlerAction, HandlerResult, Transition};
use crate::json::{ProducerAck, ProducerAcks};
use crate::outgoing::OutgoingMessage;
use crate::publish::Publisher;
use crate::response::{JsonResponse, WebError};
use api::event::ClientEvent;
use base::{Effects, Now, TopicName};

/// Error code: the same request may be retried on this node.
const ERROR_RETRY: i32 = 1;
/// Error code: the request must be changed, or sent elsewhere.
const ERROR_CHANGE_REQUEST: i32 = 2;

/// Publishes the messages of one POST request.
#[derive(Debug)]
pub(crate) struct PostHandler {
    publisher: Publisher<usize>,
    /// Held until the producers are ready.
    unsent: Vec<OutgoingMessage>,
    results: Vec<Option<ProducerAck>>,
    open: usize,
    /// The body was one message, so its error becomes the request's status.
    is_raw_body: bool,
}

impl PostHandler {
    pub(crate) fn open(
        now: Now,
        topics: &[TopicName],
        mut params: PostParams,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<Self, WebError> {
        let unsent = params.take_messages(now)?;
        let results = vec![None; unsent.len()];
        let open = unsent.len();
        let is_raw_body = params.is_single();
        let publisher = Publisher::open_for(now, topics, params.spec, &unsent, fx);
        Ok(Self { publisher, unsent, results, open, is_raw_body })
    }

    fn record_result(&mut self, index: usize, result: ProducerAck) -> HandlerResult {
        if self.results[index].replace(result).is_none() {
            self.open -= 1;
        }
        Ok(if self.open > 0 { Transition::Wait } else { Transition::Respond(self.response()) })
    }

    fn response(&mut self) -> JsonResponse {
        let results = std::mem::take(&mut self.results).into_iter().flatten().collect();
        let schema_version = self.publisher.schema_version().unwrap_or(0);
        JsonResponse::json(&ProducerAcks { message_publish_results: results, schema_version })
    }

    /// Reports an unknown outcome for these messages, which may be stored.
    fn fail_unknown(&mut self, lost: Vec<usize>, error: WebError) -> HandlerResult {
        if !self.unsent.is_empty() {
            return Err(error); // Nothing was sent yet.
        }
        let text = format!("{}; the outcome is unknown: send it again", error.reason);
        if self.is_raw_body && !lost.is_empty() {
            return Err(WebError { reason: text, ..error });
        }
        for index in lost {
            let result =
                ProducerAck { error_msg: Some(text.clone()), error_code: ERROR_RETRY, ..ProducerAck::default() };
            if let Transition::Respond(response) = self.record_result(index, result)? {
                return Ok(Transition::Respond(response));
            }
        }
        Ok(Transition::Wait)
    }
}

impl Handler for PostHandler {
    fn handle_event(&mut self, now: Now, event: ClientEvent, fx: &mut Effects<HandlerAction>) -> HandlerResult {
        match event {
            ClientEvent::ProducerReady(ready) if self.publisher.handle_ready(&ready) => {
                for (index, message) in std::mem::take(&mut self.unsent).into_iter().enumerate() {
                    self.publisher.publish(now, message, index, fx);
                }
            }
            ClientEvent::SendReceipt { producer_id, sequence_id, position, .. } => {
                if let Some(index) = self.publisher.complete(producer_id, sequence_id) {
                    let message_id = Some(self.publisher.id_of(producer_id, position).plain());
                    let schema_version = self.publisher.schema_version().unwrap_or(0);
                    return self
                        .record_result(index, ProducerAck { message_id, schema_version, ..ProducerAck::default() });
                }
            }
            ClientEvent::SendError { code, text, .. } if self.is_raw_body => return Err((code, text).into()),
            ClientEvent::SendError { producer_id, sequence_id, code, text } => {
                if let Some(index) = self.publisher.complete(producer_id, sequence_id) {
                    let error_code = if code.is_retriable() { ERROR_RETRY } else { ERROR_CHANGE_REQUEST };
                    return self.record_result(
                        index,
                        ProducerAck { error_msg: Some(text), error_code, ..ProducerAck::default() },
                    );
                }
            }
            ClientEvent::ProducerClosed { producer_id } => {
                let lost = self.publisher.handle_lost(producer_id);
                return self.fail_unknown(lost, WebError::new(503, "the topic was reloaded or has moved"));
            }
            ClientEvent::Rejected { code, text, .. } | ClientEvent::ConnectionError { code, text } => {
                return self.abort((code, text).into());
            }
            _ => (),
        }
        Ok(Transition::Wait)
    }

    /// Responds with the results so far (I1), because resending everything would create duplicates.
    fn abort(&mut self, error: WebError) -> HandlerResult {
        let open = (0..self.results.len()).filter(|index| self.results[*index].is_none()).collect();
        self.fail_unknown(open, error)
    }
}
