//! Test fixture: a client session whose broker is played by the test.

use crate::lookup::LOCAL_NODE;
use crate::route::{Request, Verb, route};
use crate::session::{Effect, Session, SessionEnd};
use crate::{JsonResponse, RequestParams, Route};
use api::event::{ClientEvent, LookupResult, OwnedDelivery, ProducerReady};
use api::publish::PublishKind;
use api::request::{ClientRequest, PublishRequest};
use base::{Effects, LedgerId, Mono, Now, Position};
use bytes::Bytes;
use serde_json::Value;
use std::time::Duration;
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;

pub(super) const START: Now = Now { mono: Mono(1_000_000_000), wall_ms: 1_800_000_000_000 };

pub(super) fn request(verb: Verb, target: &str) -> Request {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    Request {
        client: "7".to_owned(),
        verb,
        path: path.to_owned(),
        query: query.to_owned(),
        tls: false,
        has_certificate: false,
        is_upgrade: path.starts_with("/ws"),
        origin: None,
        host: Some("node-1:8080".to_owned()),
        fetch_site: None,
        authorization: None,
        original_principal: None,
        content_type: None,
        event_headers: Vec::new(),
    }
}

pub(super) fn local_owner() -> LookupResult {
    LookupResult {
        is_local: true,
        keep_address: false,
        region: None,
        urls: Default::default(),
        http_url: None,
        https_url: None,
        relay_to: None,
    }
}

pub(super) fn at(entry: i64) -> Position {
    Position::new(LedgerId(7), entry)
}

/// An entry with one message.
pub(super) fn entry(consumer_id: u64, number: i64, text: &str) -> OwnedDelivery {
    let metadata = MessageMetadata {
        producer_name: "p".to_owned(),
        publish_time: START.wall_ms,
        uncompressed_size: u32::try_from(text.len()).ok(),
        ..MessageMetadata::default()
    };
    delivered(consumer_id, number, build_body(&metadata, text.as_bytes()))
}

pub(super) fn delivered(consumer_id: u64, number: i64, body: Bytes) -> OwnedDelivery {
    let position = at(number);
    let ack_set = Vec::new();
    OwnedDelivery { consumer_id, position, partition: -1, redeliveries: 0, ack_set, origin: None, body }
}

pub(super) struct Client {
    pub session: Session,
    body: Bytes,
    pub now: Now,
    /// Requests to the local broker that the test has not consumed yet.
    pub requests: Vec<ClientRequest>,
    /// The URLs of the other nodes; `remote_requests` has the requests sent to them.
    pub remote_urls: Vec<String>,
    pub remote_requests: Vec<(usize, ClientRequest)>,
    pub consumed_bytes: u64,
    pub begun: bool,
    pub end: Option<SessionEnd>,
}

impl Client {
    pub(super) fn new(request: &Request, body: &str) -> Self {
        let params: RequestParams = route(request).expect("a known path").expect("valid parameters");
        let mut fx = Effects::new();
        let session = Session::open(START, request, params, &mut fx);
        let body = Bytes::copy_from_slice(body.as_bytes());
        let requests = Vec::new();
        let remote_urls = Vec::new();
        let remote_requests = Vec::new();
        let now = START;
        let consumed_bytes = 0;
        let begun = false;
        let end = None;
        let mut client =
            Self { session, body, now, requests, remote_urls, remote_requests, consumed_bytes, begun, end };
        client.record(fx);
        client
    }

    /// A client whose topic this node owns, with this many partitions.
    pub(super) fn resolved(request: &Request, body: &str, partitions: u32) -> Self {
        Self::resolved_as(request, body, partitions, false)
    }

    pub(super) fn resolved_as(request: &Request, body: &str, partitions: u32, is_kafka: bool) -> Self {
        let mut client = Self::new(request, body);
        assert!(matches!(client.requests.remove(0), ClientRequest::Authenticate(_)));
        client.handle_event(ClientEvent::Connected);
        client.handle_event(ClientEvent::Partitions { is_kafka, request_id: 0, outcome: Ok(partitions) });
        client.requests.remove(0);
        for request_id in 0..client.requests.len() as u64 {
            assert!(matches!(client.requests.remove(0), ClientRequest::Lookup { .. }));
            client.handle_event(ClientEvent::Lookup { request_id, outcome: Ok(local_owner()) });
        }
        client
    }

    /// Like `resolved`, with its producers ready or its consumers subscribed.
    pub(super) fn serving(request: &Request, body: &str, partitions: u32) -> Self {
        Self::serving_as(request, body, partitions, false)
    }

