//! Tests of a primary that cannot store messages.

use super::*;
use crate::topic_tests::offload_policies::with_store;
use context::limits::journal::STALL_TIMEOUT;
use tenancy::StorageClass;

/// East also is the primary of another namespace, so the voters go on hearing it.
fn add_other_namespace(voters: &mut Voters) -> base::NamespaceName {
    let other = base::NamespaceName::new("acme", "other").unwrap();
    let record = PrimaryRecord { copies: None, ..voters.record(EAST).clone() };
    let policies = voters.brokers[EAST].broker.core().directory.namespace_record(&namespace()).unwrap().clone();
    voters.brokers[EAST].put(keys::namespace_key(&other), &policies);
    voters.brokers[EAST].put(keys::primary_key(&other), &record);
    voters.run(2 * TIMEOUT);
    other
}

#[test]
fn a_primary_with_full_disks_is_replaced_after_the_time_out() {
    let mut voters = Voters::with_copies(None);
    let other = add_other_namespace(&mut voters);
    assert_eq!(voters.publish(TIMEOUT), 1);

    voters.brokers[EAST].set_disk_full(true);
    voters.run(TIMEOUT / 2);
    voters.brokers[EAST].set_disk_full(false);
    voters.run(3 * TIMEOUT);
    assert_eq!((voters.serving(), voters.record(EAST).term), (vec![EAST], 0));

    voters.brokers[EAST].set_disk_full(true);
    voters.run(3 * TIMEOUT);
    assert_eq!(voters.serving(), [WEST]);
    assert_eq!(voters.brokers[EAST].broker.core().producer_routing(&other), Routing::Local);
}

#[test]
fn a_primary_with_full_disks_stays_unless_a_standby_is_ready_and_has_its_messages() {
    let faults: [fn(&mut Voters); 3] = [
        |voters| voters.brokers[WEST].set_disk_full(true),
        |voters| voters.cut(WEST, 2),
        |voters| {
            voters.drops = Box::new(|_, _, frame| frame.is_entry());
            assert_eq!(voters.publish(STEP), 1);
        },
    ];
    for fault in faults {
        let mut voters = Voters::with_copies(None);
        fault(&mut voters);
        voters.run(4 * TIMEOUT);
        voters.brokers[EAST].set_disk_full(true);
        voters.run(6 * TIMEOUT);
        assert_eq!((voters.serving(), voters.record(EAST).term), (vec![EAST], 0), "resignations I1");
    }
}

#[test]
fn a_primary_whose_object_store_is_down_is_replaced() {
    let adjust = |_, options: &mut BrokerOptions| options.offload = with_store().offload;
    let mut voters = Voters::start_with(Some(LogCopies::new(0)), 2, None, GeoDurability::Async, adjust);
    let regions: std::collections::BTreeSet<_> = voters.names[..2].iter().cloned().collect();
    for broker in &mut voters.brokers[..2] {
        broker.set_policies(|policies| {
            policies.replication_clusters = regions.clone();
            policies.storage_class = Some(StorageClass::Object);
        });
    }
    assert_eq!(voters.publish(TIMEOUT), 1);

    voters.brokers[EAST].set_disk_full(true);
    voters.run(3 * TIMEOUT);
    assert_eq!(voters.serving(), [EAST], "the class needs no disk");
    voters.brokers[EAST].set_disk_full(false);

    voters.brokers[EAST].hold_journal = true;
    assert_eq!(voters.publish(STALL_TIMEOUT + 3 * TIMEOUT), 0);
    assert_eq!(voters.serving(), [WEST]);
}

#[test]
fn a_primary_that_has_lost_one_namespace_is_replaced_in_it() {
    let mut voters = Voters::with_copies(None);
    let other = add_other_namespace(&mut voters);
    mark_emptied(&mut voters, EAST);
    voters.run(3 * TIMEOUT);
    assert_eq!(voters.serving(), [WEST]);
    assert_eq!(voters.brokers[EAST].broker.core().producer_routing(&other), Routing::Local);
}
