//! Reads one log in order and with offsets, as a non-durable consumer that resumes where it was when the log moves.

use super::flow::Flow;
use super::unpack::{self, Chunks};
use crate::context::{Context, Ids, Reply, error_of, unavailable};
use crate::handle::{Handle, Role};
use api::client::{Durability, METERS_DELIVERIES, SubType};
use api::event::{ClientEvent, OwnedDelivery};
use api::offsets::{OffsetQuery, Offsets, OffsetsRequest, RESUMES_AT};
use api::position::StartAt;
use api::request::{AckRequest, AckedId, AckedIds, ClientRequest, SubscribeRequest};
use base::Position;
use entry::with_head;
use service::{ConsumerId, Error, ErrorKind, Event, MessageId, Received, ScanStart, Stamp};
use wire::payload::PayloadView;

pub(crate) struct Scan {
    pub handle: Handle,
    pub is_reading: bool,
    id: ConsumerId,
    /// `None` until `first_offset` is located.
    start: Option<StartAt>,
    first_offset: u64,
    /// The log's owner has accepted `first_offset`.
    was_open: bool,
    /// Entries up to this one precede the backlog, or have been read.
    passed: Position,
    /// The end of the log when the scan was opened.
    end: Position,
    /// How many more entries it may read.
    entries_left: u64,
    unacknowledged: Option<Position>,
    flow: Flow,
    chunks: Chunks,
}

impl Scan {
    pub(crate) fn new(id: ConsumerId, log: String, (passed, end): (Position, Position), start: ScanStart) -> Self {
        let first_offset = if let ScanStart::Offset(offset) = start { offset } else { 0 };
        let start = match start {
            ScanStart::First => Some(StartAt::After(passed)),
            ScanStart::Last if passed < end => Some(StartAt::Position(end)),
            ScanStart::Last | ScanStart::Next => Some(StartAt::After(end.max(passed))),
            ScanStart::Time(ms) => Some(StartAt::Time(ms)),
            ScanStart::Offset(_) => None,
        };
        let handle = Handle::new(Role::Consumer, log, Ids::new(id.0, 0));
        let (flow, chunks) = Default::default();
        Self {
            handle,
            is_reading: false,
            id,
            start,
            first_offset,
            was_open: false,
            passed,
            end,
            entries_left: u64::MAX,
            unacknowledged: None,
            flow,
            chunks,
        }
    }

    /// Reads this many entries at once, and no further one.
    pub(crate) fn of_range(id: ConsumerId, log: String, first: Position, entries: u64) -> Self {
        let scan = Self::new(id, log, (first.previous(), first), ScanStart::First);
        Self { is_reading: true, entries_left: entries, ..scan }
    }

    pub(crate) fn poll(&mut self, cx: &mut Context) -> Result<(), Error> {
        if self.handle.take_lost(cx) {
            self.flow.permits = 0;
            self.unacknowledged = None;
            self.handle.error.take().filter(|error| error.kind != ErrorKind::Unavailable).map_or(Ok(()), Err)?;
        }
        if !self.handle.is_open() {
            self.connect(cx);
            return Ok(());
        }
        self.was_open = true;
        let session = self.handle.session;
        let consumer_id = self.handle.id;
        if let Some(position) = self.unacknowledged.take() {
            let acked = AckedIds::Cumulative(AckedId { position, ack_set: Vec::new() });
            cx.request(session, ClientRequest::Ack(AckRequest { consumer_id, request_id: None, acked, txn: None }));
        }
        if self.is_reading
            && let Some(messages) = self.flow.refill(self.entries_left)
        {
            cx.request(session, ClientRequest::Flow { consumer_id, messages });
        }
        Ok(())
    }

    fn connect(&mut self, cx: &mut Context) {
        let start = self.start;
        let query = OffsetQuery::Offset(self.first_offset);
        let is_resuming = self.first_offset > 0 && !self.was_open;
        let resumes_at = is_resuming.then(|| (RESUMES_AT.to_owned(), self.first_offset.to_string()));
        self.handle.connect(cx, |id, topic, cx| match start {
            None => ClientRequest::Offsets(Box::new(OffsetsRequest { request_id: id, topic, query, create: false })),
            Some(start) => ClientRequest::Subscribe(Box::new(SubscribeRequest {
                request_id: id,
                consumer_id: id,
                topic,
                subscription: format!("reader-{}-{id:x}", cx.producer_name),
                sub_type: SubType::Exclusive,
                durability: Durability::NonDurable,
                consumer_name: cx.producer_name.clone(),
                metadata: resumes_at
                    .into_iter()
                    .chain([with_head::CONSUMER_KEY, METERS_DELIVERIES].map(|key| (key.to_owned(), "true".to_owned())))
                    .collect(),
                start,
                ..SubscribeRequest::default()
            })),
        });
    }

    pub(crate) fn handle_reply(&mut self, id: u64, reply: Reply, cx: &mut Context) -> Result<(), Error> {
        match reply {
            _ if id != self.handle.id => (),
            Reply::Event(ClientEvent::Entry(entry)) => return self.handle_entry(*entry, cx),
            Reply::Event(ClientEvent::Offsets(response)) => {
                self.handle.error = response.outcome.map(|offsets| self.locate(&offsets)).err().map(error_of);
                self.handle.close(cx);
            }
            Reply::Event(event) => self.handle.handle_event(id, event, cx),
            Reply::Http(..) => (),
        }
        Ok(())
    }

    fn locate(&mut self, offsets: &Offsets) {
        let nearest = if self.first_offset < offsets.bounds.start { self.passed } else { self.end };
        let after = offsets.start_after.unwrap_or(nearest);
        self.start = Some(StartAt::After(after.max(self.passed)));
    }

    fn handle_entry(&mut self, entry: OwnedDelivery, cx: &mut Context) -> Result<(), Error> {
        // An owner of an older version sends no head.
        let (head, _, body) = with_head::split(&entry.body).ok_or_else(|| unavailable(&self.handle.log))?;
        let (metadata, payload) = PayloadView::parse(&body)
            .map_or_else(|_| (Default::default(), body.clone()), |view| (view.metadata, view.payload));
        self.flow.record(&metadata, &entry.ack_set, body.len());
        self.unacknowledged = Some(entry.position);
        let (_, position) = link::cursors::decode_id(entry.position);
        if position <= self.passed || self.entries_left == 0 {
            return Ok(());
        }
        self.entries_left -= 1;
        self.passed = position;
        self.start = Some(StartAt::After(position));
        let Some((payload, _)) = self.chunks.add(position, &metadata, payload, cx.now.mono) else { return Ok(()) };
        let publish_time_ms = unpack::publish_time_ms(&metadata, Some(head));
        let is_own = metadata.producer_name == cx.producer_name;
        let stamp = Stamp::new(&metadata.producer_name, metadata.sequence_id);
        let is_replicated = entry.origin.is_some();
        for (index, message) in (0u32..).zip(unpack::messages(metadata, payload)) {
            let id = MessageId { partition: 0, position, index };
            let offset = Some(head.first_index() + u64::from(index));
            let Some(message) = message.filter(|_| offset >= Some(self.first_offset)) else { continue };
            let received = Received {
                id,
                stamp,
                message,
                publish_time_ms,
                stored_ms: Some(head.broker_timestamp_ms),
                is_replicated,
                is_own,
                is_from_service: is_own,
                is_from_peer: false,
                is_rewound: false,
                offset,
            };
            cx.events.push_back(Event::Message(self.id, received));
        }
        Ok(())
    }
}
