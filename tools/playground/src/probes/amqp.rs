//! Publishes one message to a durable queue over AMQP 0-9-1, and waits for its confirm.

use super::{Attempt, NAMESPACE, NodeSpec, PAYLOAD};
use amq_protocol::frame::{AMQPContentHeader, AMQPFrame, ProtocolVersion, gen_frame, parse_frame};
use amq_protocol::protocol::{AMQPClass, BasicProperties, basic, channel, confirm, connection, queue};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const QUEUE: &str = "amqp-probe";
const FRAME_BYTES_MAX: u32 = 1 << 16;
/// A frame's type, channel and size.
const HEADER_BYTES: usize = 7;
const PERSISTENT: u8 = 2;

pub(super) async fn publish(node: &NodeSpec, password: &str) -> Attempt {
    let mut stream = TcpStream::connect(("127.0.0.1", node.amqp_port)).await?;
    let on_connection = |method| AMQPFrame::Method(0, AMQPClass::Connection(method));
    let on_channel = |method| AMQPFrame::Method(1, method);
    let mechanism = "PLAIN".into();
    let response = format!("\0{NAMESPACE}\0{password}").as_str().into();
    let login = connection::StartOk { mechanism, response, ..Default::default() };
    let tune = connection::TuneOk { channel_max: 1, frame_max: FRAME_BYTES_MAX, heartbeat: 0 };
    let open = connection::Open { virtual_host: NAMESPACE.into() };
    let declare = queue::Declare { queue: QUEUE.into(), durable: true, ..Default::default() };
    let publish = basic::Publish { routing_key: QUEUE.into(), ..Default::default() };
    let properties = BasicProperties::default().with_delivery_mode(PERSISTENT);
    let header = AMQPContentHeader { class_id: basic::CLASS_ID, body_size: PAYLOAD.len() as u64, properties };
    let requests = [
        vec![AMQPFrame::ProtocolHeader(ProtocolVersion::amqp_0_9_1())],
        vec![on_connection(connection::AMQPMethod::StartOk(login))],
        vec![on_connection(connection::AMQPMethod::TuneOk(tune)), on_connection(connection::AMQPMethod::Open(open))],
        vec![on_channel(AMQPClass::Channel(channel::AMQPMethod::Open(Default::default())))],
        vec![on_channel(AMQPClass::Confirm(confirm::AMQPMethod::Select(Default::default())))],
        vec![on_channel(AMQPClass::Queue(queue::AMQPMethod::Declare(declare)))],
    ];
    for request in requests {
        call(&mut stream, &request).await?;
    }
    let method = on_channel(AMQPClass::Basic(basic::AMQPMethod::Publish(publish)));
    match call(&mut stream, &[method, AMQPFrame::Header(1, header), AMQPFrame::Body(1, PAYLOAD.to_vec())]).await? {
        AMQPFrame::Method(_, AMQPClass::Basic(basic::AMQPMethod::Ack(_))) => Ok(()),
        other => Err(format!("unexpected {other:?}").into()),
    }
}

/// Sends the frames, and returns the next one of the server.
async fn call(stream: &mut TcpStream, frames: &[AMQPFrame]) -> Attempt<AMQPFrame> {
    let append = |bytes: Vec<u8>, frame| gen_frame(frame)(bytes.into()).map(|written| written.write);
    let request = frames.iter().try_fold(Vec::new(), append).map_err(|error| error.to_string())?;
    stream.write_all(&request).await?;
    let mut header = [0; HEADER_BYTES];
    stream.read_exact(&mut header).await?;
    let [_, _, _, size @ ..] = header;
    let mut response = header.to_vec();
    // One more byte ends the frame.
    stream.take(u64::from(u32::from_be_bytes(size).min(FRAME_BYTES_MAX)) + 1).read_to_end(&mut response).await?;
    match parse_frame(&response[..]).map_err(|error| error.to_string())?.1 {
        AMQPFrame::Method(_, AMQPClass::Connection(connection::AMQPMethod::Close(close))) => {
            Err(close.reply_text.to_string().into())
        }
        frame => Ok(frame),
    }
}
