//! Calls and frames between nodes that trust each other.

use crate::node;
use crate::node::{Echo, Region, TIMEOUT, limits};
use base::NodeId;
use bytes::Bytes;
use net::peer::{CallError, CallFuture, CallHandler, FrameKind, Hello, PeerEvent, PeerLimits, SendOutcome};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

#[tokio::test]
async fn a_call_gets_a_response_and_the_handler_knows_the_caller() {
    let (a, b) = Region::new("eu").pair().await;
    for size in [0, 1, 100_000, 5 << 20] {
        let question = Bytes::from(vec![7; size]);
        assert_eq!(a.endpoint.call(NodeId(2), question.clone(), TIMEOUT).await, Ok(question));
    }
    assert_eq!(b.endpoint.call(NodeId(1), Bytes::from_static(b"who"), TIMEOUT).await.unwrap(), "Some(NodeId(2))");
    let refused = a.endpoint.call(NodeId(2), Bytes::from_static(b"fail"), TIMEOUT).await;
    assert_eq!(refused, Err(CallError::Failed("this node does not want to".to_owned())));
    assert_eq!(a.endpoint.call(NodeId(9), Bytes::new(), TIMEOUT).await, Err(CallError::Down));
    let large = Bytes::from(vec![0; (16 << 20) + 1]);
    assert!(matches!(a.endpoint.call(NodeId(2), large, TIMEOUT).await, Err(CallError::TooLarge { .. })));
}

#[tokio::test]
async fn a_node_without_an_id_may_call_an_address_and_is_dialled_once_it_has_joined() {
    let region = Region::new("eu");
    let mut member = region.start(1);
    let newcomer = Hello { node: None, ..region.hello(0) };
    let mut joining = region.start_with(newcomer, "127.0.0.1:0".parse().unwrap(), limits(), Arc::new(Echo));
    let at = member.address().to_string();
    let result = joining.endpoint.call_address(&at, Bytes::from_static(b"who"), TIMEOUT).await;
    assert_eq!(result, Ok((region.hello(1), Bytes::from_static(b"None"))));
    joining.dial(&[(1, member.address())]);
    assert_eq!(joining.endpoint.send(NodeId(1), FrameKind::Cluster, Bytes::new()), SendOutcome::Down);
    joining.endpoint.set_hello(region.hello(2));
    joining.until_up(1).await;
    member.dial(&[(2, joining.address())]);
    assert_eq!(member.until_up(2).await, region.hello(2));
}

#[tokio::test]
async fn inbound_peers_are_known_without_a_node_list() {
    let region = Region::new("eu");
    let a = region.start(1);
    let mut b = region.start(2);
    assert_eq!(a.endpoint.inbound_peers(), BTreeMap::new());
    b.dial(&[(1, a.address())]);
    b.until_up(1).await;
    assert_eq!(a.endpoint.inbound_peers(), BTreeMap::from([(NodeId(2), region.hello(2).address)]));
    assert_eq!(b.endpoint.inbound_peers(), BTreeMap::new(), "nobody has dialled it");
}

#[tokio::test]
async fn a_call_to_a_closed_port_is_refused() {
    let region = Region::new("eu");
    let a = region.start(1);
    let at = node::closed_port().to_string();
    let result = a.endpoint.call_address(&at, Bytes::new(), TIMEOUT).await.unwrap_err();
    assert!(matches!(result, CallError::Unreachable { refused: true, .. }), "{result:?}");
}

#[tokio::test]
async fn frames_of_a_kind_arrive_whole_and_in_order_with_who_sent_them() {
    let (a, mut b) = Region::new("eu").pair().await;
    let kinds = [FrameKind::BookieRequest, FrameKind::BookieResponse, FrameKind::Cluster];
    // Sizes around those of records, of small frames and of buffers.
    let sizes = [0, 1, 1024, 1025, 8191, 8192, 16_384, 32_768, 65_536, 131_072, 300_000];
    let count = 330;
    let body = |number: usize| Bytes::from(vec![number as u8; sizes[number % sizes.len()]]);
    let numbered = |number: usize| vec![Bytes::from(number.to_be_bytes().to_vec()), body(number), body(number)];
    for number in 0..count {
        assert_eq!(a.endpoint.send(NodeId(2), kinds[number % 3], numbered(number)), SendOutcome::Queued);
    }
    let mut next = [0, 1, 2];
    for _ in 0..count {
        let (from, kind, bytes) = b.until_frame().await;
        assert_eq!(from, NodeId(1));
        let lane = kinds.iter().position(|k| *k == kind).unwrap();
        let number = next[lane];
        next[lane] += 3;
        assert_eq!(bytes, numbered(number).concat(), "frame {number}");
    }
    let sent = a.endpoint.status()[0].sent_bytes;
    assert!(sent > 0 && b.endpoint.status()[0].received_bytes >= sent / 2);
}

#[tokio::test]
async fn a_frame_above_the_bound_is_not_taken() {
    let (a, _b) = Region::new("eu").pair().await;
    let large = Bytes::from(vec![0; (16 << 20) + 1]);
    assert_eq!(a.endpoint.send(NodeId(2), FrameKind::BookieRequest, large), SendOutcome::TooLarge);
}

#[tokio::test]
async fn an_idle_node_still_causes_activity_events() {
    let (mut a, _b) = Region::new("eu").pair().await;
    for _ in 0..3 {
        let heard = a.until(|event| matches!(event, PeerEvent::Activity { .. }).then_some(event)).await;
        assert!(matches!(heard, PeerEvent::Activity { node: NodeId(2) }));
    }
}

