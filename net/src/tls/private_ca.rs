//! A generated private CA and server certificate, for servers without a configured certificate.
//!
//! Three files in one directory: `ca.pem`, which clients trust; `ca-key.pem`, which signs; `server.pem`, the server's certificate
//! and key. The CA is kept, so that clients also trust renewed certificates.
//!
//! **Invariants**
//! - I1  files are written atomically, through a temporary file and a rename.
//! - I2  a CA that clients may already trust is never replaced.

use crate::tls::cert_file::{CertFile, FileError};
use crate::tls::certificate::Validity;
use crate::tls::pair::CertificateAndKey;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use rustls::pki_types::{CertificateDer, UnixTime};
use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::net::IpAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer, X509Certificate};

const DAY_S: u64 = 24 * 3600;
/// Ten years.
const CA_DAYS: u64 = 3653;
/// The longest validity that browsers and operating systems accept for server certificates.
const SERVER_DAYS: u64 = 397;
/// The server certificate is renewed this long before expiry, so the expiry warning never fires.
const RENEW_DAYS: u64 = 60;

/// Paths of the generated files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GeneratedCertificates {
    /// The CA certificate, for clients.
    pub trust: PathBuf,
    /// Certificate and key.
    pub server: PathBuf,
}

/// Generates what is missing in `dir`: the CA once, and the server certificate whenever it lacks one of `names` (host names and
/// addresses) or nears expiry.
///
/// # Errors
/// [`FileError`] when a file cannot be read or written, or was not generated here.
pub fn ensure_certificates(dir: &Path, names: &BTreeSet<String>) -> Result<GeneratedCertificates, FileError> {
    let own = GeneratedCertificates { trust: dir.join("ca.pem"), server: dir.join("server.pem") };
    let key = dir.join("ca-key.pem");
    if !own.trust.exists() {
        files::create_dir_durable(dir).map_err(|error| write_error(dir, &error))?;
        generate_ca(&own.trust, &key)?;
    }
    let ca = CertFile::read(&own.trust)?;
    ca.expect_certificates(&own.trust)?;
    let now_s = UnixTime::now().as_secs();
    if !is_usable(&own.server, &ca.certificates[0], names, now_s) {
        issue_server_certificate(&own, &key, &ca.certificates[0], names)?;
    }
    Ok(own)
}

fn generate_ca(trust: &Path, key_path: &Path) -> Result<(), FileError> {
    let failed = |error: rcgen::Error| FileError::new(trust, format!("it cannot be generated: {error}"));
    let key = crate::crypto::generate_key().map_err(failed)?;
    // A suffix distinguishes two such CAs in one trust store.
    let number: String = key.public_key_raw().iter().rev().take(4).map(|byte| format!("{byte:02x}")).collect();
    let mut params = ca_params(&format!("Meridian private authority {number}"));
    set_dates(&mut params, CA_DAYS);
    let certificate = params.self_signed(&key).map_err(failed)?;
    write(key_path, &key.serialize_pem(), 0o600)?;
    write(trust, &certificate.pem(), 0o644) // I2: the key is durable before any client can trust the CA.
}

