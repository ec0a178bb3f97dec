//! HTTP clients that disconnect.

use super::*;
use crate::node_handle::ShardInput;
use api::client::ConnInfo;
use api::event::{ClientEvent, LookupResult};
use api::io::ConnId;
use api::request::ClientRequest;
use bytes::BytesMut;
use futures_util::FutureExt;
use http_protocol::Request;
use node::tasks::InboxItem;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use wire::commands;
use wire::frame::{FrameSplitter, decode_command, encode_command, encode_message};
use wire::pulsar::FeatureFlags;
use wire::pulsar::base_command::Command;

fn request() -> Request {
    Request {
        client: "1".to_owned(),
        verb: http_protocol::Verb::Get,
        path: "/ws/v2/consumer/persistent/public/default/orders/audit".to_owned(),
        query: String::new(),
        tls: false,
        has_certificate: false,
        is_upgrade: true,
        origin: None,
        host: None,
        fetch_site: None,
        authorization: None,
        original_principal: None,
        content_type: None,
        event_headers: Vec::new(),
    }
}

fn local_owner() -> LookupResult {
    LookupResult {
        is_local: true,
        keep_address: false,
        region: None,
        urls: Default::default(),
        http_url: None,
        https_url: None,
        relay_to: None,
    }
}

/// A client that consumes a topic with this owner, and the node's input channel.
async fn consumer(owner: LookupResult) -> (Client, mpsc::Receiver<ShardInput>) {
    let (node, inputs) = NodeHandle::channel();
    let info = ConnInfo { peer: "test".to_owned(), tls_common_name: None, tls: false, listener: None };
    let params = http_protocol::route(&request()).unwrap().unwrap();
    let clock = Clock::start();
    let task = HttpTask::open(clock.now(), ConnId(1), info, &request(), params);
    let limits = FrameLimits::connected(1 << 20);
    let mut client = Client::open(task, node, clock, limits).await.unwrap();
    for event in [
        ClientEvent::Connected,
        ClientEvent::Partitions { is_kafka: false, request_id: 0, outcome: Ok(0) },
        ClientEvent::Lookup { request_id: 0, outcome: Ok(owner.clone()) },
    ] {
        client.task.inbox().push(InboxItem::Event(http_protocol::LOCAL_NODE, event));
    }
    if owner.is_local {
        client.task.inbox().push(InboxItem::Event(http_protocol::LOCAL_NODE, ClientEvent::Success { request_id: 0 }));
    }
    assert!(matches!(client.next_event().await, Ok(SessionEvent::Begin)));
    (client, inputs)
}

