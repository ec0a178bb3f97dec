//! Tests of advertised listeners, in one region and across two.

use super::mirror::run;
use super::primary::set_primary;
use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::{TOPIC, TestBroker, options};
use api::client::ConnInfo;
use api::io::{BrokerInput, ClientInput, ConnId, RegionEvent};
use base::RegionId;
use context::BrokerOptions;
use tenancy::{ClusterData, keys};
use wire::pulsar::{CommandConnect, CommandLookupTopic};
use wire::region::{RegionFrame, RegionMessage};

fn with_listener() -> BrokerOptions {
    let addresses = [("broker-1:6650".to_owned(), "edge:16650".to_owned())].into();
    BrokerOptions { listeners: [("outside".to_owned(), addresses)].into(), ..options() }
}

fn connect(broker: &mut TestBroker, conn: u64, listener: &str, tls: bool) {
    let info = ConnInfo { peer: "10.0.0.9:1".to_owned(), tls_common_name: None, tls, listener: Some(listener.into()) };
    broker.handle(BrokerInput::Client(ClientInput::Opened { conn: ConnId(conn), info }));
    broker.send_command(conn, CommandConnect { protocol_version: Some(19), ..CommandConnect::default() });
    broker.take_commands(conn);
}

fn look_up(broker: &mut TestBroker, conn: u64, listener: Option<&str>) -> String {
    let topic = TOPIC.to_owned();
    let advertised_listener_name = listener.map(str::to_owned);
    broker.send_command(
        conn,
        CommandLookupTopic { topic, request_id: 7, advertised_listener_name, ..Default::default() },
    );
    broker.lines(conn).concat()
}

#[test]
fn a_lookup_gets_the_listener_that_it_names_or_else_that_of_its_port() {
    let mut broker = TestBroker::new(with_listener(), |_| ());
    broker.connect(1);
    connect(&mut broker, 2, "outside", false);
    for (conn, name, address) in [
        (1, Some("outside"), "edge:16650"),
        (1, None, "broker-1:6650"),
        (2, Some("internal"), "broker-1:6650"),
        (2, None, "edge:16650"),
    ] {
        assert_eq!(look_up(&mut broker, conn, name), format!("lookup 7 connect pulsar://{address}"), "{conn} {name:?}");
    }
    connect(&mut broker, 3, "outside", true);
    assert!(look_up(&mut broker, 3, None).contains("ServiceNotReady"), "I1: it has no TLS address");
}

#[test]
fn a_client_of_a_listener_is_sent_to_the_same_listener_of_the_primary_while_that_has_one() {
    let mut regions = Regions::with_options(&with_listener());
    regions.drops = |frame| matches!(frame, RegionFrame::Message { message: RegionMessage::Listeners { .. }, .. });
    let number = Some(RegionId(1));
    let broker_service_url = Some("pulsar://east:6650".to_owned());
    let registered = ClusterData { number, broker_service_url, ..ClusterData::default() };
    regions.brokers[WEST].put(keys::cluster_key(&region(EAST)), &registered);
    set_primary(&mut regions, EAST, EAST);
    connect(&mut regions.brokers[WEST], 2, "outside", false);
    let west = &mut regions.brokers[WEST];
    announce(west, "outside", "edge:16650");
    assert!(look_up(west, 2, None).contains("MetadataError"), "both regions are behind one load balancer");
    announce(west, "outside", "east-edge:1");
    assert!(look_up(west, 2, None).ends_with("pulsar://east-edge:1"));
    run(&mut regions, 11);
    assert!(look_up(&mut regions.brokers[WEST], 2, None).ends_with("pulsar://east:6650"));
}

#[test]
fn a_listener_that_only_another_region_has_stands_for_the_ordinary_addresses() {
    let west = &mut Regions::new().brokers[WEST];
    west.connect(2);
    assert!(look_up(west, 2, Some("office")).contains("ServiceNotReady"));
    announce(west, "office", "east-edge:1");
    assert_eq!(look_up(west, 2, Some("office")), "lookup 7 connect pulsar://broker-1:6650");
}

/// From east, which has detected its host.
fn announce(west: &mut TestBroker, name: &str, address: &str) {
    let value = serde_json::json!({ "listeners": { name: { "pod:6650": address } }, "is_host_detected": true });
    let message = RegionMessage::Listeners { announcement: value.to_string().into() };
    let frame = RegionFrame::Message { sender: RegionId(1), message };
    west.handle(BrokerInput::Region(RegionEvent::Frame { from: region(EAST), frame }));
}
