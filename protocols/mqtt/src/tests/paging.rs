//! The queues of offline holders in pages. `crashes` has the random runs.

use super::fixture::{Broker, bytes, message, packets, persistent, retained, subscription};
use bytes::Bytes;
use mqtt_proto::v5::{self, Packet};
use service::{AccountQuotas, ClientId, Event, MemoryKind, State, StopReason};
use std::ops::Range;

const MIB: usize = 1 << 20;
const DIGITS: usize = 8;

fn offline(broker: &mut Broker, name: &str, filter: &str) {
    let client = broker.subscriber(persistent(name), filter);
    broker.detach(client);
}

/// Each payload is a number, padded to this size.
fn produce(broker: &mut Broker, topic: &str, numbers: Range<usize>, size: usize) {
    for number in numbers {
        let mut payload = vec![0; size];
        payload[..DIGITS].copy_from_slice(format!("{number:0DIGITS$}").as_bytes());
        broker.produce(topic, payload, &[]);
    }
    broker.host.settle();
}

fn number_of(payload: &Bytes) -> usize {
    str::from_utf8(&payload[..DIGITS.min(payload.len())]).unwrap().parse().unwrap()
}

fn assert_gets(broker: &mut Broker, client: ClientId, expected: Range<usize>) {
    let numbers: Vec<usize> = broker.messages(client).iter().map(|message| number_of(&message.payload)).collect();
    assert!(numbers.iter().copied().eq(expected), "{} from {:?}", numbers.len(), numbers.first());
}

fn assert_resumes(broker: &mut Broker, name: &str, expected: Range<usize>) {
    let client = broker.connect(persistent(name));
    assert_gets(broker, client, expected);
}

/// What the host would charge.
fn memory_bytes(broker: &Broker) -> usize {
    let rows = broker.host.env.rows(b"", b"").map(|(key, value)| key.len() + value.len() + 80);
    broker.host.service.memory_bytes() + rows.sum::<usize>()
}

fn count_rows(broker: &Broker, table: char) -> usize {
    broker.rows().matches(table).count()
}

#[test]
fn a_long_offline_queue_takes_little_memory_and_arrives_in_order() {
    let mut broker = Broker::paging(1, MIB);
    offline(&mut broker, "a", "t");
    produce(&mut broker, "t", 0..20_000, 2000);
    broker.elapse(5);
    assert!(memory_bytes(&broker) < 3 * MIB, "{}", memory_bytes(&broker));
    broker.host.crash();
    assert_eq!(broker.get("sessions/a")["queuedMessages"], 20_000);
    assert_eq!(broker.get("lag?name=a")["items"][0]["lag"], 20_000);
    assert_eq!(broker.get("")["queuedBytes"], 20_000 * 2257);
    assert!(memory_bytes(&broker) < 3 * MIB, "{}", memory_bytes(&broker));

    let client = broker.connect(persistent("a"));
    produce(&mut broker, "t", 20_000..20_010, 10);
    assert_gets(&mut broker, client, 0..20_010);
    broker.elapse(5);
    assert_eq!(broker.rows(), "cfs");
    assert_eq!([&broker.get("")["queuedBytes"], &broker.get("")["pagedBytes"]], [0, 0]);
}

fn queued_bytes(broker: &mut Broker) -> u64 {
    broker.get("")["queuedBytes"].as_u64().unwrap()
}

/// Sessions that share 4 MB in pages.
fn with_broadcast(names: &[&str]) -> Broker {
    let mut broker = Broker::paging(1, 64 << 10);
    names.iter().for_each(|name| offline(&mut broker, name, "t"));
    produce(&mut broker, "t", 0..2000, 2000);
    broker.elapse(5);
    broker
}

