//! A member of a share group. It accepts, rejects and releases records, with its next fetch or in a request of its own.

use super::apis::{Release, text};
use super::client::{Client, Route};
use super::context::{Context, EVENTS};
use super::records;
use crate::apps::connection::Failure;
use crate::history::apps::kafka::{Acquisition, Partition, RoundTrip};
use crate::queue::{MS, SECOND, Time};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::share_acknowledge_request::{self, AcknowledgePartition, AcknowledgeTopic};
use kafka_protocol::messages::share_fetch_request::{AcknowledgementBatch, FetchPartition, FetchTopic, ForgottenTopic};
use kafka_protocol::messages::share_fetch_response::PartitionData;
use kafka_protocol::messages::{ApiKey, ShareAcknowledgeRequest, ShareFetchRequest, ShareGroupHeartbeatRequest};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

pub(super) const SHARE_GROUP: &str = "workers";
/// No record is skipped for its number of deliveries.
pub(super) const SHARE_CONFIGS: &[(&str, &str)] = &[
    ("share.auto.offset.reset", "earliest"),
    ("share.delivery.count.limit", "10000"),
    ("share.record.lock.duration.ms", "3000"),
    ("share.session.timeout.ms", "6000"),
];
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;

struct Acknowledgement {
    kind: i8,
    /// Its index in the history.
    acquisition: usize,
}

/// A share session with one broker. After a failure the client starts a new one, and its acknowledgements are lost.
#[derive(Default)]
struct Session {
    epoch: i32,
    indexes: BTreeSet<i32>,
    /// By partition and offset.
    unsent: BTreeMap<i32, BTreeMap<i64, Acknowledgement>>,
}

struct ShareConsumer {
    context: Context,
    client: Client,
    member_epoch: i32,
    heartbeat_at: Time,
    topic_id: Uuid,
    assigned: Vec<i32>,
    sessions: BTreeMap<i32, Session>,
}

pub(super) fn heartbeat_request(group: &str, member: &str, epoch: i32) -> ShareGroupHeartbeatRequest {
    ShareGroupHeartbeatRequest::default()
        .with_group_id(text(group))
        .with_member_id(text(member))
        .with_member_epoch(epoch)
        .with_subscribed_topic_names((epoch == 0).then(|| vec![text(EVENTS)]))
}

pub(super) async fn consume(context: Context, name: String, cluster: usize) {
    let mut consumer = ShareConsumer {
        context: context.clone(),
        client: context.client(&name, cluster, Release::Newest),
        member_epoch: 0,
        heartbeat_at: 0,
        topic_id: Uuid::nil(),
        assigned: Vec::new(),
        sessions: BTreeMap::new(),
    };
    while !context.is_drained.get() {
        if let Err(failure) = consumer.heartbeat().await.and(consumer.poll().await) {
            consumer.client.back_off(failure).await;
        }
        let stalls = !context.app.is_healed() && context.app.percent(4);
        context.app.pause(if stalls { 8 * SECOND } else { 400 * MS }).await;
    }
}

impl ShareConsumer {
    async fn heartbeat(&mut self) -> Result<(), Failure> {
        if self.context.app.now() < self.heartbeat_at {
            return Ok(());
        }
        let request = heartbeat_request(SHARE_GROUP, &self.client.settings.name, self.member_epoch);
        let route = Route::GroupCoordinator(SHARE_GROUP.to_owned());
        let handled = [Code::UnknownMemberId, Code::FencedMemberEpoch];
        let response = self.client.try_call(&route, &request, &handled).await?;
        self.member_epoch = if response.error.is_some() { 0 } else { response.body.member_epoch };
        self.heartbeat_at = self.context.app.now() + response.body.heartbeat_interval_ms as u64 * MS;
        if let Some(mut assignment) = response.body.assignment {
            let topic = assignment.topic_partitions.pop().unwrap_or_default();
            self.topic_id = topic.topic_id;
            self.assigned = topic.partitions;
        }
        Ok(())
    }

    async fn poll(&mut self) -> Result<(), Failure> {
        self.client.track(EVENTS);
        let mut outcome = self.client.refresh_if_due().await;
        let mut by_broker = BTreeMap::<i32, BTreeSet<i32>>::new();
        for &index in &self.assigned {
            if let Some(leader) = self.client.cached_leader(&Partition::new(EVENTS, index)) {
                by_broker.entry(leader.broker).or_default().insert(index);
            }
        }
        self.sessions.retain(|broker, _| by_broker.contains_key(broker));
        for (broker, indexes) in by_broker {
            outcome = outcome.and(self.fetch(broker, indexes).await);
            if self.context.app.percent(40) {
                outcome = outcome.and(self.acknowledge(broker).await);
            }
        }
        outcome
    }

