//! Master key files, and system entropy for encryption at rest.

use crate::config::EncryptionConfig;
use crate::config::{ConfigError, ServerConfig};
use context::keyring::{EncryptionScope, Keyring};
use crypt::{MasterKey, Secret};
use ring::rand::{SecureRandom, SystemRandom};
use std::fs::File;
use std::io;
use std::io::{Read, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;
use zeroize::Zeroizing;

const NEWEST: &str = "[encryption] master_key_file";
const PREVIOUS: &str = "[encryption] previous_master_key_files";
/// Maximum bytes read; a longer file is not a key file.
const FILE_BYTES_MAX: u16 = 4096;

/// Durably writes a new master key with mode 0600, and returns its id.
///
/// # Errors
/// When the file exists or cannot be written.
pub fn create(path: &Path) -> io::Result<String> {
    let key = MasterKey::new(fresh_secret()?);
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(key.text().as_bytes())?;
    file.sync_all()?;
    files::sync_dir(path.parent().filter(|dir| *dir != Path::new("")).unwrap_or_else(|| Path::new(".")))?;
    Ok(key.id().to_string())
}

/// The keyring of a node with these settings.
pub(crate) fn keyring(config: &ServerConfig) -> Result<Keyring, ConfigError> {
    let EncryptionConfig { master_key_file, previous_files, all_tenants } = &config.encryption;
    let Some(newest) = master_key_file else {
        if *all_tenants || !previous_files.is_empty() {
            let rule =
                "the other settings of [encryption] need it: make one with `meridian master-key create --out FILE`";
            return Err(ConfigError::new(NEWEST, rule));
        }
        return Ok(Keyring::default());
    };
    let newest = read(newest, &config.data).map_err(|rule| ConfigError::new(NEWEST, rule))?;
    let previous =
        previous_files.iter().map(|path| read(path, &config.data).map_err(|rule| ConfigError::new(PREVIOUS, rule)));
    let seed = fresh_secret().map_err(|error| ConfigError::new(NEWEST, error.to_string()))?;
    let encrypted = if *all_tenants { EncryptionScope::All } else { EncryptionScope::OnRequest };
    Ok(Keyring::new(newest, previous.collect::<Result<_, _>>()?, encrypted, seed))
}

fn read(path: &Path, data: &Path) -> Result<MasterKey, String> {
    let shown = path.display().to_string();
    if MasterKey::parse(&shown).is_ok() {
        return Err(
            "this value is a key, which does not belong in the settings: give the path of the key file".to_owned()
        );
    }
    let unreadable = |error: io::Error| format!("cannot read the file {shown}: {error}");
    let file = File::open(path).map_err(unreadable)?;
    let mut bytes = Zeroizing::new(Vec::with_capacity(2 * usize::from(FILE_BYTES_MAX)));
    (&file).take(FILE_BYTES_MAX.into()).read_to_end(&mut bytes).map_err(unreadable)?;
    let text = Zeroizing::new(net::tls::plain_text(&bytes).unwrap_or_default());
    let key = MasterKey::parse(&text)
        .map_err(|error| format!("{shown}: {error}, as `meridian master-key create` writes it"))?;
    // Group access is allowed, because container secrets are mounted that way.
    if file.metadata().map_err(unreadable)?.permissions().mode() & 0o007 != 0 {
        return Err(format!("{shown} is open to every user of this machine: run `chmod 600` on it"));
    }
    if path.canonicalize().is_ok_and(|path| data.canonicalize().is_ok_and(|data| path.starts_with(data))) {
        return Err(format!(
            "{shown} is in the data directory, so every copy of the data would contain its key: keep it elsewhere"
        ));
    }
    Ok(key)
}

fn fresh_secret() -> io::Result<Secret> {
    Secret::filled(|bytes| SystemRandom::new().fill(bytes))
        .map_err(|_| io::Error::other("the system gives no random bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::RegionName;
    use std::fs::{self, Permissions};

    #[test]
    fn a_key_is_created_once_tolerates_editors_and_is_rejected_if_exposed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("master.key");
        let data = dir.path().join("data");
        let id = create(&path).unwrap();
        assert_eq!(create(&path).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        assert_ne!(create(&dir.path().join("other.key")).unwrap(), id);
        let text = fs::read_to_string(&path).unwrap();
        let digits = text.lines().last().unwrap();
        fs::write(&path, format!("\u{feff}{}", text.replace('\n', "\r\n"))).unwrap();
        assert_eq!(read(&path, &data).unwrap().id().to_string(), id);

        let refused = |path: &Path, data: &Path, expected: &str| {
            let rule = read(path, data).unwrap_err();
            assert!(rule.contains(expected) && !rule.contains(&digits[2..]), "{rule}");
        };
        refused(&path, dir.path(), "in the data directory");
        refused(Path::new(digits), &data, "give the path of the key file");
        refused(&data, &data, "cannot read");
        fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
        refused(&path, &data, "chmod 600");
        fs::write(&path, &digits[1..]).unwrap();
        refused(&path, &data, "64 hexadecimal digits");
    }

    #[test]
    fn all_tenants_are_not_encrypted_without_a_master_key() {
        let mut config = ServerConfig::standalone("data".into(), RegionName::parse("east").unwrap());
        assert_eq!(keyring(&config).unwrap().master_ids(), []);
        config.encryption.all_tenants = true;
        assert_eq!(keyring(&config).unwrap_err().setting, NEWEST);
    }
}
