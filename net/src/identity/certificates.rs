//! The region's certificate authority (CA) and the leaf certificate that it presents to peers.
//!
//! Four files in one directory: `ca.pem`, `ca-key.pem`, `cert.pem`, `key.pem`. They are written to a sibling directory that is
//! then renamed, so a crash leaves either nothing or a complete identity. An operator may replace them with certificates of a
//! company CA: the leaf must carry the region's host name and allow both server and client use. Nodes of one region share one
//! identity: the directory is copied to each of them.
//!
//! **Invariants**
//! - I1  all clones present the certificate of the last [`Identity::reload`], so holders need no notification.
//! - I2  the CA is fixed at startup, because peers are configured to trust it.

use crate::identity::trust::{Trust, certificates, fingerprint, hex, region_host};
use base::RegionName;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use rustls::client::ResolvesClientCert;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, SignatureScheme};
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, chown};
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

const CA: &str = "ca.pem";
const CA_KEY: &str = "ca-key.pem";
const CERT: &str = "cert.pem";
const KEY: &str = "key.pem";

const DAY: Duration = Duration::from_secs(24 * 3600);
/// How long CA and leaf are valid: ten years.
const VALIDITY: Duration = Duration::from_secs(3653 * 24 * 3600);

/// The region's CA certificate, its own certificate and its private key.
#[derive(Clone)]
pub struct Identity {
    ca_pem: Arc<str>,
    fingerprint: [u8; 32],
    /// I1. Leaf first, then the CA, so that a peer that knows only the CA's fingerprint finds it.
    certified_key: Arc<RwLock<Arc<CertifiedKey>>>,
}

impl std::fmt::Debug for Identity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Identity").field("fingerprint", &self.fingerprint()).finish_non_exhaustive()
    }
}

/// Failure to load or create an identity.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("region identity: cannot use {path}: {source}")]
    File {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("region identity in {path}: {rule}")]
    Invalid { path: PathBuf, rule: String },
}

impl Identity {
    /// Loads the identity of `region` from `dir`, or makes one there on first use: a CA and a leaf under it, valid ten
    /// years, files readable by the owner only.
    ///
    /// # Errors
    /// [`IdentityError`] when a file cannot be read or written, is damaged, or belongs to another region.
    pub fn load_or_create(dir: &Path, region: &RegionName) -> Result<Self, IdentityError> {
        let key = dir.join(KEY);
        if !key.try_exists().map_err(|source| IdentityError::File { path: key, source })? {
            create(dir, region)?;
        }
        let ca = read(dir, CA)?;
        let shown = shown(dir, &ca, region)?;
        let fingerprint = certificates(&ca).and_then(|list| list.first().map(fingerprint)).unwrap_or_default();
        Ok(Self { ca_pem: ca.into(), fingerprint, certified_key: Arc::new(RwLock::new(Arc::new(shown))) })
    }

    /// Reloads certificate and key from `dir`; later handshakes present them (I1). Invalid files change nothing.
    ///
    /// # Errors
    /// [`IdentityError`] as at startup, and for a certificate issued by a different CA than the original one (I2).
    pub fn reload(&self, dir: &Path, region: &RegionName) -> Result<(), IdentityError> {
        let fresh = Arc::new(shown(dir, &self.ca_pem, region)?);
        *self.certified_key.write().unwrap_or_else(PoisonError::into_inner) = fresh;
        Ok(())
    }

    /// The files that [`Self::reload`] reads.
    pub fn files(dir: &Path) -> [PathBuf; 2] {
        [CERT, KEY].map(|name| dir.join(name))
    }

    /// Replaces the certificate and key in `dir` with new ones issued by the CA there. The files keep their owner, group and
    /// mode, so a server can still read them after root has renewed them.
    ///
    /// # Errors
    /// [`IdentityError`] when the CA key is missing or does not belong to this region.
    pub fn renew(dir: &Path, region: &RegionName) -> Result<(), IdentityError> {
        let invalid = |rule: String| IdentityError::Invalid { path: dir.to_owned(), rule };
        let ca = read(dir, CA)?;
        let ca_key = read(dir, CA_KEY)?;
        let ca_key = KeyPair::from_pem(&ca_key).map_err(|error| invalid(format!("{CA_KEY}: {error}")))?;
        let generated = ca_params(region).and_then(|params| issue(region, &Issuer::new(params, ca_key)));
        let (cert, key) = generated.map_err(|error| invalid(format!("a certificate cannot be made: {error}")))?;
        validate(&ca, &cert, &key, region).map_err(|_| {
            invalid(format!("{CA_KEY} is not the key of {CA}: ask the CA that issued {CERT} for a new one"))
        })?;
        for (name, text) in [(KEY, key), (CERT, cert)] {
            let path = dir.join(name);
            replace(&path, &text).map_err(|source| IdentityError::File { path, source })?;
        }
        Ok(())
    }

    /// PEM of the CA certificate: what peers put into `replicatorTrust`.
    pub fn ca_pem(&self) -> &str {
        &self.ca_pem
    }

