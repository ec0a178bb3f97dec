//! Debug log records of a topic and its ledgers.

use crate::fixture::{TOPIC, TestBroker, options};
use context::BrokerOptions;
use wire::pulsar::CommandProducer;

fn publish_once(debug_log: bool) -> TestBroker {
    let mut broker = TestBroker::new(BrokerOptions { debug_log, ..options() }, |_| ());
    broker.connect(1);
    broker.produce(1, CommandProducer { request_id: 7, producer_name: Some("p".to_owned()), ..Default::default() });
    broker.publish(1, 0, "x");
    broker
}

#[test]
fn records_name_the_topic_and_the_ledger() {
    let records = publish_once(true).debug_log;
    assert!(records.iter().all(|record| record.topic.as_ref().is_some_and(|topic| topic.to_string() == TOPIC)));
    assert!(records.iter().any(|record| record.message.starts_with("producer 'p' joined")), "{records:?}");
    assert!(records.iter().any(|record| record.message == "ledger created" && record.ledger.is_some()), "{records:?}");
}

#[test]
fn no_record_is_made_while_debug_logging_is_off() {
    assert_eq!(publish_once(false).debug_log, []);
}
