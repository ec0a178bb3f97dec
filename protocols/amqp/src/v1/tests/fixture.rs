//! A service with only AMQP 1.0, and the frames of its clients. All of them use channel 0.

use crate::queues::VirtualHost;
use crate::v1::Connections;
use crate::v1::codec::decode::{Decode, Fields};
use crate::v1::codec::descriptor as d;
use crate::v1::codec::encode::{Binary, Composite, Described, Encode, NULL};
use crate::v1::codec::frame::{AMQP_HEADER, Frame, Layer, write_frame};
use crate::v1::codec::performative::{RECEIVER, SENDER, TransactionId};
use base::{Mono, earliest};
use bytes::BytesMut;
use service::testing::TestHost;
use service::{AdminRequest, AdminResponse, ClientId, Env, Event, Metric, Service};

#[derive(Default)]
struct TestService {
    connections: Connections,
    vhost: VirtualHost,
}

impl Service for TestService {
    fn handle(&mut self, event: Event, env: &mut dyn Env) {
        match event {
            Event::Attached(client, info) => self.connections.attach(client, info, &mut self.vhost, env),
            Event::Data(client, bytes) => self.connections.data(client, bytes, &mut self.vhost, env),
            Event::Detached(client) => self.connections.detached(client, &mut self.vhost, env),
            Event::Writable(client) => {
                self.vhost.handle(event, env);
                self.connections.writable(client, &mut self.vhost, env);
            }
            event => self.vhost.handle(event, env),
        }
    }

    fn advance(&mut self, env: &mut dyn Env) {
        self.vhost.advance(env);
        self.connections.advance(&mut self.vhost, env);
        while let Some(notice) = self.vhost.poll(env) {
            self.connections.notify(notice, &mut self.vhost, env);
        }
    }

    fn next_deadline(&self) -> Option<Mono> {
        earliest(self.connections.next_deadline(), self.vhost.next_deadline())
    }

    fn handle_admin(&mut self, _: &AdminRequest, _: &mut dyn Env) -> AdminResponse {
        Ok(self.connections.ids(None).filter_map(|client| self.connections.describe(client)).collect())
    }

    fn memory_bytes(&self) -> usize {
        0
    }

    fn metrics(&self) -> Vec<Metric> {
        self.vhost.metrics()
    }
}

pub(super) struct Fixture {
    pub(super) host: TestHost,
    /// The client that `exchange` uses.
    pub(super) client: ClientId,
}

impl Fixture {
    /// With one client, which has a session.
    pub(super) fn new(seed: u64) -> Self {
        let mut fixture = Self { host: TestHost::new(|| Box::<TestService>::default(), seed), client: ClientId(0) };
        fixture.connect();
        fixture
    }

    pub(super) fn connect(&mut self) {
        self.open(&[&"container"]);
        self.exchange(&[begin(u32::MAX)]);
    }

    pub(super) fn open(&mut self, fields: &[&dyn Encode]) -> Responses {
        self.client =
            self.host.connect(crate::v1::handshake(false), &[AMQP_HEADER, &frame(d::OPEN, fields)].concat()).unwrap();
        self.exchange(&[])
    }

    pub(super) fn exchange(&mut self, frames: &[Vec<u8>]) -> Responses {
        self.host.send(self.client, &frames.concat());
        self.host.settle();
        Responses::parse(&self.host.receive(self.client))
    }

    /// Attaches link 0 to the queue, and sends the bodies.
    pub(super) fn fill(&mut self, queue: &str, bodies: &[&str]) {
        self.exchange(&[producer(0, queue)]);
        let transfers: Vec<_> = (0..).zip(bodies).map(|(id, body)| transfer(0, id, NULL, &text(body))).collect();
        assert_eq!(self.exchange(&transfers).outcomes(), vec![d::ACCEPTED; bodies.len()]);
    }

    /// The messages that a new connection gets from a queue.
    pub(super) fn remaining(&mut self, queue: &str) -> Responses {
        self.connect();
        self.exchange(&[consumer(0, queue), credit(0, 0, 10_000)])
    }

    pub(super) fn connections(&mut self) -> Vec<serde_json::Value> {
        let list = self.host.service.handle_admin(&AdminRequest::default(), &mut self.host.env);
        list.unwrap().as_array().unwrap().clone()
    }
}

pub(super) struct Responses(pub(super) Vec<Frame>);

impl Responses {
    pub(super) fn parse(bytes: &[u8]) -> Self {
        let mut input = BytesMut::from(bytes.strip_prefix(AMQP_HEADER).unwrap_or(bytes));
        Self(std::iter::from_fn(|| Frame::read(&mut input, Layer::Amqp).unwrap()).collect())
    }

    pub(super) fn kinds(&self) -> Vec<u64> {
        self.0.iter().map(|frame| frame.parse().unwrap().0.descriptor).collect()
    }

    /// One field of each performative of a kind.
    pub(super) fn fields<'a, T: Decode<'a>>(&'a self, kind: u64, index: usize) -> Vec<T> {
        let all = self.0.iter().map(|frame| frame.parse().unwrap().0);
        all.filter(|fields| fields.descriptor == kind).filter_map(|fields| fields.values[index].get()).collect()
    }

