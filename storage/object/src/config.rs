//! S3 configuration: location, addressing, checksums and encryption.

use crate::{Credentials, Error, RetryPolicy};
use net::http_client::http::Uri;
use net::http_client::{Proxies, Tls};
use object_store::RetryConfig;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use url::Url;

/// Settings of an S3 bucket.
#[derive(Clone)]
pub struct Config {
    pub bucket: String,
    pub region: String,
    /// Without the bucket's name. `None`: Amazon's for the region.
    pub endpoint: Option<String>,
    /// `None`: virtual-hosted at Amazon, path style elsewhere.
    pub addressing: Option<Addressing>,
    pub credentials: Credentials,
    pub checksum: Checksum,
    /// `None`: the bucket's default.
    pub encryption: Option<Encryption>,
    pub retry: RetryPolicy,
    pub tls: Tls,
    pub proxies: Proxies,
}

/// Where the bucket's name goes in a URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Addressing {
    Path,
    VirtualHosted,
}

/// The `x-amz-checksum-…` header of uploads. Object Lock requires one, and some stores reject it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Checksum {
    #[default]
    Sha256,
    /// Cheaper, since the payload is then not hashed for the signature.
    Crc64Nvme,
    /// The signature still covers the payload.
    Off,
}

impl std::str::FromStr for Checksum {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.to_ascii_lowercase().as_str() {
            "" | "sha256" => Ok(Self::Sha256),
            "crc64nvme" => Ok(Self::Crc64Nvme),
            "off" => Ok(Self::Off),
            _ => Err(format!("'{text}' is not sha256, crc64nvme or off")),
        }
    }
}

/// Server-side encryption of uploads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Encryption {
    /// The value of `x-amz-server-side-encryption`: `AES256`, `aws:kms` or `aws:kms:dsse`.
    pub algorithm: String,
    pub kms_key_id: Option<String>,
}

impl Encryption {
    pub const ALGORITHMS: &[&str] = &["AES256", "aws:kms", "aws:kms:dsse"];

    /// From optional settings. A key alone implies `aws:kms`.
    pub fn of(algorithm: Option<String>, kms_key_id: Option<String>) -> Option<Self> {
        let algorithm = algorithm.or_else(|| kms_key_id.as_ref().map(|_| "aws:kms".to_owned()))?;
        Some(Self { algorithm, kms_key_id })
    }
}

impl Config {
    pub(crate) fn builder(&self) -> Result<AmazonS3Builder, Error> {
        let region = &self.region;
        if !region.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
            return Err(Error::Config(format!("'{region}' is not an S3 region: write one like eu-central-1")));
        }
        let mut builder = AmazonS3Builder::new()
            .with_bucket_name(&self.bucket)
            .with_region(region)
            // This makes the builder take the URL as it is, in either style.
            .with_virtual_hosted_style_request(true)
            .with_endpoint(self.bucket_url()?)
            // Not every store has bulk deletes, and they need a checksum header.
            .with_disable_bulk_delete(true)
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() });
        builder = match self.checksum {
            Checksum::Sha256 => builder.with_checksum_algorithm(object_store::aws::Checksum::SHA256),
            Checksum::Crc64Nvme => {
                builder.with_checksum_algorithm(object_store::aws::Checksum::CRC64NVME).with_unsigned_payload(true)
            }
            Checksum::Off => builder,
        };
        if let Some(Encryption { algorithm, kms_key_id }) = &self.encryption {
            // The type of these keys is not exported.
            let key = |name: &str| name.parse::<AmazonS3ConfigKey>().map_err(Error::from);
            builder = builder.with_config(key("aws_server_side_encryption")?, algorithm);
            if let Some(id) = kms_key_id {
                builder = builder.with_config(key("aws_sse_kms_key_id")?, id);
            }
        }
        self.credentials.configure(builder, &amazon_endpoint("sts", region))
    }

    /// The URL below which the objects are, without a trailing slash.
    pub(crate) fn bucket_url(&self) -> Result<String, Error> {
        let mut url = parse_url("S3", &self.endpoint.clone().unwrap_or_else(|| amazon_endpoint("s3", &self.region)))?;
        // Amazon's wildcard certificates do not cover a bucket name with dots.
        let is_virtual = self.endpoint.is_none() && !self.bucket.contains('.');
        if self.addressing.map_or(is_virtual, |style| style == Addressing::VirtualHosted) {
            let host = url.domain().map(|domain| format!("{}.{domain}", self.bucket));
            host.and_then(|host| url.set_host(Some(&host)).ok()).ok_or_else(|| {
                Error::Config("virtual-hosted addressing needs an endpoint with a host name".to_owned())
            })?;
        } else {
            url.set_path(&format!("{}/{}", url.path().trim_end_matches('/'), self.bucket));
        }
        Ok(parse_url("S3", url.as_str())?.as_str().trim_end_matches('/').to_owned())
    }
}

/// The URL of one of Amazon's services in a region.
pub fn amazon_endpoint(service: &str, region: &str) -> String {
    let domain = if region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
    format!("https://{service}.{region}.{domain}")
}

/// The error does not quote the URL, which may contain a password.
pub(crate) fn parse_url(service: &str, text: &str) -> Result<Url, Error> {
    let is_plain = |url: &Url| {
        matches!(url.scheme(), "http" | "https")
            && !text.contains(['@', '?', '#'])
            && url.as_str().parse::<Uri>().is_ok()
    };
    Url::parse(text).ok().filter(is_plain).ok_or_else(|| {
        Error::Config(format!("the endpoint of {service} must be http://host:port or https://host:port"))
    })
}
