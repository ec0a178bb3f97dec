//! LOOKUP and PARTITIONED_METADATA.

use crate::BrokerOptions;
use crate::bed::{Bed, TOPIC, options};
use crate::io::BrokerInput;
use base::TopicName;
use meta_api::Write;
use tenancy::keys::partitioned_key;
use tenancy::{AutoTopicCreation, PartitionedRecord, Policies};
use wire::commands::BrokerUrls;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandLookupTopic, CommandPartitionedTopicMetadata, CommandProducer, CommandSubscribe};

fn bed(set: impl FnOnce(&mut Policies)) -> Bed {
    let urls =
        BrokerUrls { plain: Some("pulsar://one:6650".to_owned()), tls: Some("pulsar+ssl://one:6651".to_owned()) };
    let mut bed = Bed::new(BrokerOptions { urls, ..options() }, set);
    bed.connect(1);
    bed
}

fn lookup(topic: &str, listener: Option<&str>) -> CommandLookupTopic {
    let advertised_listener_name = listener.map(str::to_owned);
    CommandLookupTopic { topic: topic.to_owned(), request_id: 5, advertised_listener_name, ..Default::default() }
}

fn partitions(topic: &str) -> CommandPartitionedTopicMetadata {
    CommandPartitionedTopicMetadata { topic: topic.to_owned(), request_id: 6, ..Default::default() }
}

/// New topics have four partitions.
fn partitioned(policies: &mut Policies) {
    policies.auto_topic_creation = Some(AutoTopicCreation {
        allow_auto_topic_creation: true,
        topic_type: Some("partitioned".to_owned()),
        default_num_partitions: Some(4),
    });
}

fn no_creation(policies: &mut Policies) {
    policies.auto_topic_creation = Some(AutoTopicCreation::default());
}

#[test]
fn a_lookup_names_both_addresses_of_this_broker_whether_the_topic_exists_or_not() {
    let mut bed = bed(|_| ());
    bed.say(1, lookup(TOPIC, None));
    let heard = bed.taken(1);
    let [Command::LookupTopicResponse(found)] = &heard[..] else { panic!("{heard:?}") };
    assert_eq!((found.request_id, found.broker_service_url()), (5, "pulsar://one:6650"));
    assert_eq!(found.broker_service_url_tls(), "pulsar+ssl://one:6651");
    assert!(found.authoritative() && !found.proxy_through_service_url());
    for listener in ["", "internal"] {
        bed.say(1, lookup(TOPIC, Some(listener)));
        assert_eq!(bed.said(1), ["lookup 5 connect pulsar://one:6650"], "listener '{listener}'");
    }
}

#[test]
fn a_lookup_is_refused_by_what_it_names() {
    let mut bed = bed(|_| ());
    for (topic, listener, line, name) in [
        ("persistent://acme", None, "InvalidTopicName", "persistent://acme"),
        ("persistent://acme/other/t", None, "TopicNotFound", "namespace acme/other"),
        (TOPIC, Some("outside"), "ServiceNotReady", "outside listener"),
    ] {
        bed.say(1, lookup(topic, listener));
        assert_eq!(bed.refusal(1, &[name]), format!("lookup 5 {line}"));
    }
}

#[test]
fn a_topic_without_partitions_has_none_before_and_after_its_first_use() {
    let mut bed = bed(|_| ());
    bed.say(1, partitions(TOPIC));
    assert_eq!(bed.said(1), ["partitions 6 0"]);
    bed.produce(1, CommandProducer::default());
    bed.taken(1);
    bed.set_policies(partitioned);
    bed.say(1, partitions(TOPIC));
    assert_eq!(bed.said(1), ["partitions 6 0"], "it exists already");
}

#[test]
fn a_partitioned_topic_is_created_by_the_question_and_keeps_its_partitions() {
    let mut bed = bed(partitioned);
    bed.say(1, partitions(TOPIC));
    assert_eq!(bed.said(1), ["partitions 6 4"]);
    bed.set_policies(no_creation);
    bed.say(1, partitions(TOPIC));
    assert_eq!(bed.said(1), ["partitions 6 4"]);
    bed.say(1, partitions(&format!("{TOPIC}-partition-2")));
    assert_eq!(bed.said(1), ["partitions 6 0"], "a partition has none");
}

