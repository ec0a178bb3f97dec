//! Tests of the users that tenants manage.

use super::fixture::Fixture;
use crate::HttpRequest;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::json;
use std::time::Duration;
use tenancy::{Authorization, Interface, Object, Operation, ProxyRules};

const USERS: &str = "/admin/v2/meridian/users/acme";
const APP: &str = "/admin/v2/meridian/users/acme/app";
const ROTATE: &str = "/admin/v2/meridian/users/acme/app/rotate";

fn secret(fixture: &mut Fixture, path: &str, body: &str) -> String {
    fixture.ok(if path == ROTATE { Post } else { Put }, path, body).json()["secret"].as_str().unwrap().to_owned()
}

fn logs_in(fixture: &mut Fixture, secret: &str) -> bool {
    let authorization = Some(format!("Bearer {secret}"));
    let id = fixture.send(HttpRequest { authorization, ..fixture.request(Get, "/admin/v2/clusters", "") });
    fixture.response_to(id).unwrap().status == 200
}

#[test]
fn a_secret_is_shown_once_and_works_until_its_user_is_deleted() {
    let mut fixture = Fixture::seeded();
    fixture.set_role(Some("boss"));
    let first = secret(&mut fixture, APP, "");
    assert_eq!(fixture.rejected(Put, APP, "").0, 409);
    assert_eq!((&fixture.get(APP)["createdBy"], &fixture.get(APP)["lastUsedAt"]), (&json!("boss"), &json!(null)));
    let used_at = fixture.now.wall_ms;
    assert!(logs_in(&mut fixture, &first) && !logs_in(&mut fixture, &first.replace("acme.app", "acme.other")));
    fixture.advance(Duration::from_secs(2));
    assert_eq!(fixture.get(APP)["lastUsedAt"], used_at);
    let stored = format!("{} {:?}", fixture.get(&format!("{USERS}?records=true")), fixture.audited);
    assert!(!stored.contains(first.rsplit('_').next().unwrap()), "{stored}");

    fixture.ok(Delete, APP, "");
    assert_eq!(fixture.get(USERS), json!({ "users": [], "hasMore": false, "total": 0 }));
    assert_eq!(
        [(Get, APP), (Delete, APP), (Post, ROTATE)].map(|(method, path)| fixture.rejected(method, path, "").0),
        [404; 3]
    );
    let second = secret(&mut fixture, APP, "");
    assert!(!logs_in(&mut fixture, &first) && logs_in(&mut fixture, &second));
}