    pub(super) fn serving_as(request: &Request, body: &str, partitions: u32, is_kafka: bool) -> Self {
        let mut client = Self::resolved_as(request, body, partitions, is_kafka);
        for broker_request in std::mem::take(&mut client.requests) {
            match broker_request {
                ClientRequest::CreateProducer(broker_request) => client.handle_event(ready(broker_request.request_id)),
                ClientRequest::Subscribe(broker_request) => {
                    client.handle_event(ClientEvent::Success { request_id: broker_request.request_id })
                }
                other => panic!("{other:?}"),
            }
        }
        client
    }

    fn record(&mut self, mut fx: Effects<Effect>) {
        let mut wants_body = false;
        for effect in fx.take() {
            match effect {
                Effect::Connect { node, route } => {
                    let url = match route {
                        Route::Peer(node) => format!("peer {}", node.0),
                        Route::Legacy(url) => url,
                    };
                    self.remote_urls.resize(self.remote_urls.len().max(node), String::new());
                    assert_eq!(std::mem::replace(&mut self.remote_urls[node - 1], url), "", "connected once");
                }
                Effect::Request { node: LOCAL_NODE, request } => self.requests.push(request),
                Effect::Request { node, request } => self.remote_requests.push((node, request)),
                Effect::Consumed { bytes, .. } => self.consumed_bytes += bytes,
                Effect::Begin => self.begun = true,
                Effect::ReadBody => wants_body = true,
                Effect::SessionEnd(end) => assert_eq!(self.end.replace(end), None, "session I1"),
            }
        }
        if wants_body {
            let mut fx = Effects::new();
            self.session.handle_body(self.now, self.body.clone(), &mut fx);
            self.record(fx);
        }
    }

    pub(super) fn handle_event(&mut self, event: ClientEvent) {
        let mut fx = Effects::new();
        self.session.handle_event(self.now, LOCAL_NODE, event, &mut fx);
        self.record(fx);
    }

    pub(super) fn send(&mut self, text: &str) {
        let mut fx = Effects::new();
        self.session.handle_message(self.now, text.as_bytes(), &mut fx);
        self.record(fx);
    }

    /// The next output for the client.
    pub(super) fn text(&mut self) -> Option<String> {
        let mut fx = Effects::new();
        let text = self.session.next_text(self.now, &mut fx);
        self.record(fx);
        text
    }

    pub(super) fn json(&mut self) -> Value {
        serde_json::from_str(&self.text().expect("output for the client")).unwrap()
    }

    pub(super) fn payloads(&mut self) -> Vec<String> {
        let payload = |line: String| {
            let line: Value = serde_json::from_str(&line).unwrap();
            line["payload"].as_str().unwrap_or_default().to_owned()
        };
        std::iter::from_fn(|| self.text()).map(payload).collect()
    }

    pub(super) fn advance(&mut self, time: Duration) {
        self.now = Now { mono: self.now.mono + time, wall_ms: self.now.wall_ms + time.as_millis() as u64 };
        while self.end.is_none() && self.session.next_deadline().is_some_and(|at| at <= self.now.mono) {
            let mut fx = Effects::new();
            self.session.on_deadline(self.now, &mut fx);
            self.record(fx);
        }
    }

    /// The next publish request.
    pub(super) fn published(&mut self) -> PublishRequest {
        match self.requests.remove(0) {
            ClientRequest::Publish(request) => request,
            other => panic!("{other:?}"),
        }
    }

    /// The status and body of the final response.
    pub(super) fn response(&self) -> (u16, Value) {
        match &self.end {
            Some(SessionEnd::Response(JsonResponse { status, body, .. })) => {
                (*status, serde_json::from_str(body).unwrap_or_default())
            }
            other => panic!("{other:?}"),
        }
    }
}

pub(super) fn ready(id: u64) -> ClientEvent {
    ClientEvent::ProducerReady(Box::new(ProducerReady {
        request_id: id,
        name: format!("producer-{id}"),
        last_sequence_id: None,
        schema_version: None,
        topic_epoch: None,
    }))
}

pub(super) fn stored(request: &PublishRequest, entry: i64) -> ClientEvent {
    let producer_id = request.producer_id;
    let sequence_id = sequence_id_of(request);
    ClientEvent::SendReceipt { producer_id, sequence_id, highest_sequence_id: None, position: Some(at(entry)) }
}

pub(super) fn sequence_id_of(request: &PublishRequest) -> u64 {
    let PublishKind::Message(message) = request.kind else { panic!("{request:?}") };
    message.numbering.sequence_ids().first
}
