//! The `/metrics` endpoint.

use crate::groups::local::{self, Backlogs};
use crate::handler::access::is_operator;
use crate::handler::call::{Call, Identity};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, ok};
use crate::metrics::groups::GroupMetrics;
use crate::metrics::snapshot::MetricsSnapshot;
use crate::metrics::{MetricsPage, TenantSeries};
use crate::monitoring::collect;
use crate::{HttpBody, ProcessUsage};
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
        return render(TenantSeries::NotRequested, false);
    }
    if matches!(access, MetricsAccess::NodeOpen(_)) && call.pattern == "metrics" {
        return render(TenantSeries::Hidden, false);
    }
    let reason = "/metrics names the topics of all tenants, so it needs a super user or a role in metrics_roles (metricsRoles): \
                  add this role there, or read /metrics?nodeOnly=true";
    Err(ApiError::new(403, reason))
}

pub(crate) fn page(_context: &Context<'_>, call: Call) -> Next {
    if call.flag("nodeOnly") {
        render(TenantSeries::NotRequested, call.flag("standbys"))
    } else {
        render(TenantSeries::Shown, true)
    }
}

/// The series of standbys and failovers name namespaces.
fn render(tenants: TenantSeries, with_standbys: bool) -> Next {
    let finish = move |context: &Context<'_>, snapshot, groups: Option<GroupMetrics>| {
        let respond = move |snapshot| {
            let page = MetricsPage { census: Some(snapshot), tenants, groups, usage: ProcessUsage::default() };
            let body = HttpBody::Metrics(Box::new(page));
            Ok(Step::Reply(ok(CONTENT_TYPE, body)))
        };
        if with_standbys {
            collect::add_obstacles(context, snapshot, None, Box::new(respond))
        } else {
            respond(snapshot)
        }
    };
    if tenants != TenantSeries::Shown {
        return collect::take(move |context, snapshot| finish(context, snapshot, None));
    }
    let add: fn(&Context<'_>, &mut (MetricsSnapshot, Backlogs), _) =
        |context, (snapshot, backlogs), mut list: Vec<_>| {
            backlogs.add(context.directory(), &mut list);
            snapshot.batches.push(list);
        };
    collect::of_node(move |_, node| {
        collect::gather((node, Backlogs::default()), None, add, move |context, (snapshot, backlogs)| {
            local::collect(context, None, backlogs, move |context, groups| finish(context, snapshot, Some(groups)))
        })
    })
}
