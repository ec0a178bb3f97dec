//! The SASL login of a connector.
//!
//! **Invariants**
//! - I1  credentials come from the tenant's settings, never from the worker's variables, files or cloud role.
//! - I2  a token endpoint needs a grant, and is reached without the worker's proxy.

use crate::framework::{Context, Error};
use kafka_client::{
    Address, AwsKeys, Bearer, ClientCredentials, Login, Mechanism, MskSigner, Password, TokenEndpoint, TokenSource,
};
use net::http_client::{Proxies, Tls};
use serde::Deserialize;
use std::sync::Arc;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Sasl {
    sasl_mechanism: String,
    sasl_username: Option<String>,
    sasl_password: Option<String>,
    #[serde(default)]
    sasl_extensions: Vec<String>,
    oauth_token: Option<String>,
    oauth_token_endpoint: Option<String>,
    oauth_client_id: Option<String>,
    oauth_client_secret: Option<String>,
    oauth_scope: Option<String>,
    oauth_trust_certs: Option<String>,
    aws_access_key_id: Option<String>,
    aws_secret_access_key: Option<String>,
    aws_session_token: Option<String>,
    aws_region: Option<String>,
}

impl Sasl {
    pub(super) fn validate(&self, protocol: &str, brokers: &[Address]) -> Result<(), Error> {
        let unused = Tls::loaded(Err(String::new()), ToString::to_string);
        self.build(protocol, brokers, self.endpoint(unused)?).map(drop)
    }

    pub(super) fn login(
        &self,
        protocol: &str,
        brokers: &[Address],
        context: &Arc<dyn Context>,
    ) -> Result<Option<Login>, Error> {
        let owner = Arc::clone(context);
        let trusted = self.oauth_trust_certs.clone();
        let endpoint = self.endpoint(Tls {
            config: Arc::new(move || owner.tls(trusted.as_deref(), None).map_err(|error| error.text)),
            explain: |error| format!("{}; check oauthTrustCerts", net::tls::explain_server(error)),
        })?;
        if let Some(Address { host, port }) = endpoint.as_ref().map(TokenEndpoint::address) {
            context.check_host(host, *port).map_err(|error| format!("oauthTokenEndpoint: {error}"))?; // I2
        }
        self.build(protocol, brokers, endpoint)
    }

    pub(super) fn warnings(&self, protocol: &str) -> Vec<String> {
        let exposes = |mechanism: Mechanism| protocol == "SASL_PLAINTEXT" && self.sasl_mechanism == mechanism.name();
        let endpoint = self.oauth_token_endpoint.as_deref().unwrap_or_default().trim().to_ascii_lowercase();
        let all = [
            (exposes(Mechanism::Plain), "the password is sent in plaintext; use SASL_SSL"),
            (exposes(Mechanism::OAuthBearer), "the token is sent in plaintext; use SASL_SSL"),
            (endpoint.starts_with("http:"), "the client secret is sent in plaintext; use https in oauthTokenEndpoint"),
        ];
        all.into_iter().filter(|(applies, _)| *applies).map(|(_, warning)| warning.to_owned()).collect()
    }

    fn build(
        &self,
        protocol: &str,
        brokers: &[Address],
        endpoint: Option<TokenEndpoint>,
    ) -> Result<Option<Login>, Error> {
        let mechanism = Mechanism::parse(&self.sasl_mechanism)?;
        let uses_sasl = protocol.starts_with("SASL");
        self.refuse_unused(mechanism)?;
        let source = match (mechanism, self.oauth_token.clone(), endpoint) {
            (Mechanism::AwsMskIam, ..) if protocol == "SASL_SSL" => TokenSource::Msk(self.msk_signer(brokers)?),
            (Mechanism::AwsMskIam, ..) => return Err(Error::new("AWS_MSK_IAM needs securityProtocol SASL_SSL")),
            (Mechanism::OAuthBearer, Some(token), None) if uses_sasl => {
                TokenSource::Given(Box::new(move || Ok(token.clone())))
            }
            (Mechanism::OAuthBearer, None, Some(endpoint)) if uses_sasl => TokenSource::Endpoint(Box::new(endpoint)),
            (Mechanism::OAuthBearer, ..) => {
                return Err(Error::new(
                    "OAUTHBEARER needs either oauthToken or oauthTokenEndpoint, and securityProtocol SASL_SSL or SASL_PLAINTEXT",
                ));
            }
            _ => return self.password(mechanism, uses_sasl),
        };
        Ok(Some(Login::Bearer(Arc::new(Bearer::new(source, &self.sasl_extensions)?))))
    }

