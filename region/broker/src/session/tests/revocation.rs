//! Tests of permissions and tokens revoked on open connections.

use crate::fixture::authn::{AUTH_CHECK, claims, connect, token_of};
use crate::fixture::{TOPIC, TestBroker};
use auth::{Action, Grants};
use base::{NamespaceName, SubscriptionName, TopicName};
use meta_api::Write;
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{Revocation, RevocationTarget, keys};
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandConnect, CommandError, CommandProducer, ProducerAccessMode, ServerError};

/// A client that lost a permission or a token is closed within this time.
const SOON: Duration = Duration::from_secs(5);

fn subject(name: &str) -> RevocationTarget {
    RevocationTarget::Subject(name.to_owned())
}

/// A client with one producer and one consumer.
fn active_client(fixture: &mut TestBroker, role: &str) -> u64 {
    let conn = fixture.log_in(role);
    assert_eq!(fixture.try_produce(conn, 1), Ok(()));
    assert_eq!(fixture.try_consume(conn, 2, "s"), Ok(()));
    conn
}

#[test]
fn a_revoked_permission_closes_producers_and_consumers_with_a_reason() {
    let mut fixture = TestBroker::with_auth();
    fixture.grant(&["alice", "bob"]);
    let alice = active_client(&mut fixture, "alice");
    let bob = active_client(&mut fixture, "bob");
    fixture.grant(&["bob"]);
    fixture.advance(SOON);
    let received = fixture.take_commands(alice);
    let reasons: Vec<&str> = received
        .iter()
        .filter_map(|command| match command {
            Command::Error(error) if error.error() == ServerError::AuthorizationError => Some(error.message.as_str()),
            _ => None,
        })
        .collect();
    assert!(matches!(reasons[..], [produce, consume] if produce.contains("produce on") && consume.contains("consume")));
    assert!(received.iter().any(|command| matches!(command, Command::CloseProducer(close) if close.producer_id == 1)));
    assert!(received.iter().any(|command| matches!(command, Command::CloseConsumer(close) if close.consumer_id == 2)));
    assert_eq!(fixture.close_reason(alice), None, "the connection may serve other topics");
    assert_eq!((fixture.take_commands(bob), fixture.handle_counts()), (vec![], (1, 1)));
    assert_eq!(fixture.try_produce(alice, 1), Err(ServerError::AuthorizationError), "coming back is refused");
    assert_eq!(fixture.try_consume(alice, 2, "s"), Err(ServerError::AuthorizationError));
}

#[test]
fn a_waiting_producer_is_rejected_when_its_permission_is_revoked() {
    for access in [ProducerAccessMode::Shared, ProducerAccessMode::WaitForExclusive] {
        let mut fixture = TestBroker::with_auth();
        fixture.grant(&["alice", "bob"]);
        let alice = fixture.log_in("alice");
        let bob = fixture.log_in("bob");
        fixture.dead.insert(alice); // Her liveness check is still undecided.
        for (conn, request_id, access) in [(alice, 70, ProducerAccessMode::Shared), (bob, 71, access)] {
            let command = CommandProducer {
                topic: TOPIC.to_owned(),
                producer_id: 1,
                request_id,
                producer_name: Some("mine".to_owned()),
                producer_access_mode: Some(access as i32),
                ..CommandProducer::default()
            };
            fixture.send_command(conn, command);
        }
        fixture.take_commands(bob);
        fixture.grant(&["alice"]);
        fixture.advance(Duration::from_secs(1));
        let received = fixture.take_commands(bob);
        let refused = |error: &CommandError| (error.request_id, error.error()) == (71, ServerError::AuthorizationError);
        assert!(matches!(&received[..], [Command::Error(error)] if refused(error)), "{received:?}");
        assert_eq!(fixture.handle_counts().0, 1);
    }
}

#[test]
fn only_handles_that_lost_their_permission_are_closed() {
    let mut fixture = TestBroker::with_auth();
    let conn = active_client(&mut fixture, "alice");
    let actions = |action| BTreeSet::from([action]);
    let mut grants = Grants::default();
    grants.grant_namespace("alice", actions(Action::Consume));
    fixture.set_grants(grants.clone());
    fixture.advance(SOON);
    assert_eq!(fixture.handle_counts(), (0, 1));
    // A topic grant keeps the consumer, until its subscription is restricted to other roles.
    grants.revoke_namespace("alice");
    grants.grant_topic(&TopicName::parse(TOPIC).unwrap(), "alice", actions(Action::Consume));
    fixture.set_grants(grants.clone());
    fixture.advance(SOON);
    assert_eq!(fixture.handle_counts(), (0, 1));
    grants.restrict_subscription(&SubscriptionName::parse("s").unwrap(), BTreeSet::from(["bob".to_owned()]));
    fixture.set_grants(grants);
    fixture.advance(SOON);
    assert_eq!((fixture.handle_counts(), fixture.close_reason(conn)), ((0, 0), None));
}

#[test]
fn a_revoked_admin_role_counts_as_well() {
    let mut fixture = TestBroker::with_auth();
    active_client(&mut fixture, "boss");
    fixture.set_tenant_admin("other");
    fixture.advance(SOON);
    assert_eq!(fixture.handle_counts(), (0, 0));
}

