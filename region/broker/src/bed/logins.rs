//! Clients with credentials, and what they may do.
//!
//! **Use**  [`Bed::guarded`] has tenant `acme` with the admin role `boss` and the namespace `acme/orders`, where `alice` and `proxy`
//! may produce and consume. [`Bed::log_in`] connects with a token of a role, [`Bed::try_log_in`] with anything.

use super::{Bed, START_MS, TOPIC, options};
use crate::admin_command::{AdminReply, TopicOp};
use crate::io::{BrokerInput, ClientInput, ConnId, ConnInfo};
use crate::{BrokerOptions, Core};
use auth::{
    Action, AuditCaller, Authenticator, BasicUsers, Grants, OpenIdConfig, OpenIdVerifier, Providers, TlsLogin,
    TokenKey, TokenVerifier, TokenVerifierConfig,
};
use bytes::Bytes;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{Authorization, BrokerDefaults, ProxyRules, Revocation, Revoked, TenantInfo, keys};
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    CommandConnect, CommandGetTopicsOfNamespace, CommandProducer, CommandSubscribe, FeatureFlags, ServerError,
    command_subscribe::SubType,
};

pub(crate) const ISSUER: &str = "https://id.example.com";
/// Between two looks at the credentials of a connection.
pub(crate) const AUTH_CHECK: Duration = Duration::from_secs(60);
const SECRET: [u8; 32] = [7; 32];
const ISSUER_KEY: &[u8] = include_bytes!("../../../../auth/tests/keys/ec-private.pem");

/// Tokens, passwords and certificates are ways to log in.
fn providers(anonymous_role: Option<&str>) -> Providers {
    let config = TokenVerifierConfig::new(vec![TokenKey::Hmac(SECRET.to_vec())]);
    let verifier =
        TokenVerifier::new(TokenVerifierConfig { roles_claim: Some(auth::ROLES_CLAIM.to_owned()), ..config });
    let issuers = OpenIdConfig::new(BTreeSet::from([ISSUER.to_owned()]), BTreeSet::from(["meridian".to_owned()]));
    Providers {
        token: Some(verifier.unwrap()),
        open_id: Some(OpenIdVerifier::new(issuers).unwrap()),
        // Her password is "a".
        basic: Some(BasicUsers::parse("alice:$apr1$saltsalt$OEnK0QmmvoDzFw9W2yFYT/").unwrap()),
        tls: TlsLogin::Offered,
        anonymous_role: anonymous_role.map(str::to_owned),
    }
}

/// The claims that every token here has.
pub(crate) fn claims(role: &str) -> Value {
    json!({ "sub": role, "iat": START_MS / 1000, "exp": START_MS / 1000 + 3600, "aud": "meridian" })
}

/// A token of the region's own key.
pub(crate) fn token_of(claims: &Value) -> Bytes {
    let key = EncodingKey::from_secret(&SECRET);
    jsonwebtoken::encode(&Header::new(Algorithm::HS256), claims, &key).unwrap().into()
}

/// A token of [`ISSUER`].
pub(crate) fn issued_token(role: &str) -> Bytes {
    let mut claims = claims(role);
    claims["iss"] = json!(ISSUER);
    let key = EncodingKey::from_ec_pem(ISSUER_KEY).unwrap();
    jsonwebtoken::encode(&Header::new(Algorithm::ES256), &claims, &key).unwrap().into()
}

/// What a client that can renew its credentials says first.
pub(crate) fn connect(method: &str, data: impl Into<Bytes>) -> CommandConnect {
    CommandConnect {
        client_version: "test".to_owned(),
        auth_method_name: (!method.is_empty()).then(|| method.to_owned()),
        auth_data: Some(data.into()),
        protocol_version: Some(21),
        feature_flags: Some(FeatureFlags { supports_auth_refresh: Some(true), ..FeatureFlags::default() }),
        ..CommandConnect::default()
    }
}

pub(crate) fn connect_as(role: &str) -> CommandConnect {
    connect("token", token_of(&claims(role)))
}

impl Bed {
    pub(crate) fn guarded() -> Self {
        Self::with_logins(|| Authenticator::On(providers(None)), ProxyRules::default())
    }

    /// The same, where those without credentials have this role.
    pub(crate) fn with_anonymous(role: &'static str) -> Self {
        Self::with_logins(|| Authenticator::On(providers(Some(role))), ProxyRules::default())
    }

    /// The same with the proxy roles `proxy` and `other-proxy`.
    pub(crate) fn with_proxies(authenticate_original: bool) -> Self {
        let roles = BTreeSet::from(["proxy".to_owned(), "other-proxy".to_owned()]);
        Self::with_logins(|| Authenticator::On(providers(None)), ProxyRules { roles, authenticate_original })
    }

