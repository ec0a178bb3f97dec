//! Connections whose token has several roles.

use crate::bed::Bed;
use crate::bed::logins::{claims, connect, connect_as, token_of};
use bytes::Bytes;
use std::time::Duration;
use tenancy::{Revocation, Revoked};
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
fn working(bed: &mut Bed, roles: &[&str]) -> u64 {
    let conn = bed.try_log_in(connect("token", token(roles)));
    assert!(bed.is_connected(conn));
    assert_eq!((bed.may_produce(conn, 1), bed.may_consume(conn, 2, "s")), (Ok(()), Ok(())));
    conn
}

fn refresh(bed: &mut Bed, conn: u64, roles: &[&str]) {
    let response = AuthData { auth_method_name: Some("token".to_owned()), auth_data: Some(token(roles)) };
    bed.say(conn, CommandAuthResponse { response: Some(response), ..CommandAuthResponse::default() });
    bed.pass(SOON);
}

#[test]
fn a_refresh_without_a_role_closes_what_depended_on_it() {
    let mut bed = Bed::guarded();
    let conn = working(&mut bed, &["guest", "alice"]);
    refresh(&mut bed, conn, &["alice"]);
    assert_eq!(bed.handles(), (1, 1));
    refresh(&mut bed, conn, &["guest"]);
    assert_eq!((bed.handles(), bed.end(conn)), ((0, 0), None));
    bed.taken(conn);
    assert_eq!(bed.may_produce(conn, 3), Err(ServerError::AuthorizationError));
    refresh(&mut bed, conn, &["guest", "boss"]);
    assert_eq!(bed.may_produce(conn, 4), Ok(()));
}

#[test]
fn producers_and_consumers_stay_until_the_last_role_loses_its_grant() {
    let mut bed = Bed::guarded();
    bed.grant(&["alice", "bob"]);
    working(&mut bed, &["alice", "bob"]);
    bed.grant(&["bob"]);
    bed.pass(SOON);
    assert_eq!(bed.handles(), (1, 1));
    bed.grant(&[]);
    bed.pass(SOON);
    assert_eq!(bed.handles(), (0, 0));
}

#[test]
fn revoking_the_tokens_of_a_further_role_ends_the_connection() {
    let mut bed = Bed::guarded();
    let (with, without) = (working(&mut bed, &["alice", "bob"]), working(&mut bed, &["alice"]));
    bed.revoke(&Revoked::Subject("bob".to_owned()), &Revocation::default());
    bed.pass(SOON);
    assert!(bed.turned_away(with).1.contains("all tokens of 'bob' are revoked"));
    assert_eq!(bed.end(without), None);
}

#[test]
fn behind_a_proxy_further_roles_count_only_in_a_verified_token() {
    for (is_verified, expected) in [(true, Ok(())), (false, Err(ServerError::AuthorizationError))] {
        let mut bed = Bed::with_proxies(is_verified);
        let conn = bed.try_log_in(CommandConnect {
            original_principal: Some("carol".to_owned()),
            original_auth_method: Some("token".to_owned()),
            original_auth_data: Some(String::from_utf8(token(&["alice"]).to_vec()).unwrap()),
            ..connect_as("proxy")
        });
        assert!(bed.is_connected(conn));
        assert_eq!(bed.may_produce(conn, 1), expected);
    }
}

#[test]
fn a_further_role_does_not_make_a_proxy() {
    let mut bed = Bed::with_proxies(false);
    let original_principal = Some("super".to_owned());
    let conn = bed.try_log_in(CommandConnect { original_principal, ..connect("token", token(&["proxy"])) });
    assert!(bed.turned_away(conn).1.contains("is not one of proxyRoles"));
}
