//! Paged listing of topic names, loaded or not: by namespace, persistent first, a partitioned topic once.
//!
//! A page starts after a given name, so every page costs the same. A search scans until the page is full and yields between
//! batches. With `count`, the same scan returns the number of listed topics per namespace instead of their names.

use super::Scope;
use super::scope::Search;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::json;
use base::{Domain, NamespaceName, TopicName};
use serde_json::json as object;
use std::collections::BTreeMap;
use tenancy::Directory;

const PAGE: usize = 50;
const PAGE_MAX: usize = 1_000;
/// Names read per step, and per batch before yielding.
const STEP_NAMES: usize = 100;
const BATCH_NAMES: usize = 500;

/// The listing continues in this namespace and domain, after `after`.
struct ListCursor {
    namespace: NamespaceName,
    domain: Domain,
    after: Option<TopicName>,
}

struct Walk {
    scope: Scope,
    search: Search,
    limit: usize,
    /// `None` at the end.
    cursor: Option<ListCursor>,
    /// Topics with their partition count; 0 if non-partitioned.
    found: Vec<(TopicName, u32)>,
    /// Filled instead of `found` if the request has `count`.
    counts: Option<BTreeMap<NamespaceName, usize>>,
}

pub(crate) fn page(context: &Context<'_>, call: Call) -> Next {
    let scope = Scope::of(context, &call)?;
    let directory = context.directory();
    let after = call.query_param("after").filter(|text| !text.is_empty()).map(TopicName::parse).transpose()?;
    let cursor = match (after.filter(|after| scope.covers(after.namespace())), &scope) {
        (Some(after), _) => {
            Some(ListCursor { namespace: after.namespace().clone(), domain: after.domain(), after: Some(after) })
        }
        (None, Scope::Region) => directory.namespace_after(None).map(ListCursor::first_of),
        (None, Scope::Tenant(tenant)) => {
            directory.namespaces_of(tenant).next().map(|(name, _)| ListCursor::first_of(name))
        }
        (None, Scope::Namespace(namespace)) => Some(ListCursor::first_of(namespace)),
    };
    let search = Search::of(&call);
    let limit = call.limit(PAGE, PAGE_MAX)?;
    let counts = call.flag("count").then(BTreeMap::new);
    Walk { scope, search, limit, cursor, found: Vec::new(), counts }.advance(context)
}

impl ListCursor {
    fn first_of(namespace: &NamespaceName) -> Self {
        Self { namespace: namespace.clone(), domain: Domain::Persistent, after: None }
    }

    /// The next partitioned and non-partitioned names, merged in order, and the last one if more may follow.
    fn read(&self, directory: &Directory) -> (Vec<(TopicName, u32)>, Option<TopicName>) {
        let after = self.after.as_ref().map(TopicName::local);
        let mut names = directory.partitioned_of(&self.namespace, self.domain, after, STEP_NAMES);
        let single = directory.topics_of(&self.namespace, self.domain, after, STEP_NAMES);
        names.extend(single.into_iter().map(|name| (name, 0)));
        names.sort_by(|a, b| a.0.local().cmp(b.0.local()));
        names.truncate(STEP_NAMES);
        let last = names.get(STEP_NAMES - 1).map(|(name, _)| name.clone());
        (names, last)
    }
}

impl Walk {
    fn advance(mut self, context: &Context<'_>) -> Next {
        let mut handled = 0;
        while handled < BATCH_NAMES {
            // One extra name signals another page.
            let Some(cursor) = self.cursor.take().filter(|_| self.found.len() <= self.limit) else {
                return self.respond();
            };
            handled += 1 + self.step(cursor, context.directory());
        }
        Step::queue(move |context| self.advance(context))
    }

    /// Returns the number of names read.
    fn step(&mut self, cursor: ListCursor, directory: &Directory) -> usize {
        let (mut names, last) =
            if self.scope.covers(&cursor.namespace) { cursor.read(directory) } else { (Vec::new(), None) };
        let count = names.len();
        let is_part =
            |name: &TopicName| name.partition().is_some() && directory.partitions(&name.partitioned()).is_some();
        names.retain(|(name, _)| {
            self.search.matches(name.namespace(), name.local()) && !name.is_system() && !is_part(name)
        });
        match &mut self.counts {
            Some(counts) if !names.is_empty() => *counts.entry(cursor.namespace.clone()).or_default() += names.len(),
            Some(_) | None => self.found.extend(names),
        }
        self.cursor = match (last, cursor.domain) {
            (Some(last), _) => Some(ListCursor { after: Some(last), ..cursor }),
            (None, Domain::Persistent) => Some(ListCursor { domain: Domain::NonPersistent, after: None, ..cursor }),
            (None, Domain::NonPersistent) => {
                let next = directory.namespace_after(Some(&cursor.namespace));
                next.filter(|next| self.scope.covers_tenant(next.tenant())).map(ListCursor::first_of)
            }
        };
        count
    }

    fn respond(self) -> Next {
        if let Some(counts) = self.counts {
            return Step::report(move |_| serde_json::to_vec(&object!({ "counts": counts })));
        }
        let page = self.found.iter().take(self.limit);
        let topics: Vec<_> =
            page.map(|(name, partitions)| object!({ "name": name, "partitions": partitions })).collect();
        Ok(Step::Reply(json(&object!({ "topics": topics, "hasMore": self.found.len() > self.limit }))))
    }
}
