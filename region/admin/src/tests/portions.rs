//! The numbers of many topics are gathered in portions, and others are answered in between.

use super::bed::Bed;
use crate::Method;
use std::time::Duration;

/// Several portions.
const TOPICS: usize = 700;

fn furnished() -> Bed {
    let mut bed = Bed::furnished();
    for index in 0..TOPICS {
        bed.ok(Method::Put, &format!("/admin/v2/persistent/acme/orders/t{index}"), "");
    }
    bed
}

#[test]
fn a_page_of_many_topics_takes_many_short_turns_on_a_calm_node_and_few_on_a_busy_one() {
    let mut bed = furnished();
    let calm = turns_of_a_page(&mut bed, Duration::ZERO);
    let busy = turns_of_a_page(&mut bed, Duration::from_millis(5));
    assert!((25..35).contains(&calm) && (3..10).contains(&busy), "{calm} and {busy} turns");
}

/// It has every topic once.
fn turns_of_a_page(bed: &mut Bed, turn: Duration) -> usize {
    let page = bed.start(Method::Get, "/metrics", "");
    assert!(bed.answer_to(page).is_none());
    let mut turns = 1;
    let answer = loop {
        assert_eq!(bed.api.next_deadline(), Some(bed.now.mono), "it goes on as soon as there is time");
        bed.ok(Method::Get, "/admin/v2/tenants", ""); // Nobody waits for the rest of the page.
        bed.pass(turn);
        turns += 1;
        if let Some(answer) = bed.answer_to(page) {
            break answer;
        }
    };
    let lines = answer.body.lines().filter(|line| line.starts_with("pulsar_rate_in{"));
    assert_eq!(lines.collect::<std::collections::BTreeSet<_>>().len(), TOPICS);
    assert!(answer.body.contains(&format!("pulsar_broker_topics_count{{cluster=\"east\"}} {TOPICS}\n")));
    assert!(
        answer.body.contains(&format!("pulsar_topics_count{{cluster=\"east\",namespace=\"acme/orders\"}} {TOPICS}\n"))
    );
    turns
}

#[test]
fn more_readers_than_there_is_memory_for_are_asked_to_come_again() {
    let mut bed = furnished();
    let pages: Vec<_> = (0..6).map(|_| bed.start(Method::Get, "/metrics", "")).collect();
    let refused = pages.iter().filter_map(|page| bed.answer_to(*page)).map(|answer| answer.status);
    assert_eq!(refused.collect::<Vec<_>>(), [503, 503]);
}

#[test]
fn clearing_the_backlog_of_many_subscriptions_takes_several_steps() {
    let mut bed = Bed::furnished();
    let topic = "/admin/v2/persistent/acme/orders/t";
    bed.ok(Method::Put, topic, "");
    for index in 0..=crate::namespace_work::COMMANDS_PER_STEP {
        bed.ok(Method::Put, &format!("{topic}/subscription/s{index}"), "");
    }
    let request = bed.start(Method::Post, "/admin/v2/namespaces/acme/orders/clearBacklog", "");
    assert!(bed.answer_to(request).is_none());
    bed.pass(Duration::ZERO);
    assert_eq!(bed.answer_to(request).map(|answer| answer.status), Some(204));
}
