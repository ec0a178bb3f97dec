//! Region messages and generations keep the bytes that older versions send and expect.

use base::{NamespaceName, NodeId, RegionId, TenantName, TopicName};
use bytes::Bytes;
use wire::region::{self, RawRecord, RegionFrame, RegionMessage, StatedGeneration};

const SENDER: RegionId = RegionId(2);

fn encode(frame: &RegionFrame) -> Bytes {
    let mut pieces = Vec::new();
    region::encode(frame, &mut pieces);
    pieces.concat().into()
}

fn decode(bytes: &Bytes) -> RegionFrame {
    region::decode(&bytes.slice(4..)).unwrap()
}

/// Older versions send a message as this frame, whose own bytes `peers.rs` pins.
fn policy(key: &str, version: u64, value: Option<&'static str>) -> RegionFrame {
    RegionFrame::Policy { key: key.to_owned(), version, writer: SENDER, value: value.map(Bytes::from) }
}

#[test]
fn a_message_has_the_bytes_of_a_record_under_its_reserved_key() {
    let body = || Bytes::from_static(b"{}");
    let tenant = TenantName::parse("acme").unwrap();
    let namespace = NamespaceName::parse("acme/orders").unwrap();
    let unknown = RawRecord { key: "kafka/later".to_owned(), version: 3, value: None };
    let cases = [
        (RegionMessage::Cluster { announcement: body() }, policy("cluster", 0, Some("{}"))),
        (RegionMessage::Failover { message: body() }, policy("failover", 0, Some("{}"))),
        (RegionMessage::Inventory { announcement: body() }, policy("inventory", 0, Some("{}"))),
        (RegionMessage::Listeners { announcement: body() }, policy("listeners", 0, Some("{}"))),
        (RegionMessage::QuotaUsage { node: NodeId(7), report: body() }, policy("quota-use", 7, Some("{}"))),
        (RegionMessage::Seals { message: body() }, policy("seals", 0, Some("{}"))),
        (RegionMessage::UsersRequest { tenant }, policy("users-request", 0, Some("acme"))),
        (RegionMessage::AclsRequest { namespace: namespace.clone() }, policy("users-request", 0, Some("acme/orders"))),
        (RegionMessage::KafkaNodes { announcement: body() }, policy("kafka/nodes", 0, Some("{}"))),
        (RegionMessage::NoKafkaPort, policy("kafka/no-port", 0, None)),
        (RegionMessage::KafkaGroups { namespace, frame: body() }, policy("kafka/groups/acme/orders", 0, Some("{}"))),
        (RegionMessage::UnknownKafka(unknown), policy("kafka/later", 3, None)),
    ];
    for (message, older) in cases {
        let frame = RegionFrame::Message { sender: SENDER, message };
        assert_eq!(encode(&frame), encode(&older), "{frame:?}");
        assert_eq!(decode(&encode(&older)), frame);
    }
}

#[test]
fn metadata_records_and_unknown_keys_stay_records() {
    let records =
        [policy("/homes/acme/orders", 4, Some("{}")), policy("later", 5, None), policy("users-request", 0, Some(""))];
    for record in records {
        assert_eq!(decode(&encode(&record)), record);
    }
}

#[test]
fn the_first_generation_is_left_out_and_a_deletion_is_the_highest_number() {
    let topic = TopicName::parse("persistent://acme/orders/new").unwrap();
    let open = |generation| RegionFrame::Open { link: 9, topic: topic.clone(), generation, copy: None };
    let first = encode(&open(StatedGeneration::FIRST));
    assert_eq!(decode(&first), open(StatedGeneration::FIRST));

    for (generation, number) in [(StatedGeneration::Live(3), 3), (StatedGeneration::Deleting, u64::MAX)] {
        let bytes = encode(&open(generation));
        let expected = [b"orders/new".as_slice(), number.to_be_bytes().as_slice()].concat();
        assert_eq!(bytes.len(), first.len() + 8);
        assert!(bytes.windows(expected.len()).any(|window| window == expected), "{bytes:?}");
        assert_eq!(decode(&bytes), open(generation));
    }
}
