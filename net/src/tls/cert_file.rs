//! Tolerant parsing of certificate and key files.
//!
//! Accepts PEM with any text around its blocks, PEM that lost its line breaks, Base64-encoded PEM as Kubernetes prints it, and
//! DER. Other formats are recognized so that the error can explain how to convert them.
//!
//! **Out of scope**  Matching certificates with keys (`pair`), trust decisions (`client_auth`, `client`).

use crate::tls::revoked::Revoked;
use crate::tls::text::plain_text;
use base64::Engine;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use x509_parser::prelude::{FromDer, X509Certificate};

/// Maximum file size: several times a bundle of all public CAs.
const FILE_BYTES_MAX: u64 = 4 << 20;
/// `-----BEGIN` in base64: a PEM file inside a Kubernetes secret.
const PEM_IN_BASE64: &str = "LS0tLS1CRUdJTi";

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// An unusable file, with the cause and the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {cause}", path.display())]
pub struct FileError {
    pub path: PathBuf,
    /// The cause and the remedy.
    pub cause: String,
}

impl FileError {
    pub(crate) fn new(path: &Path, cause: impl Into<String>) -> Self {
        Self { path: path.to_owned(), cause: cause.into() }
    }
}

/// Recognized content that is neither a certificate nor a usable key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum UnsupportedContent {
    EncryptedKey,
    OpenSshKey,
    PublicKey,
    SigningRequest,
    Pkcs7,
    Pkcs12,
    JavaKeystore,
}

/// The parsed contents of a file.
#[derive(Debug, Default)]
pub(crate) struct CertFile {
    /// In file order, without duplicates.
    pub(crate) certificates: Vec<CertificateDer<'static>>,
    pub(crate) keys: Vec<PrivateKeyDer<'static>>,
    pub(crate) revoked: Revoked,
    /// Whether a revocation list could not be parsed.
    pub(crate) has_damaged_crl: bool,
    unsupported: Vec<UnsupportedContent>,
}

impl CertFile {
    /// Reads a file.
    pub(crate) fn read(path: &Path) -> Result<Self, FileError> {
        let bytes = read(path).map_err(|error| FileError::new(path, unreadable(&error)))?;
        Self::parse(&bytes).map_err(|cause| FileError::new(path, cause))
    }

