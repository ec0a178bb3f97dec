//! Tests of waiting requests: visibility in the directory, conflicts and missing responses.

use super::fixture::{Fixture, Order};
use crate::HttpId;
use crate::Method::{Delete, Get, Post, Put};
use meta_api::MetaResponse;
use serde_json::json;
use std::time::Duration;

const TTL: &str = "/admin/v2/namespaces/acme/orders/messageTTL";

#[test]
fn a_write_responds_only_once_it_is_visible() {
    let mut fixture = Fixture::seeded();
    fixture.order = Order::EventsHeld;
    let write = fixture.start(Post, TTL, "60");
    assert!(fixture.response_to(write).is_none());
    assert_eq!(fixture.ok(Get, TTL, "").body, "");
    fixture.release_events();
    assert_eq!(fixture.response_to(write).unwrap().status, 204);
    assert_eq!(fixture.get(TTL), json!(60));
}

#[test]
fn events_may_precede_the_commit_response() {
    let mut fixture = Fixture::seeded();
    fixture.order = Order::EventsFirst;
    fixture.ok(Post, TTL, "60");
    assert_eq!(fixture.get(TTL), json!(60));
    fixture.ok(Put, "/admin/v2/persistent/acme/orders/t", "");
    assert_eq!(fixture.get("/admin/v2/persistent/acme/orders"), json!(["persistent://acme/orders/t"]));
}

#[test]
fn a_durable_but_invisible_write_responds_after_a_timeout() {
    let mut fixture = Fixture::seeded();
    fixture.order = Order::EventsHeld;
    let write = fixture.start(Post, TTL, "60");
    fixture.advance(Duration::from_secs(6));
    assert_eq!(fixture.response_to(write).unwrap().status, 204);
    assert_eq!(fixture.api.pending(), 0);
}

#[test]
fn conflicts_are_retried_a_bounded_number_of_times() {
    let mut fixture = Fixture::seeded();
    let conflict = MetaResponse::Conflict { index: 0, actual: None };
    fixture.meta_faults.extend(vec![conflict.clone(); 3]);
    fixture.ok(Post, TTL, "60");
    assert_eq!(fixture.get(TTL), json!(60));
    fixture.meta_faults.extend(vec![conflict; crate::handler::record::TRIES_MAX as usize]);
    assert_eq!(fixture.rejected(Post, TTL, "61").0, 409);
    assert_eq!(fixture.get(TTL), json!(60));
}

#[test]
fn an_unavailable_store_is_503() {
    let mut fixture = Fixture::seeded();
    fixture.meta_faults.push_back(MetaResponse::Unavailable { reason: "no leader".to_owned() });
    let (status, reason) = fixture.rejected(Post, TTL, "60");
    assert_eq!(status, 503);
    assert!(reason.contains("no leader"), "{reason}");
}

#[test]
fn tasks_are_bounded() {
    let mut fixture = Fixture::seeded();
    fixture.order = Order::EventsHeld;
    for _ in 0..1024 {
        fixture.start(Post, TTL, "60");
    }
    assert_eq!(fixture.api.pending(), 1024);
    assert_eq!(fixture.rejected(Post, TTL, "60").0, 503);
    fixture.release_events();
    assert_eq!(fixture.api.pending(), 0);
    assert_eq!(fixture.responses.len(), 1024);
}

/// Starts a forced deletion of the namespace while the broker creates a topic that the directory does not show yet.
fn delete_during_a_creation() -> (Fixture, HttpId) {
    let mut fixture = Fixture::seeded();
    fixture.order = Order::EventsHeld;
    fixture.start(Put, "/admin/v2/persistent/acme/orders/t", "");
    fixture.order = Order::ResponseFirst;
    let deletion = fixture.start(Delete, "/admin/v2/namespaces/acme/orders?force=true", "");
    assert_eq!(fixture.response_to(deletion), None);
    (fixture, deletion)
}

#[test]
fn a_forced_namespace_deletion_waits_for_topics_that_are_being_created() {
    let (mut fixture, deletion) = delete_during_a_creation();
    fixture.release_events();
    assert_eq!(fixture.response_to(deletion).unwrap().status, 204);
    assert_eq!(fixture.get("/admin/v2/namespaces/acme"), json!([]));
}

#[test]
fn other_metadata_changes_neither_end_nor_extend_the_wait_for_creations() {
    let (mut fixture, deletion) = delete_during_a_creation();
    fixture.advance(Duration::from_secs(4));
    fixture.ok(Post, "/admin/v2/namespaces/globex/events/messageTTL", "60");
    assert_eq!(fixture.response_to(deletion), None);
    fixture.advance(Duration::from_secs(1));
    assert_eq!(fixture.response_to(deletion).unwrap().status, 409);
}

#[test]
fn a_request_whose_reply_is_lost_gets_503() {
    let mut fixture = Fixture::seeded();
    let request = fixture.request(Post, TTL, "60");
    let mut lost = base::Effects::new();
    fixture.api.handle_http(fixture.now, HttpId(9_000), request, fixture.broker.core(), &mut lost);
    fixture.advance(Duration::from_secs(29));
    assert_eq!(fixture.response_to(HttpId(9_000)), None);
    fixture.advance(Duration::from_secs(1));
    assert_eq!(fixture.response_to(HttpId(9_000)).map(|response| response.status), Some(503));
    assert_eq!(fixture.api.pending(), 0);
}
