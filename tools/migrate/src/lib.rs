//! Migration from Apache Pulsar, Apache Kafka or RabbitMQ to a region, as a client of both. Nothing is printed.
//!
//! A `migration` works in rounds. Each round lists a `source` (`pulsar` or `kafka`), copies the `settings` of new topics, and
//! visits every `partition` that has changed: it appends the missing entries (`writer`), and then mirrors the `cursors`.
//! Connections last for one visit, so their number does not depend on the number of partitions.
//!
//! There is no state besides the target. Every copied entry is `stamped` with its position in the source and its index in
//! the target, which for Kafka is the same offset. From these, `target_log` finds where to resume, proves that no entry is missing or doubled, and
//! translates positions. `verify` compares contents, and `lock` keeps a second run out.
//!
//! `rabbitmq` has rounds of its own, since queues have no positions.
//!
//! **Tests**  unit tests beside the pure parts; `chaos/live/python/migrate`.

mod anchors;
mod cursors;
mod endpoint;
mod kafka;
mod kafka_login;
mod lock;
mod migration;
mod options;
mod partition;
mod pulsar;
mod rabbitmq;
mod reader;
mod report;
mod settings;
mod source;
mod spans;
mod stamped;
mod target_log;
mod verify;
mod writer;

pub use amqp::namespace_of;
pub use kafka_client::Mechanism;
pub use kafka_login::SaslOptions;
pub use options::{Filter, KafkaOptions, Options, Origin, RabbitOptions, pattern};
pub use report::{Observer, Plan, State, Status};

use client::exit::Failure;
use migration::Migration;
use source::Context;

/// Plans and migrates. Returns the last status, or `None` if the observer wants only the plan.
pub async fn run(options: &Options, observer: &dyn Observer) -> Result<Option<Status>, Failure> {
    let context = Context::new(options);
    match &options.origin {
        Origin::Pulsar(access) => {
            let source = pulsar::PulsarSource::open(&context, access).await?;
            Box::pin(Migration::new(&context, &source).run(observer)).await
        }
        Origin::RabbitMq(access) => Box::pin(rabbitmq::run(&context, access, observer)).await,
        Origin::Kafka(access) => {
            let source = kafka::KafkaSource::new(&context, access)?;
            Box::pin(Migration::new(&context, &source).run(observer)).await
        }
    }
}
