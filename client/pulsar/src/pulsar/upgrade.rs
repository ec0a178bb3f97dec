//! Switches a new connection to a node's admin port from HTTP to Pulsar's protocol.

use crate::stream::{Stream, explain};
use std::io;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const PATH: &str = "/admin/v2/meridian/pulsar";
const HEAD_BYTES_MAX: usize = 8 << 10;

pub(super) async fn request(stream: &mut Stream, authority: &str) -> io::Result<()> {
    let request = format!("GET {PATH} HTTP/1.1\r\nHost: {authority}\r\nConnection: upgrade\r\nUpgrade: pulsar\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    stream.flush().await?;

    // The server sends nothing after the head until the client has, so no Pulsar frame can be read here.
    let mut head = Vec::new();
    while !head.windows(4).any(|bytes| bytes == b"\r\n\r\n") {
        if head.len() > HEAD_BYTES_MAX || stream.read_buf(&mut head).await.map_err(explain)? == 0 {
            return Err(io::Error::other("the server sent no HTTP response: is this its admin port?"));
        }
    }

    let head = String::from_utf8_lossy(&head);
    match head.split(' ').nth(1).and_then(|status| status.parse::<u16>().ok()) {
        Some(101) => Ok(()),
        status => Err(io::Error::other(format!(
            "this port does not carry Pulsar's protocol (HTTP {}): it needs a current version of Meridian with its \
             Pulsar port open, and no HTTP proxy in between; or use a pulsar:// URL",
            status.unwrap_or_default()
        ))),
    }
}
