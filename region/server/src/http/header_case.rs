//! The one header whose letter case matters: Pulsar's Java admin client finds the properties of a message only under
//! [`PROPERTY`], spelled exactly so.
//!
//! hyper writes names in lower case, unless an answer carries the extension in which it has noted the spelling of a message
//! that it read, as for a proxy. Nobody else can make that extension, so hyper is given one answer to read, in memory.

use axum::body::Body;
use axum::http::{Extensions, Request};
use axum::response::Response;
use hyper::client::conn::http1::Builder;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::sync::OnceCell;

const PROPERTY: &str = "X-Pulsar-PROPERTY";
/// Holds the whole exchange.
const PIPE_BYTES: usize = 256;

/// The same answer, to be written with Pulsar's spelling.
pub(super) async fn apply(mut response: Response) -> Response {
    static SPELLING: OnceCell<Option<Extensions>> = OnceCell::const_new();
    if response.headers().contains_key(PROPERTY)
        && let Some(extension) = SPELLING.get_or_init(|| Box::pin(build_extension())).await
    {
        response.extensions_mut().extend(extension.clone());
    }
    response
}

async fn build_extension() -> Option<Extensions> {
    let (near, mut far) = duplex(PIPE_BYTES);
    let (mut sender, connection) =
        Builder::new().preserve_header_case(true).handshake(TokioIo::new(near)).await.ok()?;
    let answering = async {
        far.read_u8().await?;
        far.write_all(format!("HTTP/1.1 204 No Content\r\n{PROPERTY}: -\r\nconnection: close\r\n\r\n").as_bytes()).await
    };
    let (answer, ..) = tokio::join!(sender.send_request(Request::new(Body::empty())), connection, answering);
    Some(answer.ok()?.into_parts().0.extensions)
}