    fn refuse_unused(&self, mechanism: Mechanism) -> Result<(), Error> {
        let is_oauth = mechanism == Mechanism::OAuthBearer;
        let is_iam = mechanism == Mechanism::AwsMskIam;
        let aws = [&self.aws_access_key_id, &self.aws_secret_access_key, &self.aws_session_token, &self.aws_region];
        let has_oauth = any_set(&[&self.oauth_token, &self.oauth_token_endpoint]) || !self.sasl_extensions.is_empty();
        if has_oauth && !is_oauth {
            return Err(Error::new("oauthToken, oauthTokenEndpoint and saslExtensions need saslMechanism OAUTHBEARER"));
        }
        if any_set(&aws) && !is_iam {
            return Err(Error::new("AWS keys and awsRegion need saslMechanism AWS_MSK_IAM"));
        }
        if any_set(&[&self.sasl_username, &self.sasl_password]) && (is_oauth || is_iam) {
            return Err(Error::new(format!("{} takes no saslUsername or saslPassword; remove them", mechanism.name())));
        }
        Ok(())
    }

    fn password(&self, mechanism: Mechanism, uses_sasl: bool) -> Result<Option<Login>, Error> {
        match (uses_sasl, self.sasl_username.clone(), self.sasl_password.clone()) {
            (false, None, None) => Ok(None),
            (true, Some(user), Some(password)) => Ok(Some(Login::Password(Password { mechanism, user, password }))),
            _ => Err(Error::new(
                "a login needs saslUsername, saslPassword, and securityProtocol SASL_SSL or SASL_PLAINTEXT",
            )),
        }
    }

    fn endpoint(&self, tls: Tls) -> Result<Option<TokenEndpoint>, Error> {
        match (&self.oauth_token_endpoint, self.oauth_client_id.clone(), self.oauth_client_secret.clone()) {
            (None, None, None) if !any_set(&[&self.oauth_scope, &self.oauth_trust_certs]) => Ok(None),
            (Some(url), Some(id), Some(secret)) => {
                let credentials = ClientCredentials { id, secret, scope: self.oauth_scope.clone() };
                Ok(Some(TokenEndpoint::new(url, &credentials, tls, Proxies::default())?)) // I2
            }
            _ => Err(Error::new("requesting tokens needs oauthTokenEndpoint, oauthClientId and oauthClientSecret")),
        }
    }

    fn msk_signer(&self, brokers: &[Address]) -> Result<MskSigner, Error> {
        let trimmed = |text: &Option<String>| text.as_deref().map(|text| text.trim().to_owned());
        // I1
        let (Some(key_id), Some(secret)) = (trimmed(&self.aws_access_key_id), trimmed(&self.aws_secret_access_key))
        else {
            return Err(Error::new(
                "AWS_MSK_IAM needs awsAccessKeyId and awsSecretAccessKey; a connector cannot use the worker's role",
            ));
        };
        let region = trimmed(&self.aws_region).or_else(|| brokers.iter().find_map(MskSigner::region_of));
        let region = region.ok_or_else(|| Error::new("the brokers' names have no AWS region; set awsRegion"))?;
        let keys = AwsKeys { key_id, secret, session_token: trimmed(&self.aws_session_token) };
        Ok(MskSigner { region, keys: Box::new(move || Box::pin(std::future::ready(Ok(keys.clone())))) })
    }
}

fn any_set(settings: &[&Option<String>]) -> bool {
    settings.iter().any(|setting| setting.is_some())
}
