//! Tests of the whole service on a simulated host, and their client.

mod bad_input;
mod channels;
mod connections;

use crate::queues::Message;
use crate::v091::fields::Reader;
use crate::v091::frame::{self, Frame, Kind, PROTOCOL_HEADER, method, short};
use crate::v091::limits::FRAME_BYTES_MAX;
use amq_protocol::protocol::{AMQPClass, basic, channel, connection, queue};
use service::ClientId;
use service::testing::TestHost;

/// The frame of a method on a channel. Omitted fields have their defaults.
macro_rules! command {
    ($number:expr, $class:ident, $module:ident :: $name:ident $(, $field:ident = $value:expr)*) => {{
        #[allow(clippy::needless_update)]
        let method = crate::v091::frame::method!($class, $module::$name { $($field: $value,)* ..Default::default() });
        let mut out = Vec::new();
        crate::v091::frame::put_method(&mut out, $number, &method);
        out
    }};
}
use command;

fn greeting(mechanism: &str, response: &[u8], virtual_host: &str) -> Vec<u8> {
    let start = command!(0, Connection, connection::StartOk, mechanism = short(mechanism), response = response.into());
    let tune = command!(0, Connection, connection::TuneOk, heartbeat = 10);
    let open = command!(0, Connection, connection::Open, virtual_host = short(virtual_host));
    [PROTOCOL_HEADER, &start, &tune, &open].concat()
}

fn declare(name: &str) -> Vec<u8> {
    command!(1, Queue, queue::Declare, queue = short(name), durable = true, nowait = true)
}

fn publish_message(key: &str, message: &Message) -> Vec<u8> {
    let mut out = command!(1, Basic, basic::Publish, routing_key = short(key), mandatory = true);
    frame::put_content(&mut out, 1, message, FRAME_BYTES_MAX);
    out
}

fn publish(key: &str, size: usize) -> Vec<u8> {
    publish_message(key, &Message { body: vec![7; size].into(), ..Message::default() })
}

#[derive(Default)]
struct Output {
    methods: Vec<AMQPClass>,
    /// Without their bodies.
    messages: Vec<Message>,
}

impl Output {
    fn parse(mut bytes: &[u8]) -> Self {
        let mut output = Self::default();
        while !bytes.is_empty() {
            let frame = Frame::parse(bytes, FRAME_BYTES_MAX - frame::OVERHEAD).unwrap().unwrap();
            if frame.kind == Kind::Method {
                output.methods.push(frame.decode().unwrap().0);
            } else if frame.kind == Kind::Header {
                let mut message = Message::default();
                crate::v091::properties::decode(Reader(&frame.payload[12..]), &mut message).unwrap();
                output.messages.push(message);
            }
            bytes = &bytes[frame.size()..];
        }
        output
    }

    fn close_code(&self) -> Option<u16> {
        self.methods.iter().find_map(|method| match method {
            AMQPClass::Channel(channel::AMQPMethod::Close(close)) => Some(close.reply_code),
            AMQPClass::Connection(connection::AMQPMethod::Close(close)) => Some(close.reply_code),
            _ => None,
        })
    }
}

/// A client with channel 1 open and the queue `q` declared.
fn connect(host: &mut TestHost) -> ClientId {
    let client = host.connect(crate::handshake(false), &greeting("PLAIN", b"\0guest\0guest", "/")).unwrap();
    let output = call(host, client, &[command!(1, Channel, channel::Open), declare("q")]);
    assert_eq!(output.methods.last(), Some(&method!(Channel, channel::OpenOk {})));
    client
}

fn start(seed: u64) -> (TestHost, ClientId) {
    let mut host = TestHost::new(crate::service, seed);
    let client = connect(&mut host);
    (host, client)
}

fn call(host: &mut TestHost, client: ClientId, commands: &[Vec<u8>]) -> Output {
    host.send(client, &commands.concat());
    host.settle();
    Output::parse(&host.receive(client))
}

/// The durable messages of a queue that are not acknowledged.
fn stored(host: &TestHost, queue: &str) -> usize {
    host.env.topics.by_name[queue].subscriptions.values().map(|ids| ids.len()).sum()
}
