//! The directory or bucket that holds tables, and how the worker connects to it.

use crate::tables::error::{Result, text};
use client::access::Caller;
use client::task::lock;
use object::{Bucket, Checksum, Driver, Encryption, RetryPolicy, Service, ServiceOptions};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const AZURE_CONNECTION: &str = "AZURE_STORAGE_CONNECTION_STRING";
const RETRY_TIME: Duration = Duration::from_secs(5);

/// Tables share connections and temporary credentials.
static BUCKETS: Mutex<BTreeMap<Warehouse, Arc<Bucket>>> = Mutex::new(BTreeMap::new());

/// The directory or bucket of many tables. Credentials come from the environment.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Warehouse {
    pub url: String,
    pub endpoint: Option<String>,
    pub region: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    uploads: Option<Box<Uploads>>,
}

/// The checksum and server-side encryption of uploads to S3.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Uploads {
    pub checksum: Option<String>,
    pub sse: Option<String>,
    pub sse_kms_key_id: Option<String>,
}

impl Uploads {
    fn headers(&self) -> Result<(Checksum, Option<Encryption>)> {
        if self.sse_kms_key_id.is_some() && self.sse.as_deref() == Some("AES256") {
            return Err("a KMS key needs the encryption aws:kms or aws:kms:dsse".to_owned());
        }
        let checksum = self.checksum.as_deref().unwrap_or_default().parse()?;
        Ok((checksum, Encryption::of(self.sse.clone(), self.sse_kms_key_id.clone())))
    }
}

impl Warehouse {
    /// `place` is a directory or a URL.
    pub fn new(place: &str, endpoint: Option<String>, region: Option<String>) -> Result<Self> {
        let (scheme, rest) = place.trim().split_once("://").unwrap_or(("file", place));
        let url = match scheme.to_ascii_lowercase().as_str() {
            "file" => format!("file://{}", std::path::absolute(rest).map_err(text)?.display()),
            scheme => format!("{scheme}://{rest}"),
        };
        let warehouse = Self { url: url.trim_end_matches('/').to_owned(), endpoint, region, uploads: None };
        warehouse.parts()?;
        Ok(warehouse)
    }

    pub fn with_uploads(self, uploads: Uploads) -> Result<Self> {
        if uploads == Uploads::default() {
            return Ok(self);
        }
        if self.parts()?.0 != Driver::S3 {
            return Err("checksum and encryption headers need an s3:// location".to_owned());
        }
        uploads.headers()?;
        Ok(Self { uploads: Some(Box::new(uploads)), ..self })
    }

    /// Takes a worker's settings for the same bucket. A worker without encryption settings leaves the stored ones in force.
    pub fn adopt(&mut self, own: Self) {
        self.endpoint = own.endpoint;
        self.region = own.region;
        let Some(own) = own.uploads else { return };
        let stored = self.uploads.get_or_insert_default();
        stored.checksum = own.checksum.or_else(|| stored.checksum.take());
        if own.sse.is_some() || own.sse_kms_key_id.is_some() {
            stored.sse = own.sse;
            stored.sse_kms_key_id = own.sse_kms_key_id;
        }
    }

    pub fn directory(&self) -> Option<&str> {
        self.url.strip_prefix("file://")
    }

    /// The driver, the bucket and the prefix.
    pub(super) fn parts(&self) -> Result<(Driver, &str, &str)> {
        let (scheme, rest) = self.url.split_once("://").unwrap_or_default();
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        Ok(match (scheme, bucket.split_once('@')) {
            ("file", _) => (Driver::Directory, rest, ""),
            ("s3" | "s3a", None) => (Driver::S3, bucket, prefix),
            ("gs", None) => (Driver::Gcs, bucket, prefix),
            ("abfss", Some((container, _))) => (Driver::Azure, container, prefix),
            _ => {
                return Err(
                    "use a directory, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or abfss://CONTAINER@HOST/PREFIX".into()
                );
            }
        })
    }

    pub(super) fn bucket(&self) -> Result<Arc<Bucket>> {
        let mut buckets = lock(&BUCKETS);
        if let Some(bucket) = buckets.get(self) {
            return Ok(Arc::clone(bucket));
        }
        let name = self.parts()?.1;
        let bucket = self.service(environment).and_then(|service| service.bucket(name).map_err(text));
        let bucket = Arc::new(bucket.map_err(|error| format!("cannot open {}: {error}", self.url))?);
        buckets.insert(self.clone(), Arc::clone(&bucket));
        Ok(bucket)
    }

