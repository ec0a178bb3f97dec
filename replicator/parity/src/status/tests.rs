//! Tests of the geo-replication status: sums, rows and health.

use super::*;

const NOW: u64 = 1_000_000;

fn region(name: &str) -> RegionName {
    RegionName::parse(name).unwrap()
}

fn up() -> RegionConnection {
    let address = Some("quic://west:6660".to_owned());
    RegionConnection { is_up: true, since_ms: Some(1), address, is_needed: true, ..RegionConnection::default() }
}

fn link(name: &str, messages: u64) -> TopicLink {
    let lag = Lag { messages, bytes: messages * 10, age_ms: messages * 100 };
    TopicLink {
        region: region(name),
        lag,
        error: None,
        progress_ms: Some(NOW - messages),
        is_deleted_there: false,
        is_diverged: false,
        blocks_publishing: false,
    }
}

fn topic(name: &str) -> TopicName {
    TopicName::parse(&format!("persistent://{name}")).unwrap()
}

fn status(topics: &[(&str, Vec<TopicLink>)], topics_max: usize) -> GeoStatus {
    let mut builder = StatusBuilder::new(NOW, topics_max);
    builder.add_region(&region("west"), up());
    topics.iter().for_each(|(name, links)| builder.add_topic(&topic(name), links.clone()));
    builder.finish(&region("east"), 0, Vec::new())
}

#[test]
fn sums_cover_all_topics_and_only_the_most_lagging_are_listed() {
    let topics: Vec<(String, u64)> = (0..100).map(|at| (format!("acme/n{}/t{at}", at % 2), at)).collect();
    let topics: Vec<_> = topics.iter().map(|(name, lag)| (name.as_str(), vec![link("west", *lag)])).collect();
    let survey = status(&topics, 3);
    let west = &survey.regions["west"];
    assert_eq!((west.topics, west.lagging, west.lag.messages, west.lag.age_ms), (100, 99, 4950, 9900));
    let named: Vec<u64> = west.lagging_topics.iter().map(|topic| topic.row.lag.messages).collect();
    assert_eq!(named, [99, 98, 97]);
    let spaces: Vec<_> = west.namespaces.rows.iter().map(|row| (row.name.as_str(), row.lag.messages)).collect();
    assert_eq!(spaces, [("acme/n1", 2500), ("acme/n0", 2450)]);
    assert_eq!((west.tenants.count, west.last_progress_at), (1, Some(NOW)));
    assert!(survey.is_healthy(), "a progressing link is healthy: {}", west.state);
}

#[test]
fn only_what_no_other_region_has_would_be_lost() {
    let links = [("acme/a/t", vec![link("west", 5), link("north", 2)]), ("acme/a/u", vec![link("west", 1)])];
    assert_eq!(status(&links, 9).only_here.lag, Lag { messages: 3, bytes: 30, age_ms: 200 });
}

#[test]
fn a_topic_deleted_in_a_region_on_purpose_is_reported_and_healthy() {
    let gone = TopicLink { is_deleted_there: true, ..link("west", 0) };
    let survey = status(&[("acme/a/t", vec![gone, link("north", 2)]), ("acme/a/u", vec![link("west", 0)])], 9);
    let west = &survey.regions["west"];
    assert_eq!((west.topics, west.deleted_there, west.is_well), (1, 1, true));
    assert_eq!(west.state, "connected, nothing waits; 1 topic deleted there on purpose");
    assert_eq!(survey.only_here.lag.messages, 2, "the other region lacks them");
}

#[test]
fn messages_of_a_topic_that_the_only_other_region_deleted_would_be_lost() {
    let error = Some("deleted".to_owned());
    let gone = TopicLink { is_deleted_there: true, is_diverged: true, error, ..link("west", 4) };
    let survey = status(&[("acme/a/t", vec![gone]), ("acme/a/u", vec![link("west", 9)])], 1);
    let west = &survey.regions["west"];
    assert!(west.state.starts_with("connected, but 1 of 2 topics diverged"), "{}", west.state);
    assert_eq!(west.advice.as_deref(), Some("persistent://acme/a/t: deleted"), "although its row is left out");
    assert_eq!((survey.only_here.lag.messages, survey.is_healthy()), (13, false));
}

#[test]
fn topics_that_are_not_loaded_make_the_status_incomplete() {
    let node = |unloaded: &str| {
        let mut builder = StatusBuilder::new(NOW, 9);
        builder.add_uncounted(&topic(unloaded), Uncounted::Unloaded);
        builder.add_uncounted(&topic("acme/a/unowned"), Uncounted::Unowned);
        builder.finish(&region("east"), 0, Vec::new())
    };
    let mut status = node("acme/a/t");
    status.add(node("acme/a/u"), 9);
    assert_eq!((status.unknown.topics(), status.is_healthy(), status.is_complete()), (3, false, false), "S3");
}

#[test]
fn nodes_add_up_to_their_region() {
    let all =
        [("acme/a/t", vec![link("west", 5)]), ("acme/b/u", vec![link("west", 7)]), ("b/b/v", vec![link("west", 6)])];
    let mut first = status(&all[..1], 2);
    first.add(status(&all[1..], 2), 2);
    assert_eq!(first, status(&all, 2));
}

#[test]
fn an_unhealthy_region_is_reported_with_a_remedy() {
    let judged = |connection: RegionConnection, trouble: Option<&str>| {
        let mut builder = StatusBuilder::new(NOW, 9);
        builder.add_region(&region("west"), connection);
        let link = TopicLink { error: trouble.map(str::to_owned), ..link("west", 1) };
        builder.add_topic(&topic("acme/a/t"), vec![link]);
        let status = builder.finish(&region("east"), 0, Vec::new());
        let west = status.regions["west"].clone();
        assert!(!status.is_healthy() && !west.is_well);
        (west.state, west.advice.unwrap())
    };
    let reason = Some("timed out".to_owned());
    let down = RegionConnection { is_up: false, since_ms: Some(NOW - 12_000), reason, ..up() };
    let (state, advice) = judged(down.clone(), None);
    assert_eq!(state, "not connected for 12 s: timed out");
    assert!(advice.contains("quic://west:6660"), "{advice}");
    let (state, _) = judged(RegionConnection { since_ms: None, reason: None, ..down.clone() }, None);
    assert_eq!(state, "not connected since this node started");
    let far = RegionConnection { by: vec!["north".to_owned()], ..up() };
    assert_eq!(judged(far, Some("full")).0, "reached via north, but 1 of 1 topic not moving");
    let (_, advice) = judged(RegionConnection { address: None, ..down }, None);
    assert!(advice.contains("geo connect --peer-admin-url"), "{advice}");
    let (state, advice) = judged(up(), Some("the remote region refuses the topic"));
    assert_eq!(state, "connected, but 1 of 1 topic not moving");
    assert_eq!(advice, "persistent://acme/a/t: the remote region refuses the topic");
}
