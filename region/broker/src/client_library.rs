//! The Pulsar client libraries whose reconnect logic the broker has to accommodate.

/// Which library is on a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ClientLibrary {
    /// C++ and the clients built on it, Python and Node.js. It retries its first SUBSCRIBE only when a `CloseConsumer` follows the
    /// error (`ConsumerImpl::handleCreateConsumer` of 3.7.0, 4.0.0 and 4.2.0).
    Cpp,
    /// It reconnects once for an error and once for a `CloseConsumer`. After each successful SUBSCRIBE another goroutine drops the
    /// entry in hand and sends FLOW; if two of these overlap, the second drops an entry that the first has requested
    /// (`partitionConsumer.dispatcher` of 0.20.0).
    Go,
    #[default]
    Other,
}

impl ClientLibrary {
    /// From the version string in CONNECT.
    pub(crate) fn of(client_version: &str) -> Self {
        if client_version.starts_with("Pulsar-CPP") {
            Self::Cpp
        } else if client_version.starts_with("Pulsar-Go") || client_version.starts_with("Pulsar Go") {
            Self::Go
        } else {
            Self::Other
        }
    }
}
