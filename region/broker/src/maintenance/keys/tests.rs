//! Tests of a whole broker with keys that are created, rotated and deleted.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use auth::Authenticator;
use base::TenantName;
use context::BrokerContext;
use context::keyring::{EncryptionScope, Keyring, KeyringError, json};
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

/// A broker, and the master key for its next start; 0 for none.
fn setup(encrypted: EncryptionScope) -> (TestBroker, Rc<Cell<u8>>) {
    let master = Rc::new(Cell::new(1));
    let given = Rc::clone(&master);
    let mut fixture = TestBroker::without_metadata(move || {
        let mut core =
            BrokerContext::new(options(), BrokerDefaults::standalone(), Authenticator::Off, Authorization::Off);
        if given.get() > 0 {
            core.keyring = Keyring::new(MasterKey::new(secret(given.get())), Vec::new(), encrypted, secret(9));
        }
        core
    });
    fixture.set_tenant(&TenantInfo::default());
    fixture.set_policies(|_| ());
    (fixture, master)
}

fn record(fixture: &TestBroker) -> KeyRecord {
    fixture.broker.core.keyring.tenant(&acme()).map(|key| key.record.clone()).unwrap_or_default()
}

fn rotate(fixture: &mut TestBroker) {
    let (record, _, first) = fixture.broker.core.keyring.rotate(&acme(), &record(fixture), None, 0).unwrap();
    first.into_iter().for_each(|write| fixture.write(write));
    fixture.put(keys::tenant_keys_key(&acme()), &record);
}

/// A subscription, and a producer on connection 1 that has published "a".
fn publish(fixture: &mut TestBroker) {
    (1..=2).for_each(|conn| fixture.connect(conn));
    fixture.subscribe(2, earliest(2, SubType::Shared));
    fixture.produce(1, named(1, "p"));
    fixture.take_commands(1);
    fixture.take_commands(2);
    fixture.publish(1, 0, "a");
}

fn is_encrypted(fixture: &TestBroker) -> bool {
    fixture
        .meta
        .iter_prefix(keys::MANAGED_LEDGERS)
        .all(|(_, found)| String::from_utf8_lossy(&found.value).contains("encrypted"))
}

fn read_after_restart(fixture: &mut TestBroker) -> Vec<String> {
    fixture.restart();
    fixture.connect(3);
    fixture.subscribe(3, earliest(3, SubType::Shared));
    fixture.flow(3, 10);
    fixture.lines(3).iter().skip(1).filter_map(|line| Some(line.rsplit(' ').next()?.to_owned())).collect()
}

#[test]
fn a_loaded_topic_follows_the_first_key_and_a_rotation_without_losing_its_clients() {
    let (mut fixture, _) = setup(EncryptionScope::OnRequest);
    publish(&mut fixture);
    assert!(!is_encrypted(&fixture));
    for (number, text) in [(1, "b"), (2, "c")] {
        rotate(&mut fixture);
        fixture.publish(1, number, text);
    }
    assert!(is_encrypted(&fixture));
    assert_eq!(fixture.lines(1).iter().filter(|line| line.starts_with("receipt")).count(), 3);
    assert_eq!(read_after_restart(&mut fixture), ["a", "b", "c"]);
}

#[test]
fn i1_a_topic_is_rejected_without_its_master_key_and_intact_when_it_returns() {
    let (mut fixture, master) = setup(EncryptionScope::OnRequest);
    rotate(&mut fixture);
    publish(&mut fixture);
    let id = record(&fixture).master().unwrap().to_string();
    for wrong in [0, 2] {
        master.set(wrong);
        fixture.alarms.clear();
        fixture.restart();
        assert!(matches!(&fixture.alarms[..], [alarm] if alarm.contains(&id)), "{:?}", fixture.alarms);
        fixture.connect(1);
        fixture.produce(1, named(1, "p"));
        fixture.error_line(1, &[TOPIC, "locked", &id, "master_key_file"]);
        assert_eq!(fixture.failure(TopicOp::Stats, &[TOPIC, &id]), FailureKind::NotAllowed);
        fixture.advance(Duration::from_secs(3000));
    }
    master.set(1);
    assert_eq!(read_after_restart(&mut fixture), ["a"]);
}

#[test]
fn a_listing_of_groups_fails_while_their_topic_is_locked() {
    use api::group::{GroupError, GroupOp, GroupRequest, Isolation};
    use api::io::{BrokerInput, ClientInput, ConnId};
    use api::request::ClientRequest;

    fn send(fixture: &mut TestBroker, request: ClientRequest) -> api::event::ClientEvent {
        fixture.handle(BrokerInput::Client(ClientInput::Requests { conn: ConnId(9), requests: vec![request] }));
        fixture.advance(Duration::from_secs(1));
        fixture.events.remove(&9).unwrap().pop().unwrap()
    }

    let (mut fixture, master) = setup(EncryptionScope::OnRequest);
    rotate(&mut fixture);
    for (key, expected) in [(1, None), (0, Some(GroupError::Unavailable))] {
        master.set(key);
        fixture.restart();
        let info =
            api::client::ConnInfo { peer: "10.0.0.1:1".to_owned(), tls_common_name: None, tls: false, listener: None };
        fixture.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: ConnId(9), info }));
        send(&mut fixture, ClientRequest::Authenticate(Box::default()));
        let namespace = base::NamespaceName::parse("acme/orders").unwrap();
        let list = GroupRequest {
            request_id: 1,
            namespace,
            group: String::new(),
            op: GroupOp::List,
            isolation: Isolation::None,
        };
        let event = send(&mut fixture, ClientRequest::Group(Box::new(list)));
        let api::event::ClientEvent::Group(response) = event else { panic!("{event:?}") };
        assert_eq!(response.outcome.err(), expected);
    }
}

