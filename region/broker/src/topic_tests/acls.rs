//! Tests of the replication of ACLs between two regions.

use super::mirror::{run, with_primary};
use super::replicated::{EAST, Regions, WEST, region};
use base::NamespaceName;
use tenancy::acl::{ACLS_DEFAULT_MAX, AclRecord};

fn namespace() -> NamespaceName {
    NamespaceName::parse("acme/orders").unwrap()
}

fn put(regions: &mut Regions, at: usize, number: u64, changed_at: u64, is_deleted: bool) {
    let key = format!("/acls/{}/allow/app/topic/literal/read/t{number}", namespace());
    regions.brokers[at].put(key, &AclRecord { changed_at, is_deleted });
}

fn counts(regions: &Regions) -> [usize; 2] {
    regions.brokers.each_ref().map(|one| one.broker.core().directory.acls().count(namespace().tenant()))
}

#[test]
fn a_region_that_joins_gets_all_acls_and_the_later_change_wins() {
    let mut regions = Regions::new();
    regions.brokers[EAST].set_policies(|policies| policies.replication_clusters = [region(EAST)].into());
    run(&mut regions, 1);
    (0..250).for_each(|number| put(&mut regions, EAST, number, 1, false));
    run(&mut regions, 1);
    assert_eq!(counts(&regions), [250, 0]);
    for broker in &mut regions.brokers {
        broker.set_policies(|policies| policies.replication_clusters = [region(EAST), region(WEST)].into());
    }
    run(&mut regions, 1);
    assert_eq!(counts(&regions), [250, 250]);
    regions.cut();
    for (number, deleted_at) in [(0, 2), (1, 3), (2, 4)] {
        put(&mut regions, WEST, number, deleted_at, true);
        put(&mut regions, EAST, number, 3, false);
    }
    regions.connect();
    run(&mut regions, 1);
    assert_eq!(counts(&regions), [248, 248]);
}

#[test]
fn the_comparison_of_inventories_repairs_a_lost_acl() {
    let mut regions = with_primary(true);
    regions.drops = |_| true;
    put(&mut regions, EAST, 0, 1, false);
    run(&mut regions, 1);
    assert_eq!(counts(&regions), [1, 0]);
    regions.drops = |_| false;
    run(&mut regions, 35);
    assert_eq!(counts(&regions), [1, 1]);
}

#[test]
fn both_regions_keep_only_the_newest_tombstones() {
    let mut regions = Regions::new();
    (0..u64::from(ACLS_DEFAULT_MAX) + 10).for_each(|number| put(&mut regions, EAST, number, number, true));
    run(&mut regions, 2);
    for one in &regions.brokers {
        assert_eq!(one.broker.core().directory.acls().tombstones(namespace().tenant()).next().unwrap().0, 10);
    }
}
