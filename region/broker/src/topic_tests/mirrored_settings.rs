//! Tests of the local policies, properties and erased schemas of a topic in two regions, each a whole broker.

use super::mirror::{run, with_primary};
use super::primary::namespace;
use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::TOPIC;
use api::admin_command::TopicOp;
use api::log_command::{LogOp, PropertyChange};
use base::TopicName;
use context::{BrokerContext, schema};
use meta_api::Write;
use std::collections::BTreeMap;
use tenancy::{DispatchRate, PartitionedRecord, PrimaryRecord, Retention, TopicPolicies, keys};
use wire::pulsar::Schema;

type Properties = BTreeMap<String, String>;

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn wide() -> TopicName {
    TopicName::parse("persistent://acme/orders/wide").unwrap()
}

fn core(regions: &Regions, at: usize) -> &BrokerContext {
    regions.brokers[at].broker.core()
}

fn protect(regions: &mut Regions) {
    let record = core(regions, EAST).directory.primary(&namespace()).cloned().unwrap();
    regions.brokers[EAST].put(keys::primary_key(&namespace()), &PrimaryRecord { step: 2, protected: true, ..record });
    run(regions, 15);
}

/// Changes the topic's policies as the admin API does for `isGlobal=false`.
fn set_local(regions: &mut Regions, at: usize, change: impl Fn(&mut TopicPolicies)) {
    let now_ms = regions.brokers[at].now.wall_ms;
    let before = core(regions, at).directory.topic_policies(&topic()).cloned().unwrap_or_default();
    let mut record = before.clone();
    change(record.local.get_or_insert_default());
    change(record.pinned.get_or_insert_default());
    if core(regions, at).mirrors_all_settings(&namespace()) {
        record.record_local_changes(&before, &region(at), now_ms);
    }
    regions.brokers[at].put(keys::topic_policies_key(&topic()), &record.versioned(&before, &region(at), now_ms));
}

fn applied<T>(regions: &Regions, read: impl Fn(&TopicPolicies) -> T) -> [T; 2] {
    [EAST, WEST].map(|at| read(&core(regions, at).directory.topic_policies(&topic()).unwrap().effective()))
}

