//! Tests of admission after authentication: proxy role pairs and revoked tokens.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use auth::{AuthMethod, Principal};
use base::RegionName;
use std::collections::BTreeSet;
use tenancy::{
    Authorization, BrokerDefaults, Caller, CallerError, Directory, DirectoryChange, Interface, ProxyRules, Revocation,
    RevocationTarget, RevokedToken, admit, keys,
};

const NOW_MS: u64 = 1_000_000;

fn directory() -> Directory {
    Directory::new(RegionName::parse("east").unwrap(), BrokerDefaults::standalone())
}

fn enforced() -> Authorization {
    Authorization::Enforced { super_users: BTreeSet::from(["super".to_owned()]) }
}

fn role(name: &str) -> Principal {
    Principal::new(name, AuthMethod::Token)
}

fn pair(
    rules: &Authorization,
    interface: Interface,
    authenticated: &str,
    original: Option<&str>,
) -> Result<(), CallerError> {
    let proxies =
        ProxyRules { roles: BTreeSet::from(["p1".to_owned(), "p2".to_owned()]), authenticate_original: false };
    let principal = role(authenticated);
    let original = original.map(role);
    let caller = Caller { principal: &principal, original: original.as_ref() };
    admit(&directory(), rules, &proxies, caller, interface, NOW_MS)
}

#[test]
fn a_proxy_acts_for_others_and_other_roles_for_themselves() {
    let text = |name: &str| name.to_owned();
    for interface in [Interface::Binary, Interface::Http] {
        let check = |authenticated, original| pair(&enforced(), interface, authenticated, original);
        assert_eq!(check("app", None), Ok(()));
        assert_eq!(check("p1", Some("app")), Ok(()));
        assert_eq!(check("p1", None), Err(CallerError::NoOriginalPrincipal { proxy: text("p1") }));
        for original in ["p1", "p2"] {
            let refused = CallerError::OriginalIsProxy { proxy: text("p1"), original: text(original) };
            assert_eq!(check("p1", Some(original)), Err(refused));
        }
        for authenticated in ["app", "super"] {
            let refused = CallerError::NotAProxy { role: text(authenticated), original: text("other") };
            assert_eq!(check(authenticated, Some("other")), Err(refused));
        }
    }
    let same = |interface| pair(&enforced(), interface, "app", Some("app"));
    assert_eq!(same(Interface::Http), Ok(()), "Pulsar's proxy repeats the role");
    assert!(same(Interface::Binary).is_err());
    assert_eq!(
        pair(&Authorization::Off, Interface::Binary, "p1", None),
        Ok(()),
        "role pairs are not checked without authorization"
    );
}

fn revoke(directory: &mut Directory, tokens: &RevocationTarget, record: &Revocation) {
    let value = serde_json::to_vec(record).unwrap();
    let change = directory.apply(&keys::revoked_key(tokens), Some(&value));
    assert_eq!(change, DirectoryChange::RevokedTokens(tokens.clone()));
}

fn token(id: Option<&str>, issued_at_ms: Option<u64>) -> Principal {
    Principal { token_id: id.map(str::to_owned), issued_at_ms, ..role("app") }
}

#[test]
fn a_revocation_covers_what_it_names_as_long_as_it_lasts() {
    let mut directory = directory();
    let check = |directory: &Directory, token: &Principal, at| directory.revocations().check(token, at);
    revoke(&mut directory, &RevocationTarget::Id("a/b".to_owned()), &Revocation::default());
    let refused = RevokedToken::Id { id: "a/b".to_owned() };
    assert_eq!(check(&directory, &token(Some("a/b"), None), NOW_MS), Err(refused));
    assert_eq!(check(&directory, &token(Some("a"), None), NOW_MS), Ok(()));
    assert_eq!(check(&directory, &token(None, None), NOW_MS), Ok(()));

    let record = Revocation { issued_before: Some(500), until: Some(NOW_MS + 1), ..Revocation::default() };
    revoke(&mut directory, &RevocationTarget::Subject("app".to_owned()), &record);
    let older = Err(RevokedToken::Older { subject: "app".to_owned() });
    assert_eq!(check(&directory, &token(None, Some(499)), NOW_MS), older);
    assert_eq!(check(&directory, &token(None, None), NOW_MS), older, "revocation I1");
    assert_eq!(check(&directory, &token(None, Some(500)), NOW_MS), Ok(()));
    assert_eq!(check(&directory, &token(None, Some(499)), NOW_MS + 1), Ok(()));
    for method in [AuthMethod::Basic, AuthMethod::Tls, AuthMethod::Anonymous] {
        assert_eq!(check(&directory, &Principal::new("app", method), NOW_MS), Ok(()), "{method:?} is no token");
    }
}

#[test]
fn a_revocation_is_lifted_with_its_record_and_a_damaged_one_holds() {
    let mut directory = directory();
    let subject = RevocationTarget::Subject("app".to_owned());
    let app = token(None, Some(5));
    let refused = Err(RevokedToken::Subject { subject: "app".to_owned() });
    let damaged = directory.apply(&keys::revoked_key(&subject), Some(b"nonsense"));
    assert!(matches!(damaged, DirectoryChange::Damaged { .. }));
    assert_eq!(directory.revocations().check(&app, NOW_MS), refused, "revocation I2");
    assert_eq!(directory.apply(&keys::revoked_key(&subject), None), DirectoryChange::RevokedTokens(subject.clone()));
    assert_eq!(directory.revocations().check(&app, NOW_MS), Ok(()));
    // Unknown fields from a later version do not make a record unreadable.
    revoke(&mut directory, &subject, &Revocation::default());
    let later = directory.apply(&keys::revoked_key(&subject), Some(br#"{"revokedAt":7,"issuedBefore":5,"new":[]}"#));
    assert_eq!(later, DirectoryChange::RevokedTokens(subject));
    assert_eq!(directory.revocations().check(&app, NOW_MS), Ok(()));
}

#[test]
fn a_named_original_principal_is_rejected_if_all_its_tokens_are_revoked() {
    let mut directory = directory();
    let named = Principal::new("app", AuthMethod::Anonymous);
    let subject = RevocationTarget::Subject("app".to_owned());
    revoke(&mut directory, &subject, &Revocation { issued_before: Some(5), ..Revocation::default() });
    assert_eq!(directory.revocations().check(&named, NOW_MS), Ok(()), "its token's issue time is unknown");
    revoke(&mut directory, &subject, &Revocation::default());
    let refused = Err(RevokedToken::Subject { subject: "app".to_owned() });
    assert_eq!(directory.revocations().check(&named, NOW_MS), refused);
}

#[test]
fn a_revoked_token_counts_for_the_proxy_and_for_who_is_behind_it() {
    let mut directory = directory();
    revoke(&mut directory, &RevocationTarget::Subject("app".to_owned()), &Revocation::default());
    let app = role("app");
    let other = role("other");
    for (principal, original) in [(&app, None), (&app, Some(&other)), (&other, Some(&app))] {
        let caller = Caller { principal, original };
        let outcome = admit(&directory, &Authorization::Off, &ProxyRules::default(), caller, Interface::Binary, NOW_MS);
        assert!(matches!(outcome, Err(CallerError::Revoked(_))), "I3: {caller:?}");
    }
}
