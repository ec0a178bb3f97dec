//! Tests of the gateway's routing in regions of two and three nodes.

use super::{Gateway, GatewayEffect};
use api::io::RegionEvent;
use base::{NodeId, Position, RegionName, TopicName};
use link::ATTEMPT_BITS;
use wire::cluster::ClusterFrame;
use wire::region::{RegionFrame, StatedGeneration};

const ONE: NodeId = NodeId(1);
const TWO: NodeId = NodeId(2);

fn west() -> RegionName {
    RegionName::parse("west").unwrap()
}

fn topic() -> TopicName {
    TopicName::parse("persistent://acme/orders/t").unwrap()
}

fn link(number: u64) -> u64 {
    number << ATTEMPT_BITS | 1
}

fn entry(number: u64) -> RegionFrame {
    let position = Position::EARLIEST;
    RegionFrame::Entry { link: link(number), previous: position, position, data: base::EntryData::default() }
}

fn ack(number: u64) -> RegionFrame {
    RegionFrame::Ack { link: link(number), position: Position::EARLIEST, credit_bytes: 1 }
}

fn effects_of(gateway: &mut Gateway, act: impl FnOnce(&mut Gateway, &mut Vec<GatewayEffect>)) -> Vec<GatewayEffect> {
    let mut out = Vec::new();
    act(gateway, &mut out);
    out
}

/// Node 1 is the gateway of two nodes, and west is connected.
fn gateway() -> Gateway {
    let mut one = Gateway::new(ONE);
    effects_of(&mut one, |g, out| {
        g.set_gateway(Some(ONE), out);
        g.handle_node_up(TWO, out);
        g.handle_region_up(west(), out);
    });
    one
}

#[test]
fn the_gateway_notifies_current_and_later_nodes() {
    let mut one = Gateway::new(ONE);
    assert_eq!(effects_of(&mut one, |g, out| g.set_gateway(Some(ONE), out)), [GatewayEffect::Connect { active: true }]);
    effects_of(&mut one, |g, out| g.handle_node_up(TWO, out));
    let up = || ClusterFrame::RegionUp { region: west() };
    let effects = effects_of(&mut one, |g, out| g.handle_region_up(west(), out));
    assert_eq!(
        effects,
        [GatewayEffect::Node { to: TWO, frame: up() }, GatewayEffect::Broker(RegionEvent::Up { region: west() })]
    );
    let later = effects_of(&mut one, |g, out| g.handle_node_up(NodeId(3), out));
    assert_eq!(later, [GatewayEffect::Node { to: NodeId(3), frame: up() }]);
}

#[test]
fn i1_a_gateways_report_counts_even_if_it_arrives_before_its_election() {
    let mut two = Gateway::new(TWO);
    let early = effects_of(&mut two, |g, out| {
        g.handle_node_frame(ONE, ClusterFrame::RegionUp { region: west() }, out);
    });
    assert_eq!(early, [], "I1: node 1 is not its gateway yet");
    assert_eq!(
        effects_of(&mut two, |g, out| g.set_gateway(Some(ONE), out)),
        [GatewayEffect::Broker(RegionEvent::Up { region: west() })]
    );
    let lost = effects_of(&mut two, |g, out| g.handle_node_down(ONE, out));
    assert!(matches!(lost.as_slice(), [GatewayEffect::Broker(RegionEvent::Down { .. })]), "{lost:?}");
}

