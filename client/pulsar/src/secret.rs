//! Generation of token secrets, and files that only their owner can read.

use crate::exit::Failure;
use auth::secret_from_entropy;
use std::path::Path;

/// Bytes of a new shared secret.
const SECRET_BYTES: usize = 32;

/// A new shared secret from the system's entropy.
pub fn new_secret() -> Result<Vec<u8>, Failure> {
    let entropy: [u8; SECRET_BYTES] = entropy().map_err(|error| Failure::io("cannot read entropy", error))?;
    secret_from_entropy(&entropy).map_err(Failure::config)
}

pub fn entropy<const N: usize>() -> std::io::Result<[u8; N]> {
    let mut bytes = [0; N];
    let read = rustix::rand::getrandom(&mut bytes[..], rustix::rand::GetRandomFlags::empty())?;
    if read == N { Ok(bytes) } else { Err(std::io::Error::other("the system gave too little entropy")) }
}

/// Writes a file that only its owner reads.
pub fn write_secret(path: &Path, content: &[u8]) -> Result<(), Failure> {
    use std::io::Write;
    use std::os::unix::fs::OpenOptionsExt;
    let file = std::fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(path);
    file.and_then(|mut file| file.write_all(content))
        .map_err(|error| Failure::io(format!("cannot write {}", path.display()), error))
}

/// Like [`write_secret`], but also restricts the permissions of an existing file.
pub fn overwrite_secret(path: &Path, content: &[u8]) -> Result<(), Failure> {
    use std::os::unix::fs::PermissionsExt;
    if path.is_file() {
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))
            .map_err(|error| Failure::io(format!("cannot restrict the permissions of {}", path.display()), error))?;
    }
    write_secret(path, content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_file_is_readable_by_its_owner_only() {
        use std::os::unix::fs::PermissionsExt;
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("secret.key");
        write_secret(&path, &new_secret().unwrap()).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    }
}
