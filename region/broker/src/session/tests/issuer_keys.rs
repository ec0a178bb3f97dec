//! Tokens of an issuer whose keys are fetched first.

use crate::fixture::TestBroker;
use crate::fixture::authn::{AUTH_CHECK, ISSUER, connect, issued_token};
use api::io::BrokerInput;
use auth::{FetchedKeys, IssuerError, IssuerKeys};
use std::time::Duration;
use wire::pulsar::{CommandPing, ServerError};

/// The public half of the key behind `issued_token`.
const KEYS: &str = r#"{"keys":[{"kty":"EC","crv":"P-256","alg":"ES256","use":"sig",
    "x":"D5BJ4jK9VeaR_kgUWq1YlqxjzKX5F8OR8Xxlw41mML8","y":"lJulCK_ezUTdSbDStwqko9zRxfWVCfwysM15vwR5-oo"}]}"#;

fn deliver_keys(fixture: &mut TestBroker, fetched: FetchedKeys) {
    fixture.handle(BrokerInput::Keys { issuer: ISSUER.to_owned(), fetched });
}

#[test]
fn authentication_waits_for_issuer_keys_which_are_fetched_once() {
    let mut fixture = TestBroker::with_auth();
    let conns = [(); 3].map(|()| fixture.try_log_in(connect("token", issued_token("alice"))));
    assert_eq!(fixture.fetches, [ISSUER], "issuer_keys I2");
    for conn in conns {
        fixture.send_command(conn, CommandPing {});
        assert_eq!(
            (fixture.take_commands(conn).len(), fixture.close_reason(conn)),
            (1, None),
            "only the ping is answered"
        );
    }
    deliver_keys(&mut fixture, IssuerKeys::parse(KEYS.as_bytes()));
    for conn in conns {
        assert!(fixture.is_connected(conn), "{:?}", fixture.close_reason(conn));
    }
    let conn = fixture.try_log_in(connect("token", issued_token("bob")));
    assert!(fixture.is_connected(conn), "the keys are known now");
    assert_eq!(fixture.fetches.len(), 1);
}

#[test]
fn an_issuer_that_does_not_answer_is_a_reason_to_try_again() {
    let mut fixture = TestBroker::with_auth();
    let conn = fixture.try_log_in(connect("token", issued_token("alice")));
    deliver_keys(&mut fixture, Err(IssuerError::Unreachable("no route".to_owned())));
    let (code, text) = fixture.connect_error(conn);
    assert_eq!(code, ServerError::ServiceNotReady);
    assert!(text.contains(ISSUER), "{text}");
}

#[test]
fn waiting_for_keys_ends_with_the_handshake_timeout() {
    let mut fixture = TestBroker::with_auth();
    let conn = fixture.try_log_in(connect("token", issued_token("alice")));
    fixture.advance(Duration::from_secs(12));
    assert!(fixture.connect_error(conn).1.contains("did not come in time"));
    deliver_keys(&mut fixture, IssuerKeys::parse(KEYS.as_bytes()));
    assert_eq!(fixture.take_commands(conn), [], "it is closed");
    let conn = fixture.try_log_in(connect("token", issued_token("alice")));
    assert!(fixture.is_connected(conn));
    fixture.advance(AUTH_CHECK);
    assert_eq!(fixture.close_reason(conn), None);
}

#[test]
fn a_second_connect_while_the_first_waits_ends_the_connection() {
    let mut fixture = TestBroker::with_auth();
    let conn = fixture.try_log_in(connect("token", issued_token("alice")));
    fixture.send_command(conn, connect("token", issued_token("alice")));
    assert_eq!(fixture.connect_error(conn).0, ServerError::NotAllowedError);
    deliver_keys(&mut fixture, IssuerKeys::parse(KEYS.as_bytes()));
    assert_eq!(fixture.take_commands(conn), []);
}
