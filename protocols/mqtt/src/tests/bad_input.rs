//! Invalid and mutated packets.

use super::fixture::{Broker, bytes, clean, message, persistent, retained, subscription, with_will};
use base::Rng;
use mqtt_proto::{Pid, v5};

const CONNECT_3: &[u8] = b"\x10\x0d\0\x04MQTT\x04\x02\0\0\0\x01a";

#[test]
fn each_violation_gets_its_reason_code() {
    let deep = "a/".repeat(10_000);
    let cases: [(&[u8], u8); 17] = [
        (b"\x30\x0b\0\x01a\x07\x26\0\x01k\0\x01\n", 0x81),
        (b"\0\0", 0x81),
        (b"\x30\xff\xff\xff\xff", 0x81),
        (b"\x30\xff\xff\xff\x7f", 0x95),
        (b"\x30\x04\0\x01\xff\0", 0x81),
        (b"\x30\x04\0\x01#\0", 0x90),
        (b"\x30\x03\0\0\0", 0x82),
        (b"\x36\x06\0\x01a\0\x01\0", 0x81),
        (b"\x32\x06\0\x01a\0\0\0", 0x81),
        (b"\x30\x07\0\x01a\x03\x23\0\0", 0x94),
        (b"\x30\x06\0\x01a\xff\xff\x7f", 0x95),
        (b"\xc0\x01\0", 0x81),
        (b"\xe0\x07\0\x05\x11\0\0\0\x01", 0x82),
        (&bytes(clean("again")), 0x82),
        (&bytes(message(&deep, "", 0)), 0x90),
        (&bytes(subscription(&deep, 0)), 0x8F),
        (&bytes(subscription("a/+b", 0)), 0x8F),
    ];
    let mut broker = Broker::new();
    for (index, (input, code)) in cases.into_iter().enumerate() {
        let client = broker.connect(clean(""));
        broker.host.send(client, input);
        assert_eq!((broker.code(client), broker.host.client(client).is_closed), (code, code != 0x8F), "case {index}");
    }
}

#[test]
fn mqtt_3_gets_its_own_codes() {
    let host = &mut Broker::new().host;
    assert_eq!(host.connect(crate::handshake(), b"\x10\x0c\0\x04MQTT\x09\x02\0\0\0\0"), Err(vec![0x20, 2, 0, 1]));
    assert_eq!(host.connect(crate::handshake(), b"\x10\x0c\0\x04MQTT\x04\0\0\0\0\0"), Err(vec![0x20, 2, 0, 2]));
    let client = host.connect(crate::handshake(), &[CONNECT_3, b"\x82\x07\0\x01\0\x02+b\0"].concat()).unwrap();
    host.settle();
    assert_eq!(host.receive(client), b"\x20\x02\0\0\x90\x03\0\x01\x80");
}

fn valid_packets() -> Vec<Vec<u8>> {
    let mut rich = retained("a/b", "payload");
    rich.properties.topic_alias = Some(1);
    rich.properties.message_expiry_interval = Some(1);
    rich.properties.user_properties.push(v5::UserProperty { name: "n".into(), value: "v".into() });
    let mut packets = vec![bytes(rich), b"\xc0\0".to_vec(), b"\xe0\0".to_vec(), b"\x82\x06\0\x01\0\x01#\x02".to_vec()];
    packets.extend((0..3).map(|qos| bytes(message("a/b", "x", qos))));
    packets.extend([0x40, 0x50, 0x62, 0x70].map(|first_byte| vec![first_byte, 2, 0, 1]));
    for filter in ["a/+", "$share/g/a/#"] {
        packets.extend((0..3).map(|qos| bytes(subscription(filter, qos))));
        packets.push(bytes(v5::Unsubscribe::new(Pid::default(), vec![filter.try_into().unwrap()])));
    }
    packets
}

#[test]
fn mutated_packets_cause_no_panic_and_leak_nothing() {
    let packets = valid_packets();
    let connects =
        [CONNECT_3.to_vec(), bytes(persistent("a")), bytes(with_will(persistent("b"), "a/w", 1)), bytes(clean("c"))];
    for seed in 0..40 {
        let mut broker = Broker::new();
        let mut rng = Rng::new(seed);
        for _ in 0..80 {
            let mut input = rng.pick(&connects).unwrap().clone();
            (0..8).for_each(|_| input.extend(rng.pick(&packets).unwrap()));
            for _ in 0..rng.below(3) {
                let at = rng.below(input.len() as u64) as usize;
                input[at] ^= if rng.one_in(2) { 1 << rng.below(8) } else { rng.next_u64() as u8 };
            }
            broker.host.connect(crate::handshake(), &input).ok();
            (0..rng.below(20)).for_each(|_| _ = broker.host.step());
            if rng.one_in(50) {
                broker.host.crash();
            }
        }
        while let Some(client_id) = broker.get("sessions")["items"][0]["clientId"].as_str() {
            let path = vec!["sessions".to_owned(), client_id.to_owned()];
            let request = service::AdminRequest { is_delete: true, path, ..Default::default() };
            broker.host.service.handle_admin(&request, &mut broker.host.env).unwrap();
        }
        broker.elapse(5);
        let summary = broker.get("");
        for field in ["connections", "sessionBytes", "subscriptionBytes", "sharedGroups", "queuedBytes", "bufferBytes"]
        {
            assert_eq!(summary[field], 0, "seed {seed}: {field}");
        }
        assert_eq!(broker.rows().trim_end_matches(['q', 'r']), "c", "seed {seed}");
    }
}
