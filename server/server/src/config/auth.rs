//! Authentication and authorization settings, and the authenticator built from them.
//!
//! **Invariants**
//! - A1  `authenticationProviders` selects the enabled providers; without it, all configured providers are enabled.
//! - A2  a listed provider that is not fully configured fails startup, and the error names the missing setting; for tokens
//!   and passwords it is only a warning if clients can authenticate in another way.

use super::{ConfigError, ServerConfig};
use ::auth::{
    Authenticator, BasicUsers, ConfigError as AuthConfigError, OpenIdConfig, OpenIdVerifier, Providers, ROLES_CLAIM,
    TlsAuth, TokenKey, TokenVerifier, TokenVerifierConfig,
};
use admin::MetricsAccess;
use std::collections::BTreeSet;
use std::path::PathBuf;
use tenancy::{Authorization, ProxyRules};

/// An authentication provider that `authenticationProviders` can list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AuthProvider {
    Token,
    OpenId,
    Basic,
    Tls,
}

/// Authentication and authorization settings.
#[derive(Clone, Debug, Default)]
pub struct AuthConfig {
    pub authentication_enabled: bool,
    pub authorization_enabled: bool,
    /// Whether all roles of a token count, as under Pulsar's `MultiRolesTokenAuthorizationProvider`.
    pub multi_roles: bool,
    /// Whether `/metrics` requires authentication. `None`: only for the series of tenants.
    pub authenticate_metrics: Option<bool>,
    /// The roles that may then read all of it, besides super users.
    pub metrics_roles: BTreeSet<String>,
    /// Empty: every configured provider (A1).
    pub providers: BTreeSet<AuthProvider>,
    pub super_user_roles: BTreeSet<String>,
    /// The proxies that may connect on behalf of other principals.
    pub proxies: ProxyRules,
    pub anonymous_user_role: Option<String>,
    /// Keys that verify tokens.
    pub token_keys: Vec<TokenKey>,
    pub token_auth_claim: Option<String>,
    pub token_audience_claim: Option<String>,
    pub token_audience: Option<String>,
    /// Allowed clock skew.
    pub token_clock_skew_s: u64,
    pub issuers: IssuersConfig,
    /// Content of an htpasswd file.
    pub basic_users: Option<String>,
    /// Its path, unless the setting has the content itself.
    pub basic_file: Option<PathBuf>,
}

/// OpenID Connect: the trusted issuers, and how their keys are fetched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IssuersConfig {
    pub rules: OpenIdConfig,
    /// CA file for the issuers' servers; `None` uses the system trust store.
    pub trust: Option<PathBuf>,
    /// Interval between key refreshes.
    pub refresh_s: u64,
    /// Connect timeout.
    pub connect_ms: u64,
    /// Response timeout.
    pub read_ms: u64,
    pub console: ConsoleClient,
}

/// The console's registration with an issuer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConsoleClient {
    pub id: Option<String>,
    pub secret_file: Option<PathBuf>,
    pub issuer: Option<String>,
    /// In addition to `openid`.
    pub scopes: BTreeSet<String>,
}

impl Default for IssuersConfig {
    /// Pulsar's defaults: no issuer.
    fn default() -> Self {
        let rules = OpenIdConfig::new(BTreeSet::new(), BTreeSet::new());
        Self {
            rules,
            trust: None,
            refresh_s: 18 * 3600,
            connect_ms: 10_000,
            read_ms: 10_000,
            console: ConsoleClient::default(),
        }
    }
}

impl AuthConfig {
    /// `is_private` is false for a region that an older version founded.
    pub(crate) fn metrics_access(&self, is_private: bool) -> MetricsAccess {
        match self.authenticate_metrics {
            Some(true) => MetricsAccess::Authenticated(self.metrics_roles.clone()),
            None if self.authentication_enabled && is_private => MetricsAccess::NodeOpen(self.metrics_roles.clone()),
            None | Some(false) => MetricsAccess::Open,
        }
    }

    /// Whether a provider is enabled (A1, A2). `missing` is the message for a listed provider that is not `configured`.
    fn is_enabled(&self, provider: AuthProvider, configured: bool, missing: &str) -> Result<bool, ConfigError> {
        if self.providers.is_empty() {
            return Ok(configured);
        }
        match (self.providers.contains(&provider), configured) {
            (false, _) => Ok(false),
            (true, true) => Ok(true),
            (true, false)
                if matches!(provider, AuthProvider::Token | AuthProvider::Basic) && self.has_other_provider() =>
            {
                tracing::warn!("authenticationProviders: {missing}");
                Ok(false)
            }
            (true, false) => Err(ConfigError::new("authenticationProviders", missing)),
        }
    }

