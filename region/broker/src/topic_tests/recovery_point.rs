//! Tests that progress does not reach the standby of a protected namespace before the output that it stands for.

use super::mirror::{run, with_primary};
use super::primary::{change_primary, start_switchover};
use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::TOPIC;
use crate::fixture::clients::named;
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use api::group_admin::KafkaOp;
use base::{NamespaceName, TopicName};
use tenancy::{BacklogPolicy, BacklogQuota, BacklogQuotaType, PolicyRecord, PrimaryRecord, PrimaryTransition, keys};
use wire::pulsar::CommandProducer;
use wire::pulsar::command_subscribe::SubType;

const OUTPUT: &str = "persistent://acme/orders/output";
const OTHER_OUTPUT: &str = "persistent://acme/reports/output";
const STATE: &str = "persistent://acme/orders/__transaction_functions_state_0123456789abcdef";

/// East's consumer on connection 2 has received three messages, and its producer on connection 3 writes to `output`.
fn pipeline(protected: bool, output: &str) -> Regions {
    let mut regions = with_primary(protected);
    let reports = NamespaceName::parse("acme/reports").unwrap();
    let mut record = PolicyRecord::default();
    record.policies.replication_clusters = [region(EAST), region(WEST)].into();
    regions.brokers.iter_mut().for_each(|broker| broker.put(keys::namespace_key(&reports), &record));
    let home = Some(region(EAST));
    let writer = Some(region(EAST));
    let primary = PrimaryRecord { step: 1, home, writer, protected, ..Default::default() };
    regions.brokers[EAST].put(keys::primary_key(&reports), &primary);
    regions.publish(EAST, &["a", "b", "c"]);
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, true).len(), 3);
    produce(&mut regions, 3, output);
    regions
}

fn produce(regions: &mut Regions, conn: u64, topic: &str) {
    regions.brokers[EAST].connect(conn);
    regions.brokers[EAST].produce(conn, CommandProducer { topic: topic.to_owned(), ..named(7, "out") });
    run(regions, 1);
    assert_eq!(regions.brokers[EAST].lines(conn), ["producer 7 out"]);
}

/// Publishes an output that does not cross, and acknowledges these inputs.
fn process(regions: &mut Regions, inputs: &[u64]) {
    regions.hold_entries = true;
    let east = &mut regions.brokers[EAST];
    let ids = east.ids.clone(); // The receipt replaces the id of the input with the same entry number.
    east.publish(3, inputs[0], "result");
    east.ids = ids;
    east.ack(2, inputs, None);
}

#[test]
fn acknowledgements_wait_for_the_output_in_any_protected_namespace_of_the_tenant() {
    for (output, inputs) in [(OUTPUT, [0, 1]), (OUTPUT, [0, 2]), (OTHER_OUTPUT, [0, 1])] {
        let mut regions = pipeline(true, output);
        process(&mut regions, &inputs);
        run(&mut regions, 4);
        assert_eq!(regions.backlog(WEST), 3, "held I1: {output}");
        regions.release();
        run(&mut regions, 2);
        assert_eq!(regions.backlog(WEST), 1);
    }
}

#[test]
fn acknowledgements_of_other_namespaces_do_not_wait() {
    let mut regions = pipeline(false, OUTPUT);
    process(&mut regions, &[0, 1]);
    regions.settle();
    assert_eq!(regions.backlog(WEST), 1);
}

#[test]
fn a_later_barrier_waits_for_a_topic_that_an_earlier_one_has_passed() {
    let mut regions = pipeline(true, OUTPUT);
    regions.brokers[EAST].ack(2, &[0], None);
    run(&mut regions, 1);
    assert_eq!(regions.backlog(WEST), 2);
    process(&mut regions, &[1]);
    run(&mut regions, 2);
    assert_eq!(regions.backlog(WEST), 2, "scans I1");
}

