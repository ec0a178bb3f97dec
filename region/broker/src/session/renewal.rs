//! Expiry and renewal of a connection's credentials.
//!
//! Credentials are checked every `authenticationRefreshCheckSeconds` after authentication. Once they expire, a client that
//! supports refresh is challenged once; if it has not responded by the next check, the connection is closed, as in Pulsar.

use crate::broker::Broker;
use crate::session::connect::auth_error_code;
use crate::session::identity::{ConnIdentity, audit_caller};
use crate::session::issuer_keys::PendingAuth;
use crate::session::{Phase, Session};
use api::event::{ClientEvent, ErrorCode};
use api::io::ConnId;
use api::request::Credentials;
use auth::{AuthError, SessionCheck};
use base::Now;
use tenancy::Interface;

impl Broker {
    /// The periodic check of a connection's credentials.
    pub(crate) fn check_credentials(&mut self, now: Now, conn: ConnId) {
        let Some(Session { phase: Phase::Active(identity), .. }) = self.sessions.get_mut(&conn) else {
            return;
        };
        match identity.expiring_session().check(now.wall_ms) {
            SessionCheck::StillValid => self.schedule_recheck(now, conn),
            SessionCheck::SendChallenge => {
                let method = identity.expiring_session().principal().method.as_str().to_owned();
                let server_version = self.core.options.server_version.clone();
                self.out.emit(conn, ClientEvent::AuthChallenge { server_version, method });
            }
            SessionCheck::Disconnect => {
                let text = match **identity {
                    ConnIdentity::Direct(_) | ConnIdentity::ProxiedVerified { .. } => {
                        "the credentials of this connection have expired; connect again with fresh ones"
                    }
                    ConnIdentity::Proxied { .. } => {
                        "the credentials of the proxy have expired, and it does not pass on those of its client; connect \
                         again, or let the proxy forward them (forwardAuthorizationCredentials)"
                    }
                };
                let caller = audit_caller(Some(identity.caller()));
                self.audit_auth_failure(conn, caller, text);
                self.reject_connection(conn, ErrorCode::Unauthenticated, text);
            }
        }
    }

    /// Handles a challenge response; called again when the keys for its token arrive.
    pub(crate) fn on_auth_response(&mut self, now: Now, conn: ConnId, response: Box<Credentials>) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        let Phase::Active(identity) = &mut session.phase else { return };
        let renewed = identity.renew(&self.core.authenticator, &response.data, &session.info, now.wall_ms);
        let outcome = match renewed {
            Err(AuthError::KeysNeeded { issuer }) => {
                return self.fetch_keys(conn, issuer, PendingAuth::AuthResponse(response));
            }
            Err(error) => Err((auth_error_code(&error), error.to_string())),
            Ok(()) => {
                let admitted = self.core.admit(identity.caller(), Interface::Binary, now.wall_ms);
                admitted.map_err(|error| (ErrorCode::Unauthenticated, error.to_string()))
            }
        };
        if let Err((code, text)) = outcome {
            let caller = audit_caller(Some(identity.caller()));
            self.audit_auth_failure(conn, caller, &text);
            return self.reject_connection(conn, code, &text);
        }
        // The new token may lack a role that open producers and consumers depend on.
        self.schedule_recheck(now, conn);
    }
}
