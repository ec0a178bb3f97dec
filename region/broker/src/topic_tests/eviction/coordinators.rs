//! Tests that a coordinator without members leaves memory, and that its groups still show and expire.

use super::{MINUTE, fill, topic, with_budget};
use crate::fixture::{TOPIC, TestBroker};
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use api::group::coordinator_topic;
use api::group_admin::{GroupOffset, GroupPage, KafkaOp, KafkaReply, Selection};
use base::{RegionName, TopicName};
use managed::ManagedRecord;
use std::time::Duration;
use tenancy::{Retention, keys};

const ALL: Selection = Selection::Within(1 << 20);

fn coordinator() -> TopicName {
    coordinator_topic(topic().namespace()).unwrap()
}

fn is_loaded(broker: &TestBroker) -> bool {
    broker.broker.topics.has(&coordinator())
}

fn call(broker: &mut TestBroker, op: KafkaOp) -> AdminReply {
    broker.replies();
    let mut replies = broker.command(AdminCommand::Topic { topic: coordinator(), op: TopicOp::Kafka(Box::new(op)) });
    broker.advance(Duration::ZERO);
    replies.extend(broker.replies());
    replies.pop().unwrap()
}

fn commit(broker: &mut TestBroker, offset: i64) {
    let offsets = vec![GroupOffset { topic: topic().local().to_owned(), offset, ..GroupOffset::default() }];
    let reply = call(broker, KafkaOp::Commit { group: "g".to_owned(), offsets });
    assert!(!matches!(reply, AdminReply::Failed(_)), "{reply:?}");
}

fn inspect(broker: &mut TestBroker, selection: Selection) -> GroupPage {
    match call(broker, KafkaOp::Inspect(selection)) {
        AdminReply::Kafka(KafkaReply::Groups(page)) => page,
        other => panic!("{other:?}"),
    }
}

fn offsets(broker: &mut TestBroker) -> Vec<i64> {
    inspect(broker, ALL).groups.into_iter().flat_map(|group| group.offsets).map(|one| one.offset).collect()
}

/// Group `g` has just committed offset 2.
fn fixture() -> TestBroker {
    let mut broker = with_budget(0, |policies| policies.retention = Some(Retention::new(-1, -1)));
    fill(&mut broker, TOPIC, 5, 0);
    commit(&mut broker, 2);
    broker
}

fn evicted() -> TestBroker {
    let mut broker = fixture();
    broker.advance(MINUTE);
    assert!(!is_loaded(&broker));
    broker
}

#[test]
fn surveys_get_the_same_groups_without_a_load() {
    let mut broker = fixture();
    let selections = [ALL, Selection::After(String::new()), Selection::After("g".to_owned())];
    let before = selections.clone().map(|selection| inspect(&mut broker, selection));
    assert_eq!(before.each_ref().map(|page| page.groups.len()), [1, 1, 0]);
    broker.advance(MINUTE);
    assert_eq!(selections.map(|selection| inspect(&mut broker, selection)), before);
    assert!(!is_loaded(&broker));

    broker.restart();
    broker.advance(MINUTE);
    assert!(!is_loaded(&broker));
    assert_eq!(offsets(&mut broker), [2]);
}

#[test]
fn an_active_group_shows_however_many_namespaces_share_the_budget() {
    assert_eq!(inspect(&mut fixture(), Selection::Within(1)).groups.len(), 1);
}

#[test]
fn the_offsets_of_a_deleted_topic_do_not_show() {
    let mut broker = evicted();
    broker.topic_op(TopicOp::Delete { force: Force::Yes });
    fill(&mut broker, TOPIC, 1, 0);
    assert_eq!(offsets(&mut broker), [0; 0], "eviction I1");
}

#[test]
fn a_group_expires_on_time() {
    let mut broker = evicted();
    broker.advance(7 * 24 * 60 * MINUTE - 5 * MINUTE);
    assert_eq!(offsets(&mut broker), [2]);
    broker.advance(10 * MINUTE);
    assert!(!is_loaded(&broker));
    assert_eq!(inspect(&mut broker, ALL), GroupPage::default());
}

#[test]
fn repeated_loads_keep_the_offset_and_few_ledgers() {
    let mut broker = evicted();
    for offset in 0..20 {
        commit(&mut broker, offset);
        broker.advance(MINUTE);
        assert!(!is_loaded(&broker));
    }
    let stored = broker.meta.get(&keys::managed_ledger_key(&coordinator())).unwrap();
    let ledgers = ManagedRecord::read(&stored.value).unwrap().ledgers.len();
    assert!(ledgers <= 6, "{ledgers}");
    broker.restart();
    assert_eq!(offsets(&mut broker), [19]);
}

#[test]
fn it_is_loaded_and_stays_once_its_namespace_has_another_region() {
    let mut broker = evicted();
    broker.set_policies(|policies| {
        policies.retention = Some(Retention::new(-1, -1));
        policies.replication_clusters = ["east", "west"].map(|name| RegionName::parse(name).unwrap()).into();
    });
    broker.advance(5 * MINUTE);
    assert!(is_loaded(&broker));
}