    /// Parses a file. Corrupt content is an error; unsupported content is reported only if a certificate or key is missing.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let mut found = Self::default();
        if bytes.iter().all(u8::is_ascii_whitespace) {
            return Err("the file is empty".to_owned());
        }
        let text = plain_text(bytes).unwrap_or_else(|| String::from_utf8_lossy(bytes).into_owned());
        if text.contains("-----BEGIN ") {
            found.parse_pem(&text)?;
        } else if text.trim_start().starts_with(PEM_IN_BASE64) {
            let inner = decode(&text).ok_or("the base64 in it is damaged: copy the file anew")?;
            found.parse_pem(&String::from_utf8_lossy(&inner))?;
        } else {
            found.parse_der(bytes)?;
        }
        Ok(found)
    }

    /// Fails with an explanation if the file has no certificate.
    pub(crate) fn expect_certificates(&self, path: &Path) -> Result<(), FileError> {
        if !self.certificates.is_empty() {
            return Ok(());
        }
        let name = path.display();
        let cause = match self.unsupported.first() {
            Some(UnsupportedContent::SigningRequest) => {
                "it is a certificate request: have a CA sign it and use the resulting certificate".to_owned()
            }
            Some(UnsupportedContent::Pkcs7) => format!(
                "it is a PKCS#7 bundle: take the certificates out with \
                 `openssl pkcs7 -in {name} -print_certs -out certificates.pem` (add -inform der if that fails)"
            ),
            Some(store @ (UnsupportedContent::Pkcs12 | UnsupportedContent::JavaKeystore)) => keystore(*store, path),
            _ if !self.keys.is_empty() => {
                "it holds a private key and no certificate: the certificate and key files may be swapped".to_owned()
            }
            _ => "it holds no certificate: name a file with -----BEGIN CERTIFICATE-----".to_owned(),
        };
        Err(FileError::new(path, cause))
    }

    /// The private key, or why there is none.
    pub(crate) fn expect_key(&self, path: &Path) -> Result<&PrivateKeyDer<'static>, FileError> {
        if let Some(key) = self.keys.first() {
            return Ok(key);
        }
        let name = path.display();
        let cause = match self.unsupported.first() {
            Some(UnsupportedContent::EncryptedKey) => format!(
                "the private key is encrypted: save it without a password, `openssl pkey -in {name} -out key.pem`, \
                 readable only by the user of this process"
            ),
            Some(UnsupportedContent::OpenSshKey) => {
                format!("it is a key of OpenSSH: convert a copy of it with `ssh-keygen -p -N \"\" -m pkcs8 -f {name}`")
            }
            Some(UnsupportedContent::PublicKey) => {
                "it is a public key: name the private key that belongs to it".to_owned()
            }
            Some(store @ (UnsupportedContent::Pkcs12 | UnsupportedContent::JavaKeystore)) => keystore(*store, path),
            _ if !self.certificates.is_empty() => {
                "it holds a certificate and no private key: name the file of the key that belongs to it".to_owned()
            }
            _ => "it holds no private key: name a file with -----BEGIN PRIVATE KEY-----".to_owned(),
        };
        Err(FileError::new(path, cause))
    }

    fn parse_pem(&mut self, text: &str) -> Result<(), String> {
        let mut rest = text;
        while let Some((before, after)) = rest.split_once("-----BEGIN ") {
            let line = 1 + text[..text.len() - rest.len() + before.len()].matches('\n').count();
            let (label, after) = after
                .split_once("-----")
                .ok_or_else(|| format!("the block that begins in line {line} is damaged: copy the file anew"))?;
            let (body, after) = after.split_once("-----END ").ok_or_else(|| {
                format!("the block {label} that begins in line {line} has no end: the file is cut off, copy it anew")
            })?;
            self.parse_block(label.trim(), body)
                .map_err(|cause| format!("the block {label} in line {line} {cause}"))?;
            rest = after;
        }
        Ok(())
    }

    fn parse_block(&mut self, label: &str, body: &str) -> Result<(), String> {
        const DAMAGED: &str = "is damaged: copy the file anew";
        let other = match label {
            "ENCRYPTED PRIVATE KEY" => Some(UnsupportedContent::EncryptedKey),
            _ if body.contains("Proc-Type:") && body.contains("ENCRYPTED") => Some(UnsupportedContent::EncryptedKey),
            "OPENSSH PRIVATE KEY" => Some(UnsupportedContent::OpenSshKey),
            "PUBLIC KEY" | "RSA PUBLIC KEY" => Some(UnsupportedContent::PublicKey),
            "CERTIFICATE REQUEST" | "NEW CERTIFICATE REQUEST" => Some(UnsupportedContent::SigningRequest),
            "PKCS7" | "CMS" => Some(UnsupportedContent::Pkcs7),
            _ => None,
        };
        if other.is_some() {
            self.unsupported.extend(other);
            return Ok(());
        }
        if label.ends_with("CERTIFICATE") {
            let der = decode(body).ok_or(DAMAGED)?;
            return if self.add_certificate(&der) { Ok(()) } else { Err(DAMAGED.to_owned()) };
        }
        if label.ends_with("PRIVATE KEY") {
            let der = decode(body).ok_or(DAMAGED)?;
            self.keys.push(PrivateKeyDer::try_from(der).map_err(|_| "is not a supported kind of key")?);
        }
        if label == "X509 CRL" {
            self.has_damaged_crl |= !decode(body).is_some_and(|der| self.revoked.add(&der));
        }
        Ok(()) // Other blocks, such as key parameters, are ignored.
    }

    fn add_certificate(&mut self, der: &[u8]) -> bool {
        let Ok((rest, _)) = X509Certificate::from_der(der) else { return false };
        // What openssl appends to a "trusted" certificate is not part of it.
        let der = CertificateDer::from(der[..der.len() - rest.len()].to_vec());
        if !self.certificates.contains(&der) {
            self.certificates.push(der);
        }
        true
    }

    fn parse_der(&mut self, der: &[u8]) -> Result<(), String> {
        if self.add_certificate(der) {
            return Ok(());
        }
        if let Some(other) = detect_unsupported(der) {
            self.unsupported.push(other);
        } else if let Ok(key) = PrivateKeyDer::try_from(der) {
            self.keys.push(key.clone_key());
        } else {
            return Err("it is neither PEM nor DER: name a file with -----BEGIN …----- blocks".to_owned());
        }
        Ok(())
    }
}

