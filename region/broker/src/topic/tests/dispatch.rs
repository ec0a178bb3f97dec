//! When messages go to consumers: at their time, and as fast as the policies allow.

use crate::admin_command::{AdminReply, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use base::{SubscriptionName, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{DispatchRate, Policies, TopicPolicies, TopicPolicyRecord, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandSubscribe, KeyValue, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);

fn bed(kind: SubType, set: impl FnOnce(&mut Policies)) -> Bed {
    let mut bed = Bed::new(options(), set);
    bed.connect(1);
    bed.connect(2);
    bed.produce(1, named(1, "p"));
    bed.subscribe(2, earliest(2, kind));
    bed.flow(2, 1_000);
    bed.taken(2);
    bed
}

fn delayed(bed: &mut Bed, sequence: u64, seconds: u64, text: &str) {
    let deliver_at_time = i64::try_from(bed.now.wall_ms + seconds * 1_000).ok();
    bed.send(1, sequence, MessageMetadata { deliver_at_time, ..MessageMetadata::default() }, text.as_bytes());
}

#[test]
fn a_delayed_message_waits_for_its_time_and_others_pass_it() {
    let mut bed = bed(SubType::Shared, |_| ());
    delayed(&mut bed, 0, 20, "late");
    delayed(&mut bed, 1, 10, "soon");
    bed.publish(1, 2, "now");
    assert_eq!(bed.said(2), ["message 1 at 2 now"]);
    bed.pass(9 * SECOND);
    assert!(bed.said(2).is_empty());
    bed.pass(3 * SECOND);
    assert_eq!(bed.said(2), ["message 1 at 1 soon"]);
    bed.pass(10 * SECOND);
    assert_eq!(bed.said(2), ["message 1 at 0 late"]);
}

#[test]
fn a_delayed_message_still_waits_after_a_restart() {
    let mut bed = bed(SubType::Shared, |_| ());
    delayed(&mut bed, 0, 20, "late");
    bed.pass(5 * SECOND);
    bed.restart();
    bed.connect(2);
    bed.subscribe(2, earliest(7, SubType::Shared));
    bed.flow(2, 10);
    bed.pass(10 * SECOND);
    assert_eq!(bed.said(2), ["success 7"]);
    bed.pass(10 * SECOND);
    assert_eq!(bed.said(2), ["message 1 at 0 late"]);
}

#[test]
fn types_without_delays_deliver_at_once() {
    for kind in [SubType::Exclusive, SubType::Failover] {
        let mut bed = bed(kind, |_| ());
        delayed(&mut bed, 0, 20, "late");
        assert_eq!(bed.said(2), ["message 1 at 0 late"]);
    }
}

#[test]
fn a_namespace_is_delivered_no_faster_than_its_policy_says() {
    for kind in [SubType::Exclusive, SubType::Shared] {
        let mut bed = bed(kind, |policies| {
            let rate = DispatchRate { dispatch_throttling_rate_in_msg: 10, ..DispatchRate::default() };
            policies.namespace_dispatch_rate = Some(rate);
        });
        (0..100).for_each(|sequence| bed.publish(1, sequence, "x"));
        let mut got = bed.said(2).len();
        for second in 1..=10 {
            bed.pass(SECOND);
            got += bed.said(2).len();
            assert!(got <= 10 * (second + 2), "{got} after {second} s");
        }
        assert!(got >= 90, "{got}");
        bed.set_policies(|_| ());
        bed.pass(SECOND);
        assert_eq!(got + bed.said(2).len(), 100, "without a limit the rest comes at once");
    }
}

/// `messages` per second.
fn rate(messages: i32) -> DispatchRate {
    DispatchRate { dispatch_throttling_rate_in_msg: messages, ..DispatchRate::default() }
}

fn of_topic(bed: &mut Bed, policies: TopicPolicies) {
    let key = keys::topic_policies_key(&TopicName::parse(TOPIC).unwrap());
    bed.put(key, &TopicPolicyRecord { policies, ..TopicPolicyRecord::default() });
}

/// Entries that a client gets in so many seconds.
fn entries_in(bed: &mut Bed, seconds: u32) -> usize {
    bed.taken(2);
    (0..seconds * 20)
        .map(|_| {
            bed.pass(SECOND / 20);
            bed.taken(2).len()
        })
        .sum()
}

#[test]
fn a_subscription_has_the_rate_of_its_name_else_of_its_topic_else_of_its_namespace() {
    for kind in [SubType::Exclusive, SubType::Failover, SubType::Shared, SubType::KeyShared] {
        let mut bed = bed(kind, |policies| {
            policies.subscription_dispatch_rate.insert("east".to_owned(), rate(20));
        });
        (0..1_000).for_each(|sequence| bed.publish(1, sequence, "x"));
        let near = |got: usize, expected: usize| got * 10 >= expected * 9 && got * 10 <= expected * 11;
        let got = entries_in(&mut bed, 5);
        assert!(near(got, 100), "{kind:?}: the namespace's: {got}");
        of_topic(&mut bed, TopicPolicies { subscription_dispatch_rate: Some(rate(40)), ..TopicPolicies::default() });
        let got = entries_in(&mut bed, 5);
        assert!(near(got, 200), "{kind:?}: the topic's: {got}");
        let own = BTreeMap::from([("s".to_owned(), rate(10)), ("other".to_owned(), rate(1))]);
        of_topic(
            &mut bed,
            TopicPolicies {
                subscription_dispatch_rate: Some(rate(40)),
                dispatch_rate_of_subscription: own,
                ..TopicPolicies::default()
            },
        );
        let got = entries_in(&mut bed, 5);
        assert!(near(got, 50), "{kind:?}: its own: {got}");
    }
}

#[test]
fn rates_hold_for_messages_of_batches_and_for_bytes() {
    let batch = || MessageMetadata { num_messages_in_batch: Some(10), ..MessageMetadata::default() };
    let bytes = DispatchRate { dispatch_throttling_rate_in_byte: 20_000, ..DispatchRate::default() };
    for (limit, payload, expected) in [(rate(100), 10, 50), (bytes, 1_000, 100)] {
        let mut bed = bed(SubType::Shared, |policies| {
            policies.subscription_dispatch_rate.insert("east".to_owned(), limit);
        });
        bed.flow(2, 100_000);
        (0..300).for_each(|sequence| bed.send(1, sequence, batch(), &vec![b'x'; payload]));
        let got = entries_in(&mut bed, 5);
        assert!((expected * 9 / 10..=expected * 11 / 10).contains(&got), "{limit:?}: {got} entries in 5 s");
    }
}

#[test]
fn a_relative_rate_comes_on_top_of_what_is_published() {
    for of_topic in [true, false] {
        let mut bed = bed(SubType::Shared, |policies| {
            let rate = DispatchRate { relative_to_publish_rate: true, ..rate(10) };
            let rates =
                if of_topic { &mut policies.topic_dispatch_rate } else { &mut policies.subscription_dispatch_rate };
            rates.insert("east".to_owned(), rate);
        });
        let (mut sequence, mut got) = (0, 0);
        for second in 0..60 {
            for _ in 0..10 {
                bed.publish(1, sequence, "x");
                bed.publish(1, sequence + 1, "x");
                sequence += 2;
                bed.pass(SECOND / 10);
            }
            bed.flow(2, 100);
            let last = bed.taken(2).len();
            got += last;
            assert!(second < 10 || last >= 19, "{of_topic}: a consumer keeps up with 20 per second, got {last}");
        }
        assert!(got >= 1_190, "{of_topic}: {got}");
    }
}

fn wanting(request_id: u64, rule: &str) -> CommandSubscribe {
    let property = KeyValue { key: "jms.selector".to_owned(), value: rule.to_owned() };
    CommandSubscribe { subscription_properties: vec![property], ..earliest(request_id, SubType::Shared) }
}

#[test]
fn a_subscription_gets_what_its_rule_lets_through_until_the_rule_is_changed() {
    for durable in [true, false] {
        let mut bed = Bed::new(options(), |_| ());
        bed.connect(1);
        bed.connect(2);
        bed.produce(1, named(1, "p"));
        bed.subscribe(2, CommandSubscribe { durable: Some(durable), ..wanting(2, "color = 'red'") });
        bed.flow(2, 100);
        let send = |bed: &mut Bed, sequence, color: &str| {
            let properties = vec![KeyValue { key: "color".to_owned(), value: color.to_owned() }];
            bed.send(1, sequence, MessageMetadata { properties, ..MessageMetadata::default() }, color.as_bytes());
        };
        send(&mut bed, 0, "blue");
        send(&mut bed, 1, "red");
        assert_eq!(bed.said(2), ["success 2", "message 1 at 1 red"], "durable: {durable}");
        let properties = BTreeMap::from([("jms.selector".to_owned(), "color = 'blue'".to_owned())]);
        let name = SubscriptionName::parse("s").unwrap();
        let replies = bed.ask(TopicOp::SetSubscriptionProperties { name, properties });
        assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
        send(&mut bed, 2, "blue");
        send(&mut bed, 3, "red");
        assert_eq!(bed.said(2), ["message 1 at 2 blue"], "durable: {durable}");
    }
}

#[test]
fn a_rule_that_cannot_be_read_is_refused_with_its_place() {
    let mut bed = bed(SubType::Shared, |_| ());
    bed.connect(3);
    bed.subscribe(3, wanting(3, "color = NULL"));
    assert_eq!(bed.refusal(3, &["jms.selector", "at character 9"]), "error 3 NotAllowedError");
}
