//! Tests that idle topics leave memory, and that their policies, metrics and clients do not notice.

mod coordinators;
mod replicated;

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use api::group::coordinator_topic;
use api::group_admin::{GroupOffset, KafkaOp, KafkaReply};
use api::stats::{BacklogAgeScope, MetricsSource, TopicMetrics};
use base::{SubscriptionName, TopicName};
use context::BrokerOptions;
use std::time::Duration;
use tenancy::{DispatchRate, InactiveTopics, Policies, Retention, TenantInfo, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandRedeliverUnacknowledgedMessages, CommandSubscribe};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
/// Long enough for an eviction, and for the sweep after a restart.
const SETTLED: Duration = Duration::from_secs(5);

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn with_budget(idle_topic_bytes_max: u64, set: impl FnOnce(&mut Policies)) -> TestBroker {
    TestBroker::new(BrokerOptions { idle_topic_bytes_max, ..options() }, set)
}

/// Leaves a topic without clients, with the subscription `s` and that many messages, of which the first `acked` are acknowledged.
fn fill(broker: &mut TestBroker, name: &str, messages: u64, acked: u64) {
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.produce(1, CommandProducer { topic: name.to_owned(), ..named(1, "p") });
    broker.subscribe(2, CommandSubscribe { topic: name.to_owned(), ..earliest(2, SubType::Shared) });
    broker.flow(2, 100);
    (0..messages).for_each(|sequence| broker.publish(1, sequence, "text"));
    if acked > 0 {
        broker.ack(2, &Vec::from_iter(0..acked), Some(9));
    }
    for conn in 1..=2 {
        broker.take_commands(conn);
        broker.close(conn);
    }
}

/// An evicted topic with five messages.
fn evicted(acked: u64, set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = with_budget(0, set);
    fill(&mut broker, TOPIC, 5, acked);
    broker.advance(SETTLED);
    assert!(is_evicted(&broker));
    broker
}

fn is_evicted(broker: &TestBroker) -> bool {
    !broker.broker.topics.has(&topic()) && broker.broker.topics.evicted.get(&topic()).is_some()
}

fn exists(broker: &TestBroker) -> bool {
    broker.broker.core.directory.has_topic(&topic())
}

/// Changes with every load.
fn log_version(broker: &TestBroker) -> u64 {
    broker.meta.get(&keys::managed_ledger_key(&topic())).unwrap().version
}

fn metrics(broker: &mut TestBroker) -> Vec<TopicMetrics> {
    broker.replies();
    let mut all = Vec::new();
    let mut after = None;
    loop {
        let mut replies = broker.command(AdminCommand::TopicMetrics { after });
        let Some(AdminReply::TopicMetrics { list, last }) = replies.pop() else { panic!("{replies:?}") };
        all.extend(list.into_iter().filter(|one| !one.name.is_system()));
        after = last;
        if after.is_none() {
            return all;
        }
    }
}

/// The backlog and the stored bytes in the metrics.
fn shown(broker: &mut TestBroker) -> (u64, u64) {
    let all = metrics(broker);
    (all.iter().map(TopicMetrics::backlog).sum(), all.iter().map(|one| one.storage.storage_size).sum())
}

fn retain(policies: &mut Policies, minutes: i32) {
    policies.retention = Some(Retention::new(minutes, -1));
}

#[test]
fn a_topic_with_a_client_stays_and_so_do_idle_ones_within_the_budget() {
    let mut broker = with_budget(0, |_| ());
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.advance(20 * SECOND);
    assert!(broker.broker.topics.has(&topic()), "eviction I1");

    let mut broker = with_budget(1 << 20, |_| ());
    fill(&mut broker, TOPIC, 1, 0);
    broker.advance(60 * MINUTE);
    assert!(broker.broker.topics.has(&topic()));
}

#[test]
fn the_least_recently_used_topics_are_evicted() {
    let mut broker = with_budget(20 << 10, |_| ());
    let name = |number: u32| TopicName::parse(&format!("{TOPIC}-{number}")).unwrap();
    (0..2).for_each(|number| fill(&mut broker, &name(number).to_string(), 1, 0));
    broker.command(AdminCommand::Topic { topic: name(0), op: TopicOp::Stats });
    broker.command(AdminCommand::Topic { topic: name(1), op: TopicOp::DatedStats(BacklogAgeScope::Lag) });
    fill(&mut broker, &name(2).to_string(), 1, 0);
    broker.advance(SETTLED);
    assert_eq!([0, 1, 2].map(|number| broker.broker.topics.has(&name(number))), [true, false, true]);
}