#[test]
fn shared_messages_count_once_after_sessions_have_read_them_and_left() {
    let names = ["a", "b", "c", "d"];
    let mut broker = with_broadcast(&names);
    let before = queued_bytes(&mut broker);
    for name in names.iter().chain(&names) {
        let client = broker.connect(persistent(name));
        broker.elapse(2);
        broker.detach(client);
        broker.elapse(5);
        // Up to 64 KiB stay in memory, where they count again.
        let after = queued_bytes(&mut broker);
        assert!(after.abs_diff(before) <= 64 << 10, "{name}: {after} instead of {before}");
    }
    names.iter().for_each(|name| assert_resumes(&mut broker, name, 0..2000));
}

#[test]
fn shared_messages_count_until_the_last_session_has_got_them() {
    for names in [["a", "b"], ["b", "a"]] {
        let mut broker = with_broadcast(&["a", "b"]);
        assert_resumes(&mut broker, names[0], 0..2000);
        broker.elapse(5);
        assert_eq!(queued_bytes(&mut broker), 2000 * 2257);
        broker.host.crash();
        assert_eq!(queued_bytes(&mut broker), 2000 * 2257);
        assert_resumes(&mut broker, names[1], 0..2000);
    }
}

#[test]
fn no_page_is_written_before_all_nodes_can_read_it() {
    let mut broker = Broker::paging(1, 1024);
    broker.host.env.metadata.supports_pages = false;
    offline(&mut broker, "a", "t");
    produce(&mut broker, "t", 0..100, 100);
    broker.elapse(5);
    assert!(broker.host.env.pages.is_empty());
    broker.host.env.metadata.supports_pages = true;
    broker.elapse(5);
    assert!(count_rows(&broker, 'e') < 5);
    assert_resumes(&mut broker, "a", 0..100);
}

#[test]
fn messages_in_flight_are_paged_out_and_sent_again_with_their_identifiers() {
    let mut broker = Broker::paging(1, 1024);
    let client = broker.connect(persistent("a"));
    assert_eq!(broker.request(client, subscription("t", 2)), 2);
    for number in 0..10 {
        broker.produce("t", number.to_string(), &[("meridian.mqtt.qos", "2")]);
    }
    let first: Vec<Packet> = (0..10).map(|_| broker.next(client)).collect();
    let Packet::Publish(released) = &first[0] else { panic!("{first:?}") };
    let released = released.qos_pid.pid().unwrap();
    broker.host.send(client, &bytes(v5::Pubrec::new_success(released)));
    broker.detach(client);
    broker.elapse(5);
    assert_eq!((count_rows(&broker, 'e'), &broker.get("sessions/a")["inFlight"]), (0, &10.into()));

    broker.host.crash();
    // A PUBREL for this PUBREC would make the repeated PUBLISH a new message.
    let input = [bytes(persistent("a")), bytes(v5::Pubrec::new_success(released + 1))].concat();
    let client = broker.host.connect(crate::handshake(), &input).unwrap();
    assert_eq!(broker.code(client), 0);
    let again = first[1..].iter().map(|packet| match packet {
        Packet::Publish(publish) => v5::Publish { dup: true, ..publish.clone() }.into(),
        other => other.clone(),
    });
    let expected: Vec<Packet> = [v5::Pubrel::new_success(released).into()].into_iter().chain(again).collect();
    assert_eq!(packets(&broker.host.receive(client)), expected);
}

#[test]
fn retained_messages_keep_their_place_behind_a_paged_queue() {
    let mut broker = Broker::paging(1, 256);
    broker.publish(retained("r", "10"));
    offline(&mut broker, "a", "t");
    produce(&mut broker, "t", 0..10, 10);
    let mut connect = persistent("a");
    connect.properties.receive_max = Some(1);
    let client = broker.host.connect(crate::handshake(), &[bytes(connect), bytes(subscription("r", 1))].concat());
    let client = client.unwrap();
    let mut numbers = Vec::new();
    while numbers.len() < 11 {
        if let Packet::Publish(publish) = broker.next(client) {
            numbers.push(number_of(&publish.payload));
            broker.host.send(client, &bytes(v5::Puback::new_success(publish.qos_pid.pid().unwrap())));
        }
    }
    assert_eq!(numbers, Vec::from_iter(0..11));
}

