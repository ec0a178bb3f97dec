//! A query's access to its region.

use crate::tables::Location;
use async_trait::async_trait;
use base::{TenantName, TopicName};
use client::access::ClientConfig;
use client::http::HttpClient;
use client::pulsar::Client;
use postgres_wire::Error;
use std::sync::atomic::AtomicBool;

/// The topics that the caller may consume.
#[async_trait]
pub trait Directory: Send + Sync {
    /// Waits until the query may run, under the limits of this topic's tenant.
    async fn admit(&self, topic: Option<&TopicName>) -> Result<(), Error>;
    /// Checks the permission, and returns the number of partitions: 0 for a topic without any.
    async fn authorize(&self, topic: &TopicName) -> Result<u32, Error>;
    /// The current version of an authorized topic's table or error table.
    async fn locate(&self, table: &TopicName) -> Result<Option<Location>, Error>;
    /// Why an authorized mirror gets no changes.
    async fn mirror_warning(&self, mirror: &TopicName) -> Result<Option<String>, Error>;
    async fn list(&self, tenant: Option<&TenantName>) -> Result<Vec<TopicName>, Error>;
}

pub struct Source {
    pub(crate) directory: Box<dyn Directory>,
    pub(crate) client: Client,
    pub(crate) http: HttpClient,
    /// A scan may have missed messages, so the query must run again.
    pub(crate) is_stale: AtomicBool,
    /// A seek can land between the chunks of a message, so there is none once a scan has seen a chunk.
    pub(crate) may_seek: AtomicBool,
}

impl Source {
    pub fn new(directory: Box<dyn Directory>, config: ClientConfig, role: &str) -> Self {
        let http = HttpClient::new(config.web, config.caller.clone()).with_keep_alive();
        Self {
            directory,
            client: Client::for_worker(config.service, config.caller).with_quota_role(role),
            http,
            is_stale: false.into(),
            may_seek: true.into(),
        }
    }
}

impl std::fmt::Debug for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Source")
    }
}