#[test]
fn a_tenant_near_its_memory_quota_loses_idle_topics_and_is_not_refused() {
    let mut broker = with_budget(u64::MAX, |_| ());
    let info = broker.broker.core.directory.tenant(topic().tenant()).unwrap().clone();
    broker.set_tenant(&TenantInfo { max_memory_bytes: Some(1 << 20), ..info });
    for number in 0..300 {
        fill(&mut broker, &format!("{TOPIC}-{number}"), 1, 0);
        broker.advance(SECOND / 10);
    }
    assert_eq!(shown(&mut broker).0, 300);
    assert!(broker.broker.core.accounts.of(topic().tenant()).refusals().is_empty());
    assert!(!broker.broker.topics.by_name.is_empty(), "only as many as necessary are evicted");
}

#[test]
fn metrics_lags_and_offsets_need_no_load_even_after_a_restart() {
    let mut broker = with_budget(0, |policies| retain(policies, 600));
    let published_ms = broker.now.wall_ms;
    fill(&mut broker, TOPIC, 5, 2);
    let before = shown(&mut broker);
    broker.advance(SETTLED);
    let version = log_version(&broker);
    for _ in 0..2 {
        assert!(is_evicted(&broker));
        assert_eq!(shown(&mut broker), before);
        let replies = broker.topic_op(TopicOp::DatedStats(BacklogAgeScope::Lag));
        let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
        let lag = stats.subscriptions["s"].lag.unwrap();
        assert_eq!((lag.messages, lag.since_ms), (3, Some(published_ms)));
        let replies = broker.topic_op(TopicOp::Kafka(Box::new(KafkaOp::Offsets { time_ms: None })));
        assert!(matches!(replies[..], [AdminReply::Kafka(KafkaReply::Offsets { start: 0, end: 5, .. })]));
        broker.restart();
        broker.advance(10 * MINUTE);
    }
    assert_eq!(log_version(&broker), version);
}

#[test]
fn a_backlog_that_has_become_too_old_while_it_was_evicted_refuses_the_first_producer() {
    let policy = tenancy::BacklogPolicy::ProducerException;
    let quota = tenancy::BacklogQuota { limit_bytes: None, limit_s: Some(30), policy };
    let mut broker =
        evicted(2, |policies| _ = policies.backlog_quotas.insert(tenancy::BacklogQuotaType::MessageAge, quota));
    broker.advance(MINUTE);
    assert!(is_evicted(&broker));
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    assert_eq!(broker.error_line(1, &[TOPIC]), "error 1 ProducerBlockedQuotaExceededException");
}

#[test]
fn a_consumer_continues_where_it_was() {
    let mut broker = evicted(2, |_| ());
    broker.connect(2);
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.flow(2, 100);
    assert_eq!(broker.take_bodies(2).len(), 3);
    assert_eq!(broker.broker.topics.evicted.len(), 0);
}

#[test]
fn a_topic_is_evicted_again_after_a_reader_has_left() {
    let mut broker = evicted(0, |_| ());
    broker.connect(2);
    let reader = CommandSubscribe { durable: Some(false), subscription: "r".into(), ..earliest(2, SubType::Exclusive) };
    broker.subscribe(2, reader);
    broker.flow(2, 100);
    assert_eq!(broker.take_bodies(2).len(), 5);
    broker.close(2);
    broker.advance(2 * MINUTE);
    assert!(is_evicted(&broker));
}

#[test]
fn a_backlog_shows_while_its_topic_is_loaded_again() {
    let mut broker = evicted(0, |_| ());
    broker.hold_meta = true;
    broker.connect(2);
    broker.subscribe(2, earliest(2, SubType::Shared));
    assert!(!is_evicted(&broker));
    assert_eq!(shown(&mut broker).0, 5);
}

#[test]
fn a_rejected_message_keeps_its_redelivery_count_between_consumers() {
    let mut broker = evicted(4, |_| ());
    for expected in ["message 1 at 4 text", "message 1 at 4 text again 1", "message 1 at 4 text again 2"] {
        broker.connect(2);
        broker.subscribe(2, earliest(2, SubType::Shared));
        broker.flow(2, 1);
        assert_eq!(broker.lines(2).last().unwrap(), expected);
        broker.send_command(2, CommandRedeliverUnacknowledgedMessages { consumer_id: 1, ..Default::default() });
        broker.close(2);
        broker.advance(2 * MINUTE);
        assert!(is_evicted(&broker));
    }
}

