//! Noisy-tenant workloads. Each runs as fast as it can, with a quota far below the machine's capacity.

use crate::args::Aggressor;
use crate::args::ConsumerLoad;
use crate::drain::Drain;
use crate::publish::{Load, Publisher, UNTIL_DONE};
use crate::sides::Target;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::pulsar::Producer;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use wire::pulsar::CommandProducer;

pub(super) const TENANT: &str = "aggressor";
const BYTES_PER_S: u64 = 20_000_000;
/// MiB that fan-out reads repeatedly: less than a topic's cache.
const WARM_MIB: u64 = 8;
/// Entry count of the ack storm, which acknowledges every second entry.
const HOLED_ENTRIES: u32 = 50_000;
pub(super) const STORED: &str = "stored";

pub(super) fn topic(name: &str) -> String {
    format!("persistent://{TENANT}/default/{name}")
}

impl Aggressor {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::PublishFlood => "publish-flood",
            Self::UnlimitedFlood => "unlimited-flood",
            Self::OneConnection => "one-connection",
            Self::HugeMessages => "huge-messages",
            Self::FanOut => "fan-out",
            Self::CatchUp => "catch-up",
            Self::AckStorm => "ack-storm",
            Self::LookupStorm => "lookup-storm",
            Self::ConnectionStorm => "connection-storm",
            Self::TopicCreation => "topic-creation",
            Self::ReplicationBacklog => "replication-backlog",
        }
    }

    /// The quota, as fields of the tenant record.
    pub(super) fn quota(self) -> Value {
        match self {
            Self::PublishFlood | Self::HugeMessages => {
                json!({ "publishRate": { "publishThrottlingRateInByte": BYTES_PER_S } })
            }
            Self::UnlimitedFlood => json!({}),
            Self::OneConnection => json!({ "publishRate": { "publishThrottlingRateInMsg": 1_000 } }),
            Self::FanOut | Self::CatchUp => json!({ "dispatchRate": { "dispatchThrottlingRateInByte": BYTES_PER_S } }),
            Self::AckStorm => json!({ "dispatchRate": { "dispatchThrottlingRateInMsg": 10_000 } }),
            Self::LookupStorm => json!({ "lookupRate": 1_000 }),
            Self::ConnectionStorm => json!({ "connectionRate": 100 }),
            Self::TopicCreation => json!({ "maxTopics": 100 }),
            Self::ReplicationBacklog => json!({ "replicationRate": { "dispatchThrottlingRateInByte": BYTES_PER_S } }),
        }
    }

    /// The flood's quota for servers with only per-topic limits. Each client has its own topic.
    pub(super) fn rate_of_each_topic(self) -> Value {
        json!({ "publishThrottlingRateInMsg": -1, "publishThrottlingRateInByte": BYTES_PER_S / u64::from(self.clients().max(1)) })
    }

    fn clients(self) -> u32 {
        match self {
            Self::OneConnection | Self::ReplicationBacklog => 0,
            Self::CatchUp | Self::HugeMessages => 1,
            Self::PublishFlood | Self::UnlimitedFlood | Self::AckStorm => 4,
            Self::FanOut | Self::LookupStorm | Self::ConnectionStorm | Self::TopicCreation => 10,
        }
    }

    /// The backlog that this aggressor needs, if any.
    fn backlog(self, cold_mib: u64) -> Result<Option<Load>, Failure> {
        let small = ConsumerLoad { message_size: 64, batch: 1, ..ConsumerLoad::DEFAULT };
        match self {
            Self::FanOut => Load::for_consumers(ConsumerLoad::DEFAULT, WARM_MIB).map(Some),
            Self::CatchUp => Load::for_consumers(ConsumerLoad::DEFAULT, cold_mib).map(Some),
            Self::ReplicationBacklog => Load::for_consumers(ConsumerLoad::DEFAULT, 3 * cold_mib).map(Some),
            Self::AckStorm => Ok(Some(Load { batches_max: HOLED_ENTRIES.into(), ..Load::for_consumers(small, 1)? })),
            _ => Ok(None),
        }
    }

    /// Publishes the backlog, with a subscription that retains it.
    pub(super) async fn prepare(self, target: &Target, cold_mib: u64) -> Result<(), Failure> {
        let Some(load) = self.backlog(cold_mib)? else { return Ok(()) };
        let publisher = Publisher::open(target, &topic(STORED), load, 1).await?;
        Drain::open(target, &topic(STORED), "keeps").await?.close().await?;
        publisher.run(clock::now()).await.map(drop)
    }

    /// Starts the clients, which run until they are dropped.
    pub(super) fn attack(self, target: &Target, run: &str, cold_mib: u64) -> JoinSet<Result<(), Failure>> {
        let client = |number| Box::pin(self.one_client(target.clone(), format!("{run}-{number}"), cold_mib));
        (0..self.clients()).map(client).collect()
    }

    async fn one_client(self, target: Target, name: String, cold_mib: u64) -> Result<(), Failure> {
        let flood = Load { connections: 1, ..Load::batched(UNTIL_DONE) };
        let load = match (self, self.backlog(cold_mib)?) {
            (_, Some(backlog)) => return self.read(&target, &name, backlog).await,
            (Self::PublishFlood | Self::UnlimitedFlood, _) => flood,
            (Self::HugeMessages, _) => Load { message_bytes: 4 << 20, batch: 1, window: 8, ..flood },
            _ => return self.storm(&target, &name).await.map_err(|error| target.failed("during a storm", error)),
        };
        Publisher::open(&target, &topic(&name), load, 1).await?.run(clock::now()).await.map(drop)
    }

    async fn read(self, target: &Target, subscription: &str, backlog: Load) -> Result<(), Failure> {
        loop {
            let mut drain = Drain::open(target, &topic(STORED), subscription).await?;
            if self == Self::AckStorm {
                drain.leave_holes(HOLED_ENTRIES).await.map_err(|error| target.failed("during a storm", error))?;
            } else {
                drain.take(backlog, ConsumerLoad::DEFAULT.permits, || ()).await?;
            }
            drain.unsubscribe().await?;
        }
    }

    /// Sends the next request immediately, whatever the response.
    async fn storm(self, target: &Target, name: &str) -> Result<(), ClientError> {
        let client = target.client().without_quota_wait();
        let connection = client.connect().await?;
        let mut producers = Vec::new();
        let command = |name: &str| CommandProducer { topic: topic(name), ..CommandProducer::default() };
        for number in 1_u64.. {
            let result = match self {
                Self::LookupStorm => client.owner(&topic(name)).await.map(drop),
                Self::ConnectionStorm => {
                    Producer::create(&target.client().connect().await?, command(name)).await.map(drop)
                }
                _ => Producer::create(&connection, command(&format!("{name}-{number}")))
                    .await
                    .map(|open| producers.push(open)),
            };
            if let Err(error) = result
                && !matches!(error, ClientError::Refused(..))
            {
                return Err(error);
            }
        }
        Ok(())
    }
}
