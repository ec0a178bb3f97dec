//! Connections whose token has several roles.

use crate::fixture::TestBroker;
use crate::fixture::authn::{claims, connect, connect_as, token_of};
use bytes::Bytes;
use std::time::Duration;
use tenancy::{Revocation, RevocationTarget};
use wire::pulsar::{AuthData, CommandAuthResponse, CommandConnect, ServerError};

/// The time within which a lost permission takes effect.
const SOON: Duration = Duration::from_secs(5);

/// A token of `carol`, who has no grant of her own.
fn token(roles: &[&str]) -> Bytes {
    let mut claims = claims("carol");
    claims["roles"] = roles.into();
    token_of(&claims)
}

/// A connection with a producer and a consumer.
fn working(fixture: &mut TestBroker, roles: &[&str]) -> u64 {
    let conn = fixture.try_log_in(connect("token", token(roles)));
    assert!(fixture.is_connected(conn));
    assert_eq!((fixture.try_produce(conn, 1), fixture.try_consume(conn, 2, "s")), (Ok(()), Ok(())));
    conn
}

fn refresh(fixture: &mut TestBroker, conn: u64, roles: &[&str]) {
    let response = AuthData { auth_method_name: Some("token".to_owned()), auth_data: Some(token(roles)) };
    fixture.send_command(conn, CommandAuthResponse { response: Some(response), ..CommandAuthResponse::default() });
    fixture.advance(SOON);
}

#[test]
fn a_refresh_without_a_role_closes_what_depended_on_it() {
    let mut fixture = TestBroker::with_auth();
    let conn = working(&mut fixture, &["guest", "alice"]);
    refresh(&mut fixture, conn, &["alice"]);
    assert_eq!(fixture.handle_counts(), (1, 1));
    refresh(&mut fixture, conn, &["guest"]);
    assert_eq!((fixture.handle_counts(), fixture.close_reason(conn)), ((0, 0), None));
    fixture.take_commands(conn);
    assert_eq!(fixture.try_produce(conn, 3), Err(ServerError::AuthorizationError));
    refresh(&mut fixture, conn, &["guest", "boss"]);
    assert_eq!(fixture.try_produce(conn, 4), Ok(()));
}

#[test]
fn producers_and_consumers_stay_until_the_last_role_loses_its_grant() {
    let mut fixture = TestBroker::with_auth();
    fixture.grant(&["alice", "bob"]);
    working(&mut fixture, &["alice", "bob"]);
    fixture.grant(&["bob"]);
    fixture.advance(SOON);
    assert_eq!(fixture.handle_counts(), (1, 1));
    fixture.grant(&[]);
    fixture.advance(SOON);
    assert_eq!(fixture.handle_counts(), (0, 0));
}

#[test]
fn revoking_the_tokens_of_a_further_role_ends_the_connection() {
    let mut fixture = TestBroker::with_auth();
    let with = working(&mut fixture, &["alice", "bob"]);
    let without = working(&mut fixture, &["alice"]);
    fixture.revoke(&RevocationTarget::Subject("bob".to_owned()), &Revocation::default());
    fixture.advance(SOON);
    assert!(fixture.connect_error(with).1.contains("all tokens of 'bob' are revoked"));
    assert_eq!(fixture.close_reason(without), None);
}

#[test]
fn behind_a_proxy_further_roles_count_only_in_a_verified_token() {
    for (is_verified, expected) in [(true, Ok(())), (false, Err(ServerError::AuthorizationError))] {
        let mut fixture = TestBroker::with_proxies(is_verified);
        let conn = fixture.try_log_in(CommandConnect {
            original_principal: Some("carol".to_owned()),
            original_auth_method: Some("token".to_owned()),
            original_auth_data: Some(String::from_utf8(token(&["alice"]).to_vec()).unwrap()),
            ..connect_as("proxy")
        });
        assert!(fixture.is_connected(conn));
        assert_eq!(fixture.try_produce(conn, 1), expected);
    }
}

#[test]
fn a_further_role_does_not_make_a_proxy() {
    let mut fixture = TestBroker::with_proxies(false);
    let original_principal = Some("super".to_owned());
    let conn = fixture.try_log_in(CommandConnect { original_principal, ..connect("token", token(&["proxy"])) });
    assert!(fixture.connect_error(conn).1.contains("is not one of proxyRoles"));
}
