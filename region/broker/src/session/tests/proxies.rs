//! Connections that a proxy makes for its clients.

use crate::fixture::TestBroker;
use crate::fixture::authn::{AUTH_CHECK, claims, connect, connect_as, token_of};
use serde_json::Value;
use wire::pulsar::base_command::Command;
use wire::pulsar::{AuthData, CommandAuthResponse, CommandConnect, ServerError};

/// The CONNECT of a proxy with this role on behalf of a client.
fn through(proxy: &str, original: &str) -> CommandConnect {
    CommandConnect {
        original_principal: Some(original.to_owned()),
        proxy_version: Some("4.2.4".to_owned()),
        ..connect_as(proxy)
    }
}

/// Like `through`, with the client's token.
fn forwarding(original: &str, claims: &Value) -> CommandConnect {
    CommandConnect {
        original_auth_method: Some("token".to_owned()),
        original_auth_data: Some(String::from_utf8(token_of(claims).to_vec()).unwrap()),
        ..through("proxy", original)
    }
}

#[test]
fn a_proxy_and_its_original_principal_must_both_be_allowed() {
    for (granted, allowed) in [(&["alice", "proxy"][..], true), (&["alice"], false), (&["proxy"], false), (&[], false)]
    {
        let mut fixture = TestBroker::with_proxies(false);
        fixture.grant(granted);
        let conn = fixture.try_log_in(through("proxy", "alice"));
        assert!(fixture.is_connected(conn), "{:?}", fixture.close_reason(conn));
        let expected = if allowed { Ok(()) } else { Err(ServerError::AuthorizationError) };
        assert_eq!(fixture.try_produce(conn, 1), expected, "{granted:?}");
        assert_eq!(fixture.try_consume(conn, 1, "s"), expected, "{granted:?}");
    }
}

#[test]
fn roles_that_do_not_belong_together_are_refused_with_the_rule_and_the_remedy() {
    let mut fixture = TestBroker::with_proxies(false);
    for (connect, part) in [
        (connect_as("proxy"), "no original principal was named"),
        (through("proxy", " "), "no original principal was named"),
        (through("proxy", "proxy"), "itself one of proxyRoles"),
        (through("proxy", "other-proxy"), "itself one of proxyRoles"),
        (through("alice", "bob"), "add 'alice' to proxyRoles"),
        (through("alice", "alice"), "add 'alice' to proxyRoles"),
        (through("super", "alice"), "add 'super' to proxyRoles"),
        (CommandConnect { original_principal: None, ..through("alice", "") }, "names a proxy version"),
    ] {
        let conn = fixture.try_log_in(connect);
        let (code, text) = fixture.connect_error(conn);
        assert_eq!(code, ServerError::AuthorizationError, "{text}");
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn a_wrong_target_broker_is_reported_before_role_errors() {
    let mut fixture = TestBroker::with_proxies(false);
    let elsewhere = Some("broker-2:6650".to_owned());
    let conn = fixture.try_log_in(CommandConnect { proxy_to_broker_url: elsewhere, ..connect_as("proxy") });
    let (code, text) = fixture.connect_error(conn);
    assert_eq!(code, ServerError::NotAllowedError, "{text}");
}

#[test]
fn verified_original_credentials_override_the_principal_named_by_the_proxy() {
    let mut fixture = TestBroker::with_proxies(true);
    let conn = fixture.try_log_in(forwarding("super", &claims("alice")));
    assert!(fixture.is_connected(conn), "{:?}", fixture.close_reason(conn));
    assert_eq!(fixture.identity(conn).original.as_deref(), Some("alice"), "the role is that of the token");
    let mut old = claims("alice");
    old["exp"] = 1_600_000_000.into();
    let certificate = CommandConnect { original_auth_method: Some("tls".to_owned()), ..through("proxy", "alice") };
    for (connect, part) in [
        (through("proxy", "alice"), "forwardAuthorizationCredentials=true"),
        (forwarding("alice", &old), "expired"),
        // The certificate of the connection is the proxy's.
        (certificate, "ends at the proxy"),
    ] {
        let conn = fixture.open_next(Some("proxy"));
        fixture.send_command(conn, connect);
        let (code, text) = fixture.connect_error(conn);
        assert_eq!(code, ServerError::AuthenticationError, "{text}");
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn the_client_behind_a_proxy_renews_its_credentials_and_the_proxy_need_not() {
    let mut fixture = TestBroker::with_proxies(true);
    let mut short = claims("alice");
    let mut proxy = claims("proxy");
    short["exp"] = (fixture.now.wall_ms / 1000 + 90).into();
    proxy["exp"] = (fixture.now.wall_ms / 1000 + 30).into();
    let conn = fixture.try_log_in(CommandConnect { auth_data: Some(token_of(&proxy)), ..forwarding("alice", &short) });
    assert!(fixture.is_connected(conn), "{:?}", fixture.close_reason(conn));
    fixture.advance(AUTH_CHECK);
    assert_eq!(fixture.take_commands(conn), [], "the proxy's own token has ended, which is no matter");
    fixture.advance(AUTH_CHECK);
    assert!(matches!(fixture.take_commands(conn)[..], [Command::AuthChallenge(_)]));
    let answer = |role| CommandAuthResponse {
        response: Some(AuthData {
            auth_method_name: Some("token".to_owned()),
            auth_data: Some(token_of(&claims(role))),
        }),
        ..CommandAuthResponse::default()
    };
    fixture.send_command(conn, answer("alice"));
    fixture.advance(AUTH_CHECK * 3);
    assert_eq!((fixture.take_commands(conn), fixture.close_reason(conn)), (vec![], None));
    fixture.send_command(conn, answer("proxy"));
    assert!(fixture.connect_error(conn).1.contains("another role"));
}

#[test]
fn a_proxy_that_forwards_nothing_ends_with_its_own_credentials() {
    let mut fixture = TestBroker::with_proxies(false);
    let mut proxy = claims("proxy");
    proxy["exp"] = (fixture.now.wall_ms / 1000 + 30).into();
    let connect = CommandConnect { original_principal: Some("alice".to_owned()), ..connect("token", token_of(&proxy)) };
    let conn = fixture.try_log_in(connect);
    assert!(fixture.is_connected(conn), "{:?}", fixture.close_reason(conn));
    fixture.advance(AUTH_CHECK);
    assert!(fixture.connect_error(conn).1.contains("credentials of the proxy have expired"));
}
