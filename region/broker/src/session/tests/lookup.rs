//! LOOKUP and PARTITIONED_METADATA.

use crate::fixture::{TOPIC, TestBroker, options};
use api::io::BrokerInput;
use base::TopicName;
use context::BrokerOptions;
use meta_api::Write;
use tenancy::keys::{partitioned_key, topic_key};
use tenancy::{AutoTopicCreation, PartitionedRecord, Policies, TopicRecord};
use wire::commands::BrokerUrls;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandLookupTopic, CommandPartitionedTopicMetadata, CommandProducer, CommandSubscribe};

fn setup(set: impl FnOnce(&mut Policies)) -> TestBroker {
    let urls =
        BrokerUrls { plain: Some("pulsar://one:6650".to_owned()), tls: Some("pulsar+ssl://one:6651".to_owned()) };
    let mut fixture = TestBroker::new(BrokerOptions { urls, ..options() }, set);
    fixture.connect(1);
    fixture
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
    let mut fixture = setup(|_| ());
    fixture.send_command(1, lookup(TOPIC, None));
    let received = fixture.take_commands(1);
    let [Command::LookupTopicResponse(found)] = &received[..] else { panic!("{received:?}") };
    assert_eq!((found.request_id, found.broker_service_url()), (5, "pulsar://one:6650"));
    assert_eq!(found.broker_service_url_tls(), "pulsar+ssl://one:6651");
    assert!(found.authoritative() && !found.proxy_through_service_url());
    for listener in ["", "internal"] {
        fixture.send_command(1, lookup(TOPIC, Some(listener)));
        assert_eq!(fixture.lines(1), ["lookup 5 connect pulsar://one:6650"], "listener '{listener}'");
    }
}

#[test]
fn invalid_lookups_are_rejected() {
    let mut fixture = setup(|_| ());
    for (topic, listener, line, name) in [
        ("persistent://acme", None, "InvalidTopicName", "persistent://acme"),
        ("persistent://acme/other/t", None, "TopicNotFound", "namespace acme/other"),
        (TOPIC, Some("outside"), "ServiceNotReady", "outside listener"),
    ] {
        fixture.send_command(1, lookup(topic, listener));
        assert_eq!(fixture.error_line(1, &[name]), format!("lookup 5 {line}"));
    }
}

#[test]
fn a_topic_without_partitions_has_none_before_and_after_its_first_use() {
    let mut fixture = setup(|_| ());
    fixture.send_command(1, partitions(TOPIC));
    assert_eq!(fixture.lines(1), ["partitions 6 0"]);
    fixture.produce(1, CommandProducer::default());
    fixture.take_commands(1);
    fixture.set_policies(partitioned);
    fixture.send_command(1, partitions(TOPIC));
    assert_eq!(fixture.lines(1), ["partitions 6 0"], "it exists already");
}

#[test]
fn a_metadata_request_creates_a_partitioned_topic_that_keeps_its_partitions() {
    let mut fixture = setup(partitioned);
    fixture.send_command(1, partitions(TOPIC));
    assert_eq!(fixture.lines(1), ["partitions 6 4"]);
    fixture.set_policies(no_creation);
    fixture.send_command(1, partitions(TOPIC));
    assert_eq!(fixture.lines(1), ["partitions 6 4"]);
    fixture.send_command(1, partitions(&format!("{TOPIC}-partition-2")));
    assert_eq!(fixture.lines(1), ["partitions 6 0"], "a partition has none");
}

#[test]
fn concurrent_creators_of_a_partitioned_topic_get_the_same_count() {
    let mut fixture = setup(partitioned);
    fixture.connect(2);
    fixture.hold_meta = true;
    fixture.send_command(1, partitions(TOPIC));
    fixture.send_command(2, partitions(TOPIC));
    assert_eq!((fixture.lines(1).len(), fixture.lines(2).len()), (0, 0), "not before it is stored");
    fixture.release_meta();
    assert_eq!(
        (fixture.lines(1), fixture.lines(2)),
        (vec!["partitions 6 4".to_owned()], vec!["partitions 6 4".to_owned()])
    );
}

#[test]
fn partitions_of_what_does_not_exist_and_may_not_be_created_are_not_found() {
    let mut fixture = setup(no_creation);
    fixture.send_command(1, partitions(TOPIC));
    assert_eq!(fixture.lines(1), ["partitions 6 TopicNotFound"]);
    fixture.set_policies(partitioned);
    fixture.send_command(
        1,
        CommandPartitionedTopicMetadata { metadata_auto_creation_enabled: Some(false), ..partitions(TOPIC) },
    );
    assert_eq!(fixture.lines(1), ["partitions 6 TopicNotFound"], "the client does not want it created");
    fixture.send_command(1, partitions("persistent://acme/other/t"));
    assert_eq!(fixture.lines(1), ["partitions 6 TopicNotFound"]);
    fixture.send_command(1, partitions("persistent://acme"));
    assert_eq!(fixture.error_line(1, &["persistent://acme"]), "partitions 6 InvalidTopicName");
}

