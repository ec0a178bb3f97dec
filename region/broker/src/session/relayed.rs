//! Sessions of clients that another node has authenticated (`api::remote`).

use crate::broker::Broker;
use crate::session::Phase;
use crate::session::identity::ConnIdentity;
use api::io::ConnId;
use api::remote::AuthenticatedClient;
use auth::{AuthMethod, AuthSession, RefreshSupport};
use base::Now;
use context::outbox::Protocol;

impl Broker {
    /// The identity of a connection, for a session on another node; `None` unless it is authenticated.
    pub fn authenticated_client(&self, conn: ConnId) -> Option<AuthenticatedClient> {
        let session = self.sessions.get(&conn)?;
        let Phase::Active(identity) = &session.phase else { return None };
        let caller = identity.caller();
        Some(AuthenticatedClient {
            info: session.info.clone(),
            principal: caller.principal.clone(),
            original: caller.original.cloned(),
            is_original_verified: matches!(**identity, ConnIdentity::ProxiedVerified { .. }),
        })
    }

    pub(crate) fn open_relayed_session(&mut self, now: Now, conn: ConnId, client: AuthenticatedClient) {
        let AuthenticatedClient { info, principal, original, is_original_verified } = client;
        self.open_session(now, conn, info, Protocol::Events);
        if !self.sessions.get(&conn).is_some_and(|session| matches!(session.phase, Phase::Handshaking { .. })) {
            return; // Over the connection limit.
        }
        let session = |principal| AuthSession::new(principal, RefreshSupport::Unsupported);
        let identity = match original {
            // This node's own settings decide whether it serves clients without credentials.
            None if principal.method == AuthMethod::Anonymous => {
                return self.on_authenticate(now, conn, Box::default());
            }
            None => ConnIdentity::Direct(session(principal)),
            Some(original) if is_original_verified => {
                ConnIdentity::ProxiedVerified { proxy: principal, original: session(original) }
            }
            Some(original) => ConnIdentity::Proxied { proxy: session(principal), original },
        };
        self.accept_api_client(now, conn, identity);
    }
}
