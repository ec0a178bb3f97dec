//! The messages before a session: the request for TLS, the startup message, the password, and cancellation.

use crate::backend;
use crate::error::{Error, sql_state};
use crate::frontend::{Fields, HEADER_BYTES, message_size};
use base::NamespaceName;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use std::collections::BTreeMap;

/// AuthenticationCleartextPassword. A token cannot be checked by a challenge.
pub const PASSWORD_REQUEST: &[u8] = b"R\0\0\0\x08\0\0\0\x03";
/// As in PostgreSQL.
const STARTUP_BYTES_MAX: usize = 10_000;
/// Enough for a token of 32 KiB.
const PASSWORD_BYTES_MAX: usize = 33 << 10;

/// The meaning of the first eight bytes of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Header {
    Tls,
    GssEncryption,
    /// The eight bytes of the session's key follow.
    Cancel,
    Startup {
        minor_version: u16,
        body_bytes: usize,
    },
}

impl Header {
    pub fn parse(bytes: u64) -> Result<Self, Error> {
        match ((bytes >> 32) as usize, (bytes >> 16) as u16, bytes as u16) {
            (16, 1234, 5678) => Ok(Self::Cancel),
            (8, 1234, 5679) => Ok(Self::Tls),
            (8, 1234, 5680) => Ok(Self::GssEncryption),
            (size @ 9..=STARTUP_BYTES_MAX, 3, minor_version) => {
                Ok(Self::Startup { minor_version, body_bytes: size - 8 })
            }
            _ => Err(Error::protocol(
                "this port expects version 3 of the PostgreSQL protocol; use a PostgreSQL client, without sslnegotiation=direct",
            )),
        }
    }
}

#[derive(Debug)]
pub struct Startup {
    pub user: String,
    /// NegotiateProtocolVersion if the client has requested more than version 3.0, and otherwise empty.
    pub response: Vec<u8>,
    pub(crate) database: String,
    pub namespace: NamespaceName,
    pub(crate) settings: BTreeMap<String, String>,
}

impl Startup {
    pub fn parse(minor_version: u16, body: &[u8]) -> Result<Self, Error> {
        let mut fields = Fields(body);
        let mut settings = BTreeMap::new();
        while let Some(name) = Some(fields.text()?).filter(|name| !name.is_empty()) {
            settings.insert(name.to_lowercase(), fields.text()?.to_owned());
        }
        let [user, database, options] =
            ["user", "database", "options"].map(|name| settings.remove(name).unwrap_or_default());
        let options = options.split_whitespace().map(|word| word.trim_start_matches("-c").trim_start_matches("--"));
        settings.extend(
            options
                .filter_map(|word| word.split_once('='))
                .map(|(name, value)| (name.to_lowercase(), value.to_owned())),
        );
        let extensions: Vec<_> = settings.keys().filter(|name| name.starts_with("_pq_.")).collect();
        let mut response = Vec::new();
        if minor_version > 0 || !extensions.is_empty() {
            let mut body = [3 << 16, extensions.len() as u32].map(u32::to_be_bytes).concat();
            body.extend(extensions.iter().flat_map(|name| name.bytes().chain([0])));
            backend::message(&mut response, b'v', &body);
        }
        Ok(Self { namespace: namespace_of(&database, &user)?, database, user, response, settings })
    }

    /// The HTTP `Authorization` header for a password message, and that message's size; `None` while it is incomplete.
    pub fn authorization(&self, input: &[u8]) -> Result<Option<(String, usize)>, Error> {
        let Some(size) = message_size(input, PASSWORD_BYTES_MAX)? else { return Ok(None) };
        if input[0] != b'p' {
            return Err(Error::new(
                sql_state::INVALID_PASSWORD,
                "the server needs a password; use a token as the password",
            ));
        }
        let password = Fields(&input[HEADER_BYTES..size]).text()?;
        let trimmed = password.trim_start_matches('\u{feff}').trim();
        let is_jwt = trimmed.starts_with("ey") && trimmed.split('.').count() == 3;
        let header = match trimmed.strip_prefix("token:") {
            Some(token) => format!("Bearer {token}"),
            None if is_jwt => format!("Bearer {trimmed}"),
            None => format!("Basic {}", STANDARD.encode(format!("{}:{password}", self.user))),
        };
        Ok(Some((header, size)))
    }
}

fn namespace_of(database: &str, user: &str) -> Result<NamespaceName, Error> {
    // Clients send one of these names when they are given none. A dot needs no escaping in a URL.
    let default = || ["", user, "postgres"].contains(&database).then_some(("public", "default"));
    let parts = database.split_once('/').or_else(default).or_else(|| database.split_once('.'));
    // Tools reconnect with the result of current_database(), which is the tenant.
    let (tenant, local) = parts.unwrap_or((database, "default"));
    NamespaceName::new(tenant, local).map_err(|_| {
        let reason =
            format!("database \"{database}\" is not a namespace; use TENANT/NAMESPACE, such as public/default");
        Error::new(sql_state::INVALID_CATALOG_NAME, reason)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_database_selects_the_namespace() {
        let found =
            ["a.b/c", "a.b", "ann.lee", "postgres"].map(|name| namespace_of(name, "ann.lee").unwrap().to_string());
        assert_eq!(found, ["a.b/c", "a/b", "public/default", "public/default"]);
        assert_eq!(namespace_of("acme", "ann").unwrap().to_string(), "acme/default");
        assert!(namespace_of("my shop", "ann").is_err());
    }

    #[test]
    fn a_password_is_a_token_or_a_basic_login() {
        let startup = Startup::parse(0, b"user\0ann\0\0").unwrap();
        let headers = ["\u{feff}eyJ.b.c\r\n", "token:x", "pw"].map(|password| {
            let mut input = Vec::new();
            backend::texts(&mut input, b'p', &[password]);
            startup.authorization(&input).unwrap().unwrap().0
        });
        assert_eq!(headers, ["Bearer eyJ.b.c", "Bearer x", "Basic YW5uOnB3"]);
        assert!(startup.authorization(b"p\0\x01\0\0").is_err());
    }
}
