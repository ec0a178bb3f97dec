//! Whole brokers with keys that come, change and go.

use super::{Encrypted, Keyring, KeyringError, json};
use crate::Core;
use crate::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use auth::Authenticator;
use base::TenantName;
use crypt::{KeyRecord, MasterKey, Secret};
use meta_api::Write;
use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;
use tenancy::{Authorization, BrokerDefaults, TenantInfo, keys};
use wire::pulsar::command_subscribe::SubType;

fn secret(byte: u8) -> Secret {
    Secret::filled(|bytes| bytes.first_mut().map(|first| *first = byte).ok_or(())).unwrap()
}

fn acme() -> TenantName {
    TenantName::parse("acme").unwrap()
}

/// A broker, and the master key that its next start has; 0 is none.
fn bed(encrypted: Encrypted) -> (Bed, Rc<Cell<u8>>) {
    let master = Rc::new(Cell::new(1));
    let given = Rc::clone(&master);
    let mut bed = Bed::over(move || {
        let mut core = Core::new(options(), BrokerDefaults::standalone(), Authenticator::Off, Authorization::Off);
        if given.get() > 0 {
            core.keyring = Keyring::new(MasterKey::new(secret(given.get())), Vec::new(), encrypted, secret(9));
        }
        core
    });
    bed.set_tenant(&TenantInfo::default());
    bed.set_policies(|_| ());
    (bed, master)
}

fn record(bed: &Bed) -> KeyRecord {
    bed.broker.core.keyring.tenant(&acme()).map(|key| key.record.clone()).unwrap_or_default()
}

fn rotate(bed: &mut Bed) {
    let (record, _, first) = bed.broker.core.keyring.rotate((&acme(), &record(bed)), None, 0).unwrap();
    first.into_iter().for_each(|write| bed.write(write));
    bed.put(keys::tenant_keys_key(&acme()), &record);
}

/// A subscription, and a producer on connection 1 that has published "a".
fn publish(bed: &mut Bed) {
    (1..=2).for_each(|conn| bed.connect(conn));
    bed.subscribe(2, earliest(2, SubType::Shared));
    bed.produce(1, named(1, "p"));
    bed.taken(1);
    bed.taken(2);
    bed.publish(1, 0, "a");
}

fn is_encrypted(bed: &Bed) -> bool {
    bed.meta
        .iter_prefix(keys::MANAGED_LEDGERS)
        .all(|(_, found)| String::from_utf8_lossy(&found.value).contains("encrypted"))
}

fn read_after_restart(bed: &mut Bed) -> Vec<String> {
    bed.restart();
    bed.connect(3);
    bed.subscribe(3, earliest(3, SubType::Shared));
    bed.flow(3, 10);
    bed.said(3).iter().skip(1).filter_map(|line| Some(line.rsplit(' ').next()?.to_owned())).collect()
}

#[test]
fn a_loaded_topic_follows_the_first_key_and_a_rotation_without_losing_its_clients() {
    let (mut bed, _) = bed(Encrypted::OnRequest);
    publish(&mut bed);
    assert!(!is_encrypted(&bed));
    for (number, text) in [(1, "b"), (2, "c")] {
        rotate(&mut bed);
        bed.publish(1, number, text);
    }
    assert!(is_encrypted(&bed));
    assert_eq!(bed.said(1).iter().filter(|line| line.starts_with("receipt")).count(), 3);
    assert_eq!(read_after_restart(&mut bed), ["a", "b", "c"]);
}

#[test]
fn i1_without_its_master_key_a_topic_is_refused_by_name_and_whole_when_that_is_back() {
    let (mut bed, master) = bed(Encrypted::OnRequest);
    rotate(&mut bed);
    publish(&mut bed);
    let id = record(&bed).master().unwrap().to_string();
    for wrong in [0, 2] {
        master.set(wrong);
        bed.alarms.clear();
        bed.restart();
        assert!(matches!(&bed.alarms[..], [alarm] if alarm.contains(&id)), "{:?}", bed.alarms);
        bed.connect(1);
        bed.produce(1, named(1, "p"));
        bed.refusal(1, &[TOPIC, "locked", &id, "master_key_file"]);
        assert_eq!(bed.failure(TopicOp::Stats, &[TOPIC, &id]), FailureKind::NotAllowed);
        bed.pass(Duration::from_secs(3000));
    }
    master.set(1);
    assert_eq!(read_after_restart(&mut bed), ["a"]);
}