    fn service(&self, variable: impl Fn(&str) -> Option<String>) -> Result<Service> {
        let caller = Caller::anonymous();
        let tls =
            net::http_client::Tls { config: Arc::new(move || caller.tls()), explain: client::stream::explain_tls };
        let retry = RetryPolicy { duration: RETRY_TIME, report: |_| () };
        let mut options =
            ServiceOptions::new(self.parts()?.0, retry, tls, net::http_client::Proxies::from_env(&mut Vec::new()));
        options.endpoint = self.endpoint.clone();
        options.region = self.region.clone();
        if let Some(uploads) = &self.uploads {
            (options.checksum, options.encryption) = uploads.headers()?;
        }
        // The first value of a field counts, so the URL supplies what the environment lacks.
        let with_host = |name: &str| match self.azure_host() {
            Some((account, suffix)) if name == AZURE_CONNECTION => {
                Some(format!("{};AccountName={account};EndpointSuffix={suffix}", variable(name).unwrap_or_default()))
            }
            _ => variable(name),
        };
        Service::new(options, with_host).map_err(text)
    }

    /// The account and the cloud's domain in `abfss://CONTAINER@ACCOUNT.dfs.DOMAIN`.
    fn azure_host(&self) -> Option<(&str, &str)> {
        let (_, host) = self.url.strip_prefix("abfss://")?.split('/').next()?.split_once('@')?;
        let (account, suffix) = host.split_once(".dfs.").or_else(|| host.split_once(".blob."))?;
        Some((account.split('.').next()?, suffix))
    }

    /// The URL at which the files really are. An Azure account in the environment overrides that of `url`.
    pub fn effective_url(&self) -> String {
        self.url_with(environment)
    }

    fn url_with(&self, variable: impl Fn(&str) -> Option<String>) -> String {
        let corrected = self.azure_host().and_then(|(named, _)| {
            let service = self.service(variable).ok()?;
            Some(self.url.replacen(&format!("@{named}."), &format!("@{}.", service.azure_account()?), 1))
        });
        corrected.unwrap_or_else(|| self.url.clone())
    }
}

fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_url_names_the_azure_account_that_gets_the_requests() {
        let warehouse = Warehouse::new("abfss://lake@one.dfs.core.chinacloudapi.cn/t", None, None).unwrap();
        assert_eq!(warehouse.azure_host(), Some(("one", "core.chinacloudapi.cn")));
        for (set, value, account) in [
            ("AZURE_STORAGE_KEY", "AAAA", "one"),
            ("AZURE_STORAGE_ACCOUNT", "two", "two"),
            (AZURE_CONNECTION, "AccountName=three;AccountKey=AAAA", "three"),
        ] {
            let variable = |name: &str| (name == set).then(|| value.to_owned());
            assert_eq!(warehouse.service(variable).unwrap().azure_account(), Some(account));
            assert_eq!(warehouse.url_with(variable), format!("abfss://lake@{account}.dfs.core.chinacloudapi.cn/t"));
        }
    }

    #[test]
    fn a_table_keeps_its_key_until_a_worker_names_another() {
        let with = |checksum: Option<&str>, key: Option<&str>| {
            let uploads =
                Uploads { checksum: checksum.map(Into::into), sse: None, sse_kms_key_id: key.map(Into::into) };
            Warehouse::new("s3://lake", None, None).unwrap().with_uploads(uploads).unwrap()
        };
        let mut stored = with(None, Some("first"));
        stored.adopt(with(None, None));
        stored.adopt(with(Some("off"), None));
        assert_eq!(stored, with(Some("off"), Some("first")));
        stored.adopt(with(None, Some("second")));
        assert_eq!(stored, with(Some("off"), Some("second")));
    }

    #[test]
    fn encryption_is_refused_where_it_would_not_apply() {
        let with = |place, sse: &str| {
            let uploads = Uploads { checksum: None, sse: Some(sse.into()), sse_kms_key_id: Some("key".into()) };
            Warehouse::new(place, None, None).unwrap().with_uploads(uploads)
        };
        assert!(with("s3://lake", "aws:kms").is_ok());
        assert!(with("s3://lake", "AES256").unwrap_err().contains("aws:kms"));
        assert!(with("gs://lake", "aws:kms").unwrap_err().contains("s3://"));
    }
}
