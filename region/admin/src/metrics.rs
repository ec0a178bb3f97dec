//! Numbers for Prometheus, under the names that Pulsar's dashboards read.
//!
//! **What**  The node's thread only copies numbers (`census`). Elsewhere `page` chooses the series and their labels, from the
//! families of topics (`columns`) and of the node as a whole (`whole`), and `text` writes them in the format 0.0.4.
//!
//! **Not here**  Counting (`broker`).

pub(crate) mod census;
mod columns;
mod latency;
mod page;
#[cfg(test)]
mod tests;
mod text;
mod usage;
mod whole;

pub use page::MetricsPage;

use crate::call::Call;
use crate::step::{Context, Next, Step};
use crate::{HttpBody, HttpResponse, ProcessUsage};

const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

pub(crate) fn page(context: &Context<'_>, call: Call) -> Next {
    let node_only = call.flag("nodeOnly");
    census::take(context, move |_, census| {
        let page = MetricsPage { census: Some(census), node_only, usage: ProcessUsage::default() };
        let body = HttpBody::Metrics(Box::new(page));
        Ok(Step::Reply(HttpResponse { status: 200, headers: Vec::new(), content_type: CONTENT_TYPE, body }))
    })
}

/// Counters as Prometheus takes them; exact below 2^53.
fn number(count: u64) -> f64 {
    count as f64
}