    /// SHA-256 of the CA certificate (DER), 64 lower-case hexadecimal digits: the short form of `replicatorTrust`.
    pub fn fingerprint(&self) -> String {
        hex(&self.fingerprint)
    }

    /// The certificate currently presented to peers.
    pub fn certificate(&self) -> CertificateDer<'static> {
        self.certified_key().cert.first().cloned().unwrap_or_else(|| CertificateDer::from(Vec::new()))
    }

    fn certified_key(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.certified_key.read().unwrap_or_else(PoisonError::into_inner))
    }
}

impl ResolvesServerCert for Identity {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.certified_key())
    }
}

impl ResolvesClientCert for Identity {
    fn resolve(&self, _hints: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(self.certified_key())
    }

    fn has_certs(&self) -> bool {
        true
    }
}

fn read(dir: &Path, name: &str) -> Result<String, IdentityError> {
    let path = dir.join(name);
    let text = fs::read_to_string(&path).map_err(|source| IdentityError::File { path, source })?;
    Ok(text.trim_start_matches('\u{feff}').to_owned()) // Some editors leave a byte-order mark.
}

fn shown(dir: &Path, ca: &str, region: &RegionName) -> Result<CertifiedKey, IdentityError> {
    validate(ca, &read(dir, CERT)?, &read(dir, KEY)?, region)
        .map_err(|rule| IdentityError::Invalid { path: dir.to_owned(), rule })
}

/// Checks that the parts fit together and name the region.
fn validate(ca: &str, cert: &str, key: &str, region: &RegionName) -> Result<CertifiedKey, String> {
    let authorities = certificates(ca).filter(|list| !list.is_empty()).ok_or("ca.pem holds no certificate")?;
    let mut chain = certificates(cert).filter(|list| !list.is_empty()).ok_or("cert.pem holds no certificate")?;
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|error| format!("key.pem: {error}"))?;
    for authority in authorities {
        if !chain.contains(&authority) {
            chain.push(authority);
        }
    }
    let provider = crate::identity::tls::provider();
    let presented =
        crate::identity::trust::PresentedChain { leaf: &chain[0], intermediates: &chain[1..], now: UnixTime::now() };
    Trust::Pem(ca.to_owned()).verify(region, presented, &provider).map_err(|error| match error {
        rustls::Error::InvalidCertificate(CertificateError::Expired | CertificateError::ExpiredContext { .. }) => {
            format!("cert.pem has expired: `meridian identity renew --region {region} --out DIR` makes a new one")
        }
        _ => format!(
            "cert.pem is not a certificate of region {region} issued by ca.pem ({error}); was the region renamed?"
        ),
    })?;
    CertifiedKey::from_der(chain, key, &provider).map_err(|error| format!("key.pem does not fit cert.pem: {error}"))
}

/// The four files' contents.
struct GeneratedFiles {
    ca: String,
    ca_key: String,
    cert: String,
    key: String,
}

fn generate(region: &RegionName) -> Result<GeneratedFiles, rcgen::Error> {
    let ca_params = ca_params(region)?;
    let ca_key = crate::crypto::generate_key()?;
    let ca = ca_params.self_signed(&ca_key)?.pem();
    let ca_key_pem = ca_key.serialize_pem();
    let (cert, key) = issue(region, &Issuer::new(ca_params, ca_key))?;
    Ok(GeneratedFiles { ca, ca_key: ca_key_pem, cert, key })
}

/// Constant per region except for the dates, so that certificates issued later name the same issuer.
fn ca_params(region: &RegionName) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::new(Vec::default())?;
    params.distinguished_name.push(DnType::CommonName, common_name("Meridian region CA", region));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    set_dates(&mut params);
    Ok(params)
}

/// Validity starts one day ago, to tolerate clock skew.
fn set_dates(params: &mut CertificateParams) {
    let start = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(UnixTime::now().as_secs()) - DAY;
    params.not_before = start;
    params.not_after = start + DAY + VALIDITY;
}

/// Issues the region's leaf certificate and key.
fn issue(region: &RegionName, issuer: &Issuer<'_, KeyPair>) -> Result<(String, String), rcgen::Error> {
    let mut params = CertificateParams::new(vec![region_host(region)])?;
    params.distinguished_name.push(DnType::CommonName, common_name("Meridian region", region));
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    set_dates(&mut params);
    let key = crate::crypto::generate_key()?;
    Ok((params.signed_by(&key, issuer)?.pem(), key.serialize_pem()))
}

/// X.509 limits a common name to 64 characters; it is only for display.
fn common_name(prefix: &str, region: &RegionName) -> String {
    format!("{prefix} {region}").chars().take(64).collect()
}

