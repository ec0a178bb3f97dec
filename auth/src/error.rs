//! Authentication errors and configuration errors.

use base::ErrorClass;
use std::time::Duration;

/// Retry delay for a token whose issuer is unreachable.
const ISSUER_RETRY: Duration = Duration::from_secs(5);
/// Retry delay for a throttled password check.
const PASSWORD_RETRY: Duration = Duration::from_secs(1);
/// Retry delay for a user whom the region has yet to copy.
const USERS_RETRY: Duration = Duration::from_secs(5);

/// Why credentials were rejected. Messages name the object, the rule and the remedy, and never contain the credential.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuthError {
    #[error("no credentials were given and anonymous access is off: connect with a token, a user or a certificate")]
    NoCredentials,
    #[error("the authentication method '{method}' is not offered here: use one of {offered}")]
    UnknownMethod { method: String, offered: String },
    #[error("the token is {bytes} bytes long, the limit is {limit}: ask for a token with fewer claims")]
    TokenTooLarge { bytes: usize, limit: usize },
    #[error(
        "the token is malformed ({rule}): send the text of a signed JWT, header.claims.signature, and nothing else"
    )]
    TokenMalformed { rule: &'static str },
    #[error(
        "the token's algorithm {algorithm} is refused: sign it with {accepted}, the algorithm of the configured key"
    )]
    AlgorithmRefused { algorithm: String, accepted: String },
    #[error("the token's signature does not match any configured key: sign it with the key that this server trusts")]
    BadSignature,
    #[error("the token expired at {at_ms} (Unix ms), it is {now_ms} here: ask for a new token")]
    TokenExpired { at_ms: u64, now_ms: u64 },
    #[error("the token is valid only from {from_ms} (Unix ms), it is {now_ms} here: wait, or compare the clocks")]
    TokenNotYetValid { from_ms: u64, now_ms: u64 },
    #[error("the token's claim '{claim}' is missing or unusable ({rule}): ask for a token that names a role there")]
    NoRole { claim: String, rule: &'static str },
    #[error("the token's claim '{claim}' is not a number of seconds: ask for a well-formed token")]
    BadTime { claim: &'static str },
    #[error(
        "the token's claim '{claim}' does not name this server's audience '{audience}': ask for a token made for it"
    )]
    WrongAudience { claim: String, audience: String },
    #[error(
        "the token's claim '{claim}' is missing, but OpenID Connect requires it: configure the issuer to include it"
    )]
    ClaimMissing { claim: &'static str },
    #[error("the token's issuer (claim 'iss') is not one that this server allows: ask {allowed} for a token")]
    IssuerRefused { allowed: String },
    /// Not a rejection: fetch the issuer's keys, pass them to `Authenticator::set_keys`, and retry.
    #[error("the keys of the issuer {issuer} are being fetched: try again in a moment")]
    KeysNeeded { issuer: String },
    #[error("the token's key is not among those that its issuer {issuer} publishes: ask for a new token")]
    UnknownKey { issuer: String },
    #[error("the keys of the issuer {issuer} cannot be fetched: try again later, the server's log says why")]
    NoIssuerKeys { issuer: String },
    #[error("user name or password is wrong: check them against the server's password file")]
    WrongPassword,
    #[error(
        "the user is unknown, or its secret or password is wrong: `meridian user rotate` gives a tenant's user a new secret"
    )]
    WrongSecret,
    #[error(
        "the secret of user {role} has expired or was replaced: use its newest one, or get one with `meridian user rotate`"
    )]
    SecretExpired { role: String },
    /// The credentials may be right.
    #[error(
        "this region has started on old or empty disks, and may still lack users of tenant {tenant}: connect to another region, \
         or try again when `meridian doctor` reports that this one has caught up"
    )]
    UsersLost { tenant: String },
    /// The password was not checked, so this says nothing about it.
    #[error(
        "too many passwords are being tried: the server spends at most a tenth of its time on checking them; try again in a \
         second, or log in with a token, which has no such limit"
    )]
    PasswordThrottled,
    #[error("the user and password are malformed: send user:password")]
    BasicMalformed,
    #[error("the connection carries no client certificate with a common name: connect over TLS with one")]
    NoCertificate,
    #[error("the new credentials are for another role than this connection's: open a new connection for it")]
    RoleChanged,
}

impl AuthError {
    /// Wrong credentials are final; missing issuer keys, lost users and throttled password checks are retryable.
    pub fn class(&self) -> ErrorClass {
        match self {
            Self::KeysNeeded { .. } | Self::NoIssuerKeys { .. } => ErrorClass::Retry { after: ISSUER_RETRY },
            Self::PasswordThrottled => ErrorClass::Retry { after: PASSWORD_RETRY },
            Self::UsersLost { .. } => ErrorClass::Retry { after: USERS_RETRY },
            _ => ErrorClass::Reject,
        }
    }
}

/// Why a key or user configuration is rejected at startup.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    #[error("no token key: give tokenSecretKey or tokenPublicKey")]
    NoKey,
    #[error("{count} token keys, the limit is {limit}: remove keys that no longer sign")]
    TooManyKeys { count: usize, limit: usize },
    #[error("secret and public token keys cannot be combined: configure only one kind, to prevent algorithm confusion")]
    MixedKeys,
    #[error(
        "the token secret key is {bytes} bytes long, at least {least} are needed: make one with `meridian token keygen`"
    )]
    SecretTooShort { bytes: usize, least: usize },
    #[error(
        "the token secret key is a public or private key (PEM or DER), which cannot be a shared secret: use tokenPublicKey"
    )]
    SecretIsKey,
    #[error("the token key is unusable ({rule}): make one with `meridian token keygen`")]
    BadKey { rule: &'static str },
    #[error("no issuer: list the trusted issuers in openIDAllowedTokenIssuers")]
    NoIssuer,
    #[error("{count} issuers, the limit is {limit}: remove some from openIDAllowedTokenIssuers")]
    TooManyIssuers { count: usize, limit: usize },
    #[error("no audience: set openIDAllowedAudiences, or tokens issued for other services would be accepted")]
    NoAudience,
    #[error(
        "the issuer '{issuer}' is not an https URL: use one, or set openIDRequireIssuersUseHttps=false for http, \
         which lets an on-path attacker forge tokens"
    )]
    BadIssuer { issuer: String },
    #[error("unknown key algorithm '{0}': use RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512 or EdDSA")]
    UnknownAlgorithm(String),
    #[error("the key is neither data:;base64,… nor file://… nor a path: {rule}")]
    BadKeySource { rule: &'static str },
    #[error("tokenAudienceClaim and tokenAudience belong together: give both or neither")]
    IncompleteAudience,
    #[error("the subject or another role of the token is invalid ({rule}): name a role")]
    BadSubject { rule: &'static str },
    #[error("line {line} of the password file: {rule}")]
    BadPasswordLine { line: usize, rule: &'static str },
}
