//! TLS 1.3 both ways: who dials checks whom it reached, who is dialled checks who came.
//!
//! **What**  Certificates are checked against the peers' trust as it is at the moment of the handshake. The settings of TLS
//! are those of `identity`.

use crate::peers::PeerTable;
use crate::{Identity, OpenError, Trust};
use base::RegionName;
use identity::{CertificatePolicy, PresentedChain, RegionVerifier, Verifier};
use quinn::crypto::rustls::{HandshakeData, QuicClientConfig, QuicServerConfig};
use rustls::CertificateError;
use rustls::crypto::CryptoProvider;
use std::sync::Arc;
use tokio::sync::watch;

/// Chosen by both sides in the handshake: the first that both know. Anything else is no Meridian region.
const PROTOCOLS: [&[u8]; 3] = [b"meridian-geo/3", b"meridian-geo/2", b"meridian-geo/1"];

/// Which frames the other side reads; to one that does not know it, a frame would be damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Protocol {
    /// Links and policies.
    V1,
    /// Also what regions tell each other of subscriptions and of ways, and packed entries.
    V2,
    /// Also messages that are not stored.
    V3,
}

/// What both sides have agreed on.
pub(crate) fn protocol(connection: &quinn::Connection) -> Protocol {
    let data = connection.handshake_data().and_then(|any| any.downcast::<HandshakeData>().ok());
    let chosen = data.and_then(|data| data.protocol).unwrap_or_default();
    match PROTOCOLS.iter().position(|protocol| **protocol == chosen) {
        Some(0) => Protocol::V3,
        Some(1) => Protocol::V2,
        Some(_) | None => Protocol::V1,
    }
}

fn protocols() -> Vec<Vec<u8>> {
    PROTOCOLS.iter().map(|protocol| protocol.to_vec()).collect()
}

/// What a listener presents and whom it lets in: any of the peers.
pub(crate) fn server_config(
    identity: &Identity,
    peers: watch::Receiver<Arc<PeerTable>>,
) -> Result<QuicServerConfig, OpenError> {
    let verifier = Arc::new(Verifier::of(AnyPeer(peers)));
    let config = identity::server_config(identity, verifier, PROTOCOLS[0]);
    let mut config = config.map_err(|rule| OpenError::Identity { rule })?;
    config.alpn_protocols = protocols();
    QuicServerConfig::try_from(config).map_err(|error| OpenError::Identity { rule: error.to_string() })
}

/// What a dialler presents and whom it accepts: this one region.
pub(crate) fn client_config(
    identity: &Identity,
    region: &RegionName,
    trust: &Trust,
) -> Result<QuicClientConfig, String> {
    let verifier = RegionVerifier::new(region.clone(), trust.clone());
    let mut config = identity::client_config(identity, verifier, PROTOCOLS[0])?;
    config.alpn_protocols = protocols();
    QuicClientConfig::try_from(config).map_err(|error| error.to_string())
}

/// Accepts the certificate of any peer; which one it is, its `Hello` says and is held against the certificate again.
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
                Err(error) => reason = error, // Our CA, but expired or of another name: that says more.
            }
        }
        Err(reason)
    }
}
