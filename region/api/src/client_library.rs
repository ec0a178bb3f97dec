//! The client libraries whose reconnect logic the broker has to accommodate.

/// Which library is on a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientLibrary {
    /// C++ and the clients built on it, Python and Node.js. It retries its first SUBSCRIBE only when a `CloseConsumer` follows the
    /// error (`ConsumerImpl::handleCreateConsumer` of 3.7.0, 4.0.0 and 4.2.0). It closes the whole connection when it gets
    /// `ReachedEndOfTopic`, which it does not know (`ClientConnection::handleIncomingCommand`). A connected producer deadlocks if it
    /// sends while `TopicMigrated` arrives, which locks the connection and the producer in the other order (`handleTopicMigrated`).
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
    /// Whether a send error fails only its message. In Go, `NotAllowed` disables the producer, and others close the connection.
    pub fn can_fail_one_message(self) -> bool {
        self != Self::Go
    }
}
