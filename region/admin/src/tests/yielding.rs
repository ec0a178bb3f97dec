//! Tests that work on many topics runs in batches, with other requests served in between.

use super::fixture::Fixture;
use crate::Method;
use std::time::Duration;

/// Enough for several batches.
const TOPICS: usize = 700;

fn with_topics() -> Fixture {
    let mut fixture = Fixture::seeded();
    for index in 0..TOPICS {
        fixture.ok(Method::Put, &format!("/admin/v2/persistent/acme/orders/t{index}"), "");
    }
    fixture
}

#[test]
fn a_scrape_takes_many_short_steps_when_idle_and_few_when_busy() {
    let mut fixture = with_topics();
    let calm = steps_of_a_scrape(&mut fixture, Duration::ZERO);
    let busy = steps_of_a_scrape(&mut fixture, Duration::from_millis(5));
    assert!((25..35).contains(&calm) && (3..10).contains(&busy), "{calm} and {busy} turns");
}

/// Also checks that the page has every topic once.
fn steps_of_a_scrape(fixture: &mut Fixture, step_time: Duration) -> usize {
    let page = fixture.start(Method::Get, "/metrics", "");
    assert!(fixture.response_to(page).is_none());
    let mut steps = 1;
    let response = loop {
        assert_eq!(fixture.api.next_deadline(), Some(fixture.now.mono), "it goes on as soon as there is time");
        fixture.ok(Method::Get, "/admin/v2/tenants", ""); // Other requests do not wait for the scrape.
        fixture.advance(step_time);
        steps += 1;
        if let Some(response) = fixture.response_to(page) {
            break response;
        }
    };
    let lines = response.body.lines().filter(|line| line.starts_with("pulsar_rate_in{"));
    assert_eq!(lines.collect::<std::collections::BTreeSet<_>>().len(), TOPICS);
    assert!(response.body.contains(&format!("pulsar_broker_topics_count{{cluster=\"east\"}} {TOPICS}\n")));
    assert!(
        response
            .body
            .contains(&format!("pulsar_topics_count{{cluster=\"east\",namespace=\"acme/orders\"}} {TOPICS}\n"))
    );
    steps
}

#[test]
fn excess_concurrent_scrapes_get_503() {
    let mut fixture = with_topics();
    let pages: Vec<_> = (0..6).map(|_| fixture.start(Method::Get, "/metrics", "")).collect();
    let refused = pages.iter().filter_map(|page| fixture.response_to(*page)).map(|response| response.status);
    assert_eq!(refused.collect::<Vec<_>>(), [503, 503]);
}

#[test]
fn listing_groups_takes_several_steps_and_does_not_time_out_between_them() {
    let mut fixture = with_topics();
    fixture.ok(Method::Put, "/admin/v2/persistent/acme/orders/t99/subscription/last", "");
    let request = fixture.start(Method::Get, "/admin/v2/meridian/groups/acme/orders", "");
    for _ in 0..TOPICS / 64 {
        assert!(fixture.response_to(request).is_none());
        assert_eq!(fixture.api.next_deadline(), Some(fixture.now.mono), "AdminApi I7");
        fixture.advance(Duration::from_secs(1));
    }
    let list = fixture.response_to(request).unwrap().json();
    assert!(list["isComplete"] == true && list["groups"][0]["name"] == "last", "{list}");
}

#[test]
fn clearing_the_backlog_of_many_subscriptions_takes_several_steps() {
    let mut fixture = Fixture::seeded();
    let topic = "/admin/v2/persistent/acme/orders/t";
    fixture.ok(Method::Put, topic, "");
    for index in 0..=crate::namespaces::operations::COMMANDS_PER_STEP {
        fixture.ok(Method::Put, &format!("{topic}/subscription/s{index}"), "");
    }
    let request = fixture.start(Method::Post, "/admin/v2/namespaces/acme/orders/clearBacklog", "");
    assert!(fixture.response_to(request).is_none());
    fixture.advance(Duration::ZERO);
    assert_eq!(fixture.response_to(request).map(|response| response.status), Some(204));
}
