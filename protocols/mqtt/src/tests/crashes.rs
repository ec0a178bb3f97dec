//! Seeded runs with crashes, lost connections and takeovers. Nothing is lost or reordered, and QoS 2 arrives once.

use super::fixture::{Broker, bytes, message, packets, persistent, subscription};
use base::Rng;
use mqtt_proto::v5::{self, Packet};
use mqtt_proto::{Pid, QosPid};
use service::ClientId;
use service::testing::TestHost;
use std::collections::BTreeSet;
use std::time::Duration;

const MESSAGES: u32 = 30;

/// A client with a persistent session that follows the specification.
#[derive(Default)]
struct Device {
    name: &'static str,
    client: Option<ClientId>,
    /// The turns until it reconnects.
    sleeps: u64,
    /// 0 for a subscriber.
    publish_qos: u8,
    published: u32,
    /// The PUBLISH or PUBREL to send again.
    unacknowledged: Vec<(Pid, Packet)>,
    unreleased: BTreeSet<Pid>,
    received: Vec<v5::Publish>,
}

impl Device {
    fn reconnect(&mut self, host: &mut TestHost, rng: &mut Rng) {
        let mut connect = persistent(self.name);
        connect.properties.receive_max = Some(rng.range(1, 8) as u16);
        let mut input = bytes(connect);
        input.extend(self.unacknowledged.iter().flat_map(|(_, packet)| bytes(packet.clone())));
        self.client = host.connect(crate::handshake(), &input).ok();
    }

    fn respond(&mut self, packet: Packet) -> Option<Packet> {
        match packet {
            // The sessions were being divided for too long.
            Packet::Connack(connack) if connack.reason_code == v5::ConnectReasonCode::ServerUnavailable => {}
            Packet::Connack(connack) => assert!(connack.session_present),
            Packet::Puback(v5::Puback { pid, .. }) | Packet::Pubcomp(v5::Pubcomp { pid, .. }) => {
                assert_eq!(self.unacknowledged.remove(0).0, pid, "acknowledgements are in order");
            }
            Packet::Pubrec(v5::Pubrec { pid, .. }) => {
                let (_, packet) = self.unacknowledged.iter_mut().find(|(own, _)| *own == pid).unwrap();
                *packet = v5::Pubrel::new_success(pid).into();
                return Some(packet.clone());
            }
            Packet::Publish(publish @ v5::Publish { qos_pid: QosPid::Level1(pid), .. }) => {
                self.received.push(publish);
                return Some(v5::Puback::new_success(pid).into());
            }
            Packet::Publish(publish @ v5::Publish { qos_pid: QosPid::Level2(pid), .. }) => {
                self.received.extend(self.unreleased.insert(pid).then_some(publish));
                return Some(v5::Pubrec::new_success(pid).into());
            }
            Packet::Pubrel(v5::Pubrel { pid, .. }) => {
                self.unreleased.remove(&pid);
                return Some(v5::Pubcomp::new_success(pid).into());
            }
            other => panic!("{other:?}"),
        }
        None
    }

    /// Returns whether it has sent anything.
    fn act(&mut self, host: &mut TestHost, rng: &mut Rng) -> bool {
        host.select_client(self.name);
        let Some(client) = self.client else {
            if self.sleeps > 0 {
                self.sleeps -= 1;
                return true;
            }
            self.reconnect(host, rng);
            return true;
        };
        let responses = packets(&host.receive(client)).into_iter().filter_map(|packet| self.respond(packet));
        let mut output: Vec<u8> = responses.flat_map(bytes).collect();
        if self.publish_qos > 0 && self.published < MESSAGES && self.unacknowledged.len() < 3 {
            // Identifiers are reused at once, and the payloads of one device are all equal.
            let pid = Pid::default() + (self.published % 3) as u16;
            let number = if self.name == "equal" { 0 } else { self.published };
            let qos_pid = if self.publish_qos == 1 { QosPid::Level1(pid) } else { QosPid::Level2(pid) };
            let publish = v5::Publish { qos_pid, ..message(self.name, &number.to_string(), 0) };
            output.extend(bytes(publish.clone()));
            self.unacknowledged.push((pid, v5::Publish { dup: true, ..publish }.into()));
            self.published += 1;
        }
        host.send(client, &output);
        self.client.take_if(|client| host.client(*client).is_closed).is_some() || !output.is_empty()
    }

    fn numbers(&self, topic: &str) -> Vec<u32> {
        let own = self.received.iter().filter(|publish| &*publish.topic_name == topic);
        own.map(|publish| str::from_utf8(&publish.payload).unwrap().parse().unwrap()).collect()
    }
}

fn first_copies(mut numbers: Vec<u32>) -> Vec<u32> {
    let mut seen = BTreeSet::new();
    numbers.retain(|number| seen.insert(*number));
    numbers
}

