//! A consumer reads a backlog of many partitions.

use super::share::delivery_after;
use super::*;
use api::offsets::{LogBounds, Offsets, OffsetsResponse};
use api::request::AckedIds;
use base::Position;
use std::time::Duration;

const PARTITIONS: usize = 200;
const BATCHES: u64 = 100;
const BATCH_BYTES: usize = 16_000;

#[derive(Default)]
struct Partition {
    consumer_id: u64,
    delivered: u64,
    fetched: u64,
}

struct Broker {
    session: Session,
    now: Mono,
    batch: Bytes,
    partitions: Vec<Partition>,
    /// So many partitions deliver only their first two batches.
    stalled: usize,
    flows: u64,
}

impl Broker {
    fn new(stalled: usize) -> Self {
        let mut batch = Builder::default();
        let value = Some(&[0; BATCH_BYTES][..]);
        batch.push(&Record { offset_delta: 0, timestamp_ms: 1, key: None, value, headers: Vec::new() });
        let partitions = (0..PARTITIONS).map(|_| Partition::default()).collect();
        Self { session: active(), now: NOW, batch: batch.finish(None), partitions, stalled, flows: 0 }
    }

    /// Version 4, with a wait time of a minute.
    fn fetch(&mut self) {
        let mut body = Vec::new();
        [-1, 60_000, 1, 50 << 20].into_iter().for_each(|field| body.put_i32(field));
        body.put_slice(b"\0\0\0\0\x01\0\x01t");
        body.put_u32(PARTITIONS as u32);
        for (index, partition) in (0..).zip(&self.partitions) {
            body.put_i32(index);
            body.put_u64(partition.fetched);
            body.put_i32(1 << 20);
        }
        let frame = frame(ApiKey::Fetch, 4, &body);
        self.session.input().0.put_u32(frame.len().try_into().unwrap());
        self.session.input().0.put_slice(&frame);
        while !self.run() {
            self.now = self.session.next_deadline().unwrap();
        }
    }

    /// Returns whether a response was written.
    fn run(&mut self) -> bool {
        let mut has_responded = false;
        loop {
            let (effects, has_more) = self.session.advance(self.now, true);
            if effects.is_empty() && !has_more {
                return has_responded;
            }
            for effect in effects {
                match effect {
                    Effect::Write(_) => has_responded = true,
                    Effect::Request(request) => self.respond(request),
                    _ => (),
                }
            }
        }
    }

    fn index_of(&self, consumer_id: u64) -> usize {
        self.partitions.iter().position(|partition| partition.consumer_id == consumer_id).unwrap()
    }

    fn respond(&mut self, request: ClientRequest) {
        let event = match request {
            ClientRequest::GetPartitions { request_id, .. } => {
                ClientEvent::Partitions { is_kafka: false, request_id, outcome: Ok(PARTITIONS as u32) }
            }
            ClientRequest::Offsets(call) => {
                let bounds = LogBounds { start: 0, end: BATCHES };
                let start_after = Some(Position::EARLIEST);
                let (producers, epochs) = Default::default();
                let outcome = Ok(Offsets {
                    bounds,
                    durable_end: BATCHES,
                    producers,
                    start_after,
                    found: None,
                    trailing_gap: None,
                    skipped: Vec::new(),
                    epochs,
                });
                ClientEvent::Offsets(Box::new(OffsetsResponse { request_id: call.request_id, outcome }))
            }
            ClientRequest::Subscribe(call) => {
                let index: usize = call.topic.rsplit('-').next().unwrap().parse().unwrap();
                self.partitions[index].consumer_id = call.consumer_id;
                ClientEvent::Success { request_id: call.request_id }
            }
            ClientRequest::Flow { consumer_id, messages } => return self.deliver(consumer_id, messages.into()),
            ClientRequest::Ack(ack) => {
                let (index, AckedIds::Cumulative(id)) = (self.index_of(ack.consumer_id), ack.acked) else { panic!() };
                self.partitions[index].fetched = id.position.entry.0.cast_unsigned() + 1;
                return;
            }
            _ => return,
        };
        self.session.handle_event(self.now, event);
    }

    fn deliver(&mut self, consumer_id: u64, permits: u64) {
        let index = self.index_of(consumer_id);
        let start = self.partitions[index].delivered;
        let end = (start + permits).min(if index < self.stalled { 2 } else { BATCHES });
        self.partitions[index].delivered = end;
        self.flows += 1;
        for offset in start..end {
            let ClientEvent::Stored(mut delivery) = delivery_after(0, consumer_id, offset) else { panic!() };
            delivery.data.body = self.batch.clone();
            self.session.handle_event(self.now, ClientEvent::Stored(delivery));
        }
    }

    fn has_backlog(&self) -> bool {
        self.partitions[self.stalled..].iter().any(|partition| partition.fetched < BATCHES)
    }
}

#[test]
fn partitions_read_many_batches_at_once_and_none_falls_behind() {
    let mut broker = Broker::new(0);
    while broker.has_backlog() {
        broker.fetch();
        let buffered: u64 = broker.partitions.iter().map(|one| one.delivered - one.fetched).sum();
        assert!(buffered * (BATCH_BYTES as u64) < 3_500_000, "turns I1: {buffered} batches");
        let fetched = broker.partitions.iter().map(|one| one.fetched);
        assert!(fetched.clone().max().unwrap() - fetched.min().unwrap() <= 40, "turns I3");
    }
    assert!(broker.flows <= PARTITIONS as u64 * BATCHES / 10, "{} grants", broker.flows);
    assert_eq!(broker.now, NOW, "no fetch waits");
}

#[test]
fn stalled_partitions_do_not_block_the_others() {
    let mut broker = Broker::new(PARTITIONS - 3);
    while broker.has_backlog() {
        broker.fetch();
        assert!(broker.now.since(NOW) < Duration::from_secs(1), "turns I2");
    }
}
