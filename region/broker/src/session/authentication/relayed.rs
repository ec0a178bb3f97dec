//! Sessions of clients that another node has authenticated (`api::remote`).

use crate::session::authentication::Authentication;
use crate::session::authentication::identity::ConnIdentity;
use crate::session::env::SessionEnv;
use crate::session::table::{Phase, Session};
use api::event::ClientEvent;
use api::io::ConnId;
use api::remote::AuthenticatedClient;
use auth::{AuthMethod, AuthSession, RefreshSupport};
use tenancy::{CallerError, Interface};

impl Session {
    /// The identity for a session on another node; `None` unless the client is authenticated.
    pub(crate) fn authenticated_client(&self) -> Option<AuthenticatedClient> {
        let Phase::Active(identity) = &self.phase else { return None };
        let caller = identity.caller();
        Some(AuthenticatedClient {
            // Lookups stay on this node.
            info: api::client::ConnInfo { listener: None, ..self.info.clone() },
            principal: caller.principal.clone(),
            original: caller.original.cloned(),
            is_original_verified: matches!(**identity, ConnIdentity::ProxiedVerified { .. }),
        })
    }
}

impl Authentication {
    /// Gives a new connection the identity that the other node has verified.
    pub(crate) fn on_relayed(&mut self, conn: ConnId, client: AuthenticatedClient, env: &mut SessionEnv<'_>) {
        if !env.sessions.is_handshaking(conn) {
            return; // Over the connection limit.
        }
        let AuthenticatedClient { principal, original, is_original_verified, .. } = client;
        let session = |principal| AuthSession::new(principal, RefreshSupport::Unsupported);
        let identity = match original {
            // This node's own settings decide whether it serves clients without credentials.
            None if principal.method == AuthMethod::Anonymous => {
                return self.on_authenticate(conn, Box::default(), env);
            }
            None => ConnIdentity::Direct(session(principal)),
            Some(original) if is_original_verified => {
                ConnIdentity::ProxiedVerified { proxy: principal, original: session(original) }
            }
            Some(original) => ConnIdentity::Proxied { proxy: session(principal), original },
        };
        // This node's view may lack a new secret. If it has ended instead, the client's own node closes the connection.
        if let Err(CallerError::SecretEnded { .. }) =
            env.router.core.admit(identity.caller(), Interface::Binary, env.now.wall_ms)
        {
            Self::activate_session(conn, identity, env);
            return env.router.out.emit(conn, ClientEvent::Connected);
        }
        Self::accept_api_client(conn, identity, env);
    }
}
