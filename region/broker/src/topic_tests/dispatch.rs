//! Tests of delayed delivery, dispatch rates and selectors.

mod delayed;

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use base::{SubscriptionName, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{DispatchRate, Policies, TopicPolicies, TopicPolicyRecord, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandSubscribe, KeyValue, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);

fn fixture(kind: SubType, set: impl FnOnce(&mut Policies)) -> TestBroker {
    let mut broker = TestBroker::new(options(), set);
    broker.connect(1);
    broker.connect(2);
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, kind));
    broker.flow(2, 1_000);
    broker.take_commands(2);
    broker
}

fn delayed(broker: &mut TestBroker, sequence: u64, seconds: u64, text: &str) {
    let deliver_at_time = i64::try_from(broker.now.wall_ms + seconds * 1_000).ok();
    broker.send(1, sequence, MessageMetadata { deliver_at_time, ..MessageMetadata::default() }, text.as_bytes());
}

#[test]
fn a_delayed_message_waits_for_its_time_and_others_pass_it() {
    let mut broker = fixture(SubType::Shared, |_| ());
    delayed(&mut broker, 0, 20, "late");
    delayed(&mut broker, 1, 10, "soon");
    broker.publish(1, 2, "now");
    assert_eq!(broker.lines(2), ["message 1 at 2 now"]);
    broker.advance(9 * SECOND);
    assert!(broker.lines(2).is_empty());
    broker.advance(3 * SECOND);
    assert_eq!(broker.lines(2), ["message 1 at 1 soon"]);
    broker.advance(10 * SECOND);
    assert_eq!(broker.lines(2), ["message 1 at 0 late"]);
}

#[test]
fn a_delayed_message_still_waits_after_a_restart() {
    let mut broker = fixture(SubType::Shared, |_| ());
    delayed(&mut broker, 0, 20, "late");
    broker.advance(5 * SECOND);
    broker.restart();
    broker.connect(2);
    broker.subscribe(2, earliest(7, SubType::Shared));
    broker.flow(2, 10);
    broker.advance(10 * SECOND);
    assert_eq!(broker.lines(2), ["success 7"]);
    broker.advance(10 * SECOND);
    assert_eq!(broker.lines(2), ["message 1 at 0 late"]);
}

#[test]
fn types_without_delays_deliver_at_once() {
    for kind in [SubType::Exclusive, SubType::Failover] {
        let mut broker = fixture(kind, |_| ());
        delayed(&mut broker, 0, 20, "late");
        assert_eq!(broker.lines(2), ["message 1 at 0 late"]);
    }
}

#[test]
fn a_namespace_is_delivered_no_faster_than_its_policy_says() {
    for kind in [SubType::Exclusive, SubType::Shared] {
        let mut broker = fixture(kind, |policies| {
            let rate = DispatchRate { dispatch_throttling_rate_in_msg: 10, ..DispatchRate::default() };
            policies.namespace_dispatch_rate = Some(rate);
        });
        (0..100).for_each(|sequence| broker.publish(1, sequence, "x"));
        let mut got = broker.lines(2).len();
        for second in 1..=10 {
            broker.advance(SECOND);
            got += broker.lines(2).len();
            assert!(got <= 10 * (second + 2), "{got} after {second} s");
        }
        assert!(got >= 90, "{got}");
        broker.set_policies(|_| ());
        broker.advance(SECOND);
        assert_eq!(got + broker.lines(2).len(), 100, "without a limit the rest comes at once");
    }
}

/// `messages` per second.
fn rate(messages: i32) -> DispatchRate {
    DispatchRate { dispatch_throttling_rate_in_msg: messages, ..DispatchRate::default() }
}

fn set_topic_policies(broker: &mut TestBroker, policies: TopicPolicies) {
    let key = keys::topic_policies_key(&TopicName::parse(TOPIC).unwrap());
    broker.put(key, &TopicPolicyRecord { policies, ..TopicPolicyRecord::default() });
}

/// Entries that the consumer gets within `seconds`.
fn entries_in(broker: &mut TestBroker, seconds: u32) -> usize {
    broker.take_commands(2);
    (0..seconds * 20)
        .map(|_| {
            broker.advance(SECOND / 20);
            broker.take_commands(2).len()
        })
        .sum()
}