#[test]
fn a_rotation_keeps_earlier_secrets_for_the_overlap_and_prolongs_none() {
    let mut fixture = Fixture::seeded();
    let bodies = [(APP, r#"{"expiresInSeconds":5}"#), (ROTATE, ""), (ROTATE, r#"{"overlapSeconds":10}"#), (ROTATE, "")];
    let all = bodies.map(|(path, body)| secret(&mut fixture, path, body));
    assert_eq!(fixture.rejected(Post, ROTATE, "").0, 409, "a fifth secret would end the first");
    for expected in [[true; 4], [false, true, true, true], [false, false, true, true]] {
        assert_eq!(all.each_ref().map(|one| logs_in(&mut fixture, one)), expected);
        fixture.now.wall_ms += 6_000;
    }
    let last = secret(&mut fixture, ROTATE, r#"{"overlapSeconds":0}"#);
    assert!(logs_in(&mut fixture, &last) && !all.iter().any(|one| logs_in(&mut fixture, one)));
    fixture.ok(Put, "/admin/v2/meridian/revoked-tokens", r#"{"subject":"acme.app"}"#);
    assert!(!logs_in(&mut fixture, &last));
}

#[test]
fn a_user_has_no_permission_outside_its_tenant_whatever_names_its_role() {
    let mut fixture = Fixture::seeded();
    let secret = secret(&mut fixture, APP, "");
    fixture.ok(Post, "/admin/v2/tenants/globex", r#"{"adminRoles":["acme.app"],"allowedClusters":["east"]}"#);
    fixture.ok(Post, "/admin/v2/namespaces/globex/events/permissions/acme.app", r#"["produce","consume","functions"]"#);
    let core = fixture.broker.core();
    let now_ms = fixture.now.wall_ms;
    let user = core.authenticate("token", secret.as_bytes(), None, "", now_ms).unwrap();
    let roles = std::collections::BTreeSet::from([user.role.clone()]);
    let caller = Some((&user).into());
    let rules = Authorization::Enforced { super_users: roles.clone() };
    let topic = base::TopicName::parse("persistent://globex/events/t").unwrap();
    let name = base::SubscriptionName::parse("s").unwrap();
    let objects = [
        Object::Broker,
        Object::Cluster(core.directory.cluster_name()),
        Object::Tenant(topic.tenant()),
        Object::Namespace(topic.namespace()),
        Object::Topic(&topic),
        Object::Subscription(&topic, &name),
    ];
    let is_allowed = |op: &&Operation| {
        objects.iter().any(|on| tenancy::authorize(&core.directory, caller, &rules, **op, *on).is_ok())
    };
    assert_eq!(Vec::from_iter(Operation::ALL.iter().filter(is_allowed)), [&Operation::ListClusters]);
    assert_eq!(tenancy::service_permissions(&core.directory, caller, &rules, topic.namespace()), Default::default());
    let proxies = ProxyRules { roles, authenticate_original: false };
    let boss = auth::Principal::new("boss", auth::AuthMethod::Anonymous);
    let as_proxy = tenancy::Caller { principal: &user, original: Some(&boss) };
    assert!(tenancy::admit(&core.directory, &rules, &proxies, as_proxy, Interface::Binary, now_ms).is_err());
}

#[test]
fn a_later_tenant_of_the_same_name_has_none_of_the_users() {
    for is_deleted_by_older_version in [false, true] {
        let mut fixture = Fixture::seeded();
        let secret = secret(&mut fixture, APP, "");
        fixture.ok(Delete, "/admin/v2/namespaces/acme/orders", "");
        if is_deleted_by_older_version {
            fixture.delete("/tenants/acme".to_owned());
        } else {
            fixture.ok(Delete, "/admin/v2/tenants/acme", "");
            assert!(!logs_in(&mut fixture, &secret));
        }
        fixture.ok(Put, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east"]}"#);
        assert!(!logs_in(&mut fixture, &secret) && fixture.get(USERS)["total"] == 0);
    }
}

#[test]
fn concurrent_creations_stay_within_the_quota() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east"],"maxUsers":3}"#);
    let mut statuses = fixture.send_together(Put, (0..5).map(|number| (format!("{USERS}/u{number}"), String::new())));
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 200, 200, 412, 412]);
    let page = fixture.get(&format!("{USERS}?after=u0&limit=1"));
    assert_eq!(
        (&page["users"][0]["role"], &page["hasMore"], &page["total"]),
        (&json!("acme.u1"), &json!(true), &json!(3))
    );
    fixture.ok(Delete, &format!("{USERS}/u0"), "");
    fixture.ok(Put, APP, "");
}

#[test]
fn a_restore_adds_missing_users_and_brings_no_deleted_one_back() {
    let mut source = Fixture::seeded();
    let mut target = Fixture::seeded();
    let secret = secret(&mut source, APP, "");
    let body = json!({ "app": source.get(&format!("{USERS}?records=true"))["users"][0]["record"] }).to_string();
    source.ok(Delete, APP, "");
    assert_eq!(target.rejected(Post, USERS, &body.replace("$4096:", "$1:")).0, 412);
    for (fixture, missing) in [(&mut source, 0), (&mut target, 1)] {
        assert_eq!(fixture.ok(Post, USERS, &body).json()["missing"], missing);
        assert_eq!(logs_in(fixture, &secret), missing == 1);
    }
}

#[test]
fn invalid_requests_and_a_region_with_an_older_node_are_refused() {
    let mut fixture = Fixture::seeded();
    for (name, body, status) in
        [("a.b", "", 412), ("%C3%A4", "", 412), ("a", r#"{"expiresInSeconds":0}"#, 412), ("a", r#"{"expires":9}"#, 400)]
    {
        assert_eq!(fixture.rejected(Put, &format!("{USERS}/{name}"), body).0, status, "{name} {body}");
    }
    let mut fixture = Fixture::of_nodes(3).seed();
    let older = membership::NodeRecord { newest_format: Some(12), ..Default::default() };
    fixture.put(tenancy::keys::node_key(base::NodeId(2)), older.encode());
    assert!(fixture.rejected(Put, APP, "").1.contains("upgrade every node"));
}
