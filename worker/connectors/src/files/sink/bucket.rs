//! An S3 bucket with the tenant's own keys. Nothing is taken from the worker's environment.

use super::store::{HEAD_BYTES, Store};
use crate::framework::{Context, Error};
use async_trait::async_trait;
use bytes::Bytes;
use net::http_client::{Proxies, Tls};
use object::{Addressing, Bucket, Checksum, Credentials, Driver, Encryption, RetryPolicy, Service, ServiceOptions};
use serde::Deserialize;
use std::time::Duration;
use url::Url;

/// After it, the error shows in the status and the worker retries.
const RETRY: RetryPolicy = RetryPolicy { duration: Duration::from_secs(1), report: |_| () };

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct BucketOptions {
    bucket: String,
    #[serde(default)]
    path_prefix: String,
    endpoint: Option<String>,
    region: String,
    access_key_id: String,
    secret_access_key: String,
    session_token: Option<String>,
    tls_trust_certs: Option<String>,
    checksum: Option<String>,
    sse: Option<String>,
    sse_kms_key_id: Option<String>,
}

pub(super) struct BucketStore {
    bucket: Bucket,
    name: String,
    prefix: String,
}

impl BucketOptions {
    pub(super) fn validated(self) -> Result<Self, Error> {
        // The store's library panics if a request does not fit a URL.
        if self.url()?.as_str().len().max(self.bucket.len()).max(self.path_prefix.len()) > 255 {
            return Err(Error::new("endpoint, bucket and pathPrefix each have at most 255 bytes"));
        }
        // They become headers.
        if !self.access_key_id.is_ascii() || self.session_token.as_ref().is_some_and(|token| !token.is_ascii()) {
            return Err(Error::new("accessKeyId and sessionToken must be ASCII"));
        }
        if let Some(key) = &self.sse_kms_key_id
            && (self.sse.as_deref() == Some("AES256") || !key.bytes().all(|byte| byte.is_ascii_graphic()))
        {
            return Err(Error::new(
                "sseKmsKeyId must be a key's ID, alias or ARN, and needs sse aws:kms or aws:kms:dsse",
            ));
        }
        Ok(self)
    }

    /// Amazon's Object Lock needs the header, and some other stores reject it.
    fn checksum(&self, host: &str) -> Result<Checksum, Error> {
        match &self.checksum {
            Some(kind) => kind.parse().map_err(Error::new),
            None if host.trim_end_matches(".cn").ends_with(".amazonaws.com") => Ok(Checksum::Sha256),
            None => Ok(Checksum::Off),
        }
    }

    fn url(&self) -> Result<Url, Error> {
        let endpoint = self.endpoint.clone().unwrap_or_else(|| object::amazon_endpoint("s3", &self.region));
        let url = Url::parse(&endpoint).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        url.ok_or_else(|| Error::new("endpoint must be like https://HOST:PORT, and region like eu-central-1"))
    }

    pub(super) fn open(&self, context: &dyn Context) -> Result<BucketStore, Error> {
        let url = self.url()?;
        let host = url.host_str().unwrap_or_default();
        context.check_host(host, url.port_or_known_default().unwrap_or_default())?;
        let tls = match url.scheme() {
            "https" => Ok(context.tls(self.tls_trust_certs.as_deref(), None)?),
            _ => Err("the endpoint is plaintext".to_owned()),
        };
        let tls = Tls::loaded(tls, |error| format!("{}; check tlsTrustCerts", net::tls::explain_server(error)));
        let options = ServiceOptions {
            endpoint: Some(url.to_string()),
            region: Some(self.region.clone()),
            credentials: Some(Credentials::Static {
                key_id: self.access_key_id.trim().to_owned(),
                secret: self.secret_access_key.trim().to_owned(),
                session_token: self.session_token.clone(),
            }),
            // The other style would contact a host that was not checked.
            addressing: Some(Addressing::Path),
            checksum: self.checksum(host)?,
            encryption: Encryption::of(self.sse.clone(), self.sse_kms_key_id.clone()),
            ..ServiceOptions::new(Driver::S3, RETRY, tls, Proxies::default())
        };
        let bucket =
            Service::new(options, |_| None).and_then(|service| service.bucket(&self.bucket)).map_err(Error::new)?;
        let prefix = self.path_prefix.split('/').filter(|part| !part.is_empty()).flat_map(|part| [part, "/"]).collect();
        Ok(BucketStore { bucket, name: self.bucket.clone(), prefix })
    }
}

impl BucketStore {
    fn key(&self, path: &str) -> String {
        format!("{}{path}", self.prefix)
    }

    fn explain(&self, error: &object::Error) -> Error {
        let remedy = match error {
            _ if error.is_bucket_missing() => "; create it",
            object::Error::Rejected(rejection) if matches!(rejection.status, 401 | 403) => {
                "; check accessKeyId and secretAccessKey, and their permission to get, put, delete and list"
            }
            object::Error::Rejected(rejection) if rejection.status < 500 => "; check endpoint and region",
            _ => "",
        };
        Error::new(format!("bucket {}: {error}{remedy}", self.name))
    }
}

#[async_trait]
impl Store for BucketStore {
    async fn put(&self, path: &str, content: Bytes) -> Result<(), Error> {
        self.bucket.put(&self.key(path), content).await.map_err(|error| self.explain(&error))
    }

    async fn head(&self, path: &str) -> Result<Option<Bytes>, Error> {
        match self.bucket.get_range(&self.key(path), 0..HEAD_BYTES).await {
            Err(error) if error.is_archived() => Ok(Some(Bytes::new())),
            read => read.map_err(|error| self.explain(&error)),
        }
    }

    async fn delete(&self, path: &str) -> Result<(), Error> {
        self.bucket.delete(&self.key(path)).await.map_err(|error| self.explain(&error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_endpoint_is_in_the_regions_partition() {
        for (region, host) in
            [("eu-west-1", "s3.eu-west-1.amazonaws.com"), ("cn-north-1", "s3.cn-north-1.amazonaws.com.cn")]
        {
            let json = serde_json::json!({"bucket": "b", "region": region, "accessKeyId": "a", "secretAccessKey": "s"});
            let options: BucketOptions = serde_json::from_value(json).unwrap();
            assert_eq!(options.url().unwrap().host_str(), Some(host));
            assert_eq!(options.checksum(host).unwrap(), Checksum::Sha256);
        }
    }
}