/// Detects other binary formats by their first bytes.
fn detect_unsupported(der: &[u8]) -> Option<UnsupportedContent> {
    const JKS: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
    const JCEKS: [u8; 4] = [0xce, 0xce, 0xce, 0xce];
    /// signedData
    const PKCS7: [u8; 11] = [0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x07, 0x02];
    /// The PKCS#5 object identifier: encrypted with a password.
    const PKCS5: [u8; 9] = [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x05, 0x0d];
    if der.starts_with(&JKS) || der.starts_with(&JCEKS) {
        return Some(UnsupportedContent::JavaKeystore);
    }
    let inner = content(der)?;
    if inner.starts_with(&[0x02, 0x01, 0x03]) {
        Some(UnsupportedContent::Pkcs12)
    } else if inner.starts_with(&PKCS7) {
        Some(UnsupportedContent::Pkcs7)
    } else if inner.first() == Some(&0x30) && content(inner)?.get(2..)?.starts_with(&PKCS5) {
        Some(UnsupportedContent::EncryptedKey)
    } else {
        None
    }
}

/// The contents of a DER sequence.
fn content(der: &[u8]) -> Option<&[u8]> {
    match der {
        [0x30, length @ 0x81..=0x84, rest @ ..] => rest.get(usize::from(*length) - 0x80..),
        [0x30, _, rest @ ..] => Some(rest),
        _ => None,
    }
}

fn keystore(store: UnsupportedContent, path: &Path) -> String {
    let name = path.display();
    let to_pem = |store: &str| format!("`openssl pkcs12 -in {store} -nodes -out server.pem`");
    let usage = "and name server.pem as certificate and as key";
    match store {
        UnsupportedContent::JavaKeystore => format!(
            "it is a Java keystore: convert it with `keytool -importkeystore -srckeystore {name} \
             -destkeystore server.p12 -deststoretype PKCS12`, then {}, {usage}",
            to_pem("server.p12")
        ),
        _ => format!("it is a PKCS#12 keystore: convert it with {}, {usage}", to_pem(&name.to_string())),
    }
}

/// Decodes Base64, ignoring line breaks, headers and literal `\n`.
fn decode(text: &str) -> Option<Vec<u8>> {
    let text = text.replace("\\r", "\n").replace("\\n", "\n");
    let lines = text.lines().filter(|line| !line.contains(':'));
    let digits: String = lines.flat_map(|line| line.chars().filter(|c| !c.is_whitespace())).collect();
    BASE64.decode(digits).ok().filter(|bytes| !bytes.is_empty())
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(io::Error::other(format!("it is larger than {} MiB", FILE_BYTES_MAX >> 20)));
    }
    Ok(bytes)
}

fn unreadable(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound => "there is no such file".to_owned(),
        io::ErrorKind::PermissionDenied => {
            "this process may not read it: give the file (and its directories) to the user that runs it".to_owned()
        }
        io::ErrorKind::IsADirectory => "it is a directory: name a file".to_owned(),
        _ => format!("it cannot be read: {error}"),
    }
}