fn inject_faults(host: &mut TestHost, devices: &mut [Device], shards: u8, rng: &mut Rng) {
    for _ in 0..600 {
        let count = host.env.metadata.shard.count;
        if count < shards && rng.one_in(100) {
            host.set_shards(shards.min(count << (1 + rng.below(2))));
            devices.iter_mut().for_each(|device| device.client = None);
        }
        let victim = &mut devices[rng.below(devices.len() as u64) as usize];
        host.select_client(victim.name);
        match rng.below(80) {
            0 | 1 => host.crash(),
            2 | 3 => victim.client.take().into_iter().for_each(|client| host.detach(client)),
            4 => victim.reconnect(host, rng),
            6..10 if host.env.metadata.supports_pages && victim.publish_qos == 0 => {
                victim.client.take().into_iter().for_each(|client| host.detach(client));
                victim.sleeps = rng.below(100);
            }
            5 => _ = host.env.topics.repeat_last(service::MQTT_PEERS_TOPIC),
            _ => {}
        }
        for device in devices.iter_mut() {
            if rng.one_in(3) {
                device.act(host, rng);
            }
        }
        let elapsed_ms = rng.below(2) * rng.below(300);
        host.env.now.mono = host.env.now.mono + Duration::from_millis(elapsed_ms);
        host.env.now.wall_ms += elapsed_ms;
        host.step();
    }
}

fn run(seed: u64, shards: [u8; 2]) {
    run_on(&mut Broker { host: TestHost::new(crate::service, seed) }, seed, shards);
}

/// The number of shards grows from the first to the second.
fn run_on(broker: &mut Broker, seed: u64, [at_first, shards]: [u8; 2]) {
    let mut rng = Rng::new(seed).fork("devices");
    broker.host.set_shards(at_first);
    let roles = [
        ("a", "#", 1),
        ("b", "#", 2),
        ("c", "$share/g/#", 2),
        ("d", "$share/g/#", 2),
        ("g", "$share/g/#", 2),
        ("one", "", 1),
        ("two", "", 2),
        ("equal", "", 2),
    ];
    let mut devices = roles.map(|(name, filter, qos)| {
        let client = broker.connect(persistent(name));
        assert!(filter.is_empty() || broker.request(client, subscription(filter, qos)) == qos);
        Device { name, client: Some(client), publish_qos: if filter.is_empty() { qos } else { 0 }, ..Device::default() }
    });
    inject_faults(&mut broker.host, &mut devices, shards, &mut rng);
    broker.elapse(2);
    while devices.each_mut().map(|device| device.act(&mut broker.host, &mut rng)).contains(&true) {
        broker.host.settle();
    }

    let all: Vec<u32> = (0..MESSAGES).collect();
    let [qos_1, qos_2, first, second, third, ..] = &devices;
    let shared = |topic| {
        let mut numbers = [first.numbers(topic), second.numbers(topic), third.numbers(topic)].concat();
        numbers.sort_unstable();
        numbers
    };
    for numbers in [qos_1.numbers("one"), qos_1.numbers("two"), qos_2.numbers("one"), shared("one")] {
        assert_eq!(first_copies(numbers), all, "seed {seed}");
    }
    assert_eq!([&qos_2.numbers("two"), &shared("two")], [&all; 2], "seed {seed}");
    assert_eq!([qos_2.numbers("equal").len(), shared("equal").len()], [all.len(); 2], "seed {seed}");
    broker.elapse(5);
    let mut rows = Vec::new();
    for index in 0..broker.host.env.metadata.shard.count {
        let subscription = broker.host.select(index).env.metadata.shard.subscription();
        assert!(broker.log().subscriptions[&subscription].is_empty(), "seed {seed}");
        // Shards also keep their count, the members of other shards and sequence ids.
        rows.extend(
            broker
                .rows()
                .chars()
                .skip(usize::from(index > 0))
                .filter(|row| *row != 'q' && (shards == 1 || !"hm".contains(*row))),
        );
    }
    rows.sort_unstable();
    assert_eq!(String::from_iter(rows), "cfffffssssssss", "seed {seed}");
}

#[test]
fn deliveries_keep_their_guarantees_through_crashes() {
    (0..100).for_each(|seed| run(seed, [1, 1]));
}

#[test]
fn shards_keep_them_through_crashes() {
    (0..100).for_each(|seed| run(seed, [4, 4]));
}

#[test]
fn shards_keep_them_while_their_number_grows() {
    (0..100).for_each(|seed| run(seed, [1, 4]));
}

#[test]
fn pages_keep_them_through_crashes_and_while_the_shards_grow() {
    for shards in [[1, 1], [4, 4], [1, 4]] {
        let mut pages = 0;
        for seed in 0..100 {
            let mut broker = Broker::paging(seed, [64, 2048][seed as usize % 2]);
            run_on(&mut broker, seed, shards);
            pages += broker.host.select(0).env.pages.len();
        }
        assert!(pages > 500, "{shards:?}: {pages}");
    }
}
