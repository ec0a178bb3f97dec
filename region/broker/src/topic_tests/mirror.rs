//! Tests of a protected namespace in two regions, each a whole broker: the standby follows what the primary does.

use super::primary::{self, change_primary, namespace};
use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::TOPIC;
use crate::fixture::clients::named;
use api::admin_command::{AdminReply, Force, StartAt, TopicDrain, TopicOp};
use api::log_command::LogOp;
use base::{SubscriptionName, TopicName};
use context::BrokerContext;
use meta_api::Write;
use parity::StateKind;
use std::sync::atomic::{AtomicUsize, Ordering};
use tenancy::{PartitionedRecord, PrimaryRecord, PrimaryTransition, Retention, Revocation, RevocationTarget};
use tenancy::{TenantInfo, TenantMirror, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::region::{RegionFrame, RegionMessage};

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn core(regions: &Regions, at: usize) -> &BrokerContext {
    regions.brokers[at].broker.core()
}

pub(super) fn run(regions: &mut Regions, seconds: u32) {
    (0..2 * seconds).for_each(|_| regions.settle());
}

/// East is the primary, and both regions retain all messages.
pub(super) fn with_primary(protected: bool) -> Regions {
    let mut regions = primary::regions();
    for broker in &mut regions.brokers {
        broker.set_policies(|policies| {
            policies.replication_clusters = [region(EAST), region(WEST)].into();
            policies.retention = Some(Retention::new(-1, -1));
        });
    }
    let record = PrimaryRecord {
        step: 1,
        home: Some(region(EAST)),
        writer: Some(region(EAST)),
        protected,
        ..Default::default()
    };
    regions.brokers[EAST].put(keys::primary_key(&namespace()), &record);
    run(&mut regions, 1);
    regions
}

fn operate(regions: &mut Regions, at: usize, op: TopicOp) {
    let mut replies = regions.brokers[at].topic_op(op);
    run(regions, 1);
    replies.extend(regions.brokers[at].replies());
    assert!(matches!(replies[..], [AdminReply::Done | AdminReply::MessageId(_)]), "{replies:?}");
}

/// Publishes with a new producer, which creates the topic.
fn publish(regions: &mut Regions, at: usize, conn: u64, texts: &[&str]) {
    let broker = &mut regions.brokers[at];
    broker.connect(conn);
    broker.produce(conn, named(0, &format!("p{conn}")));
    (0..).zip(texts).for_each(|(number, text)| broker.publish(conn, number, text));
    broker.close(conn);
}

pub(super) fn drain(regions: &mut Regions, at: usize) -> TopicDrain {
    regions.brokers[at].replies();
    let replies = regions.brokers[at].topic_op(TopicOp::Drain);
    let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
    (**drain).clone()
}

fn fail_over(regions: &mut Regions) {
    change_primary(regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
}

fn subscriptions(regions: &mut Regions, at: usize) -> Vec<String> {
    regions.brokers[at].replies(); // to the operations that it has followed
    let replies = regions.brokers[at].topic_op(TopicOp::Subscriptions);
    let [AdminReply::Names(names)] = &replies[..] else { panic!("{replies:?}") };
    names.clone()
}

const DELETE: TopicOp = TopicOp::Delete { force: Force::Yes };

#[test]
fn a_standby_has_only_the_successor_of_a_topic_that_was_deleted_while_it_was_away() {
    for restarts in [false, true] {
        let mut regions = with_primary(true);
        regions.publish(EAST, &["old"]);
        regions.cut();
        assert!(matches!(regions.brokers[EAST].topic_op(DELETE)[..], [AdminReply::Done]));
        publish(&mut regions, EAST, 3, &["new"]);
        if restarts {
            regions.brokers[WEST].restart();
        }
        regions.connect();
        run(&mut regions, 5);
        assert_eq!(
            core(&regions, WEST).directory.generations().of(&topic()),
            core(&regions, EAST).directory.generations().of(&topic())
        );
        fail_over(&mut regions);
        assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), ["new"], "accept I2");
    }
}

