//! What the audit log is told of requests, and what it never is.

use super::bed::Bed;
use crate::{HttpRequest, Method};
use auth::{AuditEvent, AuditKind, AuditResult};
use bytes::Bytes;

const CANARY: &str = "canary-7f3a9";

/// What was told since the last look.
fn told(bed: &mut Bed) -> Vec<AuditEvent> {
    std::mem::take(&mut bed.audited)
}

fn only(bed: &mut Bed) -> AuditEvent {
    let mut events = told(bed);
    assert_eq!(events.len(), 1, "{events:?}");
    events.remove(0)
}

#[test]
fn a_change_is_told_with_who_what_where_and_the_answer() {
    let mut bed = Bed::furnished();
    told(&mut bed);
    bed.become_role(Some("boss"));
    bed.ok(Method::Put, "/admin/v2/namespaces/acme/new", "");
    let event = only(&mut bed);
    assert_eq!((event.kind, event.result, event.code.as_str()), (AuditKind::Change, AuditResult::Allowed, "204"));
    assert_eq!((event.caller.role.as_deref(), event.caller.method), (Some("boss"), Some("tls")));
    assert_eq!((event.operation.as_str(), event.object.as_str()), ("CreateNamespace", "namespace acme/new"));
    assert_eq!((event.request.as_str(), event.peer.as_str()), ("PUT /admin/v2/namespaces/acme/new", "10.0.0.7:51234"));
    bed.refused(Method::Put, "/admin/v2/namespaces/acme/new", "");
    let event = only(&mut bed);
    assert_eq!((event.result, event.code.as_str()), (AuditResult::Failed, "409"));
    assert!(!event.reason.is_empty());
}

#[test]
fn a_refused_right_and_a_refused_login_are_told_whatever_was_asked() {
    let mut bed = Bed::furnished();
    told(&mut bed);
    bed.become_role(Some("producer"));
    bed.refused(Method::Get, "/admin/v2/namespaces/acme/orders", "");
    let event = only(&mut bed);
    assert_eq!((event.kind, event.result, event.code.as_str()), (AuditKind::Right, AuditResult::Refused, "403"));
    assert_eq!((event.caller.role.as_deref(), event.operation.as_str()), (Some("producer"), "ReadNamespacePolicies"));
    bed.become_role(None);
    for path in ["/admin/v2/tenants", "/admin/v2/nonsense"] {
        bed.refused(Method::Get, path, "");
        let event = only(&mut bed);
        assert_eq!((event.kind, event.result, event.code.as_str()), (AuditKind::Login, AuditResult::Refused, "401"));
        assert_eq!(event.caller.role, None);
    }
}

#[test]
fn what_only_asks_and_is_allowed_is_not_told() {
    let mut bed = Bed::furnished();
    told(&mut bed);
    bed.get("/admin/v2/tenants");
    bed.ok(Method::Get, "/metrics", "");
    let schema = r#"{"type":"STRING","schema":"","properties":{}}"#;
    bed.ask(Method::Post, "/admin/v2/schemas/acme/orders/t/compatibility", schema);
    assert_eq!(told(&mut bed), []);
}

#[test]
fn every_change_of_the_table_is_told_once() {
    use crate::routes::{Access, all};
    for route in all().filter(|route| route.method != Method::Get) {
        let Access::On(operation, _) = route.access else { continue };
        let mut bed = Bed::furnished();
        told(&mut bed);
        let path = super::matrix::path_of(route);
        let answered = bed.call(route.method, &path, super::matrix::body_of(route)).is_some();
        let events = told(&mut bed);
        let expected = usize::from(answered && crate::deed::is_change(route.method, operation));
        assert_eq!(events.len(), expected, "{:?} {path}: {events:?}", route.method);
    }
}

#[test]
fn nothing_that_was_sent_is_told() {
    let mut bed = Bed::furnished();
    told(&mut bed);
    let body = format!(r#"{{"brokerClientAuthenticationParameters":"{CANARY}","retentionTimeInMinutes":"{CANARY}"}}"#);
    let changes = [
        (Method::Put, "/admin/v2/clusters/west".to_owned(), body.clone()),
        (Method::Post, "/admin/v2/namespaces/acme/orders/retention".to_owned(), body.clone()),
        (Method::Post, "/admin/v2/namespaces/acme/orders/permissions/x".to_owned(), format!("[\"{CANARY}\"]")),
        (Method::Put, format!("/admin/v2/namespaces/acme/orders/property/key/{CANARY}"), String::new()),
        (Method::Post, format!("/admin/v2/brokers/configuration/name/{CANARY}"), String::new()),
        (Method::Put, format!("/admin/v2/persistent/acme/orders/t?secret={CANARY}"), body),
        (Method::Put, format!("/admin/v2/nonsense/{CANARY}"), String::new()),
    ];
    for role in [Some("super"), Some("producer"), None] {
        bed.become_role(role);
        for (method, path, body) in &changes {
            bed.ask(*method, path, body);
        }
    }
    for header in [format!("Bearer {CANARY}"), format!("Basic {CANARY}"), CANARY.to_owned()] {
        let request = HttpRequest {
            scheme: crate::Scheme::Http,
            method: Method::Get,
            path: "/admin/v2/tenants".to_owned(),
            query: format!("token={CANARY}"),
            peer: "10.0.0.7:1".to_owned(),
            host: None,
            authorization: Some(header),
            original_principal: None,
            tls_common_name: None,
            body: Bytes::new(),
        };
        bed.send(request);
    }
    let events = told(&mut bed);
    assert!(events.len() > 15, "{}", events.len());
    for event in events {
        let line = event.line("", None);
        assert!(!line.contains(CANARY), "{line}"); // deed D1
    }
}
