//! A store with its endpoint and credentials, from which buckets are opened.

use crate::azure::Account;
use crate::bucket::Backend;
use crate::cloud::{Cloud, Store};
use crate::config::parse_url;
use crate::transport::Transport;
use crate::{Addressing, AwsIdentity, Bucket, Checksum, Config, Credentials, Driver, Encryption, Error, RetryPolicy};
use net::http_client::{Proxies, Tls};
use object_store::RetryConfig;
use object_store::gcp::GoogleCloudStorageBuilder;

/// Settings of a [`Service`]. What is `None` is taken from the variables of the cloud's SDK.
#[derive(Clone)]
pub struct ServiceOptions {
    pub driver: Driver,
    pub endpoint: Option<String>,
    pub retry: RetryPolicy,
    pub tls: Tls,
    pub proxies: Proxies,
    /// The key file of a Google service account.
    pub gcs_key_file: Option<String>,
    /// This and the rest apply to S3 only.
    pub region: Option<String>,
    pub credentials: Option<Credentials>,
    pub addressing: Option<Addressing>,
    pub checksum: Checksum,
    pub encryption: Option<Encryption>,
}

/// Opens buckets that share an endpoint and credentials.
#[derive(Clone)]
pub struct Service {
    options: ServiceOptions,
    template: Template,
}

/// All that a bucket needs but its name.
#[derive(Clone)]
enum Template {
    S3(Box<Config>),
    Gcs(Box<GoogleCloudStorageBuilder>),
    Azure(Box<Account>),
    Directory,
}

impl ServiceOptions {
    pub fn new(driver: Driver, retry: RetryPolicy, tls: Tls, proxies: Proxies) -> Self {
        let (endpoint, gcs_key_file, region, credentials, addressing, checksum, encryption) = Default::default();
        Self {
            driver,
            endpoint,
            retry,
            tls,
            proxies,
            gcs_key_file,
            region,
            credentials,
            addressing,
            checksum,
            encryption,
        }
    }

    fn s3(self, variable: &impl Fn(&str) -> Option<String>) -> Result<Config, Error> {
        let first = |names: [&str; 2]| names.into_iter().find_map(variable);
        let credentials = self.credentials.or_else(|| Credentials::discover(variable)).ok_or_else(|| {
            Error::Config("no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY".to_owned())
        })?;
        let region = self.region.or_else(|| first(["AWS_REGION", "AWS_DEFAULT_REGION"]));
        Ok(Config {
            bucket: String::new(),
            region: region.unwrap_or_else(|| "us-east-1".to_owned()),
            endpoint: self.endpoint.or_else(|| first(["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"])),
            addressing: self.addressing,
            credentials,
            checksum: self.checksum,
            encryption: self.encryption,
            retry: self.retry,
            tls: self.tls,
            proxies: self.proxies,
        })
    }

    /// Without a key file, `object_store` tries gcloud's file and then the metadata service.
    fn gcs(&self, variable: &impl Fn(&str) -> Option<String>) -> Result<GoogleCloudStorageBuilder, Error> {
        let mut builder =
            GoogleCloudStorageBuilder::new().with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() });
        if let Some(endpoint) = &self.endpoint {
            builder =
                builder.with_base_url(parse_url("Google Cloud Storage", endpoint)?.as_str().trim_end_matches('/'));
        }
        Ok(match (&self.gcs_key_file, variable("GOOGLE_APPLICATION_CREDENTIALS")) {
            (Some(file), _) => builder.with_service_account_path(file),
            (None, Some(file)) => builder.with_application_credentials(file),
            (None, None) => builder,
        })
    }
}

impl Service {
    /// Sends no request. An empty variable counts as not set.
    ///
    /// # Errors
    /// [`Error::Config`] for a setting that cannot be used.
    pub fn new(options: ServiceOptions, variable: impl Fn(&str) -> Option<String>) -> Result<Self, Error> {
        let variable =
            |name: &str| variable(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty());
        let template = match options.driver {
            Driver::S3 => Template::S3(options.clone().s3(&variable)?.into()),
            Driver::Gcs => Template::Gcs(options.gcs(&variable)?.into()),
            Driver::Azure => Template::Azure(Account::discover(options.endpoint.as_deref(), &variable)?.into()),
            Driver::Directory => Template::Directory,
        };
        Ok(Self { options, template })
    }

    /// The name of the storage account, if the store is Azure's.
    pub fn azure_account(&self) -> Option<&str> {
        if let Template::Azure(account) = &self.template { Some(&account.name) } else { None }
    }

    /// The identity that signs this service's requests. Sends no request.
    ///
    /// # Errors
    /// [`Error::Config`] for a setting that cannot be used, or a store other than S3.
    pub fn aws_identity(&self) -> Result<AwsIdentity, Error> {
        // `object_store` builds its providers of credentials only as a part of a bucket.
        match self.bucket("unused")?.0 {
            Backend::Cloud(Cloud { store: Store::S3(store), .. }) => {
                Ok(AwsIdentity(std::sync::Arc::clone(store.credentials())))
            }
            _ => Err(Error::Config("only S3 has an AWS identity".to_owned())),
        }
    }

    /// Sends no request.
    ///
    /// # Errors
    /// [`Error::Config`] for a name or setting that cannot be used, or a key file that cannot be read.
    pub fn bucket(&self, name: &str) -> Result<Bucket, Error> {
        let ServiceOptions { driver, tls, proxies, retry, .. } = &self.options;
        let is_plain = name.starts_with(|first: char| first.is_ascii_alphanumeric())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        let transport = Transport::new(*driver, tls.clone(), proxies.clone());
        let store = match &self.template {
            Template::Directory => return Ok(Bucket::directory(name)),
            _ if !is_plain => {
                return Err(Error::Config(format!(
                    "'{name:.100}' is not a bucket's name: use only letters, digits and - _ . without a scheme, and give a prefix separately"
                )));
            }
            Template::S3(config) => return Bucket::new(Config { bucket: name.to_owned(), ..Config::clone(config) }),
            Template::Gcs(builder) => {
                let store = builder.clone().with_bucket_name(name).with_http_connector(transport.clone()).build();
                Store::Gcs(store.map_err(|error| Error::Config(error.to_string()))?)
            }
            Template::Azure(account) => Store::Azure(account.container(name, transport.clone())?),
        };
        Ok(Bucket(Backend::Cloud(Cloud { store, transport, retry: *retry })))
    }
}
