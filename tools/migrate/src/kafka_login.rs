//! The SASL login that the flags describe.

use client::access::{Caller, Credentials};
use client::exit::Failure;
use kafka_client::{
    Address, AwsKeys, Bearer, ClientCredentials, Error, KeySource, Login, Mechanism, MskSigner, Password,
    TokenEndpoint, TokenSource,
};
use net::http_client::{Proxies, Tls};
use net::tls::{ClientTlsOptions, explain_server};
use object::{Driver, RetryPolicy, Service, ServiceOptions};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub struct SaslOptions {
    /// `None`: OAUTHBEARER with a token or an endpoint, or else PLAIN.
    pub mechanism: Option<Mechanism>,
    /// With a token endpoint, the client's ID and secret.
    pub user_and_password: Option<(String, String)>,
    /// A file, or `token:…`.
    pub token: Option<String>,
    pub token_endpoint: Option<String>,
    pub token_endpoint_trust: Option<PathBuf>,
    pub scope: Option<String>,
    pub extensions: Vec<String>,
}

impl SaslOptions {
    pub(crate) fn login(&self, brokers: &[Address], uses_tls: bool) -> Result<Option<Login>, Failure> {
        let is_oauth = self.token.is_some() || self.token_endpoint.is_some() || !self.extensions.is_empty();
        let mechanism = self.mechanism.unwrap_or(if is_oauth { Mechanism::OAuthBearer } else { Mechanism::Plain });
        let source = match (mechanism, self.user_and_password.clone()) {
            (Mechanism::OAuthBearer, _) => self.oauth()?,
            _ if is_oauth => {
                return Err(Failure::usage(
                    "--from-auth-token, --from-oauth-endpoint and --from-sasl-extension need the mechanism OAUTHBEARER",
                ));
            }
            (Mechanism::AwsMskIam, None) if uses_tls => TokenSource::Msk(msk_signer(brokers)?),
            (Mechanism::AwsMskIam, _) => {
                return Err(Failure::usage(
                    "AWS_MSK_IAM needs kafka+ssl://, and AWS credentials instead of --from-user",
                ));
            }
            (_, Some((user, password))) => return Ok(Some(Login::Password(Password { mechanism, user, password }))),
            (_, None) if self.mechanism.is_none() => return Ok(None),
            (_, None) => return Err(Failure::usage("PLAIN and SCRAM need --from-user and --from-password-file")),
        };
        Ok(Some(Login::Bearer(Arc::new(Bearer::new(source, &self.extensions).map_err(Failure::usage)?))))
    }

    /// The secrets of an OAUTHBEARER login that are sent in plaintext.
    pub(crate) fn warnings(&self, uses_tls: bool) -> Vec<&'static str> {
        let endpoint = self.token_endpoint.as_deref().unwrap_or_default().trim().to_ascii_lowercase();
        let has_token = self.token.is_some() || self.token_endpoint.is_some();
        let all = [
            (has_token && !uses_tls, "the token is sent in plaintext; use kafka+ssl://"),
            (
                endpoint.starts_with("http:"),
                "the client secret is sent in plaintext; use https in --from-oauth-endpoint",
            ),
        ];
        all.into_iter().filter(|(applies, _)| *applies).map(|(_, warning)| warning).collect()
    }

    fn oauth(&self) -> Result<TokenSource, Failure> {
        match (self.token.clone().map(Credentials::Token), &self.token_endpoint, self.user_and_password.clone()) {
            (Some(token), None, None) => Ok(TokenSource::Given(Box::new(move || token.data()))),
            (None, Some(url), Some((id, secret))) => {
                let credentials = ClientCredentials { id, secret, scope: self.scope.clone() };
                let tls = tls(self.token_endpoint_trust.clone());
                let proxies = Proxies::from_env(&mut Vec::new());
                let endpoint = TokenEndpoint::new(url, &credentials, tls, proxies).map_err(Failure::usage)?;
                Ok(TokenSource::Endpoint(Box::new(endpoint)))
            }
            _ => Err(Failure::usage(
                "OAUTHBEARER needs either --from-auth-token, or --from-oauth-endpoint with --from-user and --from-password-file",
            )),
        }
    }
}

fn tls(trust: Option<PathBuf>) -> Tls {
    let caller = Caller::new(Credentials::Anonymous, ClientTlsOptions { trust, ..ClientTlsOptions::default() });
    Tls { config: Arc::new(move || caller.tls()), explain: explain_server }
}

/// Signs with the identity that Amazon's SDKs would find.
fn msk_signer(brokers: &[Address]) -> Result<MskSigner, Failure> {
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let region = brokers.iter().find_map(MskSigner::region_of);
    let region = region.or_else(|| variable("AWS_REGION")).or_else(|| variable("AWS_DEFAULT_REGION"));
    let region = region.ok_or_else(|| Failure::config("the brokers' names have no AWS region; set AWS_REGION"))?;
    let retry = RetryPolicy { duration: Duration::ZERO, report: |_| () };
    let mut options = ServiceOptions::new(Driver::S3, retry, tls(None), Proxies::from_env(&mut Vec::new()));
    options.region = Some(region.clone());
    let identity = Service::new(options, variable).and_then(|service| service.aws_identity());
    let identity =
        identity.map_err(|error| Failure::config(format!("AWS_MSK_IAM takes the same credentials as S3: {error}")))?;
    let keys: KeySource = Box::new(move || {
        let identity = identity.clone();
        Box::pin(async move {
            let keys = identity.keys().await.map_err(|error| {
                Error::Unavailable(format!(
                    "no AWS credentials for MSK: {error}; check the role, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                ))
            })?;
            Ok(AwsKeys {
                key_id: keys.key_id.clone(),
                secret: keys.secret_key.clone(),
                session_token: keys.token.clone(),
            })
        })
    });
    Ok(MskSigner { region, keys })
}
