//! Reads a connection's first frame ahead, to find the shard that the client wants.
//!
//! A client that can reach only the node's own port uses it as a proxy: its `CONNECT` names the address of a shard. That shard
//! still validates the frame and the address.

use bytes::BytesMut;
use net::transport::SocketReader;
use wire::frame::{FrameLimits, FrameSplitter, RawFrame, decode_command};
use wire::pulsar::base_command::Command;

const READ_BYTES: usize = 4096;

/// Returns the bytes that were read, and the port that they name, if any. `None`: the client has disconnected.
pub(super) async fn read(reader: &mut SocketReader) -> Option<(BytesMut, Option<u16>)> {
    let mut splitter = FrameSplitter::new(FrameLimits::HANDSHAKE);
    let mut all = BytesMut::new();
    let mut unsplit = BytesMut::new();
    loop {
        all.reserve(READ_BYTES);
        let read = reader.read(&mut all, READ_BYTES).await.ok().filter(|read| *read > 0)?;
        unsplit.extend_from_slice(&all[all.len() - read..]);
        if let Some(frame) = splitter.next(&mut unsplit).transpose() {
            return Some((all, frame.ok().as_ref().and_then(target_port)));
        }
    }
}

fn target_port(frame: &RawFrame) -> Option<u16> {
    let Command::Connect(connect) = decode_command(&frame.command).ok()?.command? else { return None };
    connect.proxy_to_broker_url?.trim_end_matches('/').rsplit_once(':')?.1.parse().ok()
}
