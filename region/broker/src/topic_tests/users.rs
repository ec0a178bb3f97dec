//! Tests of tenants' users: their connections, and their replication between two regions.

use super::mirror::{run, with_primary};
use super::primary::namespace;
use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::TestBroker;
use crate::fixture::authn::connect;
use auth::{SecretGenerator, UserName};
use std::time::Duration;
use tenancy::{TenantInfo, USER_TOMBSTONES_MAX, UserRecord, UserSecret, keys};
use wire::pulsar::ServerError;

fn user(number: usize) -> UserName {
    UserName::of_role(&format!("acme.u{number}")).unwrap()
}

fn secret(seed: u8, created_at: u64) -> (String, UserSecret) {
    let new = SecretGenerator::new([seed; 32]).generate(&user(0), None);
    let hashes = new.hashes();
    (new.text, UserSecret { created_at, expires_at: None, last_used_at: None, hashes })
}

fn allow_both(broker: &mut TestBroker) {
    broker.set_tenant(&TenantInfo { allowed_clusters: [region(EAST), region(WEST)].into(), ..TenantInfo::default() });
}

fn counts(regions: &Regions) -> [usize; 2] {
    regions.brokers.each_ref().map(|one| one.broker.core().directory.users().count(user(0).tenant()))
}

#[test]
fn a_connection_ends_with_the_overlap_of_its_secret_or_with_its_user() {
    let mut broker = TestBroker::with_auth();
    let [(old, first), (new, second)] = [1, 2].map(|seed| secret(seed, broker.now.wall_ms));
    let record = UserRecord::new(first, "boss", None).rotated(second, 3_000).unwrap();
    broker.put(keys::user_key(&user(0)), &record);
    let conns =
        [connect("basic", format!("acme.u0:{old}")), connect("token", new)].map(|login| broker.try_log_in(login));
    let open_after_two_seconds = |broker: &mut TestBroker| {
        broker.advance(Duration::from_secs(2));
        conns.map(|conn| broker.close_reason(conn).is_none())
    };
    assert_eq!(open_after_two_seconds(&mut broker), [true, true]);
    assert_eq!(open_after_two_seconds(&mut broker), [false, true]);
    broker.put(keys::user_key(&user(0)), &record.deleted(broker.now.wall_ms));
    assert_eq!(open_after_two_seconds(&mut broker), [false, false]);
}

#[test]
fn a_region_that_has_lost_a_tenant_lets_its_users_try_again() {
    let mut broker = TestBroker::with_auth();
    let (text, _) = secret(1, broker.now.wall_ms);
    let logins =
        [connect("basic", format!("acme.u0:{text}")), connect("basic", "acme.u0:chosen"), connect("token", text)];
    let errors = |broker: &mut TestBroker| {
        logins.clone().map(|login| {
            let conn = broker.try_log_in(login);
            broker.connect_error(conn).0
        })
    };
    assert_eq!(errors(&mut broker), [ServerError::AuthenticationError; 3]);
    broker.write(context::emptied::mark(&namespace()));
    assert_eq!(errors(&mut broker), [ServerError::ServiceNotReady; 3]);
}

#[test]
fn users_reach_a_region_once_both_allow_each_other_and_a_deletion_wins_over_a_rotation() {
    for order in [[EAST, WEST], [WEST, EAST]] {
        let mut regions = Regions::new();
        let record = UserRecord::new(secret(1, 5).1, "boss", None);
        (0..250).for_each(|number| regions.brokers[EAST].put(keys::user_key(&user(number)), &record));
        for (at, expected) in order.into_iter().zip([0, 250]) {
            allow_both(&mut regions.brokers[at]);
            run(&mut regions, 1);
            assert_eq!(counts(&regions), [250, expected]);
        }
        regions.cut();
        regions.brokers[WEST].put(keys::user_key(&user(0)), &record.deleted(6));
        regions.brokers[EAST].put(keys::user_key(&user(0)), &record.rotated(secret(2, 7).1, 0));
        regions.connect();
        run(&mut regions, 1);
        assert_eq!(counts(&regions), [249, 249]);
    }
}

#[test]
fn a_user_that_arrived_for_an_absent_tenant_is_not_given_to_a_later_one() {
    let mut regions = Regions::new();
    let key = keys::user_key(&user(0));
    allow_both(&mut regions.brokers[EAST]);
    regions.brokers[EAST].put(key.clone(), &UserRecord::new(secret(1, 5).1, "boss", None));
    run(&mut regions, 1);
    // As the deletion of its tenant does.
    regions.brokers[EAST].write(meta_api::Write::Delete { key });
    allow_both(&mut regions.brokers[WEST]);
    run(&mut regions, 1);
    assert_eq!(counts(&regions), [0, 0]);
}

#[test]
fn the_comparison_of_inventories_repairs_a_lost_user() {
    let mut regions = with_primary(true);
    regions.brokers.iter_mut().for_each(allow_both);
    regions.drops = |_| true;
    regions.brokers[EAST].put(keys::user_key(&user(0)), &UserRecord::new(secret(1, 5).1, "boss", None));
    run(&mut regions, 1);
    assert_eq!(counts(&regions), [1, 0]);
    regions.drops = |_| false;
    run(&mut regions, 35);
    assert_eq!(counts(&regions), [1, 1]);
}

#[test]
fn both_regions_keep_only_the_newest_tombstones() {
    let mut regions = Regions::new();
    regions.brokers.iter_mut().for_each(allow_both);
    for number in 0..USER_TOMBSTONES_MAX + 10 {
        regions.brokers[number % 2].put(keys::user_key(&user(number)), &UserRecord::default().deleted(number as u64));
    }
    run(&mut regions, 2);
    for one in &regions.brokers {
        assert_eq!(
            one.broker.core().directory.users().oldest_tombstone(user(0).tenant(), USER_TOMBSTONES_MAX),
            Some((10, "u10"))
        );
    }
}
