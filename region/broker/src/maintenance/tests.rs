//! Policy tests through a whole broker.

mod compaction;
mod effects;
mod groups;
mod idle;
mod probes;
mod unloaded;

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use base::TopicName;
use meta_api::Write;
use std::time::Duration;
use tenancy::{Policies, keys};
use wire::pulsar::command_subscribe::SubType;

const SECOND: Duration = Duration::from_secs(1);

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn fixture(set: impl FnOnce(&mut Policies)) -> TestBroker {
    with_clients(TestBroker::new(options(), set))
}

/// A producer on connection 1, a consumer with permits on connection 2, and connection 3.
fn with_clients(mut broker: TestBroker) -> TestBroker {
    (1..=3).for_each(|conn| broker.connect(conn));
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 1_000);
    broker.take_commands(1);
    broker.take_commands(2);
    broker
}

fn set_at_run_time(broker: &mut TestBroker, name: &str, value: &str) {
    broker.write(Write::Put { key: keys::dynamic_config_key(name), value: value.to_owned().into() });
}

fn publish(broker: &mut TestBroker, count: u64) {
    (0..count).for_each(|sequence| broker.publish(1, sequence, &"x".repeat(100)));
}

fn exists(broker: &TestBroker) -> bool {
    broker.broker.core.directory.has_topic(&topic())
}

/// `None`: there is no such subscription.
fn backlog(broker: &mut TestBroker, subscription: &str) -> Option<u64> {
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.subscriptions.get(subscription).map(|found| found.backlog.msg_backlog)
}
