//! Tests of expiring credentials and challenge responses.

use crate::fixture::TestBroker;
use crate::fixture::authn::{AUTH_CHECK, claims, connect, token_of};
use bytes::Bytes;
use std::time::Duration;
use wire::pulsar::base_command::Command;
use wire::pulsar::{AuthData, CommandAuthResponse, CommandConnect, FeatureFlags, ServerError};

/// A client whose token expires after `seconds`.
fn expiring(fixture: &mut TestBroker, seconds: u64) -> u64 {
    let mut claims = claims("alice");
    claims["exp"] = (fixture.now.wall_ms / 1000 + seconds).into();
    let conn = fixture.try_log_in(connect("token", token_of(&claims)));
    assert!(fixture.is_connected(conn));
    conn
}

fn auth_response(method: &str, data: Bytes) -> CommandAuthResponse {
    let response = AuthData { auth_method_name: Some(method.to_owned()), auth_data: Some(data) };
    CommandAuthResponse { response: Some(response), ..CommandAuthResponse::default() }
}

#[test]
fn the_challenge_is_the_one_that_javas_client_knows() {
    let mut fixture = TestBroker::with_auth();
    let conn = expiring(&mut fixture, 30);
    fixture.advance(AUTH_CHECK - Duration::from_secs(1));
    assert_eq!(fixture.take_commands(conn), [], "credential checks are timed from authentication");
    fixture.advance(Duration::from_secs(1));
    let [Command::AuthChallenge(challenge)] = &fixture.take_commands(conn)[..] else { panic!("no challenge") };
    let challenge = challenge.challenge.clone().unwrap();
    assert_eq!(challenge.auth_data.as_deref(), Some(&b"PulsarAuthRefresh"[..]));
    assert_eq!(challenge.auth_method_name.as_deref(), Some("token"));
}

#[test]
fn new_credentials_keep_the_connection_whatever_the_answer_calls_their_method() {
    let mut fixture = TestBroker::with_auth();
    let fresh = || token_of(&claims("alice"));
    // The Java, C++ and Go clients name the method of their authentication; one that repeats the challenge is understood too.
    for method in ["token", "PulsarAuthRefresh", ""] {
        let conn = expiring(&mut fixture, 30);
        fixture.advance(AUTH_CHECK);
        assert!(matches!(fixture.take_commands(conn)[..], [Command::AuthChallenge(_)]));
        fixture.send_command(conn, auth_response(method, fresh()));
        fixture.advance(AUTH_CHECK * 2);
        assert_eq!(
            (fixture.take_commands(conn), fixture.close_reason(conn)),
            (vec![], None),
            "{method}: a good answer is not answered"
        );
    }
}

#[test]
fn a_challenge_without_a_good_answer_ends_the_connection() {
    let mut fixture = TestBroker::with_auth();
    let silent = expiring(&mut fixture, 30);
    let conn = expiring(&mut fixture, 30);
    fixture.advance(AUTH_CHECK);
    assert!(matches!(fixture.take_commands(silent)[..], [Command::AuthChallenge(_)]));
    fixture.take_commands(conn);
    let mut old = claims("alice");
    old["exp"] = (fixture.now.wall_ms / 1000 - 30).into();
    fixture.send_command(conn, auth_response("token", token_of(&old)));
    assert_eq!(fixture.connect_error(conn).0, ServerError::AuthenticationError);
    fixture.advance(AUTH_CHECK - Duration::from_secs(1));
    assert_eq!(fixture.close_reason(silent), None);
    fixture.advance(Duration::from_secs(1));
    assert!(fixture.connect_error(silent).1.contains("have expired"));
}

#[test]
fn a_renewal_keeps_the_role() {
    let mut fixture = TestBroker::with_auth();
    let conn = expiring(&mut fixture, 30);
    fixture.advance(AUTH_CHECK);
    fixture.take_commands(conn);
    fixture.send_command(conn, auth_response("token", token_of(&claims("super"))));
    assert!(fixture.connect_error(conn).1.contains("another role"));
}

#[test]
fn a_client_that_cannot_renew_is_closed_when_its_credentials_have_ended() {
    let mut fixture = TestBroker::with_auth();
    let mut claims = claims("alice");
    claims["exp"] = (fixture.now.wall_ms / 1000 + 30).into();
    let flags = Some(FeatureFlags::default());
    let conn = fixture.try_log_in(CommandConnect { feature_flags: flags, ..connect("token", token_of(&claims)) });
    assert!(fixture.is_connected(conn));
    fixture.advance(AUTH_CHECK);
    assert!(fixture.connect_error(conn).1.contains("have expired"));
}