#[test]
fn i1_a_gateways_old_report_counts_again_after_a_reconnect() {
    let mut two = Gateway::new(TWO);
    let up = || ClusterFrame::RegionUp { region: west() };
    effects_of(&mut two, |g, out| {
        g.set_gateway(Some(ONE), out);
        g.handle_node_up(ONE, out);
        g.handle_node_frame(ONE, up(), out);
    });
    let lost = effects_of(&mut two, |g, out| g.handle_node_down(ONE, out));
    assert!(matches!(lost.as_slice(), [GatewayEffect::Broker(RegionEvent::Down { .. })]), "{lost:?}");
    let back = effects_of(&mut two, |g, out| g.handle_node_up(ONE, out));
    assert_eq!(back, [GatewayEffect::Broker(RegionEvent::Up { region: west() })], "I1");
    // If the gateway did lose this node, it repeats its report and the links restart.
    let again = effects_of(&mut two, |g, out| g.handle_node_frame(ONE, up(), out));
    assert!(
        matches!(
            again.as_slice(),
            [GatewayEffect::Broker(RegionEvent::Down { .. }), GatewayEffect::Broker(RegionEvent::Up { .. })]
        ),
        "{again:?}"
    );
}

#[test]
fn links_are_routed_to_the_nodes_that_hold_their_ends() {
    let mut one = gateway();
    let open = RegionFrame::Open { link: link(7), topic: topic(), generation: StatedGeneration::FIRST, copy: None };
    let inbound =
        |frame: RegionFrame| GatewayEffect::Node { to: TWO, frame: ClusterFrame::Inbound { from: west(), frame } };
    let opened = effects_of(&mut one, |g, out| g.handle_region_frame(west(), open.clone(), |_| Some(TWO), out));
    assert_eq!(opened, [inbound(open)]);
    let came = effects_of(&mut one, |g, out| g.handle_region_frame(west(), entry(7), |_| None, out));
    assert_eq!(came, [inbound(entry(7))]);
    // Node 2 sends on its own link, and the responses are routed back to it.
    let own = RegionFrame::Open { link: link(9), topic: topic(), generation: StatedGeneration::FIRST, copy: None };
    let outbound = ClusterFrame::Outbound { to: west(), group: 9, frame: own.clone() };
    let sent = effects_of(&mut one, |g, out| g.handle_node_frame(TWO, outbound, out));
    assert_eq!(sent, [GatewayEffect::Region { to: west(), group: 9, frame: own }]);
    assert_eq!(effects_of(&mut one, |g, out| g.handle_region_frame(west(), ack(9), |_| None, out)), [inbound(ack(9))]);
}

#[test]
fn an_open_for_an_unowned_topic_reaches_the_gateways_own_broker() {
    let mut one = gateway();
    let open = RegionFrame::Open { link: link(7), topic: topic(), generation: StatedGeneration::FIRST, copy: None };
    let passed = effects_of(&mut one, |g, out| g.handle_region_frame(west(), open.clone(), |_| None, out));
    assert_eq!(passed, [GatewayEffect::Broker(RegionEvent::Frame { from: west(), frame: open })]);
}

#[test]
fn i2_the_links_of_a_lost_node_end_on_the_other_side() {
    let mut one = gateway();
    effects_of(&mut one, |g, out| {
        g.handle_region_frame(
            west(),
            RegionFrame::Open { link: link(7), topic: topic(), generation: StatedGeneration::FIRST, copy: None },
            |_| Some(TWO),
            out,
        );
        let frame =
            RegionFrame::Open { link: link(9), topic: topic(), generation: StatedGeneration::FIRST, copy: None };
        g.handle_node_frame(TWO, ClusterFrame::Outbound { to: west(), group: 9, frame }, out);
    });
    let ended = effects_of(&mut one, |g, out| g.handle_node_down(TWO, out));
    let [GatewayEffect::Region { frame: closed, .. }, GatewayEffect::Region { frame: refused, .. }] = ended.as_slice()
    else {
        panic!("I2: both sides are told, not {ended:?}")
    };
    assert!(matches!(closed, RegionFrame::Close { link: ended, .. } if *ended == link(9)));
    assert!(matches!(refused, RegionFrame::Refused { link: ended, retry: true, .. } if *ended == link(7)));
    let late = effects_of(&mut one, |g, out| g.handle_region_frame(west(), entry(7), |_| None, out));
    assert!(matches!(late.as_slice(), [GatewayEffect::Region { frame: RegionFrame::Refused { .. }, .. }]), "{late:?}");
}