    pub(crate) fn with_logins(authenticator: impl Fn() -> Authenticator + 'static, proxies: ProxyRules) -> Self {
        let options = BrokerOptions { auth_check: AUTH_CHECK, ..options() };
        let core = move || {
            let authenticator = authenticator();
            let rules = match authenticator.is_enabled() {
                true => Authorization::Enforced { super_users: BTreeSet::from(["super".to_owned()]) },
                false => Authorization::Off,
            };
            let mut core = Core::new(options.clone(), BrokerDefaults::standalone(), authenticator, rules);
            core.proxies = proxies.clone();
            core
        };
        let mut bed = Self::over(core);
        bed.administer("boss");
        bed.grant(&["alice", "proxy"]);
        bed
    }

    // ---- rights ----

    /// From now on this role administers `acme`.
    pub(crate) fn administer(&mut self, role: &str) {
        self.set_tenant(&TenantInfo { admin_roles: BTreeSet::from([role.to_owned()]), ..TenantInfo::default() });
    }

    /// From now on exactly these may produce and consume in `acme/orders`.
    pub(crate) fn grant(&mut self, roles: &[&str]) {
        let mut grants = Grants::default();
        for role in roles {
            grants.grant_namespace(role, BTreeSet::from([Action::Produce, Action::Consume]));
        }
        self.set_grants(grants);
    }

    pub(crate) fn set_grants(&mut self, grants: Grants) {
        self.set_policies(|policies| policies.grants = grants);
    }

    pub(crate) fn revoke(&mut self, tokens: &Revoked, revocation: &Revocation) {
        self.put(keys::revoked_key(tokens), revocation);
    }

    // ---- connections ----

    /// A connection that has said nothing yet, with a number of its own.
    pub(crate) fn arrive(&mut self, certificate: Option<&str>) -> u64 {
        self.connections += 1;
        let info = ConnInfo {
            peer: "127.0.0.1:9".to_owned(),
            tls_common_name: certificate.map(str::to_owned),
            tls: certificate.is_some(),
        };
        self.hear(BrokerInput::Client(ClientInput::Opened { conn: ConnId(self.connections), info }));
        self.connections
    }

    /// A new connection that says CONNECT.
    pub(crate) fn try_log_in(&mut self, connect: CommandConnect) -> u64 {
        let conn = self.arrive(None);
        self.say(conn, connect);
        conn
    }

    /// A connected client with a token of this role.
    pub(crate) fn log_in(&mut self, role: &str) -> u64 {
        let conn = self.try_log_in(connect_as(role));
        assert!(self.is_connected(conn), "{role}: {:?}", self.end(conn));
        conn
    }

    /// Whether CONNECT was just answered with CONNECTED.
    pub(crate) fn is_connected(&mut self, conn: u64) -> bool {
        matches!(self.taken(conn)[..], [Command::Connected(_)])
    }

    /// Why the broker closed the connection; `None` while it lives.
    pub(crate) fn end(&self, conn: u64) -> Option<&str> {
        self.ended.get(&conn).map(String::as_str)
    }

    /// The error of a connection that was turned away: nothing else was said.
    pub(crate) fn turned_away(&mut self, conn: u64) -> (ServerError, String) {
        assert!(self.end(conn).is_some(), "{conn} is still open: {:?}", self.taken(conn));
        match &self.taken(conn)[..] {
            [Command::Error(error)] => (error.error(), error.message.clone()),
            other => panic!("{other:?}"),
        }
    }

    /// Who the broker takes a client for: the audit log names whoever asks for what nobody may see.
    pub(crate) fn identity(&mut self, conn: u64) -> AuditCaller {
        self.say(conn, CommandGetTopicsOfNamespace { namespace: "globex/secrets".to_owned(), ..Default::default() });
        self.taken(conn);
        self.audited.last().unwrap().caller.clone()
    }

    // ---- what they may do ----

    /// Asks for a producer; `Err` with the code when it is refused.
    pub(crate) fn may_produce(&mut self, conn: u64, producer_id: u64) -> Result<(), ServerError> {
        self.produce(conn, CommandProducer { producer_id, ..CommandProducer::default() });
        self.outcome(conn)
    }

    /// Subscribes; `Err` with the code when that is refused.
    pub(crate) fn may_consume(&mut self, conn: u64, consumer_id: u64, subscription: &str) -> Result<(), ServerError> {
        let (subscription, sub_type) = (subscription.to_owned(), SubType::Shared as i32);
        self.subscribe(conn, CommandSubscribe { consumer_id, subscription, sub_type, ..CommandSubscribe::default() });
        self.outcome(conn)
    }

    fn outcome(&mut self, conn: u64) -> Result<(), ServerError> {
        match &self.taken(conn)[..] {
            [Command::ProducerSuccess(_) | Command::Success(_)] => Ok(()),
            [Command::Error(error)] => Err(error.error()),
            other => panic!("{other:?}"),
        }
    }

    /// Producers and consumers that [`TOPIC`] has.
    pub(crate) fn handles(&mut self) -> (usize, usize) {
        let replies = self.ask(TopicOp::Stats);
        let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{TOPIC}: {replies:?}") };
        (stats.publishers.len(), stats.subscriptions.values().map(|sub| sub.consumers.len()).sum())
    }
}
