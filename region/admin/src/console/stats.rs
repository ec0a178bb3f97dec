//! Totals, per-topic stats and top topics from the snapshot, computed off the node thread.

use super::scope::Search;
use super::{Scope, snapshot};
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use crate::metrics::console::{Group, Snapshot, Sum};
use base::{NamespaceName, TenantName, TopicName};
use serde_json::{Value, json, to_vec};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum topics that one request may name or rank.
const TOPICS_MAX: usize = 200;

type RankFn = fn(&Sum) -> f64;

/// What the query requests besides the total.
struct StatsQuery {
    scope: Scope,
    named: Vec<TopicName>,
    rank: Option<RankFn>,
    limit: usize,
    search: Search,
    with_tenants: bool,
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let named = call.query_values("topic");
    if named.len() > TOPICS_MAX {
        return Err(ApiError::bad_value(format!("a request names at most {TOPICS_MAX} topics")));
    }
    let query = StatsQuery {
        scope: Scope::of(context, &call)?,
        named: named.iter().map(|name| TopicName::parse(name)).collect::<Result<_, _>>()?,
        rank: call.query_param("rank").map(rank_fn).transpose()?,
        limit: call.limit(10, TOPICS_MAX)?,
        search: Search::of(&call),
        with_tenants: call.flag("tenants"),
    };
    snapshot::with(context, move |context, handle| {
        let tenants = handle.snapshot().tenants.iter().filter(|(name, _)| query.scope.covers_tenant(name));
        let topic_count = match &query.scope {
            Scope::Namespace(namespace) => context.directory().topic_count(namespace),
            Scope::Region | Scope::Tenant(_) => tenants.map(|(_, tenant)| tenant.topics).sum(),
        };
        let hidden = handle.hidden(context, &call).into_iter().map(|(_, name)| name).collect();
        Step::report(move |_| to_vec(&query.render(handle.snapshot(), topic_count, &hidden)))
    })
}

fn rank_fn(word: &str) -> Result<RankFn, ApiError> {
    match word {
        "backlog" => Ok(|sum| sum.backlog as f64),
        "rateIn" => Ok(|sum| sum.rate_in),
        "rateOut" => Ok(|sum| sum.rate_out),
        "stored" => Ok(|sum| sum.stored as f64),
        _ => Err(ApiError::bad_value("rank is backlog, rateIn, rateOut or stored")),
    }
}

impl StatsQuery {
    fn groups<'a>(&self, snapshot: &'a Snapshot) -> impl Iterator<Item = (&'a NamespaceName, &'a Group)> {
        snapshot.namespaces.iter().filter(|(name, _)| self.scope.covers(name)) // console I2
    }

    /// `hidden` has the names of groups that the caller may not see.
    fn render(&self, snapshot: &Snapshot, topic_count: usize, hidden: &BTreeSet<String>) -> Value {
        let shown =
            |sum: &Sum| Sum { slowest: sum.slowest.clone().filter(|(_, name)| !hidden.contains(name)), ..sum.clone() };
        let mut total = Sum::default();
        self.groups(snapshot).for_each(|(_, group)| total.add(&group.sum));
        let named = self.named.iter().filter(|name| self.scope.covers(name.namespace()));
        let named = named.filter_map(|name| Some((name, snapshot.namespaces.get(name.namespace())?.topics.get(name)?)));
        let topics: BTreeMap<&TopicName, Sum> =
            named.chain(self.largest(snapshot)).map(|(name, sum)| (name, shown(sum))).collect();
        let tenants = snapshot.tenants.iter().filter(|(name, _)| self.scope.covers_tenant(name));
        let throttled = tenants.filter(|(_, tenant)| tenant.throttling.throttles.iter().any(|one| one.active));
        json!({
            "takenAt": snapshot.taken_ms,
            "topicCount": topic_count,
            "total": shown(&total),
            "topics": topics,
            "throttled": throttled.map(|(name, _)| name).collect::<Vec<_>>(),
            "tenants": if self.with_tenants { self.tenants(snapshot) } else { BTreeMap::new() },
        })
    }

    fn largest<'a>(&self, snapshot: &'a Snapshot) -> Vec<(&'a TopicName, &'a Sum)> {
        let Some(weigh) = self.rank else { return Vec::new() };
        let all = self.groups(snapshot).flat_map(|(_, group)| &group.topics);
        let mut found: Vec<_> =
            all.filter(|(name, sum)| weigh(sum) > 0.0 && self.search.matches(name.namespace(), name.local())).collect();
        if found.len() > self.limit {
            found.select_nth_unstable_by(self.limit, |a, b| {
                weigh(b.1).total_cmp(&weigh(a.1)).then_with(|| a.0.cmp(b.0))
            });
            found.truncate(self.limit);
        }
        found
    }

    fn tenants<'a>(&self, snapshot: &'a Snapshot) -> BTreeMap<&'a TenantName, Value> {
        let mut sums: BTreeMap<&TenantName, Sum> = BTreeMap::new();
        self.groups(snapshot).for_each(|(name, group)| sums.entry(name.tenant()).or_default().add(&group.sum));
        let tenants = snapshot.tenants.iter().filter(|(name, _)| self.scope.covers_tenant(name));
        let shown = tenants.map(|(name, tenant)| {
            let total = sums.remove(name).unwrap_or_default();
            (name, json!({ "topicCount": tenant.topics, "total": total, "throttling": tenant.throttling }))
        });
        shown.collect()
    }
}