#[test]
fn messages_of_a_deleted_topic_do_not_return_from_the_former_primary() {
    let mut regions = with_primary(true);
    regions.publish(EAST, &["old"]);
    primary::set_primary(&mut regions, EAST, WEST);
    regions.cut();
    regions.brokers[WEST].topic_op(DELETE);
    publish(&mut regions, WEST, 3, &["new"]);
    regions.connect();
    run(&mut regions, 5);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), ["new"], "accept I2");
}

#[test]
fn a_deletion_that_a_failover_has_missed_removes_nothing() {
    let mut regions = with_primary(true);
    regions.publish(EAST, &["before"]);
    regions.cut();
    fail_over(&mut regions);
    regions.brokers[EAST].topic_op(DELETE);
    publish(&mut regions, EAST, 3, &["late"]);
    publish(&mut regions, WEST, 3, &["after"]);
    regions.connect();
    run(&mut regions, 8);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), ["before", "after", "late"]);
}

#[test]
fn only_the_messages_that_arrive_after_a_failover_are_marked_as_late() {
    let mut regions = with_primary(true);
    regions.publish(EAST, &["before"]);
    regions.cut();
    regions.publish(EAST, &["late"]);
    fail_over(&mut regions);
    publish(&mut regions, WEST, 3, &["after"]);
    regions.connect();
    run(&mut regions, 3);
    let west = &mut regions.brokers[WEST];
    west.connect(2);
    west.subscribe(2, crate::fixture::clients::earliest(2, SubType::Shared));
    west.flow(2, 10);
    run(&mut regions, 1);
    let bodies = regions.brokers[WEST].take_bodies(2);
    let marks = bodies.iter().map(|body| {
        let properties = wire::payload::PayloadView::parse(body).unwrap().metadata.properties;
        properties.into_iter().find(|one| one.key == entry::late::PROPERTY).map(|one| one.value)
    });
    assert_eq!(Vec::from_iter(marks), [None, None, Some("east".to_owned())]);
}

#[test]
fn a_returning_primary_follows_the_deletions_of_its_successor() {
    let mut regions = with_primary(true);
    regions.publish(EAST, &["old"]);
    regions.cut();
    fail_over(&mut regions);
    regions.brokers[WEST].topic_op(DELETE);
    publish(&mut regions, WEST, 3, &["new"]);
    regions.connect();
    run(&mut regions, 8);
    assert_eq!(core(&regions, WEST).directory.generations().of(&topic()).number, 1, "policy_sync I8");
    primary::set_primary(&mut regions, WEST, EAST);
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, false), ["new"]);
}

#[test]
fn a_record_of_a_deleted_topic_is_not_stored() {
    let mut regions = with_primary(true);
    let name = TopicName::parse("persistent://acme/orders/wide").unwrap();
    let with = |partitions| PartitionedRecord { partitions, ..PartitionedRecord::default() };
    regions.brokers[EAST].put(keys::partitioned_key(&name), &with(8));
    run(&mut regions, 1);
    regions.cut();
    let east = &mut regions.brokers[EAST];
    let writes = east.broker.core().mirror_deletion(east.now, &name);
    writes.into_iter().for_each(|write| east.write(write));
    east.put(keys::partitioned_key(&name), &with(2));
    regions.connect();
    run(&mut regions, 2);
    assert_eq!([EAST, WEST].map(|at| core(&regions, at).directory.partitions(&name)), [Some(2); 2], "policy_sync I7");
}

#[test]
fn a_standby_follows_a_truncation_and_keeps_the_later_messages() {
    for protected in [true, false] {
        let mut regions = with_primary(protected);
        regions.publish(EAST, &["old0", "old1"]);
        let mut replies = regions.brokers[EAST].topic_op(TopicOp::Log(LogOp::Truncate));
        publish(&mut regions, EAST, 3, &["new"]);
        run(&mut regions, 3);
        replies.extend(regions.brokers[EAST].replies());
        assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
        let found = drain(&mut regions, WEST).not_followed;
        assert_eq!(
            Vec::from_iter(found.iter().map(|(_, one)| one.kind)),
            Vec::from_iter((!protected).then_some(StateKind::Deletions))
        );
        fail_over(&mut regions);
        let expected = if protected { &["new"][..] } else { &["old0", "old1", "new"] };
        assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), expected, "mirror I1, truncation I3");
    }
}

