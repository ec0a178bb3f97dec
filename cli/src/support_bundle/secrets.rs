//! Secret redaction for support bundles.
//!
//! Removes values of keys with secret-like names, wherever else they occur; values of client-supplied maps, also from logs and
//! other text files; and anything matching a secret pattern. If in doubt, it redacts.

use regex::Regex;
use serde_json::Value;
use std::collections::BTreeSet;

const REMOVED: &str = "[removed]";
/// Shorter values would match too much unrelated text.
const KNOWN_BYTES_MIN: usize = 6;

/// Substrings and suffixes of secret key names, in lower case without separators.
const NAME_PARTS: [&str; 11] = [
    "secret",
    "passw",
    "passphrase",
    "credential",
    "authparam",
    "authenticationparam",
    "authdata",
    "basicauth",
    "jaas",
    "privatekey",
    "masterkey",
];
const NAME_SUFFIXES: [&str; 6] = ["key", "token", "headers", "authorization", "pwd", "pin"];
/// Maps with arbitrary client-supplied content.
const ATTACHED: [&str; 3] = ["metadata", "properties", "subscriptionproperties"];

/// Each pattern and its replacement.
const PATTERNS: [(&str, &str); 8] = [
    (r"mrdn_[A-Za-z0-9_=:.%-]+_[0-9a-f]{16,}", REMOVED),
    (r"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(-----END [A-Z ]*-----|\z)", REMOVED),
    (r"(?m)(^[A-Za-z0-9+/=]+\r?\n)+-----END [A-Z ]*PRIVATE KEY-----", REMOVED),
    (r"eyJ[A-Za-z0-9_-]{4,}(\.[A-Za-z0-9_=-]*){1,4}", REMOVED),
    (r"(?i-u)(bearer|basic)( |%20)[A-Za-z0-9+/._~=-]{8,}", "$1 [removed]"),
    (r#"://[^/ \t\r\n"]+@"#, "://[removed]@"),
    (r"base64,[A-Za-z0-9+/_=-]+", "base64,[removed]"),
    (
        r#"(?i-u)((?:secret|passw|passphrase|credential|token|api[_-]?key|access[_-]?key)[a-z_]*\\?"?(?: ?= ?|:|": ))(?u:\\?"[^"\n]*"|[^ \t\r\n"&,;\\]+)"#,
        "$1[removed]",
    ),
];

#[derive(Debug)]
pub(super) struct Redactor {
    /// Secrets, which are removed from every file.
    known: BTreeSet<String>,
    /// Values of client-supplied maps. They often equal the name of a topic or subscription, so other fields of JSON files keep them.
    attached: BTreeSet<String>,
    patterns: Vec<(Regex, &'static str)>,
}

fn normalize(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).collect()
}

fn is_secret(name: &str) -> bool {
    NAME_PARTS.iter().any(|part| name.contains(part)) || NAME_SUFFIXES.iter().any(|end| name.ends_with(end))
}

/// The texts to search for: a value, the part after its `token:`, `user:` or `name=`, and their escaped forms in JSON logs.
fn search_terms(secret: &str) -> impl Iterator<Item = String> {
    let ends = secret.split([',', '\n']).filter_map(|part| part.trim_end_matches('=').rsplit([':', '=', ' ']).next());
    let parts = ends.chain([secret]).map(|part| part.trim_matches(['"', '{', '}', ' ']));
    // A key file's path is not secret, and log messages about it are useful.
    let parts = parts.filter(|part| part.len() >= KNOWN_BYTES_MIN && !std::path::Path::new(part).is_file());
    parts.flat_map(|part| {
        let quoted = Value::from(part).to_string();
        [part.to_owned(), quoted[1..quoted.len() - 1].to_owned()]
    })
}

impl Redactor {
    pub(super) fn new() -> Result<Self, regex::Error> {
        let patterns = PATTERNS.iter().map(|(pattern, left)| Ok((Regex::new(pattern)?, *left)));
        Ok(Self { known: BTreeSet::new(), attached: BTreeSet::new(), patterns: patterns.collect::<Result<_, _>>()? })
    }

    /// Registers a value to redact everywhere, along with the part after its `token:`, `user:` or `name=`.
    pub(super) fn learn(&mut self, secret: &str) {
        self.known.extend(search_terms(secret));
    }

    /// Redacts the values of keys with secret-like names and of client-supplied maps, and registers them.
    pub(super) fn remove_named(&mut self, value: &mut Value) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| self.remove_named(item)),
            Value::Object(fields) => {
                for (name, field) in fields {
                    match (normalize(name), field) {
                        (name, Value::Object(attached)) if ATTACHED.contains(&name.as_str()) => {
                            for (key, value) in attached.iter_mut().filter(|(_, value)| !value.is_number()) {
                                self.learn_attached(key, value);
                                *value = REMOVED.into();
                            }
                        }
                        // Subscriptions, roles and topics can have any name.
                        (_, field @ Value::Object(_)) => self.remove_named(field),
                        (name, field) if is_secret(&name) => self.remove(field),
                        (_, field) => self.remove_named(field),
                    }
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => (),
        }
    }

    fn learn_attached(&mut self, key: &str, value: &Value) {
        match value {
            Value::String(text) if is_secret(&normalize(key)) => self.learn(text),
            Value::String(text) => self.attached.extend(search_terms(text)),
            Value::Array(items) => items.iter().for_each(|item| self.learn_attached(key, item)),
            Value::Object(fields) => fields.iter().for_each(|(key, field)| self.learn_attached(key, field)),
            Value::Null | Value::Bool(_) | Value::Number(_) => (),
        }
    }

    fn remove(&mut self, value: &mut Value) {
        match value {
            Value::Null | Value::Bool(_) => (),
            Value::String(text) if ["", "true", "false"].contains(&text.as_str()) => (),
            Value::Array(items) => items.iter_mut().for_each(|item| self.remove(item)),
            Value::String(_) | Value::Number(_) | Value::Object(_) => {
                self.learn(value.as_str().unwrap_or_default());
                *value = REMOVED.into();
            }
        }
    }

    /// Redacts a text file.
    pub(super) fn scrub(&self, text: &str) -> String {
        self.scrub_terms(text, self.known.union(&self.attached).collect())
    }

    fn scrub_json_string(&self, text: &str) -> String {
        self.scrub_terms(text, self.known.iter().collect())
    }

    fn scrub_terms(&self, text: &str, mut known: Vec<&String>) -> String {
        let mut text = text.to_owned();
        for (pattern, left) in &self.patterns {
            text = pattern.replace_all(&text, *left).into_owned();
        }
        // Longest first, so that a short secret does not split a longer one.
        known.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        known.into_iter().fold(text, |text, secret| text.replace(secret, REMOVED))
    }

    /// Redacts string by string, so that the result stays valid JSON.
    pub(super) fn scrub_json(&self, value: Value) -> Value {
        match value {
            Value::String(text) => self.scrub_json_string(&text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.scrub_json(item)).collect(),
            Value::Object(fields) => fields
                .into_iter()
                .map(|(name, field)| (self.scrub_json_string(&name), self.scrub_json(field)))
                .collect(),
            Value::Null | Value::Bool(_) | Value::Number(_) => value,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn secret_patterns_are_redacted_and_their_context_is_kept() {
        let secrets = Redactor::new().unwrap();
        for line in [
            "before eyJhbGciOiJIUzI1NiJ9.canary.canary after",
            "before Authorization: Bearer canary12 after",
            "before https://me:can@ary@host/x after",
            "before data:;base64,canary== after",
            "before /ws?token=canary&after",
            r#"before {"client_secret": "can ary", "after": 1}"#,
            r#"before {\"password\":\"canary\"} after"#,
            "before -----BEGIN EC PRIVATE KEY-----\ncanary\n-----END EC PRIVATE KEY----- after",
            "before\u{e9}\ncanary\ncanary==\n-----END PRIVATE KEY----- after",
        ] {
            let left = secrets.scrub(line);
            assert!(!left.contains("ary") && left.contains("before") && left.contains("after"), "{left}");
        }
        let harmless = "the token has expired: pulsar://host:6650 refused role 'app'";
        assert_eq!(secrets.scrub(harmless), harmless);
    }

    #[test]
    fn values_of_secret_keys_are_redacted_everywhere() {
        let mut secrets = Redactor::new().unwrap();
        let mut value = json!({
            "auth": { "token-secret-key": "canary-1", "authentication_enabled": true },
            "brokerClientAuthenticationParameters": "token:canary-2",
            "tlsKeyStorePassword": 123_456,
            "MERIDIAN_TRACING__HEADERS": "x-team=canary-3,x-other=canary-4",
            "subscriptions": { "by-key": { "keySharedMode": "STICKY", "consumers": [{ "metadata": { "a": "canary-5" } }] } },
        });
        secrets.remove_named(&mut value);
        let left = secrets.scrub_json(value).to_string();
        assert!(!left.contains("canary") && !left.contains("123456"), "{left}");
        assert!(left.contains("STICKY") && left.contains(r#""authentication_enabled":true"#), "{left}");
        assert_eq!(secrets.scrub("canary-1 canary-2 canary-3 canary-4"), [REMOVED; 4].join(" "));
    }
}