#[test]
fn behind_a_proxy_either_lost_permission_closes() {
    for left in ["alice", "proxy"] {
        let mut fixture = TestBroker::with_proxies(false);
        let connect = CommandConnect {
            original_principal: Some("alice".to_owned()),
            ..connect("token", token_of(&claims("proxy")))
        };
        let conn = fixture.try_log_in(connect);
        assert!(fixture.is_connected(conn));
        assert_eq!(fixture.try_produce(conn, 1), Ok(()));
        fixture.grant(&[left]);
        fixture.advance(SOON);
        assert_eq!(fixture.handle_counts(), (0, 0), "{left}");
    }
}

#[test]
fn thousands_of_connections_are_closed_in_time_and_not_all_at_once() {
    // Enough that the batch size must grow to recheck all in time.
    const CONNS: usize = 11_000;
    let mut fixture = TestBroker::with_auth();
    for _ in 0..CONNS {
        let conn = fixture.open_next(Some("alice"));
        fixture.send_command(conn, connect("tls", ""));
        assert!(fixture.is_connected(conn));
        fixture.try_produce(conn, 1).unwrap();
    }
    fixture.grant(&[]);
    let left = fixture.handle_counts().0;
    assert!(left > CONNS / 2, "revocation I2: {left} are left for later");
    fixture.advance(SOON);
    assert_eq!(fixture.handle_counts().0, 0, "revocation I1");
}

#[test]
fn a_revoked_token_ends_its_connections_and_new_ones() {
    let mut fixture = TestBroker::with_auth();
    let mut named = claims("alice");
    named["jti"] = "t-1".into();
    let by_id = fixture.try_log_in(connect("token", token_of(&named)));
    assert!(fixture.is_connected(by_id));
    let other = fixture.log_in("alice");
    fixture.revoke(&RevocationTarget::Id("t-1".to_owned()), &Revocation::default());
    fixture.advance(SOON);
    let (code, text) = fixture.connect_error(by_id);
    assert_eq!(code, ServerError::AuthenticationError);
    assert!(text.contains("'t-1' was revoked"), "{text}");
    assert_eq!(fixture.close_reason(other), None, "another token of the same role is good");
    let again = fixture.try_log_in(connect("token", token_of(&named)));
    assert_eq!(fixture.connect_error(again).0, ServerError::AuthenticationError);

    fixture.revoke(&subject("alice"), &Revocation::default());
    fixture.advance(SOON);
    assert!(fixture.connect_error(other).1.contains("all tokens of 'alice' are revoked"));
    let password = fixture.try_log_in(connect("basic", "alice:a"));
    assert!(fixture.is_connected(password), "only tokens are revoked");
}

#[test]
fn a_token_issued_since_is_good_and_a_revocation_ends_by_itself() {
    let mut fixture = TestBroker::with_auth();
    let issued = fixture.now.wall_ms;
    let old = fixture.log_in("alice");
    let revocation =
        Revocation { issued_before: Some(issued + 1), until: Some(issued + 600_000), ..Revocation::default() };
    fixture.revoke(&subject("alice"), &revocation);
    fixture.advance(SOON);
    assert!(fixture.connect_error(old).1.contains("issued until now were revoked"));
    let mut fresh = claims("alice");
    fresh["iat"] = (issued / 1000 + 1).into();
    let conn = fixture.try_log_in(connect("token", token_of(&fresh)));
    assert!(fixture.is_connected(conn));
    fixture.advance(Duration::from_secs(600));
    fixture.log_in("alice");
}

#[test]
fn the_token_of_a_proxys_client_counts_as_well() {
    let mut fixture = TestBroker::with_proxies(true);
    let forwarded = CommandConnect {
        original_principal: Some("alice".to_owned()),
        original_auth_method: Some("token".to_owned()),
        original_auth_data: Some(String::from_utf8(token_of(&claims("alice")).to_vec()).unwrap()),
        ..connect("token", token_of(&claims("proxy")))
    };
    for revoked in ["alice", "proxy"] {
        let conn = fixture.try_log_in(forwarded.clone());
        assert!(fixture.is_connected(conn));
        fixture.revoke(&subject(revoked), &Revocation::default());
        fixture.advance(SOON);
        assert!(fixture.connect_error(conn).1.contains(revoked));
        fixture.write(Write::Delete { key: keys::revoked_key(&subject(revoked)) });
    }
}

#[test]
fn a_corrupt_revocation_rejects_all_of_its_tokens() {
    let mut fixture = TestBroker::with_auth();
    let conn = fixture.log_in("alice");
    fixture.write(Write::Put { key: keys::revoked_key(&subject("alice")), value: "{".into() });
    fixture.advance(SOON);
    assert!(fixture.connect_error(conn).1.contains("revoked"));
    assert!(
        matches!(&fixture.alarms[..], [text] if text.contains("all these tokens are refused")),
        "{:?}",
        fixture.alarms
    );
}

#[test]
fn the_periodic_check_finds_unannounced_revocations() {
    let mut fixture = TestBroker::with_auth();
    active_client(&mut fixture, "alice");
    fixture
        .broker
        .core
        .directory
        .apply(&keys::namespace_key(&NamespaceName::parse("acme/orders").unwrap()), Some(b"{}"));
    fixture.advance(AUTH_CHECK + Duration::from_secs(1));
    assert_eq!(fixture.handle_counts(), (0, 0));
}
