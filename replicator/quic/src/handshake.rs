//! Application handshake on a new connection, which authenticates the peer's region.
//!
//! Each side opens its control stream with eight magic bytes, its process instance, and `Hello`. The dialler sends first; the
//! other side responds only if it keeps the connection. The name in `Hello` is checked against the TLS certificate, so a region
//! cannot impersonate another, even under a shared CA.

use crate::Peer;
use crate::peers::PeerTable;
use crate::tie_break::ConnectionKey;
use base::{RegionId, RegionName};
use bytes::{Buf, BytesMut};
use net::identity::PresentedChain;
use quinn::{Connection, ReadExactError, RecvStream, SendStream};
use rustls::pki_types::{CertificateDer, UnixTime};
use tokio::io::AsyncReadExt;
use wire::region::{REGION_PROTOCOL_VERSION, RegionFrame, RegionFrameSplitter};

const MAGIC: &[u8; 8] = b"MRDNGEO1";
/// Largest `Hello`, in bytes.
const HELLO_BYTES_MAX: u32 = 1024;

/// An authenticated connection, before the tie-break.
#[derive(Debug)]
pub(crate) struct Candidate {
    pub(crate) connection: Connection,
    pub(crate) key: ConnectionKey,
    /// `None` until `Hello` was sent, which the accepting side does only if it keeps the connection.
    pub(crate) control_send: Option<SendStream>,
    pub(crate) control_recv: RecvStream,
    /// Bytes read after the peer's `Hello`.
    pub(crate) leftover: BytesMut,
}

/// The identity that a peer claims.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PeerHello {
    pub(crate) instance: u64,
    pub(crate) region: RegionName,
    pub(crate) number: RegionId,
}

/// A handshake failure: a connection error, or a protocol error message.
#[derive(Debug)]
pub(crate) enum HandshakeError {
    Connection(quinn::ConnectionError),
    Protocol(String),
}

impl From<quinn::ConnectionError> for HandshakeError {
    fn from(error: quinn::ConnectionError) -> Self {
        Self::Connection(error)
    }
}

fn protocol_error<T>(text: impl Into<String>) -> Result<T, HandshakeError> {
    Err(HandshakeError::Protocol(text.into()))
}

/// Opens the control stream and sends `Hello`.
pub(crate) async fn send(connection: &Connection, hello: PeerHello) -> Result<SendStream, quinn::WriteError> {
    let mut stream = connection.open_uni().await?;
    // Control frames go before bulk data.
    let _ = stream.set_priority(1);
    let mut first = Vec::with_capacity(16);
    first.extend_from_slice(MAGIC);
    first.extend_from_slice(&hello.instance.to_be_bytes());
    let mut chunks = vec![first.into()];
    let PeerHello { region, number, .. } = hello;
    wire::region::encode(&RegionFrame::Hello { version: REGION_PROTOCOL_VERSION, region, number }, &mut chunks);
    stream.write_all_chunks(&mut chunks).await?;
    Ok(stream)
}

/// Reads the peer's `Hello` from the first stream that it opens.
pub(crate) async fn receive(connection: &Connection) -> Result<(PeerHello, RecvStream, BytesMut), HandshakeError> {
    let mut stream = connection.accept_uni().await?;
    let mut first = [0; 16];
    if let Err(error) = stream.read_exact(&mut first).await {
        return match error {
            ReadExactError::ReadError(quinn::ReadError::ConnectionLost(error)) => Err(error.into()),
            other => protocol_error(format!("its handshake is truncated: {other}")),
        };
    }
    let Some(instance) = first.strip_prefix(MAGIC).and_then(|rest| rest.first_chunk::<8>()) else {
        return protocol_error("it did not send a Meridian region handshake");
    };
    let mut splitter = RegionFrameSplitter::new(HELLO_BYTES_MAX);
    let mut buffer = BytesMut::with_capacity(256);
    let hello = loop {
        match splitter.next(&mut buffer) {
            Ok(Some(frame)) => break frame,
            Ok(None) if stream.read_buf(&mut buffer).await.is_ok_and(|n| n > 0) => (),
            Ok(None) => return protocol_error("its handshake is truncated"),
            Err(error) => return protocol_error(format!("its handshake is malformed: {error}")),
        }
    };
    match hello {
        RegionFrame::Hello { version: REGION_PROTOCOL_VERSION, region, number } => {
            let instance = instance.as_slice().get_u64();
            Ok((PeerHello { instance, region, number }, stream, buffer))
        }
        RegionFrame::Hello { version, .. } => protocol_error(format!(
            "it speaks version {version} of the region protocol, this side {REGION_PROTOCOL_VERSION}"
        )),
        _ => protocol_error("it does not begin with Hello"),
    }
}

/// Checks a `Hello` against the peer table and the presented certificate.
pub(crate) fn check<'a>(hello: &PeerHello, connection: &Connection, table: &'a PeerTable) -> Result<&'a Peer, String> {
    let Some(peer) = table.get(&hello.region) else {
        return Err(format!("region {} is not a peer here", hello.region));
    };
    if peer.number != hello.number {
        let expected = peer.number;
        let found = hello.number;
        return Err(format!("region {} has number {expected} here and calls itself {found}", peer.region));
    }
    let identity = connection.peer_identity().and_then(|any| any.downcast::<Vec<CertificateDer<'static>>>().ok());
    let chain = identity.unwrap_or_default();
    let Some((leaf, intermediates)) = chain.split_first() else {
        return Err("no certificate was presented".to_owned());
    };
    let presented = PresentedChain { leaf, intermediates, now: UnixTime::now() };
    match peer.trust.verify(&peer.region, presented, &net::identity::provider()) {
        Ok(()) => Ok(peer),
        Err(error) => Err(format!("the certificate is not one of region {}: {error}", peer.region)),
    }
}
