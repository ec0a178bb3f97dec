//! The clients of one attempt of a script. All use the same region.

use crate::apps::amqp::endpoint::Endpoint;
use crate::apps::amqp::error::Result;
use crate::apps::amqp::{v1, v091};
use crate::apps::runtime::App;
use admin::Method;
use serde_json::Value;
use std::cell::Cell;

/// The bodies in an empty queue.
pub(super) const NOTHING: [&str; 0] = [];

pub(super) struct Script {
    pub(super) app: App,
    pub(super) client: v091::Client,
    /// No queue or exchange has had this name.
    pub(super) name: String,
    pub(super) region: usize,
    endpoint: Endpoint,
    has_other_clients: Cell<bool>,
}

impl Script {
    pub(super) fn has_several_regions(&self) -> bool {
        self.endpoint.layout.regions > 1
    }

    /// After a failover, a new topic of exact copies starts above the offsets that the former primary may have used.
    pub(super) fn may_start_above_gap(&self) -> bool {
        self.endpoint.layout.options.geo.primary.has_copies && self.app.operations().has_failover()
    }

    pub(super) async fn start(endpoint: &Endpoint) -> Result<Self> {
        let app = endpoint.app.clone();
        let region = endpoint.region();
        let client = endpoint.v091(region).await?;
        let name = format!("amqp-script-{}", app.step());
        Ok(Self { app, client, name, region, endpoint: endpoint.clone(), has_other_clients: Cell::new(false) })
    }

    pub(super) fn has_other_clients(&self) -> bool {
        self.has_other_clients.get()
    }

    pub(super) async fn client_with_heartbeat(&self, seconds: u16) -> Result<v091::Client> {
        self.has_other_clients.set(true);
        v091::Client::open(self.endpoint.transport(self.region).await?, seconds).await
    }

    pub(super) async fn v1(&self) -> Result<v1::Client> {
        self.has_other_clients.set(true);
        self.endpoint.v1(self.region).await
    }

    pub(super) async fn admin(&self, method: Method, route: &str, body: Value) -> Result<Value> {
        self.has_other_clients.set(true);
        self.endpoint.admin(self.region, method, route, body).await
    }
}