fn create(dir: &Path, region: &RegionName) -> Result<(), IdentityError> {
    let generated = generate(region).map_err(|error| IdentityError::Invalid {
        path: dir.to_owned(),
        rule: format!("certificates cannot be made: {error}"),
    })?;
    let at = |path: &Path| {
        let path = path.to_owned();
        move |source| IdentityError::File { path, source }
    };
    let fresh = dir.with_extension("new");
    if fresh.exists() {
        fs::remove_dir_all(&fresh).map_err(at(&fresh))?;
    }
    files::create_dir_durable(&fresh).map_err(at(&fresh))?;
    for (name, text) in [(CA, generated.ca), (CA_KEY, generated.ca_key), (CERT, generated.cert), (KEY, generated.key)] {
        let path = fresh.join(name);
        write_private(&path, &text).map_err(at(&path))?;
    }
    // Fsync before the rename, so that a power failure cannot leave an incomplete identity.
    files::sync_dir(&fresh).map_err(at(&fresh))?;
    // Renaming replaces an empty directory and refuses one that holds anything.
    fs::rename(&fresh, dir).map_err(at(dir))?;
    let parent = dir.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."));
    files::sync_dir(parent).map_err(at(parent))
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn replace(path: &Path, text: &str) -> io::Result<()> {
    let beside = path.with_extension("new");
    remove(&beside)?;
    write_private(&beside, text)?;
    // Only root can change the owner. For another user, the new file stays private.
    if let Ok(old) = fs::metadata(path)
        && chown(&beside, Some(old.uid()), Some(old.gid())).is_ok()
    {
        fs::set_permissions(&beside, old.permissions())?;
    }
    fs::rename(&beside, path)
}

fn write_private(path: &Path, text: &str) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn region(name: &str) -> RegionName {
        RegionName::parse(name).unwrap()
    }

    #[test]
    fn an_identity_is_made_once_and_loaded_afterwards() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("geo");
        let generated = Identity::load_or_create(&path, &region("eu")).unwrap();
        let loaded = Identity::load_or_create(&path, &region("eu")).unwrap();
        assert_eq!(generated.fingerprint(), loaded.fingerprint());
        assert_eq!(generated.fingerprint().len(), 64);
        assert!(matches!(Trust::parse(generated.ca_pem()), Ok(Trust::Pem(_))));
        for name in [CA_KEY, KEY] {
            let mode = fs::metadata(path.join(name)).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o600, "{name}");
        }
    }

    #[test]
    fn a_region_name_of_any_allowed_characters_and_length_gets_an_identity() {
        let dir = tempfile::tempdir().unwrap();
        for (index, name) in ["a_b:c=d.E", &"x".repeat(256)].into_iter().enumerate() {
            Identity::load_or_create(&dir.path().join(index.to_string()), &region(name)).unwrap();
        }
    }

    #[test]
    fn the_identity_of_another_region_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        Identity::load_or_create(&dir.path().join("geo"), &region("eu")).unwrap();
        let error = Identity::load_or_create(&dir.path().join("geo"), &region("us")).unwrap_err();
        assert!(error.to_string().contains("is not a certificate of region us"), "{error}");
    }

    #[test]
    fn all_clones_present_a_renewed_certificate() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("geo");
        let eu = region("eu");
        let identity = Identity::load_or_create(&path, &eu).unwrap();
        let held = identity.clone();
        let first = identity.certificate();
        Identity::renew(&path, &eu).unwrap();
        assert_eq!(held.certificate(), first);
        identity.reload(&path, &eu).unwrap();
        assert_ne!(held.certificate(), first, "Identity I1");
        assert_eq!(Identity::load_or_create(&path, &eu).unwrap().fingerprint(), identity.fingerprint());
    }

    #[test]
    fn a_renewed_key_stays_readable_for_its_group() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("geo");
        Identity::load_or_create(&path, &region("eu")).unwrap();
        fs::set_permissions(path.join(KEY), fs::Permissions::from_mode(0o640)).unwrap();
        Identity::renew(&path, &region("eu")).unwrap();
        assert_eq!(fs::metadata(path.join(KEY)).unwrap().mode() & 0o777, 0o640);
    }

    #[test]
    fn files_that_cannot_be_used_change_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("geo");
        let other = dir.path().join("other");
        let identity = Identity::load_or_create(&path, &region("eu")).unwrap();
        Identity::load_or_create(&other, &region("eu")).unwrap();
        let shown = identity.certificate();
        fs::copy(other.join(KEY), path.join(KEY)).unwrap();
        let error = identity.reload(&path, &region("eu")).unwrap_err();
        assert!(error.to_string().contains("key.pem does not fit cert.pem"), "{error}");
        assert!(identity.reload(&other, &region("eu")).is_err(), "Identity I2");
        fs::remove_file(path.join(CA_KEY)).unwrap();
        assert!(Identity::renew(&path, &region("eu")).is_err());
        assert_eq!(identity.certificate(), shown);
    }

    #[test]
    fn a_directory_with_a_part_of_an_identity_is_not_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("geo");
        Identity::load_or_create(&path, &region("eu")).unwrap();
        fs::remove_file(path.join(KEY)).unwrap();
        assert!(matches!(Identity::load_or_create(&path, &region("eu")), Err(IdentityError::File { .. })));
        assert!(path.join(CA_KEY).exists());
    }
}
