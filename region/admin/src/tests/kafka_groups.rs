//! Tests of the reports about Kafka's groups.

use super::fixture::Fixture;
use crate::Method::Put;
use crate::handler::step::Context;
use crate::kafka_groups::lag::partitions;
use api::group_admin::GroupStatus;
use base::NamespaceName;

#[test]
fn a_share_group_with_too_many_partitions_gets_an_error() {
    let mut fixture = Fixture::seeded();
    let topics = (0..6).map(|number| format!("t{number}"));
    for topic in topics.clone() {
        fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/{topic}/partitions"), "10000");
    }
    let group = GroupStatus { name: "g".to_owned(), shared_topics: Some(topics.collect()), ..GroupStatus::default() };
    let context = Context { now: fixture.now, core: fixture.broker.core() };
    let found = partitions(&context, &NamespaceName::parse("acme/orders").unwrap(), &group);
    let errors: Vec<_> = found.iter().filter_map(|(_, row)| row.error.as_ref()).collect();
    assert!(matches!(errors[..], [error] if error.contains("more than 50000 partitions")), "{errors:?}");
}
