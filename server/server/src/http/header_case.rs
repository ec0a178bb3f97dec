//! Letter case of one response header: Pulsar's Java admin client finds a message's properties only under exactly [`PROPERTY`].
//!
//! hyper writes header names in lower case, unless the response carries the private extension in which hyper records the case of
//! a message that it parsed. To obtain that extension, hyper is given one response to parse in memory.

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

/// Makes hyper write the header in Pulsar's letter case.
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
