//! Tests of logins that wait for a password check.

use crate::fixture::TestBroker;
use crate::fixture::authn::connect;
use crate::session::authentication::password_queue::WAIT_MAX;
use std::time::Duration;
use wire::pulsar::ServerError;

/// Each has another wrong password. The last ones wait.
fn flood(fixture: &mut TestBroker, user: &str, count: usize) -> Vec<u64> {
    let conns: Vec<_> = (0..count).map(|n| fixture.try_log_in(connect("basic", format!("{user}:hunter{n}")))).collect();
    assert_eq!(fixture.connect_error(conns[0]).0, ServerError::AuthenticationError);
    assert_eq!(fixture.close_reason(conns[count - 1]), None);
    conns
}

#[test]
fn a_login_waits_for_one_check_of_another_tenant_and_a_cached_one_for_none() {
    let mut fixture = TestBroker::with_auth();
    let flood = flood(&mut fixture, "old.worker", 1_000);
    let first = fixture.try_log_in(connect("basic", "alice:a"));
    assert!(fixture.take_commands(first).is_empty());
    fixture.advance(Duration::from_millis(100));
    assert!(fixture.is_connected(first), "{:?}", fixture.close_reason(first));
    assert_eq!(fixture.close_reason(flood[999]), None);
    let second = fixture.try_log_in(connect("basic", "alice:a"));
    assert!(fixture.is_connected(second), "{:?}", fixture.close_reason(second));
}

#[test]
fn new_logins_do_not_overtake_those_that_wait() {
    let mut fixture = TestBroker::with_auth();
    flood(&mut fixture, "old.worker", 100);
    let waiting = fixture.try_log_in(connect("basic", "alice:a"));
    for n in 0..100 {
        fixture.advance(Duration::from_millis(1));
        fixture.try_log_in(connect("basic", format!("old.worker:later{n}")));
    }
    assert!(fixture.is_connected(waiting), "{:?}", fixture.close_reason(waiting));
}

#[test]
fn clients_with_the_same_outdated_password_never_wait() {
    let mut fixture = TestBroker::with_auth();
    for _ in 0..1_000 {
        let conn = fixture.try_log_in(connect("basic", "alice:hunter2"));
        assert_eq!(fixture.connect_error(conn).0, ServerError::AuthenticationError);
    }
}

#[test]
fn i1_a_login_that_has_waited_too_long_gets_a_retryable_error() {
    let mut fixture = TestBroker::with_auth();
    let flood = flood(&mut fixture, "alice", 2_000);
    fixture.advance(WAIT_MAX + Duration::from_millis(100));
    assert_eq!(fixture.connect_error(flood[100]).0, ServerError::AuthenticationError, "it has had its turn");
    let (code, text) = fixture.connect_error(flood[1_999]);
    assert_eq!(code, ServerError::ServiceNotReady, "clients try again after this code: {text}");
    assert!(text.contains("try again") && !text.contains("hunter"), "{text}");
    fixture.advance(Duration::from_secs(1));
    let conn = fixture.try_log_in(connect("basic", "alice:a"));
    assert!(fixture.is_connected(conn), "the queue is empty: {:?}", fixture.close_reason(conn));
}

#[test]
fn i2_a_closed_connection_gives_up_its_turn_and_a_second_connect_is_refused() {
    let mut fixture = TestBroker::with_auth();
    let flood = flood(&mut fixture, "alice", 1_000);
    let waiting = fixture.try_log_in(connect("basic", "alice:a"));
    fixture.send_command(flood[999], connect("basic", "alice:again"));
    assert!(fixture.connect_error(flood[999]).1.contains("only once"));
    flood.into_iter().for_each(|conn| fixture.close(conn));
    fixture.advance(Duration::from_millis(100));
    assert!(fixture.is_connected(waiting), "{:?}", fixture.close_reason(waiting));
}
