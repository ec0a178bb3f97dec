//! Tests of what must reach a standby before a topic's entries, and of the entries that wait for other topics.

use super::{positions, retaining};
use crate::fixture::TOPIC;
use crate::fixture::clients::named;
use crate::topic_tests::mirror::run;
use crate::topic_tests::primary::namespace;
use crate::topic_tests::replicated::{EAST, Regions, WEST};
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use base::TopicName;
use tenancy::service::Kind;
use tenancy::{ServiceTopic, keys};
use wire::pulsar::{CommandProducer, Schema, schema};
use wire::region::RegionFrame;

fn register_schema(regions: &mut Regions) {
    let schema = Schema { r#type: schema::Type::String as i32, name: "t".to_owned(), ..Schema::default() };
    let key = keys::schema_version_key(&TopicName::parse(TOPIC).unwrap(), 1);
    regions.brokers[EAST].write(meta_api::Write::Put { key, value: context::schema::encode(&schema, 1) });
}

#[test]
fn entries_wait_until_the_standby_has_the_topics_schema() {
    let mut regions = retaining();
    regions.drops = |frame| matches!(frame, RegionFrame::Policy { .. });
    register_schema(&mut regions);
    regions.publish(EAST, &["a"]);
    run(&mut regions, 20);
    assert_eq!(positions(&regions, WEST), [], "sending I2");
    assert!(regions.brokers[WEST].alarms.iter().any(|alarm| alarm.contains("schema version 1")));

    regions.drops = |_| false;
    regions.cut();
    regions.connect();
    regions.settle();
    assert_eq!(positions(&regions, WEST), positions(&regions, EAST));
}

#[test]
fn a_new_schema_delays_the_entries_only_until_it_is_stored() {
    let mut regions = retaining();
    regions.brokers[WEST].hold_meta = true;
    register_schema(&mut regions);
    regions.publish(EAST, &["a"]);
    assert_eq!(positions(&regions, WEST), []);
    regions.brokers[WEST].release_meta();
    regions.settle();
    assert_eq!(positions(&regions, WEST).len(), 1);
}

#[test]
fn the_state_of_a_service_waits_for_the_messages_before_it() {
    for kind in Kind::ALL {
        let mut regions = retaining();
        let state = ServiceTopic::state(kind, &namespace()).unwrap();
        let command = |op| AdminCommand::Topic { topic: state.clone(), op };
        let east = &mut regions.brokers[EAST];
        east.command(command(TopicOp::Create { properties: [].into() }));
        east.connect(4);
        east.produce(4, CommandProducer { topic: state.to_string(), ..named(7, "state") });
        run(&mut regions, 1);
        assert_eq!(regions.brokers[EAST].lines(4), ["producer 7 state"]);
        let stored = |regions: &mut Regions| {
            let replies = regions.brokers[WEST].command(command(TopicOp::Stats));
            let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
            stats.traffic.msg_in_counter
        };

        regions.hold_entries = true;
        regions.publish(EAST, &["message"]);
        regions.hold_entries = false;
        regions.brokers[EAST].publish(4, 0, "receipt");
        run(&mut regions, 2);
        assert_eq!(stored(&mut regions), 0, "state_order I1");
        regions.release();
        assert_eq!(stored(&mut regions), 1);
    }
}