    fn has_other_provider(&self) -> bool {
        !self.token_keys.is_empty() || self.basic_users.is_some() || self.anonymous_user_role.is_some()
    }

    /// Pulsar's provider reads `tokenAuthClaim` for every kind of token, including those of OpenID Connect.
    fn roles_claim(&self) -> Option<String> {
        self.multi_roles.then(|| self.token_auth_claim.as_deref().unwrap_or(ROLES_CLAIM).to_owned())
    }

    fn token_verifier(&self) -> Result<Option<TokenVerifier>, ConfigError> {
        let missing = "tokens are to be accepted, but no key verifies them: set tokenSecretKey or tokenPublicKey";
        if !self.is_enabled(AuthProvider::Token, !self.token_keys.is_empty(), missing)? {
            return Ok(None);
        }
        let defaults = TokenVerifierConfig::new(self.token_keys.clone());
        let verifier = TokenVerifier::new(TokenVerifierConfig {
            claim: self.token_auth_claim.clone().unwrap_or(defaults.claim),
            roles_claim: self.roles_claim(),
            audience_claim: self.token_audience_claim.clone(),
            audience: self.token_audience.clone(),
            clock_skew_s: self.token_clock_skew_s,
            keys: defaults.keys,
        });
        verifier.map(Some).map_err(|error| ConfigError::new("tokenSecretKey/tokenPublicKey", error.to_string()))
    }

    /// Whether OpenID Connect tokens are accepted.
    pub(crate) fn is_open_id_enabled(&self) -> Result<bool, ConfigError> {
        let rules = &self.issuers.rules;
        let configured = !rules.issuers.is_empty() || !rules.audiences.is_empty();
        let missing = "OpenID Connect is enabled, but no issuer is configured: set openIDAllowedTokenIssuers and \
                       openIDAllowedAudiences";
        self.is_enabled(AuthProvider::OpenId, configured, missing)
    }

    fn open_id_verifier(&self) -> Result<Option<OpenIdVerifier>, ConfigError> {
        if !self.is_open_id_enabled()? {
            return Ok(None);
        }
        let name = |error: &AuthConfigError| match error {
            AuthConfigError::NoAudience => "openIDAllowedAudiences",
            _ => "openIDAllowedTokenIssuers",
        };
        let verifier =
            OpenIdVerifier::new(OpenIdConfig { roles_claim: self.roles_claim(), ..self.issuers.rules.clone() });
        verifier.map(Some).map_err(|error| ConfigError::new(name(&error), error.to_string()))
    }

    fn users(&self) -> Result<Option<BasicUsers>, ConfigError> {
        let missing =
            "users with passwords are to be accepted, but there are none: name an htpasswd file in basicAuthConf";
        let offered = self.is_enabled(AuthProvider::Basic, self.basic_users.is_some(), missing)?;
        let Some(text) = self.basic_users.as_ref().filter(|_| offered) else { return Ok(None) };
        BasicUsers::parse(text).map(Some).map_err(|error| ConfigError::new("basicAuthConf", error.to_string()))
    }
}

impl ServerConfig {
    pub(crate) fn authenticator(&self) -> Result<Authenticator, ConfigError> {
        let auth = &self.auth;
        if !auth.authentication_enabled {
            return Ok(Authenticator::Off);
        }
        let missing = "client certificates are to be accepted, but no port can verify them: name their CA in \
                       tlsTrustCertsFilePath, and a port in brokerServicePortTls or webServicePortTls";
        let tls = match auth.is_enabled(
            AuthProvider::Tls,
            self.tls.is_enabled() && self.tls.client_trust.is_some(),
            missing,
        )? {
            true => TlsAuth::Enabled,
            false => TlsAuth::Disabled,
        };
        let providers = Providers {
            token: auth.token_verifier()?,
            open_id: auth.open_id_verifier()?,
            basic: auth.users()?,
            tls,
            anonymous_role: auth.anonymous_user_role.clone(),
            internal: None,
        };
        if !providers.has_any_method() {
            let rule =
                "authentication is on but no authentication method is configured: set tokenSecretKey or tokenPublicKey";
            return Err(ConfigError::new("authenticationEnabled", rule));
        }
        Ok(Authenticator::On(providers))
    }

    /// The secret of a tenant's user is both a token and a password (A1).
    pub(crate) fn accepts_user_secrets(&self) -> bool {
        let providers = &self.auth.providers;
        providers.is_empty() || providers.contains(&AuthProvider::Token) || providers.contains(&AuthProvider::Basic)
    }

    pub(crate) fn authorization(&self) -> Authorization {
        if self.auth.authorization_enabled {
            Authorization::Enforced { super_users: self.auth.super_user_roles.clone() }
        } else {
            Authorization::Off
        }
    }
}

#[cfg(test)]
mod tests;