#[test]
fn two_clients_that_create_a_partitioned_topic_at_once_hear_the_same() {
    let mut bed = bed(partitioned);
    bed.connect(2);
    bed.hold_meta = true;
    bed.say(1, partitions(TOPIC));
    bed.say(2, partitions(TOPIC));
    assert_eq!((bed.said(1).len(), bed.said(2).len()), (0, 0), "not before it is stored");
    bed.release_meta();
    assert_eq!((bed.said(1), bed.said(2)), (vec!["partitions 6 4".to_owned()], vec!["partitions 6 4".to_owned()]));
}

#[test]
fn partitions_of_what_does_not_exist_and_may_not_be_created_are_not_found() {
    let mut bed = bed(no_creation);
    bed.say(1, partitions(TOPIC));
    assert_eq!(bed.said(1), ["partitions 6 TopicNotFound"]);
    bed.set_policies(partitioned);
    bed.say(1, CommandPartitionedTopicMetadata { metadata_auto_creation_enabled: Some(false), ..partitions(TOPIC) });
    assert_eq!(bed.said(1), ["partitions 6 TopicNotFound"], "the client does not want it created");
    bed.say(1, partitions("persistent://acme/other/t"));
    assert_eq!(bed.said(1), ["partitions 6 TopicNotFound"]);
    bed.say(1, partitions("persistent://acme"));
    assert_eq!(bed.refusal(1, &["persistent://acme"]), "partitions 6 InvalidTopicName");
}

#[test]
fn a_partitioned_topic_that_cannot_be_stored_is_a_reason_to_ask_again() {
    let mut bed = bed(partitioned);
    bed.no_meta = true;
    bed.say(1, partitions(TOPIC));
    assert_eq!(bed.refusal(1, &[TOPIC, "could not be created"]), "partitions 6 MetadataError");
    bed.no_meta = false;
    bed.say(1, partitions(TOPIC));
    assert_eq!(bed.said(1), ["partitions 6 4"]);
}

fn to_produce(partition: u32) -> CommandProducer {
    let topic = format!("{TOPIC}-partition-{partition}");
    CommandProducer { topic, producer_id: u64::from(partition), request_id: 7, ..Default::default() }
}

fn to_read(partition: u32) -> CommandSubscribe {
    let topic = format!("{TOPIC}-partition-{partition}");
    CommandSubscribe { topic, subscription: "s".to_owned(), request_id: 8, ..Default::default() }
}

#[test]
fn a_partition_beyond_the_last_one_is_refused_and_makes_no_topic() {
    let mut bed = bed(partitioned);
    bed.say(1, partitions(TOPIC));
    assert_eq!(bed.said(1), ["partitions 6 4"]);
    let names = [TOPIC, "has 4 partitions", "-partition-9"];
    bed.say(1, to_produce(9));
    assert_eq!(bed.refusal(1, &names), "error 7 NotAllowedError");
    bed.say(1, to_read(9));
    assert_eq!(bed.refusal(1, &names), "error 8 NotAllowedError");
    let stray = TopicName::parse(&to_read(9).topic).unwrap();
    assert!(!bed.broker.core.directory.has_topic(&stray));
    bed.say(1, to_produce(3));
    assert!(bed.said(1)[0].starts_with("producer 7"), "the last one");
}

#[test]
fn a_new_partition_is_served_before_this_node_hears_of_it() {
    let mut bed = bed(partitioned);
    bed.say(1, partitions(TOPIC));
    bed.taken(1);
    let record = PartitionedRecord { partitions: 10, ..Default::default() };
    let key = partitioned_key(&TopicName::parse(TOPIC).unwrap());
    let raised = bed.write_unheard(Write::Put { key, value: serde_json::to_vec(&record).unwrap().into() });
    bed.no_meta = true;
    bed.say(1, to_produce(9));
    assert_eq!(bed.refusal(1, &["try again"]), "error 7 ServiceNotReady", "nobody knows");
    bed.no_meta = false;
    bed.say(1, to_produce(9));
    assert!(bed.said(1)[0].starts_with("producer 7"));
    bed.hear(BrokerInput::MetaEvents(raised));
    bed.say(1, to_produce(10));
    assert_eq!(bed.refusal(1, &["has 10 partitions"]), "error 7 NotAllowedError");
}