#[test]
fn a_topic_stays_loaded_while_its_rate_is_used_up() {
    let rate = DispatchRate { dispatch_throttling_rate_in_msg: 1, rate_period_in_second: 600, ..Default::default() };
    for is_of_topic in [true, false] {
        let mut broker = with_budget(0, |policies| {
            let rates =
                if is_of_topic { &mut policies.topic_dispatch_rate } else { &mut policies.subscription_dispatch_rate };
            rates.insert("east".to_owned(), rate);
        });
        fill(&mut broker, TOPIC, 5, 0);
        broker.advance(2 * MINUTE);
        assert!(!is_evicted(&broker));
        broker.advance(30 * MINUTE);
        assert!(is_evicted(&broker));
    }
}

#[test]
fn a_request_during_any_step_of_an_eviction_succeeds() {
    for steps in 0..200 {
        let mut broker = with_budget(0, |_| ());
        fill(&mut broker, TOPIC, 2, 0);
        broker.hold_meta = true;
        for _ in 0..steps {
            if broker.held_meta.is_empty() {
                broker.advance(SECOND / 100);
            } else {
                broker.execute_first_held_meta();
            }
        }
        broker.connect(1);
        broker.send_command(1, CommandProducer { topic: TOPIC.to_owned(), producer_id: 1, ..named(1, "p") });
        broker.release_meta();
        broker.publish(1, 2, "text");
        let lines = broker.lines(1);
        assert!(lines.len() == 2 && lines[1].starts_with("receipt"), "eviction I3, step {steps}: {lines:?}");
        broker.advance(SETTLED);
        assert_eq!(shown(&mut broker).0, 3, "step {steps}");
    }
}

#[test]
fn a_summary_is_not_used_once_the_log_was_opened() {
    let mut broker = evicted(0, |_| ());
    broker.hold_meta = true;
    broker.topic_op(TopicOp::SkipAll { name: SubscriptionName::parse("s").unwrap() });
    broker.release_meta();
    // The mark with the summary is replaced only a second later.
    broker.restart();
    broker.advance(SETTLED);
    assert_eq!(shown(&mut broker).0, 0, "summary I1");
}

#[test]
fn retention_ends_on_time_with_one_load() {
    for restarts in [false, true] {
        let mut broker = evicted(5, |policies| retain(policies, 120));
        if restarts {
            broker.restart();
        }
        let version = log_version(&broker);
        broker.advance(119 * MINUTE);
        assert!(log_version(&broker) == version && shown(&mut broker).1 > 0);
        broker.advance(2 * MINUTE);
        assert!(is_evicted(&broker));
        assert_eq!((shown(&mut broker), broker.broker.topics.evicted.reloads_total), ((0, 0), 1));
    }
}

#[test]
fn a_backlog_expires_on_time() {
    let mut broker = evicted(0, |policies| policies.message_ttl_s = Some(3_600));
    let version = log_version(&broker);
    broker.advance(59 * MINUTE);
    assert_eq!((shown(&mut broker).0, log_version(&broker)), (5, version));
    broker.advance(2 * MINUTE);
    assert_eq!(shown(&mut broker), (0, 0));
    assert!(is_evicted(&broker));
}

#[test]
fn only_a_policy_that_concerns_the_summary_loads_the_topic() {
    let mut broker = evicted(5, |policies| retain(policies, -1));
    let version = log_version(&broker);
    broker.set_policies(|policies| {
        retain(policies, -1);
        policies.max_producers_per_topic = Some(3);
    });
    broker.advance(2 * MINUTE);
    assert_eq!(log_version(&broker), version, "maintenance::evicted I2");
    broker.set_policies(|policies| policies.retention = None);
    broker.advance(SETTLED);
    assert_eq!(shown(&mut broker), (0, 0));
}

#[test]
fn a_policy_that_changed_while_the_node_was_down_applies() {
    let mut broker = evicted(0, |_| ());
    let record = serde_json::json!({ "policies": { "messageTtlS": 1 } });
    let value = serde_json::to_vec(&record).unwrap().into();
    broker.write_unnotified(meta_api::Write::Put { key: keys::topic_policies_key(&topic()), value });
    broker.restart();
    broker.advance(SETTLED);
    assert_eq!(shown(&mut broker).0, 0);
}

#[test]
fn an_unused_subscription_expires_although_its_topic_is_evicted_between_messages() {
    let mut broker = evicted(0, |policies| policies.subscription_expiration_minutes = Some(60));
    let subscriptions = |broker: &mut TestBroker| metrics(broker)[0].subscriptions.len();
    for _ in 0..5 {
        broker.advance(11 * MINUTE);
        assert!(is_evicted(&broker) && subscriptions(&mut broker) == 1);
        broker.connect(1);
        broker.produce(1, named(1, "p"));
        broker.close(1);
    }
    broker.advance(6 * MINUTE);
    assert_eq!(subscriptions(&mut broker), 0);
}

