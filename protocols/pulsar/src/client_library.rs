//! Recognizes the Pulsar client libraries whose reconnect logic the broker has to accommodate.

use api::client_library::ClientLibrary;
use wire::commands::BrokerUrls;

/// How long a Java client is given the same redirect URL. Each new one costs it a small object until it closes.
const JAVA_URL_LIFETIME_MS: u64 = 5_000;

/// From the version string in CONNECT.
pub(crate) fn detect(client_version: &str) -> ClientLibrary {
    if client_version.starts_with("Pulsar-CPP") {
        ClientLibrary::Cpp
    } else if client_version.starts_with("Pulsar-Go") || client_version.starts_with("Pulsar Go") {
        ClientLibrary::Go
    } else if client_version.starts_with("Pulsar-Java") {
        ClientLibrary::Java
    } else {
        ClientLibrary::Other
    }
}

/// Makes a redirected client try every address of `urls` again. Java gets a path, which it ignores and which changes over time.
pub(crate) fn adapt_redirect(library: ClientLibrary, urls: &mut BrokerUrls, wall_ms: u64) {
    if library == ClientLibrary::Java {
        let path = format!("/{}", wall_ms / JAVA_URL_LIFETIME_MS);
        [&mut urls.plain, &mut urls.tls].into_iter().flatten().for_each(|url| url.push_str(&path));
    }
}