/// Responds only when the semaphore has a permit.
struct BlockingHandler(Arc<Semaphore>);

impl CallHandler for BlockingHandler {
    fn handle_call(&self, _from: Option<NodeId>, bytes: Bytes) -> CallFuture<'_> {
        Box::pin(async move {
            self.0.acquire().await.map_err(|error| error.to_string())?.forget();
            Ok(bytes)
        })
    }
}

#[tokio::test]
async fn calls_are_bounded_on_both_sides_and_end_at_their_deadline() {
    let region = Region::new("eu");
    let go = Arc::new(Semaphore::new(0));
    let few = PeerLimits { calls_max: 3, inbound_calls_max: 2, ..limits() };
    let bind = "127.0.0.1:0".parse().unwrap();
    let mut a = region.start_with(region.hello(1), bind, few, Arc::new(Echo));
    let b = region.start_with(region.hello(2), bind, few, Arc::new(BlockingHandler(Arc::clone(&go))));
    a.dial(&[(2, b.address())]);
    a.until_up(2).await;
    let call = |timeout| a.endpoint.call(NodeId(2), Bytes::from_static(b"x"), timeout);
    let brief = Duration::from_millis(200);
    let (first, second, third, fourth) = tokio::join!(call(brief), call(TIMEOUT), call(TIMEOUT), async {
        let full = call(TIMEOUT).await;
        go.add_permits(2);
        full
    });
    assert_eq!(fourth, Err(CallError::Full));
    assert!(matches!(first, Ok(_) | Err(CallError::Timeout(_))));
    assert_eq!(second, Ok(Bytes::from_static(b"x")));
    assert!(matches!(third, Err(CallError::Failed(reason)) if reason.contains("retry later")));
}

#[tokio::test]
async fn unconsumed_bulk_frames_are_bounded_and_delay_neither_calls_nor_cluster_frames() {
    let region = Region::new("eu");
    let bind = "127.0.0.1:0".parse().unwrap();
    let small = PeerLimits {
        frame_bytes_max: 1 << 20,
        queue_bytes_max: 2 << 20,
        inbound_bytes_max: 2 << 20,
        control_inbound_bytes_max: 2 << 20,
        ..limits()
    };
    let mut a = region.start_with(region.hello(1), bind, small, Arc::new(Echo));
    let mut b = region.start_with(region.hello(2), bind, small, Arc::new(Echo));
    a.dial(&[(2, b.address())]);
    a.until_up(2).await;
    // The receiver keeps every permit, so it stops reading, and then the sender's queue fills.
    let mut held = Vec::new();
    let frame = Bytes::from(vec![1; 100_000]);
    let mut sent = 0_usize;
    let mut fulls = 0;
    while fulls < 20 {
        match a.endpoint.send(NodeId(2), FrameKind::BookieRequest, frame.clone()) {
            SendOutcome::Queued => {
                sent += 1;
                fulls = 0;
            }
            SendOutcome::Full => {
                // Bulk is stalled, but a call still succeeds, and gives the other tasks time to run.
                let answer = a.endpoint.call(NodeId(2), Bytes::from_static(b"x"), TIMEOUT).await;
                assert_eq!(answer, Ok(Bytes::from_static(b"x")));
                fulls += 1;
            }
            other => panic!("{other:?}"),
        }
        while let Ok(event) = b.events.try_recv() {
            held.extend(matches!(event, PeerEvent::Frame { .. }).then_some(event));
        }
    }
    assert!(held.len() <= 20, "{} frames of 100 kB were handed out against 2 MiB", held.len());
    let queued = a.endpoint.status()[0].queued_bytes;
    assert!(queued <= (2 << 20) + 100_100, "{queued} bytes queued");
    let before = held.len();
    drop(held);
    for _ in before..sent {
        assert_eq!(b.until_frame().await.2, frame);
    }
}

#[tokio::test]
async fn nodes_that_left_make_room_for_others() {
    let region = Region::new("eu");
    let two = PeerLimits { nodes_max: 2, ..limits() };
    let mut a = region.start_with(region.hello(1), "127.0.0.1:0".parse().unwrap(), two, Arc::new(Echo));
    let others: Vec<_> = (2..6).map(|number| region.start(number)).collect();
    for (number, other) in (2..6).zip(&others) {
        a.dial(&[(number, other.address())]);
        a.until_up(number).await;
        a.dial(&[]);
        a.until_down(number).await;
    }
}

#[tokio::test]
async fn frames_of_shards_reach_only_nodes_that_support_them() {
    let region = Region::new("eu");
    let older = Hello { supports_shards: false, ..region.hello(3) };
    let older = region.start_with(older, "127.0.0.1:0".parse().unwrap(), limits(), Arc::new(Echo));
    let (mut a, mut b) = region.pair().await;
    a.dial(&[(2, b.address()), (3, older.address())]);
    a.until_up(3).await;
    let queue = |from, to| a.endpoint.queue(from, to, FrameKind::Cluster, Bytes::new());
    assert_eq!((queue(0, NodeId(3)), queue(1, NodeId(3))), (SendOutcome::Queued, SendOutcome::Down));
    assert_eq!(queue(5, NodeId(2).shard(7)), SendOutcome::Queued);
    a.endpoint.flush(NodeId(2), false);
    let shards = b.until(|event| match event {
        PeerEvent::Frame { from, to_shard, .. } => Some((from, to_shard)),
        _ => None,
    });
    assert_eq!(shards.await, (NodeId(1).shard(5), 7));
}