fn ca_params(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn issue_server_certificate(
    own: &GeneratedCertificates,
    key_path: &Path,
    ca: &CertificateDer<'_>,
    names: &BTreeSet<String>,
) -> Result<(), FileError> {
    let failed = |error: rcgen::Error| FileError::new(&own.server, format!("it cannot be generated: {error}"));
    let wrong_key = || {
        let name = own.trust.display();
        let cause = format!(
            "it is not the key of {name}: put the right one back, or remove {name} so that a new CA is created, which \
             clients then have to trust"
        );
        FileError::new(key_path, cause)
    };
    let issuer_key =
        fs::read_to_string(key_path).ok().and_then(|pem| KeyPair::from_pem(&pem).ok()).ok_or_else(wrong_key)?;
    let (_, parsed) = X509Certificate::from_der(ca).map_err(|_| wrong_key())?;
    let issuer_name = crate::tls::common_name(ca).ok_or_else(wrong_key)?;
    if parsed.public_key().subject_public_key.data != issuer_key.public_key_raw() {
        return Err(wrong_key());
    }
    let mut params = CertificateParams::new(names.iter().cloned().collect::<Vec<_>>()).map_err(failed)?;
    let first = names.iter().find(|name| name.parse::<IpAddr>().is_err());
    params.distinguished_name.push(DnType::CommonName, first.map_or("meridian", String::as_str));
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    set_dates(&mut params, SERVER_DAYS);
    let key = crate::crypto::generate_key().map_err(failed)?;
    let issuer = Issuer::new(ca_params(&issuer_name), issuer_key);
    let certificate = params.signed_by(&key, &issuer).map_err(failed)?;
    write(&own.server, &format!("{}{}", certificate.pem(), key.serialize_pem()), 0o600)
}

/// Validity starts one day ago, to tolerate clock skew.
fn set_dates(params: &mut CertificateParams, days: u64) {
    let now = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(UnixTime::now().as_secs());
    params.not_before = now - Duration::from_secs(DAY_S);
    params.not_after = now + Duration::from_secs(days * DAY_S);
}

/// Whether the existing server certificate can still be used.
fn is_usable(server: &Path, ca: &CertificateDer<'_>, names: &BTreeSet<String>, now_s: u64) -> bool {
    let provider = crate::crypto::provider();
    let Ok(pair) = CertificateAndKey::read(server, server, &provider) else { return false };
    let Some(leaf) = pair.certified.cert.first() else { return false };
    let (Ok((_, parsed)), Ok((_, issuer))) = (X509Certificate::from_der(leaf), X509Certificate::from_der(ca)) else {
        return false;
    };
    let Validity { not_before_s, not_after_s } = pair.validity;
    let lasting = not_before_s <= now_s && now_s + RENEW_DAYS * DAY_S < not_after_s;
    lasting && parsed.issuer().as_raw() == issuer.subject().as_raw() && names.is_subset(&names_of(&parsed))
}

fn names_of(certificate: &X509Certificate<'_>) -> BTreeSet<String> {
    let Ok(Some(extension)) = certificate.subject_alternative_name() else { return BTreeSet::new() };
    let name = |name: &GeneralName<'_>| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(octets) => match octets.len() {
            4 => <[u8; 4]>::try_from(*octets).ok().map(|octets| IpAddr::from(octets).to_string()),
            _ => <[u8; 16]>::try_from(*octets).ok().map(|octets| IpAddr::from(octets).to_string()),
        },
        _ => None,
    };
    extension.value.general_names.iter().filter_map(name).collect()
}

/// I1
fn write(path: &Path, text: &str, mode: u32) -> Result<(), FileError> {
    let temporary = path.with_extension("new");
    let written = (|| {
        let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(&temporary)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, path)?;
        path.parent().map_or(Ok(()), |dir| File::open(dir)?.sync_all())
    })();
    written.map_err(|error: io::Error| write_error(path, &error))
}

fn write_error(path: &Path, error: &io::Error) -> FileError {
    FileError::new(path, format!("it cannot be written: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn names(list: &[&str]) -> BTreeSet<String> {
        list.iter().map(|name| (*name).to_owned()).collect()
    }

    fn read(path: &Path) -> String {
        fs::read_to_string(path).unwrap()
    }

    #[test]
    fn the_authority_stays_and_the_certificate_follows_the_names() {
        let dir = tempfile::tempdir().unwrap();
        let directory = dir.path().join("tls");
        let own = ensure_certificates(&directory, &names(&["localhost", "127.0.0.1"])).unwrap();
        let ca = read(&own.trust);
        let first = read(&own.server);
        ensure_certificates(&directory, &names(&["localhost"])).unwrap();
        assert_eq!(read(&own.server), first, "it serves as it is");
        ensure_certificates(&directory, &names(&["localhost", "::1", "broker-1"])).unwrap();
        assert_ne!(read(&own.server), first);
        assert_eq!(read(&own.trust), ca, "I2");
        let mode = |name: &str| fs::metadata(directory.join(name)).unwrap().permissions().mode() & 0o777;
        assert_eq!((mode("ca-key.pem"), mode("server.pem")), (0o600, 0o600));
    }

    #[test]
    fn a_certificate_near_expiry_is_renewed() {
        let dir = tempfile::tempdir().unwrap();
        let own = ensure_certificates(dir.path(), &names(&["localhost"])).unwrap();
        let ca = CertFile::read(&own.trust).unwrap().certificates.remove(0);
        let now_s = UnixTime::now().as_secs();
        let serves = |days: u64| is_usable(&own.server, &ca, &names(&["localhost"]), now_s + days * DAY_S);
        assert!(serves(0) && serves(SERVER_DAYS - RENEW_DAYS - 1));
        assert!(!serves(SERVER_DAYS - RENEW_DAYS + 1));
    }

    #[test]
    fn an_authority_without_its_key_is_not_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let own = ensure_certificates(dir.path(), &names(&["localhost"])).unwrap();
        fs::remove_file(dir.path().join("ca-key.pem")).unwrap();
        assert!(ensure_certificates(dir.path(), &names(&["localhost"])).is_ok(), "nothing is to be signed");
        let error = ensure_certificates(dir.path(), &names(&["elsewhere"])).unwrap_err();
        assert!(error.to_string().contains("ca-key.pem: it is not the key of "), "{error}");
        assert!(own.trust.exists());
    }
}
