//! Both kinds of connection over loopback.

use super::{BufferLimits, InlineWrite, Socket, SocketReader, Stream, TlsSide, WriteStatus};
use crate::transport::testing::{configs, name};
use bytes::{Bytes, BytesMut};
use rustls::version::{TLS12, TLS13};
use std::collections::VecDeque;
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const BUFFER_LIMITS: BufferLimits =
    BufferLimits { handshake_bytes_max: 40 * 1024, read_bytes_max: 64 * 1024, ciphertext_bytes_max: 64 * 1024 };

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Plain,
    Tls12,
    Tls13,
}

const KINDS: [Kind; 3] = [Kind::Plain, Kind::Tls12, Kind::Tls13];

async fn tcp_pair() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    (near, listener.accept().await.unwrap().0)
}

/// The client and server ends of a connection.
async fn pair(kind: Kind) -> (SocketReader, SocketReader) {
    let (near, far) = tcp_pair().await;
    let (client, server) = match kind {
        Kind::Plain => return (Socket::plain(near).unwrap(), Socket::plain(far).unwrap()),
        Kind::Tls12 => configs(&TLS12),
        Kind::Tls13 => configs(&TLS13),
    };
    let ends = (TlsSide::client(client, name()).unwrap(), TlsSide::server(server).unwrap());
    let (near, far) = tokio::join!(Socket::open(near, ends.0, BUFFER_LIMITS), Socket::open(far, ends.1, BUFFER_LIMITS));
    (near.unwrap(), far.unwrap())
}

fn body(bytes: u32) -> Vec<u8> {
    (0..bytes).map(|at| (at / 7).to_le_bytes()[0]).collect()
}

/// Exactly so many bytes, asked for in pieces of `step`.
async fn read_exactly(reader: &mut SocketReader, bytes: usize, step: usize) -> Vec<u8> {
    let mut out = BytesMut::new();
    while out.len() < bytes {
        let asked = step.min(bytes - out.len());
        out.reserve(asked);
        let read = reader.read(&mut out, asked).await.unwrap();
        assert!((1..=asked).contains(&read));
    }
    out.to_vec()
}

#[tokio::test]
async fn bytes_keep_their_order_when_the_other_side_takes_them_late_and_in_odd_pieces() {
    for kind in KINDS {
        let (near, mut far) = pair(kind).await;
        // Write inline until the socket is full, possibly in the middle of a record.
        let mut sent = Vec::new();
        let mut number = 0_u8;
        loop {
            number = number.wrapping_add(1);
            let piece = vec![number; 10_000];
            let InlineWrite { bytes, needs_flush } = near.socket().write_inline(&piece);
            sent.extend_from_slice(&piece[..bytes]);
            assert!(bytes == piece.len() || kind == Kind::Plain, "a session takes all or fails");
            if needs_flush || bytes < piece.len() {
                break;
            }
        }
        // Then write more with regular writes.
        let more = body(3_000_000);
        sent.extend_from_slice(&more);
        let mut pieces: VecDeque<Bytes> = more.chunks(70_001).map(Bytes::copy_from_slice).collect();
        assert_ne!(near.socket().write_some(&mut pieces).unwrap(), WriteStatus::All);
        let (seen, written) =
            tokio::join!(read_exactly(&mut far, sent.len(), 33_333), near.socket().write(&mut pieces));
        written.unwrap();
        assert!(seen == sent, "{kind:?}");
    }
}

#[tokio::test]
async fn a_connection_moves_to_another_runtime_with_everything_that_has_arrived() {
    for kind in KINDS {
        let (near, mut far) = pair(kind).await;
        let sent = body(50_000);
        near.socket().write(&mut VecDeque::from([Bytes::from(sent.clone())])).await.unwrap();
        let mut seen = read_exactly(&mut far, 10, 10).await;
        let there = move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap();
            runtime.block_on(async {
                let mut here = far.migrate().unwrap();
                here.readable().await.unwrap();
                let rest = read_exactly(&mut here, 50_000 - 10, 20_000).await;
                here.socket().write(&mut VecDeque::from([Bytes::from_static(b"from there")])).await.unwrap();
                (here, rest)
            })
        };
        let (there, rest) = std::thread::spawn(there).join().unwrap();
        seen.extend(rest);
        assert!(seen == sent, "{kind:?}");
        let mut near = near;
        let mut back = there.migrate().unwrap();
        assert_eq!(read_exactly(&mut near, 10, 10).await, b"from there");
        near.socket().write(&mut VecDeque::from([Bytes::from_static(b"and on")])).await.unwrap();
        assert_eq!(read_exactly(&mut back, 6, 6).await, b"and on");
    }
}

#[tokio::test]
async fn readable_does_not_wait_while_data_is_buffered() {
    for kind in KINDS {
        let (near, mut far) = pair(kind).await;
        let sent = body(40_000);
        near.socket().write(&mut VecDeque::from([Bytes::from(sent.clone())])).await.unwrap();
        let mut seen = Vec::new();
        while seen.len() < sent.len() {
            // The socket signals readiness once; after that only the reader knows about buffered data.
            tokio::time::timeout(Duration::from_secs(5), far.readable()).await.expect("SocketReader I1").unwrap();
            let mut few = [0; 1000];
            match far.try_read(&mut &mut few[..]) {
                Ok(read) => seen.extend_from_slice(&few[..read]),
                Err(error) => assert_eq!(error.kind(), io::ErrorKind::WouldBlock),
            }
        }
        assert!(seen == sent, "{kind:?}");
    }
}

