//! Inline writes, queuing and ordering in the write buffer.

use super::*;
use crate::acceptor::tests::secure_pair;
use crate::handshake_limiter::{HandshakeLimiter, HandshakeLimits};
use std::net::IpAddr;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};

fn write_buffer() -> Arc<WriteBuffer> {
    let limiter = HandshakeLimiter::new("test", HandshakeLimits { total_max: 1, per_address_max: 1 });
    WriteBuffer::new(limiter.admit(IpAddr::from([127, 0, 0, 1])))
}

fn one(bytes: usize) -> Outgoing {
    Outgoing::One(Bytes::from(vec![7; bytes]))
}

/// A socket and its peer's.
async fn pair() -> (Arc<Socket>, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    (Arc::clone(Socket::plain(near).unwrap().socket()), listener.accept().await.unwrap().0)
}

#[tokio::test]
async fn a_small_response_is_written_inline_through_a_lent_socket() {
    let (near, mut far) = pair().await;
    let outlet = write_buffer();
    assert!(outlet.lend(&near));
    let two = Outgoing::Two(Bytes::from_static(b"head"), Bytes::from_static(b"body"));
    assert_eq!(outlet.push_all([one(3), two].into_iter()), 11);
    let mut seen = [0; 11];
    far.read_exact(&mut seen).await.unwrap();
    assert_eq!(&seen, b"\x07\x07\x07headbody");
    assert!(outlet.is_idle());
}

#[tokio::test]
async fn a_socket_is_not_lent_while_the_writer_holds_bytes() {
    let (near, _far) = pair().await;
    let outlet = write_buffer();
    assert_eq!(outlet.push_all([one(1)].into_iter()), 0);
    assert!(!outlet.lend(&near), "WriteBuffer I2: a byte waits");
    assert_eq!(outlet.take().len(), 1);
    assert!(!outlet.lend(&near), "WriteBuffer I2: the writer has not come back");
    assert!(outlet.take().is_empty() && outlet.lend(&near));
    assert_eq!(outlet.push_all([one(1)].into_iter()), 1);
}

#[tokio::test]
async fn large_data_is_queued_and_not_overtaken() {
    let (near, _far) = pair().await;
    let outlet = write_buffer();
    assert!(outlet.lend(&near));
    assert_eq!(outlet.push_all([one(1 << 20)].into_iter()), 0);
    assert_eq!(outlet.push_all([one(1)].into_iter()), 0, "WriteBuffer I2");
    outlet.reclaim();
    assert_eq!(outlet.take().len(), 2);
}

#[tokio::test]
async fn a_stalled_peer_never_blocks_and_is_aborted_beyond_the_limit() {
    let (near, _far) = pair().await;
    let outlet = write_buffer();
    assert!(outlet.lend(&near));
    let mut left = 0;
    while outlet.is_idle() {
        left += outlet.push_all([one(16 << 10)].into_iter());
    }
    assert!(left > 0, "the socket's buffer took some");
    let _ = outlet.push_all([one(QUEUED_BYTES_MAX as usize - (16 << 10))].into_iter());
    assert!(!outlet.is_aborted());
    let _ = outlet.push_all([one(16 << 10), one(1)].into_iter());
    assert!(outlet.is_aborted(), "WriteBuffer I1");
}

#[tokio::test]
async fn under_tls_a_record_that_is_half_sent_is_the_writers_and_nothing_overtakes_it() {
    let (mut far, near) = secure_pair().await;
    let outlet = write_buffer();
    let near = near.socket();
    assert!(outlet.lend(near));
    let mut pushed = 0_u32;
    while outlet.is_idle() {
        pushed += 1;
        let receipt = Outgoing::One(Bytes::from(pushed.to_be_bytes().repeat(2500)));
        assert_eq!(outlet.push_all([receipt].into_iter()), 10_000, "it is sealed, if not sent");
    }
    assert_eq!(outlet.push_all([one(4)].into_iter()), 0, "WriteBuffer I2: the session holds something");
    outlet.reclaim();
    assert!(!outlet.lend(near), "WriteBuffer I2");
    let writing = async {
        near.write(&mut VecDeque::new()).await.unwrap();
        let waiting = outlet.take();
        assert_eq!(waiting.len(), 1);
        near.write(&mut VecDeque::from([Bytes::from_static(b"last")])).await.unwrap();
        assert!(outlet.take().is_empty() && outlet.lend(near));
    };
    let reading = async {
        let mut seen = BytesMut::new();
        let all = pushed as usize * 10_000 + 4;
        while seen.len() < all {
            seen.reserve(65_536);
            assert!(far.read(&mut seen, 65_536).await.unwrap() > 0);
        }
        seen
    };
    let ((), seen) = tokio::join!(writing, reading);
    let expected: Vec<u8> = (1..=pushed).flat_map(|number| number.to_be_bytes().repeat(2500)).collect();
    assert!(seen[..expected.len()] == expected && seen.ends_with(b"last"));
}
