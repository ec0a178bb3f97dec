//! Key encodings: PEM or DER, containing PKCS #8, PKCS #1 or SEC1.
//!
//! [`as_pem`] converts each of them to the PEM form that the JWT library reads.
//!
//! **Out of scope**  Key validation (`key`).

use crate::text::{base64, read_value};
use ::base64::Engine;
use ::base64::engine::general_purpose::STANDARD;

/// The algorithm of PKCS #8 keys on the curves P-256, P-384 and P-521: id-ecPublicKey and the curve.
const P256_ALGORITHM: &[u8] = b"\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07";
const P384_ALGORITHM: &[u8] = b"\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x05\x2b\x81\x04\x00\x22";
const P521_ALGORITHM: &[u8] = b"\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x05\x2b\x81\x04\x00\x23";
/// Bytes of a private key on P-384 and P-521; those of P-256 have 32.
const P384_SCALAR_BYTES: usize = 48;
const P521_SCALAR_BYTES: usize = 66;

/// Which key of a pair to read.
#[derive(Clone, Copy)]
pub(crate) enum KeyKind {
    Public,
    Private,
}

/// Returns PEM unchanged; wraps DER, or its base64 text, in PEM with the matching label.
pub(crate) fn as_pem(content: &[u8], kind: KeyKind) -> Vec<u8> {
    let text = read_value(content);
    let der = match text.as_ref().filter(|text| is_pem(text.as_bytes())) {
        // The library reads every format except this one, which `openssl ecparam -genkey` writes.
        Some(pem) => match pem_body(pem, "EC PRIVATE KEY") {
            Some(der) => der,
            None => return pem.as_bytes().to_vec(),
        },
        None => text.as_deref().and_then(base64).unwrap_or_else(|| content.to_vec()),
    };
    let (label, der) = match (kind, der_form(&der)) {
        (KeyKind::Public, Some(DerForm::Pkcs1Public)) => ("RSA PUBLIC KEY", der),
        (KeyKind::Public, _) => ("PUBLIC KEY", der),
        (KeyKind::Private, Some(DerForm::Pkcs1Private)) => ("RSA PRIVATE KEY", der),
        (KeyKind::Private, Some(DerForm::Sec1Private)) => ("PRIVATE KEY", pkcs8_of_sec1(&der)),
        (KeyKind::Private, _) => ("PRIVATE KEY", der),
    };
    let body = STANDARD.encode(der);
    let lines: Vec<&str> =
        body.as_bytes().chunks(64).map(|line| std::str::from_utf8(line).unwrap_or_default()).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n")).into_bytes()
}

/// The content of the PEM block with this label, anywhere in the document.
fn pem_body(pem: &str, label: &str) -> Option<Vec<u8>> {
    let (_, rest) = pem.split_once(&format!("-----BEGIN {label}-----"))?;
    base64(rest.split_once("-----END ")?.0)
}

/// Wraps a SEC1 key: SEQUENCE { INTEGER 0, algorithm, OCTET STRING key }.
fn pkcs8_of_sec1(sec1: &[u8]) -> Vec<u8> {
    let scalar = der_element(sec1, 0x30).and_then(|(key, _)| der_element(der_element(key, 0x02)?.1, 0x04));
    let algorithm = match scalar.map(|(scalar, _)| scalar.len()) {
        Some(P384_SCALAR_BYTES) => P384_ALGORITHM,
        Some(P521_SCALAR_BYTES) => P521_ALGORITHM,
        _ => P256_ALGORITHM,
    };
    der(0x30, &[der(0x02, &[0]), der(0x30, algorithm), der(0x04, sec1)].concat())
}

/// A DER element of at most 64 KiB.
fn der(tag: u8, content: &[u8]) -> Vec<u8> {
    let [.., high, low] = content.len().to_be_bytes();
    let head: &[u8] = match (high, low) {
        (0, 0..=0x7f) => &[tag, low],
        (0, _) => &[tag, 0x81, low],
        _ => &[tag, 0x82, high, low],
    };
    [head, content].concat()
}

/// The format of a DER document, detected from its first elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DerForm {
    /// SEQUENCE { SEQUENCE { OBJECT IDENTIFIER …
    PublicKeyInfo,
    /// SEQUENCE { INTEGER modulus, INTEGER exponent }
    Pkcs1Public,
    /// SEQUENCE { INTEGER version, INTEGER modulus, INTEGER exponent, INTEGER …
    Pkcs1Private,
    /// SEQUENCE { INTEGER version, OCTET STRING key …
    Sec1Private,
}

/// Whether these bytes are a public key, which must never be used as a shared secret.
pub(crate) fn is_public_der(der: &[u8]) -> bool {
    matches!(der_form(der), Some(DerForm::PublicKeyInfo | DerForm::Pkcs1Public))
}

fn der_form(der: &[u8]) -> Option<DerForm> {
    let (content, rest) = der_element(der, 0x30)?;
    if !rest.is_empty() {
        return None;
    }
    if let Some((algorithm, _)) = der_element(content, 0x30) {
        return der_element(algorithm, 0x06).map(|_| DerForm::PublicKeyInfo);
    }
    let (_, second) = der_element(content, 0x02)?;
    if der_element(second, 0x04).is_some() {
        return Some(DerForm::Sec1Private);
    }
    let (_, third) = der_element(second, 0x02)?;
    Some(if third.is_empty() { DerForm::Pkcs1Public } else { DerForm::Pkcs1Private })
}

/// The length of the modulus in a PKCS #1 public key.
pub(crate) fn rsa_modulus_bytes(der: &[u8]) -> Option<usize> {
    let (sequence, _) = der_element(der, 0x30)?;
    let (modulus, _) = der_element(sequence, 0x02)?;
    Some(modulus.iter().skip_while(|byte| **byte == 0).count())
}

/// The content of the DER element with `tag` at the start of `der`, and the remaining bytes.
fn der_element(der: &[u8], tag: u8) -> Option<(&[u8], &[u8])> {
    let (&found, rest) = der.split_first()?;
    let (&first, rest) = rest.split_first()?;
    let (length, rest) = match first {
        0..=0x7f => (usize::from(first), rest),
        0x81 => (usize::from(*rest.first()?), rest.get(1..)?),
        0x82 => (usize::from(*rest.first()?) << 8 | usize::from(*rest.get(1)?), rest.get(2..)?),
        _ => return None,
    };
    if found == tag { rest.split_at_checked(length) } else { None }
}

pub(crate) fn contains(haystack: &[u8], needle: &[u8]) -> bool {
    haystack.windows(needle.len()).any(|window| window == needle)
}

pub(crate) fn is_pem(bytes: &[u8]) -> bool {
    contains(bytes, b"-----BEGIN ")
}