#[test]
fn the_primary_does_not_follow_a_standby() {
    let mut regions = with_primary(true);
    regions.publish(EAST, &["kept"]);
    operate(&mut regions, WEST, TopicOp::Terminate);
    run(&mut regions, 2);
    publish(&mut regions, EAST, 3, &["later"]);
    assert_eq!(regions.consume(EAST, 2, SubType::Shared, false), ["kept", "later"], "mirror I2");
}

#[test]
fn a_standby_follows_subscriptions_termination_and_compaction() {
    let mut regions = with_primary(true);
    let name = || SubscriptionName::parse("plain").unwrap();
    operate(
        &mut regions,
        EAST,
        TopicOp::CreateSubscription { name: name(), start: StartAt::Earliest, properties: [].into() },
    );
    regions.publish(EAST, &["a"]);
    assert_eq!(subscriptions(&mut regions, WEST), ["plain"]);
    operate(&mut regions, EAST, TopicOp::DeleteSubscription { name: name(), force: Force::No });
    assert!(subscriptions(&mut regions, WEST).is_empty());
    operate(&mut regions, EAST, TopicOp::Compact);
    operate(&mut regions, EAST, TopicOp::Terminate);
    run(&mut regions, 1);
    let broker = &regions.brokers[WEST].broker;
    let log = &broker.topics.by_slot[&broker.topics.slot_of(&topic()).unwrap()].path.log;
    assert!(log.is_compacted() && log.is_terminated_durably());
    for at in [EAST, WEST] {
        let found = drain(&mut regions, at);
        assert!(found.blockers.is_empty() && found.not_followed.is_empty(), "{found:?}");
    }
}

#[test]
fn a_standby_follows_every_compaction_on_request_and_reports_values_that_the_primary_has_dropped() {
    let mut regions = with_primary(true);
    let horizon_is_end = |regions: &Regions| {
        let broker = &regions.brokers[WEST].broker;
        let log = &broker.topics.by_slot[&broker.topics.slot_of(&topic()).unwrap()].path.log;
        log.compacted().horizon() == Some(log.chain().last_confirmed())
    };
    for round in 0..2 {
        regions.brokers[EAST].send(1, round, super::divergence::keyed("k"), b"v");
        operate(&mut regions, EAST, TopicOp::Compact);
        run(&mut regions, 3);
        assert!(horizon_is_end(&regions), "round {round}");
    }
    let name = SubscriptionName::parse("__compaction").unwrap();
    operate(&mut regions, EAST, TopicOp::DeleteSubscription { name, force: Force::Yes });
    run(&mut regions, 2);
    let found = drain(&mut regions, WEST).not_followed;
    assert!(matches!(&found[..], [(_, one)] if one.kind == StateKind::CompactedValues), "{found:?}");
}

/// The entries in a region's ledgers, after it has trimmed what it can.
fn entries_after_trim(regions: &mut Regions, at: usize) -> u64 {
    for _ in 0..3 {
        regions.brokers[at].topic_op(TopicOp::Unload);
        run(regions, 3);
        regions.brokers[at].topic_op(TopicOp::Log(LogOp::Trim));
        run(regions, 3);
    }
    regions.brokers[at].replies();
    let replies = regions.brokers[at].topic_op(TopicOp::InternalStats);
    let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.number_of_entries
}

#[test]
fn a_standby_deletes_no_ledger_before_the_primary() {
    let mut regions = with_primary(true);
    let both = || [region(EAST), region(WEST)].into();
    regions
        .brokers
        .iter_mut()
        .for_each(|broker| broker.set_policies(|policies| policies.replication_clusters = both()));
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.publish(EAST, &["a", "b"]);
    regions.brokers[EAST].ack(2, &[0, 1], None);
    assert_eq!(entries_after_trim(&mut regions, WEST), 2, "mirror I3");
    assert_eq!(entries_after_trim(&mut regions, EAST), 0);
    assert_eq!(entries_after_trim(&mut regions, WEST), 0);
}

