//! The handshake signature checks that rustls requires of both client and server certificate verifiers.

/// Implements the signature methods of a verifier that has a field `algorithms`.
///
/// rustls verifies the signature. If it refuses, `or_else` may accept it; that function also gets the error.
#[macro_export]
macro_rules! signature_methods {
    ($(or_else = $fallback:path)?) => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &rustls::pki_types::CertificateDer<'_>,
            signed: &rustls::DigitallySignedStruct,
        ) -> Result<rustls::client::danger::HandshakeSignatureValid, rustls::Error> {
            rustls::crypto::verify_tls12_signature(message, certificate, signed, &self.algorithms)
            $(.or_else(|error| {
                $fallback(error, rustls::ProtocolVersion::TLSv1_2, message, certificate, signed, &self.algorithms)
            }))?
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &rustls::pki_types::CertificateDer<'_>,
            signed: &rustls::DigitallySignedStruct,
        ) -> Result<rustls::client::danger::HandshakeSignatureValid, rustls::Error> {
            rustls::crypto::verify_tls13_signature(message, certificate, signed, &self.algorithms)
            $(.or_else(|error| {
                $fallback(error, rustls::ProtocolVersion::TLSv1_3, message, certificate, signed, &self.algorithms)
            }))?
        }

        fn supported_verify_schemes(&self) -> Vec<rustls::SignatureScheme> {
            self.algorithms.supported_schemes()
        }
    };
}

pub(crate) use signature_methods;
