//! The authorization matrix: every route against every role, and consistency checks of the route table.

use super::fixture::Fixture;
use crate::Method;
use crate::handler::access::{Access, Target};
use crate::handler::call::segments;
use crate::router::routes::{RouteMatch, all, find};
use crate::table::Route;
use std::collections::BTreeSet;
use tenancy::Operation;

const TOPIC: &str = "t";

/// A route's path, with parameters filled in for `acme/orders`.
pub(super) fn path_of(route: &Route) -> String {
    let parts = route.pattern.split('/').map(|word| match word {
        ":cluster" => "east",
        ":tenant" => "acme",
        ":namespace" => "orders",
        ":domain" => "persistent",
        ":topic" => TOPIC,
        ":subscription" => "s",
        ":role" => "somebody",
        ":bundle" => "0x00000000_0x40000000",
        ":policy" => "retention",
        ":node" | ":time" | ":count" | ":seconds" | ":nth" | ":offset" | ":ledger" | ":entry" | ":version" => "1",
        ":most" | ":least" | ":coordinator" => "1",
        "*" => "anything",
        word => word.strip_prefix(':').unwrap_or(word),
    });
    format!("/{}", parts.collect::<Vec<_>>().join("/"))
}

/// The body that a route needs to identify its target.
pub(super) fn body_of(route: &Route) -> &'static str {
    match route.access {
        Access::On(_, Target::Batch) => r#"[{"topic":"acme/orders/t","role":"somebody","actions":["produce"]}]"#,
        _ => "",
    }
}

/// The expected permissions, specified independently of `tenancy`.
fn may(role: &str, access: Access) -> bool {
    use Operation as O;
    let Access::On(operation, _) = access else { return true };
    if role == "super" {
        return true;
    }
    let (super_only, any_role) = match operation {
        O::ListClusters => (false, true),
        O::WriteTenant
        | O::ListTenants
        | O::ReadCluster
        | O::WriteCluster
        | O::ReadBroker
        | O::WriteBroker
        | O::RunWorker => (true, false),
        _ => (false, false),
    };
    let produce = matches!(
        operation,
        O::Produce
            | O::PutSchema
            | O::ReadRegistry
            | O::Lookup
            | O::GetSchema
            | O::ListTopics
            | O::ListVisibleTopics
            | O::ReadStats
    );
    let consume = matches!(
        operation,
        O::Lookup
            | O::GetSchema
            | O::ReadRegistry
            | O::ListTopics
            | O::ListVisibleTopics
            | O::ReadStats
            | O::ListSubscriptions
            | O::CreateSubscription
            | O::Consume
            | O::DeleteGroup
            | O::DescribeGroup
            | O::Unsubscribe
            | O::Seek
            | O::Peek
            | O::ReadMessages
            | O::SkipMessages
            | O::ExpireMessages
            | O::ResetCursor
    );
    any_role
        || match role {
            "boss" => !super_only,
            "producer" => produce,
            "consumer" => consume,
            _ => false,
        }
}

#[test]
fn every_route_admits_exactly_the_authorized_roles() {
    for route in all() {
        let path = path_of(route);
        for role in [None, Some("other-boss"), Some("producer"), Some("consumer"), Some("boss"), Some("super")] {
            let mut fixture = Fixture::seeded();
            fixture.set_role(role);
            let response = fixture.exec(route.method, &path, body_of(route));
            let refused = response.status == 401 || response.status == 403;
            let expected = match (role, route.access) {
                (_, Access::Open | Access::Metrics) => true,
                (None, _) => false,
                (Some(role), access) => may(role, access),
            };
            assert_eq!(
                !refused, expected,
                "{:?} {path} as {role:?}: {} {}",
                route.method, response.status, response.body
            );
            if role.is_none() && refused {
                assert_eq!(response.status, 401, "{:?} {path}", route.method);
            }
        }
    }
}

#[test]
fn a_rejected_request_has_no_side_effects() {
    for route in all().filter(|route| !matches!(route.access, Access::Open | Access::Metrics)) {
        let mut fixture = Fixture::seeded();
        let before = fixture.meta.clone();
        for role in [None, Some("stranger")] {
            fixture.set_role(role);
            fixture.exec(route.method, &path_of(route), "[]");
        }
        assert_eq!(fixture.meta, before, "{:?} {}", route.method, route.pattern);
        assert_eq!(fixture.api.pending(), 0);
    }
}

#[test]
fn every_route_path_names_its_authorization_target() {
    for route in all() {
        let Access::On(_, target) = route.access else { continue };
        let needs: &[&str] = match target {
            Target::Broker | Target::Batch => &[],
            Target::Cluster => &[":cluster"],
            Target::Tenant => &[":tenant"],
            Target::Namespace => &[":tenant", ":namespace"],
            Target::Subject => &[":tenant", ":namespace", ":subject"],
            Target::Group => &[":tenant", ":namespace", ":group"],
            Target::Topic => &[":tenant", ":namespace", ":topic"],
            Target::Subscription => &[":tenant", ":namespace", ":topic", ":subscription"],
        };
        let parts: BTreeSet<&str> = route.pattern.split('/').collect();
        assert!(needs.iter().all(|name| parts.contains(name)), "{}", route.pattern);
    }
}

#[test]
fn no_route_is_shadowed() {
    for route in all() {
        let path = segments(&path_of(route)).unwrap();
        let RouteMatch::Route(found, _) = find(route.method, &path) else { panic!("{} is not found", route.pattern) };
        assert_eq!((found.method, found.pattern), (route.method, route.pattern));
    }
}

#[test]
fn the_wrong_method_is_405_and_an_unknown_path_404() {
    let mut fixture = Fixture::seeded();
    assert_eq!(fixture.rejected(Method::Post, "/metrics", "").0, 405);
    assert_eq!(fixture.rejected(Method::Post, "/admin/v2/tenants", "").0, 405);
    let (status, reason) = fixture.rejected(Method::Get, "/admin/v2/nonsense", "");
    assert_eq!(status, 404);
    assert!(reason.contains("/admin/v2/nonsense"), "{reason}");
    assert!(reason.contains("after /admin/v2 comes ") && reason.contains(" tenants"), "{reason}");
    let (_, reason) = fixture.rejected(Method::Get, "/metric", "");
    assert!(reason.contains("a path begins with ") && reason.contains(" metrics"), "{reason}");
    assert!(fixture.rejected(Method::Get, "/", "").1.ends_with("topics, ui, webhooks, ws"));
    let (_, reason) = fixture.rejected(Method::Get, "/admin/v2/clusters/east/peers/more", "");
    assert!(reason.ends_with("after /admin/v2/clusters/east/peers comes nothing"), "{reason}");
    assert_eq!(fixture.rejected(Method::Get, "/admin/v2/tenants/%zz", "").0, 400);
}

#[test]
fn an_unsupported_feature_is_501() {
    let mut fixture = Fixture::seeded();
    assert_eq!(fixture.rejected(Method::Get, "/admin/v2/scalable/acme/orders", "").0, 501);
}

#[test]
fn an_invalid_name_is_412_and_never_reaches_a_handler() {
    let mut fixture = Fixture::seeded();
    for path in
        ["/admin/v2/tenants/a%2Fb", "/admin/v2/namespaces/acme/..", "/admin/v2/persistent/acme/orders/a%2Fb/stats"]
    {
        assert_eq!(fixture.rejected(Method::Get, path, "").0, 412, "{path}");
    }
}
