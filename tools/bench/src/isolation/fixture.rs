//! Fixture of one round: a server, its two tenants, and the limits on the aggressor.

use super::{aggressor, victim};
use crate::args::Aggressor;
use crate::local_region::{LocalRegion, REGION, REMOTE_REGION};
use crate::sides::Target;
use client::exit::Failure;
use client::http::HttpClient;
use serde_json::{Value, json};
use std::time::Duration;

const REOPEN_WAIT: Duration = Duration::from_secs(1);
const TENANTS: [&str; 2] = [victim::TENANT, aggressor::TENANT];

/// The kind of limits that the server supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Limits {
    /// Meridian's quotas and shares.
    OfTenant,
    /// Pulsar's `publishRate`.
    OfTopics,
}

pub(super) struct Fixture {
    pub(super) target: Target,
    /// The victim's consumer region, if different.
    pub(super) remote: Option<Target>,
    admin: HttpClient,
    limits: Limits,
    regions: Value,
}

/// Treats "already exists" as success.
async fn call(admin: &HttpClient, method: &str, path: &str, body: Option<&Value>) -> Result<Value, Failure> {
    let response = Box::pin(admin.send(method, &format!("/admin/v2/{path}"), body)).await?;
    if response.is_success() || (method, response.status) == ("PUT", 409) {
        return Ok(response.json());
    }
    Err(Failure::refused(format!("{method} {path}: {}", response.reason())))
}

async fn make_tenants(admin: &HttpClient, regions: &Value) -> Result<(), Failure> {
    for tenant in TENANTS {
        call(admin, "PUT", &format!("tenants/{tenant}"), Some(&json!({ "allowedClusters": regions }))).await?;
    }
    Ok(())
}

impl Fixture {
    pub(super) async fn set_up(target: Target, admin: HttpClient, limits: Limits) -> Result<Self, Failure> {
        let regions = json!([call(&admin, "GET", "clusters", None).await?[0]]);
        make_tenants(&admin, &regions).await?;
        for tenant in TENANTS {
            call(&admin, "PUT", &format!("namespaces/{tenant}/default"), Some(&json!({}))).await?;
        }
        Ok(Self { target, remote: None, admin, limits, regions })
    }

    /// Joins a second region, to which the victim's namespace is replicated.
    pub(super) async fn join(&mut self, remote: &LocalRegion) -> Result<(), Failure> {
        let there = remote.admin()?;
        for (name, from, to) in [(REGION, &self.admin, &there), (REMOTE_REGION, &there, &self.admin)] {
            let record = call(from, "GET", &format!("clusters/{name}"), None).await?;
            call(to, "PUT", &format!("clusters/{name}"), Some(&record)).await?;
        }
        self.remote = Some(remote.target()?);
        self.regions = json!([REGION, REMOTE_REGION]);
        make_tenants(&there, &self.regions).await?;
        let replicated = json!({ "replication_clusters": self.regions });
        call(&there, "PUT", &format!("namespaces/{}/default", victim::TENANT), Some(&replicated)).await?;
        for tenant in TENANTS {
            self.set_quota(tenant, json!({})).await?;
        }
        self.replicate(victim::TENANT).await
    }

    /// Applies the aggressor's quota and starts replicating its backlog.
    pub(super) async fn limit(&self, aggressor: Aggressor) -> Result<(), Failure> {
        match self.limits {
            Limits::OfTenant => self.set_quota(aggressor::TENANT, aggressor.quota()).await?,
            Limits::OfTopics => self.post(&rate_path(), &aggressor.rate_of_each_topic()).await?,
        }
        if self.remote.is_some() {
            self.replicate(aggressor::TENANT).await?;
            // The topic closes to start replication, and a request reopens it. A slow open is part of the measured load.
            let reopened = async {
                while !self.backlog_left().await.is_ok_and(|left| left.is_u64()) {
                    tokio::time::sleep(REOPEN_WAIT / 20).await;
                }
            };
            let _ = tokio::time::timeout(REOPEN_WAIT, Box::pin(reopened)).await;
        }
        Ok(())
    }

    /// Removes all protection of the victim.
    pub(super) async fn lift_limits(&self) -> Result<(), Failure> {
        if self.limits == Limits::OfTopics {
            return call(&self.admin, "DELETE", &rate_path(), None).await.map(drop);
        }
        self.post("brokers/configuration/tenantSharedWindowInBytes/0", &Value::Null).await?;
        self.set_quota(aggressor::TENANT, json!({})).await
    }

    /// The aggressor's remaining replication backlog. Zero means that it was not active for the whole run.
    pub(super) async fn backlog_left(&self) -> Result<Value, Failure> {
        if self.remote.is_none() {
            return Ok(Value::Null);
        }
        let path = format!("persistent/{}/default/{}/stats", aggressor::TENANT, aggressor::STORED);
        Ok(call(&self.admin, "GET", &path, None).await?["replication"][REMOTE_REGION]["replicationBacklog"].take())
    }

    async fn replicate(&self, tenant: &str) -> Result<(), Failure> {
        self.post(&format!("namespaces/{tenant}/default/replication"), &self.regions).await
    }

    async fn set_quota(&self, tenant: &str, mut record: Value) -> Result<(), Failure> {
        record["allowedClusters"] = self.regions.clone();
        self.post(&format!("tenants/{tenant}"), &record).await
    }

    async fn post(&self, path: &str, body: &Value) -> Result<(), Failure> {
        call(&self.admin, "POST", path, Some(body)).await.map(drop)
    }
}

fn rate_path() -> String {
    format!("namespaces/{}/default/publishRate", aggressor::TENANT)
}
