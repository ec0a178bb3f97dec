//! Redirects of clients to other regions.

use super::Outbox;
use api::client::HANDLES_MAX;
use api::client_library::ClientLibrary;
use api::event::{BrokerUrls, ClientEvent, Redirected};
use api::io::ConnId;

impl Outbox {
    /// Whether a client can be redirected, which needs a URL for its kind of connection.
    pub fn can_redirect(&self, conn: ConnId, urls: &BrokerUrls) -> bool {
        self.wire_protocol(conn).is_some_and(|(wire, client)| wire.supports_redirects(client) && client.can_reach(urls))
    }

    /// Tells a connected producer where it is served after its close. One of [`ClientLibrary::Cpp`] learns that from its next lookup
    /// or request.
    pub fn redirect_connected_producer(&mut self, conn: ConnId, producer_id: u64, urls: BrokerUrls) {
        if self.library(conn) != ClientLibrary::Cpp {
            self.emit(conn, ClientEvent::Redirect { handle: Redirected::Producer(producer_id), urls });
        }
    }

    /// Sends a consumer whose SUBSCRIBE has just succeeded to other brokers. For [`ClientLibrary::Go`] that waits for the consumer's
    /// FLOW, which shows that it has finished with this SUBSCRIBE.
    pub fn redirect_new_consumer(&mut self, conn: ConnId, consumer_id: u64, urls: BrokerUrls) {
        match self.windows.get_mut(&conn) {
            Some(window) if window.protocol.library() == ClientLibrary::Go && window.redirects.len() < HANDLES_MAX => {
                window.redirects.insert(consumer_id, urls);
            }
            _ => self.redirect_consumer(conn, consumer_id, urls),
        }
    }

    /// Removes the redirect that waits for this consumer's FLOW, if there is one.
    pub fn take_redirect(&mut self, conn: ConnId, consumer_id: u64) -> Option<BrokerUrls> {
        self.windows.get_mut(&conn)?.redirects.remove(&consumer_id)
    }

    pub fn redirect_consumer(&mut self, conn: ConnId, consumer_id: u64, urls: BrokerUrls) {
        self.emit(conn, ClientEvent::Redirect { handle: Redirected::Consumer(consumer_id), urls });
        self.emit(conn, ClientEvent::ConsumerClosed { consumer_id });
    }
}