    pub(super) fn outcomes(&self) -> Vec<u64> {
        self.fields::<Fields<'_>>(d::DISPOSITION, 4).iter().map(|state| state.descriptor).collect()
    }

    /// The condition of the last error in a performative of a kind.
    pub(super) fn condition(&self, kind: u64) -> Option<&str> {
        let index = [(d::DISPOSITION, 4), (d::DETACH, 2)].iter().find(|own| own.0 == kind).map_or(0, |own| own.1);
        let mut fields: Fields<'_> = self.fields(kind, index).pop()?;
        while fields.descriptor != d::ERROR {
            fields = fields.values.iter().find_map(|value| value.get())?;
        }
        fields.values[0].get()
    }

    pub(super) fn payloads(&self) -> Vec<&[u8]> {
        self.0.iter().map(|frame| frame.parse().unwrap().1).filter(|payload| !payload.is_empty()).collect()
    }

    /// The text and the delivery count of each message.
    pub(super) fn messages(&self) -> Vec<(&str, u32)> {
        let read = |mut payload| {
            let mut sections = std::iter::from_fn(|| crate::v1::codec::decode::Encoded::read(&mut payload).ok());
            let header: Fields<'_> = sections.next().unwrap().get().unwrap();
            (sections.last().unwrap().get().unwrap(), header.required(4).unwrap())
        };
        self.payloads().into_iter().map(read).collect()
    }
}

pub(super) fn frame_with(descriptor: u64, fields: &[&dyn Encode], payload: &[u8]) -> Vec<u8> {
    let mut output = Vec::new();
    write_frame(&mut output, Layer::Amqp, 0, &Composite(descriptor, fields), payload);
    output
}

pub(super) fn frame(descriptor: u64, fields: &[&dyn Encode]) -> Vec<u8> {
    frame_with(descriptor, fields, &[])
}

pub(super) fn begin(window: u32) -> Vec<u8> {
    frame(d::BEGIN, &[NULL, &(u32::MAX - 1), &window, &u32::MAX])
}

pub(super) fn attach_target(handle: u32, target: &dyn Encode) -> Vec<u8> {
    frame(d::ATTACH, &[&"out", &handle, &SENDER, NULL, NULL, NULL, target, NULL, NULL, &u32::MAX])
}

pub(super) fn attach_source(handle: u32, source: &dyn Encode) -> Vec<u8> {
    frame(d::ATTACH, &[&"in", &handle, &RECEIVER, NULL, NULL, source])
}

pub(super) fn producer(handle: u32, address: &str) -> Vec<u8> {
    attach_target(handle, &Composite(d::TARGET, &[&address]))
}

pub(super) fn consumer(handle: u32, address: &str) -> Vec<u8> {
    attach_source(handle, &Composite(d::SOURCE, &[&address]))
}

pub(super) fn detach(handle: u32) -> Vec<u8> {
    frame(d::DETACH, &[&handle, &true])
}

pub(super) fn credit(handle: u32, delivery_count: u32, credit: u32) -> Vec<u8> {
    frame(d::FLOW, &[&0u32, &u32::MAX, &0u32, &0u32, &handle, &delivery_count, &credit])
}

pub(super) fn text(body: &str) -> Vec<u8> {
    Described(d::AMQP_VALUE, &body).to_bytes()
}

pub(super) fn transfer(handle: u32, id: u32, state: &dyn Encode, message: &[u8]) -> Vec<u8> {
    frame_with(d::TRANSFER, &[&handle, &id, &Binary(b"tag"), &0u32, &false, &false, NULL, state], message)
}

/// A transfer that is not the last of its delivery.
pub(super) fn part(handle: u32, id: u32, bytes: &[u8]) -> Vec<u8> {
    frame_with(d::TRANSFER, &[&handle, &id, &Binary(b"tag"), &0u32, &false, &true], bytes)
}

pub(super) fn settle(first: u32, last: u32, state: &dyn Encode) -> Vec<u8> {
    frame(d::DISPOSITION, &[&RECEIVER, &first, &last, &true, state])
}

pub(super) const COORDINATOR_HANDLE: u32 = 9;
pub(super) const TRANSACTION: TransactionId = TransactionId(1);

/// Attaches a coordinator, and declares [`TRANSACTION`].
pub(super) fn declare() -> Vec<u8> {
    let command = Described(d::AMQP_VALUE, &Composite(d::DECLARE, &[])).to_bytes();
    let attach = attach_target(COORDINATOR_HANDLE, &Composite(d::COORDINATOR, &[]));
    [attach, transfer(COORDINATOR_HANDLE, 100, NULL, &command)].concat()
}

pub(super) fn discharge(fail: bool) -> Vec<u8> {
    let command = Described(d::AMQP_VALUE, &Composite(d::DISCHARGE, &[&TRANSACTION, &fail])).to_bytes();
    transfer(COORDINATOR_HANDLE, 101, NULL, &command)
}