#[test]
fn a_deleted_key_ends_its_topics_which_a_new_key_does_not_open_and_which_can_be_deleted() {
    let (mut fixture, _) = setup(EncryptionScope::OnRequest);
    rotate(&mut fixture);
    publish(&mut fixture);
    fixture.put(keys::tenant_keys_key(&acme()), &record(&fixture).with_keys_deleted(1));
    assert_eq!(fixture.lines(2), ["close consumer 1"]);
    assert_eq!(fixture.broker.stats(fixture.now).cache_bytes, 0);
    fixture.failure(TopicOp::Stats, &[TOPIC, "version 1", "was deleted"]);
    rotate(&mut fixture);
    fixture.failure(TopicOp::Stats, &[TOPIC, "version 1", "was deleted"]);
    assert!(matches!(fixture.topic_op(TopicOp::Unload)[..], [AdminReply::Done]));
    assert!(matches!(fixture.topic_op(TopicOp::Delete { force: Force::No })[..], [AdminReply::Done]));
    assert_eq!(fixture.storage.stored_ledgers(), []);
}

#[test]
fn i1_a_deleted_or_corrupt_key_never_falls_back_to_plaintext() {
    let (mut fixture, _) = setup(EncryptionScope::OnRequest);
    rotate(&mut fixture);
    fixture.connect(1);
    for (value, text) in
        [(json(&record(&fixture).with_keys_deleted(1)), "tenants encrypt acme"), ("{".into(), "does not unwrap")]
    {
        fixture.write(Write::Put { key: keys::tenant_keys_key(&acme()), value });
        fixture.produce(1, named(1, "p"));
        fixture.error_line(1, &[TOPIC, text]);
    }
}

#[test]
fn with_all_tenants_encrypted_messages_wait_while_key_creation_is_retried() {
    let (mut fixture, _) = setup(EncryptionScope::All);
    fixture.meta_unavailable = true;
    fixture.advance(Duration::from_millis(10));
    fixture.meta_unavailable = false;
    publish(&mut fixture);
    assert_eq!(fixture.lines(1), [""; 0]);
    fixture.advance(Duration::from_secs(1));
    assert!(fixture.lines(1)[0].starts_with("receipt") && is_encrypted(&fixture));
    assert_eq!(fixture.audited.iter().map(|event| event.object.as_str()).collect::<Vec<_>>(), ["tenant acme"]);
    fixture.advance(Duration::from_secs(1));
    assert_eq!(fixture.broker.maintenance.keys.next_deadline(), None);
}

#[test]
fn i3_a_node_with_another_master_key_than_the_regions_makes_no_key() {
    let (mut fixture, master) = setup(EncryptionScope::OnRequest);
    rotate(&mut fixture);
    let id = record(&fixture).master().unwrap().clone();
    master.set(2);
    fixture.restart();
    let made = fixture.broker.core.keyring.rotate(&acme(), &KeyRecord::default(), None, 0);
    assert_eq!(made.unwrap_err(), KeyringError::MissingMaster(id));
}

/// A topic with one accounted message whose key is then deleted.
fn locked() -> TestBroker {
    let (mut fixture, _) = setup(EncryptionScope::OnRequest);
    rotate(&mut fixture);
    publish(&mut fixture);
    fixture.advance(Duration::from_secs(5));
    fixture.put(keys::tenant_keys_key(&acme()), &record(&fixture).with_keys_deleted(1));
    fixture
}

#[test]
fn a_locked_topic_is_not_opened_again_and_again_to_be_counted() {
    let mut fixture = locked();
    fixture.restart();
    let versions =
        |fixture: &TestBroker| fixture.meta.iter_prefix(keys::MANAGED_LEDGERS).map(|(_, found)| found.version).max();
    fixture.advance(Duration::from_secs(60));
    let before = versions(&fixture);
    fixture.advance(Duration::from_secs(3_000));
    assert_eq!(versions(&fixture), before);
}

#[test]
fn a_locked_topic_that_is_deleted_and_made_again_at_once_does_not_fill_the_quota() {
    let mut fixture = locked();
    fixture.set_tenant(&TenantInfo { max_stored_bytes: Some(1), ..TenantInfo::default() });
    rotate(&mut fixture);
    assert!(matches!(fixture.topic_op(TopicOp::Delete { force: Force::No })[..], [AdminReply::Done]));
    fixture.produce(1, named(1, "p"));
    fixture.advance(Duration::from_secs(600));
    fixture.take_commands(1);
    fixture.produce(1, named(1, "p"));
    assert_eq!(fixture.lines(1), ["producer 1 p"]);
}