#[test]
fn the_limit_of_a_queue_keeps_as_many_messages_as_without_pages() {
    let mut broker = Broker::paging(1, MIB);
    offline(&mut broker, "a", "t");
    produce(&mut broker, "t", 0..3000, 50_000);
    let kept = broker.get("sessions/a")["queuedMessages"].as_u64().unwrap() as usize;
    let kept_in_memory = 128 * MIB / 50_257;
    assert!((kept_in_memory..kept_in_memory + 10).contains(&kept), "{kept}");
    assert_eq!(broker.get("")["dropped"], 3000 - kept);
    assert_resumes(&mut broker, "a", 3000 - kept..3000);
}

#[test]
fn queues_share_their_messages_in_pages_too() {
    let mut broker = Broker::paging(1, MIB);
    (0..200).for_each(|number| offline(&mut broker, &number.to_string(), "t"));
    produce(&mut broker, "t", 0..400, 20_000);
    broker.elapse(5);
    let summary = broker.get("");
    assert_eq!([&summary["queuedMessages"], &summary["queuedBytes"]], [80_000, 400 * 20_129 + 80_000 * 128]);
    assert!(summary["pagedBytes"].as_u64() < Some(400 * 21_000), "{summary}");
    assert!(memory_bytes(&broker) < 8 * MIB, "{}", memory_bytes(&broker));
    assert_resumes(&mut broker, "7", 0..400);
}

#[test]
fn a_sparse_queue_does_not_keep_the_pages_of_a_busy_one() {
    let mut broker = Broker::paging(1, MIB);
    offline(&mut broker, "busy", "#");
    offline(&mut broker, "sparse", "rare");
    for round in 0..40 {
        produce(&mut broker, "rare", round..round + 1, 100);
        produce(&mut broker, "frequent", 0..20, 10_000);
    }
    broker.admin(true, "sessions/busy");
    broker.elapse(5);
    assert!(broker.get("")["pagedBytes"].as_u64() < Some(20_000));
    assert_resumes(&mut broker, "sparse", 0..40);
}

#[test]
fn the_runs_of_a_slowly_growing_queue_are_merged() {
    let mut broker = Broker::paging(1, MIB);
    offline(&mut broker, "slow", "slow");
    offline(&mut broker, "fast", "fast");
    for round in 0..60 {
        produce(&mut broker, "slow", round..round + 1, 3000);
        // It takes the offline queues over their budget.
        broker.produce("fast", vec![0; MIB], &[]);
        broker.host.settle();
    }
    broker.admin(true, "sessions/fast");
    broker.elapse(5);
    assert!((1..15).contains(&count_rows(&broker, 'u')), "{}", broker.rows());
    assert_resumes(&mut broker, "slow", 0..60);
}

#[test]
fn expired_messages_leave_their_pages_without_a_delivery() {
    let mut broker = Broker::paging(1, 8192);
    offline(&mut broker, "a", "$share/g/t");
    for number in 0..100 {
        broker.produce("t", number.to_string(), &[]);
        broker.produce("t", "expires", &[("ttl-ms", "10000")]);
    }
    broker.elapse(5);
    broker.host.crash();
    assert_eq!(broker.get("")["queuedMessages"], 200);
    broker.elapse(10);
    assert_eq!([&broker.get("")["queuedMessages"], &broker.get("")["discarded"]], [100, 100]);
    assert_resumes(&mut broker, "a", 0..100);
}

