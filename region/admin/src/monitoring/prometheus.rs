//! The `/metrics` endpoint.

use crate::handler::access::is_operator;
use crate::handler::call::{Call, Identity};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use crate::metrics::groups::GroupMetrics;
use crate::metrics::{MetricsPage, TenantSeries};
use crate::monitoring::collect;
use crate::{HttpBody, HttpResponse, ProcessUsage};
use std::collections::BTreeSet;

pub(super) const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Who may read `/metrics`. The sets are the roles that may read the series of all tenants, besides super users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MetricsAccess {
    Open,
    /// Other callers, also those without credentials, get the series that name no tenant.
    NodeOpen(BTreeSet<String>),
    Authenticated(BTreeSet<String>),
}

impl MetricsAccess {
    pub(crate) fn allows(&self, context: &Context<'_>, call: &Call) -> bool {
        let (Self::NodeOpen(roles) | Self::Authenticated(roles)) = self else { return true };
        let is_listed =
            |identity: &Identity| identity.original.as_ref().unwrap_or(&identity.principal).is_listed_in(roles);
        call.identity.as_ref().is_some_and(is_listed) || is_operator(context, call)
    }
}

/// The response to a caller that may not read the series of all tenants.
pub(crate) fn restricted(access: &MetricsAccess, call: &Call) -> Next {
    if call.pattern == "metrics" && call.flag("nodeOnly") {
        return render(TenantSeries::NotRequested, false, None);
    }
    if matches!(access, MetricsAccess::NodeOpen(_)) && call.pattern == "metrics" {
        return render(TenantSeries::Hidden, false, None);
    }
    let reason = "/metrics names the topics of all tenants, so it needs a super user or a role in metrics_roles (metricsRoles): \
                  add this role there, or read /metrics?nodeOnly=true";
    Err(ApiError::new(403, reason))
}

pub(crate) fn page(context: &Context<'_>, call: Call) -> Next {
    if call.flag("nodeOnly") {
        render(TenantSeries::NotRequested, call.flag("standbys"), None)
    } else {
        super::groups::collect(context, None, |groups| render(TenantSeries::Shown, true, groups))
    }
}

/// The series of standbys and failovers name namespaces.
fn render(tenants: TenantSeries, with_standbys: bool, groups: Option<GroupMetrics>) -> Next {
    let respond = move |snapshot| {
        let page = MetricsPage { census: Some(snapshot), tenants, groups, usage: ProcessUsage::default() };
        let body = HttpBody::Metrics(Box::new(page));
        Ok(Step::Reply(HttpResponse { status: 200, headers: Vec::new(), content_type: CONTENT_TYPE, body }))
    };
    collect::take(move |context, snapshot| match with_standbys {
        false => respond(snapshot),
        true => collect::add_obstacles(context, snapshot, None, Box::new(respond)),
    })
}
