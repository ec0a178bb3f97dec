//! The Pulsar client libraries whose reconnect logic the broker has to accommodate.

use wire::commands::BrokerUrls;

/// How long a Java client is given the same redirect URL. Each new one costs it a small object until it closes.
const JAVA_URL_LIFETIME_MS: u64 = 5_000;

/// Which library is on a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientLibrary {
    /// C++ and the clients built on it, Python and Node.js. It retries its first SUBSCRIBE only when a `CloseConsumer` follows the
    /// error (`ConsumerImpl::handleCreateConsumer` of 3.7.0, 4.0.0 and 4.2.0).
    Cpp,
    /// It reconnects once for an error and once for a `CloseConsumer`. After each successful SUBSCRIBE another goroutine drops the
    /// entry in hand and sends FLOW; if two of these overlap, the second drops an entry that the first has requested
    /// (`partitionConsumer.dispatcher` of 0.20.0).
    Go,
    /// It keeps one address resolver per redirect URL. A resolver that has failed to reach an address never tries it again while
    /// another one responds (`BinaryProtoLookupService.findBroker` of 4.2.4 and 5.0.1).
    Java,
    #[default]
    Other,
}

impl ClientLibrary {
    /// From the version string in CONNECT.
    pub fn of(client_version: &str) -> Self {
        if client_version.starts_with("Pulsar-CPP") {
            Self::Cpp
        } else if client_version.starts_with("Pulsar-Go") || client_version.starts_with("Pulsar Go") {
            Self::Go
        } else if client_version.starts_with("Pulsar-Java") {
            Self::Java
        } else {
            Self::Other
        }
    }

    /// Makes a redirected client try every address of `urls` again. Java gets a path, which it ignores and which changes over time.
    pub fn adapt_redirect(self, urls: &mut BrokerUrls, wall_ms: u64) {
        if self == Self::Java {
            let path = format!("/{}", wall_ms / JAVA_URL_LIFETIME_MS);
            [&mut urls.plain, &mut urls.tls].into_iter().flatten().for_each(|url| url.push_str(&path));
        }
    }
}
