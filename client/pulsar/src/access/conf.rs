//! Client settings from environment variables and from an Apache Pulsar `client.conf`.

use super::{AuthSettings, ClientSettings};
use crate::exit::Failure;
use std::collections::BTreeMap;
use std::path::Path;

/// Reads `MERIDIAN_SERVICE_URL` and the other variables, which are named after the flags.
///
/// # Errors
/// If a Boolean variable is neither true nor false.
pub fn environment(variable: impl Fn(&str) -> Option<String>) -> Result<ClientSettings, Failure> {
    let get = |name: &str| variable(&format!("MERIDIAN_{name}"));
    let flag = |name: &str| get(name).map(|value| flag(&format!("MERIDIAN_{name}"), &value)).transpose();
    Ok(ClientSettings {
        service_url: get("SERVICE_URL"),
        admin_url: get("ADMIN_URL"),
        auth: AuthSettings {
            auth_token: get("AUTH_TOKEN"),
            auth_plugin: get("AUTH_PLUGIN"),
            auth_params: get("AUTH_PARAMS"),
            tls_trust_certs: get("TLS_TRUST_CERTS"),
            tls_cert: get("TLS_CERT"),
            tls_key: get("TLS_KEY"),
            tls_allow_insecure: flag("TLS_ALLOW_INSECURE")?,
            tls_hostname_verification: flag("TLS_HOSTNAME_VERIFICATION")?,
        },
    })
}

/// Reads a Pulsar `client.conf`. Keys have the same meaning as in Pulsar; empty values are ignored.
pub(super) fn client_conf(path: &Path) -> Result<ClientSettings, Failure> {
    let location = path.display();
    let bytes = std::fs::read(path)
        .map_err(|error| Failure::config(format!("PULSAR_CLIENT_CONF: cannot read {location}: {error}")))?;
    let text = net::tls::plain_text(&bytes).ok_or_else(|| Failure::config(format!("{location} is not a text file")))?;
    let lines = text.lines().map(str::trim).filter(|line| !line.starts_with(['#', '!']));
    let mut keys: BTreeMap<&str, &str> = lines.filter_map(|line| line.split_once('=')).collect();
    keys = keys.into_iter().map(|(key, value)| (key.trim(), value.trim())).collect();
    let get = |key: &str| keys.get(key).filter(|value| !value.is_empty()).map(|value| (*value).to_owned());
    let flag = |key: &str| get(key).map(|value| flag(&format!("{location}: {key}"), &value)).transpose();
    if flag("useKeyStoreTls")? == Some(true) {
        let reason = "Java keystores are not read here: convert yours with `openssl pkcs12 -in client.p12 -nodes -out client.pem` \
                      and name client.pem in tlsCertificateFilePath";
        return Err(Failure::config(format!("{location}: useKeyStoreTls: {reason}")));
    }
    Ok(ClientSettings {
        service_url: get("brokerServiceUrl"),
        admin_url: get("webServiceUrl"),
        auth: AuthSettings {
            auth_token: None,
            auth_plugin: get("authPlugin"),
            auth_params: get("authParams"),
            tls_trust_certs: get("tlsTrustCertsFilePath"),
            tls_cert: get("tlsCertificateFilePath"),
            tls_key: get("tlsKeyFilePath"),
            tls_allow_insecure: flag("tlsAllowInsecureConnection")?,
            tls_hostname_verification: flag("tlsEnableHostnameVerification")?,
        },
    })
}

fn flag(location: &str, value: &str) -> Result<bool, Failure> {
    match value.trim().to_lowercase().as_str() {
        "true" => Ok(true),
        "false" => Ok(false),
        _ => Err(Failure::config(format!("{location}: '{value}' is neither true nor false"))),
    }
}