#[test]
fn a_failed_partitioned_topic_creation_is_retriable() {
    let mut fixture = setup(partitioned);
    fixture.meta_unavailable = true;
    fixture.send_command(1, partitions(TOPIC));
    assert_eq!(fixture.error_line(1, &[TOPIC, "could not be created"]), "partitions 6 MetadataError");
    fixture.meta_unavailable = false;
    fixture.send_command(1, partitions(TOPIC));
    assert_eq!(fixture.lines(1), ["partitions 6 4"]);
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
    let mut fixture = setup(partitioned);
    fixture.send_command(1, partitions(TOPIC));
    assert_eq!(fixture.lines(1), ["partitions 6 4"]);
    let names = [TOPIC, "has 4 partitions", "-partition-9"];
    fixture.send_command(1, to_produce(9));
    assert_eq!(fixture.error_line(1, &names), "error 7 NotAllowedError");
    fixture.send_command(1, to_read(9));
    assert_eq!(fixture.error_line(1, &names), "error 8 NotAllowedError");
    let stray = TopicName::parse(&to_read(9).topic).unwrap();
    assert!(!fixture.broker.core.directory.has_topic(&stray));
    fixture.send_command(1, to_produce(3));
    assert!(fixture.lines(1)[0].starts_with("producer 7"), "the last one");
}

#[test]
fn a_new_partition_is_served_before_the_watch_delivers_it() {
    let mut fixture = setup(partitioned);
    fixture.send_command(1, partitions(TOPIC));
    fixture.take_commands(1);
    let record = PartitionedRecord { partitions: 10, ..Default::default() };
    let key = partitioned_key(&TopicName::parse(TOPIC).unwrap());
    let raised = fixture.write_unnotified(Write::Put { key, value: serde_json::to_vec(&record).unwrap().into() });
    fixture.meta_unavailable = true;
    fixture.send_command(1, to_produce(9));
    assert_eq!(fixture.error_line(1, &["try again"]), "error 7 ServiceNotReady", "the count cannot be checked");
    fixture.meta_unavailable = false;
    fixture.send_command(1, to_produce(9));
    assert!(fixture.lines(1)[0].starts_with("producer 7"));
    fixture.handle(BrokerInput::MetaEvents(raised));
    fixture.send_command(1, to_produce(10));
    assert_eq!(fixture.error_line(1, &["has 10 partitions"]), "error 7 NotAllowedError");
}

#[test]
fn a_node_that_has_not_seen_the_deletion_creates_no_partition() {
    let mut fixture = setup(partitioned);
    fixture.send_command(1, partitions(TOPIC));
    fixture.take_commands(1);
    fixture.write_unnotified(Write::Delete { key: partitioned_key(&TopicName::parse(TOPIC).unwrap()) });
    fixture.send_command(1, to_produce(3));
    assert_eq!(fixture.error_line(1, &["look it up again"]), "error 7 ServiceNotReady");
}

#[test]
fn a_partition_of_a_deleted_topic_is_not_recreated_until_the_topic_is() {
    let mut fixture = setup(partitioned);
    fixture.send_command(1, partitions(TOPIC));
    fixture.take_commands(1);
    let key = partitioned_key(&TopicName::parse(TOPIC).unwrap());
    fixture.write(Write::Delete { key: key.clone() });
    fixture.send_command(1, to_produce(3));
    assert_eq!(fixture.error_line(1, &[TOPIC, "was deleted"]), "error 7 TopicNotFound");
    fixture.send_command(1, to_read(3));
    assert_eq!(fixture.error_line(1, &[TOPIC, "was deleted"]), "error 8 TopicNotFound");
    fixture.send_command(1, to_produce(4));
    assert!(fixture.lines(1)[0].starts_with("producer 7"), "it never was a partition");
    let record = PartitionedRecord { partitions: 4, ..Default::default() };
    fixture.write_unnotified(Write::Put { key, value: serde_json::to_vec(&record).unwrap().into() });
    fixture.send_command(1, to_produce(3));
    assert!(fixture.lines(1)[0].starts_with("producer 7"), "recreated, though the watch has not delivered it");
}

#[test]
fn a_partition_of_a_topic_without_partitions_is_not_created() {
    let mut fixture = setup(|_| ());
    let topic = TopicName::parse(TOPIC).unwrap();
    fixture.put(topic_key(&topic), &TopicRecord::default());
    fixture.send_command(1, to_produce(3));
    assert_eq!(fixture.error_line(1, &[TOPIC, "has no partitions"]), "error 7 TopicNotFound");
    fixture.send_command(1, to_read(3));
    assert_eq!(fixture.error_line(1, &[TOPIC, "has no partitions"]), "error 8 TopicNotFound");
    let record = serde_json::to_vec(&PartitionedRecord { partitions: 4, ..Default::default() }).unwrap();
    fixture.write_unnotified(Write::Delete { key: topic_key(&topic) });
    fixture.write_unnotified(Write::Put { key: partitioned_key(&topic), value: record.into() });
    fixture.send_command(1, to_produce(3));
    assert!(fixture.lines(1)[0].starts_with("producer 7"), "recreated, though the watch has not delivered it");
}
