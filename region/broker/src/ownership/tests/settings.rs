//! Tests of the dynamic settings for automatic bundle splits.

use super::*;
use wire::payload::build_body;
use wire::pulsar::{CommandSend, MessageMetadata};

/// Whether a bundle with two topics, each with one message, is split under these settings.
fn is_split(settings: &str) -> bool {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.connect();
    let bundle = fixture.broker.core().bundle_of(&topic());
    let names = (0..).map(|number| TopicName::parse(&format!("{}{number}", topic())).unwrap());
    let names: Vec<_> = names.filter(|name| fixture.broker.core().bundle_of(name) == bundle).take(2).collect();
    for (producer_id, name) in (1..).zip(names) {
        fixture.frame(CommandProducer { topic: name.to_string(), producer_id, ..CommandProducer::default() });
        let command = encode_command(&CommandSend { producer_id, ..CommandSend::default() }.into()).slice(8..);
        let frames = vec![RawFrame { command, payload: Some(build_body(&MessageMetadata::default(), b"m")) }];
        fixture.handle(BrokerInput::Client(ClientInput::Frames { conn: CONN, frames }));
    }
    for (name, value) in settings.split_whitespace().map(|pair| pair.split_once('=').unwrap()) {
        fixture.put(keys::dynamic_config_key(&format!("loadBalancer{name}")), value.to_owned().into());
    }
    fixture.broker.take_effects();
    let later = Now { mono: NOW.mono + std::time::Duration::from_secs(2), ..NOW };
    (0..3).for_each(|_| drop(fixture.broker.sample_load(later)));
    fixture.broker.topics.by_slot.values().any(|topic| !topic.is_ready())
}

#[test]
fn each_limit_splits_a_bundle_unless_disabled_or_at_the_bundle_maximum() {
    for (settings, expected) in [
        ("", false),
        ("NamespaceBundleMaxTopics=1", true),
        ("NamespaceBundleMaxMsgRate=0", true),
        ("NamespaceBundleMaxBandwidthMbytes=0", true),
        ("NamespaceBundleMaxTopics=1 AutoBundleSplitEnabled=false", false),
        ("NamespaceBundleMaxTopics=1 NamespaceMaximumBundles=4", false),
    ] {
        assert_eq!(is_split(settings), expected, "{settings}");
    }
}
