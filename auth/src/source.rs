//! Location of a key or password file in the configuration: inline or by path.
//!
//! [`KeySource`] accepts what Pulsar accepts: `data:;base64,…`, `file:` URLs, a path, and the base64 text that `pulsar tokens
//! create-secret-key --base64` prints.
//!
//! **Invariants**
//! - S1  no `Debug` output and no error shows a possible secret.
//!
//! **Out of scope**  Reading files.

use crate::text::{base64, base64_key, looks_random, trim_value};
use crate::{ConfigError, SECRET_BYTES_MIN};
use ::base64::Engine;
use ::base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;
use std::fmt;

/// The configured location of a key or password file.
#[derive(Clone, PartialEq, Eq)]
pub enum KeySource {
    /// A path for the I/O layer to read as raw bytes.
    File(String),
    /// The content itself.
    Inline(Vec<u8>),
    /// The path of a file if there is such a file, else the content itself.
    FileOrInline { path: String, content: Vec<u8> },
}

impl fmt::Debug for KeySource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "File({})", Self::display_path(path)),
            Self::Inline(_) => f.write_str("Inline([redacted])"),
            Self::FileOrInline { .. } => f.write_str("FileOrInline([redacted])"),
        }
    }
}

impl KeySource {
    /// The content of a source. The caller supplies the file access: whether a path `exists`, and how to `read` it.
    ///
    /// # Errors
    /// The reason, if the source is malformed or its file cannot be read.
    pub fn load<E: std::fmt::Display>(
        text: &str,
        exists: impl Fn(&std::path::Path) -> bool,
        read: impl FnOnce(&str) -> Result<Vec<u8>, E>,
    ) -> Result<Vec<u8>, String> {
        let has_existing_prefix =
            |path: &str| std::path::Path::new(path).ancestors().any(|part| part.as_os_str().len() > 1 && exists(part));
        let path = match Self::parse(text).map_err(|error| error.to_string())? {
            Self::Inline(content) => return Ok(content),
            // A random Base64 key does not start with an existing directory, but the path of a missing file does.
            Self::FileOrInline { path, content } if !has_existing_prefix(&path) => return Ok(content),
            Self::FileOrInline { path, .. } | Self::File(path) => path,
        };
        read(&path).map_err(|error| format!("cannot read the file {}: {error}", Self::display_path(&path)))
    }

    /// Reads `file:///path`, `file:path`, `data:;base64,…` (any media type), `data:,…`, a PEM document, a plain path, or the
    /// base64 text of a key.
    ///
    /// # Errors
    /// [`ConfigError::BadKeySource`] for an empty text, an unreadable base64 or another kind of URL.
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        let bad = |rule| Err(ConfigError::BadKeySource { rule });
        let text = trim_value(text);
        if let Some(data) = after_scheme(text, "data:") {
            return Self::data(data);
        }
        if text.starts_with("-----BEGIN ") {
            return Ok(Self::Inline(text.as_bytes().to_vec()));
        }
        let path = after_scheme(text, "file:").map_or_else(|| Ok(text.to_owned()), file_path)?;
        match path.as_str() {
            "" => bad("it is empty"),
            _ if path.contains("://") => bad("only data: and file: URLs are read"),
            _ => match base64_key(text) {
                Some(content) => Ok(Self::FileOrInline { path, content }),
                None => Ok(Self::File(path)),
            },
        }
    }

    /// Parses a `data:` URL after its scheme.
    fn data(data: &str) -> Result<Self, ConfigError> {
        let bad = |rule| ConfigError::BadKeySource { rule };
        let (kind, body) = data.split_once(',').ok_or_else(|| bad("the data URL has no comma"))?;
        let body: Vec<u8> = percent_decode_str(body).collect();
        if !kind.to_ascii_lowercase().ends_with(";base64") {
            return Ok(Self::Inline(body));
        }
        let content = std::str::from_utf8(&body).ok().and_then(base64);
        content.map(Self::Inline).ok_or_else(|| bad("the data URL holds no valid base64"))
    }

    /// A path for error messages; redacted if it may be a key or password given in place of a path (S1).
    pub fn display_path(path: &str) -> String {
        let is_named = path.trim_end_matches('.').contains('.') || (path.contains('/') && !looks_random(path));
        if is_named || path.len() < SECRET_BYTES_MIN {
            return path.to_owned();
        }
        format!("(a text of {} characters, not repeated: it may be a key)", path.len())
    }
}

/// The rest of a URL with this scheme, matched case-insensitively.
fn after_scheme<'a>(text: &'a str, scheme: &str) -> Option<&'a str> {
    let (start, rest) = text.split_at_checked(scheme.len())?;
    start.eq_ignore_ascii_case(scheme).then_some(rest)
}

/// The path of a `file:` URL: `///path`, `//localhost/path`, `/path`. A relative path is taken as it is.
fn file_path(rest: &str) -> Result<String, ConfigError> {
    let path = match rest.strip_prefix("//") {
        Some(with_host) => with_host.strip_prefix("localhost/").map_or(with_host, |_| &with_host["localhost".len()..]),
        None => rest,
    };
    String::from_utf8(percent_decode_str(path).collect())
        .map_err(|_| ConfigError::BadKeySource { rule: "the path of the file URL is not UTF-8" })
}

/// Encodes key bytes as a `data:` URL, which every key setting accepts.
pub fn key_to_data_url(key: &[u8]) -> String {
    format!("data:;base64,{}", STANDARD.encode(key))
}
