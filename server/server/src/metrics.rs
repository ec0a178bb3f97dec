//! Metrics of the I/O layer: values that the node's state machines cannot know, such as certificate expiry.
//!
//! Components set their values through a [`ServerMetrics`] handle; the HTTP listener appends them to the node's metrics on
//! `/metrics`.
//!
//! **Invariants**
//! - I1  a metric whose samples are set one by one has at most [`ObjectLimit::MetricSeries`] label sets.
//!
//! **Out of scope**  The node's metrics (`admin::metrics`). No name may be in both: Prometheus rejects a duplicate family.

mod encoding;
pub(crate) mod limits;
pub(crate) mod metadata;
mod process;
pub(crate) mod saturation;
mod scrape;
mod shards;
pub(crate) mod volume;
mod zones;

use crate::clock::Clock;
use crate::task;
use admin::HttpBody;
use axum::body::Body;
use base::RegionName;
pub(crate) use encoding::Encoding;
use process::Process;
use scrape::ScrapeLimiter;
pub(crate) use shards::ShardMetrics;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::{Arc, Mutex, PoisonError};
use tenancy::object_limits::{LimitValues, ObjectLimit};
use tokio::sync::Semaphore;

/// Reports rendered concurrently, each on its own thread; further ones wait.
const WRITERS_MAX: usize = 4;

/// Label pairs in addition to `cluster`.
pub(crate) type Labels<'a> = &'a [(&'static str, &'a str)];

#[derive(Debug)]
struct Family {
    kind: &'static str,
    help: &'static str,
    /// Values by their formatted label set.
    samples: BTreeMap<String, f64>,
    /// Its samples are set one by one (I1).
    is_limited: bool,
}

/// A cheap handle to the metric registry.
#[derive(Clone, Debug)]
pub(crate) struct ServerMetrics {
    cluster: Arc<str>,
    series_max: usize,
    families: Arc<Mutex<BTreeMap<&'static str, Family>>>,
    scrapes: ScrapeLimiter,
    writers: Arc<Semaphore>,
    process: Process,
    shards: Arc<Mutex<Vec<Arc<ShardMetrics>>>>,
}

impl ServerMetrics {
    pub(crate) fn new(cluster: &RegionName) -> Self {
        Self {
            cluster: Arc::from(cluster.as_str()),
            series_max: LimitValues::default()[ObjectLimit::MetricSeries],
            families: Arc::default(),
            scrapes: ScrapeLimiter::default(),
            writers: Arc::new(Semaphore::new(WRITERS_MAX)),
            process: Process::default(),
            shards: Arc::default(),
        }
    }

    pub(crate) fn with_limits(self, limits: &LimitValues) -> Self {
        Self { series_max: limits[ObjectLimit::MetricSeries], ..self }
    }

    /// Also measures the process's resource usage from now on. `network_gbps` overrides the detected network speed.
    pub(crate) fn with_process(self, clock: Clock, network_gbps: Option<f64>) -> Self {
        Self { process: Process::new(clock, network_gbps), ..self }
    }

    /// Registers the next shard.
    pub(crate) fn add_shard(&self) -> Arc<ShardMetrics> {
        let shard = Arc::default();
        self.shards.lock().unwrap_or_else(PoisonError::into_inner).push(Arc::clone(&shard));
        shard
    }

    /// Sets a gauge.
    pub(crate) fn gauge(&self, name: &'static str, help: &'static str, labels: Labels<'_>, value: f64) {
        self.update(name, help, "gauge", labels, |_| value);
    }

    /// Sets a counter; its name ends in `_total`.
    pub(crate) fn counter(&self, name: &'static str, help: &'static str, labels: Labels<'_>, value: f64) {
        self.update(name, help, "counter", labels, |_| value);
    }

    /// Adds one to a counter; its name ends in `_total`.
    pub(crate) fn increment(&self, name: &'static str, help: &'static str, labels: Labels<'_>) {
        self.update(name, help, "counter", labels, |count| count + 1.0);
    }

    /// Removes the samples with these labels from the metrics whose names have this prefix.
    pub(crate) fn remove(&self, prefix: &str, labels: Labels<'_>) {
        let written = self.format_labels(labels);
        let mut families = self.families.lock().unwrap_or_else(PoisonError::into_inner);
        for (_, family) in families.iter_mut().filter(|(name, _)| name.starts_with(prefix)) {
            family.samples.remove(&written);
        }
    }

