//! Tests of the handling of filtered entries.

use super::tests_fixture::{Cache, Draft, Fixture, OPTIONS, pair};
use api::client::SubType;
use bytes::Bytes;
use wire::payload::{BatchBuilder, build_body};
use wire::pulsar::{CompressionType, MessageMetadata, SingleMessageMetadata};

fn colored(color: &'static str) -> Draft {
    Draft { properties: vec![("color", color)], ..Draft::default() }
}

/// A batch whose messages have these colors.
fn batch(colors: &[&str], compression: CompressionType) -> Bytes {
    let mut builder = BatchBuilder::default();
    for color in colors {
        let properties = vec![pair(&("color", color))];
        builder.push(SingleMessageMetadata { properties, ..SingleMessageMetadata::default() }, b"x");
    }
    let plain = builder.finish();
    let metadata = MessageMetadata {
        producer_name: "p".into(),
        num_messages_in_batch: Some(i32::try_from(colors.len()).unwrap()),
        compression: Some(compression as i32),
        uncompressed_size: u32::try_from(plain.len()).ok(),
        ..MessageMetadata::default()
    };
    build_body(&metadata, &entry::compression::compress(compression, plain).unwrap())
}

#[test]
fn filtered_entries_cost_no_permits_and_are_acknowledged() {
    for sub_type in [SubType::Exclusive, SubType::Failover, SubType::Shared, SubType::KeyShared] {
        let mut fixture = Fixture::new();
        fixture.set_rule("color = 'red'");
        for _ in 0..5 {
            fixture.add(&colored("blue"));
            fixture.add(&colored("red"));
        }
        fixture.add(&Draft::default());
        fixture.settle();
        fixture.consumer(1, sub_type, 4);
        let red: Vec<_> = fixture.published.iter().copied().skip(1).step_by(2).collect();
        assert_eq!(fixture.got(1), red[..4], "{sub_type:?}");
        assert_eq!(fixture.backlog(), 7, "{sub_type:?}: 5 red, a blue and a colorless one");
        fixture.flow(1, 10);
        assert_eq!((fixture.got(1), fixture.backlog()), (red.clone(), 5), "{sub_type:?}");
        let filters = fixture.sub.stats(&fixture.log, fixture.now).filters;
        assert_eq!(
            (filters.filter_processed_msg_count, filters.filter_accepted_msg_count, filters.filter_rejected_msg_count),
            (11, 5, 6),
            "{sub_type:?}"
        );
        fixture.ack(1, &red);
        assert_eq!((fixture.backlog(), fixture.mark_delete()), (0, *fixture.published.last().unwrap()), "{sub_type:?}");
    }
}

#[test]
fn a_batch_is_delivered_only_if_a_message_matches_whatever_its_compression() {
    for compression in (0..5).map(|number| CompressionType::try_from(number).unwrap()) {
        let mut fixture = Fixture::new();
        fixture.set_rule("color = 'red'");
        fixture.add_body(&batch(&["blue", "green"], compression), 2);
        fixture.add_body(&batch(&["blue", "red", "blue"], compression), 3);
        fixture.settle();
        fixture.consumer(1, SubType::Shared, 100);
        assert_eq!(fixture.got(1), fixture.published[1..], "{compression:?}");
        assert_eq!((fixture.delivered[0].permits, fixture.backlog()), (Some(3), 1), "{compression:?}");
    }
}

#[test]
fn a_batch_that_is_too_large_to_decompress_is_delivered_and_ends_the_call() {
    let mut fixture = Fixture::new();
    fixture.set_rule("color = 'red'");
    let large = batch(&[&"x".repeat(6 << 20)], CompressionType::Lz4);
    (0..2).for_each(|_| fixture.add_body(&large, 1));
    fixture.settle();
    fixture.join(Fixture::spec(1, SubType::Shared)).unwrap();
    fixture.act(|sub, env| sub.handle_flow(super::tests_fixture::key(1), 100, env)).unwrap();
    assert_eq!(fixture.got(1), fixture.published[..1], "filter I1");
    (0..5).for_each(|_| fixture.advance(1));
    assert_eq!(fixture.got(1), fixture.published);
}

