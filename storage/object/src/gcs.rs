//! Google Cloud Storage: the endpoint and credentials, and a bucket's settings.

use crate::config::parse_url;
use crate::renewal::Renewer;
use crate::transport::Transport;
use crate::{Error, ServiceOptions};
use bytes::Bytes;
use net::http_client::http::Request;
use net::http_client::http::header::AUTHORIZATION;
use object_store::RetryConfig;
use object_store::gcp::{GcpCredential, GoogleCloudStorage, GoogleCloudStorageBuilder, GoogleConfigKey};
use std::sync::Arc;

const DEFAULT_URL: &str = "https://storage.googleapis.com";

/// All that a bucket needs but its name.
#[derive(Clone)]
pub(crate) struct Project {
    builder: GoogleCloudStorageBuilder,
    /// `None` if the key file names the endpoint, as it does for emulators.
    url: Option<String>,
    pub(crate) renewer: Arc<Renewer<GcpCredential>>,
}

pub(crate) struct GcsBucket {
    pub(crate) store: GoogleCloudStorage,
    settings_url: Option<String>,
}

impl Project {
    /// Sends no request. Without a key file, `object_store` tries gcloud's file and then the metadata service.
    pub(crate) fn discover(
        options: &ServiceOptions,
        variable: &impl Fn(&str) -> Option<String>,
    ) -> Result<Self, Error> {
        let mut builder =
            GoogleCloudStorageBuilder::new().with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() });
        // A batch hides the error of each deletion from the transport, and needs the JSON API.
        builder = builder.with_disable_bulk_delete(true);
        if let Some(endpoint) = &options.endpoint {
            builder =
                builder.with_base_url(parse_url("Google Cloud Storage", endpoint)?.as_str().trim_end_matches('/'));
        }
        builder = match (&options.gcs_key_file, variable("GOOGLE_APPLICATION_CREDENTIALS")) {
            (Some(file), _) => builder.with_service_account_path(file),
            (None, Some(file)) => builder.with_application_credentials(file),
            (None, None) => builder,
        };
        let url = match builder.get_config_value(&GoogleConfigKey::BaseUrl) {
            None if options.gcs_key_file.as_deref().is_some_and(names_endpoint) => None,
            None => Some(DEFAULT_URL.to_owned()),
            Some(url) => Some(url),
        };
        // `object_store` builds its providers of credentials only as a part of a bucket.
        let transport = Transport::to_issuer(options.tls.clone(), options.proxies.clone());
        let renewer = Renewer::new(build(builder.clone(), "unused", transport)?.credentials());
        Ok(Self { builder: builder.with_credentials(Arc::<Renewer<_>>::clone(&renewer)), url, renewer })
    }

    pub(crate) fn bucket(&self, name: &str, transport: Transport) -> Result<GcsBucket, Error> {
        let fields = "fields=versioning,lifecycle,softDeletePolicy";
        let settings_url = self.url.as_ref().map(|url| format!("{url}/storage/v1/b/{name}?{fields}"));
        Ok(GcsBucket { store: build(self.builder.clone(), name, transport)?, settings_url })
    }
}

impl GcsBucket {
    /// The bucket's resource in the JSON API. The XML API does not show soft delete.
    pub(crate) async fn settings(&self, transport: &Transport) -> Result<Bytes, Error> {
        let url = self.settings_url.as_ref().ok_or_else(|| Error::Config("set the store's endpoint".to_owned()))?;
        let credential = self.store.credentials().get_credential().await?;
        let request = Request::get(url).header(AUTHORIZATION, format!("Bearer {}", credential.bearer));
        let request = request.body(Bytes::new()).map_err(|error| Error::Config(error.to_string()))?;
        Ok(transport.send(request).await?.into_body())
    }
}

fn build(builder: GoogleCloudStorageBuilder, name: &str, transport: Transport) -> Result<GoogleCloudStorage, Error> {
    let store = builder.with_bucket_name(name).with_http_connector(transport).build();
    store.map_err(|error| Error::Config(error.to_string()))
}

fn names_endpoint(key_file: &str) -> bool {
    let key = std::fs::read(key_file).ok().and_then(|key| serde_json::from_slice::<serde_json::Value>(&key).ok());
    key.is_some_and(|key| key["gcs_base_url"].is_string())
}