#[test]
fn acknowledgements_of_trimmed_entries_reach_a_standby_that_was_away() {
    let mut regions = with_primary(true);
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.publish(EAST, &["old0", "old1"]);
    regions.cut();
    regions.brokers[EAST].topic_op(TopicOp::Log(LogOp::Truncate));
    regions.brokers[EAST].advance(std::time::Duration::from_secs(3));
    publish(&mut regions, EAST, 3, &["new"]);
    regions.brokers[EAST].restart();
    fail_over(&mut regions);
    regions.connect();
    run(&mut regions, 6);
    assert_eq!(regions.backlog(WEST), 1);
}

#[test]
fn a_subscription_that_a_standby_or_a_deposed_primary_has_deleted_comes_back_there() {
    for (at, fails_over) in [(WEST, false), (EAST, true)] {
        let mut regions = with_primary(true);
        regions.consume(EAST, 2, SubType::Shared, true);
        regions.publish(EAST, &["a"]);
        regions.cut();
        let name = SubscriptionName::parse("s").unwrap();
        regions.brokers[at].topic_op(TopicOp::DeleteSubscription { name, force: Force::Yes });
        if fails_over {
            fail_over(&mut regions);
        }
        regions.connect();
        run(&mut regions, 8);
        regions.brokers.iter_mut().for_each(|broker| drop(broker.replies()));
        assert_eq!([EAST, WEST].map(|at| regions.backlog(at)), [1, 1], "deleted in {at}");
    }
}

#[test]
fn after_a_failover_a_topic_is_deleted_only_by_force_until_the_lost_region_is_back() {
    let mut regions = with_primary(true);
    regions.cut();
    fail_over(&mut regions);
    regions.brokers[WEST].close(1);
    regions.brokers[WEST].failure(TopicOp::Delete { force: Force::No }, &["only region east has"]);
}

#[test]
fn messages_that_a_producer_keeps_from_the_standby_are_an_obstacle() {
    let mut regions = with_primary(true);
    let local = wire::pulsar::MessageMetadata { replicate_to: vec!["__local__".to_owned()], ..Default::default() };
    regions.brokers[EAST].send(1, 0, local, b"here");
    for _ in 0..2 {
        run(&mut regions, 4);
        let found = drain(&mut regions, EAST).missing_in;
        assert!(matches!(&found[..], [(_, one)] if one.what.contains("kept from region west")), "{found:?}");
        regions.brokers[EAST].topic_op(TopicOp::Unload);
    }
}

#[test]
fn an_unprotected_standby_reports_the_messages_of_a_recreated_topic() {
    let mut regions = with_primary(false);
    regions.publish(EAST, &["old"]);
    operate(&mut regions, EAST, DELETE);
    publish(&mut regions, EAST, 3, &["new"]);
    run(&mut regions, 5);
    let found = drain(&mut regions, WEST).not_followed;
    assert!(
        matches!(&found[..], [(from, one)] if *from == region(EAST) && one.what.contains("was deleted")),
        "{found:?}"
    );
}

#[test]
fn a_record_that_a_region_has_lost_is_sent_again() {
    let mut regions = with_primary(false);
    let name = TopicName::parse("persistent://acme/orders/wide").unwrap();
    regions.brokers[EAST].put(keys::partitioned_key(&name), &PartitionedRecord { partitions: 3, ..Default::default() });
    run(&mut regions, 1);
    regions.brokers[WEST].write(Write::Delete { key: keys::partitioned_key(&name) });
    run(&mut regions, 9);
    assert_eq!(core(&regions, WEST).directory.partitions(&name), None, "inventories I1");
    run(&mut regions, 15);
    assert_eq!(core(&regions, WEST).directory.partitions(&name), Some(3));
}

