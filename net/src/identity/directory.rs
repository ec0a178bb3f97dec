//! The files of an identity directory: their creation and renewal.
//!
//! `ca.pem` has the trusted certificate authorities (CAs), and `ca-key.pem` the key of one of them. `cert.pem` has the region's
//! certificate and any intermediates, and `key.pem` its key. An operator may use a company CA, and leave out its key: the certificate
//! must carry the region's host name and allow both server and client use. The directory is copied to each node of the region.
//!
//! **Invariants**
//! - I1  a crash during the creation leaves either nothing or a complete identity.
//! - I2  the files before and after one renewal trust each other, so nodes can get them at different times.

use crate::identity::authority::{Authority, validity_from};
use crate::identity::trust::certificates;
use base::RegionName;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::{CertificateDer, UnixTime};
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, chown};
use std::path::{Path, PathBuf};

pub(super) const CA: &str = "ca.pem";
pub(super) const CA_KEY: &str = "ca-key.pem";
pub(super) const CERT: &str = "cert.pem";
pub(super) const KEY: &str = "key.pem";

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

impl IdentityError {
    pub(super) fn invalid(dir: &Path, rule: impl Into<String>) -> Self {
        Self::Invalid { path: dir.to_owned(), rule: rule.into() }
    }
}

/// What a renewal does with the CA. Each also replaces the region's certificate and key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CaChange {
    Keep,
    /// A new CA with a new key issues the certificate. The former CAs stay trusted.
    Replace,
    /// Only the CA of `ca-key.pem` stays trusted.
    DropFormer,
}

pub(super) fn read(dir: &Path, name: &str) -> Result<String, IdentityError> {
    let path = dir.join(name);
    let text = fs::read_to_string(&path).map_err(|source| IdentityError::File { path, source })?;
    Ok(text.trim_start_matches('\u{feff}').to_owned()) // Some editors leave a byte-order mark.
}

/// Replaces the certificate and key in `dir` with new ones. The files keep their owner, group and mode, so a server can still read
/// them after root has renewed them.
///
/// # Errors
/// [`IdentityError`] when the CA key is missing or belongs to no CA in the directory, or the certificate is of another region.
pub fn renew(dir: &Path, region: &RegionName, change: CaChange) -> Result<(), IdentityError> {
    let validity = validity_from(UnixTime::now().as_secs());
    let mut authorities = certificates(&read(dir, CA)?).unwrap_or_default();
    let mut ca_key = read(dir, CA_KEY)?;
    let mut authority = find_authority(dir, &authorities, &ca_key)?;
    let chain = read(dir, CERT).ok().and_then(|text| certificates(&text)).unwrap_or_default();
    if chain.first().is_some_and(|leaf| !names_region(leaf, region)) {
        let rule =
            format!("{CERT} is not a certificate of region {region}: give --region as in the nodes' configuration");
        return Err(IdentityError::invalid(dir, rule));
    }

    let mut intermediates: Vec<_> = chain.into_iter().skip(1).collect();
    match change {
        CaChange::Keep => (),
        CaChange::Replace => {
            let (next, cross_certificate) = authority.successor(region, validity).map_err(not_issued(dir))?;
            // I2. A peer that knows only the former CA's fingerprint must find that CA in the chain.
            intermediates.splice(..0, [cross_certificate, authority.certificate]);
            authorities.insert(0, next.certificate);
            ca_key = next.key.serialize_pem();
            authority = find_authority(dir, &authorities, &ca_key)?;
        }
        CaChange::DropFormer => {
            authorities = vec![authority.certificate.clone()];
            // The last replacement's two certificates stay, for a region that was disconnected since.
            intermediates.truncate(2);
        }
    }
    let leaf = authority.issue(region, validity).map_err(not_issued(dir))?;
    intermediates.insert(0, leaf.certificate);

    let mut contents = vec![(KEY, leaf.key.serialize_pem()), (CERT, pem(&intermediates))];
    if change != CaChange::Keep {
        // In this order, the command can be repeated after a crash.
        contents.insert(0, (CA, pem(&authorities)));
        contents.push((CA_KEY, ca_key));
    }
    for (name, text) in contents {
        let path = dir.join(name);
        replace(&path, &text).map_err(at(&path))?;
    }
    files::sync_dir(dir).map_err(at(dir))
}

fn names_region(certificate: &CertificateDer<'_>, region: &RegionName) -> bool {
    let parsed = rustls::server::ParsedCertificate::try_from(certificate);
    let name = rustls::pki_types::ServerName::try_from(super::region_host(region));
    matches!((parsed, name), (Ok(parsed), Ok(name)) if rustls::client::verify_server_name(&parsed, &name).is_ok())
}

fn find_authority(dir: &Path, candidates: &[CertificateDer<'static>], key: &str) -> Result<Authority, IdentityError> {
    Authority::find(candidates, key).ok_or_else(|| {
        let rule = format!("{CA_KEY} is not the key of {CA}: ask the CA that issued {CERT} for a new one");
        IdentityError::invalid(dir, rule)
    })
}

/// Writes the files to a sibling directory, which is then renamed (I1).
pub(super) fn create(dir: &Path, region: &RegionName) -> Result<(), IdentityError> {
    let validity = validity_from(UnixTime::now().as_secs());
    let ca = Authority::generate(region, validity).map_err(not_issued(dir))?;
    let authorities = [ca.certificate];
    let ca_key = ca.key.serialize_pem();
    let leaf = find_authority(dir, &authorities, &ca_key)?.issue(region, validity).map_err(not_issued(dir))?;
    let contents =
        [(CA, pem(&authorities)), (CA_KEY, ca_key), (CERT, pem(&[leaf.certificate])), (KEY, leaf.key.serialize_pem())];

    let fresh = dir.with_extension("new");
    if fresh.exists() {
        fs::remove_dir_all(&fresh).map_err(at(&fresh))?;
    }
    files::create_dir_durable(&fresh).map_err(at(&fresh))?;
    for (name, text) in contents {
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

fn at(path: &Path) -> impl FnOnce(io::Error) -> IdentityError {
    move |source| IdentityError::File { path: path.to_owned(), source }
}

fn not_issued(dir: &Path) -> impl FnOnce(rcgen::Error) -> IdentityError {
    move |error| IdentityError::invalid(dir, format!("a certificate cannot be made: {error}"))
}

pub(super) fn pem(certificates: &[CertificateDer<'_>]) -> String {
    let mut text = String::new();
    for certificate in certificates {
        text.push_str("-----BEGIN CERTIFICATE-----\n");
        // 48 bytes make a line of 64 characters.
        for line in certificate.chunks(48) {
            STANDARD.encode_string(line, &mut text);
            text.push('\n');
        }
        text.push_str("-----END CERTIFICATE-----\n");
    }
    text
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