#[test]
fn a_deleted_key_ends_its_topics_which_a_new_key_does_not_open_and_which_can_be_deleted() {
    let (mut bed, _) = bed(Encrypted::OnRequest);
    rotate(&mut bed);
    publish(&mut bed);
    bed.put(keys::tenant_keys_key(&acme()), &record(&bed).emptied(1));
    assert_eq!(bed.said(2), ["close consumer 1"]);
    assert_eq!(bed.broker.stats(bed.now).cache_bytes, 0);
    bed.failure(TopicOp::Stats, &[TOPIC, "version 1", "was deleted"]);
    rotate(&mut bed);
    bed.failure(TopicOp::Stats, &[TOPIC, "version 1", "was deleted"]);
    assert!(matches!(bed.ask(TopicOp::Unload)[..], [AdminReply::Done]));
    assert!(matches!(bed.ask(TopicOp::Delete { force: Force::No })[..], [AdminReply::Done]));
    assert_eq!(bed.storage.stored_ledgers(), []);
}

#[test]
fn i1_a_tenant_whose_key_is_deleted_or_damaged_does_not_go_on_in_clear() {
    let (mut bed, _) = bed(Encrypted::OnRequest);
    rotate(&mut bed);
    bed.connect(1);
    for (value, words) in [(json(&record(&bed).emptied(1)), "tenants encrypt acme"), ("{".into(), "does not unwrap")] {
        bed.write(Write::Put { key: keys::tenant_keys_key(&acme()), value });
        bed.produce(1, named(1, "p"));
        bed.refusal(1, &[TOPIC, words]);
    }
}

#[test]
fn where_all_are_encrypted_messages_wait_for_the_key_which_is_asked_for_until_it_is_there() {
    let (mut bed, _) = bed(Encrypted::All);
    bed.no_meta = true;
    bed.pass(Duration::from_millis(10));
    bed.no_meta = false;
    publish(&mut bed);
    assert_eq!(bed.said(1), [""; 0]);
    bed.pass(Duration::from_secs(1));
    assert!(bed.said(1)[0].starts_with("receipt") && is_encrypted(&bed));
    assert_eq!(bed.audited.iter().map(|event| event.object.as_str()).collect::<Vec<_>>(), ["tenant acme"]);
    bed.pass(Duration::from_secs(1));
    assert_eq!(bed.broker.keys_deadline(), None);
}

#[test]
fn i3_a_node_with_another_master_key_than_the_regions_makes_no_key() {
    let (mut bed, master) = bed(Encrypted::OnRequest);
    rotate(&mut bed);
    let id = record(&bed).master().unwrap().clone();
    master.set(2);
    bed.restart();
    let made = bed.broker.core.keyring.rotate((&acme(), &KeyRecord::default()), None, 0);
    assert_eq!(made.unwrap_err(), KeyringError::OtherMaster(id));
}

/// Its one message is counted, and then its key is deleted.
fn locked() -> Bed {
    let (mut bed, _) = bed(Encrypted::OnRequest);
    rotate(&mut bed);
    publish(&mut bed);
    bed.pass(Duration::from_secs(5));
    bed.put(keys::tenant_keys_key(&acme()), &record(&bed).emptied(1));
    bed
}

#[test]
fn a_locked_topic_is_not_opened_again_and_again_to_be_counted() {
    let mut bed = locked();
    bed.restart();
    let versions = |bed: &Bed| bed.meta.iter_prefix(keys::MANAGED_LEDGERS).map(|(_, found)| found.version).max();
    bed.pass(Duration::from_secs(60));
    let before = versions(&bed);
    bed.pass(Duration::from_secs(3_000));
    assert_eq!(versions(&bed), before);
}

#[test]
fn a_locked_topic_that_is_deleted_and_made_again_at_once_does_not_fill_the_quota() {
    let mut bed = locked();
    bed.set_tenant(&TenantInfo { max_stored_bytes: Some(1), ..TenantInfo::default() });
    rotate(&mut bed);
    assert!(matches!(bed.ask(TopicOp::Delete { force: Force::No })[..], [AdminReply::Done]));
    bed.produce(1, named(1, "p"));
    bed.pass(Duration::from_secs(600));
    bed.taken(1);
    bed.produce(1, named(1, "p"));
    assert_eq!(bed.said(1), ["producer 1 p"]);
}