#[test]
fn acknowledgements_wait_for_the_output_after_a_reconnect_and_a_restart() {
    for restarts in [false, true] {
        let mut regions = pipeline(true, OUTPUT);
        regions.cut();
        process(&mut regions, &[0, 1]);
        regions.brokers[EAST].advance(std::time::Duration::from_secs(2));
        if restarts {
            regions.brokers[EAST].restart();
        }
        regions.connect();
        run(&mut regions, 6);
        assert_eq!(regions.backlog(WEST), 3, "held I2, scans I2: restarts: {restarts}");
        regions.release();
        run(&mut regions, 6);
        assert_eq!(regions.backlog(WEST), 1);
    }
}

#[test]
fn a_stalled_barrier_is_logged_with_its_topic_and_is_an_obstacle() {
    let mut regions = pipeline(true, OTHER_OUTPUT);
    process(&mut regions, &[0]);
    run(&mut regions, 11);
    let east = &mut regions.brokers[EAST];
    assert!(east.alarms.iter().any(|text| text.contains(&format!("region west: {OTHER_OUTPUT} lags"))));
    let replies = east.topic_op(TopicOp::Drain);
    let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
    assert!(matches!(&drain.missing_in[..], [(_, obstacle)] if obstacle.what.contains("acknowledgements")));
}

#[test]
fn a_switchover_does_not_wait_for_other_namespaces() {
    let mut regions = pipeline(true, OTHER_OUTPUT);
    process(&mut regions, &[0, 1, 2]);
    regions.settle();
    start_switchover(&mut regions);
    run(&mut regions, 1);
    assert_eq!(regions.backlog(WEST), 0);
}

#[test]
fn the_state_of_a_function_waits_for_its_output() {
    let mut regions = pipeline(true, OUTPUT);
    let topic = || TopicName::parse(STATE).unwrap();
    regions.brokers[EAST]
        .command(AdminCommand::Topic { topic: topic(), op: TopicOp::Create { properties: [].into() } });
    produce(&mut regions, 4, STATE);
    let stored = |regions: &mut Regions| {
        let command = AdminCommand::Topic { topic: topic(), op: TopicOp::Stats };
        let replies = regions.brokers[WEST].command(command);
        let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
        stats.traffic.msg_in_counter
    };
    for round in 0..2 {
        regions.hold_entries = true;
        regions.brokers[EAST].publish(3, round, "result");
        regions.settle();
        regions.hold_entries = false; // Only the output is held.
        regions.brokers[EAST].publish(4, round, "count");
        run(&mut regions, 2);
        assert_eq!(stored(&mut regions), round, "state_order I1");
        regions.release();
        assert_eq!(stored(&mut regions), round + 1);
    }
}

#[test]
fn a_deletion_of_records_waits_for_the_output() {
    let mut regions = pipeline(true, OUTPUT);
    let reported = |regions: &Regions| {
        let broker = &regions.brokers[WEST].broker;
        let topic = &broker.topics.by_slot[&broker.topics.slot_of(&TopicName::parse(TOPIC).unwrap()).unwrap()];
        topic.path.replication.links.reported_by(&region(EAST)).map_or(0, |state| state.deleted_before)
    };
    process(&mut regions, &[0]);
    regions.brokers[EAST].topic_op(TopicOp::Kafka(Box::new(KafkaOp::DeleteBefore { offset: 2 })));
    run(&mut regions, 2);
    assert_eq!(reported(&regions), 0);
    regions.release();
    assert_eq!(reported(&regions), 2);
}

#[test]
fn a_standby_neither_evicts_nor_expires_a_backlog_until_it_takes_over() {
    let mut regions = pipeline(true, OUTPUT);
    regions.brokers[WEST].set_policies(|policies| {
        policies.replication_clusters = [region(EAST), region(WEST)].into();
        let quota =
            BacklogQuota { limit_bytes: Some(1), limit_s: None, policy: BacklogPolicy::ConsumerBacklogEviction };
        policies.message_ttl_s = Some(1);
        policies.backlog_quotas.insert(BacklogQuotaType::DestinationStorage, quota);
    });
    regions.cut();
    regions.brokers[WEST].advance(std::time::Duration::from_secs(120));
    assert_eq!(regions.backlog(WEST), 3);
    change_primary(&mut regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
    regions.brokers[WEST].advance(std::time::Duration::from_secs(5));
    assert_eq!(regions.backlog(WEST), 0);
}