#[test]
fn a_mass_reconnect_shares_one_budget_and_stalled_clients_stop_no_other() {
    const OFFLINE_BYTES: usize = 64 << 10;
    let mut broker = Broker::paging(1, OFFLINE_BYTES);
    let names: Vec<String> = (0..200).map(|number| number.to_string()).collect();
    for name in &names {
        offline(&mut broker, name, name);
        produce(&mut broker, name, 0..20, 4000);
    }
    broker.elapse(5);
    let before = memory_bytes(&broker);
    let clients: Vec<ClientId> = names.iter().map(|name| broker.connect(persistent(name))).collect();
    // The messages are in the queues and in their rows.
    let growth = memory_bytes(&broker) - before;
    assert!(growth < 2 * 18 * OFFLINE_BYTES, "{growth}");
    assert!(broker.explains("150", "on disk"));

    let mut received = 0;
    for _ in 0..200 {
        received += broker.messages(clients[150]).len();
        broker.elapse(1);
    }
    assert_eq!(received, 20);
}

#[test]
fn a_tenant_at_its_memory_limit_drains_its_pages() {
    let mut broker = Broker::paging(1, MIB);
    offline(&mut broker, "a", "t");
    let account = broker.host.env.account.clone();
    account.configure(Some(AccountQuotas { memory_bytes_max: 1, ..AccountQuotas::default() }));
    let _other_namespace = account.charge(MemoryKind::Mqtt, 1 << 30);
    produce(&mut broker, "t", 0..100, 100_000);
    broker.elapse(20);
    assert_eq!(broker.get("")["queuedMessages"], 100);
    assert_resumes(&mut broker, "a", 0..100);
}

#[test]
fn a_split_copies_each_page_to_the_shards_that_need_it() {
    let mut broker = Broker::paging(1, 2048);
    for (name, filter) in [("a", "t"), ("b", "t"), ("g", "t"), ("c", "c")] {
        offline(&mut broker, name, filter);
    }
    ["t", "c"].iter().for_each(|topic| produce(&mut broker, topic, 0..50, 10));
    broker.host.set_shards(4);
    broker.elapse(5);
    for name in ["a", "b", "g", "c"] {
        assert_resumes(&mut broker, name, 0..50);
        broker.elapse(5);
        assert_eq!(count_rows(&broker, 'g'), 0, "{name}");
    }
}

#[test]
fn the_pages_of_a_lost_primary_are_merged() {
    let [east, mut west] = [(1, "east"), (2, "west")].map(|(seed, region)| {
        let mut broker = Broker::paging(seed, 2048);
        offline(&mut broker, region, "t");
        offline(&mut broker, &format!("{region}-member"), "$share/g/t");
        let first = if region == "west" { 0 } else { 50 };
        produce(&mut broker, "t", first..first + 50, 10);
        broker.elapse(5);
        broker
    });
    west.host.merge_state(&east.host);
    for (name, expected) in [("east", 50..100), ("west", 0..50), ("east-member", 0..100)] {
        assert_resumes(&mut west, name, expected);
    }
}

#[test]
fn a_switchover_acknowledges_no_message_whose_page_is_not_durable() {
    let mut broker = Broker::paging(1, 64);
    offline(&mut broker, "a", "t");
    broker.elapse(5);
    broker.produce("t", "x", &[]);
    while broker.host.env.pages.is_empty() {
        broker.host.step();
    }
    let host = &mut broker.host;
    host.service.handle(Event::Stopping(StopReason { text: String::new(), is_switchover: true }), &mut host.env);
    host.settle();
    assert_eq!(broker.log().subscriptions["mqtt"].len(), 1);
}

#[test]
fn a_lost_page_is_logged_and_the_other_messages_arrive() {
    let mut broker = Broker::paging(1, 64);
    offline(&mut broker, "a", "t");
    broker.publish(message("t", "lost", 1));
    broker.host.env.pages.clear();
    broker.publish(message("t", "kept", 1));
    let client = broker.connect(persistent("a"));
    assert_eq!(broker.payloads(client), ["kept"]);
    assert!(broker.host.env.warnings.concat().contains("given up as lost"));
}
