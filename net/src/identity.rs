//! Region identity: certificates, trust anchors and TLS 1.3 configuration.
//!
//! [`Identity`] is the region's certificate authority (CA) and its certificate, on disk. [`Trust`] names the CA that must have
//! issued a peer's certificate. [`client_config`] and [`server_config`] are the only TLS settings used between nodes: mutual TLS,
//! no session resumption, no early data.
//!
//! **Out of scope**  Sockets and traffic: `quic` between regions, `peer` between the nodes of one region.
//!
//! **Tests**  Beside each module; handshakes are tested by `quic` and `peer`.

mod authority;
mod certificates;
mod directory;
mod tls;
mod trust;

pub use certificates::Identity;
pub use directory::{CaChange, IdentityError, renew};
pub use tls::{
    CertificatePolicy, RegionVerifier, SingleRegionPolicy, Verifier, client_config, provider, server_config,
};
pub use trust::{PresentedChain, Trust, TrustError, region_host};
