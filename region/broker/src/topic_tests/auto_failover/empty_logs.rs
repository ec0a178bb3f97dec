//! Tests of a log that promises no loss, and whose entries have all been trimmed.

use super::{EAST, TIMEOUT, Voters};
use crate::fixture::TOPIC;
use api::client::ConnInfo;
use api::event::ClientEvent;
use api::io::{BrokerInput, ClientInput, ConnId};
use api::offsets::{OffsetQuery, OffsetsRequest};
use api::request::ClientRequest;

#[test]
fn the_fetch_that_loads_an_empty_log_gets_its_offset() {
    let mut voters = Voters::with_copies(Some(0));
    assert_eq!(voters.publish(TIMEOUT), 1);
    voters.brokers[EAST].close(1);
    let regions = voters.names[..2].to_vec();
    for broker in &mut voters.brokers[..2] {
        broker.set_policies(|policies| policies.replication_clusters = regions.iter().cloned().collect());
    }
    voters.brokers[EAST].broker.core.options.idle_topic_bytes_max = 0;
    voters.brokers[EAST].broker.topics.eviction.review_now();
    voters.run(4 * TIMEOUT);

    let east = &mut voters.brokers[EAST];
    assert!(!east.broker.topics.has(&base::TopicName::parse(TOPIC).unwrap()));
    let conn = ConnId(9);
    let info = ConnInfo { peer: "10.0.0.1:1".to_owned(), tls_common_name: None, tls: false, listener: None };
    east.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn, info }));
    let offsets =
        OffsetsRequest { request_id: 3, topic: TOPIC.to_owned(), query: OffsetQuery::Offset(1), create: false };
    for request in [ClientRequest::Authenticate(Box::default()), ClientRequest::Offsets(Box::new(offsets))] {
        east.handle(BrokerInput::Client(ClientInput::Request { conn, request }));
    }
    voters.run(TIMEOUT / 5);
    let events = &voters.brokers[EAST].events[&conn.0];
    let [_, ClientEvent::Offsets(response)] = &events[..] else { panic!("{events:?}") };
    let offsets = response.outcome.as_ref().unwrap();
    assert_eq!((offsets.bounds.start, offsets.bounds.end, offsets.start_after.is_some()), (1, 1, true));
}