#[test]
fn of_many_namespaces_a_round_announces_the_changed_ones_and_a_part_of_the_others() {
    static ANNOUNCED: AtomicUsize = AtomicUsize::new(0);
    let mut regions = with_primary(false);
    let policies = core(&regions, EAST).directory.namespace(&namespace()).unwrap().clone();
    let primary = core(&regions, EAST).directory.primary(&namespace()).unwrap().clone();
    let record = tenancy::PolicyRecord { policies, ..Default::default() };
    for name in (1..500).map(|number| base::NamespaceName::new("acme", &format!("n{number}")).unwrap()) {
        for broker in &mut regions.brokers {
            broker.put(keys::namespace_key(&name), &record);
            broker.put(keys::primary_key(&name), &primary);
        }
    }
    run(&mut regions, 30);
    regions.drops = |frame| {
        if let RegionFrame::Message { message: RegionMessage::Inventory { announcement }, .. } = frame {
            ANNOUNCED
                .fetch_add(String::from_utf8_lossy(announcement).matches("isProtected").count(), Ordering::Relaxed);
        }
        false
    };
    run(&mut regions, 50);
    assert!((800..=1_200).contains(&ANNOUNCED.load(Ordering::Relaxed)), "each once by each region: {ANNOUNCED:?}");

    let name = TopicName::parse("persistent://acme/orders/wide").unwrap();
    regions.brokers[EAST].put(keys::partitioned_key(&name), &PartitionedRecord { partitions: 3, ..Default::default() });
    run(&mut regions, 1);
    regions.brokers[WEST].write(Write::Delete { key: keys::partitioned_key(&name) });
    run(&mut regions, 31);
    assert_eq!(core(&regions, WEST).directory.partitions(&name), Some(3));
}

#[test]
fn a_mirrored_tenant_shares_its_quotas_and_revocations() {
    let mut regions = with_primary(true);
    let both = [region(EAST), region(WEST)];
    let tenant = |regions: &Regions, at| core(regions, at).directory.tenant(namespace().tenant()).cloned().unwrap();
    let tokens = RevocationTarget::Subject("app".to_owned());
    let is_revoked = |regions: &Regions, at| {
        core(regions, at).directory.revocations().get(&tokens).map(|record| !record.is_lifted())
    };
    regions.brokers[EAST].put(keys::revoked_key(&tokens), &Revocation { revoked_at: 500, ..Revocation::default() });
    run(&mut regions, 1);
    assert_eq!(is_revoked(&regions, WEST), None);
    let mirror = Some(Box::new(TenantMirror { regions: both.clone().into(), ..TenantMirror::default() }));
    let record = TenantInfo { allowed_clusters: both.into(), mirror, ..TenantInfo::default() };
    regions.brokers.iter_mut().for_each(|broker| broker.set_tenant(&record));
    run(&mut regions, 1);
    assert_eq!(is_revoked(&regions, WEST), Some(true));

    regions.cut();
    let changes =
        [TenantInfo { suspended: Some(true), ..record.clone() }, TenantInfo { max_topics: Some(7), ..record.clone() }];
    for (at, changed) in changes.into_iter().enumerate() {
        regions.brokers[at].set_tenant(&changed.versioned(&record, &region(at), 0));
    }
    // West's clock is behind.
    let before = core(&regions, WEST).directory.revocations().get(&tokens).cloned();
    regions.brokers[WEST].put(keys::revoked_key(&tokens), &Revocation::lifted(100).replacing(before.as_ref()));
    regions.connect();
    run(&mut regions, 1);
    for at in [EAST, WEST] {
        assert_eq!((tenant(&regions, at).suspended, tenant(&regions, at).max_topics), (Some(true), Some(7)));
        assert_eq!(is_revoked(&regions, at), Some(false));
    }
}

#[test]
fn a_switchover_waits_for_a_replica_that_is_rebuilt() {
    let mut regions = with_primary(true);
    publish(&mut regions, EAST, 5, &["a", "b"]);
    run(&mut regions, 2);
    let behind = |regions: &mut Regions| drain(regions, EAST).behind[&region(WEST)].0;
    assert_eq!(behind(&mut regions), 0);

    regions.drops = |frame| matches!(frame, RegionFrame::Opened { .. });
    operate(&mut regions, WEST, TopicOp::Delete { force: Force::Yes });
    assert_ne!(behind(&mut regions), 0, "the primary does not know yet what the standby has");

    regions.drops = |_| false;
    regions.hold_entries = true;
    run(&mut regions, 8);
    assert_ne!(behind(&mut regions), 0);

    regions.release();
    run(&mut regions, 8);
    assert_eq!(behind(&mut regions), 0);
}
