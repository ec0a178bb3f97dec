//! Error messages for failed handshakes, with the remedy.

use crate::tls::certificate::date;
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, CertificateError, Error, OtherError};
use std::sync::Arc;

/// The signatures of certificates that `ring` verifies.
pub(crate) const SUPPORTED_SIGNATURES: &str = "RSA, Ed25519, or ECDSA on P-256 or P-384, with SHA-256 or SHA-384";

/// Why a certificate that OpenSSL accepts is refused here. The text follows the certificate's name.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(crate) enum Unusable {
    #[error(
        "is marked as a CA (CA:TRUE), which `openssl req -x509` does by default: issue it again with \
         `-addext basicConstraints=critical,CA:FALSE`"
    )]
    MarkedAsCa,
    #[error(
        "or an intermediate has an unsupported signature, such as P-521 or ECDSA with SHA-512: have the CA sign with \
         {SUPPORTED_SIGNATURES}"
    )]
    Signature,
    #[error(
        "is of X.509 version 1 and has no subject alternative name, so its host cannot be verified: issue it again with \
         `openssl x509 -req -extfile FILE`, where FILE has `subjectAltName=DNS:HOST`"
    )]
    Version1,
}

impl From<Unusable> for Error {
    fn from(cause: Unusable) -> Self {
        CertificateError::Other(OtherError(Arc::new(cause))).into()
    }
}

/// Describes a handshake error on the client side. The caller adds the names of its settings.
pub fn explain_server(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "the server's certificate is signed by an unknown CA: add that CA to the trusted certificates"
                .to_owned()
        }
        Error::InvalidCertificate(CertificateError::NotValidForNameContext { expected, presented }) => {
            let host = expected.to_str();
            match names(presented).as_str() {
                "" => format!(
                    "the server's certificate names no host (it has no subject alternative name), so not {host} \
                     either: it has to be reissued with one"
                ),
                names => {
                    // A server advertises an IP address by default.
                    let is_address = matches!(expected, ServerName::IpAddress(_));
                    let if_sent = ". If a Meridian server sent the client here, start it with --advertised NAME";
                    let if_sent = if is_address { if_sent } else { "" };
                    format!("the server's certificate is for {names} and not for {host}: connect by a name that it has{if_sent}")
                }
            }
        }
        Error::InvalidMessage(_) => {
            "the server does not speak TLS on this port: use its port for TLS, or a plaintext URL such as http:// or pulsar://".to_owned()
        }
        Error::AlertReceived(AlertDescription::CertificateRequired) => {
            "the server demands a client certificate: name its file, and that of its key".to_owned()
        }
        Error::AlertReceived(AlertDescription::HandshakeFailure) => {
            "the server ended the handshake: it demands a client certificate, or has no version or cipher suite in common"
                .to_owned()
        }
        Error::AlertReceived(
            AlertDescription::UnknownCA | AlertDescription::BadCertificate | AlertDescription::CertificateUnknown,
        ) => "the server does not trust the CA of this client's certificate".to_owned(),
        Error::AlertReceived(AlertDescription::CertificateRevoked) => {
            "the server says that this client's certificate is revoked: ask for a new one".to_owned()
        }
        Error::AlertReceived(AlertDescription::CertificateExpired) => {
            "the server says that this client's certificate has expired".to_owned()
        }
        other => certificate_or(other, "the server's certificate"),
    }
}

/// Describes a handshake error on the server side.
pub fn explain_client(error: &Error) -> String {
    match error {
        Error::InvalidMessage(_) => {
            "it does not speak TLS: this port is for pulsar+ssl:// and https://; use the plaintext port instead".to_owned()
        }
        Error::NoCertificatesPresented => {
            "it presented no certificate, and tlsRequireTrustedClientCertOnConnect demands one".to_owned()
        }
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "its certificate is not signed by a CA in tlsTrustCertsFilePath".to_owned()
        }
        Error::AlertReceived(
            AlertDescription::UnknownCA | AlertDescription::BadCertificate | AlertDescription::CertificateUnknown,
        ) => "it does not trust this server's certificate: add the issuing CA to its trusted certificates, and connect by a \
              name that the certificate has"
            .to_owned(),
        Error::AlertReceived(AlertDescription::CertificateExpired) => {
            "it says that this server's certificate has expired, or that it is not valid yet".to_owned()
        }
        Error::PeerIncompatible(_) => {
            "it has no version or cipher suite in common with this server, which speaks TLS 1.2 and 1.3".to_owned()
        }
        other => certificate_or(other, "its certificate"),
    }
}

fn certificate_or(error: &Error, subject: &str) -> String {
    match error {
        Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) => {
            format!("{subject} expired on {}", date(not_after.as_secs()))
        }
        Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. }) => {
            format!("{subject} is valid from {} only: is the clock right?", date(not_before.as_secs()))
        }
        Error::InvalidCertificate(CertificateError::InvalidPurposeContext { .. }) => {
            format!("{subject} was issued for another purpose (extended key usage)")
        }
        Error::InvalidCertificate(CertificateError::BadEncoding) => {
            format!("{subject} is of an old or unusual form: it has to be reissued as X.509 version 3")
        }
        Error::InvalidCertificate(CertificateError::Revoked) => {
            format!("{subject} or an intermediate is in a revocation list of the trust file: issue a new certificate")
        }
        Error::InvalidCertificate(
            CertificateError::UnsupportedSignatureAlgorithmContext { .. }
            | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
        ) => format!("{subject} {}", Unusable::Signature),
        Error::InvalidCertificate(CertificateError::Other(cause)) if cause.0.is::<Unusable>() => {
            format!("{subject} {}", cause.0)
        }
        other => other.to_string(),
    }
}

/// Formats `DnsName("a")` and `IpAddress(…)` as plain names.
pub(crate) fn names(presented: &[String]) -> String {
    let bare = |name: &String| match name.split_once('(') {
        Some((_, inner)) => inner.trim_end_matches(')').trim_matches('"').to_owned(),
        None => name.clone(),
    };
    presented.iter().map(bare).collect::<Vec<_>>().join(", ")
}
