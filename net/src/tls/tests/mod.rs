//! Helpers for tests of certificate files and handshakes.

mod files;
mod handshakes;
mod renewal;
mod stock_tools;

use crate::tls::{ServerTls, ServerTlsOptions};
use rcgen::{CertificateParams, DnType, KeyPair};
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// A file of `fixtures/`.
fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name)
}

fn bytes(name: &str) -> Vec<u8> {
    std::fs::read(fixture(name)).unwrap()
}

fn text(name: &str) -> String {
    String::from_utf8(bytes(name)).unwrap()
}

/// A temporary directory for one test's files.
struct TestDir(TempDir);

impl TestDir {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// Writes a file with mode 0600.
    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        use std::os::unix::fs::PermissionsExt;
        let path = self.0.path().join(name);
        std::fs::write(&path, content).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600)).unwrap();
        path
    }

    /// Removes the directory's path from a message.
    fn strip_path(&self, message: &str) -> String {
        message.replace(&format!("{}/", self.0.path().display()), "")
    }
}

/// A self-signed certificate and its key, valid between two years.
fn self_signed(name: &str, years: std::ops::Range<i32>) -> (String, String) {
    let mut params = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = rcgen::date_time_ymd(years.start, 1, 1);
    params.not_after = rcgen::date_time_ymd(years.end, 1, 1);
    let key = KeyPair::generate().unwrap();
    (params.self_signed(&key).unwrap().pem(), key.serialize_pem())
}

fn options(certificate: &Path, key: &Path) -> ServerTlsOptions {
    ServerTlsOptions { certificate: certificate.to_owned(), key: key.to_owned(), ..ServerTlsOptions::default() }
}

fn load(options: ServerTlsOptions) -> Result<(ServerTls, Vec<String>), String> {
    let mut warnings = Vec::new();
    let tls = ServerTls::load(options, &mut warnings).map_err(|error| error.to_string())?;
    Ok((tls, warnings))
}
