//! Client credentials, parsed from Pulsar's `authPlugin` and `authParams`.

use crate::exit::Failure;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use std::fmt;
use std::path::Path;

/// An authentication method with its credentials.
#[derive(Clone, PartialEq, Eq)]
pub enum Credentials {
    Anonymous,
    /// `token:…`, or a file path. The file is reread for every connection, since tokens are rotated before they expire.
    Token(String),
    Basic {
        user: String,
        password: String,
    },
    /// The TLS client certificate.
    Certificate,
    /// The forwarded `Authorization` header of another client. Never interpreted as a file name.
    Forwarded(String),
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.method().unwrap_or("nobody"))
    }
}

/// Credentials, plus the certificate files named in `authParams`.
pub(super) struct ParsedAuth {
    pub(super) credentials: Credentials,
    certificate: Option<(String, Option<String>)>,
}

impl ParsedAuth {
    pub(super) fn certificate(&self) -> Option<(String, Option<String>)> {
        self.certificate.clone()
    }
}

impl Credentials {
    /// A literal token.
    pub fn token(token: &str) -> Self {
        Self::Token(format!("token:{token}"))
    }

    /// Parses the credentials of one source; `None` if it has none.
    pub(super) fn read(
        token: Option<&str>,
        plugin: Option<&str>,
        params: Option<&str>,
    ) -> Result<Option<ParsedAuth>, Failure> {
        let parsed = |credentials| Ok(Some(ParsedAuth { credentials, certificate: None }));
        if let Some(token) = token {
            return parsed(Self::Token(token.to_owned()));
        }
        let Some(plugin) = plugin.filter(|plugin| !plugin.is_empty()) else { return Ok(None) };
        let params = Params::of(params.unwrap_or_default());
        let word = plugin.rsplit('.').next().unwrap_or(plugin).to_lowercase();
        match word.strip_prefix("authentication").unwrap_or(&word) {
            "token" => match params.token() {
                Some(token) => parsed(Self::Token(token)),
                None => Err(Failure::config("authParams: token authentication needs token:… or file:///path")),
            },
            "basic" => match (params.get("userId"), params.get("password")) {
                (Some(user), Some(password)) => parsed(Self::Basic { user, password }),
                _ => Err(Failure::config("authParams: basic authentication needs userId and password")),
            },
            "tls" => {
                let certificate = params.get("tlsCertFile").map(|file| (file, params.get("tlsKeyFile")));
                Ok(Some(ParsedAuth { credentials: Self::Certificate, certificate }))
            }
            _ => Err(Failure::config(format!(
                "authPlugin {plugin}: use token, basic or tls, or Pulsar's class names of these"
            ))),
        }
    }

    /// The Pulsar protocol's `auth_method_name`.
    pub fn method(&self) -> Option<&'static str> {
        match self {
            Self::Anonymous | Self::Forwarded(_) => None,
            Self::Token(_) => Some("token"),
            Self::Basic { .. } => Some("basic"),
            Self::Certificate => Some("tls"),
        }
    }

    /// The Pulsar protocol's `auth_data`.
    ///
    /// # Errors
    /// If the token file cannot be read.
    pub fn data(&self) -> Result<String, String> {
        match self {
            Self::Anonymous | Self::Certificate | Self::Forwarded(_) => Ok(String::new()),
            Self::Token(source) => read_token(source),
            Self::Basic { user, password } => Ok(format!("{user}:{password}")),
        }
    }

    /// The value of the `Authorization` header.
    ///
    /// # Errors
    /// If the token file cannot be read.
    pub fn header(&self) -> Result<Option<String>, String> {
        Ok(match self {
            Self::Anonymous | Self::Certificate => None,
            Self::Forwarded(header) => Some(header.clone()),
            Self::Token(_) => Some(format!("Bearer {}", self.data()?)),
            Self::Basic { .. } => Some(format!("Basic {}", STANDARD.encode(self.data()?))),
        })
    }
}

/// Reads a token from a file, or takes the token itself, with or without `token:` before it.
fn read_token(source: &str) -> Result<String, String> {
    if let Some(token) = token_in_table(source) {
        return Ok(token.to_owned());
    }
    let bare = auth::trim_token(source);
    let is_jwt = bare.starts_with("ey") && bare.split('.').count() == 3;
    let is_token = (is_jwt || bare.starts_with(auth::SECRET_PREFIX)) && !Path::new(bare).exists();
    if is_token || bare != auth::trim_value(source) {
        return Ok(bare.to_owned());
    }
    let content = auth::KeySource::load(source, Path::exists, |path| std::fs::read(path))
        .map_err(|rule| format!("the token: {rule}"))?;
    let text =
        auth::read_value(&content).ok_or_else(|| format!("{source} contains no token: it is not a text file"))?;
    Ok(token_in_table(&text).unwrap_or_else(|| auth::trim_token(&text)).to_owned())
}

/// The token in the saved output of `meridian admin tenants create --token`, or the secret in that of `meridian user`.
fn token_in_table(text: &str) -> Option<&str> {
    let values = text.lines().filter_map(|line| line.strip_prefix("token  ").or_else(|| line.strip_prefix("secret  ")));
    values.map(str::trim).find(|token| token.starts_with("ey") || token.starts_with(auth::SECRET_PREFIX))
}

/// `authParams`: `key:value,key:value`, JSON, or a plain string.
enum Params {
    Json(Value),
    Text(String),
}

impl Params {
    fn of(text: &str) -> Self {
        match serde_json::from_str(text) {
            Ok(value @ Value::Object(_)) => Self::Json(value),
            _ => Self::Text(text.trim().to_owned()),
        }
    }

    fn get(&self, key: &str) -> Option<String> {
        match self {
            Self::Json(value) => value.get(key).and_then(Value::as_str).map(str::to_owned),
            Self::Text(text) => {
                let mut pairs = text.split(',').filter_map(|pair| pair.split_once(':'));
                pairs.find(|(name, _)| name.trim() == key).map(|(_, value)| value.trim().to_owned())
            }
        }
    }

    fn token(&self) -> Option<String> {
        match self {
            Self::Json(_) => self.get("token").map(|token| format!("token:{token}")),
            Self::Text(text) if text.is_empty() => None,
            Self::Text(text) if text.starts_with("token:") || text.starts_with("file:") => Some(text.clone()),
            Self::Text(text) => Some(format!("token:{text}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_of_a_new_tenant_works_as_a_token() {
        let table = "namespace  acme/default\r\nrole       token\r\ntoken      eyA.b.c\r\n";
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, table).unwrap();
        for source in [table, &format!("token:{table}"), file.path().to_str().unwrap()] {
            assert_eq!(read_token(source).as_deref(), Ok("eyA.b.c"), "{source}");
        }
    }
}