    /// Replaces all samples of a metric at once. The caller bounds their number.
    pub(crate) fn replace<'a, const N: usize>(
        &self,
        name: &'static str,
        help: &'static str,
        samples: impl Iterator<Item = ([(&'static str, &'a str); N], u64)>,
    ) {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        let samples = samples.map(|(labels, value)| (self.format_labels(&labels), value as f64));
        let family = Family { kind, help, samples: samples.collect(), is_limited: false };
        let mut families = self.families.lock().unwrap_or_else(PoisonError::into_inner);
        if family.samples.is_empty() {
            families.remove(name)
        } else {
            families.insert(name, family)
        };
    }

    fn format_labels(&self, labels: Labels<'_>) -> String {
        let cluster = admin::Labels::default().and("cluster", &self.cluster);
        labels.iter().fold(cluster, |all, (key, text)| all.and(key, text)).into_text()
    }

    fn update(
        &self,
        name: &'static str,
        help: &'static str,
        kind: &'static str,
        labels: Labels<'_>,
        change: impl FnOnce(f64) -> f64,
    ) {
        let written = self.format_labels(labels);
        let mut families = self.families.lock().unwrap_or_else(PoisonError::into_inner);
        let samples = &mut families
            .entry(name)
            .or_insert_with(|| Family { kind, help, samples: BTreeMap::new(), is_limited: true })
            .samples;
        if samples.len() < self.series_max || samples.contains_key(&written) {
            let value = samples.entry(written).or_default(); // I1
            *value = change(*value);
        }
    }

    /// The series of the metric that is nearest to its limit (I1).
    fn most_series(&self) -> usize {
        let families = self.families.lock().unwrap_or_else(PoisonError::into_inner);
        let limited = families.values().filter(|family| family.is_limited);
        limited.map(|family| family.samples.len()).max().unwrap_or(0)
    }

    /// The value of a metric without labels; 0 until it is set.
    pub(crate) fn value(&self, name: &str) -> f64 {
        let families = self.families.lock().unwrap_or_else(PoisonError::into_inner);
        families.get(name).and_then(|family| family.samples.values().next()).copied().unwrap_or(0.0)
    }

    #[cfg(test)]
    pub(crate) fn text(&self) -> String {
        self.text_of(|_| true)
    }

    /// The samples whose tenant, or lack of one, passes the filter, in Prometheus text format.
    pub(crate) fn text_of(&self, filter: impl Fn(Option<&str>) -> bool) -> String {
        shards::export(&self.shards.lock().unwrap_or_else(PoisonError::into_inner), self);
        let mut text = String::new();
        for (name, family) in &*self.families.lock().unwrap_or_else(PoisonError::into_inner) {
            let mut samples = family.samples.iter().filter(|(labels, _)| filter(tenant_of(labels))).peekable();
            if samples.peek().is_some() {
                let _ = writeln!(text, "# HELP {name} {}\n# TYPE {name} {}", family.help, family.kind);
            }
            for (labels, value) in samples {
                let _ = writeln!(text, "{name}{{{labels}}} {value}");
            }
        }
        text
    }

    /// Renders a response body. The metrics page gets these metrics appended and `encoding` applied. `None`: too many scrapes.
    pub(crate) async fn body(&self, answer: HttpBody, encoding: Encoding) -> Option<Body> {
        match answer {
            HttpBody::Compressed(_) | HttpBody::StoreCheck | HttpBody::Recovery(_) | HttpBody::Worker(_) => {
                unreachable!("the caller resolves these bodies")
            }
            HttpBody::Whole(bytes) => Some(Body::from(bytes)),
            HttpBody::Metrics(page) => {
                let own = self.text_of(|tenant| tenant.is_none() || page.shows_tenants());
                self.scrapes.body(page, self.process.clone(), own, encoding)
            }
            HttpBody::Report(report) => {
                let permit = Arc::clone(&self.writers).acquire_owned().await.ok()?;
                let process = self.process.clone();
                let write = move || {
                    let _permit = permit;
                    report.write(&|| process.usage())
                };
                task::run_blocking(write).await.map(Body::from)
            }
        }
    }
}

fn tenant_of(labels: &str) -> Option<&str> {
    let (_, value) = labels.split_once(",namespace=\"").or_else(|| labels.split_once(",tenant=\""))?;
    value.split(['/', '"']).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_are_grouped_by_family_and_the_last_value_wins() {
        let metrics = ServerMetrics::new(&RegionName::parse("east").unwrap());
        metrics.gauge("meridian_b_seconds", "Help.", &[("file", "a\"b\\c\nd")], 1.0);
        metrics.gauge("meridian_b_seconds", "Help.", &[("file", "a\"b\\c\nd")], 1_900_000_000.0);
        metrics.gauge("meridian_b_seconds", "Help.", &[("file", "z")], 0.5);
        metrics.clone().counter("meridian_a_total", "Help.", &[], 3.0);
        let expected = "# HELP meridian_a_total Help.\n# TYPE meridian_a_total counter\nmeridian_a_total{cluster=\"east\"} 3\n\
                        # HELP meridian_b_seconds Help.\n# TYPE meridian_b_seconds gauge\n\
                        meridian_b_seconds{cluster=\"east\",file=\"a\\\"b\\\\c\\nd\"} 1900000000\n\
                        meridian_b_seconds{cluster=\"east\",file=\"z\"} 0.5\n";
        assert_eq!(metrics.text(), expected);
    }

    #[test]
    fn label_cardinality_is_limited() {
        let metrics = ServerMetrics::new(&RegionName::parse("east").unwrap());
        for index in 0..2 * metrics.series_max {
            metrics.gauge("meridian_a", "Help.", &[("n", &index.to_string())], 1.0);
        }
        assert_eq!(metrics.text().lines().count(), 2 + metrics.series_max, "ServerMetrics I1");
    }
}
