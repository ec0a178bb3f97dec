//! Detection of `broker.conf` mistakes that would silently turn a security setting off.
//!
//! Unknown keys are normally ignored, because Pulsar has hundreds that Meridian does not need. An unknown key that resembles a
//! security setting fails startup instead.
//!
//! **Tests**  `broker_conf/tests.rs`.

use super::broker_conf::{Property, split_key};
use super::settings::Setting;

/// Edits by which a misspelled key may differ. The nearest real keys of Pulsar, such as `servicePortTls`, differ by three.
const EDITS_MAX: usize = 2;

/// Other names that people give to the main switches, normalized.
const SYNONYMS: [(&str, &str); 6] = [
    ("authenabled", "authenticationEnabled"),
    ("authentication", "authenticationEnabled"),
    ("enableauthentication", "authenticationEnabled"),
    ("authorization", "authorizationEnabled"),
    ("enableauthorization", "authorizationEnabled"),
    ("enabletls", "tlsEnabled"),
];

/// Pulsar's names of the settings for authentication, authorization and encryption.
fn security_keys() -> impl Iterator<Item = &'static str> {
    let rows = Setting::all().filter(|row| matches!(row.section, "auth" | "tls") || row.key == "encryption_required");
    // A misspelled `authorizationProvider` only withholds permissions.
    rows.map(|row| row.pulsar).filter(|name| !matches!(*name, "" | "authorizationProvider"))
}

fn normalize(key: &str) -> String {
    key.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

/// The security key that an entry with an unknown key was probably meant to set.
pub(super) fn near_miss(entry: &Property) -> Option<&'static str> {
    // Forms from shell scripts, from Pulsar's Docker images, and with the TOML section in front.
    let key = if entry.key == "export" { split_key(&entry.value).0 } else { entry.key.as_str() };
    let key = ["PULSAR_PREFIX_", "auth.", "broker."].iter().find_map(|prefix| key.strip_prefix(prefix)).unwrap_or(key);
    let key = normalize(key);
    let near = security_keys().filter_map(|name| {
        let known = normalize(name);
        let edits = (known.len().abs_diff(key.len()) <= EDITS_MAX).then(|| strsim::levenshtein(&key, &known))?;
        (edits <= EDITS_MAX).then_some((edits, name))
    });
    let synonym = || SYNONYMS.into_iter().find(|(other, _)| *other == key).map(|(_, name)| name);
    near.min().map(|(_, name)| name).or_else(synonym)
}

/// The security setting that a trailing backslash has made part of this entry's value.
pub(super) fn swallowed(entry: &Property) -> Option<&'static str> {
    entry.continuations.iter().find_map(|line| security_keys().find(|name| *name == split_key(line).0))
}
