//! Commits and rollbacks, also through failures.

use super::fixture::Responses;
use super::fixture::{
    COORDINATOR_HANDLE, Fixture, TRANSACTION, consumer, credit, declare, detach, discharge, producer, settle, text,
    transfer,
};
use crate::v1::codec::decode::Fields;
use crate::v1::codec::descriptor as d;
use crate::v1::codec::performative::{Outcome, State};
use crate::v1::error::condition;
use service::ErrorKind;

pub(super) const SEND: State = State { transaction: Some(TRANSACTION), outcome: None };
pub(super) const ACCEPT: State = State { outcome: Some(Outcome::Accepted), ..SEND };

/// An open transaction that moves a message from `in` to `out`. Its consumer is closed.
fn moving(seed: u64) -> Fixture {
    let mut fixture = Fixture::new(seed);
    fixture.fill("in", &["a"]);
    fixture.exchange(&[consumer(1, "in"), credit(1, 0, 1), producer(2, "out"), declare()]);
    let responses = fixture.exchange(&[settle(0, 0, &ACCEPT), detach(1), transfer(2, 1, &SEND, &text("a"))]);
    assert_eq!(responses.outcomes(), [d::TRANSACTIONAL_STATE]);
    fixture
}

fn assert_rolled_back(mut fixture: Fixture) {
    assert_eq!(fixture.remaining("in").messages(), [("a", 1)]);
    assert_eq!(fixture.remaining("out").messages(), []);
}

#[test]
fn a_rollback_or_the_end_of_the_coordinator_undoes_everything() {
    for end in [discharge(true), detach(COORDINATOR_HANDLE)] {
        let mut fixture = moving(1);
        fixture.exchange(&[end]);
        assert_rolled_back(fixture);
    }
}

#[test]
fn a_transaction_beyond_the_memory_limit_cannot_commit() {
    let mut fixture = moving(1);
    let responses = fixture.exchange(&vec![transfer(2, 2, &SEND, &text(&"x".repeat(100_000))); 11]);
    assert_eq!(responses.condition(d::DISPOSITION), Some(condition::RESOURCE_LIMIT_EXCEEDED));
    assert_eq!(fixture.exchange(&[discharge(false)]).condition(d::DISPOSITION), Some(condition::ROLLBACK));
    assert_eq!(fixture.exchange(&[discharge(false)]).condition(d::DISPOSITION), Some(condition::UNKNOWN_TRANSACTION));
    assert_rolled_back(fixture);
}

#[test]
fn a_commit_whose_message_is_refused_acknowledges_nothing() {
    let mut fixture = moving(1);
    fixture.host.env.topics.by_name.get_mut("out").unwrap().refusal = Some(ErrorKind::QuotaExceeded);
    assert_eq!(fixture.exchange(&[discharge(false)]).kinds(), [d::DETACH]);
    assert_rolled_back(fixture);
}

#[test]
fn a_partial_commit_has_no_outcome_that_clients_take_for_a_rollback() {
    let mut fixture = moving(1);
    fixture.exchange(&[producer(3, "other"), transfer(3, 2, &SEND, &text("b"))]);
    fixture.host.env.topics.by_name.get_mut("other").unwrap().refusal = Some(ErrorKind::QuotaExceeded);
    let responses = fixture.exchange(&[discharge(false)]);
    assert_eq!((responses.kinds(), responses.condition(d::DETACH)), (vec![d::DETACH], Some(condition::INTERNAL_ERROR)));
    assert_eq!(["in", "out"].map(|queue| fixture.remaining(queue).messages().len()), [1, 1]);
}

#[test]
fn a_commit_that_a_full_queue_refuses_stores_nothing() {
    let mut fixture = Fixture::new(1);
    let row = r#"{"name": "full", "location": {"topic": "full", "subscription": "amqp"}, "may_create_topic": true,
        "settings": {"x-max-length": 1, "x-overflow": "reject-publish"}}"#;
    service::State::update(&mut fixture.host.env, &[service::Change::Put(b"qfull", row.as_bytes())]);
    fixture.host.settle();
    fixture.host.crash();
    fixture.connect();
    fixture.exchange(&[producer(0, "out"), producer(1, "full"), declare()]);
    fixture.exchange(&[0, 1, 2].map(|id| transfer(id.min(1), id, &SEND, &text("a"))));
    assert_eq!(fixture.exchange(&[discharge(false)]).condition(d::DISPOSITION), Some(condition::ROLLBACK));
    assert_eq!(["out", "full"].map(|queue| fixture.remaining(queue).messages().len()), [0, 0]);
}

#[test]
fn a_crash_during_a_commit_loses_nothing_and_an_accepted_commit_is_durable() {
    let mut accepted = 0;
    for seed in 0..200 {
        let mut fixture = moving(seed);
        fixture.host.send(fixture.client, &discharge(false));
        for _ in 0..seed % 20 {
            fixture.host.step();
        }
        let is_accepted = Responses::parse(&fixture.host.receive(fixture.client)).outcomes() == [d::ACCEPTED];
        fixture.host.crash();
        let left = ["in", "out"].map(|queue| fixture.remaining(queue).messages().len());
        assert!(if is_accepted { left == [0, 1] } else { left != [0, 0] }, "seed {seed}: {left:?}");
        accepted += u32::from(is_accepted);
    }
    assert!((1..200).contains(&accepted));
}

#[test]
fn a_message_without_a_route_is_released_in_a_transaction_too() {
    let mut fixture = Fixture::new(1);
    fixture.exchange(&[producer(0, "/exchanges/amq.fanout"), declare()]);
    let responses = fixture.exchange(&[transfer(0, 0, &SEND, &text("a"))]);
    let states = responses.fields::<Fields<'_>>(d::DISPOSITION, 4);
    assert_eq!(states[0].values[1].get::<Fields<'_>>().unwrap().descriptor, d::RELEASED);
}

#[test]
fn a_commit_is_rolled_back_if_an_accepted_message_has_lost_its_route() {
    let mut fixture = Fixture::new(1);
    fixture.exchange(&[producer(0, "bound")]);
    let row = br#"{"source": "amq.fanout", "key": "", "destination": {"Queue": "bound"}, "arguments": {}}"#;
    service::State::update(&mut fixture.host.env, &[service::Change::Put(b"r\0\0\0\0\0\0\0\x01", row)]);
    fixture.host.settle();
    fixture.host.crash();
    fixture.connect();
    fixture.exchange(&[producer(0, "out"), producer(1, "/exchanges/amq.fanout"), declare()]);
    fixture.exchange(&[0, 1].map(|id| transfer(id, id, &SEND, &text("a"))));
    fixture.host.env.topics.by_name.remove("bound");
    fixture.host.settle();
    assert_eq!(fixture.exchange(&[discharge(false)]).condition(d::DISPOSITION), Some(condition::ROLLBACK));
    assert_eq!(fixture.remaining("out").messages(), []);
}

#[test]
fn a_commit_with_a_message_above_the_limit_of_its_topic_or_tenant_is_rolled_back() {
    for (of_tenant, of_topic) in [(1, 100), (100, 1)] {
        let mut fixture = moving(1);
        fixture.exchange(&[producer(3, "small"), transfer(3, 2, &SEND, &text("bb"))]);
        let metadata = &mut fixture.host.env.metadata;
        metadata.message_bytes_max = Some(of_tenant);
        metadata.topic_message_bytes_max.insert("small".to_owned(), of_topic);
        assert_eq!(fixture.exchange(&[discharge(false)]).condition(d::DISPOSITION), Some(condition::ROLLBACK));
        assert_rolled_back(fixture);
    }
}