#[test]
fn i2_an_open_for_an_owner_that_is_already_lost_is_refused_at_once() {
    let mut one = gateway();
    effects_of(&mut one, |g, out| g.handle_node_down(TWO, out));
    let open = RegionFrame::Open { link: link(7), topic: topic(), generation: StatedGeneration::FIRST, copy: None };
    let effects = effects_of(&mut one, |g, out| g.handle_region_frame(west(), open, |_| Some(TWO), out));
    let [GatewayEffect::Region { frame: RegionFrame::Refused { retry, .. }, .. }] = effects.as_slice() else {
        panic!("the sender would wait for its timeout: {effects:?}")
    };
    assert!(retry);
}

#[test]
fn a_former_gateway_drops_its_connections_and_routes() {
    let mut one = gateway();
    let moved = effects_of(&mut one, |g, out| g.set_gateway(Some(TWO), out));
    assert!(
        matches!(moved.first(), Some(GatewayEffect::Node { to: TWO, frame: ClusterFrame::RegionDown { .. } })),
        "{moved:?}"
    );
    assert!(moved.contains(&GatewayEffect::Connect { active: false }), "{moved:?}");
    assert!(moved.iter().any(|effect| matches!(effect, GatewayEffect::Broker(RegionEvent::Down { .. }))), "{moved:?}");
    let sent = effects_of(&mut one, |g, out| g.send(west(), 3, ack(3), out));
    assert!(
        matches!(sent.as_slice(), [GatewayEffect::Node { to: TWO, frame: ClusterFrame::Outbound { .. } }]),
        "{sent:?}"
    );
}

#[test]
fn primary_records_from_another_region_reach_every_node() {
    let mut one = gateway();
    let record = |key: &str| {
        let key = key.to_owned();
        let writer = base::RegionId(2);
        RegionFrame::Policy { key, version: 1, writer, value: None }
    };
    for (key, count) in [("/homes/acme/orders", 2), ("/namespaces/acme/orders", 1)] {
        let out = effects_of(&mut one, |g, out| g.handle_region_frame(west(), record(key), |_| None, out));
        assert_eq!(out.len(), count, "{out:?}");
        assert_eq!(out.last(), Some(&GatewayEffect::Broker(RegionEvent::Frame { from: west(), frame: record(key) })));
    }
}

#[test]
fn announcements_reach_every_node_and_votes_only_the_gateway() {
    use wire::region::RegionMessage;
    let mut one = gateway();
    let failover = RegionMessage::Failover { message: bytes::Bytes::new() };
    for (message, count) in [(RegionMessage::NoKafkaPort, 2), (failover, 1)] {
        let frame = RegionFrame::Message { sender: base::RegionId(2), message };
        let out = effects_of(&mut one, |g, out| g.handle_region_frame(west(), frame, |_| None, out));
        assert_eq!(out.len(), count, "{out:?}");
    }
}

#[test]
fn non_persistent_messages_go_only_to_the_topics_owner() {
    let mut one = gateway();
    let topic = TopicName::parse("non-persistent://acme/orders/t").unwrap();
    let frames = [
        RegionFrame::NonPersistent { topic: topic.clone(), messages: 1, body: bytes::Bytes::new() },
        RegionFrame::Dropped { topic, messages: 1 },
    ];
    for frame in frames {
        let passed = effects_of(&mut one, |g, out| g.handle_region_frame(west(), frame.clone(), |_| Some(TWO), out));
        assert_eq!(
            passed,
            [GatewayEffect::Node { to: TWO, frame: ClusterFrame::Inbound { from: west(), frame: frame.clone() } }]
        );
        assert_eq!(effects_of(&mut one, |g, out| g.handle_region_frame(west(), frame, |_| None, out)), []);
    }
}
