//! Recognizes a PROXY protocol header in the first bytes of a connection.

use proxy_header::{Error, ParseConfig, ProxyHeader};
use std::net::SocketAddr;

/// Version 1 needs 107 bytes. Cloud load balancers add a few hundred bytes of TLVs to version 2.
pub(super) const HEADER_BYTES_MAX: usize = 4096;
/// Of versions 1 and 2. No client protocol starts with either.
const SIGNATURES: [&[u8]; 2] = [b"PROXY ", b"\r\n\r\n\0\r\nQUIT\n"];

/// What the first bytes of a connection are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Preamble {
    /// They belong to the client's protocol.
    Absent,
    /// They may be the start of a header.
    Incomplete,
    /// They have a header's signature, but are malformed or too long.
    Invalid,
    Header {
        length: usize,
        /// `None` for the proxy's own connections, such as health checks (`LOCAL` or `UNKNOWN`).
        client: Option<SocketAddr>,
    },
}

pub(super) fn parse(bytes: &[u8]) -> Preamble {
    if !SIGNATURES.iter().any(|signature| bytes.starts_with(signature)) {
        let may_become_one = SIGNATURES.iter().any(|signature| signature.starts_with(bytes));
        return if may_become_one { Preamble::Incomplete } else { Preamble::Absent };
    }
    let config = ParseConfig { include_tlvs: false, allow_v1: true, allow_v2: true };
    match ProxyHeader::parse(bytes, config) {
        Ok((header, length)) => {
            let source = header.proxied_address().map(|addresses| addresses.source);
            // A proxy that listens on `::` may report an IPv4 client as an IPv6 address.
            let client = source.map(|source| SocketAddr::new(source.ip().to_canonical(), source.port()));
            Preamble::Header { length, client }
        }
        Err(Error::BufferTooShort) if bytes.len() < HEADER_BYTES_MAX => Preamble::Incomplete,
        Err(_) => Preamble::Invalid,
    }
}
