//! EC private keys without their public point, as Java's keystores hold them. `ring` needs the point, and the certificate has it.

use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivateSec1KeyDer};
use x509_parser::asn1_rs::{Any, Tag};
use x509_parser::prelude::{FromDer, X509Certificate};

/// Bytes of the secret scalar on P-256 and P-384.
const SCALAR_BYTES: [usize; 2] = [32, 48];

/// The secret scalar of a key that consists of nothing else, apart from its curve.
pub(crate) fn bare_scalar<'a>(key: &'a PrivateKeyDer<'_>) -> Option<&'a [u8]> {
    let sec1 = match key {
        PrivateKeyDer::Pkcs8(_) => fields(key.secret_der())?.get(2)?.data,
        _ => key.secret_der(),
    };
    let fields = fields(sec1)?;
    let scalar = fields.get(1).filter(|field| field.tag() == Tag::OctetString)?.data;
    let has_point = fields.iter().skip(2).any(|field| field.tag() == Tag(1));
    (!has_point && SCALAR_BYTES.contains(&scalar.len())).then_some(scalar)
}

/// A SEC1 key of `scalar` and the certificate's public key. `ring` loads it only if the two belong together.
pub(crate) fn with_point_of(scalar: &[u8], certificate: &CertificateDer<'_>) -> Option<PrivateKeyDer<'static>> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    let point = element(0x03, &[&[0], &parsed.public_key().subject_public_key.data[..]].concat())?;
    let fields = [element(0x02, &[1])?, element(0x04, scalar)?, element(0xa1, &point)?];
    Some(PrivateSec1KeyDer::from(element(0x30, &fields.concat())?).into())
}

/// The elements of a DER sequence.
fn fields(der: &[u8]) -> Option<Vec<Any<'_>>> {
    let mut rest = Any::from_der(der).ok()?.1.data;
    let mut fields = Vec::new();
    while !rest.is_empty() {
        let (after, field) = Any::from_der(rest).ok()?;
        fields.push(field);
        rest = after;
    }
    Some(fields)
}

/// A DER element of less than 256 bytes.
fn element(tag: u8, content: &[u8]) -> Option<Vec<u8>> {
    let length = u8::try_from(content.len()).ok()?;
    let head: &[u8] = if length < 0x80 { &[tag, length] } else { &[tag, 0x81, length] };
    Some([head, content].concat())
}
