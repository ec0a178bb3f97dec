//! Requests with large bodies to one server that is no region. They carry no login of ours and follow no redirect.

use super::kept::Kept;
use super::{Answer, receive};
use crate::access::{Caller, Wire};
use crate::stream::Stream;
use std::io;
use std::time::Duration;
use tokio::io::AsyncWriteExt;

const ANSWER_BYTES_MAX: usize = 1 << 30;
const CONNECT_TIME_MAX: Duration = Duration::from_secs(10);
const TRANSFER_TIME_MAX: Duration = Duration::from_secs(300);

/// One server, and the connections to it.
#[derive(Debug)]
pub(crate) struct Transfers {
    /// `host:port`.
    server: String,
    wire: Wire,
    trust: Caller,
    kept: Kept,
}

/// One request. Its `Host` is among the headers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transfer<'a> {
    pub(crate) method: &'a str,
    pub(crate) target: &'a str,
    pub(crate) headers: &'a [(&'a str, &'a str)],
    pub(crate) body: &'a [u8],
}

impl Transfers {
    pub(crate) fn new(server: String, wire: Wire, trust: Caller) -> Self {
        Self { server, wire, trust, kept: Kept::default() }
    }

    /// Tries once.
    ///
    /// # Errors
    /// In words without the target, which may hold a signature.
    pub(crate) async fn send(&self, transfer: Transfer<'_>) -> io::Result<Answer> {
        let mut stream = match self.kept.take(self.wire, &self.server) {
            Some(stream) => stream,
            None => within(CONNECT_TIME_MAX, Box::pin(Stream::connect(&self.server, self.wire, &self.trust))).await?,
        };
        let Transfer { method, target, headers, body } = transfer;
        let headers: String = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        let head = format!("{method} {target} HTTP/1.1\r\n{headers}Content-Length: {}\r\n\r\n", body.len());
        let talk = async {
            let write = async {
                stream.write_all(head.as_bytes()).await?;
                stream.write_all(body).await?;
                stream.flush().await
            };
            // A server that refuses may hang up before it has read the body: its answer says more than the broken pipe.
            match (write.await, receive(&mut stream, ANSWER_BYTES_MAX).await) {
                (Ok(()), received) => received,
                (Err(_), Ok((answer, _))) if !answer.is_success() => Ok((answer, false)),
                (Err(error), _) => Err(error),
            }
        };
        let (answer, is_open) = within(TRANSFER_TIME_MAX, talk).await?;
        if is_open {
            self.kept.put(self.wire, &self.server, stream);
        }
        Ok(answer)
    }
}

async fn within<T>(longest: Duration, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let late = |_| io::Error::new(io::ErrorKind::TimedOut, format!("no answer within {} s", longest.as_secs()));
    tokio::time::timeout(longest, work).await.map_err(late)?
}
