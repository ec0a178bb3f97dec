//! Prometheus metrics, under the names that Pulsar's dashboards use.
//!
//! The node thread only copies values into a `snapshot`. On another thread, `page` selects series and labels from the per-topic
//! (`columns`) and per-node (`node`) families, and `text` writes exposition format 0.0.4. `console` is the web console's snapshot.
//!
//! **Out of scope**  Counting (`broker`), collecting the values (`monitoring`).

mod columns;
pub(crate) mod console;
pub(crate) mod failover;
pub(crate) mod groups;
pub(crate) mod history;
pub(crate) mod kafka_groups;
mod latency;
mod node;
mod page;
pub(crate) mod process;

pub(crate) mod snapshot;
pub(crate) mod tenant;
#[cfg(test)]
mod tests;
mod text;
pub(crate) mod usage;

pub use page::MetricsPage;
pub(crate) use page::TenantSeries;
pub use text::Labels;

/// Converts a counter to a sample value; exact below 2^53.
fn number(count: u64) -> f64 {
    count as f64
}