fn properties(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn add(pairs: &[(&str, &str)]) -> PropertyChange {
    PropertyChange::Add(properties(pairs))
}

/// Changes a topic without partitions, and a partitioned one as the admin API does.
fn change_properties(regions: &mut Regions, at: usize, change: PropertyChange) {
    let now_ms = regions.brokers[at].now.wall_ms;
    let before = core(regions, at).directory.partitioned(&wide()).cloned().unwrap_or_default();
    let properties = change.applied_to(before.properties.clone()).unwrap();
    let mut record = PartitionedRecord { partitions: 2, properties, ..before.clone() };
    if core(regions, at).mirrors_all_settings(&namespace()) {
        record.property_history.record_properties(&before.properties, &record.properties, &region(at), now_ms);
    }
    regions.brokers[at].put(keys::partitioned_key(&wide()), &record);
    regions.brokers[at].topic_op(TopicOp::Log(LogOp::ChangeProperties(change)));
}

/// Those of both topics, which must be equal.
fn stored_properties(regions: &Regions, at: usize) -> Properties {
    let stored = regions.brokers[at].meta.get(&keys::topic_key(&topic())).unwrap();
    let record: tenancy::TopicRecord = serde_json::from_slice(&stored.value).unwrap();
    assert_eq!(record.properties, core(regions, at).directory.partitioned(&wide()).unwrap().properties);
    record.properties
}

#[test]
fn a_rate_that_a_standby_has_set_for_itself_gives_way_to_the_primary_only_with_protection() {
    for protected in [true, false] {
        let mut regions = with_primary(protected);
        let before = core(&regions, WEST).directory.namespace_record(&namespace()).cloned().unwrap();
        let mut record = before.clone();
        let rate = DispatchRate { dispatch_throttling_rate_in_msg: 35, ..DispatchRate::default() };
        record.policies.topic_dispatch_rate.insert(region(WEST).to_string(), rate);
        let record = record.versioned(&before, &region(WEST), regions.brokers[WEST].now.wall_ms);
        regions.brokers[WEST].put(keys::namespace_key(&namespace()), &record);
        run(&mut regions, 2);

        let rates = |at| core(&regions, at).directory.namespace(&namespace()).unwrap().topic_dispatch_rate.len();
        assert_eq!([EAST, WEST].map(rates), [usize::from(!protected); 2]);
    }
}

#[test]
fn local_policies_follow_from_any_region_only_with_protection() {
    for protected in [true, false] {
        let mut regions = with_primary(protected);
        set_local(&mut regions, EAST, |own| own.max_producers = Some(3));
        set_local(&mut regions, EAST, |own| own.retention = Some(Retention::new(5, -1)));
        run(&mut regions, 1);
        assert_eq!(applied(&regions, |own| own.max_producers), [Some(3), protected.then_some(3)]);
        assert_eq!(applied(&regions, |own| own.retention.is_some()), [true, protected]);

        regions.cut();
        set_local(&mut regions, EAST, |own| own.max_producers = None);
        set_local(&mut regions, WEST, |own| own.max_consumers = Some(4));
        regions.connect();
        run(&mut regions, 1);
        assert_eq!(applied(&regions, |own| own.max_producers), [None, None]);
        assert_eq!(applied(&regions, |own| own.max_consumers), [protected.then_some(4), Some(4)]);
    }
}

#[test]
fn local_policies_that_differ_already_follow_the_primary_and_delete_nothing() {
    let short = Some(Retention::new(5, -1));
    let mut regions = with_primary(false);
    set_local(&mut regions, EAST, |own| own.max_producers = Some(3));
    set_local(&mut regions, EAST, |own| own.retention = short);
    run(&mut regions, 1);
    set_local(&mut regions, WEST, |own| own.max_producers = Some(9));
    set_local(&mut regions, WEST, |own| own.message_ttl_s = Some(1));
    run(&mut regions, 1);
    protect(&mut regions);
    assert_eq!(applied(&regions, |own| own.max_producers), [Some(3); 2], "history I2");
    assert_eq!(applied(&regions, |own| own.message_ttl_s), [None, Some(1)], "history I2, I3");
    assert_eq!(applied(&regions, |own| own.retention), [short, None], "local_scope I1");

    set_local(&mut regions, WEST, |own| own.message_ttl_s = None);
    set_local(&mut regions, WEST, |own| own.retention = short);
    run(&mut regions, 1);
    let [east, west] = applied(&regions, TopicPolicies::clone);
    assert_eq!((east.retention, &east), (short, &west));
}

#[test]
fn properties_follow_from_any_region_through_a_cut_and_a_restart() {
    let mut regions = with_primary(true);
    change_properties(&mut regions, EAST, add(&[("owner", "a"), ("old", "1"), ("kafka.segment.ms", "5000")]));
    run(&mut regions, 1);
    assert_eq!(stored_properties(&regions, WEST), stored_properties(&regions, EAST));
    assert_eq!(core(&regions, WEST).directory.kafka_log(&topic()).unwrap().segment_ms, Some(5000));

    regions.cut();
    change_properties(&mut regions, EAST, PropertyChange::Remove("old".to_owned()));
    change_properties(&mut regions, WEST, add(&[("owner", "b")]));
    regions.brokers[WEST].restart();
    regions.connect();
    run(&mut regions, 5);
    for at in [EAST, WEST] {
        assert_eq!(stored_properties(&regions, at), properties(&[("owner", "b"), ("kafka.segment.ms", "5000")]));
    }
}

#[test]
fn properties_stay_local_until_protection_and_then_follow_the_primary() {
    let of_east = [("owner", "east"), ("team", "a")];
    let of_west = [("owner", "west"), ("note", "b")];
    let mut regions = with_primary(false);
    change_properties(&mut regions, EAST, add(&of_east));
    run(&mut regions, 1);
    change_properties(&mut regions, WEST, add(&of_west));
    run(&mut regions, 1);
    assert_eq!([EAST, WEST].map(|at| stored_properties(&regions, at)), [properties(&of_east), properties(&of_west)]);

    protect(&mut regions);
    assert_eq!(stored_properties(&regions, EAST), properties(&of_east), "history I2");
    assert_eq!(stored_properties(&regions, WEST), properties(&[("owner", "east"), ("team", "a"), ("note", "b")]));
}

fn register(regions: &mut Regions, at: usize, version: u64) {
    let schema = Schema { name: "t".to_owned(), ..Schema::default() };
    let value = schema::encode(&schema, regions.brokers[at].now.wall_ms);
    regions.brokers[at].write(Write::Put { key: keys::schema_version_key(&topic(), version), value });
}

#[test]
fn erased_schemas_do_not_return_from_a_region_that_was_away() {
    let mut regions = with_primary(true);
    register(&mut regions, EAST, 1);
    run(&mut regions, 1);
    regions.cut();
    register(&mut regions, EAST, 1001);
    let value = core(&regions, EAST).schemas.erasure(&topic(), regions.brokers[EAST].now.wall_ms);
    regions.brokers[EAST].write(Write::Put { key: keys::schema_version_key(&topic(), 2001), value });
    assert!(core(&regions, EAST).schemas.is_empty(&topic()));

    run(&mut regions, 1);
    register(&mut regions, WEST, 1002);
    regions.connect();
    run(&mut regions, 30);
    for at in [EAST, WEST] {
        let versions = core(&regions, at).schemas.versions(&topic()).unwrap();
        assert_eq!(Vec::from_iter(versions.keys().copied()), [1002, 2001], "a later version is spared");
    }
}
