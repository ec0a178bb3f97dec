//! The limits of accounts.

use super::Growth::{Cache, Client, Durable, Memory, Traffic};
use super::{Account, AccountQuotas, Accounts, Charge, Growth, MemoryKind, Restriction, StateLimit};
use base::{Mono, TenantName};

const MIB: usize = 1 << 20;

fn hold(accounts: &Accounts, tenant: &str, mebibytes: usize) -> Charge {
    accounts.of(&TenantName::parse(tenant).unwrap()).charge(MemoryKind::Mqtt, mebibytes * MIB)
}

fn allowed(charge: &Charge) -> Vec<Growth> {
    [Cache, Durable, Memory, Traffic, Client].into_iter().filter(|growth| charge.account().allows(*growth)).collect()
}

#[test]
fn i1_charges_add_up_and_are_returned() {
    let accounts = Accounts::new(1 << 30);
    let mut first = hold(&accounts, "a", 3);
    let second = hold(&accounts, "a", 4);
    first.set(MIB);
    assert_eq!(second.account().used(), 5 << 20, "I1");
    drop((first, second));
    assert_eq!(hold(&accounts, "b", 0).account().memory_limit(), Some(512 << 20));
    assert!(accounts.review(Restriction::None).is_empty() && super::lock(&accounts.by_tenant).is_empty());
}

#[test]
fn i2_a_growing_tenant_loses_its_clients_last() {
    let mut charge = hold(&Accounts::new(1 << 30), "a", 384);
    assert_eq!(allowed(&charge), [Durable, Memory, Traffic, Client]);
    charge.set(512 * MIB);
    assert_eq!(allowed(&charge), [Traffic, Client]);
    charge.set(900 * MIB);
    assert_eq!(allowed(&charge), [Client], "I2");
    let _clients = charge.account().charge(MemoryKind::Clients, 32 * MIB);
    assert_eq!(allowed(&charge), []);
}

#[test]
fn the_default_share_leaves_room_for_the_next_tenant_and_a_quota_replaces_it() {
    let accounts = Accounts::new(1 << 30);
    let mut large = hold(&accounts, "a", 468);
    let small = hold(&accounts, "b", 1);
    assert_eq!(small.account().memory_limit(), Some(200 << 20));
    large.account().configure(Some(AccountQuotas { memory_bytes_max: 1 << 30, ..AccountQuotas::default() }));
    large.set(900 * MIB);
    assert!(large.account().allows(Memory));
    assert_eq!(small.account().memory_limit(), Some(32 << 20));
}

#[test]
fn rows_count_as_stored_before_the_usage_records_show_them() {
    let account = Account::default();
    account.configure(Some(AccountQuotas { stored_bytes_max: 100, ..AccountQuotas::default() }));
    let mut charge = account.charge(MemoryKind::Groups, 0);
    charge.set_stored(100);
    assert_eq!(allowed(&charge), [Cache, Memory, Traffic, Client]);
    assert!(account.check(Durable, Mono(1)).unwrap_err().contains("maxStoredBytes of 100 bytes"));
    drop(charge);
    assert_eq!((account.check(Durable, Mono(2)), account.refusals()[&StateLimit::Storage].total), (Ok(()), 1));
}

#[test]
fn i3_pressure_restricts_the_largest_tenants() {
    let accounts = Accounts::new(1 << 30);
    let mut all = [("a", 200), ("b", 150), ("c", 60), ("d", 30)].map(|(name, size)| hold(&accounts, name, size));
    let review = |all: &[Charge; 4], restriction| {
        accounts.review(restriction);
        all.each_ref().map(|charge| charge.account().is_restricted())
    };
    assert_eq!(review(&all, Restriction::Largest), [true, true, false, false], "I3");
    assert_eq!(allowed(&all[0]), [Traffic, Client]);
    assert_eq!(review(&all, Restriction::AboveShare), [true, true, true, false], "I3");
    assert_eq!(review(&all, Restriction::None), [false; 4]);
    all[..3].iter_mut().for_each(|charge| charge.set(0));
    assert_eq!(
        review(&all, Restriction::Largest),
        [false; 4],
        "I3: the allocator may still hold what the others have freed"
    );
}

#[test]
fn the_only_tenant_of_a_region_has_no_default_limit() {
    let accounts = Accounts::new(1 << 30);
    let only = hold(&accounts, "a", 700);
    for (created, is_allowed) in [("public", true), ("pulsar", true), ("b", false)] {
        accounts.of(&base::TenantName::parse(created).unwrap()).configure(Some(AccountQuotas::default()));
        accounts.review(Restriction::None);
        assert_eq!(only.account().allows(Growth::Memory), is_allowed, "{created}");
    }
}
