//! The settings of both connectors, and the client that they describe.

use crate::framework::Presence::{Default, Optional, Required};
use crate::framework::SettingType::{Choice, Flag, List, Secret, Text};
use crate::framework::{Context, Error, Setting, Settings};
use crate::kafka::login::Sasl;
use kafka_client::admin::{self, Metadata};
use kafka_client::{Address, Cluster, Config, Dialer, Mechanism};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;

const PARTITIONS_MAX: usize = 10_000;

macro_rules! settings {
    (@ $($name:literal, $kind:expr, $presence:expr, $help:literal;)*) => {
        &[$(Setting { name: $name, kind: $kind, presence: $presence, help: $help }),*]
    };
    ($($own:tt)*) => { settings! { @
        "bootstrapServers", List, Required, "Brokers, as HOST:PORT";
        $($own)*
        "securityProtocol", Choice(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]), Default("PLAINTEXT"), "As in Kafka's clients";
        "saslMechanism", Choice(Mechanism::NAMES), Default("PLAIN"), "The SASL mechanism";
        "saslUsername", Text, Optional, "The SASL user";
        "saslPassword", Secret, Optional, "The SASL password";
        "saslExtensions", List, Optional, "For OAUTHBEARER, as NAME=VALUE";
        "oauthToken", Secret, Optional, "A fixed token for OAUTHBEARER";
        "oauthTokenEndpoint", Text, Optional, "The URL that issues tokens for OAUTHBEARER";
        "oauthClientId", Text, Optional, "The client's ID at that endpoint";
        "oauthClientSecret", Secret, Optional, "The client's secret";
        "oauthScope", Text, Optional, "The scope to request";
        "oauthTrustCerts", Text, Optional, "CA certificates of that endpoint in PEM; by default the system's";
        "awsAccessKeyId", Secret, Optional, "The access key for AWS_MSK_IAM";
        "awsSecretAccessKey", Secret, Optional, "Its secret";
        "awsSessionToken", Secret, Optional, "For temporary keys";
        "awsRegion", Text, Optional, "By default the region in the brokers' names";
        "tlsTrustCerts", Text, Optional, "CA certificates in PEM; by default the system's";
        "tlsCertificate", Text, Optional, "A client certificate in PEM";
        "tlsKey", Secret, Optional, "The key of the client certificate in PEM";
    } };
}

pub(crate) const SOURCE: &[Setting] = settings! {
    "topic", List, Required, "The Kafka topics to read";
    "autoOffsetReset", Choice(&["earliest", "latest"]), Default("earliest"), "Where a new source starts";
    "copyHeadersEnabled", Flag, Default("true"), "Whether headers become properties";
};

pub(crate) const SINK: &[Setting] = settings! {
    "topic", Text, Required, "The Kafka topic to write; it must exist";
};

pub(crate) fn parse<T: DeserializeOwned>(settings: Settings) -> Result<T, Error> {
    serde_json::from_value(settings.into()).map_err(Error::new)
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Access {
    bootstrap_servers: Vec<String>,
    security_protocol: String,
    #[serde(flatten)]
    sasl: Sasl,
    tls_trust_certs: Option<String>,
    tls_certificate: Option<String>,
    tls_key: Option<String>,
}

impl Access {
    pub(crate) fn validate(&self) -> Result<(), Error> {
        if self.tls_certificate.is_some() != self.tls_key.is_some() {
            return Err(Error::new("set both tlsCertificate and tlsKey, or neither"));
        }
        if !self.uses_tls() && (self.tls_trust_certs.is_some() || self.tls_key.is_some()) {
            return Err(Error::new("certificates need TLS; set securityProtocol to SSL or SASL_SSL"));
        }
        self.sasl.validate(&self.security_protocol, &self.bootstrap()?)
    }

    fn uses_tls(&self) -> bool {
        self.security_protocol.ends_with("SSL")
    }

    fn bootstrap(&self) -> Result<Vec<Address>, Error> {
        let addresses: Result<_, _> = self.bootstrap_servers.iter().map(|text| Address::parse(text)).collect();
        addresses.map_err(|error| Error::new(format!("bootstrapServers: {error}")))
    }

    /// A client whose every connection passes the tenant's grants.
    pub(crate) fn cluster(&self, context: &Arc<dyn Context>) -> Result<Cluster, Error> {
        let identity = self.tls_certificate.as_deref().zip(self.tls_key.as_deref());
        let tls = self.uses_tls().then(|| context.tls(self.tls_trust_certs.as_deref(), identity)).transpose()?;
        let bootstrap = self.bootstrap()?;
        let login = self.sasl.login(&self.security_protocol, &bootstrap, context)?;
        let context = Arc::clone(context);
        let dialer: Dialer = Box::new(move |to| {
            let context = Arc::clone(&context);
            Box::pin(async move { context.connect(&to.host, to.port).await.map_err(|error| error.text) })
        });
        Ok(Cluster::new(Config { bootstrap, dialer, tls, login }))
    }

    /// The connection test: the login works, the topics exist, and all brokers are granted.
    pub(crate) async fn check(&self, context: &Arc<dyn Context>, topics: &[String]) -> Result<Vec<String>, Error> {
        for broker in metadata(&self.cluster(context)?, topics).await?.brokers {
            let granted = context.check_host(&broker.host, broker.port);
            granted.map_err(|error| format!("Kafka advertises the broker {broker}: {error}"))?;
        }
        Ok(self.sasl.warnings(&self.security_protocol))
    }
}

pub(crate) async fn metadata(cluster: &Cluster, topics: &[String]) -> Result<Metadata, Error> {
    let metadata = admin::metadata(cluster, Some(topics)).await.map_err(Error::new)?;
    match metadata.partitions.len() {
        1..=PARTITIONS_MAX => Ok(metadata),
        count => Err(Error::new(format!(
            "the setting topic selects {count} partitions; it must select 1 to {PARTITIONS_MAX}"
        ))),
    }
}
