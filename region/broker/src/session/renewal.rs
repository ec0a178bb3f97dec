//! Credentials that end while the connection lives, and new ones in their place.
//!
//! **What**  Every `authenticationRefreshCheckSeconds` after the login the credentials are looked at. When they have ended, a client
//! that can is asked for new ones, once; without an answer until the next look the connection ends, as in Pulsar.

use crate::broker::Broker;
use crate::fact::Why;
use crate::io::ConnId;
use crate::session::connect::why_of;
use crate::session::keys::Unproven;
use crate::session::login::{Login, audited};
use crate::session::{Phase, Session};
use ::auth::{AuthError, SessionVerdict};
use base::Now;
use bytes::Bytes;
use tenancy::Door;
use wire::commands;
use wire::pulsar::CommandAuthResponse;

/// What asks a client for new credentials. Java compares these bytes and takes any others for a step of a longer exchange.
const REFRESH: &[u8] = b"PulsarAuthRefresh";

impl Broker {
    /// The regular look at a connection's credentials.
    pub(crate) fn check_credentials(&mut self, now: Now, conn: ConnId) {
        let Some(Session { phase: Phase::Active(login), protocol_version, .. }) = self.sessions.get_mut(&conn) else {
            return;
        };
        match login.watched().check(now.wall_ms) {
            SessionVerdict::StillValid => self.suspect(now, conn),
            SessionVerdict::SendChallenge => {
                let method = login.watched().principal().method.as_str();
                let (server, data) = (&self.core.options.server_version, Bytes::from_static(REFRESH));
                self.out.command(conn, &commands::auth_challenge(server, *protocol_version, method, data));
            }
            SessionVerdict::Disconnect => {
                let text = match **login {
                    Login::Direct(_) | Login::Proven { .. } => {
                        "the credentials of this connection have expired; connect again with fresh ones"
                    }
                    Login::Named { .. } => {
                        "the credentials of the proxy have expired, and it does not pass on those of its client; connect \
                         again, or let the proxy forward them (forwardAuthorizationCredentials)"
                    }
                };
                let caller = audited(Some(login.caller()));
                self.audit_login(conn, caller, text);
                self.refuse_connection(conn, Why::Unauthenticated, text);
            }
        }
    }

    /// A client answers a challenge; also when the keys that its token needs have come.
    pub(crate) fn on_auth_response(&mut self, now: Now, conn: ConnId, response: CommandAuthResponse) {
        let Some(session) = self.sessions.get_mut(&conn) else { return };
        let Phase::Active(login) = &mut session.phase else { return };
        let data = response.response.as_ref().and_then(|answer| answer.auth_data.clone()).unwrap_or_default();
        let renewed = login.renew(&self.core.authenticator, &data, &session.info, now.wall_ms);
        let outcome = match renewed {
            Err(AuthError::KeysWanted { issuer }) => {
                return self.fetch_keys(conn, issuer, Unproven::Answer(response));
            }
            Err(error) => Err((why_of(&error), error.to_string())),
            Ok(()) => {
                let admitted = self.core.admit(login.caller(), Door::Binary, now.wall_ms);
                admitted.map_err(|error| (Why::Unauthenticated, error.to_string()))
            }
        };
        if let Err((why, text)) = outcome {
            let caller = audited(Some(login.caller()));
            self.audit_login(conn, caller, &text);
            return self.refuse_connection(conn, why, &text);
        }
        // The new token may lack a role that open producers and consumers depend on.
        self.suspect(now, conn);
    }
}
