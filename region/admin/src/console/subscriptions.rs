//! The subscriptions of loaded topics and the node's other groups, by lag, from the snapshot and computed off the node thread.
//!
//! A node reports its own partitions only. The browser merges the top rows of all nodes, and then requests by name the rows that
//! some nodes left out.

use super::scope::Search;
use super::{Scope, snapshot};
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use crate::metrics::console::{Snapshot, SubscriptionSum};
use api::lag::GroupKind;
use base::TopicName;
use serde::Serialize;
use serde_json::{Value, json, to_vec};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

const PAGE: usize = 50;
const ROWS_MAX: usize = 1_000;

struct Query {
    scope: Scope,
    search: Search,
    limit: usize,
    /// Pairs of `topic` and `subscription` parameters. If there are any, only these are listed.
    named: BTreeMap<TopicName, BTreeSet<String>>,
}

#[derive(Serialize)]
struct Row<'a> {
    topic: &'a TopicName,
    name: &'a str,
    kind: GroupKind,
    #[serde(flatten)]
    sum: &'a SubscriptionSum,
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let topics = call.query_values("topic");
    let names = call.query_values("subscription");
    if topics.len() != names.len() {
        return Err(ApiError::bad_value("each topic parameter needs one subscription parameter"));
    }
    let mut named: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (topic, name) in topics.iter().zip(names) {
        named.entry(TopicName::parse(topic)?).or_default().insert(name);
    }
    let scope = Scope::of(context, &call)?;
    let search = Search::of(&call);
    let query = Query { scope, search, limit: call.limit(PAGE, ROWS_MAX)?, named };
    snapshot::with(context, move |context, handle| {
        let hidden = handle.hidden(context, &call);
        Step::report(move |_| to_vec(&query.render(handle.snapshot(), &hidden)))
    })
}

impl Query {
    fn selects(&self, row: &Row<'_>) -> bool {
        if !self.named.is_empty() {
            return self.named.get(row.topic).is_some_and(|names| names.contains(row.name));
        }
        self.search.matches(row.topic.namespace(), row.topic.local()) || self.search.matches_text(row.name)
    }

    fn render(&self, snapshot: &Snapshot, hidden: &BTreeSet<(GroupKind, String)>) -> Value {
        let groups = snapshot.namespaces.iter().filter(|(name, _)| self.scope.covers(name)); // console I2
        let all = groups.flat_map(|(_, group)| &group.subscriptions);
        let visible = all.filter(|((_, name, kind), _)| hidden.is_empty() || !hidden.contains(&(*kind, name.clone())));
        let rows = visible.map(|((topic, name, kind), sum)| Row { topic, name, kind: *kind, sum });
        let mut rows: Vec<Row<'_>> = rows.filter(|row| self.selects(row)).collect();
        let has_more = rows.len() > self.limit;
        if has_more {
            rows.select_nth_unstable_by_key(self.limit, Row::order);
            rows.truncate(self.limit);
        }
        rows.sort_unstable_by_key(Row::order);
        json!({ "subscriptions": rows, "hasMore": has_more })
    }
}

impl<'a> Row<'a> {
    /// Largest backlog first. The browser breaks ties in the same way, so that its pages do not overlap.
    fn order(&self) -> (Reverse<u64>, [&'a str; 6]) {
        let topic = self.topic;
        let namespace = self.topic.namespace();
        let tenant = namespace.tenant().as_str();
        let domain = topic.domain().as_str();
        (Reverse(self.sum.backlog), [tenant, namespace.local(), topic.local(), self.name, domain, self.kind.name()])
    }
}
