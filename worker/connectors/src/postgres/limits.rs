//! Limits the size of a server's messages, which `tokio-postgres` would buffer without a bound.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, ReadBuf};

pub(crate) const MESSAGE_BYTES_MAX: usize = 128 << 20;
/// For the messages that the client keeps: those of the start-up, and parameters.
const RETAINED_BYTES_MAX: usize = 1 << 20;

pub(crate) struct Limited<R>(R, Framing);

#[derive(Default)]
struct Framing {
    header: Vec<u8>,
    body_left: usize,
    is_ready: bool,
    retained: usize,
}

impl Framing {
    fn inspect(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let skipped = self.body_left.min(bytes.len());
            let end = bytes.len().min(skipped + 5 - self.header.len());
            self.body_left -= skipped;
            self.header.extend_from_slice(&bytes[skipped..end]);
            bytes = &bytes[end..];
            let [tag, a, b, c, d] = self.header[..] else { continue };
            let length = u32::from_be_bytes([a, b, c, d]) as usize;
            self.is_ready |= tag == b'Z';
            self.retained += if !self.is_ready || tag == b'S' { length } else { 0 };
            if length < 4 || self.retained > RETAINED_BYTES_MAX {
                return Err(io::Error::other("the response is not PostgreSQL's protocol; check host and port"));
            }
            if length > MESSAGE_BYTES_MAX {
                return Err(io::Error::other("a row exceeds 128 MiB; make it smaller, then raise snapshotVersion"));
            }
            self.body_left = length - 4;
            self.header.clear();
        }
        Ok(())
    }
}

impl<R> Limited<R> {
    pub(crate) fn new(reader: R) -> Self {
        Self(reader, Framing::default())
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for Limited<R> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let start = buffer.filled().len();
        ready!(Pin::new(&mut self.0).poll_read(cx, buffer))?;
        Poll::Ready(self.1.inspect(&buffer.filled()[start..]).inspect_err(|_| buffer.set_filled(start)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_oversized_message_is_refused_however_reads_are_split() {
        for size in 1..20 {
            let mut framing = Framing::default();
            let mut inspect = |bytes: &[u8]| bytes.chunks(size).try_for_each(|part| framing.inspect(part));
            assert!(inspect(b"Z\0\0\0\x05Ic\0\0\0\x04D\0\0\0\x09\xff\xff\xff\xff\xff").is_ok());
            assert!(inspect(b"D\x7f\0\0\0").is_err());
        }
    }
}