#[tokio::test]
async fn an_idle_connection_holds_no_memory_and_a_stalled_one_stays_within_the_limit() {
    for kind in KINDS {
        let (near, mut far) = pair(kind).await;
        near.socket().write(&mut VecDeque::from([Bytes::from(body(300_000))])).await.unwrap();
        read_exactly(&mut far, 300_000, 7_000).await;
        let nothing = far.try_read(&mut BytesMut::with_capacity(10)).unwrap_err();
        assert_eq!(nothing.kind(), io::ErrorKind::WouldBlock);
        assert_eq!((near.memory(), far.memory()), ((0, 0), (0, 0)), "{kind:?}");
        let mut pieces = VecDeque::from([Bytes::from(vec![0; 50_000_000])]);
        assert!(!near.socket().write_now(&mut pieces).unwrap(), "nobody reads it");
        assert!(near.memory().1 <= BUFFER_LIMITS.ciphertext_bytes_max, "{kind:?}: {}", near.memory().1);
    }
}

#[tokio::test]
async fn a_clean_close_differs_from_a_lost_connection_under_tls() {
    for kind in KINDS {
        let (near, mut far) = pair(kind).await;
        near.socket().write(&mut VecDeque::from([Bytes::from_static(b"last words")])).await.unwrap();
        near.socket().finish().await.unwrap();
        assert_eq!(read_exactly(&mut far, 10, 10).await, b"last words");
        let mut out = BytesMut::with_capacity(10);
        let end = far.read(&mut out, 10).await;
        match kind {
            Kind::Plain => assert_eq!(end.unwrap_err().kind(), io::ErrorKind::UnexpectedEof),
            Kind::Tls12 | Kind::Tls13 => assert_eq!(end.unwrap(), 0),
        }
        let (near, mut far) = pair(kind).await;
        drop(near);
        let lost = far.read(&mut out, 10).await.unwrap_err().kind();
        // Closing with unread data resets the connection.
        assert!([io::ErrorKind::UnexpectedEof, io::ErrorKind::ConnectionReset].contains(&lost), "{kind:?}: {lost}");
    }
}

#[tokio::test]
async fn a_handshake_without_end_is_refused_at_its_bound() {
    let (mut near, far) = tcp_pair().await;
    let (_, server) = configs(&TLS13);
    let opening = Socket::open(far, TlsSide::server(server).unwrap(), BUFFER_LIMITS);
    // Records of a handshake message that declares 65,535 bytes.
    let mut record = vec![22, 3, 1, 64, 0, 1, 0, 255, 255];
    record.resize(5 + 16 * 1024, 0);
    let speaking = async {
        for _ in 0..3 {
            near.write_all(&record).await.unwrap();
            record[5..9].fill(0);
        }
    };
    let error = tokio::join!(opening, speaking).0.unwrap_err();
    assert!(error.to_string().contains("exceeds the size limit"), "{error}");
}

#[tokio::test]
async fn the_certificates_of_the_other_side_are_known() {
    let (near, far) = pair(Kind::Tls13).await;
    let shown_to_near = near.socket().certificates();
    let shown_to_far = far.socket().certificates();
    assert!(shown_to_near.len() == 1 && shown_to_far.len() == 1 && shown_to_near != shown_to_far);
    assert!(pair(Kind::Plain).await.1.socket().certificates().is_empty());
}

#[tokio::test]
async fn a_lingering_close_delivers_the_error_despite_unread_input() {
    for _ in 0..20 {
        let (near, far) = pair(Kind::Plain).await;
        let last_words = async {
            far.socket().write(&mut VecDeque::from([Bytes::from_static(b"no")])).await.unwrap();
            far.lingering_close().await;
        };
        let mut near = near;
        let hearing = async {
            near.socket().write(&mut VecDeque::from([Bytes::from(body(100_000))])).await.unwrap();
            let heard = read_exactly(&mut near, 2, 2).await;
            drop(near);
            heard
        };
        assert_eq!(tokio::join!(last_words, hearing).1, b"no");
    }
}

#[tokio::test]
async fn a_library_reads_and_writes_either_kind_as_a_stream() {
    for kind in KINDS {
        let (near, far) = pair(kind).await;
        let mut near = Stream::new(near);
        let mut far = Stream::new(far);
        let sent = body(1_000_000);
        let there = async {
            near.write_all(&sent).await.unwrap();
            near.shutdown().await.unwrap();
            let mut answer = Vec::new();
            near.read_to_end(&mut answer).await.unwrap();
            answer
        };
        let here = async {
            let mut seen = Vec::new();
            far.read_to_end(&mut seen).await.unwrap();
            assert!(seen == sent, "{kind:?}");
            far.write_all(b"thanks").await.unwrap();
            far.shutdown().await.unwrap();
        };
        assert_eq!(tokio::join!(there, here).0, b"thanks");
    }
}
