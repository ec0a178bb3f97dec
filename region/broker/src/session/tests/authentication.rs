//! Tests of authentication methods.

use crate::fixture::TestBroker;
use crate::fixture::authn::{claims, connect, connect_as, token_of};
use auth::{AuthMethod, Authenticator};
use std::time::Duration;
use tenancy::ProxyRules;
use wire::pulsar::{CommandConnect, CommandPing, ServerError};

/// A connection's role and authentication method.
fn identity(fixture: &mut TestBroker, conn: u64) -> (String, &'static str) {
    let caller = fixture.identity(conn);
    (caller.role.unwrap(), caller.method.unwrap())
}

#[test]
fn every_enabled_method_authenticates() {
    let mut fixture = TestBroker::with_auth();
    for (connect, certificate, expected) in [
        (connect_as("alice"), None, ("alice", AuthMethod::Token)),
        (connect("basic", "alice:a"), None, ("alice", AuthMethod::Basic)),
        (connect("tls", ""), Some("carol"), ("carol", AuthMethod::Tls)),
        // With other credentials, a certificate only secures the transport.
        (connect_as("alice"), Some("carol"), ("alice", AuthMethod::Token)),
    ] {
        let conn = fixture.open_next(certificate);
        fixture.send_command(conn, connect);
        assert!(fixture.is_connected(conn), "{expected:?}: {:?}", fixture.close_reason(conn));
        assert_eq!(identity(&mut fixture, conn), (expected.0.to_owned(), expected.1.as_str()));
    }
}

#[test]
fn wrong_credentials_are_refused_with_a_reason_and_without_the_credentials() {
    let mut fixture = TestBroker::with_auth();
    let mut expired = claims("alice");
    expired["exp"] = 1_600_000_000.into();
    for (connect, part) in [
        (connect("token", token_of(&expired)), "expired"),
        (connect("token", "nonsense"), "malformed"),
        (connect("basic", "alice:hunter2"), "wrong"),
        (connect("tls", ""), "no client certificate"),
        (connect("kerberos", ""), "use one of token, basic, tls"),
        (connect("", ""), "no credentials were given"),
    ] {
        let conn = fixture.try_log_in(connect);
        let (code, text) = fixture.connect_error(conn);
        assert_eq!(code, ServerError::AuthenticationError, "{text}");
        assert!(text.contains(part) && !text.contains("hunter2"), "{text}");
    }
}

#[test]
fn a_certificate_alone_does_not_authenticate_and_the_error_names_the_remedy() {
    let mut fixture = TestBroker::with_auth();
    let conn = fixture.open_next(Some("carol"));
    fixture.send_command(conn, connect("", ""));
    let (code, text) = fixture.connect_error(conn);
    assert_eq!(code, ServerError::AuthenticationError);
    assert!(text.contains("'carol'") && text.contains("AuthenticationTls"), "{text}");
}

#[test]
fn unknown_methods_get_the_anonymous_role_but_wrong_credentials_do_not() {
    let mut fixture = TestBroker::with_anonymous("guest");
    for method in ["", "none", "kerberos"] {
        let conn = fixture.try_log_in(connect(method, ""));
        assert!(fixture.is_connected(conn), "{method}: {:?}", fixture.close_reason(conn));
        assert_eq!(identity(&mut fixture, conn), ("guest".to_owned(), AuthMethod::Anonymous.as_str()));
    }
    let conn = fixture.try_log_in(connect("token", "nonsense"));
    assert_eq!(fixture.connect_error(conn).0, ServerError::AuthenticationError);
    assert_eq!(fixture.log_in("alice"), 5);
}

#[test]
fn without_authentication_any_credentials_are_accepted() {
    let mut fixture = TestBroker::with_authenticator(|| Authenticator::Off, ProxyRules::default());
    let proxied = CommandConnect {
        original_principal: Some("alice".to_owned()),
        proxy_version: Some("4.2".to_owned()),
        ..connect("token", "nonsense")
    };
    for connect in [connect("", ""), proxied] {
        let conn = fixture.try_log_in(connect);
        assert!(fixture.is_connected(conn), "{:?}", fixture.close_reason(conn));
    }
}

#[test]
fn connect_must_come_first_and_only_once() {
    let mut fixture = TestBroker::with_auth();
    let conn = fixture.log_in("alice");
    fixture.send_command(conn, connect_as("alice"));
    assert_eq!(fixture.connect_error(conn).0, ServerError::NotAllowedError);
    let conn = fixture.open_next(None);
    fixture.send_command(conn, CommandPing {});
    assert_eq!(fixture.take_commands(conn).len(), 1, "a ping is answered at any time");
    fixture.send_command(conn, wire::pulsar::CommandFlow::default());
    assert_eq!(fixture.connect_error(conn).0, ServerError::NotAllowedError);
}

#[test]
fn a_client_that_never_sends_connect_is_closed() {
    let mut fixture = TestBroker::with_auth();
    let conn = fixture.open_next(None);
    fixture.advance(Duration::from_secs(9));
    assert_eq!(fixture.close_reason(conn), None);
    fixture.advance(Duration::from_secs(3));
    assert!(fixture.connect_error(conn).1.contains("no CONNECT within 10 s"));
}

#[test]
fn a_connection_that_names_a_broker_must_name_this_one() {
    let mut fixture = TestBroker::with_auth();
    for (url, is_ours) in [
        ("broker-1:6650", true),
        ("pulsar://Broker-1:6650/", true),
        ("[::1]:6651", true),
        ("::1:6651", true),
        ("", true),
        ("broker-2:6650", false),
        ("broker-1:6651", false),
    ] {
        let conn =
            fixture.try_log_in(CommandConnect { proxy_to_broker_url: Some(url.to_owned()), ..connect_as("alice") });
        if is_ours {
            assert!(fixture.is_connected(conn), "{url}: {:?}", fixture.close_reason(conn));
        } else {
            let (code, text) = fixture.connect_error(conn);
            assert_eq!(code, ServerError::NotAllowedError);
            assert!(text.contains(url) && text.contains("pulsar://broker-1:6650"), "{text}");
        }
    }
}
