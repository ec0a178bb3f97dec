//! The quiet tenant: single messages at a fixed rate, and their consumer, on one connection or in another region.

use super::fixture::Fixture;
use crate::publish::{Load, UNTIL_DONE, body};
use crate::report::Latencies;
use base::Rng;
use bytes::{Bytes, BytesMut};
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::{Connection, Incoming};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::time::{Duration, Instant};
use wire::frame::encode_send_start;
use wire::pulsar::{CommandFlow, CommandSend, CommandSubscribe};

pub(super) const TENANT: &str = "victim";
/// Messages per second.
pub(super) const RATE: u32 = 1_000;
/// A companion on the same connection sends this many per victim message, with a bounded window like a stock client.
const COMPANION_TIMES: u64 = 10;
const COMPANION_WINDOW: u64 = 1_000;
/// The companion's first sequence id, which distinguishes its receipts from the victim's.
const COMPANION_FIRST: u64 = 1 << 40;

/// Latencies from the send.
#[derive(Debug)]
pub(super) struct VictimStats {
    pub(super) receipt: Latencies,
    pub(super) delivery: Latencies,
    /// Receipts that arrived before the run ended.
    pub(super) in_time: u64,
}

impl VictimStats {
    pub(super) fn json(&self) -> Value {
        json!({ "receipt": self.receipt.json(), "delivery": self.delivery.json(), "receipts_in_time": self.in_time })
    }
}

/// One run. `companion` is another tenant's topic, which is flooded over the victim's connection.
pub(super) async fn measure(
    fixture: &Fixture,
    run: &str,
    duration: Duration,
    companion: Option<&str>,
) -> Result<VictimStats, Failure> {
    let topic = format!("persistent://{TENANT}/default/{run}");
    let stats = async {
        let mut victim = Victim::open(fixture, &topic, companion).await?;
        // Warm up: a topic's first message pays for creating its ledger.
        victim.run(Duration::from_secs(1) / RATE).await?;
        victim.run(duration).await
    };
    Box::pin(stats)
        .await
        .map_err(|error| fixture.target.failed(&format!("while the victim published to {topic}"), error))
}

struct Victim {
    connection: Connection,
    remote: Option<Connection>,
    body: Bytes,
    sent: u64,
    /// The companion's sent and acknowledged message counts.
    companion: Option<(u64, u64)>,
}

impl Victim {
    async fn open(fixture: &Fixture, topic: &str, companion: Option<&str>) -> Result<Self, ClientError> {
        let target = &fixture.target;
        let mut connection = Connection::open_for_topic(&target.url, &target.caller, topic).await?;
        for (producer_id, topic) in (1..).zip(std::iter::once(topic).chain(companion)) {
            connection.create_producer(producer_id, topic, None).await?;
        }
        let mut remote = match &fixture.remote {
            Some(remote) => Some(Connection::open_for_topic(&remote.url, &remote.caller, topic).await?),
            None => None,
        };
        let reading = remote.as_mut().unwrap_or(&mut connection);
        let (request_id, topic, subscription) = (reading.next_request(), topic.to_owned(), "bench".to_owned());
        let subscribe = CommandSubscribe { topic, subscription, consumer_id: 1, request_id, ..Default::default() };
        reading.call(&subscribe.into(), request_id).await?;
        reading.send(&CommandFlow { consumer_id: 1, message_permits: 1 << 30 }.into()).await?;
        let body = body(Load::unbatched(UNTIL_DONE), &mut Rng::new(1));
        Ok(Self { connection, remote, body, sent: 0, companion: companion.map(|_| (0, 0)) })
    }

    async fn run(&mut self, duration: Duration) -> Result<VictimStats, ClientError> {
        let mut stats = VictimStats { receipt: Latencies::new(), delivery: Latencies::new(), in_time: 0 };
        let (mut unanswered, mut undelivered) = (VecDeque::<Instant>::new(), VecDeque::<Instant>::new());
        let (mut due, end) = (clock::now(), clock::now() + duration);
        while due < end || !unanswered.is_empty() || !undelivered.is_empty() {
            let since = unanswered.front().into_iter().chain(undelivered.front()).copied().fold(due, Instant::min);
            let incoming = tokio::select! {
                biased;
                incoming = self.connection.next_with_timeout(since) => Some(incoming?),
                Some(incoming) = async { Some(self.remote.as_mut()?.next().await) } => Some(incoming?),
                () = tokio::time::sleep_until(due.into()), if due < end => None,
            };
            let now = clock::now();
            match incoming {
                None => {
                    unanswered.push_back(now);
                    undelivered.push_back(now);
                    self.send().await?;
                    due += Duration::from_secs(1) / RATE;
                }
                Some(Incoming::Receipt { sequence_id, .. }) if sequence_id >= COMPANION_FIRST => {
                    self.companion.iter_mut().for_each(|(_, answered)| *answered += 1);
                }
                Some(Incoming::Receipt { .. }) => {
                    unanswered.pop_front().into_iter().for_each(|sent| stats.receipt.record(now - sent));
                    stats.in_time += u64::from(now <= end);
                }
                Some(Incoming::Message { .. }) => {
                    undelivered.pop_front().into_iter().for_each(|sent| stats.delivery.record(now - sent));
                }
                Some(Incoming::SendError { code, message, .. }) => return Err(ClientError::Refused { code, message }),
                Some(Incoming::Closed(_)) => return Err(ClientError::Closed),
                Some(Incoming::Other(_)) => (),
            }
        }
        Ok(stats)
    }

    /// Sends the companion's messages, then the victim's.
    async fn send(&mut self) -> Result<(), ClientError> {
        let mut sends = Vec::new();
        if let Some((sent, answered)) = &mut self.companion {
            let end = (*sent + COMPANION_TIMES).min(*answered + COMPANION_WINDOW);
            sends.extend((std::mem::replace(sent, end)..end).map(|number| (2, COMPANION_FIRST + number)));
        }
        sends.push((1, self.sent));
        self.sent += 1;
        let mut frames = BytesMut::new();
        for (producer_id, sequence_id) in sends {
            let command = CommandSend { producer_id, sequence_id, ..CommandSend::default() };
            encode_send_start(&command, self.body.len(), &mut frames);
            frames.extend_from_slice(&self.body);
        }
        self.connection.send_bytes(&frames).await
    }
}
