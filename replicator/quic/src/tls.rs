//! Mutual TLS 1.3: the dialler and the listener each verify the other's certificate.
//!
//! Certificates are checked against the peers' trust settings at the time of the handshake. The TLS settings come from
//! `identity`.

use crate::peers::PeerTable;
use crate::{Identity, OpenError, Trust};
use base::RegionName;
use net::identity::{CertificatePolicy, PresentedChain, RegionVerifier, Verifier};
use quinn::crypto::rustls::{HandshakeData, QuicClientConfig, QuicServerConfig};
use rustls::CertificateError;
use rustls::crypto::CryptoProvider;
use std::sync::Arc;
use tokio::sync::watch;
use wire::region::{BASE_LANE, LANES_MAX, Lane};

/// ALPN protocols in order of preference. A peer that supports none is not a Meridian region.
const PROTOCOLS: [&[u8]; 3] = [b"meridian-geo/3", b"meridian-geo/2", b"meridian-geo/1"];

/// The negotiated protocol version. A peer would treat a frame of a later version as corruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Protocol {
    /// Links and policies.
    V1,
    /// Adds ack sync, routing and compressed entries.
    V2,
    /// Adds non-persistent messages.
    V3,
}

fn negotiated(connection: &quinn::Connection) -> Vec<u8> {
    let data = connection.handshake_data().and_then(|any| any.downcast::<HandshakeData>().ok());
    data.and_then(|data| data.protocol).unwrap_or_default()
}

/// The version negotiated on a connection.
pub(crate) fn protocol(connection: &quinn::Connection) -> Protocol {
    let chosen = negotiated(connection);
    match PROTOCOLS.iter().position(|protocol| chosen.starts_with(protocol)) {
        Some(0) => Protocol::V3,
        Some(1) => Protocol::V2,
        Some(_) | None => Protocol::V1,
    }
}

/// The lane that the dialler asked for.
pub(crate) fn lane(connection: &quinn::Connection) -> Lane {
    let chosen = negotiated(connection);
    (0..LANES_MAX).find(|lane| protocols(*lane).contains(&chosen)).unwrap_or(BASE_LANE)
}

/// A further lane has a protocol name of its own. An older region therefore refuses it, instead of replacing its only connection.
fn protocols(lane: Lane) -> Vec<Vec<u8>> {
    if lane == BASE_LANE {
        PROTOCOLS.iter().map(|protocol| protocol.to_vec()).collect()
    } else {
        vec![[PROTOCOLS[0], format!("/lane{lane}").as_bytes()].concat()]
    }
}

/// The listener's TLS configuration: accepts any configured peer.
pub(crate) fn server_config(
    identity: &Identity,
    peers: watch::Receiver<Arc<PeerTable>>,
) -> Result<QuicServerConfig, OpenError> {
    let verifier = Arc::new(Verifier::of(AnyPeer(peers)));
    let config = net::identity::server_config(identity, verifier, PROTOCOLS[0]);
    let mut config = config.map_err(|rule| OpenError::Identity { rule })?;
    config.alpn_protocols = (0..LANES_MAX).flat_map(protocols).collect();
    QuicServerConfig::try_from(config).map_err(|error| OpenError::Identity { rule: error.to_string() })
}

/// The dialler's TLS configuration: accepts only this region.
pub(crate) fn client_config(
    identity: &Identity,
    region: &RegionName,
    trust: &Trust,
    lane: Lane,
) -> Result<QuicClientConfig, String> {
    let verifier = RegionVerifier::new(region.clone(), trust.clone());
    let mut config = net::identity::client_config(identity, verifier, PROTOCOLS[0])?;
    config.alpn_protocols = protocols(lane);
    QuicClientConfig::try_from(config).map_err(|error| error.to_string())
}

/// Accepts the certificate of any peer; the region in its `Hello` is later checked against the certificate.
#[derive(Debug)]
struct AnyPeer(watch::Receiver<Arc<PeerTable>>);

impl CertificatePolicy for AnyPeer {
    fn check(&self, chain: PresentedChain<'_>, provider: &Arc<CryptoProvider>) -> Result<(), rustls::Error> {
        let table = Arc::clone(&self.0.borrow());
        let mut reason = rustls::Error::from(CertificateError::UnknownIssuer);
        for peer in table.iter() {
            match peer.trust.verify(&peer.region, chain, provider) {
                Ok(()) => return Ok(()),
                Err(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer)) => (),
                Err(error) => reason = error, // A trusted CA, but expired or with another name: the more specific error.
            }
        }
        Err(reason)
    }
}