#[test]
fn thousands_of_entries_are_filtered_in_bounded_calls() {
    for (sub_type, cache) in
        [(SubType::Exclusive, Cache::Warm), (SubType::Shared, Cache::Warm), (SubType::Shared, Cache::Cold)]
    {
        let mut fixture = Fixture::with(OPTIONS, cache);
        fixture.set_rule("color = 'red'");
        (0..3000).for_each(|_| fixture.add(&colored("blue")));
        fixture.add(&colored("red"));
        fixture.settle();
        fixture.join(Fixture::spec(1, sub_type)).unwrap();
        fixture.act(|sub, env| sub.handle_flow(super::tests_fixture::key(1), 1, env)).unwrap();
        assert!(fixture.delivered.is_empty(), "one call looks at a bounded share");
        (0..200).for_each(|_| fixture.advance(100));
        assert_eq!(fixture.got(1), fixture.published[3000..], "{sub_type:?} {cache:?}");
        assert_eq!(fixture.backlog(), 1);
    }
}

#[test]
fn costly_evaluation_yields_and_still_makes_progress() {
    static LONG: &str = match std::str::from_utf8(&[b'y'; 60_000]) {
        Ok(text) => text,
        Err(_) => "",
    };
    let mut fixture = Fixture::new();
    let many: Vec<String> = (0..90).map(|n| format!("a{n} LIKE '%x%'")).collect();
    fixture.set_rule(&format!("NOT b LIKE '%x%' OR {}", many.join(" OR ")));
    (0..5).for_each(|_| fixture.add(&Draft { properties: vec![("b", LONG)], ..Draft::default() }));
    fixture.settle();
    fixture.join(Fixture::spec(1, SubType::Shared)).unwrap();
    fixture.act(|sub, env| sub.handle_flow(super::tests_fixture::key(1), 100, env)).unwrap();
    assert_eq!(fixture.delivered.len(), 1, "filter I1");
    fixture.settle();
    assert_eq!(fixture.got(1), fixture.published);
}

#[test]
fn many_patterns_on_one_property_count_towards_the_budget_of_a_call() {
    let long: &str = "y".repeat(8_000).leak();
    let mut fixture = Fixture::new();
    let many: Vec<String> = (0..200).map(|n| format!("p LIKE '%yx{n}%'")).collect();
    fixture.set_rule(&format!("{} OR p LIKE '%y'", many.join(" OR ")));
    (0..20).for_each(|_| fixture.add(&Draft { properties: vec![("p", long)], ..Draft::default() }));
    fixture.settle();
    fixture.join(Fixture::spec(1, SubType::Shared)).unwrap();
    fixture.act(|sub, env| sub.handle_flow(super::tests_fixture::key(1), 100, env)).unwrap();
    assert_eq!(fixture.delivered.len(), 2, "filter I1");
    assert!(fixture.act(|_, env| env.out.work.total()) > 256, "the step's meter counts it");
    (0..20).for_each(|_| fixture.advance(1));
    assert_eq!(fixture.got(1), fixture.published);
}

#[test]
fn a_batch_that_costs_too_much_is_delivered_unfiltered() {
    let mut fixture = Fixture::new();
    fixture.set_rule(&format!("color = '{}'", "x".repeat(4_000)));
    for messages in [1_000, 10_000] {
        fixture.add_body(&batch(&vec!["blue"; messages as usize], CompressionType::None), messages);
    }
    fixture.settle();
    fixture.consumer(1, SubType::Shared, 100);
    assert_eq!(fixture.got(1), fixture.published[1..], "filter I2");
}

#[test]
fn a_changed_rule_applies_to_later_entries() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Shared, 100);
    let blue = fixture.publish_one(&colored("blue"));
    fixture.set_rule("color = 'red'");
    fixture.publish_one(&colored("blue"));
    fixture.set_rule("");
    let last = fixture.publish_one(&colored("blue"));
    assert_eq!(fixture.got(1), vec![blue, last]);
}