#[test]
fn an_inactive_topic_is_deleted_on_time_and_a_use_postpones_that() {
    for (restarts, is_used) in [(false, false), (true, false), (false, true)] {
        let mut broker = with_budget(0, |policies| {
            let policy = InactiveTopics { delete_while_inactive: true, ..InactiveTopics::default() };
            policies.inactive_topics = Some(InactiveTopics { max_inactive_duration_seconds: 3_600, ..policy });
        });
        let visit = |broker: &mut TestBroker| {
            broker.connect(1);
            broker.produce(1, named(1, "p"));
            broker.close(1);
        };
        visit(&mut broker);
        broker.advance(SETTLED);
        if restarts {
            broker.restart();
        }
        broker.advance(59 * MINUTE);
        assert!(is_evicted(&broker));
        if is_used {
            visit(&mut broker);
            broker.advance(59 * MINUTE);
            assert!(is_evicted(&broker));
        }
        broker.advance(2 * MINUTE);
        assert!(!exists(&broker));
        assert!(broker.meta.get(&keys::usage_mark_key(&topic())).is_none());
    }
}

#[test]
fn a_kafka_group_keeps_its_records_in_an_evicted_topic_until_it_is_deleted() {
    let mut broker = with_budget(0, |_| ());
    let group_op = |broker: &mut TestBroker, op| {
        let topic = coordinator_topic(topic().namespace()).unwrap();
        broker.command(AdminCommand::Topic { topic, op: TopicOp::Kafka(Box::new(op)) });
    };
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.publish(1, 0, "text");
    let offsets = vec![GroupOffset { topic: topic().local().to_owned(), offset: 0, ..GroupOffset::default() }];
    group_op(&mut broker, KafkaOp::Commit { group: "g".to_owned(), offsets });
    broker.close(1);
    broker.advance(300 * MINUTE);
    assert!(is_evicted(&broker) && shown(&mut broker).1 > 0);
    // Each request loads the topic and the coordinator.
    assert!(broker.broker.topics.evicted.reloads_total < 2 * 8, "the pauses between its requests grow");
    group_op(&mut broker, KafkaOp::Delete { group: "g".to_owned(), is_share: false });
    broker.advance(600 * MINUTE);
    assert_eq!(shown(&mut broker).1, 0);
}

#[test]
fn a_deleted_topic_leaves_no_summary_for_the_next_of_its_name() {
    let mut broker = evicted(0, |_| ());
    broker.topic_op(TopicOp::Delete { force: Force::Yes });
    broker.advance(SETTLED);
    assert!(!exists(&broker) && metrics(&mut broker).is_empty());
    assert_eq!(broker.broker.core.accounts.of(topic().tenant()).used_by_kind().nth(1), Some(("topics", 0)));
    fill(&mut broker, TOPIC, 1, 0);
    broker.advance(SETTLED);
    broker.restart();
    broker.advance(SETTLED);
    assert_eq!(shown(&mut broker).0, 1);
}

#[test]
fn too_many_topics_to_list_are_summed_and_the_largest_backlog_is_listed() {
    const COPIES: u64 = 30_000;
    let mut broker = evicted(0, |_| ());
    let mut summary = broker.broker.topics.evicted.get(&topic()).unwrap().summary.clone();
    summary.subscriptions[0].entries = 1;
    for number in 0..COPIES {
        let name = TopicName::parse(&format!("{TOPIC}-{number}")).unwrap();
        let copy = crate::topics::evicted::EvictedTopic { summary: summary.clone(), unused: None };
        broker.broker.topics.evicted.insert(&name, copy, &broker.broker.core);
    }
    let all = metrics(&mut broker);
    assert_eq!(all.iter().map(TopicMetrics::topic_count).sum::<u64>(), COPIES + 1, "evicted_metrics I1");
    assert_eq!(all.iter().map(TopicMetrics::backlog).sum::<u64>(), COPIES + 5);
    assert!(all.len() < 10_500, "{}", all.len());
    assert!(all.iter().any(|one| one.name == topic() && one.source == MetricsSource::Summary));

    broker.write(meta_api::Write::Delete { key: keys::namespace_key(topic().namespace()) });
    broker.advance(SECOND);
    assert_eq!(broker.broker.topics.evicted.len(), 0);
}