    async fn fetch(&mut self, broker: i32, indexes: BTreeSet<i32>) -> Result<(), Failure> {
        let session = self.sessions.remove(&broker).unwrap_or_default();
        let partitions = indexes.iter().map(|index| {
            let batches = session.unsent.get(index).into_iter().flatten().map(|(&offset, one)| {
                AcknowledgementBatch::default()
                    .with_first_offset(offset)
                    .with_last_offset(offset)
                    .with_acknowledge_types(vec![one.kind])
            });
            FetchPartition::default().with_partition_index(*index).with_acknowledgement_batches(batches.collect())
        });
        let forgotten = session.indexes.difference(&indexes).copied().collect();
        let request = ShareFetchRequest::default()
            .with_group_id(Some(text(SHARE_GROUP)))
            .with_member_id(Some(text(&self.client.settings.name)))
            .with_share_session_epoch(session.epoch)
            .with_max_wait_ms(500)
            .with_max_records(self.context.pick(&[3, 500]))
            .with_topics(vec![FetchTopic::default().with_topic_id(self.topic_id).with_partitions(partitions.collect())])
            .with_forgotten_topics_data(vec![
                ForgottenTopic::default().with_topic_id(self.topic_id).with_partitions(forgotten),
            ]);
        let route = Route::Broker(broker);
        let response = self.client.try_call(&route, &request, &[]).await?;
        let mut unsent = BTreeMap::new();
        let mut outcome = Ok(());
        for data in response.body.responses.into_iter().flat_map(|topic| topic.partitions) {
            if data.acknowledge_error_code == 0 {
                self.confirm(&session, data.partition_index, response.trip);
            }
            if let Some(code) = Code::try_from_code(data.error_code) {
                outcome = Err(self.client.handle_error(&route, ApiKey::ShareFetch, code));
            } else if !data.acquired_records.is_empty() {
                unsent.insert(data.partition_index, self.process(data, response.trip));
            }
        }
        self.sessions.insert(broker, Session { epoch: session.epoch + 1, indexes, unsent });
        outcome
    }

    fn process(&self, data: PartitionData, trip: RoundTrip) -> BTreeMap<i64, Acknowledgement> {
        let app = &self.context.app;
        let partition = Partition::new(EVENTS, data.partition_index);
        let (received, _) = records::decode(app, &partition, data.records.unwrap_or_default());
        let history = &mut app.history().kafka;
        let mut acknowledgements = BTreeMap::new();
        for record in received {
            let offset = record.position.offset;
            if !data.acquired_records.iter().any(|range| (range.first_offset..=range.last_offset).contains(&offset)) {
                continue;
            }
            let kind = if app.is_healed() { ACCEPT } else { self.context.pick(&[ACCEPT, ACCEPT, REJECT, RELEASE]) };
            if kind != RELEASE {
                history.mark_processed(SHARE_GROUP, record.number, trip.received);
            }
            acknowledgements.insert(offset, Acknowledgement { kind, acquisition: history.acquisitions.len() });
            history.acquisitions.push(Acquisition { record: record.number, offset, trip, finished: None });
        }
        acknowledgements
    }

    async fn acknowledge(&mut self, broker: i32) -> Result<(), Failure> {
        if self.sessions.get(&broker).is_none_or(|session| session.unsent.is_empty()) {
            return Ok(());
        }
        let session = self.sessions.remove(&broker).unwrap_or_default();
        let partitions = session.unsent.iter().map(|(index, unsent)| {
            let batches = unsent.iter().map(|(&offset, one)| {
                share_acknowledge_request::AcknowledgementBatch::default()
                    .with_first_offset(offset)
                    .with_last_offset(offset)
                    .with_acknowledge_types(vec![one.kind])
            });
            AcknowledgePartition::default().with_partition_index(*index).with_acknowledgement_batches(batches.collect())
        });
        let request = ShareAcknowledgeRequest::default()
            .with_group_id(Some(text(SHARE_GROUP)))
            .with_member_id(Some(text(&self.client.settings.name)))
            .with_share_session_epoch(session.epoch)
            .with_topics(vec![
                AcknowledgeTopic::default().with_topic_id(self.topic_id).with_partitions(partitions.collect()),
            ]);
        // Some clients acknowledge on another connection than the one that fetched.
        let route = Route::Broker(broker);
        let fetching = if self.context.app.percent(30) { Some(self.client.connect(&route).await?) } else { None };
        let response = self.client.try_call(&route, &request, &[]).await?;
        if let Some((address, connection)) = fetching {
            self.client.release(address, connection);
        }
        for data in
            response.body.responses.iter().flat_map(|topic| &topic.partitions).filter(|data| data.error_code == 0)
        {
            self.confirm(&session, data.partition_index, response.trip);
        }
        self.sessions.insert(broker, Session { epoch: session.epoch + 1, unsent: BTreeMap::new(), ..session });
        Ok(())
    }

    fn confirm(&self, session: &Session, index: i32, trip: RoundTrip) {
        for (_, one) in session.unsent.get(&index).into_iter().flatten().filter(|(_, one)| one.kind != RELEASE) {
            self.context.app.history().kafka.acquisitions[one.acquisition].finished = Some(trip);
        }
    }
}
