//! The `/metrics` endpoint.

use crate::handler::access::is_operator;
use crate::handler::call::{Call, Identity};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use crate::metrics::MetricsPage;
use crate::metrics::groups::GroupMetrics;
use crate::monitoring::collect;
use crate::{HttpBody, HttpResponse, ProcessUsage};
use std::collections::BTreeSet;

const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The whole page names every tenant's topics, so only super users and the roles in `metrics_roles` may read it.
pub(crate) fn authorize(context: &Context<'_>, call: &Call, roles: &BTreeSet<String>) -> Result<(), ApiError> {
    let is_listed = |identity: &Identity| identity.original.as_ref().unwrap_or(&identity.principal).is_listed_in(roles);
    let is_node_only = call.pattern == "metrics" && call.flag("nodeOnly");
    if is_node_only || call.identity.as_ref().is_some_and(is_listed) || is_operator(context, call) {
        return Ok(());
    }
    let reason = "/metrics names the topics of all tenants, so it needs a super user or a role in metrics_roles (metricsRoles): \
                  add this role there, or read /metrics?nodeOnly=true";
    Err(ApiError::new(403, reason))
}

pub(crate) fn page(context: &Context<'_>, call: Call) -> Next {
    if call.flag("nodeOnly") {
        render(true, None)
    } else {
        super::groups::collect(context, |groups| render(false, groups))
    }
}

fn render(node_only: bool, groups: Option<GroupMetrics>) -> Next {
    let respond = move |snapshot| {
        let page = MetricsPage { census: Some(snapshot), node_only, groups, usage: ProcessUsage::default() };
        let body = HttpBody::Metrics(Box::new(page));
        Ok(Step::Reply(HttpResponse { status: 200, headers: Vec::new(), content_type: CONTENT_TYPE, body }))
    };
    collect::take(move |context, snapshot| match node_only {
        true => respond(snapshot),
        false => collect::add_obstacles(context, snapshot, None, Box::new(respond)),
    })
}
