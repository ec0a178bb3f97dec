//! Top topics of a node, and totals over all its loaded topics, for `meridian top`. A Meridian extension.
//!
//! **Invariants**
//! - I1  memory is bounded by the requested rows plus one batch, whatever the number of topics.

use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use crate::monitoring::collect;
use api::stats::TopicMetrics;
use api::top::{Activity, RankBy, TopTopics};
use base::TenantName;

const ROWS_DEFAULT: usize = 20;
const ROWS_MAX: usize = 1000;

struct Ranking {
    tenant: Option<TenantName>,
    by: RankBy,
    rows: usize,
    found: TopTopics,
}

pub(crate) fn of_node(_context: &Context<'_>, call: Call) -> Next {
    rank(&call, None)
}

pub(crate) fn of_tenant(context: &Context<'_>, call: Call) -> Next {
    let tenant = call.tenant()?;
    if context.directory().tenant(&tenant).is_none() {
        return Err(ApiError::new(404, format!("Tenant {tenant} does not exist")));
    }
    rank(&call, Some(tenant))
}

fn rank(call: &Call, tenant: Option<TenantName>) -> Next {
    let by = call.query_param("by").map_or(Some(RankBy::Traffic), RankBy::parse);
    let by = by.ok_or_else(|| ApiError::bad_value("by is traffic, in, out, backlog, storage or lag"))?;
    let rows =
        call.query_param("limit").map_or(Some(ROWS_DEFAULT), |text| text.parse().ok().filter(|rows| *rows <= ROWS_MAX));
    let rows = rows.ok_or_else(|| ApiError::bad_value(format!("limit must be a number up to {ROWS_MAX}")))?;
    let scheme = call.scheme;
    collect::gather(Ranking { tenant, by, rows, found: TopTopics::default() }, None, add, move |context, ranking| {
        let core = context.core;
        let other_nodes = context.other_node_urls(scheme);
        let region = core.options.region_name.to_string();
        let node = core.options.node.0;
        Ok(Step::Reply(json(&TopTopics { region, node, other_nodes, ..ranking.found })))
    })
}

fn add(_context: &Context<'_>, ranking: &mut Ranking, topics: Vec<TopicMetrics>) {
    let Ranking { tenant, by, rows, found } = ranking;
    let is_shown =
        |name: &base::TopicName| tenant.as_ref().is_none_or(|tenant| name.tenant() == tenant && !name.is_system());
    for topic in topics.iter().filter(|topic| is_shown(&topic.name)) {
        let row = Activity::of(topic);
        found.total.add(&row);
        found.topics.extend(topic.is_one_topic().then_some(row));
    }
    by.keep_top(&mut found.topics, *rows);
    assert!(found.topics.len() <= *rows, "top_topics I1");
}
