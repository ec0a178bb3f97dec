//! Where the AMQP clients connect: any node of the primary region, as behind a DNS name and a load balancer.

use super::error::Result;
use super::transport::Transport;
use super::{v1, v091};
use crate::apps::Layout;
use crate::apps::runtime::App;
use crate::options::NAMESPACE;
use admin::Method;
use serde_json::Value;

#[derive(Clone)]
pub(super) struct Endpoint {
    pub(super) app: App,
    pub(super) layout: Layout,
    /// For a namespace without a primary region.
    pub(super) default_region: usize,
}

impl Endpoint {
    pub(super) fn region(&self) -> usize {
        self.app.region_or(self.default_region)
    }

    /// With wrong clocks, a delay or a TTL may end early, or after the run.
    pub(super) fn has_true_clocks(&self) -> bool {
        let options = &self.layout.options;
        options.clock_jumps == 0
            && options.geo.skew_ms.is_empty()
            && options.clocks.iter().all(|clock| *clock == Default::default())
    }

    pub(super) async fn transport(&self, region: usize) -> Result<Transport> {
        Transport::connect(&self.app, region, self.app.range(1, self.layout.nodes)).await
    }

    pub(super) async fn v091(&self, region: usize) -> Result<v091::Client> {
        let heartbeat_seconds = [0, 3, 10][self.app.index(3)];
        v091::Client::open(self.transport(region).await?, heartbeat_seconds).await
    }

    pub(super) async fn v1(&self, region: usize) -> Result<v1::Client> {
        v1::Client::open(self.transport(region).await?).await
    }

    /// Calls an admin route of the virtual host. A standby region refuses that, so every refusal counts as temporary.
    pub(super) async fn admin(&self, region: usize, method: Method, route: &str, body: Value) -> Result<Value> {
        let target = format!("/admin/v2/meridian/amqp/{}/{}{route}", NAMESPACE.0, NAMESPACE.1);
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let response = self.layout.admin(&self.app, region).request(method, &target, &body).await?;
        if response.status >= 300 {
            return Err(format!("{target}: {response:?}").into());
        }
        Ok(serde_json::from_slice(&response.body).unwrap_or_default())
    }
}
