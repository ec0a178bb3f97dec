//! Policies, through a whole broker.

mod compaction;
mod effects;
mod groups;
mod idle;
mod probes;
mod unloaded;

use crate::admin_command::{AdminReply, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use base::TopicName;
use meta_api::Write;
use std::time::Duration;
use tenancy::{Policies, keys};
use wire::pulsar::command_subscribe::SubType;

const SECOND: Duration = Duration::from_secs(1);

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn bed(set: impl FnOnce(&mut Policies)) -> Bed {
    with_clients(Bed::new(options(), set))
}

/// A producer on connection 1, a consumer with permits on connection 2, and connection 3.
fn with_clients(mut bed: Bed) -> Bed {
    (1..=3).for_each(|conn| bed.connect(conn));
    bed.produce(1, named(1, "p"));
    bed.subscribe(2, earliest(2, SubType::Shared));
    bed.flow(2, 1_000);
    bed.taken(1);
    bed.taken(2);
    bed
}

fn set_at_run_time(bed: &mut Bed, name: &str, value: &str) {
    bed.write(Write::Put { key: keys::dynamic_config_key(name), value: value.to_owned().into() });
}

fn publish(bed: &mut Bed, count: u64) {
    (0..count).for_each(|sequence| bed.publish(1, sequence, &"x".repeat(100)));
}

fn exists(bed: &Bed) -> bool {
    bed.broker.core.directory.has_topic(&topic())
}

/// `None`: there is no such subscription.
fn backlog(bed: &mut Bed, subscription: &str) -> Option<u64> {
    let replies = bed.ask(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.subscriptions.get(subscription).map(|found| found.backlog.msg_backlog)
}