#[test]
fn a_subscription_has_the_rate_of_its_name_else_of_its_topic_else_of_its_namespace() {
    for kind in [SubType::Exclusive, SubType::Failover, SubType::Shared, SubType::KeyShared] {
        let mut broker = fixture(kind, |policies| {
            policies.subscription_dispatch_rate.insert("east".to_owned(), rate(20));
        });
        (0..1_000).for_each(|sequence| broker.publish(1, sequence, "x"));
        let near = |got: usize, expected: usize| got * 10 >= expected * 9 && got * 10 <= expected * 11;
        let got = entries_in(&mut broker, 5);
        assert!(near(got, 100), "{kind:?}: the namespace's: {got}");
        set_topic_policies(
            &mut broker,
            TopicPolicies { subscription_dispatch_rate: Some(rate(40)), ..TopicPolicies::default() },
        );
        let got = entries_in(&mut broker, 5);
        assert!(near(got, 200), "{kind:?}: the topic's: {got}");
        let own = BTreeMap::from([("s".to_owned(), rate(10)), ("other".to_owned(), rate(1))]);
        set_topic_policies(
            &mut broker,
            TopicPolicies {
                subscription_dispatch_rate: Some(rate(40)),
                dispatch_rate_of_subscription: own,
                ..TopicPolicies::default()
            },
        );
        let got = entries_in(&mut broker, 5);
        assert!(near(got, 50), "{kind:?}: its own: {got}");
    }
}

#[test]
fn rates_apply_to_batched_messages_and_to_bytes() {
    let batch = || MessageMetadata { num_messages_in_batch: Some(10), ..MessageMetadata::default() };
    let bytes = DispatchRate { dispatch_throttling_rate_in_byte: 20_000, ..DispatchRate::default() };
    for (limit, payload, expected) in [(rate(100), 10, 50), (bytes, 1_000, 100)] {
        let mut broker = fixture(SubType::Shared, |policies| {
            policies.subscription_dispatch_rate.insert("east".to_owned(), limit);
        });
        broker.flow(2, 100_000);
        (0..300).for_each(|sequence| broker.send(1, sequence, batch(), &vec![b'x'; payload]));
        let got = entries_in(&mut broker, 5);
        assert!((expected * 9 / 10..=expected * 11 / 10).contains(&got), "{limit:?}: {got} entries in 5 s");
    }
}

#[test]
fn a_relative_rate_comes_on_top_of_what_is_published() {
    for of_topic in [true, false] {
        let mut broker = fixture(SubType::Shared, |policies| {
            let rate = DispatchRate { relative_to_publish_rate: true, ..rate(10) };
            let rates =
                if of_topic { &mut policies.topic_dispatch_rate } else { &mut policies.subscription_dispatch_rate };
            rates.insert("east".to_owned(), rate);
        });
        let mut sequence = 0;
        let mut got = 0;
        for second in 0..60 {
            for _ in 0..10 {
                broker.publish(1, sequence, "x");
                broker.publish(1, sequence + 1, "x");
                sequence += 2;
                broker.advance(SECOND / 10);
            }
            broker.flow(2, 100);
            let last = broker.take_commands(2).len();
            got += last;
            assert!(second < 10 || last >= 19, "{of_topic}: a consumer keeps up with 20 per second, got {last}");
        }
        assert!(got >= 1_190, "{of_topic}: {got}");
    }
}

fn with_selector(request_id: u64, rule: &str) -> CommandSubscribe {
    let property = KeyValue { key: "jms.selector".to_owned(), value: rule.to_owned() };
    CommandSubscribe { subscription_properties: vec![property], ..earliest(request_id, SubType::Shared) }
}

#[test]
fn a_subscription_follows_its_selector_and_changes_to_it() {
    for durable in [true, false] {
        let mut broker = TestBroker::new(options(), |_| ());
        broker.connect(1);
        broker.connect(2);
        broker.produce(1, named(1, "p"));
        broker.subscribe(2, CommandSubscribe { durable: Some(durable), ..with_selector(2, "color = 'red'") });
        broker.flow(2, 100);
        let send = |broker: &mut TestBroker, sequence, color: &str| {
            let properties = vec![KeyValue { key: "color".to_owned(), value: color.to_owned() }];
            broker.send(1, sequence, MessageMetadata { properties, ..MessageMetadata::default() }, color.as_bytes());
        };
        send(&mut broker, 0, "blue");
        send(&mut broker, 1, "red");
        assert_eq!(broker.lines(2), ["success 2", "message 1 at 1 red"], "durable: {durable}");
        let properties = BTreeMap::from([("jms.selector".to_owned(), "color = 'blue'".to_owned())]);
        let name = SubscriptionName::parse("s").unwrap();
        let replies = broker.topic_op(TopicOp::SetSubscriptionProperties { name, properties });
        assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
        send(&mut broker, 2, "blue");
        send(&mut broker, 3, "red");
        assert_eq!(broker.lines(2), ["message 1 at 2 blue"], "durable: {durable}");
    }
}

#[test]
fn an_invalid_selector_is_rejected_with_the_error_position() {
    let mut broker = fixture(SubType::Shared, |_| ());
    broker.connect(3);
    broker.subscribe(3, with_selector(3, "color = NULL"));
    assert_eq!(broker.error_line(3, &["jms.selector", "at character 9"]), "error 3 NotAllowedError");
}