#[tokio::test]
async fn an_acknowledgement_counts_though_its_client_leaves_at_once() {
    // `select!` picks randomly whether the message or the disconnect is seen first.
    for _ in 0..20 {
        let (mut client, mut inputs) = consumer(local_owner()).await;
        let (to, pieces) = mpsc::channel(1);
        let (sender, incoming) = mpsc::channel(1);
        sender.send(InMessage::Message(r#"{"messageId":"7:1"}"#.into())).await.unwrap();
        drop((pieces, sender));
        client.serve(to, incoming).await.unwrap();
        assert_eq!(take_acks(&mut inputs), 1);
    }
}

/// Empties the node's channel, and counts the acknowledgements in it.
fn take_acks(inputs: &mut mpsc::Receiver<ShardInput>) -> usize {
    let mut acks = 0;
    while let Ok(input) = inputs.try_recv() {
        if let ShardInput::Requests { requests, .. } = input {
            acks += requests.iter().filter(|request| matches!(request, ClientRequest::Ack(_))).count();
        }
    }
    acks
}

fn acknowledge(client: &mut Client) {
    client.task.handle_message(client.clock.now(), br#"{"messageId":"7:1"}"#);
}

/// A consumer with an acknowledgement for a shard whose channel is full.
async fn blocked_consumer() -> (Client, mpsc::Receiver<ShardInput>) {
    let (mut client, inputs) = consumer(local_owner()).await;
    while client.node.try_send(ShardInput::Mailbox) {}
    acknowledge(&mut client);
    (client, inputs)
}

#[tokio::test]
async fn a_cancelled_flush_loses_no_call_to_the_shard() {
    let (mut client, mut inputs) = blocked_consumer().await;
    assert!(client.flush().now_or_never().is_none());
    assert_eq!(take_acks(&mut inputs), 0);
    client.close().await;
    assert_eq!(take_acks(&mut inputs), 1);
}

#[tokio::test(start_paused = true)]
async fn the_drain_times_out_while_the_shard_is_full_and_the_session_is_still_closed() {
    let (mut client, mut inputs) = blocked_consumer().await;
    let (to, _) = mpsc::channel(1);
    let (_, incoming) = mpsc::channel(1);
    timeout(2 * DRAIN_TIMEOUT, client.serve(to, incoming)).await.expect("the drain ends").unwrap();
    timeout(2 * DRAIN_TIMEOUT, client.close()).await.expect("closing ends");
    while !matches!(inputs.recv().await.expect("the session is closed"), ShardInput::ConnClosed { .. }) {}
}

/// A fake remote node with one client. Returns the number of acknowledgements received until it disconnects.
async fn other_node(listener: TcpListener) -> usize {
    let (mut stream, _) = listener.accept().await.unwrap();
    let mut splitter = FrameSplitter::new(FrameLimits::connected(1 << 20));
    let mut buffer = BytesMut::new();
    let mut acks = 0;
    while stream.read_buf(&mut buffer).await.expect("the connection is not cut") > 0 {
        while let Some(frame) = splitter.next(&mut buffer).unwrap() {
            match decode_command(&frame.command).unwrap().command {
                Some(Command::Connect(_)) => {
                    send_command(&mut stream, &commands::connected("x", 21, 1 << 20, FeatureFlags::default())).await;
                }
                Some(Command::Subscribe(request)) => {
                    send_command(&mut stream, &commands::success(request.request_id)).await
                }
                Some(Command::Ack(_)) => {
                    acks += 1;
                    send_message(&mut stream).await;
                }
                _ => (),
            }
        }
    }
    acks
}

async fn send_command(stream: &mut TcpStream, command: &wire::pulsar::BaseCommand) {
    stream.write_all(&encode_command(command)).await.unwrap();
}

async fn send_message(stream: &mut TcpStream) {
    let id = commands::message_id(base::Position::new(base::LedgerId(7), 1));
    let mut out = Vec::new();
    encode_message(&commands::message(0, id, 0, Vec::new(), None, 1), &vec![0; 1000].into(), &mut out);
    for piece in out {
        stream.write_all(&piece).await.unwrap();
    }
}

/// More than a relay's channel holds.
const ACKS: usize = 180;

/// Starts [`other_node`] as the owner of the topic.
async fn legacy_owner() -> (LookupResult, JoinSet<usize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("pulsar://{}", listener.local_addr().unwrap());
    let mut others = JoinSet::new();
    others.spawn(other_node(listener));
    let urls = commands::BrokerUrls { plain: Some(url), ..Default::default() };
    (LookupResult { is_local: false, urls, ..local_owner() }, others)
}

#[tokio::test]
async fn a_cancelled_flush_loses_no_call_to_a_legacy_relay() {
    let (owner, mut others) = legacy_owner().await;
    let (mut client, _inputs) = consumer(owner).await;
    (0..ACKS).for_each(|_| acknowledge(&mut client));
    assert!(tokio::task::unconstrained(client.flush()).now_or_never().is_none());
    client.flush().await.unwrap();
    client.close().await;
    assert_eq!(others.join_next().await.unwrap().unwrap(), ACKS);
}

#[tokio::test]
async fn a_remote_node_receives_every_ack_of_a_client_that_disconnects_at_once() {
    let (owner, mut others) = legacy_owner().await;
    let (mut client, _inputs) = consumer(owner).await;
    let (to, _pieces) = mpsc::channel(1);
    let (sender, incoming) = mpsc::channel(ACKS);
    for _ in 0..ACKS {
        sender.send(InMessage::Message(r#"{"messageId":"7:1"}"#.into())).await.unwrap();
    }
    drop(sender);
    client.serve(to, incoming).await.unwrap();
    client.close().await;
    assert_eq!(others.join_next().await.unwrap().unwrap(), ACKS);
}

#[tokio::test]
async fn an_invalid_message_closes_the_session_without_waiting_for_the_client() {
    let (mut client, _inputs) = consumer(local_owner()).await;
    let (to, mut pieces) = mpsc::channel(1);
    let (sender, incoming) = mpsc::channel(1);
    sender.send(InMessage::Invalid("too large".to_owned())).await.unwrap();
    timeout(CLOSE_TIMEOUT, client.serve(to, incoming)).await.expect("it does not wait for the client").unwrap();
    assert!(matches!(pieces.recv().await, Some(OutMessage::Close { code: TOO_LARGE, .. })));
}
